"""Run the drafted clients' samples through to a settlement instruction, and list what is in the way."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import Final

from adapters.errors import YakujoError
from canonical.identifiers import Party
from canonical.message import Confirmation, ExecutionNotice, Kind, Role
from canonical.problems import Problem, Rule
from canonical.result import BlockState, FundState, Result, TradeStatus, parting
from canonical.settlement.participants import find_custodian, is_bic
from node.consortium.securities.record import stem_name
from node.consortium.setup.settings import ClientSettings
from node.onboarding.fix_tools.log_analysis import list_sent_messages
from node.onboarding.new_client.client_files import ClientFiles
from node.onboarding.new_client.drafts import draft_custodian, is_fix_log
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.sample_gaps import describe_gaps
from node.operations.enrolment.stand_in import (
    TradeMessage,
    build_missing_messages,
    group_open_trades,
    list_current_results,
)
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.settlement.fund_status import describe_finding, list_settlement_statuses
from node.pipeline.settlement.ssi_enrichment import list_disputes
from node.reporting.breaks.relationship_items import list_missing_signatures

_BROKEN: Final = (TradeStatus.MISMATCHED, TradeStatus.DISQUALIFIED)
_BLOCKS: Final = (Kind.EXECUTION_NOTICE, Kind.ALLOCATION_INSTRUCTION)
_ACKS: Final = ("P", "AT", "AR")  # in a FIX log, they answer messages that the run has not sent
_AFFIRMATION: Final = "AU"
_EXAMPLES_MAX: Final = 5
_CODE_LETTERS_MIN: Final = 4  # of a code that is taken for the beginning of a firm's name
_GUESTS: Final = (
    "For counterparties that will not join, list the firm under [guests] sponsors in node.toml, and restart"
    " the node"
)
_REMEDIES: Final = {
    Rule.UNKNOWN_PARTY: "Give that client --counterparty CODE=LEI for its own code, or the firm its --bic."
    f" {_GUESTS}",
    Rule.UNKNOWN_ACCOUNT: "Add it to a new asset manager's --funds, or on the page under Settings, Funds",
    Rule.UNKNOWN_INSTRUMENT: "Import a list that has it, with --securities or `yakujo data securities"
    " import`",
}


@dataclass(slots=True)
class SampleReport:
    """The result of a run. notes: what it had to assume. instructions: each with its custodian's name."""

    agreed: int = 0
    notes: list[str] = field(default_factory=list[str])
    obstacles: list[str] = field(default_factory=list[str])
    instructions: list[tuple[str, bytes]] = field(default_factory=list[tuple[str, bytes]])


def run_samples(plan: PlannedNode, only: str = "") -> SampleReport:
    """Run the samples of a firm and its counterparties in a temporary store.

    only: one of the firm's drafts; no trade is then agreed without its sample.
    """
    try:
        return _run_samples(plan, only)
    except YakujoError as error:
        return SampleReport(obstacles=[f"the samples cannot be run: {error}"])


def _run_samples(plan: PlannedNode, only: str) -> SampleReport:
    report = SampleReport(obstacles=list(_check_relationships(plan)))
    report.notes += (f"the draft {name} has errors, and takes no part" for name in plan.unusable)
    report.notes += (
        f"{lei} is not added yet: its `yakujo client add` completes this run" for lei in plan.absent
    )
    active = [one for one in plan.settings.clients if one.instructions and one.institution in plan.firms]
    clients = [*active, *plan.drafts]
    with plan.run([*clients, *_assume_custodians(plan, clients, report)]) as run:
        drafts = (one for one in plan.drafts if one.blotter is None)
        senders = [one for one in drafts if only in ("", one.name) or one.institution != plan.firm.lei]
        for client in senders:
            _send_sample(plan, run, client)
        report.obstacles += _list_rejections(plan, run)
        for client in senders:
            _send_affirmations(plan, run, client)
        _finish_trades(plan, run, report, only)
        report.notes += (
            f"another provider has the SSIs of {plan.firms[lei].name}, so they are missing in this run"
            for lei in sorted(plan.remote - {*plan.absent})
        )
        report.instructions = [one for lei in plan.firms for one in run.list_written(lei)]
    return report


def _finish_trades(plan: PlannedNode, run: DryRun, report: SampleReport, only: str) -> None:
    """Report the samples' breaks, make up what the other trades lack, and report the holds."""
    broken = [one for one in list_current_results(run).values() if one.status in _BROKEN]
    report.obstacles += map(_describe_break, broken)
    trades, real = group_open_trades(run), {one.source for one in run.submissions}
    report.obstacles += _list_unpaired(trades)
    trades = [one for one in trades if not only or plan.firm.role in map(_get_sender, one)]
    gaps, agreed = describe_gaps(plan, run), _count_agreed(run)
    report.obstacles += gaps.values()
    report.notes += dict.fromkeys(
        note for lei, note in _complete_trades(plan, run, trades) if lei not in gaps
    )
    report.agreed = _count_agreed(run)
    if report.agreed > agreed:
        report.notes.append(f"without made-up messages, the samples agree {agreed} of these trades")
    results = list_current_results(run).values()
    unfinished = (one for one in results if one.status in (*_BROKEN, TradeStatus.PENDING))
    report.notes += islice((_describe_break(one) for one in unfinished if one not in broken), _EXAMPLES_MAX)
    report.obstacles += _list_holds(plan, run, real)


def _count_agreed(run: DryRun) -> int:
    return sum(one.status is TradeStatus.MATCH_AGREED for one in run.results.values())


def infer_counterparty_codes(plan: PlannedNode, name: str, named: Sequence[str]) -> dict[str, str]:
    """Return LEIs for a sample's unknown codes: by the firm's name, or as the only one that is `named`.

    A single code in the sender's own role is the sender's.
    """
    [client] = (one for one in plan.drafts if one.name == name)
    with plan.run([client]) as run:
        _send_sample(plan, run, client)
        messages = run.describe(client.institution).messages
    problems = [[*filter(_is_unknown_code, message.problems)] for message in messages]
    own = {one.value for each in problems for one in each if one.path.startswith(plan.firm.role.value)}
    unknown = [{one.value for one in each} - own for each in problems]
    codes = sorted(set[str]().union(*unknown))
    found = {code: plan.firm.lei for code in own if len(own) == 1 and code not in client.counterparties}
    sample = ClientFiles(plan.folder, name).sample
    is_dedicated = is_fix_log(sample) and list_sent_messages(sample, client)[0].other in client.counterparties
    if plan.is_sponsor and not is_dedicated:  # the code may be a new guest's
        return found
    if len(codes) == len(named) == 1 and (is_dedicated or (all(unknown) and not client.counterparties)):
        return found | {codes[0]: named[0]}
    for code in codes:
        start = stem_name(code)
        firms = [one for one in plan.counterparties if any(stem_name(n).startswith(start) for n in one.names)]
        if len(firms) == 1 and len(start) >= _CODE_LETTERS_MIN:
            found[code] = firms[0].lei
    return found


def _is_unknown_code(problem: Problem) -> bool:
    return problem.rule is Rule.UNKNOWN_PARTY and "local" in problem.path


def _check_relationships(plan: PlannedNode) -> Iterator[str]:
    """Report the signatures that no signing request asks for."""
    own = plan.firm
    if not (plan.counterparties or plan.is_sponsor):
        yield f"{own.name} has no counterparty: give --counterparty LEI to its first client. {_GUESTS}"
    signing = {(one.firm.lei, lei) for one in plan.requests for lei in one.counterparties}
    signing |= {(one.other, one.signer) for one in list_missing_signatures(plan.current)}
    related = {frozenset(pair) for pair in plan.current.now.first_rules}
    for other in (one for one in plan.counterparties if {own.lei, one.lei} not in related):
        for signer, partner in ((own, other), (other, own)):
            if (signer.lei, partner.lei) not in signing and signer.lei not in plan.absent:
                remedy = (
                    "once the other firm is active, its queue has the request and the two commands"
                    if signer.identity_key
                    else f"draft its first client again with --replace and --counterparty {partner.lei}"
                )
                yield f"{signer.name} must also sign the relationship with {partner.name}: {remedy}"


def _assume_custodians(
    plan: PlannedNode, clients: Sequence[ClientSettings], report: SampleReport
) -> Iterator[ClientSettings]:
    """Yield a custodian for each asset manager that has none yet, if its SSIs all name one bank."""
    instructing = {one.institution for one in clients if one.instructions}
    for lei, firm in plan.firms.items():
        if firm.role is Role.INVESTOR and lei not in {*instructing, *plan.remote}:
            report.notes.append(f"{firm.name} instructs nobody until you add a client with --custodian BIC")
            banks = [*{find_custodian(one.own) or "" for one in plan.list_ssis(lei)}]
            if plan.settings.provider_bic and len(banks) == 1 and is_bic(banks[0]):
                draft = draft_custodian(f"assumed-custodian-of-{lei}", lei, banks)
                yield ClientSettings.model_validate(draft.settings)


def _send_sample(plan: PlannedNode, run: DryRun, client: ClientSettings) -> None:
    for raw in read_statements(plan, client):
        run.receive(client.name, raw)


def read_statements(plan: PlannedNode, client: ClientSettings) -> list[bytes]:
    """Return a draft's sample without the FIX messages that answer the counterparty's."""
    return plan.read_sample(client, lambda kind: kind not in (*_ACKS, _AFFIRMATION))


def _send_affirmations(plan: PlannedNode, run: DryRun, client: ClientSettings) -> None:
    """Send a FIX log's affirmations. Those of confirmations that no sample has are rejected, to no effect."""
    for raw in plan.read_sample(client, lambda kind: kind == _AFFIRMATION):
        run.receive(client.name, raw)


def _list_rejections(plan: PlannedNode, run: DryRun) -> Iterator[str]:
    """Describe each cause of rejections once. An absent firm's BIC and funds cannot be known yet.

    A counterparty's trades with third firms belong to the runs of those firms.
    """
    for lei, firm in plan.firms.items():
        causes = defaultdict[tuple[Rule, str], list[Problem]](list)
        rejections = [message.problems for message in run.describe(lei).messages]
        if plan.is_sponsor and firm is plan.firm:
            rejections = [_without_new_guest(firm.role, each) for each in rejections]
        for problem in (one for each in rejections if not _is_of_third_firm(plan, lei, each) for one in each):
            is_of_other = problem.rule is Rule.UNKNOWN_PARTY or (
                problem.rule is Rule.UNKNOWN_ACCOUNT and firm.role is Role.BROKER
            )
            is_unrelated = firm is not plan.firm and problem.rule is Rule.NOT_ALLOWED
            if not ((plan.absent and is_of_other) or is_unrelated):
                causes[problem.rule, problem.text].append(problem)
        for (rule, text), problems in causes.items():
            place = f"{problems[0].field} {_join([one.value for one in problems])}".strip()
            remedy = f". {_REMEDIES[rule]}" if rule in _REMEDIES else ""
            if rule is Rule.REQUIRED and problems[0].path == "block.price.currency":
                remedy = ". Or set the default `currency` in its mapping, such as GBX for prices in pence"
            yield f"the sample of {firm.name} is rejected at {place}: {text.rstrip('.')}{remedy}"


def _without_new_guest(role: Role, problems: tuple[Problem, ...]) -> tuple[Problem, ...]:
    """Leave out a message's unknown counterparty and its funds, which the guest import adds."""
    unknown = [
        one
        for one in problems
        if one.rule is Rule.UNKNOWN_PARTY
        and one.path.endswith((*Party.model_fields,))
        and not one.path.startswith(role.value)
    ]
    if unknown and role is Role.BROKER:
        unknown += (one for one in problems if one.rule is Rule.UNKNOWN_ACCOUNT)
    return tuple(one for one in problems if one not in unknown)


def _is_of_third_firm(plan: PlannedNode, sender: str, problems: Sequence[Problem]) -> bool:
    return sender != plan.firm.lei and any(
        (one.rule is Rule.NOT_ALLOWED and one.path == Role.BROKER.value)  # the two have no relationship here
        or (one.rule is Rule.UNKNOWN_PARTY and plan.may_be_third_firm(sender, one.value))
        for one in problems
    )


def _list_unpaired(trades: Sequence[Sequence[TradeMessage]]) -> Iterator[str]:
    """Report a security and day for which each side's sample has a trade that finds no counterpart."""
    lone = defaultdict[tuple[object, ...], dict[Role, str]](dict)
    for first, *rest in trades:
        if len(sides := {_get_sender(one) for one in (first, *rest)}) == 1:
            key = (first.broker.lei, first.investor.lei, first.terms.instrument.isin, first.terms.trade_date)
            lone[key][sides.pop()] = first.reference
    for references in (one.values() for one in lone.values() if len(one) > 1):
        yield (
            f"the trades {' and '.join(references)} are not paired: if they are one trade, compare their "
            "sides, order numbers and block references with `yakujo map try`"
        )


def _get_sender(message: TradeMessage) -> Role:
    return Role.BROKER if isinstance(message, ExecutionNotice | Confirmation) else Role.INVESTOR


def _complete_trades(
    plan: PlannedNode, run: DryRun, trades: Sequence[Sequence[TradeMessage]]
) -> Iterator[tuple[str, str]]:
    """Send what the open trades lack, and yield LEI and note for each firm whose messages are made up."""
    for stated in trades:
        broker, investor = stated[0].broker.lei or "", stated[0].investor.lei or ""
        for role, messages in build_missing_messages(stated, plan.find_fund(investor)).items():
            firm = plan.firms[broker if role is Role.BROKER else investor]
            run.receive(staff_name(firm.lei), encode_staff_messages(messages))
            kinds = " and ".join(one.kind.value.replace("_", " ") for one in messages)
            yield firm.lei, f"where no sample has the {kinds} of {firm.name}, a matching one is made up"


def _describe_break(result: Result) -> str:
    parts: tuple[BlockState | FundState, ...] = (result.block, *result.funds)
    trade = _join([one.reference for part in parts for one in part.sources])
    differences = [
        f"{one.field} is {one.broker or 'missing'} for the broker "
        f"and {one.investor or 'missing'} for the asset manager"
        for part in parts
        for one in parting(part.differences)
    ]
    cause = _join(differences) or f"it stays {result.status.name.lower().replace('_', ' ')}"
    return f"the trade {trade} is not agreed: {cause}. Compare the samples with `yakujo map try`"


def _list_holds(plan: PlannedNode, run: DryRun, real: Collection[str]) -> Iterator[str]:
    """Describe why instructions are held. real: the sources of the messages that are not made up."""
    is_held = False
    for lei, firm in plan.firms.items():
        funds = defaultdict[str, list[str]](list)
        unfounded = tuple(_list_made_up_duplicates(run, lei, real))
        for one in run.describe(lei).instructions:
            for english in (text for text, _ in one.reasons if not text.startswith(unfounded)):
                funds[english].append(one.fund)
                is_held = True
        yield from (
            f"the instruction of {firm.name} for {_join(codes)} is held: {why}"
            for why, codes in funds.items()
        )
        yield from islice(dict.fromkeys(_describe_disputes(run, lei, firm.name)), _EXAMPLES_MAX)
    for lei, firm in plan.firms.items():
        if is_held and lei not in plan.remote and not plan.list_ssis(lei):
            yield f"{firm.name} has no SSIs: give --ssis to a new firm, or import them on the page"


def _list_made_up_duplicates(run: DryRun, lei: str, real: Collection[str]) -> Iterator[str]:
    """Word the duplicate holds of trades with a made-up block: the real one may tell the trades apart."""
    for trade, result in run.results.items():
        if any(one.kind in _BLOCKS and one.raw not in real for one in result.block.sources):
            holds = (one.hold for one in list_settlement_statuses(run.connection, lei, trade) if one.hold)
            for finding in (one for hold in holds for one in hold.list_findings()):
                if finding.text_code == "release_possible_duplicate":
                    (english, _), _ = describe_finding(finding)
                    yield english


def _describe_disputes(run: DryRun, lei: str, name: str) -> Iterator[str]:
    """Describe each settlement detail that a firm and its counterparty state differently."""
    for trade in run.results:
        for status in list_settlement_statuses(run.connection, lei, trade):
            for detail, own, claimed in list_disputes(run.connection, status.reference):
                why = f"the {detail.replace('_', ' ')} is {own} for {name} and {claimed} for its counterparty"
                yield f"{why}: correct the wrong sample or SSI, with --replace and --ssis or on the page"


def _join(texts: Sequence[str]) -> str:
    found = list(dict.fromkeys(filter(None, texts)))
    more = len(found) - _EXAMPLES_MAX
    return ", ".join(found[:_EXAMPLES_MAX]) + (f" and {more} more" if more > 0 else "")
