"""Reads a table as a blotter: the rows that stand in a firm's books. No message is built from them.

A file of one fund or one counterparty, without a column for it, covers only that one. A row of totals is
checked against the other rows. Where shares and bonds are mixed, a price is read as written if quantity times
price gives the row's amount. Otherwise an unknown unit is asked once for each security.

An unknown counterparty makes its row unread, unless the firm says that it is not on the network. That answer
is never preselected, because an unknown name may be a member's.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from datetime import date
from decimal import Decimal
from itertools import chain
from typing import Final, NamedTuple

from adapters.formats.delimited.cell_values import is_blank
from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.workbook import upgrade_xls
from canonical.amounts import total
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import FundAccount
from canonical.message import Role
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.blotters.blotter_gaps import ROW_TRUNCATED, check_pages, find_truncated_row
from node.pipeline.tables.blotters.blotter_history import select_standing
from node.pipeline.tables.blotters.book_rows import BookBlock, BookRow, EndedRow
from node.pipeline.tables.columns import meanings
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, CURRENCY, EARLIER, SECURITY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    BLOCK_QUANTITY,
    PRICE,
    QUANTITY,
    REFERENCE,
    SIDE,
    TRADE_DATE,
)
from node.pipeline.tables.columns.sheets import locate_line
from node.pipeline.tables.columns.terms import ALL_FUNDS, OFF_NETWORK, FileTerms
from node.pipeline.tables.columns.units import OF_BLOCK, PERCENT
from node.pipeline.tables.columns.unread import AMEND, CANCEL, ask_about_comments
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.tables.rows.rounding import round_net, round_parts
from node.pipeline.tables.rows.row_groups import join_block_rows
from node.pipeline.tables.rows.rows import Row, RowReader
from node.pipeline.tables.rows.selection import Selection, select_rows
from node.pipeline.tables.rows.totals import check_totals

_REQUIRED: Final = (COUNTERPARTY, SECURITY, SIDE, TRADE_DATE, PRICE, CURRENCY)
_AMOUNTS: Final = (
    *(meanings.NET, meanings.GROSS, meanings.COMMISSION, meanings.TAX),
    *(meanings.ACCRUED, meanings.SETTLEMENT_AMOUNT),
)
_SAMPLE_ROWS: Final = 200  # read while a column's meaning is open


class BlotterTable(NamedTuple):
    """A table as a blotter. rows: those that stand, by line. days: the trade dates that it speaks for.

    read: all rows with counterparties on the network. others: the number of rows with each other one.
    named: the counterparty and fund of every row, also of a cancelled one.
    ended: the rows that it cancels or renumbers, which an earlier file may have had.
    last_booked: the latest trade date of a row that is no cancellation.
    """

    rows: dict[int, list[BookRow]]
    days: set[date]
    errors: list[Finding]
    read: list[Row]
    others: Counter[str]
    named: set[tuple[str, str]]
    ended: list[EndedRow]
    last_booked: date


def read_blotter_table(layout: Layout, file: bytes) -> BlotterTable:
    """Read a layout without faults. The result is provisional while its form has open questions."""
    has_open_column = any(question.topic == "column" for question in layout.form.open)
    selection = select_rows(layout)
    read, outside, others = _read_rows(layout, selection, _SAMPLE_ROWS if has_open_column else None)
    all_rows = (*read, *outside)
    if truncated := find_truncated_row(layout, all_rows, file):
        truncated.errors.append(Finding(ROW_TRUNCATED, truncated.line))
    for row in read:
        if not row.errors:
            row.errors += _check_row(layout, row)
        if CURRENCY in row.values:
            _round_amounts(layout, row)

    standing = select_standing(layout, [row for row in read if not row.errors])
    funds = _FundCodes(layout)
    rows = {row.line: list(_build_rows(layout, row, funds)) for row in standing}
    ask_about_comments(layout, upgrade_xls(file))

    errors = [*layout.check_notes(), *check_pages(layout.table), *selection.findings]
    errors += (error for row in all_rows for error in row.errors)
    if not layout.form.open:  # an answer may still change the rows and their sums
        errors += check_totals(layout, selection, _as_drafts(all_rows))

    days, last_booked = _find_covered_days(read, outside)
    shares = chain(*rows.values(), _iter_cancelled_shares(layout, read, funds))
    named = {(share.block.counterparty, share.fund) for share in shares}
    ended = list(_iter_ended(layout, read, funds))
    return BlotterTable(rows, days, errors, read, others, named, ended, last_booked)


def _round_amounts(layout: Layout, row: Row) -> None:
    """Round a row's amounts. An uploaded blotter is compared as it is written."""
    values, asks = row.values, layout.contract.knows_sample
    decimals = MINOR_UNITS[values[CURRENCY]]
    quantity = values.get(QUANTITY, Decimal(0)) * (values.get(meanings.FACTOR) or 1)
    gross = quantity * values.get(PRICE, Decimal(0))
    round_net(layout, row, decimals, round_parts(layout, row, decimals, asks=asks), gross, asks=asks)


def _read_rows(
    layout: Layout, selection: Selection, limit: int | None
) -> tuple[list[Row], list[Row], Counter[str]]:
    """Return the rows with counterparties on the network, the other rows, and their count by name."""
    reader = RowReader(layout)
    terms = FileTerms(layout, signs_tell_side=False)
    read, outside, others = list[Row](), list[Row](), Counter[str]()
    for source in selection.trades[:limit]:
        name = _get_text(layout, source, COUNTERPARTY)
        if not is_blank(name) and terms.read_counterparty(name) == OFF_NETWORK:
            others[name] += 1
            outside.append(_read_outside(layout, source))
        else:
            read.append(reader.read(source, selection.actions.get(source.line, "")))
    return join_block_rows(layout, read, selection.skipped), outside, others


def _find_covered_days(read: Sequence[Row], outside: Sequence[Row]) -> tuple[set[date], date]:
    """Return the `days` and the `last_booked` of a `BlotterTable`. Rows with errors do not count."""
    sound = [row for row in read if not row.errors]
    booked_days = _list_days([row for row in sound if row.values[ACTION] != CANCEL])
    outside_days = _list_days([row for row in outside if not row.errors])
    last_on_network = max(booked_days, default=date.min)
    # The cancellation of an earlier day's trade does not make the file a list of that whole day.
    later_days = {day for day in _list_days(sound) | outside_days if day > last_on_network}
    return booked_days | later_days, max([last_on_network, *outside_days])


def _iter_cancelled_shares(layout: Layout, rows: Sequence[Row], funds: "_FundCodes") -> Iterator[BookRow]:
    """Yield the funds' shares in the cancellations and reversals that state their whole trade."""
    for row in rows:
        ends_trade = row.values[ACTION] == CANCEL or row.is_reversal
        if ends_trade and row.values.keys() >= {*_REQUIRED}:
            yield from _build_rows(layout, row, funds)


def _get_text(layout: Layout, source: GridRow, meaning: str) -> str:
    return "" if (index := layout.column(meaning)) is None else source.cells[index].text


def _read_outside(layout: Layout, source: GridRow) -> Row:
    """Read only what the totals and the scope need: its security and fund may be unknown here."""
    side = meanings.SIDES.get(_get_text(layout, source, SIDE).upper())
    values = {
        SIDE: meanings.OPPOSITE[side] if side and layout.reverses_side else side,
        TRADE_DATE: layout.read_date(_get_text(layout, source, TRADE_DATE)),
        CURRENCY: _get_text(layout, source, CURRENCY).upper(),
        REFERENCE: _get_text(layout, source, REFERENCE),
    }
    return Row(source, values)


def _list_days(rows: Sequence[Row]) -> set[date]:
    return {day for one in rows if (day := one.values.get(TRADE_DATE))}


def _check_row(layout: Layout, row: Row) -> list[Finding]:
    """Find what keeps a row from being compared. A cancellation may have only a number."""
    if row.values[ACTION] == CANCEL and row.values.keys() & {REFERENCE, meanings.ALLOCATION_ID}:
        return []
    if any(unit.basis == OF_BLOCK for unit in layout.units.values()):
        return [Finding("blotter_ratios", row.line)]
    needed = [*_REQUIRED, *([ACCOUNT, QUANTITY] if ACCOUNT in layout.columns else [])]
    needed += [] if layout.fund_columns or BLOCK_QUANTITY in row.values else [QUANTITY]
    return [
        Finding("missing", row.line, layout.column(one), {"meaning": meanings.label_of(one)})
        for one in dict.fromkeys(needed)
        if one not in row.values
    ]


class _FundCodes(dict[tuple[str, str], str]):
    """The ledger's fund codes, by counterparty and the file's code. Empty for another manager's fund."""

    def __init__(self, layout: Layout) -> None:
        super().__init__()
        self._known = layout.known

    def __missing__(self, key: tuple[str, str]) -> str:
        own = self._known.own
        investor = own.lei if own.role is Role.INVESTOR else key[0]
        found = self._known.directory.fund(investor, FundAccount(code=key[1]), own.lei)
        return self.setdefault(key, found.code if found else "")


def _build_rows(layout: Layout, row: Row, funds: _FundCodes) -> Iterator[BookRow]:
    """Yield a row's share for each fund. Amounts are left out if several funds share them."""
    values, party = row.values, _find_counterparty(layout, row)
    shares = {code: values.get(meanings.QUANTITY_OF + code) for code in layout.fund_columns.values()}
    shares = shares or {values.get(ACCOUNT, ALL_FUNDS): values.get(QUANTITY, values.get(BLOCK_QUANTITY))}
    filled: dict[str, Decimal] = {code: one for code, one in shares.items() if one}
    amounts = {meanings.name_field(one): abs(values[one]) for one in _AMOUNTS if one in values}
    if fees := [abs(values[one]) for one in meanings.FEES if one in values]:
        amounts["fees"] = total(fees)
    reference = values.get(REFERENCE) or values.get(meanings.ALLOCATION_ID, "")
    for code, quantity in filled.items():
        if code != ALL_FUNDS and not funds[party, code]:
            row.errors.append(Finding("unknown_fund", row.line, layout.column(ACCOUNT)))
            continue
        yield BookRow(
            block=BookBlock(values[TRADE_DATE], party, values[SIDE], values[SECURITY]),
            fund="" if code == ALL_FUNDS else funds[party, code],
            quantity=quantity,
            price=values[PRICE],
            currency=values[CURRENCY],
            settlement_date=values.get(meanings.SETTLEMENT_DATE),
            amounts=amounts if len(filled) == 1 else {},
            reference=reference,
            line=locate_line("", row.line)[1] or 0,
            is_quoted_in_percent=row.price_unit == PERCENT,
            amends=values.get(EARLIER) or (reference if values[ACTION] == AMEND else ""),
        )


def _iter_ended(layout: Layout, rows: Sequence[Row], funds: _FundCodes) -> Iterator[EndedRow]:
    """Yield each cancelled row, and the earlier number of each amended one."""
    booked = {one.values.get(REFERENCE) for one in rows if one.values[ACTION] != CANCEL}
    for row in (one for one in rows if not one.errors):
        values, is_cancelled = row.values, row.values[ACTION] == CANCEL
        if not is_cancelled and EARLIER not in values:
            continue
        number = next(filter(None, map(values.get, (EARLIER, REFERENCE, meanings.ALLOCATION_ID))), "")
        if values.keys() >= {*_REQUIRED} and (shares := list(_build_rows(layout, row, funds))):
            for one in shares:
                yield EndedRow(
                    number, one.block.trade_date, one.fund, one if is_cancelled else None, number in booked
                )
        else:
            fund = funds[values.get(COUNTERPARTY, ""), values[ACCOUNT]] if ACCOUNT in values else ""
            yield EndedRow(number, values.get(TRADE_DATE), fund)


def _find_counterparty(layout: Layout, row: Row) -> str:
    """Return the counterparty on the row's trade date: a guest may have become a member."""
    directory, named = layout.known.directory, str(row.values[COUNTERPARTY])
    twin, guests = directory.same_firms.get(named), directory.state.guests
    guest = (guests.get(named) or guests.get(twin.lei or "")) if twin else None
    return guest.get_firm(row.values[TRADE_DATE]) if guest else named


def _as_drafts(rows: Sequence[Row]) -> list[Draft]:
    """Group rows by their trade numbers, for the file's totals and counts."""
    drafts = dict[object, Draft]()
    for row in rows:
        key = row.values.get(REFERENCE) or row.line
        drafts.setdefault(key, Draft([], row.line, terms=row.values)).rows.append(row)
    return list(drafts.values())
