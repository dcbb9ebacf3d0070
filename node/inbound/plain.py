"""Messages that go to the ledger as they were read, as most do: the writer needs no more than their bytes.

The reader finds that out by the same rewrites that the writer would try. It has no store to give them, so
whatever asks the store is left to the writer, which alone knows what was said a moment ago.
"""

import sqlite3
from collections.abc import Callable
from contextlib import suppress
from typing import Any, NamedTuple, Never

from typing_extensions import override

from canonical.submission import read_submission
from node.clients.client import Client
from node.clients.parsing import Item, Parser, Ready
from node.inbound.steps.rewrites import Sent, meaning


class Plain(NamedTuple):
    """What is Ready, without the submission itself. parties: the LEIs of broker and investor."""

    name: str
    source: str
    echo: dict[str, str]
    plaintext: bytes
    sender: str
    parties: tuple[str, str]

    def ready(self) -> Ready:
        """The same with all that it says."""
        submission, digests = read_submission(self.plaintext)
        return Ready(self.name, self.source, self.echo, submission, self.plaintext, digests)


class _NeedsStoreError(Exception):
    """A rewrite has asked what the writer alone knows."""


class NoStore(sqlite3.Connection):
    """What rewrites are given in the place of the store."""

    def __init__(self) -> None:
        super().__init__(":memory:")

    @override
    def execute(self, *_: Any) -> Never:
        """Nothing can be asked."""
        raise _NeedsStoreError

    @override
    def executemany(self, *_: Any) -> Never:
        """Nor written."""
        raise _NeedsStoreError


def plain_if_so(
    item: Item, client: Client, parser: Parser, no_store: NoStore, has_book: Callable[[str], bool]
) -> Item | Plain:
    """What a client has sent, as plain where it is. has_book: see Sent."""
    if isinstance(item, Ready):
        with suppress(_NeedsStoreError):
            if meaning(Sent(no_store, client, item, parser, no_store.execute, has_book)) is item.submission:
                sender = item.submission.sender
                return Plain(item.name, item.source, item.echo, item.plaintext, sender, item.parties)
    return item
