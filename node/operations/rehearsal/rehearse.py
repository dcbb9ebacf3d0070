"""Rehearse a firm: its samples under today's rules and under the proposed terms, and the go-live cases."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from canonical.message import Kind, Role
from canonical.rules import Rules
from node.consortium.setup.settings import ClientSettings
from node.core.rules.rounding_term import describe_loss
from node.core.rules.rule_cures import (
    RuleCure,
    apply_cure,
    describe_rule_cure,
    find_added_cure,
)
from node.onboarding.new_client.change_marks import describe_unknown_marks
from node.onboarding.new_client.client_files import ClientFiles
from node.onboarding.new_client.question_file import QuestionFile
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.rehearsal.assumptions import Assumptions
from node.operations.rehearsal.case_trades import CaseMarket, list_markets
from node.operations.rehearsal.cases import PlayedCases, play_cases
from node.operations.rehearsal.proposed_terms import TermsChoice, choose_terms
from node.operations.rehearsal.readiness import (
    FirmReport,
    Readiness,
    RelationshipResult,
    Specimen,
    join_examples,
)
from node.operations.rehearsal.sample_run import SampleRun
from node.operations.rehearsal.samples import GUESTS_ADVICE, Progress, Samples
from node.operations.rehearsal.stage import RehearsalStage
from node.operations.rehearsal.stand_in_accounts import describe_missing_accounts, list_funds_without_account
from node.pipeline.settlement.details.ssi_gaps import describe_gaps
from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.queue.relationship_items import list_missing_signatures
from node.reporting.breaks.touches.cures import RULE_CAUSES

MARKETS_MAX: Final = 50
_TERMS_MAY_END: Final = {*RULE_CAUSES, TouchCause.CHARGES, TouchCause.PRICE}


class _Runs(NamedTuple):
    """The samples under today's rules and under the proposed ones, and the go-live cases."""

    today: SampleRun
    cured: SampleRun
    played: PlayedCases
    markets: Sequence[CaseMarket]


def rehearse(plan: PlannedNode, client: str = "", progress: Progress = lambda *_: None) -> Readiness:
    """Rehearse in temporary stores. client: the draft whose instructions come first. Raises YakujoError."""
    assumed, samples = Assumptions(plan), Samples(plan)

    def run_samples(rules: Mapping[str, Rules], *further: ClientSettings) -> SampleRun:
        with plan.run([*assumed.clients, *further], assumed.build_network(rules)) as run:
            (found := SampleRun(assumed, RehearsalStage(plan, run), rules)).play(samples, progress, client)
        return found

    today = run_samples({})
    markets = list_markets(plan, today.stated)
    played = play_cases(assumed, markets[:MARKETS_MAX], samples, today)
    choices = {lei: choose_terms(assumed, today, lei) for lei in assumed.counterparties}
    terms = {lei: one.cure for lei, one in choices.items()}
    changed = {lei: rules for lei, cure in terms.items() if (rules := _apply(assumed, lei, cure))}
    causes = {one.cause for lei in changed for one in today.rank_causes(lei)}
    cured = run_samples(changed) if assumed.tariffs or causes & _TERMS_MAY_END else today
    report = _build_report(assumed, _Runs(today, cured, played, markets), choices, changed)
    found = (*report.missing_accounts, *_list_obstacles(assumed, today, cured, played), *report.unknown_marks)
    obstacles = [*dict.fromkeys((*(one.obstacle for one in choices.values() if one.obstacle), *found))]
    proposed = {lei: terms[lei] for lei in changed if lei in plan.firms}
    # What a further bank would need is outside the rate, since that bank is not activated.
    later = run_samples(changed, *assumed.waiting) if assumed.waiting else today
    return Readiness(
        *(
            report,
            proposed,
            obstacles,
            [*_check_relationships(plan)],
            today.instructions or later.instructions,
        ),
        rejected=today.rejected,
        accepted=sum(not one.is_rejected for trades in today.trades.values() for one in trades),
        own_instruction=_find_own_instruction(assumed, [*today.instructions, *later.instructions]),
        further=[*_list_further_needs(assumed, later, cured)] if assumed.waiting else [],
    )


def _build_report(
    assumed: Assumptions, runs: _Runs, choices: Mapping[str, TermsChoice], changed: Mapping[str, Rules]
) -> FirmReport:
    plan, firm, (today, cured, played, markets) = assumed.plan, assumed.plan.firm, runs
    funds = list_funds_without_account(assumed, cured, played.without_account)
    names = {lei: assumed.get_name(lei) for lei in choices} | (
        {"": "unknown counterparty"} if "" in today.trades else {}
    )
    days = [one.terms.trade_date for one in today.stated]
    gaps = describe_gaps(plan.list_ssis(firm.lei), plan.network.markets, firm.role, firm.bic)
    return FirmReport(
        *(firm.name, firm.lei, plan.settings.sp, plan.today),
        period=(min(days), max(days)) if days else None,
        relationships=[
            RelationshipResult(
                name,
                today.count(lei),
                today.rank_causes(lei),
                _describe_terms(assumed, lei, choices.get(lei, TermsChoice()), changed.get(lei)),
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
        unchecked=_list_unchecked(plan),
        has_tariff=bool(assumed.tariffs),
        missing_accounts=[describe_missing_accounts(firm.name, funds)] if funds else [],
        unknown_marks=[*_list_unknown_marks(plan)],
    )


def _find_own_instruction(assumed: Assumptions, written: Sequence[Specimen]) -> str:
    own = {
        one.name for one in (*assumed.clients, *assumed.waiting) if one.institution == assumed.plan.firm.lei
    }
    return next((one.text for one in written if one.client in own), "")


def _list_further_needs(assumed: Assumptions, later: SampleRun, cured: SampleRun) -> Iterator[str]:
    """Yield the obstacles that only the unconfirmed custodians would raise. later: the run with them."""
    for (lei, reason), funds in later.held.items():
        if (lei, reason) not in cured.held:
            yield f"{assumed.get_name(lei)} needs more for {join_examples(funds)}: {reason}"
    for lei, funds in later.without_account.items():
        if further := [one for one in funds if one not in cured.without_account[lei]]:
            yield describe_missing_accounts(assumed.get_name(lei), further)


def _apply(assumed: Assumptions, lei: str, cure: RuleCure) -> Rules | None:
    """Return a relationship's rules with its tariff and a cure; None if all that can apply is signed."""
    planned = assumed.get_planned_rules(lei)
    cured = apply_cure(planned, cure) or planned
    return cured if cured != assumed.rules.get(lei, Rules()) else None


def _describe_terms(assumed: Assumptions, lei: str, choice: TermsChoice, rules: Rules | None) -> list[str]:
    """Describe what the proposed rules add to the signed ones."""
    notes = [f"{choice.obstacle[:1].upper()}{choice.obstacle[1:]}."] if choice.obstacle else []
    if rules is None:
        return notes
    added = find_added_cure(assumed.rules.get(lei, Rules()), rules)
    texts: list[str] = [*describe_rule_cure(added), *describe_loss(rules, added.tolerances)]
    if lei in assumed.tariffs:
        texts.append("The firms sign the given rules, and any step that needs them, after the activation.")
    return [*texts, *filter(None, [choice.basis]), *notes]


def _list_unchecked(plan: PlannedNode) -> list[str]:
    """Name the counterparties of which the provider has no sample. A guest has no system to check."""
    sampled = {one.institution for one in plan.senders}
    return [
        one.name
        for one in plan.counterparties
        if one.lei not in sampled and not plan.current.guests.get(one.lei)
    ]


def _list_unknown_marks(plan: PlannedNode) -> Iterator[str]:
    for client in (one.name for one in plan.senders if one.institution == plan.firm.lei):
        questions = QuestionFile(ClientFiles(plan.folder, client).questions, plan.firm.lei)
        yield from describe_unknown_marks(client, questions)


def _list_obstacles(
    assumed: Assumptions, run: SampleRun, cured: SampleRun, played: PlayedCases
) -> Iterator[str]:
    plan = assumed.plan
    yield from (
        f"the draft {name} has errors, and takes no part: {text}" for name, text in plan.unusable.items()
    )
    yield from run.obstacles
    # A break that the terms end needs only the signatures that the firms give anyway.
    yield from (text for difference, text in run.breaks.items() if difference in cured.breaks)
    known, rules = {*run.obstacles}, "given rules" if assumed.tariffs else "proposed terms"
    further = (*cured.obstacles, *(text for one, text in cured.breaks.items() if one not in run.breaks))
    yield from (f"under the {rules}, {one}" for one in further if one not in known)
    for lei, funds in cured.without_account.items():
        if funds and lei != plan.firm.lei:
            yield describe_missing_accounts(assumed.get_name(lei), funds)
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
