"""Decide whether a later message states the trade of a rejected or waiting one.

Both mistakes cost money. If another trade counts as the same, a rejection leaves the queue, and its trade is
never booked. If the same trade counts as another, the old message is read again, and it is booked twice. So
only SAME ends a queue item, only OTHER lets a rejected message be read again, and a person decides the rest.

Apart from the rejected values, these must be equal for SAME:
- Under the same reference: counterparty, security, side and trade date. With fewer funds, the quantity too.
- Under another reference: also settlement date, quantity, price, the funds and their quantities, and the
  order number if both messages have one. At most `UNKNOWN_MAX` main values may have been unreadable.

Equal lots are common, so some unreadable values need more evidence under another reference. An unreadable
price needs an equal gross or net amount or, without amounts, the same order. A wrong ISIN needs the same
order, or must be one typing error away. A single confirmation with an unknown fund needs that same code. Any
other trade with an unknown fund is ended by one for any fund that is otherwise equal, net amount included.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from decimal import Decimal
from enum import Enum, auto
from itertools import zip_longest
from typing import Final

from canonical.identifiers import LinkKind
from canonical.message import Kind
from node.pipeline.history.trade_outline import OutlinedFund, TradeOutline, add_up

UNKNOWN_MAX: Final = 2  # of counterparty, security, side, trade date, quantity, price and funds
_GENERATED: Final = re.compile(r"S[A-Z2-7]{15}")  # see upload_defaults.generate_reference
_ISIN: Final = re.compile(r"[A-Z]{2}[A-Z0-9]{9}[0-9]")
_ORDER_PREFIXES: Final = (f"{LinkKind.CLIENT_ORDER}=", f"{LinkKind.BROKER_ORDER}=")


class Likeness(Enum):
    """The answer to whether a later message states a stopped message's trade."""

    SAME = auto()
    POSSIBLY = auto()
    OTHER = auto()


def compare_trades(stopped: TradeOutline, later: TradeOutline) -> Likeness:
    """Compare a stopped message with a later one of its firm, apart from the rejected fields."""
    if has_same_name(stopped, later) or has_same_values(stopped, later):
        return Likeness.SAME
    if not _has_same_deal(stopped, later):
        return Likeness.OTHER
    # A person who types the trade in again may change its reference, order, price and funds.
    if stopped.quantity == later.quantity:
        return Likeness.POSSIBLY
    # One fund of the block may have been sent alone.
    return Likeness.POSSIBLY if _shares_fund(stopped, later) else Likeness.OTHER


def may_be_among(stopped: TradeOutline, later: Iterable[TradeOutline]) -> bool:
    """Return whether later messages may state a stopped trade: any of them, or all as its pieces."""
    pieces = [outline for outline in later if outline.deal == stopped.deal]
    if not pieces:
        return False
    joined = replace(pieces[0], quantity=add_up(piece.quantity for piece in pieces), funds=())
    return any(compare_trades(stopped, outline) is not Likeness.OTHER for outline in (*pieces, joined))


def may_repeat(booked: TradeOutline, later: TradeOutline) -> bool:
    """Return whether a new trade may be one that is booked, if its sender does not know of that.

    booked: as it was corrected, or as it was rejected, and then without its unreadable values.
    """
    if is_other_order(booked.orders, later.orders) or not _has_common_kind(booked, later):
        return False
    if not _has_same_deal(booked, later) or count_unknown(booked) > UNKNOWN_MAX:
        return False
    # A block is split equally, and sent fund by fund.
    if len(booked.funds) == len(later.funds) == 1 and booked.funds[0].code != later.funds[0].code:
        return False
    # The sender may have corrected the price as well.
    if booked.deal == later.deal and booked.quantity == later.quantity:
        return True
    is_same_order, is_same_price = has_common_order(booked, later), _has_same_price(booked, later)
    # It may come again in pieces of any size.
    if is_same_order and booked.price and is_same_price:
        return True
    # Equal lots are common, so they need the same order or price.
    is_equal_lot = _agree(booked.quantity, later.quantity) or _shares_fund(booked, later)
    return is_equal_lot and (is_same_order or is_same_price)


def has_common_order(one: TradeOutline, other: TradeOutline) -> bool:
    """Return whether two messages name the same order."""
    return not set(one.orders).isdisjoint(other.orders)


def has_same_name(stopped: TradeOutline, later: TradeOutline) -> bool:
    """Return whether the sender calls both the same trade. It may then have corrected any figure."""
    if list_own_names(stopped).isdisjoint(later.names) or not _has_common_kind(stopped, later):
        return False
    # All funds of a block have its reference.
    if stopped.is_part and not any(_agree(stopped.funds[0].code, fund.code) for fund in later.funds):
        return False
    # The sender has resent only the faulty rows, although the whole block was rejected.
    if _is_piece(stopped, later):
        return False
    # A rejected reference is free, so the sender's system may give it to its next trade.
    return _has_same_deal(_without_corrected_cause(stopped, later), later)


def is_other_trade(stopped: Sequence[TradeOutline], later: TradeOutline) -> bool:
    """Return whether a later message with a stopped one's reference is evidently another day's trade."""
    return bool(stopped) and not any(
        _agree(one.trade_date, later.trade_date)
        or (_agree(one.isin, later.isin) and _agree(one.price, later.price))
        for one in stopped
    )


def has_same_values(stopped: TradeOutline, later: TradeOutline) -> bool:
    """Return whether all that was readable is equal, and is enough to identify a trade."""
    # Two orders are two trades. One order proves nothing, because it may have many blocks.
    if is_other_order(stopped.orders, later.orders) or not _has_common_kind(stopped, later):
        return False
    # A response states no trade. It is about one message, or one fund of that.
    if stopped.answers:
        is_same_subject = stopped.answers == later.answers and _has_same_deal(stopped, later)
        return is_same_subject and _has_same_funds(stopped, later)
    # Too many trades would fit.
    if count_unknown(stopped) > UNKNOWN_MAX or not (stopped.quantity or stopped.price):
        return False
    if _may_be_equal_lot(stopped, later):
        return False
    stopped = _without_corrected_cause(stopped, later)
    if not _has_same_deal(stopped, later) or not _has_same_price(stopped, later):
        return False
    is_date_rejected = "settlement_date" in stopped.disputed
    if not is_date_rejected and not _agree(stopped.settlement_date, later.settlement_date):
        return False
    if not _agree(stopped.quantity, later.quantity):
        return False
    return not stopped.funds or _has_same_funds(stopped, later)


def list_own_names(outline: TradeOutline) -> set[str]:
    """Return the references that the sender chose. A generated one may be that of another fund's trade."""
    return {name for name in outline.names if not _GENERATED.fullmatch(name)}


def count_unknown(outline: TradeOutline) -> int:
    """Count the identifying values that an outline lacks."""
    has_funds = all(fund.code for fund in outline.funds)
    return sum(not value for value in (*outline.deal, outline.quantity, outline.price, has_funds))


def is_other_order(links: Collection[str], other_links: Collection[str]) -> bool:
    """Return whether two messages both name orders, and have none in common."""
    ours = {link for link in links if link.startswith(_ORDER_PREFIXES)}
    theirs = {link for link in other_links if link.startswith(_ORDER_PREFIXES)}
    return bool(ours and theirs) and ours.isdisjoint(theirs)


def is_unbalanced(outline: TradeOutline) -> bool:
    """Return whether the funds' quantities do not add up to the block's."""
    return add_up(fund.quantity for fund in outline.funds) not in (None, outline.quantity)


def _shares_fund(one: TradeOutline, other: TradeOutline) -> bool:
    shares = {(fund.code, fund.quantity) for fund in one.funds}
    return any((fund.code, fund.quantity) in shares for fund in other.funds)


def _is_piece(stopped: TradeOutline, later: TradeOutline) -> bool:
    """Return whether a later block lacks some of the funds, and has not given their quantity to others."""
    return 0 < len(later.funds) < len(stopped.funds) and later.quantity != stopped.quantity


def _may_be_equal_lot(stopped: TradeOutline, later: TradeOutline) -> bool:
    """Return whether the unreadable value is one by which a firm's trades of equal size often differ."""
    # A block is split equally and confirmed fund by fund. Only the same code, once added, is the same fund.
    is_one_confirmation = stopped.is_part and Kind.CONFIRMATION in stopped.kinds
    is_code_repeated = any(fund.code in stopped.rejected_values for fund in later.funds)
    if is_one_confirmation and not stopped.funds[0].code and not is_code_repeated:
        return True
    # Correcting a fund's code changes no amount, whereas another fund may pay other charges.
    if not all(fund.code for fund in stopped.funds) and not _agree(
        _add_amounts(stopped, "net"), _add_amounts(later, "net")
    ):
        return True
    has_same_order = has_common_order(stopped, later)
    # Equal lots are traded at several prices. The amounts tell the price; without any, the order must do.
    if not stopped.price:
        amounts = ((_add_amounts(stopped, name), _add_amounts(later, name)) for name in ("gross", "net"))
        compared = [own == other for own, other in amounts if own and other]
        if not (any(compared) if compared else has_same_order):
            return True
    # A basket has equal lots of several securities, but an order has only one.
    if stopped.isin or has_same_order:
        return False
    isins = [value.upper() for value in stopped.rejected_values if _ISIN.fullmatch(value.upper())]
    return bool(isins) and not any(_is_typing_error(isin, later.isin) for isin in isins)


def _is_typing_error(typed: str, meant: str) -> bool:
    """Return whether two codes differ only in one character, or in the order of two."""
    wrong = [(own, other) for own, other in zip_longest(typed, meant) if own != other]
    return len(wrong) <= 1 or wrong == [wrong[0], wrong[0][::-1]]


def _add_amounts(outline: TradeOutline, name: str) -> Decimal | None:
    return add_up(getattr(fund, name) for fund in outline.funds)


def _without_corrected_cause(stopped: TradeOutline, later: TradeOutline) -> TradeOutline:
    """Remove the value that was really wrong, where a rejected value has come again and is accepted.

    For example, 100 shares at 2,854 are rejected for a gross amount of 284,500. The later message has that
    amount too, so the price was the mistake.
    """
    if "settlement_date" in stopped.disputed and stopped.settlement_date == later.settlement_date:
        stopped = replace(stopped, trade_date=None)
    # Either the block's quantity was wrong, or a fund's, or a fund was missing.
    if is_unbalanced(stopped):
        if stopped.quantity == later.quantity:
            missing = (OutlinedFund(),) * (len(later.funds) - len(stopped.funds))
            return replace(stopped, funds=(*_without_quantities(stopped), *missing))
        return replace(stopped, quantity=None)
    if not (_repeats_amount(stopped, later, "gross") or _repeats_amount(stopped, later, "net")):
        return stopped
    # Only one of the amount's inputs may differ.
    if stopped.price != later.price:
        return replace(stopped, price=None)
    if stopped.quantity != later.quantity:
        return replace(stopped, quantity=None, funds=_without_quantities(stopped))
    return replace(stopped, side="") if _repeats_amount(stopped, later, "net") else stopped


def _repeats_amount(stopped: TradeOutline, later: TradeOutline, name: str) -> bool:
    if name not in stopped.disputed:
        return False
    amount = _add_amounts(stopped, name)
    return amount is not None and amount == _add_amounts(later, name)


def _without_quantities(outline: TradeOutline) -> tuple[OutlinedFund, ...]:
    return tuple(replace(fund, quantity=None) for fund in outline.funds)


def _has_common_kind(stopped: TradeOutline, later: TradeOutline) -> bool:
    """Return whether both are the same step: a notice of execution does not make up for a confirmation."""
    return not stopped.kinds or any(kind in later.kinds for kind in stopped.kinds)


def _has_same_deal(stopped: TradeOutline, later: TradeOutline) -> bool:
    return all(map(_agree, stopped.deal, later.deal))


def _has_same_price(stopped: TradeOutline, later: TradeOutline) -> bool:
    # Only the security tells whether a price is in percent or in pence.
    if stopped.price and not stopped.isin and stopped.price.scaleb(-2) == later.price:
        return True
    return _agree(stopped.price, later.price)


def _has_same_funds(stopped: TradeOutline, later: TradeOutline) -> bool:
    """Return whether the funds pair off. Those that were read in full choose first."""
    unpaired = list(later.funds)
    for fund in sorted(stopped.funds, key=lambda fund: (not fund.code, not fund.quantity)):
        for other in unpaired:
            if _agree(fund.code, other.code) and _agree(fund.quantity, other.quantity):
                unpaired.remove(other)
                break
        else:
            return False
    return not unpaired


def _agree(value: object, other: object) -> bool:
    """Return whether two values are equal, as far as both are known."""
    return not value or not other or value == other
