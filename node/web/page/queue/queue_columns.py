"""Today's columns Yours, Theirs and Difference for every cause, and the totals of corrected rules.

    item                            Yours                           Theirs
    break, or settlement details    the firm's value                the counterparty's
    one-sided trade, cancellation   its quantity, or none           theirs, or none
    request to amend                agreed, or what it requests     what they request, or agreed
    recalculation                   agreed net amounts, or date     corrected
    amount owed                     settled net amounts             corrected
    difference from the books       the first fund in the books     in the trades
    custodian's differing figure    instructed                      confirmed

If several funds differ, the row shows the first. A request shows a changed term, such as the price, or else
the total of the net amounts. The totals keep currencies apart, and also what funds pay and what they receive.
The Value of an amount owed is the debt, whereas the API's `amount` is quantity times price.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.amounts import plain, total
from canonical.diagnosis.cause import FIGURES
from node.reporting.breaks.base.book_models import BookDifference
from node.reporting.breaks.base.queue_models import (
    ColumnValues,
    QueueCause,
    QueueItem,
    RevisedFund,
    total_by_currency,
)
from node.reporting.breaks.base.values import format_price, format_value, subtract_values
from node.reporting.breaks.open_trades.break_groups import DAYS
from node.web.page.shell.digits import Pieces, highlight_difference, split_figure
from node.web.page.shell.renderer import Translator, in_language

_NUMBERS: Final = (*FIGURES, "funds_quantity", "settlement_amount")


class ColumnCells(NamedTuple):
    """The three columns of a row. difference: the second value less the first; empty for texts."""

    source: ColumnValues
    pieces: tuple[Pieces, Pieces]
    difference: str


class RevisionTotal(NamedTuple):
    """The number of trades under one cause, and the money that their funds pay and receive."""

    cause: QueueCause
    trades: int
    text: str


def format_columns(item: QueueItem, say: Translator) -> ColumnCells | None:
    """Format an item's two values; None if it has nothing to compare, like a rejected file."""
    if (values := _select_values(item)) is None:
        return None
    is_percent = values.field == "price" and item.trade is not None and item.trade.is_bond and not item.books
    currency = item.currency
    first, second = (
        _format_value(values, one, say, currency, is_percent=is_percent) if one else ""
        for one in (values.yours, values.theirs)
    )
    difference = _format_difference(values, say, currency, is_percent=is_percent)
    if not (item.figure or (first and second)):  # the one stated value is not at fault
        return ColumnCells(values, (split_figure(first), split_figure(second)), difference)
    return ColumnCells(values, highlight_difference(first, second), difference)


def _select_values(item: QueueItem) -> ColumnValues | None:
    if item.books is not None:
        return _compare_books(item.books)
    if item.trade is None:  # also a guest's item in its sponsor's queue, where "yours" would be the guest's
        return None
    if (figure := item.figure) is not None:
        return ColumnValues(figure.field, figure.yours, figure.theirs, figure.account, item.more_figures)
    if item.revised_funds:
        return _compare_revised(item.revised_funds, is_settled=item.cause is QueueCause.OWED)
    if item.revised_date is not None:
        old, new = str(item.trade.settlement_date), str(item.revised_date)
        return ColumnValues("settlement_date", old, new, captions=("agreed", "corrected"))
    return item.columns


def _compare_books(one: BookDifference) -> ColumnValues:
    account = one.account if len(one.funds) > 1 else None  # the title names every fund
    return ColumnValues(one.field, one.in_books, one.in_trades, account, captions=("books", "trades"))


def _compare_revised(funds: Sequence[RevisedFund], *, is_settled: bool) -> ColumnValues:
    """Add up the net amounts of the funds that change, which are all in their trade's currency."""
    old = total(Decimal(one.settled_net or one.agreed_net) for one in funds)
    new = total(Decimal(one.revised_net) for one in funds)
    captions = "settled" if is_settled else "agreed", "corrected"
    return ColumnValues(
        "net", plain(old), plain(new), funds[0].account, len(funds) - 1, captions, funds[0].currency
    )


def _format_value(
    values: ColumnValues, text: str, say: Translator, currency: str | None, *, is_percent: bool
) -> str:
    field = values.field.removeprefix("total_")
    if values.currency is not None:
        return say.amount(text, values.currency)
    if field == "price":
        return format_price(text, is_bond=is_percent)
    if field in _NUMBERS:
        return format_value(field, text, currency)
    if field in DAYS:
        return say.cell(text)
    return say.texts.get(f"value_{text}", text) if field in ("side", "quantity_type") else text


def _format_difference(
    values: ColumnValues, say: Translator, currency: str | None, *, is_percent: bool
) -> str:
    if values.field in DAYS:
        try:
            days = (date.fromisoformat(values.theirs or "") - date.fromisoformat(values.yours or "")).days
        except ValueError:  # a side has no date, or a blotter's rows have several
            return ""
        return ("+" if days > 0 else "") + say("days", count=days)
    missing = "0" if values.field == "quantity" else None  # but an amount that is not stated is unknown
    if (size := subtract_values(values.field, values.theirs or missing, values.yours or missing)) is None:
        return ""
    sign, digits = "−" if size.startswith("-") else "+" if Decimal(size) else "", size.lstrip("-")
    if values.currency is not None:
        return sign + say.amount(digits, values.currency)
    if is_percent:
        return sign + format_price(digits, is_bond=True)
    named_currency = (values.yours or "").partition(" ")[2]
    return sign + format_value(values.field, digits, named_currency or currency)


def describe_note(item: QueueItem, say: Translator) -> str:
    """Return a row's note. That of a revision lists each fund's amounts, which the columns have in total."""
    if item.revised_funds is None or item.trade is None:
        return in_language(item.note, say.language) if item.note else ""
    texts = list(_iter_payments(item.cause, item.revised_funds, say)) if item.cause is QueueCause.OWED else []
    if item.revised_funds and item.revised_date is not None:
        texts.append(say("revision_note_date", old=item.trade.settlement_date, new=item.revised_date))
    if any(one.settled_net for one in item.revised_funds):
        texts.append(say("revision_note_earlier"))
    return say("join_sentences").join(texts)


def total_revisions(items: Sequence[QueueItem], say: Translator) -> Iterator[RevisionTotal]:
    """Total the recalculations and the amounts owed."""
    for cause in (QueueCause.RECALCULATION, QueueCause.OWED):
        own = [one for one in items if one.cause is cause and one.trade]
        if funds := [fund for one in own for fund in one.revised_funds or ()]:
            yield RevisionTotal(
                cause, len(own), say("join_sentences").join(_iter_payments(cause, funds, say))
            )


def _iter_payments(cause: QueueCause, funds: Iterable[RevisedFund], say: Translator) -> Iterator[str]:
    """Say what funds pay, and what they receive. One fund's debt is never set off against another's claim."""
    owed = [(one.currency, Decimal(one.owed)) for one in funds]
    for direction, sign in (("pay", 1), ("receive", -1)):
        if sums := total_by_currency((currency, abs(one)) for currency, one in owed if one * sign > 0):
            amounts = say("and_money").join(say.money(one, currency) for currency, one in sums.items())
            yield say(f"total_{cause}_{direction}", amounts=amounts)


def value_at_debt(item: QueueItem) -> QueueItem:
    """Give a settled trade's item the value that is still at stake. The API keeps the trade's."""
    if item.cause is not QueueCause.OWED or not item.revised_funds:
        return item
    debt = total(abs(Decimal(one.owed)) for one in item.revised_funds)
    return item.model_copy(update={"amount": plain(debt), "currency": item.revised_funds[0].currency})
