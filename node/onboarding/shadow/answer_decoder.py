"""Decode the answers and copies that either system sent to a client."""

from collections.abc import Iterator
from dataclasses import dataclass

from adapters.format import Fields, Format, NativeMessage
from adapters.mapping.file import MappingFile
from canonical.problems import Problem, Rule
from node.onboarding.shadow.written_fields import OutboundFields
from node.pipeline.clients.client import Client

ANSWER = "answer"
_UNKNOWN = Problem(
    field="message", rule=Rule.UNSUPPORTED, text="the client's file has no mapping for this message type"
)


@dataclass(frozen=True, slots=True)
class AnswerSubject:
    """The key that pairs the two systems' messages. kind: "answer", or the native type of a copy.

    fund: empty for the whole trade. message: the native type.
    """

    kind: str
    reference: str
    fund: str
    message: str


class UnreadableAnswerError(Exception):
    """The bytes fit none of the client's layouts. problem: what the likeliest layout found wrong."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.text)
        self.problem = problem


class AnswerDecoder:
    """A decoder of the messages sent to one client, based on the mappings that write them."""

    def __init__(self, client: Client) -> None:
        self.client = client.name
        answers = list(_answering(client))
        copies = list(_copying(client))
        self._answers = {mapping.message for mapping in answers}
        by_message: dict[str, list[MappingFile]] = {}
        for mapping in (*answers, *copies):
            by_message.setdefault(mapping.message, []).append(mapping)
        self.fields = {message: OutboundFields(found) for message, found in by_message.items()}
        self._codecs: list[Format] = [
            client.format.codec(message, found[0].layout) for message, found in by_message.items()
        ]

    def read(self, raw: bytes) -> dict[AnswerSubject, list[Fields]]:
        """Decode `raw` and group its native messages by subject. Raises UnreadableAnswerError."""
        found: dict[AnswerSubject, list[Fields]] = {}
        for one in self._decoded(raw):
            known = self.fields[one.message]
            kind = ANSWER if one.message in self._answers else one.message
            about = AnswerSubject(kind, known.reference(one), known.fund(one), one.message)
            found.setdefault(about, []).append({name: value for name, value in one.fields.items() if value})
        return found

    def _decoded(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode with the first layout that fits, since files do not name their layout."""
        first: Problem | None = None
        for codec in self._codecs:
            messages = codec.decode(raw)
            if all(one.message in self.fields and not one.problems for one in messages):
                self._codecs.remove(codec)
                self._codecs.insert(0, codec)  # the next file is likely to be of the same kind
                return messages
            problems = [problem for one in messages for problem in one.problems]
            first = first or next(iter(problems), None)
        raise UnreadableAnswerError(first or _UNKNOWN)


def _answering(client: Client) -> Iterator[MappingFile]:
    """Yield the mappings that write answers and rejections."""
    names = [client.format.last_refusal] if client.format.last_refusal else []
    for name in client.settings.reads.values():
        mapping = client.mapping(name)
        names += [*mapping.answer, *mapping.refusal]
    yield from (client.mapping(name) for name in dict.fromkeys(names))


def _copying(client: Client) -> Iterator[MappingFile]:
    """Yield the mappings that write copies of counterparty messages, and third parties' drop copies."""
    for name in dict.fromkeys((*client.settings.copies.values(), client.settings.result)):
        if name:
            mapping = client.mapping(name)
            yield from (client.mapping(other) for other in mapping.copies or (name,))
