"""Take the time in a document's envelope for the version of its rows, so that an older file is known."""

import re
from contextlib import suppress
from datetime import UTC, datetime
from typing import Final

from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import IGNORED, VERSION

_TIME: Final = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}[T ][0-9]{2}:[0-9]{2}[0-9:.]*(?:Z|[+-][0-9:]+)?")


def list_envelope_columns(layout: Layout) -> list[int]:
    """Return the unread columns that come from outside a document's records; none if rows have versions."""
    paths, unread = layout.table.paths, () if VERSION in layout.columns else layout.columns.get(IGNORED, ())
    return [at for at in unread if paths and paths[at].startswith("/")]


def read_creation(envelope: list[str]) -> dict[str, str]:
    """Return the only time in these cells as a row's version, such as 20270803161502000."""
    times = {one for one in envelope if _TIME.fullmatch(one)}
    with suppress(ValueError, OverflowError):
        for moment in map(datetime.fromisoformat, times if len(times) == 1 else ()):
            return {VERSION: f"{moment.astimezone(UTC) if moment.tzinfo else moment:%Y%m%d%H%M%S%f}"[:-3]}
    return {}
