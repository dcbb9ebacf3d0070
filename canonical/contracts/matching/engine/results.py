"""Moves each changed trade to its next phase, and builds the results. Only what is new is reported."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from canonical.agreed.record import AgreedTrade
from canonical.contracts.matching.engine.admission import COUNTERPARTY, reject
from canonical.contracts.matching.engine.affirmed import find_affirmed_lines
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.calculation import require_calculation
from canonical.contracts.matching.engine.comparison import Comparison, State, compare_trade, is_unanswered
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.details import add_details
from canonical.contracts.matching.engine.draft import find_awaited_cancellation
from canonical.contracts.matching.engine.effects import Effects
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.fields import (
    align_places,
    build_note,
    compare_settlement,
    derive_status,
)
from canonical.contracts.matching.engine.figures import parse_block
from canonical.contracts.matching.engine.kept_rules import drop_needless_adoptions, follow_corrected_rules
from canonical.contracts.matching.engine.late_allocations import only_resembles
from canonical.contracts.matching.engine.lifecycle import Event, Phase
from canonical.contracts.matching.engine.links import ORDER_LINKS, contradict, list_shared_kinds
from canonical.contracts.matching.engine.needless import forget_citations
from canonical.contracts.matching.engine.pairing import break_tie
from canonical.contracts.matching.engine.part_comparison import encode_fund
from canonical.contracts.matching.engine.parts import derive_parts, flatten
from canonical.contracts.matching.engine.pending import Requests, list_sources
from canonical.contracts.matching.engine.revisions import (
    advance_trade,
    assess_locked,
    assess_open,
    preserve_revision,
)
from canonical.contracts.matching.engine.same_trade import (
    Sameness,
    compare_outlines,
    is_same_deal,
    outline_side,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import (
    Change,
    LastReport,
    Line,
    Standing,
    account_key,
    account_of,
    change_key,
    decode_link,
    discard,
    report_key,
    requests_key,
    revision_key,
)
from canonical.contracts.matching.engine.supersession import is_empty_consent
from canonical.contracts.matching.engine.trade import Trade, find_security, merge_terms, read_trade
from canonical.contracts.matching.engine.trust_bank import include_trust_bank
from canonical.encoding import digest_of_bytes
from canonical.identifiers import LINKS_MAX, LinkKind
from canonical.message import Kind, Role
from canonical.problems import Rule
from canonical.result import (
    Allegement,
    BlockState,
    ChangeState,
    Deadline,
    Difference,
    FundState,
    Result,
    Status,
    TradeStatus,
)
from canonical.source import Source


@dataclass(frozen=True, slots=True)
class Reporter:
    """Builds the results of one entry."""

    book: Book
    context: Context
    effects: Effects

    def report_cancelled(self) -> Iterator[Result]:
        """Report the trades that both sides have cancelled, and remove the sides with no statement left."""
        book = self.book
        for trade, (terms, sources) in self.effects.cancelled_trades.items():
            yield Result(
                **self.context.identify(trade),
                trade=trade,
                status=TradeStatus.CANCEL_AGREED,
                terms=terms,
                block=BlockState(status=Status.UNMATCHED, sources=sources),
                cancellations=tuple(one for one in sources if one.kind is Kind.CANCELLATION),
            )
        # The messages of such a trade stay in force, so the result of the one that it joins answers them.
        for trade, (terms, joined) in self.effects.joined_trades.items():
            yield Result(
                **self.context.identify(trade),
                trade=trade,
                status=TradeStatus.CANCEL_AGREED,
                terms=terms,
                block=BlockState(status=Status.UNMATCHED),
                joined=joined,
            )
        for side in [one for one in book.list_touched() if not one.headers]:
            trade, by, other = (
                book.get_trade_id(side),
                self.effects.withdrawn_by[side.id],
                book.find(side.counterpart),
            )
            book.unpair(side)
            book.advance(side, Event.EMPTY)
            book.remove(side)
            if other is not None:
                other.is_orphaned = False  # this result says so
                other.content.was_agreed = None
                forget_citations(book, other, side)
            yield Result(
                **self.context.identify(f"{trade}/cancelled/{side.id}"),
                trade=trade,
                status=TradeStatus.CANCELLED,
                terms=merge_terms((side,), find_security(book, self.context, (side,))),
                block=BlockState(status=Status.UNMATCHED, sources=(by, *(other.sources if other else ()))),
                cancelled_by=side.role,
                cancellations=self._list_cancellations((side,)) or (by,),
            )
            if other is not None and is_empty_consent(other):
                book.register.retire(*other.sources)
                book.remove(other)

    def _list_cancellations(self, sides: Iterable[TradeSide]) -> tuple[Source, ...]:
        return tuple({one: None for side in sides for one in self.effects.cancellations.get(side.id, ())})

    def report_late_figures(self) -> Iterator[Result]:
        """Join an investor's new figures to the trade that it has affirmed. Others are only answered."""
        for own in self.book.list_touched():
            is_alone = own.counterpart is None and not own.candidates
            if own.role is not Role.INVESTOR or own.stored.statements or not is_alone:
                continue
            if (affirmed := _find_affirmed(self.book, own) or find_affirmed_lines(self.book, own)) is None:
                continue
            found = compare_trade(Trade(self.book, self.context, affirmed, own))
            if found.status is TradeStatus.MATCH_AGREED:
                own.phase = affirmed.phase
                self.book.pair(affirmed, own)
                continue
            if self.book.has(Feature.EQUAL_BOOKS) and only_resembles(self.book, affirmed, own):
                continue  # it may be another block's, and so stays open
            trade = read_trade(self.book, self.context, affirmed)
            standing = replace(
                assess_locked(trade), block=_address(found.block, own), diagnosis=found.diagnosis
            )
            funds = (_address(one, own) for one in found.funds)
            yield _build_result(trade, standing, [one for one in funds if one.sources], f"/unlike/{own.id}")
            self.book.remove(own)

    def report_changed(self) -> Iterator[Result]:
        """Compare each changed trade. Raises RejectedError if an agreed one would no longer be agreed."""
        trades: dict[str, TradeSide] = {}
        for side in self.book.list_touched():
            trades.setdefault(self.book.get_trade_id(side), side)
        for name, side in trades.items():
            last = self.book.state.get(report_key(name), LastReport)
            if not side.is_locked and is_unanswered(self.book.list_pair(side)):
                yield from self._report_unmatched(side, last)
            else:
                yield from self._report_trade(side, last)

    def _report_unmatched(self, side: TradeSide, last: LastReport | None) -> Iterator[Result]:
        """Report a side that is alone. For a new one the receipt is enough, unless it is alleged at once."""
        self.book.advance(side, Event.DIFFER)
        discard(self.book.state, revision_key(side.id))
        has_changed = side.is_orphaned or bool(side.candidates) or side.id in self.effects.amendments
        if last is not None:
            has_changed = (last.status, last.candidates) != (TradeStatus.UNMATCHED, side.candidates)
        side.is_orphaned = False
        cancellations, is_alleged = self._list_cancellations((side,)), self._is_alleged_at_once(side)
        if last is None and not (has_changed or cancellations or is_alleged):
            return
        trade = read_trade(self.book, self.context, side)
        found = compare_trade(trade)
        if has_changed or last is not None:
            self.book.state.put(report_key(side.id), _summarize(found, side))
        if has_changed or cancellations:
            block = found.block if has_changed else BlockState(status=Status.UNMATCHED)
            funds = self._add_cancelled_funds(trade, ())
            yield _build_result(trade, replace(found, block=block), funds, cancellations=cancellations)
        elif is_alleged:
            yield _build_result(trade, found, (), alleged=_build_allegement(side))

    def _is_alleged_at_once(self, side: TradeSide) -> bool:
        if side.stored.statements:
            return False
        day = side.terms.trade_date
        deadlines = self.context.get_rules(day).deadlines
        return deadlines.allege_at_once or any(
            self.context.local_time >= datetime.combine(day, at) for at in deadlines.remind_at[-1:]
        )

    def _report_trade(self, side: TradeSide, last: LastReport | None) -> Iterator[Result]:
        """Move a trade to its next phase. Report its state if that is new, and then its change requests."""
        trade, found, record = self._assess_changed(side)
        advance_trade(trade, side, found)
        side.is_orphaned = False
        if side.phase is Phase.CHANGE_REQUESTED:
            found.status, found.waiting = TradeStatus.CHANGE_REQUESTED, None
        report, cancellations = _summarize(found, side), self._list_cancellations(self.book.list_pair(side))
        self.book.state.put(report_key(trade.id), report)

        changes = self.effects.changes.get(trade.id, [])
        is_revised = record is not None or trade.id in self.effects.amendments
        # The result about a request has the trade's status too, so only a revision needs one beside it.
        if is_revised or (not changes and (report != last or cancellations)):
            funds = found.funds
            # Until its two sides agree, a trade is reported with only the funds that have changed.
            if last is not None and not side.is_locked and found.waiting is None:
                digests = zip(funds, report.funds.items(), strict=True)
                funds = tuple(fund for fund, (key, value) in digests if last.funds.get(key) != value)
            funds = self._add_cancelled_funds(trade, funds)
            result = _build_result(trade, found, funds, cancellations=cancellations, agreed=record)
            yield add_details(trade, result)
        for number, (change, state) in enumerate(changes):
            subject = self._name_change_result(trade, number, len(changes))
            yield add_details(trade, _build_change_result(trade, found, change, state, subject))

    def _assess_changed(self, side: TradeSide) -> tuple[Trade, Comparison, AgreedTrade | None]:
        """Return a changed side's trade, the finding on it, and the record if a revision begins."""
        trade = read_trade(self.book, self.context, side)
        if side.is_locked:
            found = assess_locked(trade)
            # With a tolerated difference, the statements may no longer give the amounts that were agreed.
            if any(difference.holds for fund in found.funds for difference in fund.differences):
                preserve_revision(trade)
            return trade, found, None
        if trade.id in self.effects.amendments:
            trade = drop_needless_adoptions(trade)
        trade = follow_corrected_rules(trade)
        found, record = assess_open(trade, self.effects.amendments.get(trade.id))
        return trade, found, record

    def _name_change_result(self, trade: Trade, number: int, count: int) -> str:
        """Return the subject of the result about one of `count` requests.

        Readers take a trade's status from the result without a subject. That is the amendment's own, or else
        the last request's. Before `DRAFTS`, several requests all have a subject.
        """
        is_last = number == count - 1 and (count == 1 or self.book.has(Feature.DRAFTS))
        if is_last and trade.id not in self.effects.amendments:
            return ""
        return f"/change/{number}"

    def _add_cancelled_funds(self, trade: Trade, funds: tuple[FundState, ...]) -> tuple[FundState, ...]:
        """Answer a cancellation for each fund that its author no longer names."""
        states = list(funds)
        for side in (one for one in trade.sides if one.id in self.effects.cancelled_funds):
            places, remaining = {account_key(one.account): n for n, one in enumerate(states)}, side.accounts
            for line, by in (
                one for one in self.effects.cancelled_funds[side.id] if one[0].account not in remaining
            ):
                if (place := places.setdefault(line.account, len(states))) == len(states):
                    states.append(FundState(account=account_of(line.account), status=Status.UNMATCHED))
                sources = tuple(dict.fromkeys((*states[place].sources, by)))
                states[place] = states[place].model_copy(
                    update={"sources": sources, f"{by.author}_reference": line.reference}
                )
        return tuple(states)

    def report_calculations(self) -> Iterator[Result]:
        """Answer each request for the shared calculation. Raises RejectedError."""
        for name, request, source in self.effects.requests:
            if (side := self.book.find(name)) is None:
                text = "this message cancels the trade and requests its calculation: send only one of the two"
                raise reject("about", request.about, Rule.NOT_ALLOWED, text)
            trade = read_trade(self.book, self.context, side)
            calculation, found = require_calculation(trade), _assess(trade)
            reply = {"sources": (source,), "differences": ()}
            known = {one.account: one for one in reversed(found.funds)}
            funds = (
                (known.get(account) or FundState(account=account, status=Status.UNMATCHED)).model_copy(
                    update=reply
                )
                for account in dict.fromkeys(one.account for one in calculation.funds)
            )
            found = replace(found, block=found.block.model_copy(update=reply), calculation=calculation)
            yield _build_result(trade, found, funds, f"/calculation/{source.reference}", requests=(source,))

    def report_repetitions(self) -> Iterator[Result]:
        """Answer each confirmation that repeats agreed funds. It may bring settlement details to correct."""
        for name, statement in self.effects.repetitions:
            if (side := self.book.find(name)) is not None:
                trade = read_trade(self.book, self.context, side)
                found = _assess(trade)
                found.block = BlockState(status=found.block.status)
                funds = (_answer_repetition(trade, line, statement.source) for line in statement.stated_lines)
                yield _build_result(trade, found, funds, f"/repeated/{statement.source.reference}")

    def report_restatements(self) -> Iterator[Result]:
        """Answer the messages that only restate their author's consent."""
        for name, statements in self.effects.restatements.items():
            trade = read_trade(self.book, self.context, self.book.get(name))
            found, sources = _assess(trade), tuple(one.source for one in statements if one.lines)
            accounts = {line.account for one in statements for line in one.stated_lines}
            blocks = tuple(one.source for one in statements if one.header.block)
            found.block = BlockState(status=found.block.status, sources=blocks)
            funds = (
                replace(one, sources=sources) for one in found.funds if account_key(one.account) in accounts
            )
            yield _build_result(trade, found, funds, f"/repeated/{statements[0].source.reference}")


def report_at_deadline(trade: Trade, deadline: Deadline) -> Result:
    """Report an open trade again, with its open funds, and allege it if the counterparty has sent nothing."""
    side, found = trade.sides[0], _assess(trade)
    if side.phase is Phase.CHANGE_REQUESTED:
        change = trade.book.state.must(change_key(trade.id), Change)
        found.status, found.waiting = TradeStatus.CHANGE_REQUESTED, None
        stored = trade.book.state.get(requests_key(trade.id), Requests)
        differences = stored.differences if stored else None
        state = ChangeState(by=change.by, cancels=change.cancels, differences=differences)
        result = _build_change_result(trade, found, change, state)
        return result.model_copy(update={"deadline": deadline})
    alleged = (
        _build_allegement(side) if found.status is TradeStatus.UNMATCHED and not side.candidates else None
    )
    funds = (one for one in found.funds if not one.status.is_matched)
    return _build_result(trade, found, funds, deadline=deadline, alleged=alleged)


def _assess(trade: Trade) -> Comparison:
    """Compare a trade for a result that changes nothing, and so cannot agree it."""
    if trade.sides[0].is_locked:
        return assess_locked(trade)
    found = include_trust_bank(trade, compare_trade(trade))
    return replace(found, status=TradeStatus.PENDING) if found.status is TradeStatus.MATCH_AGREED else found


def _build_result(
    trade: Trade, found: Comparison, funds: Iterable[FundState], subject: str = "", **more: Any
) -> Result:
    matched = sum([one.status.is_matched for one in found.funds])
    is_warned = matched and trade.book.has(Feature.EQUAL_BOOKS) and "change" not in more
    return Result(
        **trade.context.identify(trade.id + subject),
        trade=trade.id,
        status=found.status,
        terms=trade.terms,
        block=found.block,
        funds=tuple(funds),
        funds_matched=matched,
        funds_total=len(found.funds),
        candidates=trade.sides[0].candidates,
        calculation=found.calculation,
        problems=found.problems,
        diagnosis=found.diagnosis,
        unaffirmed=found.unaffirmed,
        waiting=found.waiting,
        allocated=trade.allocated if found.status in (TradeStatus.PENDING, TradeStatus.MISMATCHED) else None,
        awaits_cancellation=find_awaited_cancellation(trade.book, trade.sides[0]) if is_warned else None,
        **more,
    )


def _build_change_result(
    trade: Trade, found: Comparison, change: Change, state: ChangeState, subject: str = ""
) -> Result:
    """Build the result about a change, addressed to the request and to the counterparty's messages."""
    stated = (*found.block.sources, *(source for fund in found.funds for source in fund.sources))
    sources = (*list_sources(change), *dict.fromkeys(one for one in stated if one.author is not change.by))
    return _build_result(
        trade,
        replace(found, block=found.block.model_copy(update={"sources": sources})),
        (),
        subject,
        change=state,
    )


def _build_allegement(side: TradeSide) -> Allegement:
    links = tuple(map(decode_link, side.links[:LINKS_MAX]))
    return Allegement(
        to=COUNTERPARTY[side.role], block=parse_block(side.block) if side.block else None, links=links
    )


def _answer_repetition(trade: Trade, line: Line, source: Source) -> FundState:
    notes, sources = tuple[Difference, ...](), [source]
    for theirs in trade.investor.parts.get(line.account, [])[:1]:
        broker, investor = line.figures.values, trade.read_part(theirs)
        if trade.book.has(Feature.LINKED_PLACES):
            broker, investor = align_places(broker, investor)
        found = compare_settlement(broker, investor, trade.rules)
        if notes := tuple(
            build_note(one.field, one.broker, one.investor) for one in found if one.broker and one.investor
        ):
            sources += (one for one in theirs.sources if one.author is Role.INVESTOR)
    return FundState(
        account=account_of(line.account),
        status=derive_status(notes),
        differences=notes,
        sources=tuple(sources),
    )


def _find_affirmed(book: Book, own: TradeSide) -> TradeSide | None:
    """Find the one trade that an investor's new side is about, and that it has agreed by affirming alone."""

    def fits(side: TradeSide) -> bool:
        if any(
            kind not in (*ORDER_LINKS, LinkKind.EXECUTION)
            for kind in list_shared_kinds(own.names, side.names)
        ):
            return True
        # Without a link, another split of the same quantity is another trade.
        if book.has(Feature.SAME_TRADE) and not list_shared_kinds(own.names, side.names):
            if compare_outlines(book, outline_side(side), outline_side(own)) is Sameness.OTHER_TRADE:
                return False
        return is_same_deal(own.terms, side.terms) and own.get_figure("quantity") == side.get_figure(
            "quantity"
        )

    cards = (
        one for one in book.list_neighbours(own) if one.role != own.role and one.standing == Standing.AGREED
    )
    sides = (book.get(one.half) for one in cards if not contradict(own.names, one.names))
    found = [one for one in sides if one.counterpart is None and fits(one) and _is_affirmed(one)]
    found = break_tie(found, lambda one: one.get_figure("price") == own.get_figure("price"))
    return found[0] if len(found) == 1 else None


def _is_affirmed(side: TradeSide) -> bool:
    parts = flatten(derive_parts(side.statements, side.responses))
    return side.block is not None and bool(parts) and all(part.is_affirmed for part in parts)


def _address(state: State, side: TradeSide) -> State:
    """Restrict the messages that a block's or fund's state answers to those of one side."""
    return state.model_copy(update={"sources": tuple(one for one in state.sources if one in side.sources)})


def _summarize(found: Comparison, side: TradeSide) -> LastReport:
    """Summarize a finding with a digest for each part. An agreed trade, reported whole, needs only one."""
    texts: dict[str, bytes] = {}
    funds: dict[str, str] = {}
    for account, text, digest in map(encode_fund, found.funds):
        key = f"{account}/{len(texts)}" if account in texts else account
        texts[key], funds[key] = text, digest
    if side.is_locked:
        funds = dict.fromkeys(texts, digest_of_bytes(b"".join(texts.values())))
    matched = sum([one.status.is_matched for one in found.funds])
    return LastReport(
        status=found.status, block=found.block, funds=funds, matched=matched, candidates=side.candidates
    )
