"""Group open trades into breaks by their cause, for the page, the API and commands.

Each trade appears once, under its first cause. The result depends only on the trades: neither the clock nor
the store is read.
"""

import hashlib
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from decimal import Decimal

from canonical.amounts import FeeKind, plain
from canonical.message import Role
from canonical.result import Difference, parting
from node.pipeline.outbound.explanations import WITHOUT_EXPLANATION, OnError
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.models import Acts, FigurePair, OpenCause, OpenRow, Words
from node.reporting.breaks.base.open_trade import BreakViewer, OpenTrade
from node.reporting.breaks.open_trades import break_texts
from node.reporting.breaks.open_trades.break_groups import (
    BreakGroup,
    TradeWithReason,
    build_group,
    find_reason,
    own_value_first,
    partition_by_reason,
)
from node.reporting.breaks.open_trades.reasons import (
    REFUSING,
    BreakReason,
    FieldMismatch,
    Kind,
    extract_fee,
)

ROWS_MAX = 50
KEY_CHARACTERS = 12

TimingLookup = Callable[[str], Words | None]


def list_breaks(
    trades: Iterable[OpenTrade],
    reader: BreakViewer,
    rows_max: int = ROWS_MAX,
    silence_of: TimingLookup = lambda _: None,
) -> tuple[OpenCause, ...]:
    """Group open trades into breaks, the most urgent first.

    rows_max: the most rows listed per break. silence_of: see describe_break.
    """
    return BreakFinder().of(trades, reader, rows_max, silence_of)


class BreakFinder:
    """Finder of breaks that caches them, and recomputes only those that changed. Not thread-safe."""

    def __init__(self) -> None:
        self._asked: tuple[BreakViewer, int] | None = None
        self._reasons: dict[str, TradeWithReason] = {}
        self._causes: dict[Hashable, tuple[list[TradeWithReason], OpenCause]] = {}
        self._last: list[TradeWithReason] = []
        self._trades: list[OpenTrade] = []

    def of(
        self,
        trades: Iterable[OpenTrade],
        reader: BreakViewer,
        rows_max: int = ROWS_MAX,
        silence_of: TimingLookup = lambda _: None,
        on_error: OnError | None = None,
    ) -> tuple[OpenCause, ...]:
        """Group open trades into breaks, the most urgent first. on_error: see describe_break."""
        if self._asked != (reader, rows_max):
            self._asked = reader, rows_max
            self._reasons, self._causes, self._last, self._trades = {}, {}, [], []
        asked = list(trades)
        if asked != self._trades:  # usually identical objects, so this is fast
            self._trades, reasoned = asked, [self._reasoned(trade, reader) for trade in asked]
        else:
            reasoned = self._last
        if reasoned != self._last:
            self._causes = dict(self._found(reasoned, reader, rows_max, on_error))
            self._reasons, self._last = {one[0].id: one for one in reasoned}, reasoned
        found = (_after_silence(cause, group[0][1], silence_of) for group, cause in self._causes.values())
        return tuple(sorted(found, key=_urgency))

    def _found(
        self,
        reasoned: Iterable[TradeWithReason],
        reader: BreakViewer,
        rows_max: int,
        on_error: OnError | None,
    ) -> Iterator[tuple[Hashable, tuple[list[TradeWithReason], OpenCause]]]:
        for key, group in partition_by_reason(reasoned, reader).items():
            known = self._causes.get(key)
            if known is None or known[0] != group:
                known = group, _cause(build_group(group, reader), rows_max, on_error)
            yield key, known

    def _reasoned(self, trade: OpenTrade, reader: BreakViewer) -> TradeWithReason:
        known = self._reasons.get(trade.id)
        return known if known is not None and known[0] is trade else (trade, find_reason(trade, reader.role))


def _urgency(cause: OpenCause) -> tuple[bool, bool, int, bool, Decimal, str]:
    """Sort breaks that need the viewer first, then one-sided ones, then waiting ones.

    Ties go to the most trades, then to those that the viewer can end alone, then to the most money.
    """
    worth = -Decimal(cause.amount or 0)
    is_waiting, is_shared = cause.acts is Acts.THEY, cause.acts is Acts.BOTH
    return is_waiting, cause.one_sided, -cause.count, is_shared, worth, cause.key


def describe_break(
    group: BreakGroup,
    rows_max: int = ROWS_MAX,
    silence_of: TimingLookup = lambda _: None,
    on_error: OnError | None = None,
) -> OpenCause:
    """Describe a group of trades as a break. silence_of: says when a counterparty (by LEI) usually sends.

    on_error: raises an alarm if the wording fails; the break is then shown with its figures alone.
    """
    return _after_silence(_cause(group, rows_max, on_error), group.reason, silence_of)


def _cause(group: BreakGroup, rows_max: int, on_error: OnError | None) -> OpenCause:
    try:
        title, text, step = (
            break_texts.format_title(group),
            break_texts.describe_extent(group),
            break_texts.next_step(group),
        )
        brief = break_texts.summarize_mismatch(group)
    except Exception as error:
        if on_error is None:
            raise
        on_error(f"explaining trade {group.trades[0].id}", WITHOUT_EXPLANATION, error)
        title, text, step = map(words, ("break_unexplained", "break_unexplained_text", "step_unexplained"))
        brief = None
    places = _places(group)
    worth = group.worth
    return OpenCause(
        key=break_key(group),
        acts=group.acts,
        whose=break_texts.acting_party(group.acts, group.name, group.reason.kind),
        one_sided=group.reason.kind is Kind.ONE_SIDED and group.acts is Acts.YOU,
        counterparty=group.name,
        counterparty_lei=group.counterparty,
        count=group.count,
        title=title,
        text=text,
        step=step,
        amount=plain(worth) if worth is not None else None,
        currency=group.currency if worth is not None else None,
        rows=tuple(_row(group, *place) for place in places[:rows_max]),
        more=max(0, len(places) - rows_max),
        habit=group.is_recurring,
        touch=group.reason.touch,
        brief=brief,
    )


def _after_silence(cause: OpenCause, reason: BreakReason, silence_of: TimingLookup) -> OpenCause:
    """Append the usual sending times of an awaited counterparty to a break's text."""
    is_awaited = reason.kind is Kind.ONE_SIDED and cause.acts is Acts.THEY
    silence = silence_of(cause.counterparty_lei) if is_awaited else None
    if silence is None:
        return cause
    return cause.model_copy(update={"text": join_words("join_clauses", (cause.text, silence))})


def break_key(group: BreakGroup) -> str:
    """Return a stable key for a break, which does not change as trades join or leave it."""
    reason = group.reason
    acts = ",".join(sorted(reason.acts))
    text = "\n".join((group.counterparty, reason.kind, acts, reason.by or "", *reason.alike))
    return f"{reason.kind}-{hashlib.sha256(text.encode()).hexdigest()[:KEY_CHARACTERS]}"


def list_differing_figures(trade: OpenTrade, reader: Role) -> Iterator[FigurePair]:
    """Yield both sides' values of each mismatched field of a trade, the block's first."""
    every: list[tuple[str | None, Difference]] = [(None, each) for each in parting(trade.block)]
    every += [(fund.account.code, each) for fund in trade.funds for each in parting(fund.differences)]
    for account, each in every:
        if each.field == "fees":
            yield from _fees_of(account, each, reader)
        elif each.field not in REFUSING:
            name = break_texts.field_name(each.field)
            yield _pair(account, each, name, reader)


def _fees_of(account: str | None, fees: Difference, reader: Role) -> Iterator[FigurePair]:
    """Yield both sides' amounts for each kind of fee that differs."""
    for kind in FeeKind:
        both = extract_fee(fees.broker, kind.value), extract_fee(fees.investor, kind.value)
        if both[0] != both[1]:
            name = break_texts.field_name(kind.value)
            yield _pair(account, FieldMismatch(account, fees.field, *both), name, reader)


def _pair(account: str | None, each: FieldMismatch | Difference, name: Words, reader: Role) -> FigurePair:
    yours, theirs = own_value_first(each, reader)
    return FigurePair(account=account, field=each.field, name=name, yours=yours, theirs=theirs)


def _places(group: BreakGroup) -> Sequence[tuple[OpenTrade, FieldMismatch | None]]:
    """Return one item per row: each mismatch, or each trade if nothing is compared."""
    if not group.parted:
        return [(trade, None) for trade in group.trades]
    return group.parted


def _row(group: BreakGroup, trade: OpenTrade, parted: FieldMismatch | None) -> OpenRow:
    reader = group.reader
    own = trade.references.get(reader.role, ())
    any_of = own or tuple(name for names in trade.references.values() for name in names)
    yours, theirs = own_value_first(parted, reader.role) if parted is not None else (None, None)
    return OpenRow(
        trade=trade.id,
        security=trade.security,
        english_security=trade.english_security if trade.english_security != trade.security else None,
        bond=trade.bond,
        side=trade.side,
        account=parted.account if parted is not None else None,
        quantity=trade.quantity,
        field=parted.field if parted is not None else None,
        yours=yours,
        theirs=theirs,
        reference=next(iter(any_of), None),
        since=trade.since,
        note=break_texts.describe_remainder(group.remainders[trade.id], trade.currency),
    )
