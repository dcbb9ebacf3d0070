"""A client system with its format and mappings, built once from its settings.

A client parses raw bytes into canonical messages, and encodes answers and copies. It knows nothing of links,
stores or ledgers.
"""

from collections.abc import Collection, Mapping, Sequence
from functools import cache, cached_property, reduce
from pathlib import Path
from types import MappingProxyType
from typing import Any, BinaryIO
from zoneinfo import ZoneInfo

from adapters.clock import current_time
from adapters.corrected_cells import correct_message
from adapters.errors import YakujoError
from adapters.format import Format, NativeMessage, merge_files
from adapters.mapping.base.paths import get_first
from adapters.mapping.file import MappingError, MappingFile, load_mapping
from adapters.mapping.guards.unread_content import UnreadContentGuard
from adapters.mapping.mapping import (
    BROKER,
    COUNTERPARTY,
    INVESTOR,
    LEFT,
    RAW,
    SENDER,
    ZONE,
    Completer,
    MappingResult,
    locate_problems,
    read_native,
)
from adapters.mapping.reader.objections import find_relevant_doubts
from adapters.mapping.reader.price_units import NO_PRICE_TYPE, PERCENT, writes_percent
from adapters.mapping.reader.replaced_allocations import dump_accounts, match_replaced_allocations
from adapters.mapping.reconstruct import reconstruct_native
from adapters.mapping.rules.rules import DIFFERENCES
from adapters.mapping.writer.write import COPY, PLACES, REPLACED, TAKEN_BACK, write_tree
from adapters.sections import FileSurvey, SectionedFormat, unpack_section
from canonical.answer import Answer, AnswerStatus, with_plain_id
from canonical.contracts.facade import account_key
from canonical.derived_references import is_own_reference
from canonical.encoding import digest
from canonical.message import BaseMessage, Cancellation, Confirmation, Kind, Message, Role
from canonical.problems import Problem, Rule
from canonical.result import Difference
from canonical.settlement.annotations import list_parts
from canonical.settlement.instruction import SettlementInstruction
from canonical.submission import Submission
from node.consortium.network.network_file import Network
from node.consortium.network_state.guests import GuestDirectory
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import ClientSettings, SettingsError
from node.pipeline.clients.fingerprints import CHANGED_AT, CONTENT, STAMP, ResponseStamp, fingerprint
from node.pipeline.clients.header_bics import check_bics
from node.pipeline.clients.settings_files import find_declared_charset, find_fallback_folder
from node.pipeline.clients.settings_files import mappings_folder as mappings_folder  # noqa: PLC0414 - also imported from here
from node.pipeline.history.dated_names import undate_answer, undate_copy, undate_echo
from node.pipeline.history.own_references import with_own_references
from node.pipeline.history.withdrawal_copies import ID_CHARACTERS, name_dropped_funds
from node.pipeline.tables.answered_file import split_answers
from node.pipeline.terms.as_stated import with_stated_values
from node.pipeline.terms.counterparty_codes import OwnCodes, get_addressee, with_own_codes
from node.pipeline.terms.party_fields import has_shipped_party_rules, restate_decoded
from node.pipeline.terms.security_kind import unmark_units
from node.pipeline.writers.answer_prices import dump_differences, with_client_prices
from node.pipeline.writers.client_dialect import ClientDialect
from node.pipeline.writers.firm_names import add_guest_names
from node.pipeline.writers.instruction_address import address_instruction, describe_recipient, select_mappings
from node.pipeline.writers.instruction_writer import Condition, check_profiles, write_instruction
from node.pipeline.writers.native_copies import adjust_written, prepare_copy

_IN_SHADOW = 'this network is a shadow and answers nobody: the client needs a link of kind "copies"'
_IN_EARNEST = (
    'a link of kind "copies" gives no answers: only clients of a network that `yakujo node shadow init` '
    "has made can have it"
)
_PROVIDER = "this is your service provider: name the counterparty by its BIC, among the parties of the trade"


class Client:
    """A system connected to this provider: parses and encodes its messages by its format and mappings."""

    with_shipped_parties: frozenset[str] = frozenset()  # the mappings that read parties by the shipped rules
    is_for_staff = False  # it writes the messages of the firm's own users to the firm's own system

    def __init__(self, settings: ClientSettings, network: Network, provider_bic: str | None) -> None:
        self.settings = settings
        self.name, self.guests = settings.name, GuestDirectory()
        self.provider_bic = provider_bic
        self.format = settings.whole_format
        if settings.institution not in network.by_lei:
            text = "is not in this network, as far as this node knows: remove the client until it is"
            raise SettingsError(f"client {settings.name}: institution {settings.institution} {text}")
        if settings.link.answers is network.shadow:
            raise SettingsError(f"client {settings.name}: {_IN_SHADOW if network.shadow else _IN_EARNEST}")
        self.institution = network.by_lei[settings.institution]
        self.sender = self.name, self.institution.lei
        self.dialect = ClientDialect(settings, self.institution.role) if settings.dialect else None
        self._network = network
        self._state: NetworkState | None = None
        self._zone = ZoneInfo(network.time_zone)
        self._mappings: dict[str, MappingFile] = {}
        self._load(provider_bic)
        # Messages from the institution's staff are written like copies, with separate mappings.
        own = settings.model_copy(update={"copies": settings.staff, "staff": {}})
        self.for_staff = type(self)(own, network, provider_bic) if settings.staff else None
        if self.for_staff is not None:
            self.for_staff.is_for_staff = not settings.drop_copy
        if settings.drop_copy and self.sends_trades and self.institution.role is not Role.INVESTOR:
            text = "a trust bank affirms for an asset manager: name that as institution, or remove [reads]"
            raise SettingsError(f"client {settings.name}: {text}")
        if (settings.further_firms or settings.link.list_sharing()) and self.sends_trades:
            text = "an affirmation cannot be routed among further_firms: give each firm a client for those"
            raise SettingsError(f"client {settings.name}: {text}")

    def use_master_data(self, state: NetworkState) -> None:
        """Write from now on with a node's guests, funds and securities."""
        for writer in filter(None, (self, self.for_staff)):
            writer.guests, writer._state = state.guests, state
            if writer.dialect:
                writer.dialect.state = state

    @property
    def charset(self) -> str:
        """The character set of its files that are not Unicode."""
        declared = find_declared_charset(self.settings, self._mappings.values())
        return declared or self._network.find_charset(self.institution.lei)

    @property
    def sends_trades(self) -> bool:
        """Whether the client may send trade messages, rather than only custodian responses."""
        return not all(map(self.is_custodian, self.settings.reads.values()))

    @property
    def may_affirm(self) -> bool:
        """Whether the client is an asset manager's own, and can affirm confirmations."""
        if self.institution.role is not Role.INVESTOR or self.settings.drop_copy:
            return False
        kinds = (one.kind for name in self.settings.reads.values() for one in self.mapping(name).says)
        return bool(self.format.unmapped) or Kind.AFFIRMATION in kinds

    def is_custodian(self, name: str) -> bool:
        """Return whether the mapping `name` reads a custodian's responses to settlement instructions."""
        return self.mapping(name).custodian

    def _load(self, provider_bic: str | None) -> None:
        """Load the client's mappings. Raises SettingsError, MappingError."""
        settings = self.settings
        self._folder = mappings_folder(settings)
        if not self._folder.is_dir():
            there = sorted(each.name for each in shared_folder("mappings").iterdir() if each.is_dir())
            text = f"there is no folder of mappings {self._folder}. The shipped ones are: {', '.join(there)}"
            raise MappingError(f"client {settings.name}: {text}")
        self.reads = {native: self.mapping(name) for native, name in settings.reads.items()}
        self.with_shipped_parties = frozenset(
            name
            for name in settings.reads.values()
            if has_shipped_party_rules(
                self.mapping(name), is_shipped=not Path(settings.mappings).is_absolute()
            )
        )
        self.copies = {kind: self.mapping(name) for kind, name in settings.copies.items()}
        self.instructions = tuple(self.mapping(name) for name in settings.instructions)
        check_profiles(settings)
        self.recipient = describe_recipient(settings, self.instructions)
        results = [self.mapping(settings.result)] if settings.result else []
        self._outbound = [*self.instructions, *self.copies.values(), *results]
        self._codecs: dict[str, Format] = {}
        self._check_answers()
        check_bics(settings, self._mappings, provider_bic, self.institution.bic)
        self._beside = {
            "name": self.institution.name,
            "bic": self.institution.bic,
            "provider_bic": provider_bic,
            "role": self.institution.role.value,
            "drop_copy": "Y" if settings.drop_copy else None,
            **self.format.choices,
        }
        first = next(iter((*self.reads.values(), *self._outbound)))
        self._reader = self._codec(first)
        if self.format.takes_charset:
            self._reader = self.format.build_reader(first.message, first.layout, self.charset)
        self._guard = UnreadContentGuard(self._reader, self.reads)

    def _check_answers(self) -> None:
        """Load all answer mappings and codecs, so that a missing file fails at startup."""
        names = [self.format.last_refusal] if self.format.last_refusal else []
        for mapping in self.reads.values():
            names += [*mapping.answer, *mapping.refusal]
        for mapping in self._outbound:
            names += mapping.copies
        for name in names:
            self.mapping(name)
        for mapping in (*map(self.mapping, names), *self.reads.values(), *self._outbound):
            self._codec(mapping)

    def mapping(self, name: str) -> MappingFile:
        """Load and cache this client's mapping `name`. Raises MappingError if missing or invalid."""
        if name not in self._mappings:
            path, fallback = self._folder / f"{name}.toml", find_fallback_folder(self.settings)
            if not path.exists() and not (fallback and (fallback / path.name).exists()):
                there = ", ".join(sorted(file.stem for file in self._folder.glob("*.toml"))) or "none"
                raise MappingError(
                    f"client {self.name}: there is no mapping {name} in {self._folder}. There are: {there}"
                )
            mapping = _loaded(path, fallback)
            if mapping.format != self.format.kind:
                raise MappingError(
                    f"mapping {name} of {self.name} is for {mapping.format}, not {self.format.kind}"
                )
            self._mappings[name] = mapping
        return self._mappings[name]

    @property
    def mappings(self) -> Mapping[Path, MappingFile]:
        """The mappings loaded so far, by file."""
        return {self._folder / f"{name}.toml": mapping for name, mapping in self._mappings.items()}

    def mapping_name(self, native: str) -> str | None:
        """Return the name of the mapping for a native type; None if the client may not send it."""
        return self.settings.reads.get(self.format.resolve_message_type(native, self.settings.reads))

    def is_information(self, name: str, decoded: NativeMessage) -> bool:
        """Whether a message is a copy for information, which changes nothing."""
        if decoded.message in self.settings.reading.informs:
            return True
        return self.mapping(name).is_information(decoded.fields)

    def is_fill(self, name: str, decoded: NativeMessage) -> bool:
        """Return whether a message reports one fill of an order, which is not yet a block trade."""
        return self.mapping(name).is_fill(decoded.fields)

    def needs_store(self, name: str, decoded: NativeMessage) -> bool:
        """Return whether parsing a message needs the store: for a lookup, or for its other parts."""
        mapping = self.mapping(name)
        return bool(mapping.looks_up or mapping.looks_up_own) or self.is_part(name, decoded)

    def is_part(self, name: str, decoded: NativeMessage) -> bool:
        """Return whether a message may be one part of a multi-part message."""
        rule = self.mapping(name).parts
        if rule is None or not all(c.holds(decoded.fields) for c in rule.conditions):
            return False
        if decoded.problems or find_relevant_doubts(self.mapping(name), decoded):
            return False
        return rule.get_last is None or rule.get_last(decoded.fields) is not None

    def is_cumulative(self, name: str) -> bool:
        """Return whether each message of this mapping states its order's cumulative totals."""
        return self.mapping(name).cumulative

    def sends_funds_alone(self, name: str) -> bool:
        """Return whether an allocation arrives as one message per fund, with none for the block."""
        rule = self.mapping(name).parts
        return rule is not None and not rule.head_lacks and not rule.last

    def restates(self, name: str) -> bool:  # noqa: ARG002 - used by subclasses
        """Return whether a repeated reference replaces the earlier message, as it does in uploads."""
        return False

    @property
    def may_confirm_singly(self) -> bool:
        """Whether the client may send a block's funds one by one, without a block message."""
        rules = (self.mapping(name).parts for name in self.settings.reads.values())
        return any(rule is not None and bool(rule.head_lacks) for rule in rules)

    @property
    def answers_resends(self) -> bool:
        """Whether a resent message gets its current status, rather than a duplicate rejection."""
        return self.settings.link.answers_resends

    def cites_own_message(self, name: str, decoded: NativeMessage) -> bool:
        """Return whether a message cites an earlier one of the client's, which gives the counterparty."""
        get = self.mapping(name).get_party_of
        return get is not None and get(decoded.fields) is not None

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Split and decode `raw` into native messages. Of a correction, only its own message goes on."""
        head, file = split_answers(raw)
        if not head.corrections:
            return self._decode_sent(raw)
        return (reduce(correct_message, head.corrections, self._decode_sent(file)[head.number]),)

    def _decode_sent(self, raw: bytes) -> tuple[NativeMessage, ...]:
        section, body = unpack_section(raw)
        if section is not None and isinstance(self._reader, SectionedFormat):
            return self._restate(self._guard.check(self._reader.decode_section(section, body)))
        return self._restate(self._guard.decode(raw))

    def _restate(self, messages: tuple[NativeMessage, ...]) -> tuple[NativeMessage, ...]:
        reading, shipped = self.settings.reading, self.with_shipped_parties
        if reading.lone_local_commission == "fee" and not shipped:
            return messages
        return tuple(
            restate_decoded(one, reading, has_shipped_rules=self.mapping_name(one.message) in shipped)
            for one in messages
        )

    def survey(self, file: BinaryIO) -> FileSurvey:
        """Return the sections into which a large file can be split; none if its format is read whole."""
        return self._reader.survey(file) if isinstance(self._reader, SectionedFormat) else FileSurvey()

    def given(self, counterparty: str | None, source: str) -> dict[str, str]:
        """Return the values that mappings get beside the message: parties, source and time zone."""
        roles = (BROKER, INVESTOR) if self.institution.role is Role.BROKER else (INVESTOR, BROKER)
        own = self.institution.lei
        given = {SENDER: own, roles[0]: own, RAW: source, ZONE: self._zone.key}
        found = {} if counterparty is None else {COUNTERPARTY: counterparty, roles[1]: counterparty}
        return {**given, **found}

    def read(
        self,
        name: str,
        parts: Sequence[NativeMessage],
        given: Mapping[str, str],
        complete: Completer = LEFT,
        head: NativeMessage | None = None,
        *,
        guests: Collection[str] = (),
    ) -> MappingResult:
        """Map native messages of one type to canonical ones. See `adapters.mapping.mapping.read_native`.

        guests: the firm's codes for its guests, from `MasterDataIndex.guest_codes`.
        """
        if self.settings.counterparties or guests:
            codes = OwnCodes(self.institution.lei, self.settings.counterparties, guests)
            addressee, cited = get_addressee((head or parts[0]).fields), given.get(COUNTERPARTY, "")
            complete = with_own_codes(
                complete, self.institution.role, codes, addressee=addressee, cited=cited
            )
        return read_native(self.mapping(name), parts, given, complete, head=head)

    def locate_problems(
        self, name: str, parts: Sequence[NativeMessage], given: Mapping[str, str], problems: Sequence[Problem]
    ) -> tuple[Problem, ...]:
        """Return the problems, each pointing at a field of the client's native message."""
        found = locate_problems(self.mapping(name), parts, given, problems)
        provider = self._beside["provider_bic"]
        return tuple(
            problem.model_copy(update={"text": _PROVIDER})
            if provider and problem.rule is Rule.UNKNOWN_PARTY and problem.value.startswith(provider)
            else problem
            for problem in found
        )

    def echo(self, name: str, *parts: NativeMessage) -> dict[str, str]:
        """Extract the fields that answers to this message must repeat, keyed by their last path name.

        parts: the head first. Numbered parts' fields are also stored under each part's reference.
        """
        mapping, head = self.mapping(name), parts[0]
        texts = mapping.read_echo(head.fields)
        if mapping.parts is not None and mapping.parts.number:
            own = next(rule.at_paths[0] for rule in mapping.field if rule.to[0] == "reference")
            for part in parts:
                echoed = mapping.read_echo(part.fields)
                news = [at for at in echoed if part is head or echoed[at] != texts.get(at)]
                texts |= {f"{get_first(part.fields, own)}/{at}": echoed[at] for at in news}
        if len(parts) == 1 and name in self._without_reference:
            texts |= {STAMP: ResponseStamp.read(self.format, head).format()}
        if (
            mapping.party_of
            and head.fields.get(mapping.party_of)
            and (time := self.format.read_sending(head).time)
        ):
            texts |= {CHANGED_AT: time}
        return {**texts, "@message": head.message, CONTENT: fingerprint(self.format, parts)}

    @cached_property
    def _without_reference(self) -> frozenset[str]:
        """The mappings whose messages may have no reference of their own."""
        names = self.settings.reads.values()
        return frozenset(name for name in names if any(RAW in rule.at for rule in self.mapping(name).field))

    def foreign_echo(
        self, submission: Submission, cancelled: Submission | None = None
    ) -> tuple[str, dict[str, str]] | None:
        """Return the mapping name and echo fields for a submission sent through another provider.

        cancelled: the submission that it cancels, if known, which the same mapping read. None if no mapping
        reads such a message. Of several, the most complete one that has an answer is chosen, because an
        answer in a similar message's form is better than none.
        """
        found = self._unread(submission)
        if cancelled is not None:
            same = self._unread(cancelled)
            found = {native: head for native, head in found.items() if native in same} or found
        answered = [native for native in found if self.mapping(self.settings.reads[native]).answer]
        native = max(answered, key=self._kinds) if answered else next(iter(found), None)
        if native is None:
            return None
        name = self.settings.reads[native]
        more = self.dialect.build_echo(submission.messages[0]) if self.dialect else {}
        return name, self.echo(name, NativeMessage(native, found[native].fields)) | more

    def _kinds(self, native: str) -> int:
        """Count the kinds of canonical message that a native type can map to."""
        return len({says.kind for says in self.mapping(self.settings.reads[native]).says})

    def _unread(self, submission: Submission) -> dict[str, NativeMessage]:
        """Reconstruct the native message heads for a submission, by native type."""
        first = submission.messages[0]
        parties = (first.broker.lei, first.investor.lei)
        other = next((lei for lei in parties if lei and lei != submission.sender), "")
        stands_in = not is_own_reference(first.reference, submission.source)
        given = self.given(other, first.reference if stands_in else submission.source)
        heads = {
            native: reconstruct_native(mapping, submission.messages, given)
            for native, mapping in self.reads.items()
        }
        return {native: head for native, head in heads.items() if head is not None}

    def answer(self, name: str, answer: Answer, echo: Mapping[str, str]) -> list[bytes]:
        """Encode an answer to a message that the mapping `name` read; empty if the format has none.

        An empty name means that no mapping could read the message.
        """
        names = self._answering(name, refused=answer.status is AnswerStatus.REFUSED)
        answer = undate_answer(with_own_references(answer, echo), self.institution.role)
        return self._written(
            names, with_plain_id(answer), {"@echo": dict(echo), "@message": echo.get("@message")}
        )

    def _answering(self, name: str, *, refused: bool) -> Sequence[str]:
        """Return the mappings that write answers to messages read by mapping `name`."""
        last = self.format.last_refusal
        names = (last,) if refused and last else ()
        if not name:
            return names
        mapping = self.mapping(name)
        return (mapping.refusal if refused else ()) or mapping.answer or names

    def join_answers(self, name: str, answers: Sequence[bytes], *, refused: bool) -> bytes:
        """Join several encoded answers to messages of the mapping `name` into one file."""
        if len(answers) == 1:
            return answers[0]
        codec = self._codec(self.mapping(self._answering(name, refused=refused)[0]))
        return merge_files(codec, answers)

    @cached_property
    def alleged_with(self) -> str | None:
        """The mapping used to report alleged trades: the first that defines answers.

        None if the client gets no answers.
        """
        return next((name for name in self.settings.reads.values() if self.mapping(name).answer), None)

    def select_for_copy(self, messages: Sequence[Message]) -> Sequence[Message]:
        """Select the messages of a submission that the client gets copies of, one per mapping.

        Of several with the same mapping, such as an allocation and its figures, the last is the most
        complete. A block summed from a broker's single-fund confirmations is only for matching, and is not
        copied.
        """
        if Kind.CONFIRMATION in self.settings.copies and any(map(_is_of_funds_alone, messages)):
            messages = [message for message in messages if message.kind is not Kind.EXECUTION_NOTICE]
        wanted = {self.settings.copies[m.kind]: m for m in messages if m.kind in self.settings.copies}
        return tuple(wanted.values())

    @cached_property
    def reports_differences(self) -> bool:
        """Whether the client's copy of a confirmation has fields for mismatches."""
        name = None if self.format.unmapped else self.settings.copies.get(Kind.CONFIRMATION)
        groups = self.mapping(name).group if name is not None and self.format.takes_differences else ()
        return any(group.to == DIFFERENCES for group in groups)

    def copy(
        self,
        message: Message,
        echo: Mapping[str, str] = MappingProxyType({}),
        earlier: Message | None = None,
        ended: Collection[str] = (),
    ) -> list[bytes]:
        """Encode a copy of a counterparty's message; empty if the client does not want its kind.

        echo: fields to repeat from the client's related message. earlier: the message that it replaces.
        ended: the account keys of its funds whose copies have ended, and so cannot be replaced.
        """
        if message.kind not in self.settings.copies:
            return []
        beside: dict[str, Any] = {COPY: digest(message)[:ID_CHARACTERS], "@echo": dict(echo)}
        if earlier is not None:
            beside[REPLACED] = dump_accounts(earlier)
            parts = list_parts(message)
            places = zip(parts, match_replaced_allocations(parts, list_parts(earlier)), strict=True)
            beside[PLACES] = [None if account_key(part.account) in ended else place for part, place in places]
        return self._written(self._writers(self.settings.copies[message.kind]), message, beside)

    def can_copy_cancellation(self, earlier: Message) -> bool:
        """Return whether the client's copy of this message can be marked as cancelled."""
        if (name := self.settings.copies.get(earlier.kind)) is None:
            return False
        if any(TAKEN_BACK in rule.where for rule in self.mapping(name).constant):
            return True
        # A file's action column can say so too, unless the client gets the cancellations themselves.
        has_column = any(TAKEN_BACK in rule.to for rule in self.mapping(name).field)
        return has_column and Kind.CANCELLATION not in self.settings.copies

    def copies_each_fund(self, kind: Kind) -> bool:
        """Return whether the client gets this kind of message as a separate copy for each fund."""
        name = None if self.format.unmapped else self.settings.copies.get(kind)
        return name is not None and bool(self.mapping(self._writers(name)[0]).each)

    def numbers_funds(self, kind: Kind) -> bool:
        """Return whether each fund's copy has a reference of its own, with or without one for the block."""
        name = None if self.format.unmapped else self.settings.copies.get(kind)
        return name is not None and bool(self.mapping(self._writers(name)[-1]).each)

    def copy_of_cancellation(self, earlier: Message, by: Message, gone: Sequence[int]) -> list[bytes]:
        """Encode a copy that cancels some funds of the message `earlier`, on account of the message `by`.

        gone: the funds' indexes, from 0. Empty if one message holds all funds and only some are cancelled:
        the copy of the replacement then covers it.
        """
        every, writers = dump_accounts(earlier), self._writers(self.settings.copies[earlier.kind])
        is_in_one = not self.copies_each_fund(earlier.kind)
        if is_in_one and (by.replaces is not None or len(gone) < len(every)):
            return []
        # A replacement's own parts already use its reference.
        name = by.reference if by.replaces is None else name_dropped_funds(by.reference, earlier.reference)
        cancellation = earlier.model_copy(update={"reference": name, "replaces": earlier.reference})
        beside: dict[str, Any] = {COPY: digest(by)[:ID_CHARACTERS], "@echo": {}, TAKEN_BACK: "Y"}
        beside |= {REPLACED: every, PLACES: range(len(every))}
        return self._written(writers, cancellation, beside, None if is_in_one else gone)

    def result_for_third_party(self, answer: Answer) -> list[bytes]:
        """Encode a trade's status for a third party; empty if the client does not want results."""
        name = self.settings.result
        return self._written(self._writers(name), with_plain_id(answer), {"@echo": {}}) if name else []

    def instruct(
        self, message: SettlementInstruction, own: Sequence[Condition] | None = None, sent: bytes = b""
    ) -> list[bytes]:
        """Encode an instruction, its cancellation or its release for a custodian: see `write_instruction`."""
        message = address_instruction(self.guests.reveal(message, self.institution.lei), self.recipient)
        names = select_mappings(message, self.settings.instructions, self.instructions)
        beside = {"@now": current_time(self._zone), "@client": self._beside}
        mappings = [*map(self.mapping, names)]
        return write_instruction(
            message, own, self.settings, mappings, beside, whole_format=self.format, sent=sent
        )

    def _writers(self, name: str) -> Sequence[str]:
        """Return the mappings that write copies when the client's settings name mapping `name`."""
        return self.mapping(name).copies or (name,)

    def copy_with_differences(self, message: Confirmation, differences: Sequence[Difference]) -> list[bytes]:
        """Encode a copy of a confirmation together with its mismatches."""
        names = self._writers(self.settings.copies[message.kind])
        quotes = writes_percent(self.mapping(names[0]), is_wanted=PERCENT in self.settings.price_units)
        in_percent = quotes and message.terms.bond is not None
        return self._written(names, message, dump_differences(differences, in_percent=in_percent))

    def _written(
        self,
        names: Sequence[str],
        value: Answer | Message,
        extra: Mapping[str, Any],
        chosen: Sequence[int] | None = None,
    ) -> list[bytes]:
        """Encode a value as native messages, together or one by one as the format requires.

        chosen: for a message written once per fund, the indexes (from 0) to keep.
        """
        beside = {"@now": current_time(self._zone), "@client": self._beside, **extra}
        if "@echo" in extra:
            beside["@echo"] = undate_echo(extra["@echo"])
        messages: list[NativeMessage] = []
        on_ledger, value = value, self.guests.reveal(value, self.institution.lei)
        value = undate_copy(value, is_own=self.is_for_staff) if isinstance(value, BaseMessage) else value
        shown = prepare_copy(self.format.kind, value) if isinstance(value, BaseMessage) else value
        if self.format.lacks_price_type and isinstance(shown, BaseMessage):
            shown = unmark_units(shown, self._state.now if self._state else self._network)
            beside[NO_PRICE_TYPE] = not self.format.takes_price_type
        tree = with_stated_values(self.format.kind, shown.model_dump(mode="python", exclude_none=True))
        tree = with_client_prices(tree, extra, self.settings.price_units)
        add_guest_names(tree, value, self.settings.counterparties)
        if self.dialect:
            tree = self.dialect.rename(tree, on_ledger, extra.get("@echo", {}))
        for number, name in enumerate(names):
            if COPY in extra:
                beside[COPY] = f"{extra[COPY]}-{number}"
            messages += write_tree(self.mapping(name), tree, beside)
        messages = adjust_written(self.format.kind, value, messages)
        if self.dialect:
            messages = self.dialect.adjust(tree, value, messages)
        if chosen is not None:
            messages = [messages[number] for number in chosen]
        if not messages:
            return []
        codec = self._codec(self.mapping(names[0]))
        messages = [*map(self.format.fit_written, messages)]
        if self.format.sends_alone:
            return [codec.encode((message,)) for message in messages]
        return [codec.encode(messages)]

    def encode(self, message: NativeMessage) -> bytes:
        """Encode a native message again that the client has rejected."""
        return self._reader.encode((self.format.fit_written(message),))

    def _codec(self, mapping: MappingFile) -> Format:
        """Return a mapping's cached codec. Raises MappingError for a bad layout, dictionary or schema."""
        message = mapping.message
        if message not in self._codecs:
            try:
                self._codecs[message] = self.format.codec(message, mapping.layout)
            except (YakujoError, ValueError) as error:
                raise MappingError(f"client {self.name}, {message}: {error}") from error
        return self._codecs[message]


@cache
def _loaded(path: Path, fallback: Path | None) -> MappingFile:
    return load_mapping(path, shared_folder("mappings"), fallback)


def clear_mapping_cache() -> None:
    """Clear the cache, so that clients built from now on reload their mapping files."""
    _loaded.cache_clear()


def _is_of_funds_alone(message: Message) -> bool:
    """Return whether a message is a cancellation, or confirms one fund without a block."""
    if isinstance(message, Cancellation):
        return True
    return isinstance(message, Confirmation) and message.block is None and len(message.funds) == 1
