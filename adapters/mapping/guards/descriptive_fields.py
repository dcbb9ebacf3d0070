"""Let an unread descriptive field pass if the amounts that a message states add up without it."""

from collections.abc import Sequence
from decimal import Decimal, localcontext

from adapters.mapping.base.field_classes import field_classes
from adapters.mapping.base.paths import Tree
from adapters.messages import CodedText
from canonical.amounts import Money, total
from canonical.charges import list_charges
from canonical.currencies import MINOR_UNITS
from canonical.message import Confirmation, InvestorCalculation, Message
from canonical.problems import Problem
from canonical.release.arithmetic import CONTEXT, price_step
from canonical.trade import BlockFigures, FundFigures, Side, Terms


def may_be_descriptive(format_name: str, unread: Sequence[Problem], document: Tree) -> bool:
    """Return whether all unread fields are of the descriptive kind, and each fund states its net amount."""
    causes = {one.cause for one in field_classes(format_name).material if one.descriptive}
    return all(isinstance(one.text, CodedText) and one.text.code in causes for one in unread) and all(
        "net" in fund for fund in document.get("funds", ())
    )


def amounts_add_up(messages: Sequence[Message]) -> bool:
    """Return whether the funds' net amounts, or else the block's gross amount, follow from the price."""
    with localcontext(CONTEXT):
        for message in reversed(messages):
            if isinstance(message, Confirmation | InvestorCalculation):
                return all(_has_exact_net(fund, message.terms) for fund in message.funds)
            block: BlockFigures | None = getattr(message, "block", None)
            if block is not None and block.gross is not None:
                return _is_value(block.gross, block, getattr(message, "terms"))  # noqa: B009 - it has a block
    return False


def _has_exact_net(fund: FundFigures, terms: Terms) -> bool:
    if fund.gross is not None:  # the layout has checked the net amount against it
        return _is_value(fund.gross, fund, terms)
    charges = total(one.money.amount for one in list_charges(fund) if one.adds_to_net)
    added = (charges if terms.side is Side.BUY else -charges) + (fund.accrued.amount if fund.accrued else 0)
    return abs(fund.net.amount - added - _count_units(fund, terms) * fund.price.value) < _minor_unit(fund.net)


def _is_value(gross: Money, part: BlockFigures | FundFigures, terms: Terms) -> bool:
    units = _count_units(part, terms)
    bound = units * price_step(part.price, terms) + _minor_unit(gross)
    return abs(gross.amount - units * part.price.value) <= bound


def _count_units(part: BlockFigures | FundFigures, terms: Terms) -> Decimal:
    return part.quantity * ((terms.bond.factor if terms.bond else None) or 1)


def _minor_unit(money: Money) -> Decimal:
    return Decimal(1).scaleb(-MINOR_UNITS[money.currency])
