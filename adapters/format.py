"""What a format is: two pure functions between bytes and fields, and its part of a client's file.

Fields are a tree of text: a name holds a text, a group (a list of trees) or a part (one tree). Names are
the format's own: FIX tags ("54"), ISO 20022 element names ("TradDtls", attributes as "@Ccy"), column
headers. The order in the tree is the order in the bytes. Numbers stay text until a mapping reads them.

    decode(raw)      -> one Decoded per message found in the bytes; never raises for what bytes can cause
    encode(messages) -> the bytes of these messages

A new format is a folder in adapters/formats and a row in adapters/catalog.py: see
docs/contributing/adding-a-format.md.
"""

from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar, Protocol, TypeAlias, Union, runtime_checkable

from pydantic import BaseModel, ConfigDict, SerializerFunctionWrapHandler, model_serializer

from canonical.problems import Problem

Value: TypeAlias = Union[str, "Fields", list["Fields"]]
Fields: TypeAlias = dict[str, Value]


class FieldsOfShape(dict[str, Value]):
    """Fields as a codec has read them, which nobody changes in place.

    shape: equal for messages in which the same stands, whatever it says: names, parts and lists, and no empty
    text. So a mapping need not look for what another message of the shape did not have.
    """

    __slots__ = ("shape",)

    def __init__(self, fields: Fields, shape: Hashable) -> None:
        super().__init__(fields)
        self.shape = shape


@dataclass(frozen=True, slots=True)
class NetworkReceipt:
    """A network's ACK or NAK of a message that was sent. error: None for an ACK."""

    reference: str
    error: str | None


@dataclass(frozen=True, slots=True)
class Decoded:
    """One native message: its type in the format's words, its fields, and what is wrong with them.

    message: "AS", "setr.027.001.05", or the name of a file layout; empty where it cannot be told.
    fields: as far as they could be read; they serve to answer the sender even where problems exist.
    problems: why nobody can tell what the message says, or rely on it; each refuses it.
    line: the line in the file where the message starts, from 1; None where there are no lines.
    doubts: fields that can mean two things, such as one given twice with two values; each refuses the message
    where its mapping reads the field.
    find_objections: works out `objections`, which few ask for.
    receipt: where this is the copy of a settlement instruction behind the network's answer to it.
    """

    message: str
    fields: Fields
    problems: tuple[Problem, ...] = field(default=())
    line: int | None = None
    doubts: tuple[Problem, ...] = field(default=())
    find_objections: Callable[[], tuple[Problem, ...]] = field(default=tuple, compare=False, repr=False)
    receipt: NetworkReceipt | None = None

    @property
    def objections(self) -> tuple[Problem, ...]:
        """What the standard objects to, though the message can be read: they refuse nothing.

        They say better than a mapping what is wrong with a field that it misses or cannot read.
        """
        return self.find_objections()


class Format(Protocol):
    """A codec of one client's format, made once from its settings. Pure: no I/O after construction."""

    def decode(self, raw: bytes) -> tuple[Decoded, ...]:
        """The messages in `raw`; at least one, with problems, where nothing could be read."""
        ...

    def encode(self, messages: Sequence[Decoded]) -> bytes:
        """The bytes of `messages`, in order. The caller gives only fields that the format can say."""
        ...


@runtime_checkable
class JoiningFormat(Format, Protocol):
    """A format whose files can be put together without reading them."""

    def joined(self, files: Sequence[bytes]) -> bytes:
        """One file that says all that these say, which `encode` has made."""
        ...


def joined(codec: Format, files: Sequence[bytes]) -> bytes:
    """One file that says all that these say, which the codec has written."""
    if isinstance(codec, JoiningFormat):
        return codec.joined(files)
    return codec.encode([message for raw in files for message in codec.decode(raw)])


class FormatSettings(BaseModel):
    """A format's part of a client's file, what the node must know of the format, and how its codec is made.

    In the file it is `format = "fix"`, or a table where the client needs more than the defaults:
    `format = { kind = "fix", begin_string = "FIX.4.2" }`.

    carried_alone: each message goes out by itself. Else all messages of one answer go out as one file.
    last_refusal: the mapping that refuses what no other answer fits; empty where the usual answers always do.
    objects: its codecs tell what the standard objects to in a message that can be read.
    names_bics: headers name the institution and the SP by their BICs.
    name_length: of a native message's name without its version; None where messages have none.
    names_blocks_alike: both sides call a block by one name, whoever has given it.
    says_less: it has no room for all that answers and copies say, and traces tell what was lost.
    unmapped: the one native message of a format that is the canonical layout itself and needs no mappings.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    carried_alone: ClassVar[bool] = False
    last_refusal: ClassVar[str] = ""
    objects: ClassVar[bool] = False
    names_bics: ClassVar[bool] = False
    name_length: ClassVar[int | None] = None
    names_blocks_alike: ClassVar[bool] = False
    says_less: ClassVar[bool] = False
    unmapped: ClassVar[str] = ""

    kind: str

    @property
    def choices(self) -> dict[str, str]:
        """What mappings may ask under "@client" of how this client wants things said."""
        return {}

    @property
    def sends_alone(self) -> bool:
        """Whether each message goes out by itself, by the format or by the client's wish."""
        return self.carried_alone

    def codec(self, message: str, layout: Mapping[str, Any]) -> Format:
        """The codec for one native message. layout: what its mapping says under [layout].

        Raises ValueError or YakujoError, with what to change, where settings or layout cannot be used.
        """
        raise NotImplementedError

    def codec_for_own_messages(self, message: str, layout: Mapping[str, Any]) -> Format:
        """Return a codec that reads what the node has written, without the checks of a client's identity."""
        return self.codec(message, layout)

    def read_as(self, message: str, agreed: Collection[str]) -> str:
        """The native message, of those agreed on, as which `message` is read: another version, if need be."""
        name = message[: self.name_length]
        versions = (other for other in agreed if other[: self.name_length] == name)
        return message if message in agreed else max(versions, default=message)

    @model_serializer(mode="wrap")
    def _short(self, full: SerializerFunctionWrapHandler) -> Any:
        """The name alone, where nothing else was set."""
        return full(self) if self.model_fields_set - {"kind"} else self.kind
