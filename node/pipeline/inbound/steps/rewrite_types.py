"""The shape of a rewrite step: what it declares, what it is given and what it returns."""

import sqlite3
from collections.abc import Callable, Mapping
from types import MappingProxyType
from typing import Final, NamedTuple, TypeAlias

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


RewriteResult: TypeAlias = Submission | Problem | DirectReply | None
"""The rewritten submission, a reason to reject it, a local reply, or None if it adds nothing."""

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
