"""Compare a message's new reading with the submission that intake once made of it."""

import sqlite3
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cache, partial
from itertools import product
from typing import Any, Final

from canonical.message import Message, Role
from canonical.settlement.annotations import list_parts
from canonical.submission import Submission
from node.consortium.securities.directory import SecurityDirectory
from node.pipeline.inbound.steps.ssi_defaults import apply_ssis
from node.pipeline.ssis.ssi import list_accounts_ever_proposed

_FROM_HISTORY: Final = (
    *("reference", "replaces", "cancels", "answers", "about", "links", "parts", "refused_accounts"),
    *("remarks", "as_stated", "derived"),
)
"""The fields that intake rewrites from earlier messages, or that carry its own notes."""
_FUND_LISTS: Final = ("allocations", "funds")
_ACCOUNTS: Final = ("account", "cash_account")

Difference = tuple[str, str, str]
"""A field, with its stored and its new value."""


class MessageComparison:
    """Compares readings against one extract of the store."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._connection = connection
        self._list_ssi_accounts = cache(partial(list_accounts_ever_proposed, connection))

    def find_difference(
        self, stored: Submission, read: Submission | None, role: Role, securities: SecurityDirectory
    ) -> Difference | None:
        """Find the first field that is read differently. read: None if it is only recorded now."""
        if read is None:
            return "the message", "matched", "only recorded"
        if difference := next(_iter_differences(stored.messages, read.messages), None):
            # Intake gives stated details the roles and the place that they have in the sender's SSI.
            filled = apply_ssis(self._connection, read, role, securities)
            if not isinstance(filled, Submission) or any(_iter_differences(stored.messages, filled.messages)):
                return difference
        return next(self._iter_lost_accounts(stored, read), None)

    def _iter_lost_accounts(self, stored: Submission, read: Submission) -> Iterator[Difference]:
        """Yield the stated accounts that are no longer read. An SSI's would silently take their place."""
        before = _list_accounts(stored.messages)
        for (fund, field), accounts in _list_accounts(read.messages).items():
            if not accounts and (lost := before.get((fund, field))):
                # Intake may have filled in any account of an SSI.
                for account in sorted(lost - self._list_ssi_accounts(stored.sender)):
                    yield field, account, "empty"


def _list_accounts(messages: Sequence[Message]) -> dict[tuple[str, str], set[str]]:
    """Return the settlement accounts by fund code and field, also where there is none."""
    found = dict[tuple[str, str], set[str]]()
    for part in (part for message in messages for part in list_parts(message)):
        for role, name in product(Role, _ACCOUNTS):
            account = getattr(getattr(part.settlement, role.value, None), name, None)
            accounts = found.setdefault((part.account.code, f"fund settlement {role.value} {name}"), set())
            accounts.update(filter(None, [account]))
    return found


def _iter_differences(stored: Sequence[Message], read: Sequence[Message]) -> Iterator[Difference]:
    """Yield each field that is read differently, with its stored and its new value."""
    by_kind, derived = {message.kind: message for message in stored}, _list_derived(read)
    for message in read:
        if (before := by_kind.get(message.kind)) is not None:
            yield from _compare_fields("", before.model_dump(), message.model_dump(exclude=derived))
    # Intake may turn a response into a consent, or leave a correction's block out, but keeps a trade's kind.
    if all(message.kind not in by_kind for message in read) and all(hasattr(one, "terms") for one in stored):
        yield "the kind", stored[0].kind.value, read[0].kind.value


def _list_derived(read: Sequence[Message]) -> dict[str, Any]:
    """Name the fields that intake may derive from other messages, in the form of pydantic's `exclude`."""
    # A block's totals grow as its funds come one by one, and so does its average price.
    if any(hasattr(message, "funds") for message in read):
        return {"block": True}
    if any(hasattr(message, "allocations") for message in read):
        return {"block": {"quantity", "gross"}}
    if any(hasattr(message, "terms") for message in read):
        return {}
    # A response takes these from the message that it cites.
    return {"broker": True, "investor": True, "account": True}


def _compare_fields(path: str, before: Any, now: Any) -> Iterator[Difference]:
    if isinstance(before, dict) and isinstance(now, dict):
        for name in now:
            if name in _FUND_LISTS:
                yield from _compare_funds(before[name], now[name])
            elif name not in _FROM_HISTORY:
                yield from _compare_fields(f"{path} {name}".strip(), before.get(name), now[name])
    # Intake fills in what a message leaves out, as from the firm's SSIs.
    elif now is not None and now != before:
        yield path, _format_value(before), _format_value(now)


def _compare_funds(before: Sequence[Any], now: Sequence[Any]) -> Iterator[Difference]:
    """Compare each fund with its nearest stored line. Intake may have added funds from earlier messages."""
    lines = defaultdict[str, list[Any]](list)
    for line in before:
        lines[line["account"]["code"]].append(line)
    for line in now:
        code = line["account"]["code"]
        differences = (list(_compare_fields("fund", stored, line)) for stored in lines[code])
        yield from min(differences, key=len, default=[("a fund", "absent", code)])


def _format_value(value: Any) -> str:
    if isinstance(value, dict | tuple):
        parts = value.values() if isinstance(value, dict) else value
        return " ".join(_format_value(part) for part in parts if part is not None) or "empty"
    return "empty" if value is None else str(value)
