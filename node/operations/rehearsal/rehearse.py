"""Rehearse a firm: its samples under today's rules and under the proposed terms, and the go-live cases."""

from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Final

from canonical.currencies import MINOR_UNITS
from canonical.message import Kind, Role
from canonical.rules import Rules
from node.consortium.network_state.market_rules import can_sign_tolerances
from node.core.rules.rule_cures import RoundingTolerance, RuleCure, apply_cure, merge_tolerances
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.rehearsal.assumptions import Assumptions
from node.operations.rehearsal.case_trades import CaseMarket, find_ssi_currency, list_markets
from node.operations.rehearsal.cases import PlayedCases, play_cases
from node.operations.rehearsal.readiness import FirmReport, Readiness, RelationshipResult, join_examples
from node.operations.rehearsal.sample_run import SampleRun
from node.operations.rehearsal.samples import GUESTS_ADVICE, Progress, Samples
from node.operations.rehearsal.stage import RehearsalStage
from node.pipeline.settlement.ssi_gaps import describe_gaps
from node.reporting.breaks.cures import CURES, CureKind
from node.reporting.breaks.relationship_items import list_missing_signatures
from node.reporting.breaks.rounding import find_rounding
from node.reporting.breaks.touch_causes import TouchCause

MARKETS_MAX: Final = 50


def rehearse(plan: PlannedNode, client: str = "", progress: Progress = lambda *_: None) -> Readiness:
    """Rehearse in temporary stores. client: the draft whose instructions come first. Raises YakujoError."""
    firm, assumed, samples = plan.firm, Assumptions(plan), Samples(plan)

    def run_samples(rules: Mapping[str, Rules]) -> SampleRun:
        with plan.run(assumed.clients, assumed.build_network(rules)) as run:
            (found := SampleRun(assumed, RehearsalStage(plan, run), rules)).play(samples, progress, client)
        return found

    today = run_samples({})
    markets = list_markets(plan, today.stated)
    played = play_cases(assumed, markets[:MARKETS_MAX], samples, today)
    cents = [_move(one, market.currency) for market in markets for one in played.rounding]
    terms = {lei: _propose_terms(assumed, today, lei, cents) for lei in assumed.counterparties}
    changed = {lei: rules for lei, cure in terms.items() if (rules := _apply(assumed, lei, cure))}
    curable = {CURES[one.cause] for lei in changed for one in today.rank_causes(lei)}
    cured = run_samples(changed) if curable & {CureKind.TOLERANCE, CureKind.AGREEING_RULE} else today
    names = {lei: assumed.get_name(lei) for lei in terms} | (
        {"": "unknown counterparty"} if "" in today.trades else {}
    )
    days = [one.terms.trade_date for one in today.stated]
    gaps = describe_gaps(plan.list_ssis(firm.lei), plan.network.markets, firm.role, firm.bic)
    report = FirmReport(
        *(firm.name, firm.lei, plan.settings.sp, plan.today),
        period=(min(days), max(days)) if days else None,
        relationships=[
            RelationshipResult(
                name,
                today.count(lei),
                today.rank_causes(lei),
                terms[lei] if lei in changed else RuleCure(),
                cured.count(lei),
            )
            for lei, name in names.items()
        ],
        styles=played.styles,
        cases=played.cases,
        specimens=[*played.specimens.values()],
        ssi_gaps=[english for english, _ in gaps],
        made_up=[*_list_made_up(assumed, today), *assumed.notes],
        unknown=[*_list_unknown(plan, today, markets), *_list_unseen_acceptances(assumed, today, changed)],
    )
    obstacles = [*dict.fromkeys(_list_obstacles(plan, today, played))]
    proposed = {lei: terms[lei] for lei in changed if lei in plan.firms}
    return Readiness(
        report, proposed, obstacles, [*_check_relationships(plan)], today.instructions, today.rejected
    )


def _move(tolerance: RoundingTolerance, currency: str) -> RoundingTolerance:
    """Return a tolerance of one minor unit in another currency."""
    return tolerance._replace(currency=currency, limit=Decimal(1).scaleb(-MINOR_UNITS[currency]))


def _propose_terms(
    assumed: Assumptions, run: SampleRun, lei: str, cents: Sequence[RoundingTolerance]
) -> RuleCure:
    """Propose the cures for a relationship's causes. cents: for a rounding that the samples need not have."""
    firm, trades = assumed.plan.firm, run.trades.get(lei, ())
    causes = {cause for one in trades for cause in one.causes}
    investor = run.kinds[firm.lei if firm.role is Role.INVESTOR else lei, lei]
    has_tariff, agreeing = assumed.rules.get(lei, Rules()).commission is not None, list[str]()
    if TouchCause.UNCONFIRMED in causes:
        # A signed tariff still checks the asset manager's amounts, which an acceptance does not.
        if has_tariff:
            agreeing.append("confirm_by_calculation")
        # An acceptance confirms only amounts that the asset manager states. Without its sample, it may.
        elif Kind.INVESTOR_CALCULATION in investor or not investor:
            agreeing.append("confirm_by_acceptance")
    # Without a tariff, nothing could check the broker's amounts in the asset manager's stead.
    if TouchCause.UNAFFIRMED in causes and has_tariff:
        agreeing.append("auto_affirm")
    # Only a diagnosed rounding between two real messages gets a tolerance of its size.
    rounded = (one.result for one in trades if one.result and TouchCause.ROUNDING in one.causes)
    cures = (one for one in map(find_rounding, rounded) if can_sign_tolerances(assumed.plan.current, one))
    tolerances = [each for one in cures for each in one]
    # Two firms that both calculate will round apart one day. A guest signs no terms.
    is_compared = TouchCause.UNCONFIRMED not in causes and (
        Kind.INVESTOR_CALCULATION in investor or not investor
    )
    if is_compared and lei in assumed.plan.firms and not assumed.plan.current.guests.get(lei):
        shared = {*map(find_ssi_currency, assumed.plan.list_ssis(lei))}
        tolerances += (one for one in cents if not shared or one.currency in shared)
    return RuleCure(merge_tolerances(tolerances), tuple(agreeing))


def _apply(assumed: Assumptions, lei: str, cure: RuleCure) -> Rules | None:
    """Return a relationship's rules with a cure; None if they have it already, or conflict with it."""
    rules = assumed.rules.get(lei, Rules())
    cured = apply_cure(rules, cure)
    return cured if cured != rules else None


def _list_obstacles(plan: PlannedNode, run: SampleRun, played: PlayedCases) -> Iterator[str]:
    yield from (
        f"the draft {name} has errors, and takes no part: {text}" for name, text in plan.unusable.items()
    )
    yield from run.obstacles
    yield from (
        f"made-up case, {one.name}: {one.outcome}"
        for one in played.cases
        if not one.passes and not one.is_ruled_out
    )


def _list_made_up(assumed: Assumptions, run: SampleRun) -> Iterator[str]:
    if names := join_examples(map(assumed.get_name, sorted(run.mirrored))):
        yield f"where no sample has a message of {names}, a matching one is made up"
    if names := join_examples(map(assumed.get_name, sorted(run.mirrored & assumed.unseen))):
        yield f"the settlement details of {names}, which this provider does not have"


def _list_unknown(plan: PlannedNode, run: SampleRun, markets: Sequence[CaseMarket]) -> Iterator[str]:
    trades = (one for each in run.trades.values() for one in each)
    if names := join_examples(one.reference for one in trades if one.verdict == "unknown"):
        yield f"the trades {names}: the samples have too little of them for made-up messages to agree"
    if names := join_examples(run.orphans):
        yield f"the messages {names}: they answer or change a message that no sample has"
    if not any(
        one.instructions and one.institution == plan.firm.lei
        for one in (*plan.settings.clients, *plan.drafts)
    ):
        yield f"the custodian's own requirements: {plan.firm.name} instructs nobody until one is added"
    related = {lei for pair in plan.current.now.first_rules if plan.firm.lei in pair for lei in pair}
    if names := join_examples(plan.firms[lei].name for lei in sorted(plan.remote - related)):
        yield f"whether {names} signs the relationship: this provider has no request for that"
    if not markets:
        yield "the go-live cases: they need an SSI for a market, or a trade that is accepted"
    if names := join_examples(one.name for one in markets[MARKETS_MAX:]):
        yield f"the markets {names}: only {MARKETS_MAX} are tried"


def _list_unseen_acceptances(
    assumed: Assumptions, run: SampleRun, proposed: Mapping[str, Rules]
) -> Iterator[str]:
    firm, brokers = assumed.plan.firm, list[str]()
    for lei, rules in {**assumed.rules, **proposed}.items():
        broker = firm.lei if firm.role is Role.BROKER else lei
        shown = run.kinds[broker, lei] | run.kinds[broker, ""]
        if rules.agreeing.confirm_by_acceptance and Kind.ALLOCATION_RESPONSE not in shown:
            brokers.append(assumed.get_name(broker))
    if names := join_examples(brokers):
        yield f"whether {names} accepts allocations, as confirm_by_acceptance needs: no sample shows it"


def _check_relationships(plan: PlannedNode) -> Iterator[str]:
    """Report the signatures that no signing request asks for. Another provider's cannot be seen."""
    own = plan.firm
    if not (plan.counterparties or plan.is_sponsor):
        yield f"{own.name} has no counterparty: give --counterparty LEI to its first client. {GUESTS_ADVICE}"
    signing = {(one.firm.lei, lei) for one in plan.requests for lei in one.counterparties}
    signing |= {(one.other, one.signer) for one in list_missing_signatures(plan.current)}
    related = {frozenset(pair) for pair in plan.current.now.first_rules}
    for other in (one for one in plan.counterparties if {own.lei, one.lei} not in related):
        for signer, partner in ((own, other), (other, own)):
            if (signer.lei, partner.lei) not in signing and signer.lei not in plan.remote:
                remedy = (
                    "once the other firm is active, its queue has the request and the two commands"
                    if signer.identity_key
                    else f"draft its first client again with --replace and --counterparty {partner.lei}"
                )
                yield f"{signer.name} must also sign the relationship with {partner.name}: {remedy}"
