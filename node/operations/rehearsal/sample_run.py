"""Run the samples, make up what their trades lack, and judge each trade of the firm.

A message that answers or changes one outside the samples is listed as unknown, and is not counted. Such an
affirmation still shows that the firm affirms, for all its counterparties. A trade whose set of messages is
incomplete is an obstacle, and is not counted either.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Final, NamedTuple

from pydantic import ValidationError

from canonical.message import Kind, Role
from canonical.result import BlockState, FundState, Result, TradeStatus, parting
from canonical.rules import Rules
from canonical.source import Source
from node.core.rules.rule_cures import TARIFF_RULES, RuleCure
from node.core.store.part_table import list_incomplete
from node.operations.rehearsal.assumptions import Assumptions
from node.operations.rehearsal.readiness import CauseCount, RehearsalCounts, Specimen, join_examples
from node.operations.rehearsal.samples import Progress, SampleRejection, Samples, describe_rejections
from node.operations.rehearsal.stage import BATCH, HOLD_CAUSES, Hold, RehearsalStage, SampleOrigin
from node.operations.rehearsal.stand_in import (
    TradeMessage,
    add_details,
    build_missing_messages,
    get_currency,
    get_sender,
    group_open_trades,
    list_current_results,
)
from node.operations.rehearsal.trade_names import NamedTrades, name_accepted
from node.pipeline.history.message_state import find_senders
from node.pipeline.settlement.status.fund_status import list_settlement_statuses
from node.reporting.breaks.base.touch_causes import Touch, TouchCause
from node.reporting.breaks.touches.cures import (
    RULE_CAUSES,
    describe_cure,
    describe_rule_advice,
    name_cause,
)
from node.reporting.breaks.touches.message_touches import classify_problems
from node.reporting.breaks.touches.rule_offers import find_step_cure


class AgreeingStep(NamedTuple):
    """One side's agreement to amounts. rules: those that replace it. gap: describes a sample without it."""

    cause: TouchCause
    kinds: tuple[Kind, ...]
    rules: tuple[str, ...]
    gap: str


_STEPS: Final = {
    Role.BROKER: AgreeingStep(
        TouchCause.UNCONFIRMED,
        (Kind.CONFIRMATION, Kind.CALCULATION_REQUEST),
        ("confirm_by_calculation", "confirm_by_acceptance"),
        "has execution reports but no confirmation for {}: its trades stay pending, also after it accepts"
        " the allocation (35=P with 87=0)",
    ),
    Role.INVESTOR: AgreeingStep(
        TouchCause.UNAFFIRMED,
        (Kind.INVESTOR_CALCULATION, Kind.AFFIRMATION, Kind.CALCULATION_REQUEST),
        ("auto_affirm",),
        "has allocations but neither amounts nor affirmations for {}: its trades stay pending",
    ),
}
_FINISHED: Final = (TradeStatus.MATCH_AGREED, TradeStatus.CANCEL_AGREED)
_LONE: Final = (TradeStatus.UNMATCHED, TradeStatus.CANCELLED)
_REJECTIONS: Final = (
    TouchCause.UNKNOWN_FUND,
    TouchCause.UNKNOWN_SECURITY,
    TouchCause.UNKNOWN_COUNTERPARTY,
    TouchCause.UNDECLARED_CELL,
    TouchCause.NO_CALENDAR,
    TouchCause.REJECTED,
)


@dataclass(slots=True)
class JudgedTrade:
    """A trade of the firm. causes: each with details that quote no other firm.

    is_rejected: none of its messages was accepted.
    """

    counterparty: str
    reference: str
    causes: dict[TouchCause, list[str]] = field(default_factory=dict[TouchCause, list[str]])
    result: Result | None = None
    is_made_up: bool = False
    is_rejected: bool = False
    currency: str = ""

    @property
    def verdict(self) -> str:
        """The field of a RehearsalCounts that counts it."""
        if self.causes:
            return "touched"
        if self.result is None or self.result.status not in _FINISHED:
            return "unknown"
        return "made_up" if self.is_made_up else "straight"


class SampleRun:
    """The samples' outcome under some rules. Raises YakujoError.

    trades: by counterparty; an empty LEI for an unknown one. obstacles: for the provider alone.
    stated: the firm's accepted messages. kinds: of the samples' messages, by sender and counterparty.
    mirrored: the LEIs of the firms with made-up messages. orphans: the firm's messages that cannot be judged.
    steps: the cure of each missing step, by counterparty and cause. breaks: their obstacles, by difference.
    without_account: the funds whose code stands in for a safekeeping account, by the instructing firm.
    """

    def __init__(self, assumed: Assumptions, stage: RehearsalStage, rules: Mapping[str, Rules]) -> None:
        self._assumed, self._stage, self._rules = assumed, stage, {**assumed.rules, **rules}
        self._firm = assumed.plan.firm
        self.trades = defaultdict[str, list[JudgedTrade]](list)
        self.obstacles, self.instructions, self.rejected = list[str](), list[Specimen](), 0
        self.stated, self.kinds = list[TradeMessage](), defaultdict[tuple[str, str], set[Kind]](set)
        self.mirrored, self.orphans, self.origins = set[str](), list[str](), list[SampleOrigin]()
        self.currencies = defaultdict[str, set[str]](set)  # of both sides' samples, by counterparty
        self.largest = defaultdict[str, Decimal](Decimal)  # the highest quantity of a fund in them
        self.steps = dict[tuple[str, TouchCause], RuleCure | None]()
        self.without_account = defaultdict[str, list[str]](list)
        self.breaks = dict[str, str]()
        self._named = NamedTrades[JudgedTrade]()
        self._stated_in = defaultdict[str, list[TradeMessage]](list)  # the firm's messages, by source
        self._real = set[str]()  # the sources of the samples' messages
        self._marked = defaultdict[tuple[str, str], list[TouchCause]](list)  # by counterparty and reference
        self.held = defaultdict[tuple[str, str], list[str]](list)  # funds, by firm and reason

    def play(self, samples: Samples, progress: Progress, client: str) -> None:
        """Run and judge the samples. client: the draft whose instructions are listed first."""
        run = self._stage.run
        rejected = samples.send(run, progress)
        self._note_messages(rejected)
        self.origins = self._stage.find_origins()
        before, open_trades = dict(run.results), group_open_trades(run)
        own = [one for one in open_trades if self._firm.role in map(get_sender, one)]
        self._mark_unpaired(open_trades)
        for trade in own:
            self._mark_missing_steps(trade)
        for at in range(0, len(own), BATCH):
            progress(at, len(own))
            self._mirror(own[at : at + BATCH])
        self._stage.confirm_cancellations()
        touches = defaultdict[str | None, list[Touch]](list)
        stated = (getattr(one.messages[0], "terms", None) for one in run.submissions)
        for touch in self._stage.list_touches([terms.trade_date for terms in stated if terms]):
            touches[touch.trade].append(touch)
        paired = [one for one in list_current_results(run).values() if one.status not in _LONE]
        for result in paired:
            self._judge(result, touches[result.trade], before.get(result.trade))
        for trade in group_open_trades(run):
            if {*map(get_sender, trade)} == {self._firm.role} and trade[0] in self.stated:
                self._add_trade(self._get_other(trade[0]), [one.reference for one in trade], trade)
        self._judge_rejections(rejected)
        self.obstacles += self._describe_holds()
        self.obstacles += self._describe_incomplete()
        self.instructions = self._list_instructions(paired, client)

    def count(self, lei: str) -> RehearsalCounts:
        """Count the trades with a counterparty."""
        return RehearsalCounts(**Counter(one.verdict for one in self.trades.get(lei, ())))

    def rank_causes(self, lei: str) -> list[CauseCount]:
        """List the causes of touches with a counterparty, the most frequent first."""
        found = dict[TouchCause, CauseCount]()
        for trade in self.trades.get(lei, ()):
            for cause, details in trade.causes.items():
                row = found.setdefault(cause, CauseCount(cause, self._advise(lei, cause)))
                row.references.append(trade.reference)
                row.details += details
        return sorted(found.values(), key=lambda one: -len(one.references))

    def may_state_amounts(self, lei: str) -> bool:
        """Return whether a relationship's asset manager states amounts. Without its sample, it may."""
        shown = self.kinds[self._firm.lei if self._firm.role is Role.INVESTOR else lei, lei]
        return Kind.INVESTOR_CALCULATION in shown or not shown

    def _find_step(self, lei: str, cause: TouchCause) -> RuleCure | None:
        """Ask for Today's cure of a relationship's missing step, before any message is made up."""
        if not self._assumed.can_sign(lei):
            return None
        run, rules = self._stage.run, self._assumed.get_planned_rules(lei)
        results = (one for one in list_current_results(run).values() if one.status is TradeStatus.PENDING)
        pending = [one.trade for one in results if self._assumed.get_other(one.broker, one.investor) == lei]
        broker = self._firm.lei if self._firm.role is Role.BROKER else lei
        has_answers = Kind.ALLOCATION_RESPONSE in self.kinds[broker, lei] | self.kinds[broker, ""]
        # Only a sample with the broker's answers, beside this firm's allocations, shows that it does not
        # accept them. Otherwise the report names the assumption, which two firms with a tariff do not need.
        assumes = not (pending and has_answers) and rules.commission is None and self.may_state_amounts(lei)
        return find_step_cure(run.connection, cause, rules, pending, assumes_acceptance=assumes)

    def _advise(self, lei: str, cause: TouchCause) -> str:
        """Say what ends a cause, without the rules that cannot apply to this counterparty."""
        if cause not in RULE_CAUSES:
            return describe_cure(cause).en
        if cause is TouchCause.ROUNDING:
            return describe_rule_advice(cause, RuleCure() if self._assumed.can_sign(lei) else None).en
        return describe_rule_advice(cause, self.steps.get((lei, cause))).en

    def _get_other(self, message: TradeMessage) -> str:
        return self._assumed.get_other(message.broker.lei, message.investor.lei)

    def _note_messages(self, rejected: Sequence[SampleRejection]) -> None:
        for one in self._stage.run.submissions:
            self._real.add(one.source)
            for message in one.messages:
                other = self._assumed.get_other(message.broker.lei, message.investor.lei)
                self.kinds[one.sender, other].add(message.kind)
                if isinstance(message, TradeMessage):
                    self.currencies[other].add(get_currency(message))
                    self.largest[other] = max([self.largest[other], *_list_share_quantities(message)])
                if one.sender == self._firm.lei and isinstance(message, TradeMessage):
                    self.stated.append(message)
                    self._stated_in[one.source].append(message)
        for each in rejected:  # without a known counterparty, it may be for any
            is_known = each.counterparty in self._assumed.counterparties and not each.is_orphan
            self.kinds[each.sender, each.counterparty if is_known else ""].update(each.kinds)

    def _mark(self, trade: Sequence[TradeMessage], cause: TouchCause) -> None:
        """Note a cause that the made-up messages will hide."""
        for one in trade:
            if get_sender(one) is self._firm.role:
                self._marked[self._get_other(one), one.reference].append(cause)

    def _mark_unpaired(self, trades: Sequence[Sequence[TradeMessage]]) -> None:
        """Mark a security and day for which each side's sample has trades that find no counterpart."""
        lone = defaultdict[tuple[object, ...], dict[Role, list[Sequence[TradeMessage]]]](dict)
        for trade in trades:
            if len(sides := {*map(get_sender, trade)}) == 1:
                key = (self._get_other(trade[0]), trade[0].terms.instrument.isin, trade[0].terms.trade_date)
                lone[key].setdefault(sides.pop(), []).append(trade)
        for both in (one for one in lone.values() if len(one) > 1):
            for trade in both[self._firm.role]:
                self._mark(trade, TouchCause.PAIRING)
            names = " and ".join(join_examples(map(_name_trade, both[role])) for role in Role)
            self.obstacles.append(
                f"the trades {names} are not paired: if they are one trade, compare their "
                "sides, order numbers and block references with `yakujo map try`"
            )

    def _mark_missing_steps(self, trade: Sequence[TradeMessage]) -> None:
        """Mark an open trade if a side's sample never agrees to amounts with this counterparty."""
        other, name = self._get_other(trade[0]), self._assumed.get_name
        agreeing = (self._rules.get(other) or Rules()).agreeing
        for role in dict.fromkeys(map(get_sender, trade)):
            sender, receiver = (self._firm.lei, other) if role is self._firm.role else (other, self._firm.lei)
            step, shown = _STEPS[role], self.kinds[sender, other] | self.kinds[sender, ""]
            if shown.isdisjoint(step.kinds) and not any(getattr(agreeing, one) for one in step.rules):
                self._mark(trade, step.cause)
                if (other, step.cause) in self.steps:
                    continue
                self.steps[other, step.cause] = cure = self._find_step(other, step.cause)
                gap = step.gap.format(name(receiver))
                advice = f"{self._advise(other, step.cause)} If it does send them, add them to its sample"
                planned = self._assumed.get_planned_rules(other)
                if planned.commission is None and cure and cure.agreeing[0] in TARIFF_RULES:
                    advice += ". To rehearse under their tariff, give --tariff FILE"
                self.obstacles.append(f"the sample of {name(sender)} {gap}. {advice}")

    def _mirror(self, trades: Sequence[Sequence[TradeMessage]]) -> None:
        """Send what some trades lack, which shows whether they could be instructed."""
        ssis, due = (
            self._assumed.plan.list_ssis(self._firm.lei),
            defaultdict[str, list[list[TradeMessage]]](list),
        )
        for trade in trades:
            # Messages that make no valid trade together stay as they are, and count as unknown.
            with suppress(ValidationError):
                fund = self._assumed.find_fund(trade[0].investor.lei or "")
                for role, messages in build_missing_messages(trade, fund).items():
                    lei = self._firm.lei if role is self._firm.role else self._get_other(trade[0])
                    is_unseen = lei in self._assumed.unseen
                    due[lei].append([add_details(one, trade, ssis) if is_unseen else one for one in messages])
        for lei, submissions in due.items():
            self.mirrored.add(lei)
            self._stage.send(lei, *submissions)

    def _judge_rejections(self, rejected: Sequence[SampleRejection]) -> None:
        """Add each rejection to its trade, which is a further one only if no other message names it."""
        for one in (each for each in rejected if each.sender == self._firm.lei):
            if one.is_orphan:
                self.orphans.append(one.reference)
                continue
            self.rejected += 1
            if (trade := self._named.find(one.names)) is None:
                other = one.counterparty if one.counterparty in self._assumed.counterparties else ""
                self.trades[other].append(trade := JudgedTrade(other, one.reference, is_rejected=True))
            self._named.add(one.names, trade)
            incident = classify_problems(one.problems)
            details = trade.causes.setdefault(incident.cause if incident else TouchCause.REJECTED, [])
            details += describe_rejections([one], has_remedy=False)
        self.obstacles[:0] = (
            f"the sample of {firm.name} is {text}"
            for lei, firm in self._assumed.plan.firms.items()
            for text in describe_rejections(
                (one for one in rejected if one.sender == lei and not one.is_orphan), has_remedy=True
            )
        )

    def _add_trade(
        self, other: str, references: Sequence[str], stated: Sequence[TradeMessage]
    ) -> JudgedTrade:
        causes = {cause: list[str]() for one in references for cause in self._marked.get((other, one), ())}
        self.trades[other].append(trade := JudgedTrade(other, next(iter(references), ""), causes))
        self._named.add(name_accepted(stated), trade)
        return trade

    def _judge(self, result: Result, touches: Sequence[Touch], sampled: Result | None) -> None:
        """Judge a paired trade. sampled: its result before any message was made up."""
        other, sources = self._assumed.get_other(result.broker, result.investor), _list_sources(result)
        own = [one.reference for one in sources if one.author is self._firm.role and one.raw in self._real]
        stated = [message for one in sources for message in self._stated_in.get(one.raw, ())]
        trade, is_made_up = self._add_trade(other, own, stated), sampled is not result
        trade.result, trade.is_made_up = result, is_made_up
        trade.currency = get_currency(stated[0]) if stated else ""
        # The tariff would affirm, but the broker departs from it. Made-up amounts must not hide that.
        if sampled is not None and sampled.status is TradeStatus.PENDING and sampled.unaffirmed is not None:
            trade.causes[TouchCause.CHARGES] = ["the broker's amounts depart from the tariff"]
            self.obstacles.append(f"the broker's amounts for {trade.reference} depart from the tariff")
        # Each sample is sent whole, so a break that has ended may come from that order alone.
        if result.status in _FINISHED:
            self._judge_instructions(trade, result, touches)
        # A made-up message proves no difference, as it proves no agreement.
        elif not is_made_up and result.status is not TradeStatus.PENDING:
            fields = [
                one.field.replace("_", " ")
                for part in _list_parts(result)
                for one in parting(part.differences)
            ]
            for cause in (
                one.cause for one in touches if one.cause not in (*_REJECTIONS, TouchCause.CUSTODIAN)
            ):
                trade.causes[cause] = [f"differs in: {join_examples(fields)}"] if fields else []
            advice = " ".join(f"{name_cause(one).en}: {self._advise(other, one)}" for one in trade.causes)
            difference = _describe_break(result)
            self.breaks[difference] = f"{difference}. {advice}".strip()

    def _judge_instructions(self, trade: JudgedTrade, result: Result, touches: Sequence[Touch]) -> None:
        # A made-up block lacks the references by which the real one may tell two trades apart.
        is_real = all(one.raw in self._real for one in result.block.sources)
        holds = dict[str, list[Hold]]()
        for lei in (self._firm.lei, trade.counterparty):
            holds[lei] = [
                one for one in self._stage.list_holds(lei, result.trade) if is_real or not one.is_duplicate
            ]
            # Which of its banks a counterparty connects is no obstacle for this firm.
            for one in (each for each in holds[lei] if lei == self._firm.lei or not each.is_unconnected):
                self.held[lei, one.reason].append(one.fund)
            funds = self._stage.list_funds_without_account(lei, result.trade)
            self.without_account[lei] += funds
            # The instruction leaves, but no custodian knows such an account.
            if funds and lei == self._firm.lei:
                trade.causes[TouchCause.MISSING_SSI] = ["no safekeeping account"]
        causes = [one.cause for one in touches if one.cause in HOLD_CAUSES]
        causes = [one for one in causes if is_real or one is not TouchCause.POSSIBLE_DUPLICATE]
        reasons = [one.reason for one in holds[self._firm.lei]]
        for cause in causes or ([TouchCause.HELD] if reasons else []):
            # A reason may quote the counterparty's details, unless those are made up.
            is_own = trade.counterparty in self._assumed.unseen
            trade.causes[cause] = [f"security {result.terms.instrument.isin}", *(reasons if is_own else ())]
            if not any(holds.values()):
                name = self._assumed.get_name(trade.counterparty)
                self.obstacles.append(
                    f"{name_cause(cause).en} in trades with {name}. {describe_cure(cause).en}"
                )

    def _describe_holds(self) -> Iterator[str]:
        plan, name = self._assumed.plan, self._assumed.get_name
        for (lei, reason), funds in self.held.items():
            yield f"the instruction of {name(lei)} for {join_examples(funds)} is held: {reason}"
        for lei in plan.firms if self.held else ():
            if lei not in self._assumed.unseen and not plan.list_ssis(lei):
                yield f"{name(lei)} has no SSIs: give --ssis to a new firm, or import them on the page"

    def _describe_incomplete(self) -> Iterator[str]:
        """Name the firm's trades in several messages that have never reached the matching."""
        waiting = [group for group, _ in list_incomplete(self._stage.run.connection)]
        for client in (one.name for one in self._assumed.plan.senders if one.institution == self._firm.lei):
            if names := join_examples(key for name, _, key in waiting if name == client):
                yield (
                    f"the trades {names} of {client} wait for further messages, and are not counted: "
                    "add those to the sample, or check `[parts]` in its mapping"
                )

    def _list_instructions(self, results: Sequence[Result], client: str) -> list[Specimen]:
        run, firms = self._stage.run, self._assumed.plan.firms
        written = [one for lei in firms for one in run.list_written(lei)]
        agreed = (one for one in results if one.status is TradeStatus.MATCH_AGREED)
        own = (
            one
            for one in agreed
            if any(client in find_senders(run.connection, s.raw) for s in one.block.sources)
        )
        if first := next(own, None):
            statuses = list_settlement_statuses(run.connection, self._firm.lei, first.trade)
            written.sort(key=lambda one: not any(each.reference.encode() in one[1] for each in statuses))
        return [Specimen(name, "instruction", raw.decode(errors="replace")) for name, raw in written]


def _list_share_quantities(message: TradeMessage) -> list[Decimal]:
    """List the quantities of a message's funds. A bond's face amounts are no measure for shares."""
    parts = getattr(message, "funds", ()) or getattr(message, "allocations", ())
    return [] if message.terms.bond else [one.quantity for one in parts]


def _list_parts(result: Result) -> tuple[BlockState | FundState, ...]:
    return (result.block, *result.funds)


def _list_sources(result: Result) -> list[Source]:
    return [one for part in _list_parts(result) for one in part.sources]


def _describe_break(result: Result) -> str:
    differences = (
        f"{one.field} is {one.broker or 'missing'} for the broker "
        f"and {one.investor or 'missing'} for the asset manager"
        for part in _list_parts(result)
        for one in parting(part.differences)
    )
    cause = join_examples(differences) or f"it stays {result.status.name.lower().replace('_', ' ')}"
    return f"the trade {join_examples(one.reference for one in _list_sources(result))} is not agreed: {cause}"


def _name_trade(trade: Sequence[TradeMessage]) -> str:
    """Return the reference of the message that states a trade's block, or else of its first."""
    return next((one for one in trade if one.block), trade[0]).reference
