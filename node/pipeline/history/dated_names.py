"""The name on the ledger of a reference that its firm has used before: J1 becomes J1(20270803).

Matching takes a name only once. The form can be told from a firm's own references, so any node can give the
firm its own back without a record.
"""

import re
from collections.abc import Iterator, Mapping
from datetime import date
from itertools import count
from typing import Any, Final, TypeVar

from canonical.answer import Answer
from canonical.base import Canonical
from canonical.message import Message, Role

_Record = TypeVar("_Record", bound=Canonical)
STEM_CHARACTERS_MAX: Final = 48  # leaves room for the date, a number and a fund's place
_DATE: Final = re.compile(r"\((20[0-9]{6})(?:\.[0-9]{1,3})?\)")


def iter_dated_names(reference: str, day: date) -> Iterator[str]:
    """Yield the names of a reference's uses for a trade date. Its trades may be changed on several days."""
    yield f"{reference}({day:%Y%m%d})"
    yield from (f"{reference}({day:%Y%m%d}.{number})" for number in count(2))


def add_date(reference: str, day: date) -> str:
    """Return the first of `iter_dated_names`."""
    return next(iter_dated_names(reference, day))


def remove_date(text: str) -> str:
    """Return a name, or a text with names, as the firm has sent it."""
    return _DATE.sub("", text) if "(" in text else text


def undate_echo(echo: Mapping[str, str]) -> dict[str, str]:
    """Return the fields that an answer repeats, as the firm has sent them."""
    return {remove_date(key): remove_date(text) for key, text in echo.items()}


def undate_answer(answer: Answer, reader: Role) -> Answer:
    """Give a firm its own references back. The counterparty's stay as they are in its copies."""
    to = tuple(_undate(one, "reference") if one.author is reader else one for one in answer.to)
    answer = _undate(answer, "cancels") if all(one.author is reader for one in to) else answer
    lists = {"links": "value", "funds": "reference", "problems": "value"}
    return answer.model_copy(update={"to": to, **_undate_lists(answer, lists)})


def undate_copy(message: Message, *, is_own: bool) -> Message:
    """Give a copy its links and funds' references as they were sent. is_own: its reader's firm has sent it.

    Any other keeps its name, so that its reader can tell it from an earlier one, and respond to just this.
    """
    message = _undate(message, "answers", *(("replaces", "cancels") if is_own else ()))
    lists = {"links": "value", "allocations": "reference", "funds": "reference"}
    return message.model_copy(update=update) if (update := _undate_lists(message, lists)) else message


def _undate_lists(record: object, fields: Mapping[str, str]) -> dict[str, tuple[Any, ...]]:
    """Return those of a record's lists that change. fields: the one of each list's entries."""
    lists = ((name, getattr(record, name, ())) for name in fields)
    return {
        name: tuple(_undate(one, fields[name]) for one in entries)
        for name, entries in lists
        if any("(" in (getattr(one, fields[name]) or "") for one in entries)
    }


def _undate(record: _Record, *fields: str) -> _Record:
    texts = {name: text for name in fields if "(" in (text := getattr(record, name, None) or "")}
    return (
        record.model_copy(update={name: remove_date(text) for name, text in texts.items()})
        if texts
        else record
    )
