"""The SSI screen: current instructions, changes that await approval, and a form to propose one."""

import hashlib
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from datetime import date, datetime
from functools import partial
from http import HTTPStatus
from itertools import chain
from typing import Any
from zoneinfo import ZoneInfo

from adapters.links.http.call import Call, Reply, Route
from canonical.encoding import canonical_bytes
from canonical.settlement.standing_details import StandingDetail
from node.clients.reading_rights import Right
from node.desk.topic import Told
from node.inspection.view import View as Store
from node.page.asking import Asking
from node.page.guard import Form, Guard
from node.page.sources import Sources
from node.page.views import Reader, Shown, View
from node.register.ledger_time import moment
from node.settlement.detail_rows import FIELDS, KEYS, SIDE, FieldsWrongError, cleaned, detail_of
from node.settlement.standing_details import Change, Entry, book, changes
from node.trade_index.index import TradeIndex

PATH = "/settlement"
_ID_CHARACTERS = 64
_WHERE = FIELDS.index("place")
"""Before it stand the trades that an entry is for, and its day."""

Framed = Callable[[Shown, Call, Reader], Reply]


@dataclass(frozen=True, slots=True)
class Row:
    """An SSI as displayed, by form field. mark: the key that selects it for editing.

    people: its proposer and approver.
    """

    fields: Mapping[str, str]
    mark: str
    is_end: bool
    people: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Waiting:
    """An SSI change that awaits approval. rows: pairs of new and current SSI. at: in market time."""

    id: str
    person: str
    at: datetime
    rows: tuple[tuple[Row, Row | None], ...]
    can_answer: bool


def views(sources: Sources) -> tuple[View, ...]:
    """Return the view of the SSI screen."""
    return (View(PATH, Right.INSTITUTION, partial(_details, sources), tab="details"),)


def routes(guard: Guard, sources: Sources, asking: Asking | None, framed: Framed) -> tuple[Route, ...]:
    """Return the POST routes that propose and approve SSIs. asking: None if no node is connected."""
    return (
        guard.act(PATH, Right.ACT, partial(_propose, sources, asking, framed)),
        guard.act(f"{PATH}/answer", Right.APPROVE, partial(_answer, asking)),
    )


async def _details(sources: Sources, call: Call, reader: Reader) -> Shown:
    told = call.asked.get("told", "")
    return await _page(sources, reader, told if told in set(Told) else "", like=call.asked.get("like", ""))


async def _page(
    sources: Sources,
    reader: Reader,
    told: str,
    *,
    like: str = "",
    typed: Mapping[str, str] | None = None,
    wrong: Iterable[str] = (),
) -> Shown:
    """like: the mark of an entry that the form begins with. wrong: fields of `typed` that cannot be read."""
    today = sources.now().astimezone(ZoneInfo(sources.time_zone)).date()

    def question(store: Store, index: TradeIndex) -> dict[str, Any]:
        del index
        every = changes(store.connection, reader.rights.institution)
        entries = book(every)
        rows = [_row(one.detail, one.change) for one in _standing(entries, today)]
        first = next((row.fields for row in rows if row.mark == like), {})
        waiting = [_waiting(one, entries, reader, sources) for one in every if one.answer is None]
        return {
            "rows": rows,
            "waiting": waiting,
            "filled": _filled(chain(rows, *(chain(*one.rows) for one in waiting))),
            "typed": {name: (typed or first).get(name, "") for name in FIELDS},
        }

    values = {"told": told, "wrong": frozenset(wrong), "keys": KEYS, "fields": FIELDS, "today": today}
    values |= {"can_propose": reader.person.may(Right.ACT), "is_typed": typed is not None}
    return Shown("details.html", {**values, **await sources.ask(question)})


def _filled(rows: Iterable[Row | None]) -> tuple[str, ...]:
    """Return the settlement fields that any row uses, so that empty columns can be hidden."""
    said = {name for row in rows if row is not None for name, value in row.fields.items() if value}
    return tuple(name for name in FIELDS[_WHERE:] if name in said)


def _standing(entries: Iterable[Entry], today: date) -> list[Entry]:
    """Return the SSIs that apply today or later, ordered by key and date."""
    found: list[Entry] = []
    for one in sorted(entries, key=lambda one: ([key or "" for key in one.detail.keys], one.detail.since)):
        if found and found[-1].detail.keys == one.detail.keys and one.detail.since <= today:
            found.pop()
        found.append(one)
    return [one for one in found if not (one.detail.is_end and one.detail.since <= today)]


def _row(detail: StandingDetail, change: Change | None = None) -> Row:
    side = detail.own
    parts = [getattr(side, name, None) for name in SIDE.values()]
    values = (*detail.keys, detail.since.isoformat(), detail.place, *parts)
    people = (change.proposed, change.answer) if change is not None else ()
    return Row(
        {name: value or "" for name, value in zip(FIELDS, values, strict=True)},
        hashlib.sha256(canonical_bytes(detail)).hexdigest()[:16],
        detail.is_end,
        tuple(one.full_name or one.person for one in people if one is not None),
    )


def _waiting(one: Change, entries: Iterable[Entry], reader: Reader, sources: Sources) -> Waiting:
    return Waiting(
        id=one.id,
        person=one.proposed.full_name or one.proposed.person,
        at=moment(one.proposed.at).astimezone(ZoneInfo(sources.time_zone)),
        rows=tuple((_row(detail), _before(detail, entries)) for detail in one.proposed.details),
        can_answer=_can_answer(one, reader),
    )


def _can_answer(one: Change, reader: Reader) -> bool:
    person = reader.person
    return person.may(Right.APPROVE) and not one.is_by(person.name, person.full_name)


def changes_to_approve(store: Store, reader: Reader) -> int:
    """Count the SSI changes that this user can approve."""
    every = changes(store.connection, reader.rights.institution)
    return sum(one.answer is None and _can_answer(one, reader) for one in every)


def _before(detail: StandingDetail, entries: Iterable[Entry]) -> Row | None:
    """Return the SSI that a proposed one would replace."""
    found = [
        one.detail for one in entries if one.detail.keys == detail.keys and one.detail.since <= detail.since
    ]
    return _row(max(found, key=lambda one: one.since)) if found else None


async def _propose(
    sources: Sources, asking: Asking | None, framed: Framed, call: Call, reader: Reader, form: Form
) -> Reply:
    """Propose an SSI change, or show the form again with its invalid fields."""
    typed = cleaned(form)
    try:
        detail = detail_of(form)
    except FieldsWrongError as error:
        return framed(await _page(sources, reader, "wrong", typed=typed, wrong=error.wrong), call, reader)
    told = Told.LATER
    if asking is not None:
        what = {"details": [detail.model_dump(mode="json")]}
        told, _ = await asking.ask(reader.person.name, "propose details", what)
    if told is Told.PROPOSED:
        return _to(told)
    return framed(await _page(sources, reader, told, typed=typed), call, reader)


async def _answer(asking: Asking | None, call: Call, reader: Reader, form: Form) -> Reply:
    """Approve a change, or turn it down."""
    del call
    change, told = form.get("change", ""), Told.LATER
    if len(change) > _ID_CHARACTERS:
        told = Told.CHANGED
    elif asking is not None:
        what = {"change": change, "approves": form.get("approves", "")}
        told, _ = await asking.ask(reader.person.name, "answer details", what)
    return _to(told)


def _to(told: Told) -> Reply:
    return Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": f"{PATH}?told={told}"})
