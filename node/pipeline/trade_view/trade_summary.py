"""The one reader of trades: commands, API, page and index all take a trade's summary from here.

It reads the store alone, so it needs neither the index nor a running node. A trade consists of one or two
halves (what each side has sent), and has the id of the earlier one.
"""

import json
import sqlite3
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from decimal import Decimal
from typing import NamedTuple

from canonical.agreed.record import AgreedTrade
from canonical.contracts import WITHOUT_SETTLEMENT_DETAILS
from canonical.contracts.facade import Half, Trade, Values, block_values, half_key, relationship, trade_key
from canonical.message import Role
from canonical.result import BlockState, Result, TradeStatus
from canonical.trade import BondTerms, Side
from node.core.store.decided_table import UNKNOWN
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.agreed_trades import load_last_revision
from node.pipeline.history.cancelled_trades import PastStatement, list_last_statements, name_joined_messages
from node.pipeline.history.own_references import find_booked_references
from node.pipeline.history.sides import open_state
from node.pipeline.history.trade_results import TradeProgress, find_last, has_results, read_progress
from node.pipeline.trade_view.half_outline import HalfOutline, read_halves, read_pair

OPEN = (
    TradeStatus.UNMATCHED,
    TradeStatus.PENDING,
    TradeStatus.MISMATCHED,
    TradeStatus.DISQUALIFIED,
    TradeStatus.CHANGE_REQUESTED,
)
"""The statuses in which a party has yet to act. UNKNOWN is not among them."""

_DECIDED = (
    "SELECT position, finality, contract FROM decided WHERE position IN (SELECT value FROM json_each(?))"
)
# It reads the matching's index by economics, as node.pipeline.history.sides does. The lists by price, whose
# keys have "@", only repeat the others.
_IN_SECURITY = """
    SELECT DISTINCT IIF((other.value ->> 'opened', other.value ->> 'id')
        < (side.value ->> 'opened', side.value ->> 'id'), other.value, side.value) ->> 'id'
    FROM json_each(?1) AS prefix CROSS JOIN state AS list CROSS JOIN json_each(list.value, '$.cards') AS card
    CROSS JOIN state AS side LEFT JOIN state AS other ON other.key = ?2 || (side.value ->> 'other')
    WHERE list.key > prefix.value || ?3 AND list.key < prefix.value || ?4 || '0' AND NOT instr(list.key, '@')
    AND side.key = ?2 || substr(card.value, 1, instr(card.value || char(10), char(10)) - 1)
    AND (side.value ->> '$.terms.trade_date' = ?5 OR side.value ->> '$.terms.settlement_date' = ?6)
"""
_UNMATCHED = TradeProgress(TradeStatus.UNMATCHED, None, 0, 0)


@dataclass(frozen=True, slots=True)
class TradeSummary:
    """A trade as lists show it."""

    id: str
    broker: str  # LEI
    investor: str  # LEI
    trade_date: date
    settlement_date: date
    side: Side
    isin: str | None
    japan_code: str | None
    quantity: Decimal | None  # with price and currency: as the side that sent first states it
    price: Decimal | None
    currency: str | None
    status: TradeStatus
    senders: frozenset[Role]  # the sides that have sent something
    opened: int  # ledger position of the first message; of the last result where the trade is cancelled
    changed: int | None  # ledger position of the last result
    funds_matched: int
    funds_total: int
    broker_references: tuple[str, ...]  # the firm's own, also where an action on the page replaced them
    investor_references: tuple[str, ...]
    bond: BondTerms | None = field(default=None, kw_only=True)  # of the first side that states a bond
    market_country: str | None = field(default=None, kw_only=True)  # as the side that sent first has it
    rejected_by: Role | None = field(default=None, kw_only=True)  # the side that says "not our trade"

    @property
    def is_open(self) -> bool:
        """Whether the trade still needs action from someone."""
        return self.status in OPEN


class TradeView(NamedTuple):
    """A trade's summary with its halves, the earlier one first.

    A cancelled trade has no halves, but its last statements, and its last record if it was agreed.
    """

    summary: TradeSummary
    halves: tuple[HalfOutline, ...]
    last_statements: tuple[PastStatement, ...] = ()
    last_agreed: AgreedTrade | None = None


class OwnState(NamedTuple):
    """A trade's state at this node, released or not. accounts: the `account_key` of each fund."""

    progress: TradeProgress
    block: BlockState
    accounts: frozenset[str]


def read_trade(connection: sqlite3.Connection, name: str, *, unreleased: bool = False) -> TradeView | None:
    """Read the trade with this id as it was released; None if there is none.

    unreleased: read it as this node has matched it, even if the other side's node has not confirmed that.
    """
    halves = read_pair(connection, name)
    if not halves:
        last = find_last(connection, name, unreleased=unreleased)
        return _summarize_cancelled(connection, last) if last is not None else None
    if not unreleased:
        return read_trades(connection, [halves])[0]
    last = find_last(connection, name, unreleased=True)
    progress = _read_own_progress(connection, name)._replace(changed=last.position if last else None)
    return _summarize_all(connection, [halves], {name: progress})[0]


def read_trades(connection: sqlite3.Connection, trades: Sequence[tuple[HalfOutline, ...]]) -> list[TradeView]:
    """Read many trades at once as they were released, each given by its halves."""
    return _summarize_all(connection, trades, read_progress(connection, (halves[0].id for halves in trades)))


def read_named_trades(connection: sqlite3.Connection, names: Sequence[str]) -> list[TradeView | None]:
    """Return what `read_trade` does for each of many ids, with a few statements for all."""
    halves = read_halves(connection, names)
    others = read_halves(connection, [one.other for one in halves.values() if one.other])
    pairs = [(one, other) if (other := others.get(one.other or "")) else (one,) for one in halves.values()]
    found = dict(zip(halves, read_trades(connection, pairs), strict=True))
    return [found.get(name) or read_trade(connection, name) for name in names]


def list_trades_in_security(
    connection: sqlite3.Connection,
    pairs: Iterable[tuple[str, str]],
    code: str,
    span: tuple[date, date],
    dates: tuple[date | None, date | None],
) -> list[str]:
    """List the ids of the unarchived trades in a security between some brokers and investors.

    span: the first and last trade date. dates: a trade date and a settlement date, of which a side has one.
    """
    prefixes = [f"economics/{relationship(*pair)}/{side}/{code}/" for pair in pairs for side in Side]
    values = json.dumps(prefixes), half_key(""), *map(str, (*span, *dates))
    return [name for (name,) in fetch_all(connection, declare(_IN_SECURITY, "state"), *values)]


def list_trade_names(connection: sqlite3.Connection, trade: TradeSummary) -> set[str]:
    """Return a trade's references and order numbers, from both sides' messages."""
    stated = [one for half in read_pair(connection, trade.id) for one in half.statements]
    links = (link.partition("/")[2] for one in stated for link in one.links)
    in_force = (one.source.reference for one in stated)
    return {*links, *in_force, *trade.broker_references, *trade.investor_references}


def is_lost(connection: sqlite3.Connection, half: Half) -> bool:
    """Return whether a trade's status is unknown because it rests on a destroyed day. half: its first."""
    decided = fetch_all(connection, declare(_DECIDED, "decided", positions=1), json.dumps([half.opened]))
    return not half.agreed and any(finality == UNKNOWN for _, finality, _ in decided)


def read_own_state(connection: sqlite3.Connection, name: str) -> OwnState | None:
    """Return a trade's state as this node has matched it; None if it has no result, or is cancelled."""
    if isinstance(trade := open_state(connection)(trade_key(name)), Trade):
        progress = TradeProgress(trade.status, None, trade.matched, len(trade.funds))
        return OwnState(progress, trade.block, frozenset(key.partition("/")[0] for key in trade.funds))
    return None


def _read_own_progress(connection: sqlite3.Connection, name: str) -> TradeProgress:
    own = read_own_state(connection, name)
    return own.progress if own is not None else _UNMATCHED


def _summarize_all(
    connection: sqlite3.Connection,
    trades: Sequence[tuple[HalfOutline, ...]],
    progress: dict[str, TradeProgress],
) -> list[TradeView]:
    positions = json.dumps([halves[0].opened for halves in trades])
    statement = declare(_DECIDED, "decided", positions=1)
    openings = {position: rest for position, *rest in fetch_all(connection, statement, positions)}
    found = []
    for halves in trades:
        first = halves[0]
        now = progress.get(first.id) or _without_results(connection, first)
        if now.status is TradeStatus.CANCELLED:  # only the later half was cancelled: the first is alone again
            now = now._replace(status=TradeStatus.UNMATCHED)
        finality, contract = openings.get(first.opened, ("", None))
        if finality == UNKNOWN and not first.agreed:
            now = now._replace(status=TradeStatus.UNKNOWN)
        if not now.funds_total and contract and contract.partition(":")[0] not in WITHOUT_SETTLEMENT_DETAILS:
            now = now._replace(funds_total=first.count_funds())
        sources = [one.source for half in halves for one in half.statements]
        authored = [(one.author, one.reference, one.raw) for one in sources]
        summary = _summarize(connection, first, now, authored, first.block)
        if summary.bond is None and (bond := halves[-1].terms.bond) is not None:
            summary = replace(summary, bond=bond)
        if now.status is TradeStatus.MISMATCHED and first.rejected_by is not None:
            summary = replace(summary, rejected_by=first.rejected_by)
        found.append(TradeView(summary, halves))
    return found


def _without_results(connection: sqlite3.Connection, first: HalfOutline) -> TradeProgress:
    """Return the progress of a trade without a released result.

    An agreed trade loses its results if they name a side whose day is destroyed; it stays agreed.
    """
    if first.agreed and not has_results(connection, first.id):
        return _read_own_progress(connection, first.id)._replace(status=TradeStatus.MATCH_AGREED)
    return _UNMATCHED


def _summarize_cancelled(connection: sqlite3.Connection, last: Result) -> TradeView:
    last = name_joined_messages(connection, last)
    statements, agreed = list_last_statements(connection, last), None
    if last.status is TradeStatus.CANCEL_AGREED:
        agreed = load_last_revision(connection, last.trade, last.position)
    stated = next((one.message.block for one in statements if one.message.block), None)
    block = block_values(figures) if (figures := agreed.block if agreed else stated) else {}
    funds = len({part.account for one in statements for part in one.parts})
    progress = TradeProgress(last.status, last.position, 0, funds)
    authored = [(one.author, one.reference, one.raw) for one in last.block.sources]
    return TradeView(_summarize(connection, last, progress, authored, block), (), statements, agreed)


def _summarize(
    connection: sqlite3.Connection,
    origin: HalfOutline | Result,
    progress: TradeProgress,
    authored: Sequence[tuple[Role, str, str]],
    block: Values,
) -> TradeSummary:
    """Build a summary. authored: author, reference and digest of each message that the trade rests on."""
    name, opened = (
        (origin.id, origin.opened) if isinstance(origin, HalfOutline) else (origin.trade, origin.position)
    )
    terms = origin.terms
    brokers = [(reference, raw) for author, reference, raw in authored if author is Role.BROKER]
    investors = [(reference, raw) for author, reference, raw in authored if author is Role.INVESTOR]
    return TradeSummary(
        id=name,
        broker=origin.broker,
        investor=origin.investor,
        trade_date=terms.trade_date,
        settlement_date=terms.settlement_date,
        side=terms.side,
        isin=terms.instrument.isin,
        japan_code=terms.instrument.japan_code,
        quantity=Decimal(block["quantity"]) if "quantity" in block else None,
        price=Decimal(block["price"]) if "price" in block else None,
        currency=block.get("currency"),
        bond=terms.bond,
        market_country=terms.market_country,
        status=progress.status,
        senders=frozenset([author for author, _, _ in authored]),
        opened=opened,
        changed=progress.changed,
        funds_matched=progress.funds_matched,
        funds_total=progress.funds_total,
        broker_references=tuple(find_booked_references(connection, name, Role.BROKER, brokers)),
        investor_references=tuple(find_booked_references(connection, name, Role.INVESTOR, investors)),
    )
