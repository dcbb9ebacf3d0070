"""Says what a user's edits do to a rejected message, by reading the bytes of its correction.

An edit has an effect if the node would read the message differently without it.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from hashlib import sha256
from typing import Final, NamedTuple

from node.pipeline.clients.client import Client
from node.pipeline.clients.fingerprints import CONTENT, STAMP
from node.pipeline.clients.message_parser import (
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
    decode_with_sources,
)
from node.pipeline.tables.answered_file import attach_answers, split_answers
from node.pipeline.tables.changes.identity import IDENTITY
from node.workflow.uploads.rejected_cells import RejectedCell

_FINGERPRINTS: Final = (CONTENT, STAMP, IDENTITY)  # these change with any text, even one that is not read


class CellChange(NamedTuple):
    """A cell of the rejected message, and its text in the correction."""

    cell: RejectedCell
    text: str


def list_changes(before: Sequence[RejectedCell], after: Sequence[RejectedCell]) -> tuple[CellChange, ...]:
    """List the differences between the cells of a rejected message and those of its correction."""
    texts, known = {one.key: one.text for one in after}, {one.key for one in before}
    added = [replace(one, text="") for one in after if one.key not in known]
    pairs = (CellChange(one, texts.get(one.key, "")) for one in (*before, *added))
    return tuple(one for one in pairs if one.text != one.cell.text)


def find_idle_edits(
    client: Client, parser: MessageParser, raw: bytes, edited: Sequence[RejectedCell]
) -> tuple[RejectedCell, ...]:
    """Find the edited cells without which a correction means the same. raw: the correction's bytes."""
    (head, file), digest = split_answers(raw), sha256(raw).hexdigest()
    *earlier, texts = head.corrections

    def read(kept: Mapping[str, str]) -> list[object]:
        tried = attach_answers(head.model_copy(update={"corrections": (*earlier, kept)}), file)
        return list(_iter_meanings(client, parser, digest, tried))

    edits = defaultdict[tuple[str, str, str], list[RejectedCell]](list)
    for cell in edited:  # a block's value that is changed in each of a table's rows is one edit
        edits[cell.field, cell.text, texts[cell.key]].append(cell)
    whole, idle = read(texts), list[RejectedCell]()
    for cells in edits.values():
        undone = {one.key for one in cells}
        if read({key: text for key, text in texts.items() if key not in undone}) == whole:
            idle += cells
    return tuple(idle)


def _iter_meanings(client: Client, parser: MessageParser, digest: str, raw: bytes) -> Iterator[object]:
    """Yield all that the node takes from some bytes, but not the texts that it only repeats in answers."""
    for message, source in decode_with_sources(client, digest, raw, parser):
        for item in parser.items_of_message(client, message, source):
            if isinstance(item, ParsedSubmission):
                notes = {at: one for at, one in item.echo.items() if at[0] == "@" and at not in _FINGERPRINTS}
                yield item.submission.messages, notes
            elif isinstance(item, UnresolvedMessage):
                checked = parser.check(client, item.name, (item.decoded,), item.source)
                yield checked.mapped.document, checked.problems, item.decoded.problems
            else:
                yield item
