"""Read one side's statements about a trade, with the figures that a reader may see."""

import sqlite3

from canonical.amounts import plain
from canonical.contracts.facade import (
    Values,
    account_key,
    account_of,
    block_values,
    figures_of,
    unheard,
    without_internals,
)
from canonical.identifiers import FundAccount
from canonical.message import Role
from canonical.result import Source
from canonical.trade import Allocation, FundFigures, Terms
from canonical.withheld_amounts import without_money
from node.core.base.output_model import OutputModel
from node.pipeline.history.sides import iter_fund_lines, load_side, open_state
from node.pipeline.trade_view.trade_summary import TradeView


class SaidLine(OutputModel):
    """One message's figures for a fund, as text. Their names are those of the rules.

    withheld: true while commission, taxes, fees and net amount wait for those of the reader's own side.
    """

    account: FundAccount
    reference: str | None
    values: Values
    withheld: bool | None = None


class SaidOfTrade(OutputModel):
    """One side's current message about a trade, or its last about a cancelled one. block: if it has one."""

    message: Source
    terms: Terms
    block: Values | None
    funds: tuple[SaidLine, ...]


def list_statements(
    connection: sqlite3.Connection, trade: str, role: Role, reader: Role
) -> tuple[SaidOfTrade, ...]:
    """Return one side's messages in force as the reader's side may see them."""
    half = load_side(connection, trade)
    if half is not None and half.role is not role:
        half = load_side(connection, half.other)
    if half is None:
        return ()
    is_withheld = unheard(open_state(connection), half.id)
    return tuple(
        SaidOfTrade(
            message=statement.source,
            terms=statement.terms,
            block=statement.block and without_internals(statement.block),
            funds=tuple(
                _build_line(
                    one.account,
                    one.reference,
                    one.figures.values,
                    is_withheld=role is not reader and is_withheld(one.account),
                )
                for one in (iter_fund_lines(connection, half, statement.source) if statement.funds else ())
            ),
        )
        for statement in half.statements
    )


def list_cancelled_statements(trade: TradeView, role: Role, reader: Role) -> tuple[SaidOfTrade, ...]:
    """Return one side's last messages about a cancelled trade.

    Unless it was agreed, the counterparty's amounts are withheld: the same trade may be sent again.
    """
    is_withheld = role is not reader and trade.last_agreed is None
    return tuple(
        SaidOfTrade(
            message=one.source,
            terms=one.message.terms,
            block=block_values(one.message.block) if one.message.block else None,
            funds=tuple(
                _build_line(
                    account_key(part.account), part.reference, _values_of(part), is_withheld=is_withheld
                )
                for part in one.parts
            ),
        )
        for one in trade.last_statements
        if one.source.author is role
    )


def _values_of(part: Allocation | FundFigures) -> Values:
    if isinstance(part, FundFigures):
        return figures_of(part).values
    price = {"price": plain(part.price.value), "currency": part.price.currency} if part.price else {}
    return {"quantity": plain(part.quantity), **price}


def _build_line(account: str, reference: str | None, stated: Values, *, is_withheld: bool) -> SaidLine:
    values = without_internals(stated)
    known = without_money(values) if is_withheld else values
    return SaidLine(
        account=account_of(account), reference=reference, values=known, withheld=known != values or None
    )
