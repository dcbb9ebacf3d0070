"""`yakujo trade list`: list the trades that this node can read."""

from collections.abc import Iterator, Mapping
from decimal import Decimal
from functools import partial
from types import MappingProxyType
from typing import Annotated

import typer
from rich.cells import cell_len
from rich.console import Console
from rich.measure import Measurement
from rich.table import Table

from canonical.answer_text import awaited_text
from canonical.message import Role
from canonical.result import TradeStatus
from node.cli.fitted_console import FittedConsole
from node.cli.options import HERE, AsJson, Folder, load_lenient_settings, make_console, print_json
from node.cli.trade_texts import ONCE_AGREED, describe_origin, name_status
from node.pipeline.trade_view.trade_ids import find_parties
from node.reporting.breaks.agreed_trades.trade_settlement import read_settlement_state
from node.reporting.breaks.base.models import SettlementState
from node.reporting.breaks.base.values import in_percent
from node.reporting.inspection.store_reader import StoreReader, open_reader
from node.reporting.inspection.trades import TradeRow, list_trades
from node.reporting.inspection.typed_names import escape_non_utf8

SHOWN_MAX = 2
WIDEST = 10_000  # characters, for a table of unrestricted width
UNKNOWN_CAUSE = "it depends on a day whose keys were destroyed"
_NO_ORIGINS: Mapping[str, str] = MappingProxyType({})
_ONE_SIDED = (TradeStatus.UNMATCHED, TradeStatus.CANCELLED)
MARKS = {
    TradeStatus.MATCH_AGREED: "green",
    TradeStatus.MISMATCHED: "red",
    TradeStatus.DISQUALIFIED: "red",
    TradeStatus.CHANGE_REQUESTED: "yellow",
    TradeStatus.CANCELLED: "dim",
    TradeStatus.UNKNOWN: "yellow",
    TradeStatus.CANCEL_AGREED: "dim",
}


class ProviderTradeRow(TradeRow):
    """A trade with each side's settlement state; none if this node has no instructions of that side."""

    broker_settlement: SettlementState | None = None
    investor_settlement: SettlementState | None = None


def trades(
    folder: Folder = HERE,
    *,
    status: Annotated[
        list[TradeStatus] | None,
        typer.Option(
            case_sensitive=False,
            help="Only trades with this status. Repeatable. NMAT: no counterpart. PEND: something is "
            "missing. MISM: figures differ. DISQ: funds do not add up to the block. MAGR: match "
            "agreed. CANC: cancelled. CREQ: change requested. CANA: cancelled by both sides. UNKN: "
            "unknown, because it depends on a day whose keys were destroyed.",
        ),
    ] = None,
    reference: Annotated[
        str | None, typer.Option(help="Only trades with a message that has this reference.")
    ] = None,
    limit: Annotated[
        int, typer.Option(min=1, max=1_000_000, help="The maximum number of trades to list.")
    ] = 50,
    as_json: AsJson = False,
) -> None:
    """List the trades that this node can read, latest first.

    In a narrow terminal a trade takes several lines. Redirected output has one line for each, with the
    status also as its code.
    """
    with open_reader(load_lenient_settings(folder)) as view:
        found = list_trades(view, status or (), escape_non_utf8(reference) if reference else reference, limit)
        rows = view.reveal(add_settlement(view, found), None)
        origins = {} if as_json else {row.trade: describe_origin(view, row.trade) for row in found}
    if as_json:
        print_json(rows)
        return
    console = make_console()
    if not rows:
        console.print("no trades")
        return
    print_trades(console, rows, origins)
    if any(row.status is TradeStatus.UNKNOWN for row in rows):
        console.print(f"{name_status(TradeStatus.UNKNOWN)}: {UNKNOWN_CAUSE}", soft_wrap=True)
    if len(rows) == limit and reference is None:
        console.print(f"the latest {limit}: see more with --limit")


def add_settlement(view: StoreReader, rows: list[TradeRow]) -> list[ProviderTradeRow]:
    """Add both sides' settlement states to each trade."""
    return [_with_states(view, row) for row in rows]


def _with_states(view: StoreReader, row: TradeRow) -> ProviderTradeRow:
    parties = find_parties(view.connection, row.trade) or ("", "")
    states = (read_settlement_state(view.connection, lei, row.trade) for lei in parties)
    broker, investor = (one if one is not SettlementState.NONE else None for one in states)
    return ProviderTradeRow(**dict(row), broker_settlement=broker, investor_settlement=investor)


def print_trades(
    console: Console, rows: list[ProviderTradeRow], origins: Mapping[str, str] = _NO_ORIGINS
) -> None:
    """Print trades as a table if it fits, otherwise as lines that keep ids and references whole.

    Redirected output has one line per trade. origins: of guests' sides, by trade.
    """
    is_redirected = isinstance(console, FittedConsole) and console.keeps_lines
    table = build_trade_table(rows, origins, with_codes=is_redirected)
    unlimited = console.options.update(max_width=WIDEST)
    for column in table.columns:  # with a fixed width, Rich does not measure every cell three times
        cells = {column.header, *column.cells}
        column.width = max(Measurement.get(console, unlimited, cell).maximum for cell in cells)
    width = Measurement.get(console, unlimited, table).maximum
    if is_redirected:
        console.width = max(console.width, width)
    if width <= console.width:
        console.print(table)
        return
    for row in rows:
        console.print(
            f"{row.trade}  {name_status(row.status)}  {format_deal(row)}",
            style=MARKS.get(row.status),
            soft_wrap=True,
        )
        for line in _below(row, origins.get(row.trade, ""), console.width - 2):
            console.print(f"  {line}", soft_wrap=True)


def _below(row: ProviderTradeRow, origin: str, width: int) -> Iterator[str]:
    """Format both sides with their references, on one line if they fit, and the breaks."""
    silent = partial(describe_silent_side, row, has_answered=bool(origin and row.status not in _ONE_SIDED))
    broker = f"{row.broker}: {_some(row.broker_references) or silent(Role.BROKER)}"
    investor = f"{row.investor}: {_some(row.investor_references) or silent(Role.INVESTOR)}"
    both = f"{broker} = {investor}"
    yield from [both] if cell_len(both) <= width else [broker, investor]
    funds = f"{row.funds_matched} of {row.funds_total} funds match" if row.funds_total else ""
    notes = [funds, _open(row)] if row.status is not TradeStatus.MATCH_AGREED else []
    if found := "; ".join(filter(None, (*notes, _format_settlement(row)))):
        yield found
    if origin:
        yield origin


def describe_silent_side(row: TradeRow, role: Role, *, has_answered: bool) -> str:
    """Say what a side has done that has no reference of its own."""
    if row.rejected_by is role:
        return "rejected"
    if row.status in ONCE_AGREED:
        return "affirmed"
    return "an answer without a reference" if has_answered else "nothing yet"


def _format_settlement(row: ProviderTradeRow) -> str:
    states = {"broker": row.broker_settlement, "asset manager": row.investor_settlement}
    return ", ".join(f"{side}: {state}" for side, state in states.items() if state)


def format_deal(row: TradeRow) -> str:
    """Format a trade's terms: "buy 30,000 of 7203 at 2845.5 on 2026-11-20"."""
    quantity = f"{Decimal(row.quantity):,} of " if row.quantity else ""
    price = f" at {_price(row)}" if row.price else ""
    return f"{row.side} {quantity}{row.japan_code or row.isin or ''}{price} on {row.trade_date}"


def _price(row: TradeRow) -> str:
    return f"{in_percent(row.price)}%" if row.price and row.bond is not None else row.price or ""


def _open(row: TradeRow) -> str:
    """Name the fields that differ, or the side whose message is missing."""
    if row.differing:
        return _some(row.differing)
    return awaited_text(row.waiting.of, row.waiting.until) if row.waiting else ""


def build_trade_table(
    rows: list[ProviderTradeRow], origins: Mapping[str, str] = _NO_ORIGINS, *, with_codes: bool = False
) -> Table:
    """Build a table with one row per trade. with_codes: for scripts; the status in words then comes last."""
    table = Table(box=None, pad_edge=False)
    for name in ("trade", "status", "side", "security", "quantity", "price", "trade date", "funds", "broker"):
        table.add_column(name, justify="right" if name in {"quantity", "price", "funds"} else "left")
    for name in ("asset manager", "differing", "references"):
        table.add_column(name, overflow="fold")
    further = {
        "settlement": [*map(_format_settlement, rows)],
        "guest's side": [origins.get(row.trade, "") for row in rows],
        "outcome": [name_status(row.status) for row in rows if with_codes],
    }
    further = {name: texts for name, texts in further.items() if any(texts)}
    for name in further:
        table.add_column(name)
    for row, *texts in zip(rows, *further.values(), strict=True):
        status = row.status.value if with_codes else name_status(row.status)
        table.add_row(row.trade, status, *_cells(row), *texts, style=MARKS.get(row.status))
    return table


def _cells(row: TradeRow) -> list[str]:
    return [
        row.side.value,
        row.japan_code or row.isin or "",
        f"{Decimal(row.quantity):,}" if row.quantity else "",
        _price(row),
        row.trade_date.isoformat(),
        f"{row.funds_matched}/{row.funds_total}",
        row.broker,
        row.investor,
        _open(row),
        " = ".join(filter(None, (_some(row.broker_references), _some(row.investor_references)))),
    ]


def _some(names: tuple[str, ...]) -> str:
    """Format the first few items; `yakujo trade history` and --json show all."""
    more = f" and {len(names) - SHOWN_MAX} more" if len(names) > SHOWN_MAX else ""
    return ", ".join(names[:SHOWN_MAX]) + more
