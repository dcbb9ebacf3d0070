"""Applies the drafts of a trade, and judges on a copy what they would make of it (`DRAFTS`)."""

from collections.abc import Container, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from itertools import product

from canonical.agreed.record import AgreedFund, AgreedTrade
from canonical.contracts.matching.engine.admission import RejectedError, StatementMessage
from canonical.contracts.matching.engine.changes import ChangeHandler
from canonical.contracts.matching.engine.comparison import Comparison, compare_trade
from canonical.contracts.matching.engine.consent import follow_amendment, is_adoption
from canonical.contracts.matching.engine.draft import is_statement, only_cancels, select_draft
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.figures import CONDITIONS, format_line
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.needless import drop_ended_references, list_ended
from canonical.contracts.matching.engine.parts import derive_parts, flatten
from canonical.contracts.matching.engine.pending import Request, list_sources, list_withdrawn, merge_changes
from canonical.contracts.matching.engine.processing import ConsentNeededError, Processor
from canonical.contracts.matching.engine.repetition import drop_from_reports, is_reported
from canonical.contracts.matching.engine.restatement import Funds, collect_changed, digest_details, read_funds
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_changes import follow_funds
from canonical.contracts.matching.engine.single_funds import total_broker_blocks
from canonical.contracts.matching.engine.statement import collect_accounts, read_statement
from canonical.contracts.matching.engine.storage import Change, Response, account_key
from canonical.contracts.matching.engine.trade import Position, Trade, read_trade
from canonical.contracts.matching.engine.trust_bank import include_trust_bank, is_from_trust_bank
from canonical.contracts.matching.engine.twins import swap_sides
from canonical.message import Cancellation, Kind, Role
from canonical.result import DraftDifference, TradeStatus
from canonical.source import Source


class Verdict(Enum):
    """The outcome of applying the drafts to a copy of their trade."""

    CANCELLED = auto()  # both firms have withdrawn it
    UNCHANGED = auto()  # the same record, with the same settlement details
    AGREED = auto()  # another record, which both firms have stated or accepted
    PENDING = auto()


@dataclass(frozen=True, slots=True)
class TrialOutcome:
    """A verdict. sides: the trade's copies with the drafts applied. differences: those between them.

    twins: two sides that have changed places first, where the caller has to know.
    """

    verdict: Verdict
    sides: tuple[TradeSide, ...] = ()
    differences: tuple[DraftDifference, ...] = ()
    twins: tuple[TradeSide, ...] = ()


@dataclass(frozen=True, slots=True)
class _Baseline:
    """A trade before its drafts. Applying them changes its sides, so record and details are read first.

    unstated: the funds that a firm has only consented to. kept_details: the details without those.
    funds: each firm's figures, if any fund is unstated.
    """

    trade: Trade
    record: AgreedTrade | None
    details: list[object]
    unstated: set[tuple[Role, str]]
    kept_details: list[object]
    funds: dict[Role, Funds]

    def keeps_figures(self, after: Trade, changed: set[str]) -> bool:
        """Return whether some changed funds are unstated ones that only gain a figure, such as the gross."""
        if not changed <= {account for _, account in self.unstated}:
            return False
        funds = self.funds.items() if changed else ()
        return not any(collect_changed(old, read_funds(after, role)) for role, old in funds)

    def lacks_only_first_details(self, after: Trade) -> bool:
        """Return whether the drafts bring details for unstated funds, and change no others."""
        if not self.unstated or self.details == _list_details(after):
            return False
        return self.kept_details == _list_details(after, self.unstated)


class DraftTrial(ChangeHandler):
    """Applies drafts. A message about one that its draft has already ended is no error."""

    def judge(
        self,
        side: TradeSide,
        requests: Sequence[Request],
        twins: Sequence[TradeSide] = (),
        added: Sequence[TradeSide] = (),
        beside: Sequence[tuple[TradeSide, Sequence[Request]]] = (),
    ) -> TrialOutcome:
        """Apply some requests and their acceptances to a copy of the trade, and classify the result.

        twins: two sides that change places first, if their trades are equal. added: open sides that join it.
        beside: other blocks of its order, with the requests that are applied to them first.
        """
        trial, changes = self._copy(), [request.change for request in requests]
        copy = trial.book.get(side.id)
        if twins and not trial._swap_if_equal(*(trial.book.get(twin.id) for twin in twins)):
            return TrialOutcome(Verdict.PENDING)
        before, sides = read_trade(trial.book, self.context, copy), trial.book.list_pair(copy)
        # In matching/8, open sides only add funds to sides that the drafts have left standing.
        joined, late = (added, ()) if self.book.has(Feature.EQUAL_BOOKS) else ((), added)
        baseline = _read_baseline(before)

        try:
            for other, pending in beside:
                trial._apply_all(trial.book.get(other.id), [request.change for request in pending])
            trial._apply_all(copy, changes, joined)
        except RejectedError:  # each draft applies alone, but an adoption may not fit the other
            return TrialOutcome(Verdict.PENDING)
        # Without one of the sides, or without any fund, nothing is left to compare.
        if not all(applied.headers for applied in sides) or not any(applied.lines for applied in sides):
            return TrialOutcome(_judge_withdrawal(before, sides, requests), sides)

        total_broker_blocks(trial.book, ())
        follow_funds(before, changes)
        trial._add_funds(copy, late)
        trial._join_drafts(copy, requests)
        after = read_trade(trial.book, self.context, copy)
        comparison = compare_trade(after)
        if comparison.record is None:
            return TrialOutcome(Verdict.PENDING, sides, _list_differences(comparison))
        verdict = trial._judge_record(copy, baseline, after, comparison.record, requests, added=added)
        return TrialOutcome(verdict, sides)

    def _judge_record(
        self,
        copy: TradeSide,
        baseline: _Baseline,
        after: Trade,
        new: AgreedTrade,
        requests: Sequence[Request],
        *,
        added: Sequence[TradeSide],
    ) -> Verdict:
        """Classify drafts with which the two sides match, and give the record `new`."""
        before, old = baseline.trade, baseline.record
        changed = _collect_changed(old, new)
        is_same = (
            not changed
            and baseline.details == _list_details(after)
            and not _asks_for_amounts(before, after, new)
        )
        # Messages that only restate the agreed trade need no consent.
        if old and is_same and not _ends_with_cancellation(requests) and self._stays_agreed(copy, old):
            return Verdict.UNCHANGED

        # The sides may match only by a tolerance, which is no consent.
        for role in Role:
            if not _get_position(after, role).parts and any(piece.role is role for piece in added):
                continue  # it speaks only of the block, and has stated that anew
            if not _agrees(role, requests, before, after, new, self._drop_stated(role, changed, added)):
                return Verdict.PENDING
        # Both firms have taken part in the change.
        authors = {request.change.by for request in requests} | {piece.role for piece in added}
        if len(authors) > 1 or any(request.consent for request in requests):
            return Verdict.AGREED
        # One firm alone may move to the figures that the other has stated already. It may not bring new
        # settlement details, since the counterparty instructs with them.
        if changed and baseline.details == _list_details(after):
            return Verdict.AGREED
        # It has consented to a new fund, and now says the same itself, with its first details for that fund.
        asks_more = _asks_for_amounts(before, after, new) or _ends_with_cancellation(requests)
        is_echo = not asks_more and baseline.keeps_figures(after, changed)
        if is_echo and baseline.lacks_only_first_details(after):
            return Verdict.AGREED
        return Verdict.PENDING

    def _drop_stated(self, role: Role, changed: set[str], added: Sequence[TradeSide]) -> set[str]:
        """Return the changed funds without those that a firm has stated in the open sides which join."""
        if not self.book.has(Feature.EQUAL_BOOKS):
            return changed
        return changed.difference(*(piece.accounts for piece in added if piece.role is role))

    def _swap_if_equal(self, one: TradeSide, other: TradeSide) -> bool:
        """Exchange two sides. Return whether both trades had one record, and still have it."""
        trades = [read_trade(self.book, self.context, each) for each in (one, other)]
        record = compare_trade(trades[0]).record
        if record is None or _list_details(trades[0]) != _list_details(trades[1]):
            return False
        was_equal = self._stays_agreed(other, record)
        swap_sides(self.book, one, other)
        return was_equal and all(self._stays_agreed(each, record) for each in (one, other))

    def _stays_agreed(self, side: TradeSide, old: AgreedTrade) -> bool:
        """Return whether a copy keeps a record as an agreed trade, with the trust bank's affirmations."""
        for one in self.book.list_pair(side):
            one.phase = Phase.AGREED
        trade = read_trade(self.book, self.context, side)
        found = include_trust_bank(trade, compare_trade(trade))
        is_agreed = found.status is TradeStatus.MATCH_AGREED
        return is_agreed and found.record is not None and not _collect_changed(old, found.record)

    def _join_drafts(self, side: TradeSide, requests: Sequence[Request]) -> None:
        """Complete applied drafts: add the acceptances, and carry the broker's new date or price over."""
        for request in requests:
            self._add_acceptance(self.book.find_by_role(side, request.change.by), request)
        broker = [one.change for one in select_draft(requests, Role.BROKER)]
        investor = [one.change for one in select_draft(requests, Role.INVESTOR)]
        if broker and investor and (trade := read_trade(self.book, self.context, side)).broker.has_amounts:
            follow_amendment(trade, merge_changes(broker), list_sources(investor[0])[0])

    def _add_acceptance(self, side: TradeSide | None, request: Request) -> None:
        """Let the acceptance of a request answer its statements, as it would on an open trade."""
        if side is None or (consent := request.consent) is None or consent.kind is Kind.BLOCK_RESPONSE:
            return
        answered, sources = (Kind.CONFIRMATION, Kind.ALLOCATION_INSTRUCTION), list_sources(request.change)
        own = [one for one in side.statements if one.source in sources and one.source.kind in answered]
        reports = [one.with_adjustments(()) for one in own if one.is_report]
        own += (one for one in side.statements if one.is_single and is_reported(reports, one))
        responses = [
            Response(source=consent, answers=one.source, lines=tuple(one.lines), agreed=True)
            for one in own
            if one.lines
        ]
        self.book.add_responses(side, responses)

    def _apply_all(self, side: TradeSide, changes: Sequence[Change], added: Sequence[TradeSide] = ()) -> None:
        """Apply requests. An investor that only allocates anew still affirms the broker's unchanged lines."""
        broker = self.book.find_by_role(side, Role.BROKER)
        investor = self.book.find_by_role(side, Role.INVESTOR)
        affirmations = _list_affirmations(broker, investor) if broker and investor else []
        super()._apply_all(side, changes, added)
        if broker is None or investor is None or not investor.lines:
            return
        # An affirmation that the investor has itself cancelled or replaced does not return.
        own_changes = (change for change in changes if change.by is Role.INVESTOR)
        withdrawn = list_withdrawn(message for change in own_changes for message in change.messages)
        standing = [response for response in affirmations if response.source.reference not in withdrawn]
        self._restore_affirmations(broker, standing, _collect_allocated(investor))

    def _restore_affirmations(
        self, broker: TradeSide, affirmations: Sequence[Response], allocated: set[str]
    ) -> None:
        """Let earlier affirmations apply again to the lines of some funds that now have no response."""
        answered = _collect_answered(broker)
        for response in affirmations:
            # The broker has withdrawn what was affirmed.
            if (statement := broker.find_statement(response.answers)) is None:
                continue
            lines = statement.lines
            kept = (
                number for number in response.lines if number in lines and lines[number].account in allocated
            )
            if lapsed := tuple(number for number in kept if (response.answers, number) not in answered):
                self.book.register.reinstate(response.source)
                self.book.add_responses(broker, [response.model_copy(update={"lines": lapsed})])

    def _apply(self, side: TradeSide, change: Change) -> None:
        self._apply_to(self.book.find_by_role(side, change.by), change)

    def _apply_to(self, own: TradeSide | None, change: Change) -> None:
        """Apply a request to its author's side. Raises RejectedError."""
        book = self.book
        messages = drop_ended_references(book, self._admit(change))
        stated = tuple(one.message for one in messages)
        processor = Processor(book, self.context, self.effects, stated, own.id if own else None)
        for incoming in messages:
            message, source = incoming.message, incoming.source
            if own and isinstance(message, Cancellation) and list_ended(book, change.by, message.cancels):
                book.record_message(incoming, own.id)
                self.effects.cancellations.setdefault(own.id, []).append(source)
                continue
            if own and isinstance(message, StatementMessage) and message.replaces is None:
                self._take_over_reported(own, message, source)
            try:
                processor.process(incoming)
            except ConsentNeededError as error:  # it would change a second agreed trade
                raise RejectedError(*error.problems) from error

    def _take_over_reported(self, side: TradeSide, message: StatementMessage, source: Source) -> None:
        """Take a line out of a report, if a new single confirmation repeats it.

        A report has F1 300 and F2 400. An equal confirmation of F1 300 leaves it only F2, so F1 counts once.
        """
        new = read_statement(message, source)
        if new.is_single and is_reported(side.statements, new):
            self.book.restate(side, drop_from_reports(side, new)[0])


def _list_affirmations(broker: TradeSide, investor: TradeSide) -> list[Response]:
    """List the investor's affirmations. Its consent to an amendment stands for one of all lines."""
    if investor.superseded is None:
        return [one for one in broker.responses if one.agreed and not is_from_trust_bank(one)]
    consent = investor.superseded.consent
    return [
        Response(source=consent, answers=one.source, lines=tuple(one.lines), agreed=True)
        for one in broker.statements
    ]


def _collect_allocated(investor: TradeSide) -> set[str]:
    """Return the funds for which an investor states no amounts of its own."""
    funds = derive_parts(investor.statements)
    return {account for account, parts in funds.items() if not any(part.has_amounts for part in parts)}


def _collect_answered(broker: TradeSide) -> set[tuple[Source, int]]:
    """Return the broker's lines that have a response of the investor, by message and number."""
    responses = (response for response in broker.responses if not is_from_trust_bank(response))
    return {(response.answers, number) for response in responses for number in response.lines}


def _judge_withdrawal(before: Trade, sides: Sequence[TradeSide], requests: Sequence[Request]) -> Verdict:
    """Classify drafts that leave no trade. They cancel it only if each firm has withdrawn its own side."""
    is_withdrawn = all(_has_withdrawn(before, side, requests) for side in sides)
    has_both_drafts = len({request.change.by for request in requests}) > 1
    return Verdict.CANCELLED if is_withdrawn and has_both_drafts else Verdict.PENDING


def _has_withdrawn(before: Trade, side: TradeSide, requests: Sequence[Request]) -> bool:
    """Return whether a draft leaves nothing of a side, or only a notice whose funds it has all cancelled."""
    had_funds = bool(_get_position(before, side.role).parts)
    states_anew = any(is_statement(one.change) for one in select_draft(requests, side.role))
    return not side.headers or (had_funds and not side.lines and not states_anew)


def _ends_with_cancellation(requests: Sequence[Request]) -> bool:
    """Return whether a firm's last request only cancels. Such a draft never counts as a mere restatement."""
    last = {one.change.by: one.change for one in requests}
    return any(map(only_cancels, last.values()))


def _list_differences(found: Comparison) -> tuple[DraftDifference, ...]:
    levels = ((None, found.block.differences), *((one.account, one.differences) for one in found.funds))
    return tuple(
        DraftDifference(account=account, difference=one)
        for account, differences in levels
        for one in differences
        if not one.within
    )


def _read_baseline(trade: Trade) -> _Baseline:
    details, unstated = _list_details(trade), _collect_unstated(trade)
    kept = _list_details(trade, unstated) if unstated else details
    funds = {role: read_funds(trade, role) for role in Role if unstated}
    return _Baseline(trade, compare_trade(trade).record, details, unstated, kept, funds)


def _collect_unstated(trade: Trade) -> set[tuple[Role, str]]:
    """Return the funds that a firm has only by its consent, and so has stated no details for."""
    if not trade.book.has(Feature.EQUAL_BOOKS):
        return set()
    consenting = (side for side in trade.sides if side.superseded is not None)
    return {
        (side.role, account)
        for side in consenting
        for account in side.accounts - digest_details(trade, side.role).keys()
    }


def _list_details(trade: Trade, without: Container[tuple[Role, str]] = ()) -> list[object]:
    """List each firm's own settlement details and conditions, which its instructions carry."""
    details: list[object] = [trade.notice_details]
    for role in Role:
        parts = flatten(_get_position(trade, role).parts) if trade.states(CONDITIONS) else []
        conditions = {(one.account, trade.read_part(one).get(CONDITIONS)) for one in parts}
        for stated in (digest_details(trade, role).items(), conditions):
            details.append({one for one in stated if one[1] and (role, one[0]) not in without})
    return details


def _collect_changed(old: AgreedTrade | None, new: AgreedTrade) -> set[str]:
    """Return the funds that differ between two records; all of them if the block does."""
    before = {account_key(one.account): _describe(one) for one in old.funds} if old else {}
    after = {account_key(one.account): _describe(one) for one in new.funds}
    changed = {one for one in before | after if before.get(one) != after.get(one)}
    if changed or old is None:
        return changed
    is_same = (old.block.quantity, old.block.price, old.stepped_out) == (
        new.block.quantity,
        new.block.price,
        new.stepped_out,
    )
    return set() if is_same else set(after)


def _describe(fund: AgreedFund) -> list[object]:
    return [fund.settlement_currency, *((one.figures, one.terms, one.conditions) for one in fund.parts)]


def _agrees(
    role: Role, requests: Sequence[Request], before: Trade, after: Trade, new: AgreedTrade, changed: set[str]
) -> bool:
    """Return whether a firm has stated or accepted each changed fund. A tolerance is no consent."""
    own = [one.change for one in requests if one.change.by is role]
    accepted = [one.change for one in requests if one.change.by is not role and one.consent]
    named = collect_accounts(message for one in (*own, *accepted) for message in one.messages)
    old, now = _get_position(before, role), _get_position(after, role)
    funds = {account_key(one.account): one for one in new.funds}
    if any(map(is_adoption, own)):
        return True
    # A broker that leaves its funds to the rules speaks only of the block.
    if role is Role.BROKER and not now.parts:
        return any(map(is_statement, (*own, *accepted)))

    def agrees_on(account: str) -> bool:
        if account not in funds:  # it is removed
            return account in old.parts and account not in now.parts
        return account in named or _has_amounts(now, account, funds[account])

    return all(map(agrees_on, sorted(changed)))


def _asks_for_amounts(before: Trade, after: Trade, record: AgreedTrade) -> bool:
    """Return whether a firm now states other amounts, which only a tolerance keeps out of the record."""
    for role, fund in product(Role, record.funds):
        old, new = _get_position(before, role), _get_position(after, role)
        key = account_key(fund.account)
        was, now = _list_nets(old, key), _list_nets(new, key)
        if was and now and all((*was, *now)) and was != now and not _has_amounts(new, key, fund):
            return True
    return False


def _list_nets(position: Position, account: str) -> list[str]:
    return sorted(one.figures.values.get("net", "") for one in position.parts.get(account, []))


def _has_amounts(position: Position, account: str, fund: AgreedFund) -> bool:
    """Return whether a firm's own statements have exactly the amounts of a recorded fund."""
    parts = position.parts.get(account, [])
    stated = sorted((one.figures.quantity, one.figures.values.get("net", "")) for one in parts)
    lines = (format_line(one.figures).figures for one in fund.parts)
    return stated == sorted((one.quantity, one.values["net"]) for one in lines)


def _get_position(trade: Trade, role: Role) -> Position:
    return trade.broker if role is Role.BROKER else trade.investor
