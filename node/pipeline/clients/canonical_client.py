"""Clients that send and receive the canonical JSON layout itself, without mappings or loss."""

from collections.abc import Collection, Mapping, Sequence
from datetime import date
from functools import cached_property
from types import MappingProxyType
from typing import BinaryIO

from typing_extensions import override

from adapters.format import NativeMessage
from adapters.formats.canonical_json.format import (
    CANONICAL,
    SUBMISSION,
    TEXT,
    CanonicalJson,
    add_json_pointer,
    parse_submission,
)
from adapters.mapping.mapping import LEFT, Completer, MappingResult, read_reference
from adapters.sections import FileSurvey
from canonical.answer import Answer, with_plain_id
from canonical.encoding import canonical_bytes
from canonical.identifiers import Party
from canonical.message import CLASSES, Kind, Message
from canonical.problems import Problem
from canonical.settlement.annotations import without_annotations
from canonical.submission import Submission
from canonical.trade import Terms
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import ClientSettings, SettingsError
from node.pipeline.clients.client import Client
from node.pipeline.clients.stated_objections import STATED_MESSAGES
from node.pipeline.clients.table_client import TableClient
from node.pipeline.history.dated_names import undate_answer, undate_copy
from node.pipeline.terms.as_stated import without_as_stated


def build_client(settings: ClientSettings, network: Network, provider_bic: str | None) -> Client:
    """Build a client from its settings. Raises SettingsError, MappingError."""
    client = _build_for_format(settings, network, provider_bic)
    if settings.blotter is not None and (settings.drop_copy or not isinstance(client, TableClient)):
        raise SettingsError(
            f"client {settings.name}: [blotter] needs a mapping with [table]:"
            " draft the client with `yakujo client add --sample`, or remove [blotter]"
        )
    return client


def _build_for_format(settings: ClientSettings, network: Network, provider_bic: str | None) -> Client:
    if settings.format.unmapped:
        return CanonicalClient(settings, network, provider_bic)
    client = Client(settings, network, provider_bic)
    has_table = any(one.table for one in [*client.reads.values()][:1])  # the first one decodes every file
    return TableClient(settings, network, provider_bic) if has_table else client


class CanonicalClient(Client):
    """A client that uses the canonical JSON layout and needs no mappings."""

    @override
    def _load(self, provider_bic: str | None) -> None:
        self._json = CanonicalJson()

    @override
    def is_information(self, name: str, decoded: NativeMessage) -> bool:
        """Return False: canonical messages are never for information only."""
        return False

    @override
    def is_custodian(self, name: str) -> bool:
        """Return False: custodians use their own formats."""
        return False

    @override
    def is_fill(self, name: str, decoded: NativeMessage) -> bool:
        """Return False: a canonical notice covers the whole block."""
        return False

    @override
    def needs_store(self, name: str, decoded: NativeMessage) -> bool:
        """Return False: a canonical submission is self-contained."""
        return False

    @override
    def cites_own_message(self, name: str, decoded: NativeMessage) -> bool:
        """Return False: a canonical message names both parties."""
        return False

    @override
    def is_cumulative(self, name: str) -> bool:
        """Return False: a canonical message states what it replaces."""
        return False

    @override
    def sends_funds_alone(self, name: str) -> bool:
        """Return False: each canonical message keeps its own reference."""
        return False

    @property
    @override
    def may_confirm_singly(self) -> bool:
        """Always False: a canonical client states its block itself."""
        return False

    @override
    def _decode_sent(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode the JSON submission in `raw`."""
        return self._json.decode(raw)

    @override
    def survey(self, file: BinaryIO) -> FileSurvey:
        """Return no sections: a canonical submission cannot be split."""
        return FileSurvey()

    @override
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
        """Validate a JSON submission, and return its messages and problems."""
        own = Party(lei=self.institution.lei)
        role = self.institution.role.value
        messages, problems, document = parse_submission(_text(parts), role, own, complete)
        listed = document.get("messages", [document])  # a single message needs no list
        first = listed[0] if isinstance(listed, list) and listed and isinstance(listed[0], dict) else {}
        return MappingResult(
            messages=messages,
            problems=problems,
            reference=messages[0].reference if messages else read_reference(first),
            trade_date=next(filter(None, map(_trade_date, messages)), None),
            kinds=tuple(m.kind for m in messages) or tuple(_kinds(first)),
            document={"replaces": first.get("replaces"), STATED_MESSAGES: [] if messages else listed},
        )

    @override
    def locate_problems(
        self, name: str, parts: Sequence[NativeMessage], given: Mapping[str, str], problems: Sequence[Problem]
    ) -> tuple[Problem, ...]:
        """Return the problems, each pointing at its JSON pointer in the submission."""
        own = Party(lei=self.institution.lei)
        _, _, document = parse_submission(_text(parts), self.institution.role.value, own)
        return tuple(add_json_pointer(document, problem) for problem in problems)

    @override
    def echo(self, name: str, *parts: NativeMessage) -> dict[str, str]:
        """Return no fields: canonical answers cite the message that they refer to."""
        return {}

    @override
    def foreign_echo(
        self, submission: Submission, cancelled: Submission | None = None
    ) -> tuple[str, dict[str, str]] | None:
        """Return the canonical mapping name and no fields, for a message sent through another provider."""
        return CANONICAL, {}

    @override
    def answer(self, name: str, answer: Answer, echo: Mapping[str, str]) -> list[bytes]:
        """Encode the answer as canonical JSON."""
        return [self._encode(with_plain_id(undate_answer(answer, self.institution.role)))]

    @cached_property
    def alleged_with(self) -> str | None:
        """The canonical mapping name: this client always receives alleged trades."""
        return CANONICAL

    @override
    def select_for_copy(self, messages: Sequence[Message]) -> Sequence[Message]:
        """Select all messages of the wanted kinds: each is copied separately."""
        return [message for message in messages if message.kind in self.settings.copies]

    @override
    def copy(
        self,
        message: Message,
        echo: Mapping[str, str] = MappingProxyType({}),
        earlier: Message | None = None,
        ended: Collection[str] = (),
    ) -> list[bytes]:
        """Encode the message as canonical JSON, if the client wants copies of its kind."""
        plain = without_as_stated(without_annotations(message))
        return (
            [self._encode(undate_copy(plain, is_own=self.is_for_staff))]
            if message.kind in self.settings.copies
            else []
        )

    @override
    def can_copy_cancellation(self, earlier: Message) -> bool:
        """Return False: a cancellation is copied like any other message."""
        return False

    @override
    def result_for_third_party(self, answer: Answer) -> list[bytes]:
        """Encode the answer as canonical JSON, if the client wants results."""
        return [self._encode(answer)] if self.settings.result else []

    def _encode(self, value: Answer | Message) -> bytes:
        return canonical_bytes(self.guests.reveal(value, self.institution.lei))


def _text(parts: Sequence[NativeMessage]) -> str:
    [decoded] = parts
    text = decoded.fields[TEXT]
    assert decoded.message == SUBMISSION
    assert isinstance(text, str)
    return text


def _kinds(first: dict[str, object]) -> list[Kind]:
    return [kind for kind in CLASSES if kind.value == first.get("kind")]


def _trade_date(message: Message) -> date | None:
    terms: Terms | None = getattr(message, "terms", None)
    return terms.trade_date if terms is not None else None
