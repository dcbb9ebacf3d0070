"""Proposes a meaning for the columns that a mapping leaves open, in the light of those that it assigns."""

from collections.abc import Callable, Mapping
from typing import Final

from adapters.formats.delimited.cell_values import POINT, looks_numeric
from adapters.formats.delimited.column_names import FEE_WORDS, is_identifier_name
from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.table import Table, TableColumn
from node.pipeline.tables.base.contract import ASK_FOR_FIELD, TableContract
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.columns.amounts import is_row_balanced
from node.pipeline.tables.columns.column_guess import CURRENCY, EARLIER, SECURITY, has_word
from node.pipeline.tables.columns.meanings import (
    COMMISSION,
    FIELDS,
    GROSS,
    IGNORED,
    NET,
    PRICE,
    QUANTITY,
    REPEATABLE,
    is_numeric,
    is_quantity,
)
from node.pipeline.tables.columns.proposals import has_no_effect, propose_meanings

_CITING_WORDS: Final = "refid cancel cancels cancelled canceled cxl reversal reverses reversed related linked"


def propose_open_columns(
    table: Table,
    known: MasterDataLookup,
    contract: TableContract,
    chosen: Mapping[int, str],
    *,
    is_sample: bool,
) -> dict[int, str]:
    """Return a meaning for each column; empty where a person must choose. chosen: those that are answered."""
    # A record's name and a block's totals are no rivals of the funds' columns.
    apart = {0, *table.block_totals} if table.paths else set[int]()
    found = {**chosen, **propose_meanings([one for one in table.columns if one.index not in apart], known)}
    taken = {chosen[one.index]: one for one in table.columns if chosen[one.index]}
    for column in (one for one in table.columns if not chosen[one.index]):
        usual = (contract.constants or {}).get(table.get_heading(column.index))
        # Zeros that the sample left unread stay so. A day's few rows could make them fit any sum.
        if usual and has_no_effect(column.name, (usual, *column.values)):
            found[column.index] = IGNORED
        elif usual == ASK_FOR_FIELD:
            found[column.index] = ""
        elif table.paths:
            found[column.index] = _review_path(column, found[column.index], taken, is_sample=is_sample)
        elif not is_sample and found[column.index] in taken.keys() - {*REPEATABLE, QUANTITY}:
            found[column.index] = ""  # the contract has another column for this field
        # Read as a field, the amount of a dividend would be missing in every trade.
        if not is_sample and is_numeric(found[column.index]) and _is_beside_trades(table, column, chosen):
            found[column.index] = ""
    if contract.knows_sample and not is_sample:
        found |= _prove_fees(table, {at: chosen[at] or one for at, one in found.items()})
    return found


def _is_beside_trades(table: Table, column: TableColumn, chosen: Mapping[int, str]) -> bool:
    """Tell whether a column is filled only in rows that have no price, and allocate no block."""

    def states(row: GridRow, test: Callable[[str], bool]) -> bool:
        return any(row.cells[at].text.strip("0.,") for at, meaning in chosen.items() if test(meaning))

    rows = (row for row, text in zip(table.trade_rows, column.values, strict=True) if text)
    return PRICE in chosen.values() and not any(
        states(row, PRICE.__eq__) or (states(row, is_quantity) and not states(row, SECURITY.__eq__))
        for row in rows
    )


def _review_path(
    column: TableColumn, proposed: str, taken: Mapping[str, TableColumn], *, is_sample: bool
) -> str:
    """Return the proposal for a document's path. taken: the assigned columns, by meaning."""
    # Each amount may repeat the trade's currency. Another one in such a path still stops its trade.
    if CURRENCY in taken and all(
        own in ("", other) for own, other in zip(column.values, taken[CURRENCY].values, strict=True)
    ):
        return IGNORED
    # A field may have two paths. In a sample, the operator has chosen the other, unless it leaves a gap.
    if proposed in taken and proposed not in REPEATABLE:
        pairs = zip(column.values, taken[proposed].values, strict=True)
        return proposed if is_sample and all(other or not own for own, other in pairs) else ""
    # Only corrections and cancellations have the path that cites their trade, so a sample often lacks it.
    may_cite = is_identifier_name(column.name) and has_word(column.name, _CITING_WORDS)
    return "" if proposed == IGNORED and may_cite and EARLIER not in taken else proposed


def _prove_fees(table: Table, meanings: Mapping[int, str]) -> dict[int, str]:
    """Read new fees as charges of unknown kind, if each of their rows then adds up to its net amount."""
    fees = {
        one.index: FIELDS["other_fee"]
        for one in table.columns
        if not meanings[one.index]
        and has_word(one.name, FEE_WORDS)
        and all(map(looks_numeric, set(one.values) - {""}))
    }
    # Without a commission, the fee may be that.
    if not fees or not {NET, COMMISSION} <= set(meanings.values()):
        return {}
    summed = {at: one for at, one in {**meanings, **fees}.items() if one not in ("", IGNORED, GROSS)}
    rows = (row for row in table.trade_rows if any(row.cells[at].text for at in fees))
    return fees if all(is_row_balanced(row, summed, POINT, is_rounded=True) for row in rows) else {}
