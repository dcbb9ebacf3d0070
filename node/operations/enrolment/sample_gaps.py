"""Find the firms whose samples never take the step that agrees a trade's amounts."""

import hashlib
from collections.abc import Iterator
from typing import Final, NamedTuple

from canonical.message import Kind, Role
from node.consortium.network.network_file import Institution
from node.operations.enrolment.planned_node import PlannedNode
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.message_parser import MessageParser, decode_with_sources
from node.pipeline.preview.dry_run import DryRun


class AgreeingStep(NamedTuple):
    """One side's agreement to amounts. block: the message before it. rules: those that replace it."""

    block: Kind
    kinds: tuple[Kind, ...]
    rules: tuple[str, ...]
    consequence: str
    remedy: str


_STEPS: Final = {
    Role.BROKER: AgreeingStep(
        Kind.EXECUTION_NOTICE,
        (Kind.CONFIRMATION, Kind.CALCULATION_REQUEST),
        ("confirm_by_calculation", "confirm_by_acceptance"),
        "has execution reports but no confirmation: its trades stay pending, also after it accepts the"
        " allocation (35=P with 87=0), until it confirms each fund",
        "tariffs with `confirm_by_calculation`, or the rule `confirm_by_acceptance`",
    ),
    Role.INVESTOR: AgreeingStep(
        Kind.ALLOCATION_INSTRUCTION,
        (Kind.INVESTOR_CALCULATION, Kind.AFFIRMATION, Kind.CALCULATION_REQUEST),
        ("auto_affirm",),
        "has allocations but neither amounts nor affirmations: its trades stay pending until it states or"
        " affirms each fund's amounts",
        "tariffs with `auto_affirm`",
    ),
}


def describe_gaps(plan: PlannedNode, run: DryRun) -> dict[str, str]:
    """Return the consequence and the remedies for each such firm, by LEI.

    Only an accepted block counts: a table's rejected row does not show whether it has amounts.
    """
    sent = {(one.sender, message.kind) for one in run.submissions for message in one.messages}
    found = dict[str, str]()
    for lei, firm in plan.firms.items():
        step = _STEPS[firm.role]
        automatic = [any(getattr(one.agreeing, name) for name in step.rules) for one in plan.list_rules(lei)]
        is_due = (lei, step.block) in sent and not (automatic and all(automatic))
        if is_due and not any(kind in step.kinds for kind in _list_kinds(plan, run.parser, firm)):
            found[lei] = (
                f"the sample of {firm.name} {step.consequence}, by a link or on the page, or both firms sign"
                f" {step.remedy}. The dry run makes up the missing messages"
            )
    return found


def _list_kinds(plan: PlannedNode, parser: MessageParser, firm: Institution) -> Iterator[Kind]:
    """Yield the kinds of all messages in a firm's samples, also of those that the run skips or rejects."""
    for draft in (one for one in plan.drafts if one.institution == firm.lei and one.blotter is None):
        client = build_client(draft, parser.directory.network, plan.settings.provider_bic)
        for raw in plan.read_sample(draft):
            for decoded, source in decode_with_sources(client, hashlib.sha256(raw).hexdigest(), raw, parser):
                if (decoded.fields or not decoded.problems) and (
                    name := client.mapping_name(decoded.message)
                ):
                    yield from client.read(name, (decoded,), client.given(None, source)).kinds
