"""Tells a resent row from a further fill with the same number and figures, by the cells that are not read.

An execution's ID or time may be all that differs between two fills of one order. A sending time, a message's
ID or a trader's name only describes the row, and may change when it is sent again.
"""

import re
from collections.abc import Sequence
from hashlib import sha256
from typing import Final

from adapters.formats.delimited.cell_values import is_date, read_timestamp
from adapters.formats.delimited.column_names import PEOPLE, expand_words
from adapters.formats.delimited.grid import GridRow
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import IGNORED

_OF_FILL: Final = re.compile(r"\b(?:exec\w*|fill|(?:trade|deal) time)\b|約定(?:時|日時)")
_DESCRIPTIVE: Final = re.compile(
    r"\b(?:hdr|header|msg|message|sent|sending|snt|file|batch|export\w*|extract\w*|creat\w*|generat\w*"
    r"|report\w*|run|print\w*|updat\w*|modif\w*|seq|sequence|row|line|version|revision|status|comments?|notes?"
    r"|remarks?|memo|text|txt|description|name|desk|strategy|clos\w+|" + "|".join(PEOPLE.split()) + r")\b"
    r"|送信|作成|出力|更新|連番|備考"
)


def digest_fill_marks(layout: Layout, rows: Sequence[GridRow]) -> str:
    """Digest the skipped cells that may identify a fill; empty if some rows have none."""
    cells = ((at, row.cells[at].text) for row in rows for at in layout.columns.get(IGNORED, ()))
    marks = {(layout.headings[at], text) for at, text in cells if _may_identify_fill(layout, at, text)}
    return sha256(repr(sorted(marks)).encode()).hexdigest()[:16] if marks else ""


def _may_identify_fill(layout: Layout, index: int, text: str) -> bool:
    heading = layout.headings[index]
    # A word numbers nothing, and an envelope describes all its trades.
    if not re.search(r"\d", text) or (layout.table.paths and (not index or heading.startswith("/"))):
        return False
    words = f"{' '.join(expand_words(heading))} {heading.casefold()}"
    if _OF_FILL.search(words):
        return True
    return not (_DESCRIPTIVE.search(words) or is_date(text) or read_timestamp(text))
