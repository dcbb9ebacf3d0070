"""The results of reading, writing and comparing messages without a node."""

from dataclasses import dataclass
from decimal import Decimal
from typing import Literal, NamedTuple

from canonical.message import Message, Role
from canonical.problems import Problem

NoteKind = Literal["assumed", "derived", "placeholder", "lookup", "unread", "lost", "changed"]
Verdict = Literal["agreed", "consistent", "incomplete", "differs", "unpaired"]


@dataclass(frozen=True, slots=True)
class TranslationNote:
    """A point in which a result has more or less than its source states."""

    kind: NoteKind
    text: str

    def __str__(self) -> str:
        return f"{self.kind}: {self.text}"


class StatedField(NamedTuple):
    """A code or reference, with its place in a native message."""

    place: str
    value: str


class UnmatchedAmount(NamedTuple):
    """An amount that the canonical messages lack. fund: empty for the block's."""

    fund: str
    name: str
    value: Decimal


@dataclass(frozen=True, slots=True)
class Statement:
    """The canonical messages in one native message, such as a block and its confirmation.

    fields, amounts: for the notes and the comparison, and no part of the public interface.
    """

    sender: Role
    messages: tuple[Message, ...]
    fields: tuple[StatedField, ...] = ()
    amounts: tuple[UnmatchedAmount, ...] = ()


@dataclass(frozen=True, slots=True)
class ParsedInput:
    """The accepted messages of a file. problems: of the rejected ones."""

    statements: tuple[Statement, ...] = ()
    problems: tuple[Problem, ...] = ()
    notes: tuple[TranslationNote, ...] = ()

    @property
    def messages(self) -> tuple[Message, ...]:
        """All canonical messages, in the file's order."""
        return tuple(message for statement in self.statements for message in statement.messages)


@dataclass(frozen=True, slots=True)
class Translation:
    """Messages in another format. Its problems and notes include those of the reading."""

    text: str
    problems: tuple[Problem, ...]
    notes: tuple[TranslationNote, ...]


@dataclass(frozen=True, slots=True)
class FieldDifference:
    """A field in which two sides differ. fund: empty for the whole trade. explanation: empty if unknown."""

    fund: str
    field: str
    broker: str
    investor: str
    explanation: str = ""


@dataclass(frozen=True, slots=True)
class TradeMatch:
    """One trade of a comparison, with the references of each side's messages.

    verdict: "consistent" if nothing differs but a side has stated no amounts, "incomplete" if a side lacks
    a fund or a security cannot be identified, and "unpaired" if the matching finds no counterpart.
    """

    description: str
    verdict: Verdict
    broker: tuple[str, ...]
    investor: tuple[str, ...]
    differences: tuple[FieldDifference, ...]


@dataclass(frozen=True, slots=True)
class MatchReport:
    """The trades of two files. Its problems and notes include those of both readings."""

    trades: tuple[TradeMatch, ...]
    problems: tuple[Problem, ...]
    notes: tuple[TranslationNote, ...]

    @property
    def matches(self) -> bool:
        """Whether all messages were read, and all that both sides state is equal."""
        is_equal = (
            trade.verdict in ("agreed", "consistent") and not trade.differences for trade in self.trades
        )
        return bool(self.trades) and not self.problems and all(is_equal)
