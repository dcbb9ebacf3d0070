"""Parse one client's raw bytes into submissions and replies, without store, secrets or clock."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from functools import partial

from adapters.format import NativeMessage
from adapters.mapping.converters.security_codes import OWN_CODE
from adapters.mapping.custodian import read_custodian
from adapters.mapping.guards.material_fields import WITH_TRADE
from adapters.mapping.guards.unread_content import UnreadRecords
from adapters.mapping.mapping import MappingResult
from adapters.mapping.reader.multipart import own_reference
from adapters.mapping.reader.price_units import PERCENT, PRICE_UNIT, stated_minor_unit
from adapters.mapping.rules.rules import MappingFile
from adapters.mapping.standards.capacities import read_capacities
from adapters.mapping.standards.carried_fields import read_carried_fields
from adapters.mapping.standards.execution_reports import ReportKind, read_report, restate_as_ended
from adapters.mapping.standards.order_formats import list_fix_formats
from adapters.mapping.standards.settlement_annotations import annotate_settlement
from adapters.sections import unpack_section
from adapters.statement import StatementLine
from canonical.journal.stances import read_objections
from canonical.message import Message, Role
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule
from canonical.settlement.answer import CustodianAnswer
from canonical.settlement.participants import is_among
from canonical.settlement.quantity_type import KindStatement
from canonical.settlement.reconciliation import ConfirmedDetails
from canonical.submission import Submission
from canonical.trade import OrderFormat
from node.consortium.encryption.cipher import PLAINTEXT_BYTES_MAX
from node.consortium.network.network_file import Institution
from node.consortium.network_state.rules_history import RulesHistory
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.directory import SecurityDirectory
from node.core.base.lockstep import Steps, run_in_lockstep
from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import echo_control_values
from node.pipeline.clients.departed_firms import check_closed_guest, check_counterparty
from node.pipeline.clients.direct_replies import (
    DirectReply,
    build_file_receipt,
    build_recorded_receipt,
    build_rejection,
    build_silent_record,
)
from node.pipeline.clients.fingerprints import STAMP, ResponseStamp
from node.pipeline.clients.native_fields import find_native_field
from node.pipeline.clients.network_reports import (
    ParsedClientReject,
    ParsedNetworkReport,
    parse_report,
    reject_unauthentic,
)
from node.pipeline.clients.open_orders import OpenOrder
from node.pipeline.clients.orders import reject_order
from node.pipeline.clients.own_parties import check_own_parties
from node.pipeline.clients.rejected_outlines import outline_valid
from node.pipeline.clients.stated_objections import NegativeStatus, read_declared
from node.pipeline.clients.statement_lines import StatementItem, echo_answer, parse_statement
from node.pipeline.clients.stored_upload import digest_upload_source
from node.pipeline.clients.table_client import LeftOutRows, TableClient, digest_source, select_continued
from node.pipeline.clients.trust_bank import apply_sender_role
from node.pipeline.executions.reader import echo_execution, read_execution
from node.pipeline.history.trade_outline import echo_outlines
from node.pipeline.publishing.outbox import serialize_submission
from node.pipeline.tables.answered_file import read_answers
from node.pipeline.terms.agent_numbers import number_agents
from node.pipeline.terms.as_stated import note_as_stated
from node.pipeline.terms.bonds import WAS_PERCENT
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.defaults import DefaultsFiller
from node.pipeline.terms.further_parties import FurtherParties
from node.pipeline.terms.minor_units import with_minor_unit_advice
from node.pipeline.terms.security_kind import KIND, detect_security_kind, mark_units
from node.pipeline.terms.self_check import check_consistency
from node.pipeline.terms.tax_lots import sum_tax_lots
from node.pipeline.terms.trade_reader import read_trade
from node.pipeline.terms.trade_rules import select_trade_rules

_NO_DELEGATION = (
    "this service provider does not act for you: send it through another one that does, or have your "
    "delegation put on the ledger and send it again"
)
_FOR_INFORMATION = "a copy for information: it is recorded, and changes nothing"
_FILL = "one fill of an order: it is recorded, and the block trade is reported once the order is complete"


@dataclass(frozen=True, slots=True)
class UnresolvedMessage:
    """A decoded message that needs a store lookup or its other parts. name: of its mapping."""

    name: str
    decoded: NativeMessage
    source: str


@dataclass(frozen=True)  # slots would slow the transfer from the parse worker
class ParsedSubmission:
    """A valid submission, ready for the outbox. plaintext: canonical bytes. digests: of its messages."""

    name: str
    source: str
    echo: dict[str, str]
    submission: Submission
    plaintext: bytes
    digests: tuple[str, ...]
    is_resend: bool = False  # it repeats a recorded submission, and must not be rewritten

    @property
    def parties(self) -> tuple[str, str]:
        """The LEIs of broker and investor."""
        first = self.submission.messages[0]
        assert first.broker.lei is not None
        assert first.investor.lei is not None
        return first.broker.lei, first.investor.lei

    def saying(self, submission: Submission) -> "ParsedSubmission":
        """Return a copy that holds another submission of the same sender."""
        plaintext, digests = serialize_submission(submission)
        return replace(self, submission=submission, plaintext=plaintext, digests=digests)

    def check_size(self) -> Problem | None:
        """Return the problem of a submission that no ledger entry can hold, or None."""
        if len(self.plaintext) <= PLAINTEXT_BYTES_MAX:
            return None
        text = f"with its SSIs, the message is larger than {PLAINTEXT_BYTES_MAX} bytes: split its block trade"
        return Problem(field="message", rule=Rule.TOO_LARGE, text=text)


@dataclass(frozen=True, slots=True)
class ParsedCustodianResponse:
    """A custodian's parsed response to an instruction. `CustodianReadResult` explains its quantities."""

    name: str
    source: str
    echo: dict[str, str]
    answer: CustodianAnswer
    before: Decimal | None = None
    confirms: ConfirmedDetails | None = None
    quantity: Decimal | None = None
    is_claim: bool = False
    line: StatementLine | None = None


Item = (
    UnresolvedMessage
    | ParsedSubmission
    | DirectReply
    | ParsedCustodianResponse
    | ParsedNetworkReport
    | ParsedClientReject
    | OpenOrder
    | NegativeStatus
    | StatementItem
)


@dataclass(frozen=True, slots=True)
class CheckedMessage:
    """A validated message: `messages` with ledger identifiers, or `problems` at its native fields."""

    mapped: MappingResult
    messages: tuple[Message, ...]
    problems: tuple[Problem, ...]


def make_parser_factory(
    state: NetworkState, speaks_for: Callable[[str], bool]
) -> Callable[[], "MessageParser"]:
    """Return a function that gives a parser for the current master data, rebuilt when that changes."""
    made: dict[str, tuple[SecurityDirectory, MessageParser]] = {}

    def current() -> MessageParser:
        now = state.securities  # renewed by each import, and with the network
        if "now" not in made or made["now"][0] is not now:
            made["now"] = now, MessageParser(MasterDataIndex(state), speaks_for)
        return made["now"][1]

    return current


class MessageParser:
    """Parses and validates clients' raw messages.

    speaks_for: whether this provider now acts for an institution, by LEI.
    """

    def __init__(
        self, directory: MasterDataIndex, speaks_for: Callable[[str], bool] = lambda _: True
    ) -> None:
        self._directory = directory
        self.speaks_for = speaks_for

    @property
    def directory(self) -> MasterDataIndex:
        """The reference data by which codes are resolved."""
        return self._directory

    @property
    def rules_history(self) -> RulesHistory:
        """The signed rules from which omitted values are derived."""
        return self._directory.state.agreed

    def partners(self, own: Institution) -> tuple[str, ...]:
        """Return the LEIs of an institution's counterparties."""
        return self._directory.partners(own.lei)

    def may_confirm_by_rules(self, message: Message) -> bool:
        """Return whether the rules for a message's trade let the broker agree it without stating funds."""
        rules = select_trade_rules(self._directory, message.model_dump(exclude_none=True)).rules
        agreeing, has_tariffs = rules.agreeing, rules.commission and rules.commission.tariffs
        return bool(agreeing.confirm_by_calculation or agreeing.confirm_by_acceptance or has_tariffs)

    def items(self, client: Client, digest: str, raw: bytes) -> list[Item]:
        """Parse `raw` into submissions, replies and unresolved messages, in order. digest: its SHA-256."""
        [found] = run_in_lockstep([self.steps(client, digest, raw)])
        return found

    def steps(self, client: Client, digest: str, raw: bytes) -> Steps[list[Item]]:
        """Parse like `items`, but as a generator of steps, so that many messages can be interleaved."""
        found: list[Item] = []
        for one, source in decode_authenticated(client, digest, raw, self):
            yield
            found += yield from self._steps(client, one, source)
        return found

    def items_of_message(self, client: Client, decoded: NativeMessage, source: str) -> list[Item]:
        """Read one of the native messages that `decode_with_sources` gives."""
        [found] = run_in_lockstep([self._steps(client, decoded, source)])
        return found

    def _steps(self, client: Client, decoded: NativeMessage, source: str) -> Steps[list[Item]]:
        if (report := parse_report(client, decoded, source)) is not None:
            return [report]
        if lines := parse_statement(client, decoded, source):
            return [*lines]
        if isinstance(decoded, LeftOutRows):
            return [build_file_receipt(client, decoded, source, decoded.text)]
        # Whoever may confirm (sese.025) may also reverse that (sese.026).
        name = client.mapping_name(decoded.message) or client.mapping_name(
            decoded.message.replace("sese.026", "sese.025")
        )
        if name is None and decoded.message in client.settings.reading.informs:
            return [build_silent_record(client, source, _FOR_INFORMATION)]
        reject = client.format.read_reject(decoded)
        # A message without fields cannot be mapped.
        if name is None or (decoded.problems and not decoded.fields):
            return [ParsedClientReject(source, reject) if reject else self._unread(client, decoded, source)]
        # If the mapping reads a response from it, the client has processed our message after all.
        if reject and not client.read(name, (decoded,), client.given(None, source)).kinds:
            return [ParsedClientReject(source, reject)]
        if (item := _not_read_alone(client, name, decoded, source)) is not None:
            return [item]
        parts, given = (decoded,), client.given(None, source)
        mapped, restated = self._read_all_parties(client, name, parts, given)
        yield
        checked = CheckedMessage(mapped, *self._in_ledger_words(client, name, restated, given, mapped))
        yield
        if client.format.reports_executions and client.is_cumulative(name):
            return self._read_report(client, name, decoded, source, checked)
        found = list(self.build_item(client, name, parts, source, checked))
        if client.cites_own_message(name, decoded) and any(isinstance(item, DirectReply) for item in found):
            return [UnresolvedMessage(name, decoded, source)]
        return found

    def _read_report(
        self, client: Client, name: str, decoded: NativeMessage, source: str, checked: CheckedMessage
    ) -> list[Item]:
        """Read an execution report into its item, and into its record for the book of executions."""
        report, ended = read_report(decoded.fields), checked
        stated = list_fix_formats(decoded.fields, client.mapping(name).ignores)
        formats = tuple(one for one in stated if one is not OrderFormat.PRINCIPAL)  # that is only one fill's
        is_silent = not (checked.messages or checked.problems)
        if is_silent and report.kind is ReportKind.STATUS and not (formats or report.client_orders[1:]):
            return list(self.build_item(client, name, (decoded,), source, checked))
        if is_silent or checked.problems:
            ended = self.check(client, name, (restate_as_ended(decoded, report),), source)
            # A mapping passes over a change of a working order, and cannot tell a day's total from CumQty.
            lacks_day = report.is_multi_day and not (report.day_total and report.day_total.quantity)
            if report.kind not in (ReportKind.FILL, ReportKind.STATUS) and (is_silent or lacks_day):
                checked = ended
        valid = None if ended.problems else next(iter(ended.messages), None)
        execution = read_execution(self._directory, client.institution.lei, report, ended.mapped, valid)
        execution = execution._replace(
            formats=formats, is_marked=client.format.read_sending(decoded).is_marked
        )
        found = list(self.build_item(client, name, (decoded,), source, checked, echo_execution(execution)))
        return found or [OpenOrder(name, source, execution)]

    def read(
        self, client: Client, name: str, parts: Sequence[NativeMessage], source: str, counterparty: str | None
    ) -> Iterator[Item]:
        """Parse one message, or the parts of one, into at most one item. counterparty: LEI, if found."""
        checked = self.check(client, name, parts, source, counterparty=counterparty)
        yield from self.build_item(client, name, parts, source, checked)

    def build_item(
        self,
        client: Client,
        name: str,
        parts: Sequence[NativeMessage],
        source: str,
        checked: CheckedMessage,
        noted: Mapping[str, str] | None = None,
    ) -> Iterator[Item]:
        """Yield the submission or rejection for a message that `check` has validated; none if empty.

        noted: further fields for its echo.
        """
        mapped, echo = checked.mapped, {**client.echo(name, *parts), **(noted or {})}
        mapping = find_mapping(client, name)
        if checked.problems or not checked.messages:
            declared = read_declared(mapping, parts[0]) if mapping else ()
            if checked.problems:
                reply = build_rejection(client, name, mapped, source, echo, checked.problems)
                yield replace(reply, objections=reply.objections or declared[:1])
            elif declared and mapping:
                echo[STAMP] = ResponseStamp.read(client.format, parts[0]).format()
                yield NegativeStatus(name, source, echo, declared, own_reference(mapping, parts[0]))
        else:
            kind = detect_security_kind(mapping, parts, checked.messages) if mapping else KindStatement.NONE
            echo.setdefault(KIND, kind.value)
            if mapping is not None and (unit := self._price_unit(mapping, parts[0], mapped)):
                echo[PRICE_UNIT] = unit
            if mapping is not None:
                size = client.format.read_order_size(parts[0])
                echo |= echo_control_values(self._directory, mapping, parts, mapped, checked.messages, size)
            if OWN_CODE in mapped.document:
                echo[OWN_CODE] = mapped.document[OWN_CODE]
            if client.dialect:
                echo |= client.dialect.build_echo(checked.messages[0])
            messages = mark_units(checked.messages, kind, self._directory.securities)
            yield self._ready(client, name, mapped, source, echo, messages)

    def _price_unit(self, mapping: MappingFile, head: NativeMessage, mapped: MappingResult) -> str:
        """Return the unit of a message's prices, for its answers; empty if it is the canonical one."""
        if WAS_PERCENT in mapped.document:
            return PERCENT
        return stated_minor_unit(mapping, head.fields)

    def check(
        self,
        client: Client,
        name: str,
        parts: Sequence[NativeMessage],
        source: str,
        *,
        counterparty: str | None = None,
        head: NativeMessage | None = None,
    ) -> CheckedMessage:
        """Map and validate one message, or the parts of one, collecting all problems.

        head: when checking a single part, the head message that governs all parts, if known.
        """
        given = client.given(counterparty, source)
        mapped, restated = self._read_all_parties(client, name, parts, given, head)
        return CheckedMessage(mapped, *self._in_ledger_words(client, name, restated, given, mapped))

    def _read_all_parties(
        self,
        client: Client,
        name: str,
        parts: Sequence[NativeMessage],
        given: Mapping[str, str],
        head: NativeMessage | None = None,
    ) -> tuple[MappingResult, Sequence[NativeMessage]]:
        """Map a message, and again if further fields name its parties. Also return the parts as read."""
        parts = sum_tax_lots(find_mapping(client, name), parts)
        mapped = self._read(client, name, parts, given, head)
        if name not in client.with_shipped_parties or WITH_TRADE.isdisjoint(mapped.kinds):
            return mapped, parts
        index = self._directory.for_firm(client.institution.lei, mapped.trade_date)
        restated = FurtherParties(index, client.settings, mapped.document).restate(parts)
        return mapped if restated == [*parts] else self._read(client, name, restated, given, head), restated

    def _read(
        self,
        client: Client,
        name: str,
        parts: Sequence[NativeMessage],
        given: Mapping[str, str],
        head: NativeMessage | None = None,
    ) -> MappingResult:
        """Map a message, fill in its defaults and check its consistency."""
        mapping = find_mapping(client, name)
        index = self._directory.for_firm(client.institution.lei)
        read = partial(client.read, name, parts, head=head, guests=index.guest_codes)
        if mapping is None:
            filler = DefaultsFiller(index)
            mapped = read(given, filler.derive_omitted) if client.format.unmapped else read(given)
        else:
            mapped = read_trade(index, mapping, parts, given, read)
            if (later := index.for_firm(client.institution.lei, mapped.trade_date)) is not index:
                mapped = read_trade(later, mapping, parts, given, read)
        locate = partial(client.locate_problems, name, parts, given)
        return check_consistency(mapping, parts, mapped, locate)

    def _in_ledger_words(
        self,
        client: Client,
        name: str,
        parts: Sequence[NativeMessage],
        given: Mapping[str, str],
        mapped: MappingResult,
    ) -> tuple[tuple[Message, ...], tuple[Problem, ...]]:
        """Resolve codes to their ledger form; problems are located at the client's native fields."""
        # This comes first, so that a closed guest's message never waits for an unknown code.
        if mapped.kinds and (closed := check_closed_guest(self._directory.state, client)):
            return (), closed
        if mapped.problems:
            index = self._directory.for_firm(client.institution.lei, mapped.trade_date)
            unknown = client.locate_problems(
                name, parts, given, index.find_unknown_codes(mapped.document, client.institution.lei)
            )
            fields = {problem.field for problem in mapped.problems}
            every = (*mapped.problems, *(problem for problem in unknown if problem.field not in fields))
            return (), every[:PROBLEMS_PER_MESSAGE_MAX]
        messages, problems = self._resolved(mapped, client.institution.lei)
        if not problems:
            mapping = find_mapping(client, name)
            messages = annotate_settlement(mapping, parts, messages, self._is_firm)
            messages = read_carried_fields(mapping, parts, messages)
            kind = client.settings.format.kind
            messages = tuple(read_capacities(kind, parts, one) for one in messages)
            index = self._directory.for_firm(client.institution.lei, mapped.trade_date)
            messages = note_as_stated(index, kind, parts, mapped, messages)
        if not problems:
            messages, problems = apply_sender_role(client, messages)
        problems = problems or tuple(check_own_parties(messages, client.institution))
        problems = problems or check_counterparty(self._directory.state, messages, client.institution.role)
        return messages, client.locate_problems(name, parts, given, problems) if problems else ()

    def _is_firm(self, message: Message, role: Role, name: str) -> bool:
        firm = self._directory.network.by_lei.get(getattr(message, role.value).lei)
        real = self._directory.state.guests.reveal(firm.lei, firm.lei) if firm else ""
        names = (real, firm.bic, *firm.names, *(one.code for one in firm.codes)) if firm else ()
        return is_among(name.upper(), (one.upper() for one in names if one))

    def _resolved(
        self, mapped: MappingResult, sender: str
    ) -> tuple[tuple[Message, ...], tuple[Problem, ...]]:
        """Resolve codes to their ledger form; problems keep their canonical paths."""
        messages: list[Message] = []
        problems: dict[Problem, None] = {}
        before: tuple[Message, Message] | None = None
        for message in mapped.messages:
            resolved, found = self._directory.for_firm(sender, mapped.trade_date).resolve(
                message, before, sender
            )
            messages.append(resolved)
            problems |= dict.fromkeys(found)
            before = None if found else (message, resolved)
        return tuple(messages), tuple(problems)

    def _ready(
        self,
        client: Client,
        name: str,
        mapped: MappingResult,
        source: str,
        echo: dict[str, str],
        messages: tuple[Message, ...],
    ) -> Item:
        if not self.speaks_for(client.institution.lei):
            problem = Problem(field="message", rule=Rule.NOT_ALLOWED, text=_NO_DELEGATION)
            return build_rejection(client, name, mapped, source, echo, (problem,))
        messages = tuple(map(number_agents, messages))
        submission = Submission(sender=client.institution.lei, source=source, messages=messages)
        ready = ParsedSubmission(name, source, echo, submission, *serialize_submission(submission))
        if too_large := ready.check_size():
            return build_rejection(client, name, mapped, source, echo, (too_large,))
        return ready

    def reject_unread(self, client: Client, source: str, *problems: Problem) -> DirectReply:
        """Build the rejection of input that was not even decoded."""
        return self._unread(client, NativeMessage("", {}, problems), source)

    def _unread(self, client: Client, decoded: NativeMessage, source: str) -> DirectReply:
        """Reject a message that is undecodable or of a type that the client has no mapping for."""
        if (order := reject_order(client, decoded, source)) is not None:
            return order
        reads = client.settings.reads
        text = f"your connection does not accept this message type: send one of {', '.join(reads)}"
        if not reads:
            text = "this connection only receives copies: ask the service provider if that is wrong"
        value = decoded.message[:64].encode("utf-8", "replace").decode()  # it may hold undecodable bytes
        unknown = Problem(field="message", value=value, rule=Rule.UNSUPPORTED, text=text)
        is_other = bool(value) and all(found.rule is Rule.UNSUPPORTED for found in decoded.problems)
        found = tuple(map(with_minor_unit_advice, decoded.problems))
        problems = (unknown,) if is_other else found or (unknown,)
        mapped = MappingResult((), problems, "", None, ())
        name = next(iter(reads.values()), "")
        echo = client.echo(name, decoded) if name else {}
        return build_rejection(client, name, mapped, source, echo, problems, unread=True)


def find_mapping(client: Client, name: str) -> MappingFile | None:
    """Return the mapping that reads a client's message; None if no field rules read it."""
    if isinstance(client, TableClient):
        return None
    return None if client.format.unmapped and name == client.format.kind else client.mapping(name)


def _not_read_alone(client: Client, name: str, decoded: NativeMessage, source: str) -> Item | None:
    """Build the item for a message that is not a self-contained submission; else return None."""
    if client.is_custodian(name):
        return _from_custodian(client, name, decoded, source)
    if client.is_information(name, decoded):
        return build_recorded_receipt(client, name, decoded, source, _FOR_INFORMATION)
    if client.is_fill(name, decoded):
        return build_recorded_receipt(client, name, decoded, source, _FILL)
    return UnresolvedMessage(name, decoded, source) if client.needs_store(name, decoded) else None


def _from_custodian(client: Client, name: str, decoded: NativeMessage, source: str) -> Item:
    """Parse a custodian's response, or reject it."""
    line, given = client.format.read_answer_line(decoded), client.given(None, source)
    is_settlement = line is None or line.is_settlement
    read = read_custodian(client.mapping(name), decoded, given, is_settlement=is_settlement)
    echo: dict[str, str] = {}
    if read.answer is not None:
        echo = echo_answer(client, decoded, read.answer)
        return ParsedCustodianResponse(
            name, source, echo, read.answer, read.before, read.confirms, read.quantity, read.is_claim, line
        )
    mapped = MappingResult((), read.problems, read.reference, None, ())
    return build_rejection(client, name, mapped, source, echo, read.problems)


def reject_custodian_response(client: Client, item: ParsedCustodianResponse, problem: Problem) -> DirectReply:
    """Build the rejection of a valid custodian response that matches no instruction."""
    mapped = MappingResult((), (problem,), item.answer.reference, None, ())
    return build_rejection(client, item.name, mapped, item.source, item.echo, (problem,))


def get_reference(item: ParsedSubmission | DirectReply) -> str:
    """Return the sender's own reference of a parsed or rejected message."""
    return (
        item.answer.to[0].reference
        if isinstance(item, DirectReply)
        else item.submission.messages[0].reference
    )


def reject_valid_message(client: Client, ready: ParsedSubmission, problem: Problem) -> DirectReply:
    """Build the rejection of a valid message that cannot be accepted now."""
    first = ready.submission.messages[0]
    if not client.format.unmapped and not client.format.carried_alone:
        field = find_native_field(client.mapping(ready.name), problem.path.replace(".", "/"))
        problem = problem.model_copy(update={"field": field or problem.field})
    targets = {"replaces": first.replaces, "cancels": getattr(first, "cancels", None)}
    mapped = MappingResult((), (problem,), first.reference, None, (first.kind,), targets)
    outlines = outline_valid(client, ready.name, ready.echo, ready.submission.messages)
    echo = ready.echo | echo_outlines(outlines)
    reply = build_rejection(client, ready.name, mapped, ready.source, echo, (problem,))
    objections = () if ready.is_resend else tuple(read_objections(ready.submission.messages))
    return replace(reply, objections=objections, valid=ready.submission)


def decode_authenticated(
    client: Client, digest: str, raw: bytes, parser: MessageParser
) -> list[tuple[NativeMessage, str]]:
    """Decode bytes that have just arrived like `decode_with_sources`, if their signatures are right."""
    is_checked = bool(read_answers(raw).corrections)  # only an authentic message can be corrected
    rejected = [] if is_checked else reject_unauthentic(client, digest, raw)
    return rejected or decode_with_sources(client, digest, raw, parser)


def decode_with_sources(
    client: Client, digest: str, raw: bytes, parser: MessageParser | None = None
) -> list[tuple[NativeMessage, str]]:
    """Decode `raw` into native messages, each with its source digest. digest: the SHA-256 of `raw`.

    A section's messages get their digests in the whole file. After an answer, only stopped trades go on.
    """
    section, _ = unpack_section(raw)
    digest = digest_upload_source(raw) or digest
    if parser is not None and isinstance(client, TableClient):
        decoded = client.read_file(raw, parser.directory.state, digest)
    else:
        decoded = client.decode(raw)
    if isinstance(client, TableClient) and (head := read_answers(raw)).original:
        return select_continued(decoded, digest, head)
    if len(decoded) == 1 and section is None:
        return [(decoded[0], digest)]
    # A file's only message keeps its source, from which its reference may be generated.
    if len(decoded[1:]) == 1 and isinstance(last := decoded[-1], UnreadRecords):
        return [(decoded[0], digest), (last, digest_source(digest, 1, last))]
    file, first = (section.file, section.first) if section is not None else (digest, 0)
    return [(one, digest_source(file, number, one)) for number, one in enumerate(decoded, start=first)]
