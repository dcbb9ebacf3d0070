"""Play the go-live cases, and each style of counterparty, with made-up trades.

The run has no real counterparty, so none of its texts and specimens can reveal anything of another firm.

The cases run under the default rules, with the firm's SSIs, custodians and answer formats. They are a
purchase in each market of the SSIs (else of the samples), a sale, an alleged trade, a commission that is one
cent or yen off and its replacement, a resend, an amendment, and cancellations before and after agreement. If
the firm's files have no key, changes are marked "Not by file". That is no obstacle, because the firm can use
the web interface.

Against each style, the firm takes only the steps that its samples show. An asset manager meets a broker that
confirms each fund, and one that only accepts. A broker meets an asset manager that states amounts, one that
only accepts and allocates, and one that only affirms.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field, replace
from itertools import count
from typing import Final

from canonical.message import (
    Affirmation,
    AllocationResponse,
    BlockResponse,
    Cancellation,
    ChangeResponse,
    Kind,
    Message,
    Role,
)
from canonical.result import Result, TradeStatus
from canonical.rules import Rules
from canonical.rules.timetable import Deadlines
from canonical.security import SecurityKind
from canonical.trade import Side
from node.consortium.network.network_file import FundEntry, Security, copy_network
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.rehearsal.assumptions import MADE_UP_BIC, Assumptions, make_up_firm, relate
from node.operations.rehearsal.case_trades import CaseMarket, CaseTrade
from node.operations.rehearsal.readiness import CaseResult, Specimen
from node.operations.rehearsal.sample_run import SampleRun
from node.operations.rehearsal.samples import Samples
from node.operations.rehearsal.stage import RehearsalStage, SampleOrigin
from node.operations.rehearsal.stand_in import add_details
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.table_client import TableClient
from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.touches.cures import describe_cure

_RULES: Final = Rules(deadlines=Deadlines(allege_at_once=True))
_REJECTED_BYTES_MAX: Final = 100_000
_OUTCOMES: Final = {
    TradeStatus.MATCH_AGREED: "agreed",
    TradeStatus.UNKNOWN: "rejected",
    TradeStatus.MISMATCHED: "a break",
    TradeStatus.CANCEL_AGREED: "cancelled by both",
}


@dataclass(slots=True)
class PlayedCases:
    """The cases' results. without_account: the funds whose code stood in for a safekeeping account."""

    cases: list[CaseResult] = field(default_factory=list[CaseResult])
    styles: list[CaseResult] = field(default_factory=list[CaseResult])
    without_account: list[str] = field(default_factory=list[str])
    specimens: dict[tuple[str, str], Specimen] = field(default_factory=dict[tuple[str, str], Specimen])


def play_cases(
    assumed: Assumptions, markets: Sequence[CaseMarket], samples: Samples, shown: SampleRun
) -> PlayedCases:
    """Play all cases, for a firm that behaves as its samples have shown."""
    if not markets:
        return PlayedCases()
    plan, stated = assumed.plan, shown.stated
    kinds = {kind for (sender, _), each in shown.kinds.items() if sender == plan.firm.lei for kind in each}
    other = replace(make_up_firm(plan, 0, "Made-up counterparty"), bic=MADE_UP_BIC)
    accounts = {one.fund for one in markets if other.role is Role.INVESTOR}
    funds = [FundEntry(investor=other.lei, account=one) for one in accounts]
    shares = (Security(isin=isin, kind=SecurityKind.SHARE) for isin in {one.isin for one in markets})
    network = copy_network(relate(plan, [other], {other.lei: _RULES}, funds), securities=(*shares,))
    # A broker whose samples never state the place of trade would not state it in another market either.
    has_venue = plan.firm.role is Role.INVESTOR or not stated or any(one.terms.venue for one in stated)
    with plan.run([one for one in assumed.clients if one.institution == plan.firm.lei], network) as run:
        player = _Player(
            RehearsalStage(plan, run), other.lei, markets[0], "XOFF" if has_venue else None, shown.origins
        )
        player.play_markets(markets)
        player.play_changes(has_key=_has_key(plan))
        if kinds:
            player.play_styles(kinds)
        for one in (each for each in plan.senders if each.institution == plan.firm.lei):
            player.collect_rejection(one.name, samples.statements[one.name][-1:])
    return player.played


def _has_key(plan: PlannedNode) -> bool:
    """Tell whether each of the firm's drafts can name a trade that it has sent."""
    own = (one for one in plan.senders if one.institution == plan.firm.lei)
    clients = (build_client(one, plan.network, plan.settings.provider_bic) for one in own)
    return not any(isinstance(one, TableClient) and one.source.rule.key == "none" for one in clients)


class _Player:
    """Plays both sides of one made-up trade after another. market: of all cases that name no other."""

    def __init__(
        self,
        stage: RehearsalStage,
        other: str,
        market: CaseMarket,
        venue: str | None,
        origins: Sequence[SampleOrigin],
    ) -> None:
        firm = stage.plan.firm
        self._stage, self._market, self._venue, self.played = stage, market, venue, PlayedCases()
        self._own, self._other = firm.role, Role.INVESTOR if firm.role is Role.BROKER else Role.BROKER
        self._firms, self._ssis = {self._own: firm.lei, self._other: other}, stage.plan.list_ssis(firm.lei)
        self._numbers, self._earlier, self._origins = count(1), set[str](), origins
        self._trade: CaseTrade

    def play_markets(self, markets: Sequence[CaseMarket]) -> None:
        """Agree a purchase in each market, and a sale."""
        for market, side in (*((one, Side.BUY) for one in markets), (self._market, Side.SELL)):
            self._begin(market, side)
            self._state(self._own)
            self._state(self._other)
            name = f"a {'purchase' if side is Side.BUY else 'sale'} in {market.name}"
            self._record(name, TradeStatus.MATCH_AGREED, is_distinct=True)

    def play_changes(self, *, has_key: bool) -> None:
        """Cancel the last trade, and take new ones through a break, corrections and cancellations."""
        own, other = self._own, self._other
        # The cases are sent as the firm's staff would, so they pass whatever its files can say.
        record_change = self._record if has_key else self._rule_out
        self._cancel(other, 1)
        self._consent(own, other, 2)
        record_change(
            "the counterparty cancels an agreed trade, and the firm consents", TradeStatus.CANCEL_AGREED
        )
        self._begin(self._market)
        self._state(other)
        self._record("the counterparty reports a trade that the firm has not sent", TradeStatus.UNMATCHED)
        self._state(own, units=1)
        self._record("a commission is one cent or yen off, without a tolerance", TradeStatus.MISMATCHED)
        self._state(own, version=2)
        record_change("the firm replaces its wrong message", TradeStatus.MATCH_AGREED)
        self._state(own, version=2)
        record_change("the firm sends that message again", TradeStatus.MATCH_AGREED)
        self._state(own, version=3, units=5)
        self._state(other, version=2, units=5)
        record_change("both sides correct an agreed trade", TradeStatus.MATCH_AGREED)
        self._cancel(own, 3)
        self._consent(other, own, 4, agreed=False)
        record_change("the firm cancels an agreed trade, without consent", TradeStatus.MATCH_AGREED)
        self._cancel(own, 3, attempt=2)
        self._consent(other, own, 5)
        record_change("the firm cancels an agreed trade, with consent", TradeStatus.CANCEL_AGREED)
        self._begin(self._market)
        self._state(own)
        self._cancel(own, 1)
        record_change("the firm cancels before the trade is agreed", TradeStatus.CANCELLED)

    def play_styles(self, kinds: Collection[Kind]) -> None:
        """Let the firm take only the steps that its samples show, against each style of counterparty."""
        if self._own is Role.BROKER:
            styles = {
                "an asset manager that states each fund's amounts": {Kind.INVESTOR_CALCULATION},
                "an asset manager that only accepts and allocates": {
                    Kind.BLOCK_RESPONSE,
                    Kind.ALLOCATION_INSTRUCTION,
                },
                "an asset manager that only affirms": {Kind.AFFIRMATION},
            }
        else:
            styles = {
                "a broker that confirms each fund": {Kind.CONFIRMATION},
                "a broker that only accepts the allocation": {Kind.ALLOCATION_RESPONSE},
            }
        for name, theirs in styles.items():
            self._take_steps(steps := {*kinds, *theirs})
            agrees = (result := self._find_result()) is not None and result.status is TradeStatus.MATCH_AGREED
            outcome = "agreed" if agrees else f"stays pending. {_advise(steps)}"
            self.played.styles.append(CaseResult(name, agrees, outcome))
        self._collect()

    def collect_rejection(self, client: str, contents: Sequence[bytes]) -> None:
        """Get a specimen of a rejection: a sample's own message names no counterparty of this run."""
        self._stage.run.receive(client, *(one for one in contents if len(one) <= _REJECTED_BYTES_MAX))
        self._collect()

    def _take_steps(self, steps: Collection[Kind]) -> None:
        trade, broker, investor = self._begin(self._market), Role.BROKER, Role.INVESTOR
        self._state(broker, has_amounts=Kind.CONFIRMATION in steps)
        allocates = Kind.ALLOCATION_INSTRUCTION in steps or Kind.INVESTOR_CALCULATION in steps
        if allocates:
            self._state(investor, has_amounts=Kind.INVESTOR_CALCULATION in steps)
        report, allocation = trade.name_message(broker), trade.name_message(investor)
        if Kind.BLOCK_RESPONSE in steps:
            self._send(investor, BlockResponse(**trade.build_head(investor, 2), answers=report, agreed=True))
        if Kind.ALLOCATION_RESPONSE in steps and allocates:
            self._send(
                broker, AllocationResponse(**trade.build_head(broker, 2), answers=allocation, agreed=True)
            )
        if Kind.AFFIRMATION in steps and Kind.CONFIRMATION in steps:
            self._send(investor, Affirmation(**trade.build_head(investor, 3), answers=report, affirmed=True))

    def _begin(self, market: CaseMarket, side: Side = Side.BUY) -> CaseTrade:
        broker, investor, today = self._firms[Role.BROKER], self._firms[Role.INVESTOR], self._stage.plan.today
        self._trade = CaseTrade(next(self._numbers), market, broker, investor, today, side, self._venue)
        self._earlier = set(self._stage.run.results)
        return self._trade

    def _state(self, role: Role, *, version: int = 1, units: int = 0, has_amounts: bool = True) -> None:
        messages = own = [*self._trade.build_side(self._own, self._trade.market.settlement, version, units)]
        if role is self._other:
            messages = [
                add_details(one, own, self._ssis)
                for one in self._trade.build_side(role, None, version, units)
            ]
        self._send(role, *(messages if has_amounts else messages[:1]))

    def _cancel(self, role: Role, version: int, attempt: int = 1) -> None:
        head = self._trade.build_head(role, version + attempt)
        self._send(role, Cancellation(**head, cancels=self._trade.name_message(role, version)))

    def _consent(self, role: Role, requester: Role, version: int, *, agreed: bool = True) -> None:
        request = self._trade.name_message(requester, version)
        self._send(
            role, ChangeResponse(**self._trade.build_head(role, version), answers=request, agreed=agreed)
        )

    def _send(self, role: Role, *messages: Message) -> None:
        self._stage.attribute(messages, self._origins if role is self._own else ())
        self._stage.send(self._firms[role], messages)

    def _find_result(self) -> Result | None:
        own = (one for name, one in self._stage.run.results.items() if name not in self._earlier)
        return max(own, key=lambda one: one.position, default=None)

    def _record(self, name: str, expected: TradeStatus, *, is_distinct: bool = False) -> None:
        """Judge the current trade. is_distinct: its instruction is checked, and is a specimen of its own."""
        self._stage.confirm_cancellations()
        result, answers = self._find_result(), self._collect(name if is_distinct else "")
        status = result.status if result else TradeStatus.UNKNOWN
        outcome = _OUTCOMES.get(status) or status.name.lower().replace("_", " ")
        holds = self._stage.list_holds(self._firms[self._own], result.trade) if result and is_distinct else ()
        if result and is_distinct:
            lei = self._firms[self._own]
            self.played.without_account += self._stage.list_funds_without_account(lei, result.trade)
        if reasons := "; ".join(dict.fromkeys(one.reason for one in holds)):
            outcome = f"the instruction is held: {reasons}"
        elif status is not expected:
            sent = (one for lei in self._firms.values() for one in self._stage.run.describe(lei).messages)
            names = tuple(self._trade.name_message(role)[:-1] for role in Role)
            problems = (each.text for one in sent if one.reference.startswith(names) for each in one.problems)
            outcome = "; ".join(dict.fromkeys((outcome, *problems)))
        self.played.cases.append(CaseResult(name, status is expected and not reasons, outcome, answers))

    def _rule_out(self, name: str, expected: TradeStatus) -> None:
        """Record a case that needs a change by file. A failure on the page too is still a failure."""
        self._record(name, expected)
        if (case := self.played.cases[-1]).passes:
            outcome = "the files have no key, so the firm has to use the page"
            self.played.cases[-1] = case._replace(passes=False, outcome=outcome, is_ruled_out=True)

    def _collect(self, case: str = "") -> tuple[str, ...]:
        """Keep the first message of each kind for each client, and return the kinds that have just come."""
        found = self._stage.take_deliveries()
        for one in found:
            if one.title != "new instruction":
                self.played.specimens.setdefault((one.client, one.title), one)
            elif case:
                self.played.specimens[one.client, case] = one._replace(title=f"instruction for {case}")
        return tuple(dict.fromkeys(one.title for one in found if not one.title.startswith("copy")))


def _advise(steps: Collection[Kind]) -> str:
    """Name the cure for two firms that take only these steps."""
    if Kind.CONFIRMATION in steps:
        return describe_cure(TouchCause.UNAFFIRMED).en
    if Kind.INVESTOR_CALCULATION in steps:
        return describe_cure(TouchCause.UNCONFIRMED).en
    if Kind.ALLOCATION_INSTRUCTION not in steps:
        return "Neither side names the funds: the broker has to confirm each."
    return "Neither side states amounts: both sign tariffs with confirm_by_calculation and auto_affirm."
