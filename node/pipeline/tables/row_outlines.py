"""Outline a table's rejected rows, so that they are recognised when they are sent again."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from hashlib import sha256
from typing import Any, Final

from canonical.identifiers import LinkKind
from node.pipeline.history.trade_outline import OutlinedFund, TradeOutline, add_up, keep_values
from node.pipeline.tables.columns.column_guess import COUNTERPARTY, CURRENCY, SECURITY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    BLOCK_QUANTITY,
    FACTOR,
    GROSS,
    NET,
    ORDER,
    PRICE,
    QUANTITY,
    REFERENCE,
    SETTLEMENT_DATE,
    SIDE,
    TRADE_DATE,
)
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.tables.rows.drafts import KINDS, Draft
from node.pipeline.tables.rows.rows import Row

_DISPUTABLE: Final = {SETTLEMENT_DATE: "settlement_date", GROSS: "gross", NET: "net"}


def outline_drafts(file: LinkFile, drafts: Iterable[Draft]) -> list[TradeOutline]:
    """Outline each numbered trade as a whole, and each other row by itself: it may join another block."""
    outlines = list[TradeOutline]()
    for draft in drafts:
        whole = _outline_draft(file.layout, draft)
        if file.identities[draft.line].is_change:
            whole = replace(whole, changes=draft.target or "?")
        if file.is_nameless(draft):
            cells = sorted([cell.text for cell in row.source.cells] for row in draft.sources)
            whole = replace(whole, cells=sha256(repr(cells).encode()).hexdigest()[:16])
        if not whole.funds or (REFERENCE in draft.terms and not draft.group):
            outlines.append(whole)
        elif draft.row_keys:
            outlines += (replace(part, names=(part.funds[0].key,)) for part in whole.split())
        else:
            outlines += whole.split()
    return outlines


def _outline_draft(layout: Layout, draft: Draft) -> TradeOutline:
    rejected = _list_rejected_meanings(layout, draft)
    terms = {meaning: value for meaning, value in draft.terms.items() if meaning not in rejected}
    funds = tuple(_iter_funds(layout, draft))
    quantities = [fund.quantity for fund in funds] or [_read_row(layout, draft, draft.rows[0]).get(QUANTITY)]
    order_kinds = (LinkKind.CLIENT_ORDER, LinkKind.BROKER_ORDER) if ORDER in terms else ()
    return TradeOutline(
        names=(draft.reference,) if draft.reference else (),
        kinds=tuple(kind.value for kind in KINDS[layout.known.own.role]),
        counterparty=terms.get(COUNTERPARTY, ""),
        isin=terms.get(SECURITY, ""),
        side=str(terms.get(SIDE, "")),
        trade_date=terms.get(TRADE_DATE),
        settlement_date=draft.terms.get(SETTLEMENT_DATE),
        quantity=draft.terms.get(BLOCK_QUANTITY) or add_up(quantities),
        price=terms.get(PRICE),
        funds=funds,
        orders=tuple(f"{kind}={terms[ORDER]}" for kind in order_kinds),
        disputed=tuple(name for meaning, name in _DISPUTABLE.items() if meaning in rejected),
        rejected_values=keep_values(_iter_rejected_cells(draft)),
        currency=terms.get(CURRENCY, ""),
        factor=terms.get(FACTOR),
    )


def _iter_funds(layout: Layout, draft: Draft) -> Iterator[OutlinedFund]:
    counterparty = draft.terms.get(COUNTERPARTY)
    if layout.fund_columns:
        for _, code, quantity in draft.shares:
            yield OutlinedFund(layout.known.find_fund_code(code, counterparty) or code, quantity)
        return
    allocated = {row.line: quantity for row, _, quantity in draft.shares}  # ratios have become quantities
    for row in draft.rows:
        if ACCOUNT not in layout.columns and ACCOUNT not in row.values:
            continue
        values = _read_row(layout, draft, row)
        yield OutlinedFund(
            code=layout.known.find_fund_code(values.get(ACCOUNT, ""), counterparty),
            quantity=allocated.get(row.line, values[QUANTITY]) if values.get(QUANTITY) else None,
            gross=row.values.get(GROSS),
            net=row.values.get(NET),
            key=row.values.get(ALLOCATION_ID, ""),
        )


def _read_row(layout: Layout, draft: Draft, row: Row) -> dict[str, Any]:
    rejected = _list_rejected_meanings(layout, draft, row.line)
    return {meaning: value for meaning, value in row.values.items() if meaning not in rejected}


def _list_rejected_meanings(layout: Layout, draft: Draft, line: int | None = None) -> set[str]:
    """List the meanings of the cells with an error, in one line or in all."""
    columns = (error.column for error in draft.errors if line in (None, error.line))
    return {layout.meanings.get(column, "") for column in columns if column is not None}


def _iter_rejected_cells(draft: Draft) -> Iterator[str]:
    rejected = {(error.line, error.column) for error in draft.errors}
    for row in draft.rows:
        yield from (
            cell.text for column, cell in enumerate(row.source.cells) if (row.line, column) in rejected
        )
