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

from adapters.links.http.call import HttpRequest, HttpResponse, Route
from canonical.chain_comparison import flatten_side
from canonical.encoding import canonical_bytes
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network_state.ledger_time import from_microseconds
from node.pipeline.clients.permissions import Permission
from node.pipeline.settlement.ssi import (
    ApprovedSsi,
    SsiChange,
    list_approved_ssis,
    list_ssi_changes,
    supports_chains,
)
from node.pipeline.settlement.ssi_input import (
    CHAIN,
    FIELDS,
    KEYS,
    SIDE,
    SsiFieldsError,
    normalize_ssi_fields,
    parse_ssi,
)
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.action_handlers.protocol import ActionStatus
from node.web.page.access import Form, PageAccess
from node.web.page.day_fields import to_iso_day
from node.web.page.node_client import ActionClient
from node.web.page.sources import PageData
from node.web.page.views import PageView, Viewer, ViewResult

PATH = "/settlement"
_ID_CHARACTERS = 64
_WHERE = FIELDS.index("place")
"""Index of the first settlement field. Earlier fields say which trades an SSI covers, and from when."""

Framed = Callable[[ViewResult, HttpRequest, Viewer], HttpResponse]


@dataclass(frozen=True, slots=True)
class SsiRow:
    """An SSI as displayed, by form field. mark: the key that selects it for editing.

    people: its proposer and approver.
    """

    fields: Mapping[str, str]
    mark: str
    is_end: bool
    people: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class PendingSsiChange:
    """An SSI change that awaits approval. rows: pairs of new and current SSI. at: in market time."""

    id: str
    person: str
    at: datetime
    rows: tuple[tuple[SsiRow, SsiRow | None], ...]
    can_answer: bool


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view of the SSI screen."""
    return (PageView(PATH, Permission.INSTITUTION, partial(_details, sources), section="details"),)


def routes(
    guard: PageAccess, sources: PageData, asking: ActionClient | None, framed: Framed
) -> tuple[Route, ...]:
    """Return the POST routes that propose and approve SSIs. asking: None if no node is connected."""
    return (
        guard.act(PATH, Permission.ACT, partial(_propose, sources, asking, framed)),
        guard.act(f"{PATH}/answer", Permission.APPROVE, partial(_answer, asking)),
    )


async def _details(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    told = call.query.get("told", "")
    return await _page(
        sources, reader, told if told in set(ActionStatus) else "", like=call.query.get("like", "")
    )


async def _page(
    sources: PageData,
    reader: Viewer,
    told: str,
    *,
    like: str = "",
    typed: Mapping[str, str] | None = None,
    wrong: Iterable[str] = (),
) -> ViewResult:
    """Build the SSI page. like: the mark of an SSI that pre-fills the form. wrong: invalid fields."""
    today = sources.now().astimezone(ZoneInfo(sources.time_zone)).date()

    def question(store: StoreReader, index: TradeIndex) -> dict[str, Any]:
        del index
        every = list_ssi_changes(store.connection, reader.rights.institution)
        entries = list_approved_ssis(every)
        rows = [_row(one.detail, one.change) for one in _standing(entries, today)]
        first = next((row.fields for row in rows if row.mark == like), {})
        waiting = [_waiting(one, entries, reader, sources) for one in every if one.answer is None]
        return {
            "rows": rows,
            "chain": CHAIN if supports_chains(store.connection, store.register) else (),
            "waiting": waiting,
            "filled": _filled(chain(rows, *(chain(*one.rows) for one in waiting))),
            "typed": {name: (typed or first).get(name, "") for name in FIELDS},
        }

    values = {
        "told": told,
        "wrong": frozenset(wrong),
        "keys": KEYS,
        "fields": FIELDS[: -len(CHAIN)],
        "today": today,
    }
    values |= {"can_propose": reader.person.may(Permission.ACT), "is_typed": typed is not None}
    return ViewResult("details.html", {**values, **await sources.ask(question)})


def _filled(rows: Iterable[SsiRow | None]) -> tuple[str, ...]:
    """Return the settlement fields that any row uses, so that empty columns can be hidden."""
    said = {name for row in rows if row is not None for name, value in row.fields.items() if value}
    return tuple(name for name in FIELDS[_WHERE:] if name in said)


def _standing(entries: Iterable[ApprovedSsi], today: date) -> list[ApprovedSsi]:
    """Return the SSIs that apply today or later, ordered by key and date."""
    found: list[ApprovedSsi] = []
    for one in sorted(entries, key=lambda one: ([key or "" for key in one.detail.keys], one.detail.since)):
        if found and found[-1].detail.keys == one.detail.keys and one.detail.since <= today:
            found.pop()
        found.append(one)
    return [one for one in found if not (one.detail.is_end and one.detail.since <= today)]


def _row(detail: StandingDetail, change: SsiChange | None = None) -> SsiRow:
    side = flatten_side(detail.own) if detail.own is not None else {}
    parts = [side.get(name) for name in (*SIDE.values(), *CHAIN)]
    values = (*detail.keys, detail.since.isoformat(), detail.place, *parts)
    people = (change.proposed, change.answer) if change is not None else ()
    return SsiRow(
        {name: value or "" for name, value in zip(FIELDS, values, strict=True)},
        hashlib.sha256(canonical_bytes(detail)).hexdigest()[:16],
        detail.is_end,
        tuple(one.full_name or one.person for one in people if one is not None),
    )


def _waiting(
    one: SsiChange, entries: Iterable[ApprovedSsi], reader: Viewer, sources: PageData
) -> PendingSsiChange:
    return PendingSsiChange(
        id=one.id,
        person=one.proposed.full_name or one.proposed.person,
        at=from_microseconds(one.proposed.at).astimezone(ZoneInfo(sources.time_zone)),
        rows=tuple((_row(detail), _before(detail, entries)) for detail in one.proposed.details),
        can_answer=_can_answer(one, reader),
    )


def _can_answer(one: SsiChange, reader: Viewer) -> bool:
    person = reader.person
    return person.may(Permission.APPROVE) and not one.is_by(person.name, person.full_name)


def count_ssi_approvals(store: StoreReader, reader: Viewer) -> int:
    """Count the SSI changes that this user can approve."""
    every = list_ssi_changes(store.connection, reader.rights.institution)
    return sum(one.answer is None and _can_answer(one, reader) for one in every)


def _before(detail: StandingDetail, entries: Iterable[ApprovedSsi]) -> SsiRow | None:
    """Return the SSI that a proposed one would replace."""
    found = [
        one.detail for one in entries if one.detail.keys == detail.keys and one.detail.since <= detail.since
    ]
    return _row(max(found, key=lambda one: one.since)) if found else None


async def _propose(
    sources: PageData,
    asking: ActionClient | None,
    framed: Framed,
    call: HttpRequest,
    reader: Viewer,
    form: Form,
) -> HttpResponse:
    """Propose an SSI change, or show the form again with its invalid fields."""
    form = {**form, "since": to_iso_day(form.get("since", ""))}
    typed = normalize_ssi_fields(form)
    try:
        detail = parse_ssi(form)
    except SsiFieldsError as error:
        return framed(await _page(sources, reader, "wrong", typed=typed, wrong=error.wrong), call, reader)
    told = ActionStatus.LATER
    if asking is not None:
        what = {"details": [detail.model_dump(mode="json")]}
        told, _ = await asking.ask(reader.person.name, "propose details", what)
    if told is ActionStatus.PROPOSED:
        return _to(told)
    return framed(await _page(sources, reader, told, typed=typed), call, reader)


async def _answer(asking: ActionClient | None, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    """Approve or reject an SSI change."""
    del call
    change, told = form.get("change", ""), ActionStatus.LATER
    if len(change) > _ID_CHARACTERS:
        told = ActionStatus.CHANGED
    elif asking is not None:
        what = {"change": change, "approves": form.get("approves", "")}
        told, _ = await asking.ask(reader.person.name, "answer details", what)
    return _to(told)


def _to(told: ActionStatus) -> HttpResponse:
    return HttpResponse(HTTPStatus.SEE_OTHER, b"", headers={"Location": f"{PATH}?told={told}"})
