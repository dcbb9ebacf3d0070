"""Send the drafts' samples through a dry run, and sort out the rejections that the node would repeat."""

import hashlib
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from adapters.mapping.mapping import MappingResult
from canonical.identifiers import Party
from canonical.message import Kind, Role
from canonical.problems import Problem, Rule
from node.core.store.store import fetch_all
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.sample_codes import FIX_ANSWERS, read_statements
from node.operations.rehearsal.readiness import join_examples
from node.operations.rehearsal.stage import BATCH
from node.operations.rehearsal.trade_names import TradeNames, name_rejected
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.message_parser import decode_with_sources
from node.pipeline.clients.rejection_log import load_problems
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.terms.code_lookup import try_validate

Progress = Callable[[int, int], None]
"""Takes the steps that are done, and their total."""

GUESTS_ADVICE: Final = (
    "For counterparties that will not join, list the firm under [guests] sponsors in node.toml, and restart"
    " the node"
)
_REMEDIES: Final = {
    Rule.UNKNOWN_PARTY: "Give that client --counterparty CODE=LEI for its own code, or the firm its --bic."
    f" {GUESTS_ADVICE}",
    Rule.UNKNOWN_ACCOUNT: "If it is a broker's own number, it needs an alias: hand over its list of them."
    " Add a new fund to the asset manager's --funds, or on the page under Settings, Funds",
    Rule.UNKNOWN_INSTRUMENT: "Import a list that has it, with --securities or `yakujo data securities"
    " import`",
}
_ANSWERS: Final = {Kind.BLOCK_RESPONSE, Kind.ALLOCATION_RESPONSE, Kind.AFFIRMATION, Kind.CHANGE_RESPONSE}
_REJECTED: Final = "SELECT client, source, reference, problems, codes FROM refused ORDER BY rowid"


class SampleRejection(NamedTuple):
    """A rejected message of a sample. sender, counterparty: LEIs. What cannot be read is empty."""

    sender: str
    reference: str
    kinds: tuple[Kind, ...]
    problems: tuple[Problem, ...]
    names: TradeNames = TradeNames()
    counterparty: str = ""

    @property
    def is_orphan(self) -> bool:
        """Whether it answers or changes a message that no sample has, which the running node would have."""
        if self.kinds and _ANSWERS.issuperset(self.kinds):
            lacking = (Rule.UNKNOWN_REFERENCE, Rule.REQUIRED, Rule.NOT_ALLOWED, Rule.UNKNOWN_PARTY)
            return all(one.rule in lacking for one in self.problems)  # it may take its parties from that one
        return any(one.rule is Rule.UNKNOWN_REFERENCE for one in self.problems)


class Samples:
    """The samples of a firm and of its drafted counterparties. statements: by client, without FIX answers."""

    def __init__(self, plan: PlannedNode) -> None:
        # An asset manager's file may affirm the broker's confirmations, so the brokers' go first.
        senders = sorted(plan.senders, key=lambda one: plan.firms[one.institution].role is Role.INVESTOR)
        self._plan, self._clients = plan, {one.name: one for one in senders}
        self.statements = {one.name: read_statements(plan, one) for one in senders}
        self._answers = {one.name: plan.read_sample(one, FIX_ANSWERS.__contains__) for one in senders}

    def send(self, run: DryRun, progress: Progress) -> list[SampleRejection]:
        """Send all samples, and return the rejections. A counterparty's with third firms are left out."""
        parts, done = [*self.statements.items(), *self._answers.items()], 0
        for name, contents in parts:
            # A table is read against the trades so far, so files arrive one by one.
            size = BATCH if contents and contents[0].startswith(b"8=FIX") else 1
            for at in range(0, len(contents), size):
                progress(done + at, sum(len(each) for _, each in parts))
                run.receive(name, *contents[at : at + size])
            run.assemble_parts()
            done += len(contents)
        rejected = defaultdict[str, dict[str, SampleRejection]](dict)
        for name, source, reference, *texts in fetch_all(run.connection, _REJECTED):
            one = SampleRejection(self._clients[name].institution, reference, (), load_problems(*texts))
            if not _is_of_third_firm(self._plan, one.sender, one.problems):
                rejected[name][source] = one
        return [one for name, each in rejected.items() for one in self._add_kinds(run, name, each)]

    def _add_kinds(
        self, run: DryRun, name: str, rejected: dict[str, SampleRejection]
    ) -> Iterable[SampleRejection]:
        """Read a client's rejected messages again for their kinds and names. rejected: by source."""
        client = build_client(
            self._clients[name], run.parser.directory.network, self._plan.settings.provider_bic
        )
        for raw in (*self.statements[name], *self._answers[name]):
            for decoded, source in decode_with_sources(
                client, hashlib.sha256(raw).hexdigest(), raw, run.parser
            ):
                is_wanted = source in rejected and (decoded.fields or not decoded.problems)
                if is_wanted and (mapping := client.mapping_name(decoded.message)):
                    read = client.read(mapping, (decoded,), client.given(None, source))
                    rejected[source] = rejected[source]._replace(
                        kinds=read.kinds,
                        names=name_rejected(read),
                        counterparty=self._find_counterparty(run, name, read),
                    )
        return rejected.values()

    def _find_counterparty(self, run: DryRun, client: str, read: MappingResult) -> str:
        sender = self._plan.firms[self._clients[client].institution]
        other = "investor" if sender.role is Role.BROKER else "broker"
        party = (
            getattr(read.messages[0], other)
            if read.messages
            else try_validate(Party, read.document.get(other))
        )
        firm = run.parser.directory.for_firm(sender.lei).institution(party) if party else None
        return firm.lei if firm else ""


def describe_rejections(messages: Iterable[SampleRejection], *, has_remedy: bool) -> Iterator[str]:
    """Describe each problem once. has_remedy: add what the provider can do."""
    causes = defaultdict[tuple[Rule, str], list[Problem]](list)
    for problem in (one for message in messages for one in message.problems):
        causes[problem.rule, problem.text].append(problem)
    for (rule, text), problems in causes.items():
        place = f"{problems[0].field} {join_examples(one.value for one in problems)}".strip()
        remedy = f". {_REMEDIES[rule]}" if rule in _REMEDIES else ""
        if rule is Rule.REQUIRED and problems[0].path == "block.price.currency":
            remedy = ". Or set the default `currency` in its mapping, such as GBX for prices in pence"
        yield f"rejected at {place}: {text.rstrip('.')}{remedy if has_remedy else ''}"


def _is_of_third_firm(plan: PlannedNode, sender: str, problems: Sequence[Problem]) -> bool:
    return sender != plan.firm.lei and any(
        one.rule is Rule.NOT_ALLOWED  # the two have no relationship here
        or (one.rule is Rule.UNKNOWN_PARTY and plan.may_be_third_firm(sender, one.value))
        for one in problems
    )
