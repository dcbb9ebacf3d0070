"""Carries a group of keyed rows from the reader, which has no store, to the step that applies them."""

import json
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from hashlib import sha256
from typing import Final

from pydantic import BaseModel

from canonical.amounts import plain
from canonical.message import Message
from node.pipeline.tables.changes.identity import IDENTITY, RowIdentity
from node.pipeline.tables.changes.row_versions import read_version
from node.pipeline.tables.changes.trade_figures import TradeFigures
from node.pipeline.tables.changes.verdicts import Mark
from node.pipeline.tables.columns.column_guess import ACTION
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import ALLOCATION_ID, BLOCK_QUANTITY, REMARKS
from node.pipeline.tables.columns.unread import NEW
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.tables.rows.row_keys import OWN_KEY, take_cited_key
from node.pipeline.tables.rows.rows import Row

KEYED_ROWS: Final = "@keyed/rows"
"""The echo key of KeyedRows."""
STATED_KEYS: Final = "@keyed/stated"
"""The echo key, in the correction of a block, of the keys that its file has stated, one on each line."""
CITING_ROW: Final = "@keyed/citing"
"""The echo key of a single row as KeyedRows, for the case that it cites a row and not a block."""


class KeyedRow(BaseModel):
    """A row with a key of its own. part, index: the messages that state it, and its fund's place in them.

    digest: of its action and figures. occurrence: 2 if its key returns to them in the file, and so on.
    rebooking: for a cancellation, the digest of the row that books its key again.
    cancels: the figures that a cancellation states. has_errors: it also has a code that nobody knows.
    own_key: its own allocation ID, if `key` is that of a row which it cites. version: as declared.
    """

    key: str
    line: int
    mark: Mark = Mark.NEW
    part: int = 0
    index: int = 0
    digest: str = ""
    rebooking: str = ""
    occurrence: int = 1
    block_quantity: Decimal | None = None
    cancels: TradeFigures = TradeFigures()
    has_errors: bool = False
    own_key: str = ""
    version: int | None = None


class KeyedRows(BaseModel):
    """A group's rows in the file's order. parts: their messages, except the submission's."""

    rows: list[KeyedRow]
    parts: dict[int, tuple[Message, ...]] = {}


def pack_rows(
    parts: Sequence[Draft], main: Draft, identities: Mapping[int, RowIdentity], outdated: Collection[int]
) -> str:
    """Return a group's echo. main: the part whose messages are the submission. outdated: lines to omit."""
    by_key = defaultdict[str, list[KeyedRow]](list)
    rows = (row for at, part in enumerate(parts) for row in _iter_rows(at, part, identities[part.line]))
    ordered = sorted((row for row in rows if row.line not in outdated), key=lambda row: row.line)
    for row in ordered:
        by_key[row.key].append(row)
    for history in by_key.values():
        _count_occurrences(history)
    others = {at: one.messages for at, one in enumerate(parts) if one is not main and one.messages}
    rows_alone = KeyedRows(rows=ordered).model_dump(mode="json", exclude_defaults=True)
    return json.dumps(KeyedRows(rows=[], parts=others).model_dump(mode="json") | rows_alone)


def pack_citing_row(layout: Layout, draft: Draft, identity: RowIdentity) -> dict[str, str]:
    """Return the echo of a trade that is one row with a citation. Only the store can tell what it cites."""
    is_single = len(draft.rows) == 1 and not (draft.removed or identity.history)
    if not is_single or (row := take_cited_key(layout, draft.rows[0])) is None:
        return {}
    keyed = replace(draft, rows=[row])
    return {CITING_ROW: pack_rows([keyed], keyed, {draft.line: identity}, ())}


def _iter_rows(number: int, part: Draft, identity: RowIdentity) -> Iterator[KeyedRow]:
    for index, row in enumerate(part.rows):
        found = KeyedRow(
            key=row.values[ALLOCATION_ID],
            line=row.line,
            mark=Mark.STATE if row.is_restated and row.values[ACTION] == NEW else Mark(row.values[ACTION]),
            part=number,
            index=index,
            digest=_digest(row),
            own_key=row.values.get(OWN_KEY, ""),
            version=read_version([row]),
        )
        if part.cancels:
            found.cancels, found.has_errors = identity.figures, identity.has_errors
        else:
            found.block_quantity = row.values.get(BLOCK_QUANTITY)
        yield found


def _digest(row: Row) -> str:
    """Digest what is read of a row, so that it is recognised in any notation and order of columns."""
    values = (*row.values.items(), *(("rate", one) for one in row.rates.values()))
    read = sorted(
        (name, plain(value) if isinstance(value, Decimal) else str(value))
        for name, value in values
        if name not in (REMARKS, BLOCK_QUANTITY)
    )
    return sha256(repr(read).encode()).hexdigest()[:16]


def _count_occurrences(history: Sequence[KeyedRow]) -> None:
    """Number the recurrences of a key's equal rows, and note the rebooking that follows a cancellation.

    Amendments to 100, 200, 100 and 100 get the numbers 1, 1, 2 and 2: a direct repeat is the same row.
    """
    counts, above = Counter[str](), ""
    for row, below in zip(history, (*history[1:], None), strict=True):
        counts[row.digest] += row.digest != above
        row.occurrence, above = counts[row.digest], row.digest
        if row.mark is Mark.CANCEL and below and below.mark is not Mark.CANCEL:
            row.rebooking = below.digest


def list_unnumbered_keys(echo: Mapping[str, str]) -> list[str]:
    """List the keys of an echo's rows if their block has no number, so that only the keys name them."""
    identity = RowIdentity.model_validate_json(echo.get(IDENTITY, "{}"))
    if KEYED_ROWS not in echo or identity.is_numbered:
        return list(identity.row_keys)
    return list(dict.fromkeys(one.key for one in KeyedRows.model_validate_json(echo[KEYED_ROWS]).rows))


def covers_rows(new: Mapping[str, str], old: Mapping[str, str]) -> bool:
    """Tell from two echoes whether a message can take another's place. Keyed rows need all its keys."""
    if KEYED_ROWS not in new or KEYED_ROWS not in old:
        return KEYED_ROWS not in new
    own, others = (KeyedRows.model_validate_json(one[KEYED_ROWS]).rows for one in (new, old))
    keys, changed = {one.key for one in own}, {one.key for one in own if one.mark is not Mark.NEW}
    return all(one.key in (keys if one.mark is Mark.NEW else changed) for one in others)
