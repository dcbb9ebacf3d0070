"""The interface of a message format: a pure codec between bytes and fields, plus its settings.

Fields are a tree of text: a name holds a text, a group (a list of trees) or a part (one tree). Names are the
format's own: FIX tags ("54"), ISO 20022 element names ("TradDtls", attributes as "@Ccy"), column headers. The
order in the tree is the order in the bytes. Numbers stay text until a mapping reads them.

    decode(raw)      -> one Decoded per message found in the bytes; never raises for what bytes can cause
    encode(messages) -> the bytes of these messages

A new format is a folder in adapters/formats and a row in adapters/catalog.py: see
CONTRIBUTING.md.
"""

from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import (
    TYPE_CHECKING,
    Any,
    ClassVar,
    NamedTuple,
    Protocol,
    Self,
    TypeAlias,
    Union,
    runtime_checkable,
)

from pydantic import BaseModel, ConfigDict, SerializerFunctionWrapHandler, model_serializer

from canonical.problems import Problem

if TYPE_CHECKING:
    from zoneinfo import ZoneInfo

    from adapters.alliance.settings import AllianceSettings
    from adapters.statement import StatementLine, StatementPage
    from canonical.settlement.allegement import SettlementAllegement
    from canonical.settlement.statement import ReportTime

Value: TypeAlias = Union[str, "Fields", list["Fields"]]
Fields: TypeAlias = dict[str, Value]

_REJECT_CHARACTERS_MAX = 300


class ShapedFields(dict[str, Value]):
    """Decoded fields with a key for their structure. They must not be modified in place.

    shape: equal for messages with the same names, parts and lists and no empty text, whatever their values. A
    mapping can thus skip the fields that an earlier message of that shape lacked.
    """

    __slots__ = ("shape",)

    def __init__(self, fields: Fields, shape: Hashable) -> None:
        super().__init__(fields)
        self.shape = shape


class FieldError(ValueError):
    """A field to be written breaks its standard. field: its path. code: the standard's for the rule."""

    def __init__(self, text: str, field: str, code: str = "") -> None:
        super().__init__(text)
        self.field, self.code = field, code


class ReportStatus(StrEnum):
    """A network's report on a sent message."""

    ACKNOWLEDGED = "acknowledged"
    REJECTED = "rejected"
    DELIVERED = "delivered"
    OVERDUE = "overdue"
    ABORTED = "aborted"  # this copy is given up, even if it was acknowledged
    IN_DOUBT = "in_doubt"
    INFORMATION = "information"  # nothing follows from it
    UNAUTHENTICATED = "unauthenticated"  # the node's own finding about a whole file


@dataclass(frozen=True, slots=True)
class NetworkReceipt:
    """A network's report about a message that was sent. reference: the message's; empty if not stated.

    code: the network's reason. network_reference: the network's own name for the message.
    input_reference: the terminal, session and sequence number of a FIN message's input reference (MIR).
    """

    status: ReportStatus
    reference: str = ""
    code: str = ""
    network_reference: str = ""
    input_reference: str = ""


@dataclass(frozen=True, slots=True)
class ClientReject:
    """A client's reject of a message that it got. message, reference: the type and id that it names, if any.

    reason: made of codes alone, so that it may be logged. text: the client's own words.
    """

    message: str
    reference: str
    reason: str
    text: str


def clean_reject_text(text: str) -> str:
    """Shorten a client's own words, and replace what cannot be printed."""
    return "".join(one if one.isprintable() else "?" for one in text[:_REJECT_CHARACTERS_MAX])


@dataclass(frozen=True, slots=True)
class SentReferences:
    """A sent message's own reference, and that of the message that it replaces or `cancels`."""

    own: str = ""
    cited: str = ""
    cancels: bool = False


@dataclass(frozen=True, slots=True)
class NativeMessage:
    """One message in a client's own format: its type, its fields, and any decoding problems.

    message: "AS", "setr.027.001.05", or the name of a file layout; empty if unknown. fields: as far as they
    could be read; used to answer the sender even if there are problems. problems: decoding errors, each of
    which rejects the message. line: where it starts in its file, from 1; None without lines. doubts:
    ambiguous fields, such as one given twice with two values; each rejects the message if its mapping reads
    the field. find_objections: computes `objections` on demand. receipt: the network's report, which comes
    alone or in front of a copy of the message that was sent. shared: the fields that have one value for the
    whole message, which each of its rows repeats.
    """

    message: str
    fields: Fields
    problems: tuple[Problem, ...] = field(default=())
    line: int | None = None
    doubts: tuple[Problem, ...] = field(default=())
    find_objections: Callable[[], tuple[Problem, ...]] = field(default=tuple, compare=False, repr=False)
    receipt: NetworkReceipt | None = None
    shared: tuple[str, ...] = field(default=(), compare=False, repr=False)

    @property
    def objections(self) -> tuple[Problem, ...]:
        """Violations of the format's standard that do not by themselves reject the message.

        They explain a missing or unreadable field better than a mapping can.
        """
        return self.find_objections()


class AllegementReading(NamedTuple):
    """A custodian's settlement allegement or its end, or else the problems that reject it."""

    allegement: "SettlementAllegement | None"
    problems: tuple[Problem, ...]
    reference: str


class NativeStatement(NamedTuple):
    """A page of a statement, with its lines. page: None for a kind of statement that is only kept.

    lines: each with the single message that says the same, and the name of the shipped mapping for that.
    problems: they reject the page. settling_problems: they do so if its postings are to settle instructions.
    strays: about transactions that belong to no line, which leave the lines readable.
    """

    page: "StatementPage | None" = None
    lines: Iterable[tuple["StatementLine", NativeMessage, str]] = ()
    problems: tuple[Problem, ...] = ()
    settling_problems: tuple[Problem, ...] = ()
    strays: tuple[Problem, ...] = ()


class RoutableMessage(NamedTuple):
    """One message of a custodian's file, with the values that tell which firm it is for.

    subjects: the account owner's reference of each transaction in it; empty text for one that has none.
    references: others that may name an instruction. accounts: the safekeeping accounts that it reports on.
    """

    raw: bytes
    subjects: frozenset[str] = frozenset()
    references: frozenset[str] = frozenset()
    accounts: frozenset[str] = frozenset()


class Format(Protocol):
    """A codec of one client's format, made once from its settings. Pure: no I/O after construction."""

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode all messages in `raw`. Unreadable bytes give one message with problems."""
        ...

    def encode(self, messages: Sequence[NativeMessage]) -> bytes:
        """Encode `messages` in order. The caller passes only fields that the format supports."""
        ...


@runtime_checkable
class JoiningFormat(Format, Protocol):
    """A format that can merge encoded files without decoding them."""

    def merge(self, files: Sequence[bytes]) -> bytes:
        """Merge files produced by `encode` into one file with all their messages."""
        ...


def merge_files(codec: Format, files: Sequence[bytes]) -> bytes:
    """Merge files written by `codec` into one file with all their messages."""
    if isinstance(codec, JoiningFormat):
        return codec.merge(files)
    return codec.encode([message for raw in files for message in codec.decode(raw)])


class SendingDetails(NamedTuple):
    """What a message says about its own sending. fields: those that are no part of its content.

    time: the digits of the time of the sender's decision; empty if it states none. is_marked: as a possible
    resend.
    """

    fields: Mapping[str, Any]
    time: str = ""
    is_marked: bool = False


class FormatSettings(BaseModel):
    """Base class for a format's settings in a client's file, its traits, and its codec factory.

    In the file it is `format = "fix"`, or a table such as `format = { kind = "fix", begin_string = "FIX.4.2"
    }`.

    - carried_alone: each message is sent separately; otherwise all messages of one answer form one file.
    - last_refusal: the fallback mapping for rejections; empty if the usual answers always fit.
    - objects: its codecs report violations of the standard in messages that are still readable.
    - code_pattern: the codes of funds, firms and securities that it can carry.
    - states_code_sources: a code of any scheme goes into one field, beside its source.
    - names_bics: headers name the institution and the service provider by BIC.
    - name_length: length of a message type without its version; None if types have no version.
    - marks_replacements: a replacement says that it is one, and does not merely cite an earlier message.
    - names_blocks_alike: both sides use the same reference for a block, whoever assigned it.
    - reads_postings: `read_statement` gives the lines of a custodian's statement of settled transactions.
    - reports_executions: a cumulative mapping's messages are FIX execution reports.
    - says_less: it cannot carry everything in answers and copies; traces show what was lost.
    - takes_charset: its files need not say their character set, so the client's `charset` does.
    - transport_fields: a tree of the fields in which a resend may differ; None marks a whole field.
    - unmapped: the one message type of a format that is canonical already and needs no mappings.
    - voiding_status: the field and code of an answer that voids an allocation, so that a new one follows.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    carried_alone: ClassVar[bool] = False
    last_refusal: ClassVar[str] = ""
    objects: ClassVar[bool] = False
    code_pattern: ClassVar[str] = ".+"
    states_code_sources: ClassVar[bool] = False
    names_bics: ClassVar[bool] = False
    name_length: ClassVar[int | None] = None
    marks_replacements: ClassVar[bool] = True
    names_blocks_alike: ClassVar[bool] = False
    reads_postings: ClassVar[bool] = False
    reports_executions: ClassVar[bool] = False
    says_less: ClassVar[bool] = False
    takes_charset: ClassVar[bool] = False
    transport_fields: ClassVar[Mapping[str, Any]] = {}
    unmapped: ClassVar[str] = ""
    voiding_status: ClassVar[tuple[str, str] | None] = None

    kind: str

    @property
    def choices(self) -> dict[str, str]:
        """The client's output options, which mappings can test under "@client"."""
        return {}

    @property
    def sends_alone(self) -> bool:
        """Whether each message is sent separately, as the format or the client requires."""
        return self.carried_alone

    @property
    def interface(self) -> "AllianceSettings | None":
        """The settings of the SWIFT interface that the client's messages pass through, if there is one."""
        return None

    def mend_syntax(self, raw: bytes) -> bytes | None:  # noqa: ARG002 - most read each message by itself
        """Return what can be parsed of a file that has a syntax error; None if there is no such part."""
        return None

    def relax_layout(self, layout: Mapping[str, Any]) -> Mapping[str, Any] | None:  # noqa: ARG002 - as above
        """Return a layout in which every column is optional; None if a missing one rejects no whole file."""
        return None

    def read_order(self, message: NativeMessage) -> tuple[str, dict[str, str]] | None:  # noqa: ARG002 - most have none
        """Return an order-handling message's id, and the fields that its rejection repeats; else None."""
        return None

    def read_order_size(self, message: NativeMessage) -> str:  # noqa: ARG002 - as above
        """Return the quantity of the only order that a message books, as stated; empty if there is none."""
        return ""

    def read_reject(self, message: NativeMessage) -> ClientReject | None:  # noqa: ARG002 - most have none
        """Read a client's reject of a message from the node; None for any other message."""
        return None

    def read_references(self, message: NativeMessage) -> SentReferences:  # noqa: ARG002 - as above
        """Read the references of a message from the node, in a format whose clients can reject one."""
        return SentReferences()

    def take_place_of(self, message: NativeMessage, missed: NativeMessage) -> NativeMessage:  # noqa: ARG002 - as above
        """Make a message cite what a predecessor cited, which the client has rejected."""
        return message

    def fit_written(self, message: NativeMessage) -> NativeMessage:
        """Fit an answer or copy that a mapping has written to what the client's software accepts."""
        return message

    @property
    def takes_price_type(self) -> bool:
        """Whether the client accepts the field that marks a price as one in percent."""
        return True

    @property
    def takes_differences(self) -> bool:
        """Whether the client accepts the fields in which a confirmation's copy lists differences."""
        return True

    @property
    def lacks_price_type(self) -> bool:
        """Whether a price type is outside the standard, so that only clients that trade bonds accept one."""
        return False

    @property
    def can_be_routed(self) -> bool:
        """Whether `split_for_routing` reads this format, so that firms can share a custodian's link."""
        return False

    def split_for_routing(self, raw: bytes) -> Iterable[RoutableMessage]:
        """Cut a custodian's file into its messages."""
        return (RoutableMessage(raw),)

    def join_routable(self, messages: Sequence[bytes]) -> bytes:
        """Make a file of some messages that `split_for_routing` has given."""
        return b"".join(messages)

    def read_statement(self, message: NativeMessage, zone: "ZoneInfo") -> NativeStatement | None:  # noqa: ARG002 - most have none
        """Read a page of a custodian's statement; None for any other message. zone: for times in UTC."""
        return None

    def read_allegement(self, message: NativeMessage, zone: "ZoneInfo") -> AllegementReading | None:  # noqa: ARG002 - as above
        """Read a custodian's settlement allegement, or its end; None for any other message."""
        return None

    def read_answer_line(self, message: NativeMessage) -> "StatementLine | None":  # noqa: ARG002 - as above
        """Read a custodian's single answer as a statement's line; None if no standard defines its fields."""
        return None

    def read_preparation(self, message: NativeMessage, zone: "ZoneInfo") -> "ReportTime | None":  # noqa: ARG002 - as above
        """Return when a custodian has prepared a single answer, if the format has statements to compare."""
        return None

    def get_transport_fields(self, message: NativeMessage) -> Mapping[str, Any]:  # noqa: ARG002 - for subclasses
        """Return the fields in which a resend of this message may differ."""
        return self.transport_fields

    def read_sending(self, message: NativeMessage) -> SendingDetails:
        """Read what tells a resend of a response without a reference from a new response."""
        return SendingDetails(self.get_transport_fields(message))

    def with_versions(self, versions: Sequence[str]) -> Self:
        """Return the settings that send these message versions. Raises ValueError if they cannot."""
        if versions:
            raise ValueError(f'versions: the format "{self.kind}" has none')
        return self

    def with_version_of(self, sent: bytes, mapped: Sequence[str]) -> Self:  # noqa: ARG002 - for subclasses
        """Return the settings for messages about the instruction `sent`. mapped: the mappings' versions."""
        return self

    @staticmethod
    def draft_settings(samples: Sequence[bytes]) -> tuple[dict[str, Any], list[str]]:
        """Return the settings that write as a client's samples are written, and remarks about them."""
        del samples
        return {}, []

    @staticmethod
    def accept_pending(message: NativeMessage, *, is_pending: bool, has_news: bool) -> NativeMessage | None:
        """Return an answer that has no rejection's code for a trade that only waits; None to send nothing.

        is_pending: that is the whole answer's status. has_news: its text says more than that.
        """
        del is_pending, has_news
        return message

    @staticmethod
    def place_party_codes(fields: dict[str, Any], codes: Mapping[str, str], role: int) -> dict[str, Any]:
        """Put firms' codes where a copy's receiver has them. codes: by BIC and LEI. role: a manager's."""
        del codes, role
        return fields

    def mark_duplicates(self, raw: bytes) -> bytes:
        """Mark each message of an encoded file as a possible duplicate, if the format has such a mark."""
        return raw

    @staticmethod
    def has_copy_field(name: str, code: str) -> bool:  # noqa: ARG004 - for subclasses
        """Return whether `write_conditions` can add a condition of settlement to a trade message."""
        return False

    @staticmethod
    def write_conditions(fields: dict[str, Any], stated: Iterable[tuple[str, str]]) -> None:
        """Add conditions, each a name and a code, to a trade message or an instruction of a standard."""
        raise NotImplementedError

    def load_secrets(self) -> None:
        """Read the keys that a running node needs for this format. Raises SecretFileError."""
        if self.interface is not None:
            self.interface.load_keys()

    def codec(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Build the codec for one native message type. layout: the [layout] table of its mapping.

        Raises ValueError or YakujoError, with what to change, where settings or layout cannot be used.
        """
        raise NotImplementedError

    def build_reader(self, message: str, layout: Mapping[str, Any], charset: str) -> Format:
        """Build the codec for a client's files. charset: of those that are not Unicode; else the layout's."""
        del charset
        return self.codec(message, layout)

    def written_charset(self, layout: Mapping[str, Any]) -> str:
        """Return the character set of the messages that are written with a mapping's [layout]."""
        return str(layout.get("encoding", "utf-8"))

    def codec_for_own_messages(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Return a codec that reads what the node has written, without the checks of a client's identity."""
        return self.codec(message, layout)

    def resolve_message_type(self, message: str, agreed: Collection[str]) -> str:
        """Return `message` if it is an agreed type, else its newest agreed version, if there is one."""
        name = message[: self.name_length]
        versions = (other for other in agreed if other[: self.name_length] == name)
        return message if message in agreed else max(versions, default=message)

    @model_serializer(mode="wrap")
    def _short(self, full: SerializerFunctionWrapHandler) -> Any:
        """Serialize as just the format's name if nothing else is set."""
        return full(self) if self.model_fields_set - {"kind"} else self.kind
