"""Word a difference between a firm's books and its trades."""

from typing import Final

from canonical.diagnosis.written import grouped
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.book_models import (
    BookDifference,
    BookDifferenceKind,
    DifferingFund,
    TradeLineState,
)
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.open_trades.break_texts import field_name

_FUNDS_NAMED: Final = 3
_ONE_SIDED: Final = (BookDifferenceKind.NOT_BOOKED, BookDifferenceKind.NOT_AGREED)


def describe_difference(one: BookDifference) -> Words:
    """Say what differs, with the first funds and their amounts."""
    sentences = [_describe_fund(one, fund) for fund in one.funds[:_FUNDS_NAMED]]
    if more := len(one.funds[_FUNDS_NAMED:]) + one.more_funds:
        sentences.append(words("revision_note_more", count=more))
    if one.kind is BookDifferenceKind.NOT_BOOKED:
        sentences.insert(0, words(f"books_unbooked_{one.trades[0].state}"))
    elif one.kind is BookDifferenceKind.NOT_AGREED:
        sentences.insert(0, words("books_not_agreed"))
    return join_words("join_sentences", sentences)


def _describe_fund(one: BookDifference, fund: DifferingFund) -> Words:
    is_text = one.field in ("currency", "settlement_date")
    booked, traded = (value if is_text else grouped(value) for value in (fund.in_books, fund.in_trades))
    if one.kind is BookDifferenceKind.UNCANCELLED:
        code = "books_kind_uncancelled" if one.field == "quantity" else "books_outdated_figure"
    elif one.kind not in _ONE_SIDED and len({line.trade for line in one.trades}) > 1:
        code = "books_total_figure"
    elif one.kind not in _ONE_SIDED and any(line.state is TradeLineState.OPEN for line in one.trades):
        code = "books_open_figure"
    else:
        code = f"books_kind_{one.kind}"
    amount = f"{grouped(fund.amount)} {fund.currency}"
    text = words(code, field=field_name(one.field), booked=booked, traded=traded, amount=amount)
    return words("books_about", subject=fund.account, text=text) if fund.account else text
