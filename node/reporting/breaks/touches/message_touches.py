"""Find the touches of a firm's own messages: those that were rejected, or waited for an unknown code.

A stopped message counts by itself, on the day of its arrival, unless a single trade has its reference or
order number. A file that is rejected unread counts once. A wait that has ended keeps no code, and is not
copied to a standby.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from functools import cache, partial
from typing import Final, NamedTuple

from adapters.messages import code_of
from canonical.identifiers import Party
from canonical.message import Role
from canonical.problems import Problem, Rule
from node.core.store import decrypted_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.direct_replies import NO_REFERENCE, STATED_DEAL, StatedDeal
from node.pipeline.clients.orders import NOT_AN_ORDER
from node.pipeline.clients.rejection_log import load_problems
from node.pipeline.history import waiting_messages
from node.pipeline.history.message_state import CANCELS, REPLACES
from node.pipeline.tables.changes.identity import IDENTITY, RowIdentity
from node.pipeline.tables.standing_answers import QUESTION_CODES
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.trade_view.trade_ids import find_halves
from node.reporting.breaks.base.touch_causes import Incident, Touch, TouchCause
from node.reporting.breaks.rejections.rejections import list_trading_clients
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trades import IndexedTrade

_BY_RULE: Final = {
    Rule.UNKNOWN_ACCOUNT: TouchCause.UNKNOWN_FUND,
    Rule.UNKNOWN_INSTRUMENT: TouchCause.UNKNOWN_SECURITY,
    Rule.UNKNOWN_PARTY: TouchCause.UNKNOWN_COUNTERPARTY,
}
_BY_TEXT: Final = {
    "derive_no_cycle": TouchCause.NO_CALENDAR,
    **dict.fromkeys(QUESTION_CODES, TouchCause.UNDECLARED_CELL),
}
_REJECTED: Final = f"""SELECT source, reference, at, problems, codes FROM refused
    WHERE at >= ? AND at < ? AND client IN (SELECT value FROM json_each(?)) AND {NOT_AN_ORDER} ORDER BY at
"""  # noqa: S608 - a constant
_LAST_REJECTED: Final = "SELECT MAX(at) FROM refused WHERE client IN (SELECT value FROM json_each(?))"
_RECORD: Final = """SELECT reference, echo FROM submission
    WHERE source = ? AND client IN (SELECT value FROM json_each(?))"""
_PARTIES: Final = "SELECT counterparty FROM reference WHERE reference = ? AND sender = ?"


class _Stopped(NamedTuple):
    """A message that did not go on. arrived: in microseconds since 1970. cited: what it changes."""

    source: str
    reference: str
    arrived: int
    incident: Incident
    deal: StatedDeal
    cited: Sequence[str] = ()


def list_message_touches(
    view: StoreReader, index: TradeIndex, lei: str, span: tuple[int, int]
) -> Iterator[Touch]:
    """Yield the touches of the messages that arrived in a span of microseconds. A resend counts once."""
    seen, clients = set[tuple[str, date, TouchCause]](), json.dumps(list_trading_clients(view, lei))
    directory = cache(partial(MasterDataIndex, view.network_state))
    for one in (*_list_rejected(view, clients, span), *_list_waited(view, lei, clients, span)):
        reference = "" if one.reference == NO_REFERENCE else one.reference
        day, (cause, subject, _) = view.market_time(one.arrived).date(), one.incident
        if (key := (reference or one.source, one.deal.trade_date or day, cause)) in seen:
            continue
        seen.add(key)
        party = one.deal.counterparty
        firm = directory().for_firm(lei, one.deal.trade_date).institution(party) if party else None
        other = firm.lei if firm is not None and firm.lei in directory().partners(lei) else ""
        # A message that matching has rejected is on the ledger, with its counterparty.
        for _, sent in decrypted_table.submissions_by(view.connection, one.source, lei) if not other else ():
            first = sent.messages[0]
            other = (first.investor if first.broker.lei == lei else first.broker).lei or ""
        if (trade := _find_trade(view, index, lei, other, one)) is None:
            yield Touch(cause, other, day, None, reference, subject)
        else:
            yield one.incident.for_trade(trade, lei)


def find_last_rejection_day(view: StoreReader, lei: str) -> date | None:
    """Return the last day on which a message of a firm was rejected."""
    [(at,)] = fetch_all(view.connection, _LAST_REJECTED, json.dumps(list_trading_clients(view, lei)))
    return view.market_time(at).date() if at is not None else None


def _list_rejected(view: StoreReader, clients: str, span: tuple[int, int]) -> Iterator[_Stopped]:
    for source, reference, at, *problems in fetch_all(view.connection, _REJECTED, *span, clients):
        if (incident := classify_problems(load_problems(*problems))) is not None:
            echo = _read_record(view, source, clients)[1]
            deal = _read_deal(echo)
            yield _Stopped(
                source, reference, at, incident, deal, [echo.get(one, "") for one in (REPLACES, CANCELS)]
            )


def classify_problems(problems: Sequence[Problem]) -> Incident | None:
    """Return a rejection's first curable cause, if any; None if the message was only sent twice."""
    faults = [one for one in problems if (one.rule, one.field) != (Rule.DUPLICATE, "reference")]
    for one in faults:
        if cause := _BY_TEXT.get(code_of(one.text).get("code", "")):
            return Incident(cause, one.field)
        if cause := _BY_RULE.get(one.rule):
            return Incident(cause, one.value)
    return Incident(TouchCause.REJECTED, faults[0].field) if faults else None


def _list_waited(view: StoreReader, lei: str, clients: str, span: tuple[int, int]) -> Iterator[_Stopped]:
    """Yield the messages that wait for a code or did so. One that only waits behind another is none."""
    waiting = {one.source: one for one in waiting_messages.list_waiting(view.connection, lei) if one.codes}
    for one in waiting.values():
        outline, code = one.outline, one.codes[0]
        orders = tuple(link.partition("=")[2] for link in outline.links) or _read_deal(one.echo).orders
        party = Party(lei=outline.counterparty) if outline.counterparty else None
        deal = StatedDeal(counterparty=party, trade_date=outline.trade_date, orders=orders)
        incident = Incident(TouchCause(f"unknown_{code.kind}"), code.code)
        yield _Stopped(one.source, outline.reference, one.turn, incident, deal, [one.original])
    for turn, source, kind in waiting_messages.list_waits(view.connection, lei, span):
        reference, echo = _read_record(view, source, clients)
        if reference and source not in waiting:  # a destroyed day has no records
            deal = _read_deal(echo)
            yield _Stopped(source, reference, turn, Incident(TouchCause(f"unknown_{kind}")), deal)


def _read_deal(echo: Mapping[str, str]) -> StatedDeal:
    """Read a message's deal. A table's faulty rows form no message, so only their identity has the order."""
    deal = StatedDeal.model_validate_json(echo.get(STATED_DEAL, "{}"))
    order = RowIdentity.model_validate_json(echo.get(IDENTITY, "{}")).figures.order
    return deal.model_copy(update={"orders": (order,)}) if order and not deal.orders else deal


def _read_record(view: StoreReader, source: str, clients: str) -> tuple[str, dict[str, str]]:
    rows = fetch_all(view.connection, declare(_RECORD, "submission", text=1), source, clients)
    return (rows[0][0], json.loads(rows[0][1])) if rows else ("", {})


def _find_trade(
    view: StoreReader, index: TradeIndex, lei: str, other: str, one: _Stopped
) -> IndexedTrade | None:
    """Find the only trade with a message's reference, with one that it changes, or else with its order."""
    store, role, day = view.connection, view.network_state.now.by_lei[lei].role, one.deal.trade_date
    names = {
        (lei, party, role, reference) if role is Role.BROKER else (party, lei, role, reference)
        for reference in filter(None, (one.reference, *one.cited))
        for (party,) in fetch_all(store, declare(_PARTIES, "reference", reference=1), reference, lei)
    }
    found = list(index.find_trades(lei, find_halves(store, names)).values()) if names else []
    # Some firms use the same references every day.
    found = [trade for trade in found if day is None or trade.trade_date >= day]
    for order in (*one.deal.orders, *filter(None, one.cited)):
        found = found or index.list_mentioning(lei, order, day or view.market_time(one.arrived).date())
    fitting = {trade.id: trade for trade in found if other in ("", trade.broker, trade.investor)}
    return fitting.popitem()[1] if len(fitting) == 1 else None
