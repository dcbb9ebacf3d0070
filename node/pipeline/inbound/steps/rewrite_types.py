"""The shape of a rewrite step: what it declares, what it is given and what it returns."""

import sqlite3
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import Final, NamedTuple, TypeAlias

from canonical.journal.stances import Stance
from canonical.problems import Problem
from canonical.submission import Submission
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.history.waiting_messages import SupersededMessage
from node.pipeline.inbound.part_records import CancellationRequest
from node.pipeline.inbound.steps.traits import Trait


class RewriteContext(NamedTuple):
    """The inputs of a rewrite step. ready: the message as parsed.

    take_back: cancels unsubmitted messages. has_book: whether an institution has SSIs.
    """

    connection: sqlite3.Connection
    client: Client
    ready: ParsedSubmission
    parser: MessageParser
    take_back: Callable[[CancellationRequest], bool]
    has_book: Callable[[str], bool]
    record_ended: Callable[[SupersededMessage], None] = lambda _: None


@dataclass(frozen=True, slots=True)
class Repeat:
    """The message says nothing but what an earlier one has said. of: that one's reference."""

    of: str


@dataclass(frozen=True, slots=True)
class LocalRecord:
    """The message has had its effect at this node, and needs nothing on the ledger."""

    reason: str


@dataclass(frozen=True, slots=True)
class Doubt:
    """The message may mean any of several trades. It is rejected, and holds them all.

    between: what it would say against each, by the references that their messages have on the ledger.
    """

    problem: Problem
    between: tuple[Stance, ...]


RewriteResult: TypeAlias = Submission | Repeat | LocalRecord | Doubt | Problem | DirectReply
"""The submission as it is placed, or the named end of its route. A `Problem` rejects it."""

RewriteFunction: TypeAlias = Callable[[RewriteContext, Submission], RewriteResult]

ALL_OTHERS: Final = "all other steps"


class Rewrite(NamedTuple):
    """A step of the inbound route. It runs only if all traits in `when` hold.

    after: the names of the steps that must come before it, or ALL_OTHERS, each with the reason. A test checks
    them against the order of `REWRITES`, which alone decides.
    """

    name: str
    purpose: str
    apply: RewriteFunction
    when: tuple[Trait, ...] = ()
    after: Mapping[str, str] = MappingProxyType({})
