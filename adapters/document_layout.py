"""The [layout] settings that locate messages in a client's own JSON or XML document.

    {"sent": "2026-11-20", "batch": {"number": 7, "trades": [{"ref": "A1"}, {"ref": "A2"}]}}

With messages = "batch/trades" each trade is a message. What stands around it is its part `..`, as for the
entries of a group: "../number", "../../sent".
"""

from collections.abc import Mapping
from functools import cached_property
from typing import Annotated, Final, NamedTuple, Protocol, runtime_checkable

from pydantic import BaseModel, ConfigDict, Field

from adapters.charsets import Charset
from adapters.format import Fields, NativeMessage
from canonical.problems import Problem, Rule

ENCLOSING: Final = ".."
"""The field name under which a message holds the enclosing part of its document."""
TEXT: Final = "#"
"""The field name that holds the value of a list entry which is plain text."""
WHOLE_FILE: Final = "file"
MESSAGES_MAX: Final = 100_000
TOO_MANY: Final = f"The file has more than {MESSAGES_MAX:,} messages; split it."
DEPTH_MAX: Final = 32

Name = Annotated[str, Field(min_length=1, max_length=128)]
Place = tuple[str, ...]


class Envelope(NamedTuple):
    """An object or element on the path to the messages, with all its other content.

    messages: the positions in the file of the messages that it encloses.
    """

    place: Place
    fields: Fields
    messages: range


class DecodedDocument(NamedTuple):
    """The messages of a file, and everything around them."""

    messages: tuple[NativeMessage, ...]
    envelopes: tuple[Envelope, ...] = ()


@runtime_checkable
class DocumentFormat(Protocol):
    """A codec whose files can hold other records beside the messages."""

    @property
    def places(self) -> Mapping[Place, str]:
        """The message names, keyed by their path in the document."""
        ...

    def decode_document(self, raw: bytes) -> DecodedDocument:
        """Decode a file's messages and their envelopes."""
        ...


class DocumentLayout(BaseModel):
    """The location of the messages in one kind of JSON or XML document."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: Name
    """The native message type. The default is the mapping's `message`."""
    messages: str | dict[Name, str] = ""
    """The place of the messages, from the root on. XML requires it, and JSON defaults to the whole document.
    For several kinds, give a table such as `{ orders = "Batch/Order" }`, with the names of the client's
    `[reads]`."""
    encoding: Charset = "utf-8"
    """The encoding of files that the node writes. XML declares `cp932` as Shift_JIS. The node also reads
    this one, unless the client has a `charset`."""

    @cached_property
    def places(self) -> Mapping[Place, str]:
        """The message names, keyed by their path in the document."""
        named = {self.name: self.messages} if isinstance(self.messages, str) else self.messages
        return {tuple(filter(None, place.split("/"))): name for name, place in named.items()}

    def path_for(self, message: str) -> Place:
        """Return the path at which outgoing messages of this name are written."""
        return next(
            (place for place, name in self.places.items() if name == message), next(iter(self.places))
        )

    def reject_empty(self) -> NativeMessage:
        """Build the decoding result that rejects a document without messages."""
        places = ", ".join("/".join(place) for place in self.places)
        where = f" at {places}: put yours there" if places else ""
        text = f"There is no message{where}; if you have nothing to send, send no file."
        return self.refused(Rule.EMPTY, text)

    def refused(self, rule: Rule, text: str, line: int | None = None, value: str = "") -> NativeMessage:
        """Build the decoding result that rejects a whole document with one problem."""
        name = next(iter(self.places.values()))
        problem = Problem(field=WHOLE_FILE, value=value, rule=rule, text=text, line=line)
        return NativeMessage(name, {}, (problem,))


def drop_empty_parent(fields: Fields) -> Fields:
    """Return a message's fields, without `..` if the enclosing document has no other content."""
    around = fields.get(ENCLOSING)
    while isinstance(around, dict):
        if around.keys() - {ENCLOSING}:
            return fields
        around = around.get(ENCLOSING)
    return {name: value for name, value in fields.items() if name != ENCLOSING}
