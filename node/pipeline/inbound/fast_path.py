"""Fast path for messages that reach the ledger unchanged, as most do: the writer needs only their bytes.

The parser process detects them by running the writer's rewrites without a store. Any message whose rewrite
queries the store is left to the writer, which alone knows the latest submissions.
"""

import sqlite3
from collections.abc import Callable
from contextlib import suppress
from typing import Any, NamedTuple, Never

from typing_extensions import override

from canonical.submission import read_submission
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import Item, MessageParser, ParsedSubmission
from node.pipeline.inbound.steps.rewrite_types import RewriteContext
from node.pipeline.inbound.steps.rewrites import apply_rewrites


class UnchangedSubmission(NamedTuple):
    """A serialized submission that needs no rewrite. parties: the LEIs of broker and investor.

    parsed: the result of an earlier `parse` in the writer.
    """

    name: str
    source: str
    echo: dict[str, str]
    plaintext: bytes
    sender: str
    parties: tuple[str, str]
    reference: str
    parsed: ParsedSubmission | None = None

    def parse(self) -> ParsedSubmission:
        """Parse the bytes back into a full submission."""
        if self.parsed is not None:
            return self.parsed
        submission, digests = read_submission(self.plaintext)
        return ParsedSubmission(self.name, self.source, self.echo, submission, self.plaintext, digests)


class _NeedsStoreError(Exception):
    """A rewrite step needs the store, which only the writer thread can query."""


class UnavailableStore(sqlite3.Connection):
    """A stand-in connection that raises on any query, to detect rewrites that need the store."""

    def __init__(self) -> None:
        super().__init__(":memory:")

    @override
    def execute(self, *_: Any) -> Never:
        """Raise, because no store is available."""
        raise _NeedsStoreError

    @override
    def executemany(self, *_: Any) -> Never:
        """Raise, because no store is available."""
        raise _NeedsStoreError


def try_fast_path(
    item: Item,
    client: Client,
    parser: MessageParser,
    no_store: UnavailableStore,
    has_book: Callable[[str], bool],
) -> Item | UnchangedSubmission:
    """Return a submission in serialized form if no rewrite changes it or needs the store; else `item`."""
    if isinstance(item, ParsedSubmission):
        with suppress(_NeedsStoreError):
            if (
                apply_rewrites(RewriteContext(no_store, client, item, parser, no_store.execute, has_book))
                is item.submission
            ):
                sender, reference = item.submission.sender, item.submission.messages[0].reference
                return UnchangedSubmission(
                    item.name, item.source, item.echo, item.plaintext, sender, item.parties, reference
                )
    return item
