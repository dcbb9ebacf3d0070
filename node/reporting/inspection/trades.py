"""Lists of trades, from a node's store."""

from collections.abc import Collection, Iterable, Iterator
from datetime import date
from itertools import chain
from typing import Any, Literal

from canonical.amounts import plain
from canonical.contracts.facade import account_key
from canonical.message import Role
from canonical.result import (
    BlockState,
    FundState,
    Result,
    Status,
    TradeStatus,
    Waiting,
    parting,
)
from canonical.trade import BondTerms, Side
from canonical.trade_ids import plain_id, qualify_id
from node.core.base.output_model import OutputModel
from node.core.store.shared_ids import list_qualified
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.own_references import find_own_references
from node.pipeline.history.short_references import find_aliased_references
from node.pipeline.history.trade_results import (
    find_current_result,
    find_last,
    gives_trade_state,
    has_results,
    iter_results,
)
from node.pipeline.settlement.checks.missing_details import drop_supplied_details
from node.pipeline.trade_view.listing import list_trade_ids
from node.pipeline.trade_view.own_terms import find_record, with_agreed_terms
from node.pipeline.trade_view.trade_ids import (
    find_block_trades,
    find_half,
    find_parties,
    find_trade_start,
    resolve_trade_id,
)
from node.pipeline.trade_view.trade_summary import TradeView, read_own_state, read_trade
from node.reporting.inspection.security_names import bond_terms_of
from node.reporting.inspection.store_reader import StoreReader

UNMATCHED_BLOCK = BlockState(status=Status.UNMATCHED)


class TradeRow(OutputModel):
    """A trade as `yakujo trade list` lists it.

    broker, investor: names. quantity, price: of the side that sent first. differing: the mismatched fields.
    opened, changed: the ledger positions of the first message and the last result, if any. waiting: whose
    affirmation is missing though both sides agree, and its deadline. bond: present if the quantity is a face
    amount; the price is still that of one unit, so 0.995 is 99.5 percent. rejected_by: the side that
    rejects the whole trade, and has sent nothing for it. A cancelled trade has its last figures.
    """

    trade: str
    status: TradeStatus
    block: Status | Literal[TradeStatus.UNKNOWN]
    broker: str
    investor: str
    side: Side
    isin: str | None
    japan_code: str | None
    trade_date: date
    settlement_date: date
    quantity: str | None
    price: str | None
    currency: str | None
    funds_matched: int
    funds_total: int
    differing: tuple[str, ...]
    broker_references: tuple[str, ...]
    investor_references: tuple[str, ...]
    opened: int
    changed: int | None
    waiting: Waiting | None = None
    bond: BondTerms | None = None
    rejected_by: Role | None = None


def list_trades(
    view: StoreReader, statuses: Collection[TradeStatus] = (), reference: str | None = None, limit: int = 50
) -> list[TradeRow]:
    """List trades with any of `statuses` (all if empty), the latest first.

    reference: only trades with this id or message reference.
    """
    wanted = set(statuses or TradeStatus)
    names = (
        list_trade_ids(view.connection, wanted, limit)
        if reference is None
        else find_trade_ids(view, reference)
    )
    rows = filter(None, (read_trade_row(view, name) for name in names))
    return [row for row in rows if reference is None or row.status in wanted][:limit]


def find_trade_ids(view: StoreReader, reference: str, of: str = "") -> list[str]:
    """Return the ids of the trades with a reference, short reference, alias or id, the latest first.

    of: search only this institution's messages, so that the timing reveals nothing about others.
    """
    if sharing := list_sharing_id(view, reference, of):
        return [resolve_trade_id(view.connection, name) for name in sharing]
    if (start := find_trade_start(view.connection, reference)) is not None:
        return [start[1]]
    if has_results(view.connection, reference):
        return [reference]
    where = "(reference.reference = ?1 OR short = ?1) AND ?2 IN ('', reference.sender, counterparty)"
    names = (reference, *find_aliased_references(view.connection, reference))
    found = (_trades_where(view, where, name, of, reference=1, alias=1, party=2) for name in names)
    pairs = ((one.broker, one.investor) for one in view.network_state.now.relationships)
    return list(dict.fromkeys(chain.from_iterable(found))) or find_block_trades(
        view.connection, (pair for pair in pairs if of in ("", *pair)), reference
    )


def list_sharing_id(view: StoreReader, name: str, of: str = "") -> dict[str, tuple[str, str]]:
    """Return the parties of the trades that an id names, by stored id; empty unless relationships share it.

    of: only this institution's trades.
    """
    qualified = list_qualified(view.connection, name)
    found = (
        (one, find_parties(view.connection, one))
        for one in ([plain_id(name), *qualified] if qualified else ())
    )
    return {
        one: sides
        for one, sides in found
        if sides is not None and of in ("", *sides) and name in (plain_id(one), qualify_id(one, *sides))
    }


def explain_ambiguous_id(view: StoreReader, name: str, of: str = "") -> str | None:
    """Return the error text if an id names several trades, with the id to give for each; otherwise None."""
    sharing = list_sharing_id(view, name, of)
    choices = " or ".join(
        f"{qualify_id(one, *sides)} ({', '.join(map(view.name_of, sides))})" for one, sides in sharing.items()
    )
    return f"{len(sharing)} trades have the id {name}: give {choices}" if len(sharing) > 1 else None


def find_source_trades(view: StoreReader, source: str) -> list[str]:
    """Return the ids of the trades that a client's message is about."""
    return _trades_where(view, "source = ?", source, text=1)


def list_trades_after(view: StoreReader, position: int) -> list[str]:
    """Return the ids of the trades with a message after a ledger position, the latest first."""
    return _trades_where(view, "position > ?", position)


def _trades_where(view: StoreReader, where: str, *values: object, **keys: Any) -> list[str]:
    """Return the ids of the trades that the selected messages refer to, latest first. keys: to declare."""
    query = (
        "SELECT reference.sender, counterparty, kind, reference FROM reference JOIN said USING (position)"  # noqa: S608 - constants
        f" WHERE {where} ORDER BY position DESC"
    )
    rows = fetch_all(view.connection, declare(query, "reference said", **keys), *values)
    halves = dict[str | None, None]()
    for sender, other, kind, name in rows:
        role = view.network_state.now.by_lei[sender].role
        parties = (sender, other) if role is Role.BROKER else (other, sender)
        halves[find_half(view.connection, (*parties, role, name), kind)] = None
    reported_query = (
        "SELECT trade FROM reference JOIN said USING (position) JOIN outcome USING (position)"  # noqa: S608 - constants
        f" WHERE {where} AND trade IS NOT NULL ORDER BY position DESC"
    )
    names = [resolve_trade_id(view.connection, half) for half in halves if half]
    statement = declare(reported_query, "reference said outcome", **keys)
    return list(
        dict.fromkeys([*names, *(name for (name,) in fetch_all(view.connection, statement, *values))])
    )


def read_trade_row(view: StoreReader, name: str) -> TradeRow | None:
    """Read the list row of the trade with this id; None if it is unknown."""
    trade = read_trade(view.connection, name, unreleased=True)
    if trade is None:
        return None
    known = read_own_state(view.connection, name)
    last, standing = (
        find(view.connection, name, unreleased=True) for find in (find_last, find_current_result)
    )
    return build_trade_row(view, trade, known.block if known is not None else UNMATCHED_BLOCK, last, standing)


def build_trade_row(
    view: StoreReader, trade: TradeView, block: BlockState, last: Result | None, standing: Result | None
) -> TradeRow:
    """Build a trade's list row. last: its last result. standing: the last that compares the sides."""
    agreed = find_record(view.connection, trade.summary)
    summary = with_agreed_terms(trade.summary, agreed) if agreed is not None else trade.summary
    if not trade.halves and last is not None:
        block, standing = BlockState(status=last.block.status), None
    if standing is not None:
        standing = drop_supplied_details(view.connection, standing)

    def references(role: Role, booked: tuple[str, ...]) -> tuple[str, ...]:
        stated = (one.source for half in trade.halves for one in half.statements)
        own_sources = [(one.reference, one.raw) for one in block.sources if one.author is role]
        own_sources += [(one.reference, one.raw) for one in stated if one.author is role]
        return tuple(
            find_own_references(
                view.connection, summary.id, role, [*own_sources, *((one, "") for one in booked)]
            )
        )

    return TradeRow(
        trade=summary.id,
        status=summary.status,
        block=TradeStatus.UNKNOWN if summary.status is TradeStatus.UNKNOWN else block.status,
        broker=view.name_of(summary.broker),
        investor=view.name_of(summary.investor),
        side=summary.side,
        isin=summary.isin,
        japan_code=summary.japan_code,
        trade_date=summary.trade_date,
        settlement_date=summary.settlement_date,
        quantity=plain(summary.quantity) if summary.quantity is not None else None,
        price=plain(summary.price) if summary.price is not None else None,
        currency=summary.currency,
        bond=bond_terms_of(view.network_state, summary.isin, summary.bond),
        funds_matched=summary.funds_matched,
        funds_total=summary.funds_total,
        differing=list_mismatched_fields(
            summary.status, block, standing, _iter_earlier_funds(view, standing)
        ),
        broker_references=references(Role.BROKER, summary.broker_references),
        investor_references=references(Role.INVESTOR, summary.investor_references),
        rejected_by=summary.rejected_by,
        opened=summary.opened,
        changed=summary.changed,
        waiting=last.waiting if last is not None and last.status is summary.status else None,
    )


def list_mismatched_fields(
    status: TradeStatus, block: BlockState, standing: Result | None, earlier: Iterable[FundState]
) -> tuple[str, ...]:
    """Return the names of the mismatched fields: the block's, then the funds'.

    earlier: the last states of further funds, since an open trade's result lists only those that changed.
    """
    funds = list[FundState]()
    if standing is not None and standing.status is status:
        if parting(block.differences):  # that is the break, and the other funds only follow from it
            earlier = ()
        open_funds = (fund for fund in (*standing.funds, *earlier) if not fund.status.is_matched)
        # While any fund has a break, the tolerated differences of the others would only distract from it.
        funds = [fund for fund in open_funds if fund.differences] or list(standing.funds)
    named = [d.field for d in block.differences]
    named += [f"fund {fund.account.code}: {d.field}" for fund in funds for d in fund.differences]
    return tuple(dict.fromkeys(named))


def _iter_earlier_funds(view: StoreReader, standing: Result | None) -> Iterator[FundState]:
    """Yield the last state of each fund that a break's result leaves out."""
    if standing is None or standing.status not in (TradeStatus.MISMATCHED, TradeStatus.DISQUALIFIED):
        return
    known = read_own_state(view.connection, standing.trade)
    unseen = set(known.accounts if known else ()) - {account_key(fund.account) for fund in standing.funds}
    for text in iter_results(view.connection, standing.trade, unreleased=True):
        if not unseen:
            return
        result = Result.model_validate_json(text)
        if result.position < standing.position and gives_trade_state(result):
            yield from (fund for fund in result.funds if account_key(fund.account) in unseen)
            unseen -= {account_key(fund.account) for fund in result.funds}
