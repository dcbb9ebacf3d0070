"""Lists of trades, from a node's store."""

import json
from collections.abc import Collection
from datetime import date
from typing import Any, Literal

from canonical.amounts import plain
from canonical.contracts.facade import (
    OWN_BLOCK,
    Alone,
    Half,
    MessageRecord,
    Messages,
    Trade,
    corrected,
    half_key,
    likely_partner,
    message_of,
    relationship,
    trade_key,
)
from canonical.contracts.state import Working
from canonical.message import Kind, Role
from canonical.result import (
    BlockState,
    Partner,
    Result,
    Status,
    TradeStatus,
    Waiting,
)
from canonical.trade import BondTerms, Side
from canonical.trade_ids import plain_id, qualify_id
from node.core.base.output_model import OutputModel
from node.core.store.bundle_names import Series
from node.core.store.history import highest_archived, include_archived
from node.core.store.shared_ids import list_qualified
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.contracts.likely_corrections import find_agreed_duplicates
from node.pipeline.history.own_references import find_own_references
from node.pipeline.history.short_references import find_aliased_references
from node.pipeline.history.sides import find_linked_sides
from node.pipeline.history.trade_results import find_current_result, find_last, has_results
from node.reporting.inspection.own_terms import find_record, with_agreed_terms
from node.reporting.inspection.security_names import bond_terms_of
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trade_summary import OPEN, StoredTrade, is_lost, read_trade

UNMATCHED_BLOCK = BlockState(status=Status.UNMATCHED)

# A trade has the id and position of its earlier half. A fully cancelled trade is no longer in the state; it
# is found by its last result, and has that position.
_TRADES = """
    SELECT substr(half.key, 6) AS id,
           json_extract(half.value, '$.opened') AS opened,
           CASE WHEN lost.position IS NOT NULL AND NOT json_extract(half.value, '$.agreed') THEN 'UNKN'
                ELSE coalesce(json_extract(told.value, '$.status'), 'NMAT') END AS status
    FROM state AS half
    LEFT JOIN state AS other ON other.key = 'half/' || json_extract(half.value, '$.other')
    LEFT JOIN state AS told ON told.key = half.key || '/trade'
    LEFT JOIN decided AS lost ON lost.position = json_extract(half.value, '$.opened')
                             AND lost.finality = 'unknown'
    WHERE half.key >= 'half/' AND half.key < 'half0' AND half.class = 'Half'
      AND (other.key IS NULL OR (json_extract(half.value, '$.opened'), half.key)
                              < (json_extract(other.value, '$.opened'), other.key))
    UNION ALL
    SELECT trade AS id, MAX(position) AS opened, status
    FROM outcome
    WHERE status IN ('CANC', 'CANA') AND NOT EXISTS (SELECT 1 FROM state WHERE key = 'half/' || trade)
    GROUP BY trade
"""


class TradeRow(OutputModel):
    """A trade as `yakujo trades` lists it.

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
    if reference is not None:
        rows = (read_trade_row(view, name) for name in find_trade_ids(view, reference))
        return [row for row in rows if row is not None and row.status in wanted][:limit]
    query = (
        f"SELECT id, opened FROM ({_TRADES}) WHERE status IN (SELECT value FROM json_each(?))"  # noqa: S608 - a constant
        " ORDER BY opened DESC LIMIT ?"
    )
    values = (json.dumps([one.value for one in wanted]), limit)
    found = fetch_all(view.connection, declare(query, "state decided outcome"), *values)
    archived = highest_archived(view.connection, Series.POSITION)
    is_recent = len(found) == limit and all(opened > archived for _, opened in found)
    if not is_recent and any(one.value in ("MAGR", "CANC", "CANA") for one in wanted):
        with include_archived(view.connection, "state", "decided", "outcome"):
            found = fetch_all(view.connection, declare(query, "state decided outcome"), *values)
    return [row for name, _ in found if (row := read_trade_row(view, name)) is not None]


def list_open_trade_ids(view: StoreReader) -> list[str]:
    """Return the ids of all trades in which a party has yet to act, the latest first."""
    query = (
        f"SELECT id FROM ({_TRADES}) WHERE status IN (SELECT value FROM json_each(?)) ORDER BY opened DESC"  # noqa: S608 - a constant
    )
    rows = fetch_all(view.connection, declare(query, "state decided outcome"), json.dumps(OPEN))
    return [name for (name,) in rows]


def find_trade_ids(view: StoreReader, reference: str, of: str = "") -> list[str]:
    """Return the ids of the trades with a reference, short reference, alias or id, the latest first.

    of: search only this institution's messages, so that the timing reveals nothing about others.
    """
    if sharing := list_sharing_id(view, reference, of):
        return [resolve_trade_id(view, name) for name in sharing]
    if view.record(half_key(reference), Half) is not None:
        return [resolve_trade_id(view, reference)]
    if has_results(view.connection, reference):
        return [reference]
    where = "(reference.reference = ?1 OR short = ?1) AND ?2 IN ('', reference.sender, counterparty)"
    names = (reference, *find_aliased_references(view.connection, reference))
    found = (_trades_where(view, where, name, of, reference=1, alias=1, party=2) for name in names)
    return list(dict.fromkeys(trade for trades in found for trade in trades)) or _find_by_block(
        view, reference, of
    )


def _find_by_block(view: StoreReader, name: str, of: str) -> list[str]:
    """Return the ids of the trades whose messages name a block, as a setr.027 does by its BlckId."""
    sides = [
        side
        for one in view.register.now.relationships
        if of in ("", one.broker, one.investor)
        for kind in OWN_BLOCK.values()
        for side in find_linked_sides(view.connection, relationship(one.broker, one.investor), kind, name)
    ]
    sides.sort(key=lambda one: one.opened, reverse=True)
    return list(dict.fromkeys(resolve_trade_id(view, one.id) for one in sides))


def list_sharing_id(view: StoreReader, name: str, of: str = "") -> dict[str, tuple[str, str]]:
    """Return the parties of the trades that an id names, by stored id; empty unless relationships share it.

    of: only this institution's trades.
    """
    qualified = list_qualified(view.connection, name)
    found = ((one, find_parties(view, one)) for one in ([plain_id(name), *qualified] if qualified else ()))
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
    records = [
        _find_sent_message(view, sender, other, Kind(kind), name) for sender, other, kind, name in rows
    ]
    halves = dict.fromkeys(record.half for record in records if record is not None and record.half)
    told = (
        "SELECT trade FROM reference JOIN said USING (position) JOIN outcome USING (position)"  # noqa: S608 - constants
        f" WHERE {where} AND trade IS NOT NULL ORDER BY position DESC"
    )
    names = [resolve_trade_id(view, half) for half in halves]
    statement = declare(told, "reference said outcome", **keys)
    return list(
        dict.fromkeys([*names, *(name for (name,) in fetch_all(view.connection, statement, *values))])
    )


def message_record(
    view: StoreReader, between: str, role: Role, kind: Kind, reference: str
) -> MessageRecord | None:
    """Return the matching state's record of one side's message, or None."""
    return message_of(lambda key: view.record(key, Messages), between, role, kind, reference)


def _find_sent_message(
    view: StoreReader, sender: str, counterparty: str, kind: Kind, reference: str
) -> MessageRecord | None:
    role = view.register.now.by_lei[sender].role
    between = relationship(*((sender, counterparty) if role is Role.BROKER else (counterparty, sender)))
    return message_record(view, between, role, kind, reference)


def resolve_trade_id(view: StoreReader, name: str) -> str:
    """Return the trade id for one side's half of a trade: the id of the earlier half."""
    opening = find_trade_start(view, name)
    return opening[1] if opening is not None else name


def find_parties(view: StoreReader, name: str) -> tuple[str, str] | None:
    """Return the LEIs of a trade's broker and investor; None if the trade is unknown."""
    sides = "json_extract({0}, '$.broker'), json_extract({0}, '$.investor')"
    for query, key in (
        (f"SELECT {sides.format('value')} FROM state WHERE key = ?", half_key(name)),  # noqa: S608 - constants
        (f"SELECT {sides.format('outcome')} FROM outcome WHERE trade = ? LIMIT 1", name),  # noqa: S608 - constants
    ):
        row = view.connection.execute(declare(query, "state outcome", text=1), (key,)).fetchone()
        if row is not None:
            return row[0], row[1]
    return None


def find_trade_start(view: StoreReader, name: str) -> tuple[int, str] | None:
    """Return the first ledger position and id of the trade that a half belongs to, or None."""
    half = _opened(view, name)
    if half is None:
        return None
    opened, paired = half
    other = _opened(view, paired) if paired else None
    return min((opened, name), (other[0], paired)) if other is not None and paired else (opened, name)


def _opened(view: StoreReader, name: str) -> tuple[int, str | None] | None:
    """Return a half's opening position and its paired half, without loading its figures."""
    query = "SELECT json_extract(value, '$.opened'), json_extract(value, '$.other') FROM state WHERE key = ?"
    row = view.connection.execute(declare(query, "state", text=1), (half_key(name),)).fetchone()
    return (int(row[0]), row[1]) if row is not None else None


def read_trade_row(view: StoreReader, name: str) -> TradeRow | None:
    """Read the list row of the trade with this id; None if it is unknown."""
    trade = read_trade(view.connection, name, unreleased=True)
    if trade is None:
        return None
    known = view.record(trade_key(name), Trade)
    last, standing = (
        find(view.connection, name, unreleased=True) for find in (find_last, find_current_result)
    )
    return build_trade_row(view, trade, known.block if known is not None else UNMATCHED_BLOCK, last, standing)


def build_trade_row(
    view: StoreReader, trade: StoredTrade, block: BlockState, last: Result | None, standing: Result | None
) -> TradeRow:
    """Build a trade's list row. last: its last result. standing: the last that compares the sides."""
    agreed = find_record(view.connection, trade.summary)
    summary = with_agreed_terms(trade.summary, agreed) if agreed is not None else trade.summary
    if not trade.halves and last is not None:
        block, standing = BlockState(status=last.block.status), None

    def references(role: Role, booked: tuple[str, ...]) -> tuple[str, ...]:
        stated = (one.source for half in trade.halves for one in half.statements)
        said = [(one.reference, one.raw) for one in block.sources if one.author is role]
        said += [(one.reference, one.raw) for one in stated if one.author is role]
        return tuple(
            find_own_references(view.connection, summary.id, role, [*said, *((one, "") for one in booked)])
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
        bond=bond_terms_of(view.register, summary.isin, summary.bond),
        funds_matched=summary.funds_matched,
        funds_total=summary.funds_total,
        differing=list_mismatched_fields(summary.status, block, standing),
        broker_references=references(Role.BROKER, summary.broker_references),
        investor_references=references(Role.INVESTOR, summary.investor_references),
        rejected_by=summary.rejected_by,
        opened=summary.opened,
        changed=summary.changed,
        waiting=last.waiting if last is not None and last.status is summary.status else None,
    )


def find_corrected(view: StoreReader, trade: str) -> tuple[str, ...]:
    """Return the same side's earlier open messages that an unmatched trade probably corrects."""
    half = view.record(half_key(trade), Half)
    return corrected(Working(view.state), half) if half is not None else ()


def find_agreed_twins(view: StoreReader, trade: str) -> tuple[str, ...]:
    """Return the same side's agreed messages that an unmatched trade repeats for the same order."""
    half = view.record(half_key(trade), Half)
    return find_agreed_duplicates(Working(view.state), half) if half is not None else ()


def find_near_match(view: StoreReader, trade: str, alone: Alone | None = None) -> Partner | None:
    """Return the counterparty's trade that an unmatched trade was probably meant to match, or None.

    alone: a cache to share between calls on one snapshot.
    """
    alone = alone or Alone(Working(view.state))
    half = alone.working.get(half_key(trade), Half)
    return likely_partner(alone, half) if half is not None and not is_lost(view.connection, half) else None


def list_mismatched_fields(
    status: TradeStatus, block: BlockState, standing: Result | None
) -> tuple[str, ...]:
    """Return the names of the mismatched fields: the block's, then those of the result's funds."""
    funds = standing.funds if standing is not None and standing.status is status else ()
    named = [d.field for d in block.differences]
    named += [f"fund {fund.account.code}: {d.field}" for fund in funds for d in fund.differences]
    return tuple(dict.fromkeys(named))
