"""Record a third party's copies that wait for their trade (node.pipeline.settlement.dispatch.queued_copies).

They count as held back, so that other trades' copies pass them, and no alarm blames the link.
"""

import sqlite3
from collections.abc import Iterator
from typing import Final

from pydantic import BaseModel

from node.core.store import attempt_table, delivery_table
from node.core.store.store import drop_setting, read_setting, save_setting, settings_matching

_PREFIX: Final = "kept copies/"


class KeptCopies(BaseModel):
    """One client's waiting copies of a trade. firm: the LEI of the one that it serves.

    copies: by delivery id, in order, whether each may have arrived. is_new: they begin with the trade's
    first agreement. basis: a digest of the facts on which they were last kept back.
    """

    client: str
    firm: str
    trade: str
    is_new: bool
    copies: dict[str, bool] = {}
    basis: str = ""


def find_kept(connection: sqlite3.Connection, client: str, trade: str) -> KeptCopies | None:
    """Return a client's waiting copies of a trade, if any."""
    text = read_setting(connection, f"{_PREFIX}{client}/{trade}")
    return KeptCopies.model_validate_json(text) if text is not None else None


def iter_kept(connection: sqlite3.Connection) -> Iterator[KeptCopies]:
    """Yield all clients' waiting copies."""
    return map(KeptCopies.model_validate_json, settings_matching(connection, f"{_PREFIX}*").values())


def save_kept(connection: sqlite3.Connection, kept: KeptCopies) -> None:
    """Take copies out of their queue, and record them."""
    delivery_table.keep_back(connection, kept.copies)
    save_setting(connection, f"{_PREFIX}{kept.client}/{kept.trade}", kept.model_dump_json())


def end_kept(connection: sqlite3.Connection, kept: KeptCopies, *, sends: bool) -> None:
    """Queue waiting copies again, or leave them unsent for good."""
    drop_setting(connection, f"{_PREFIX}{kept.client}/{kept.trade}")
    if sends:
        delivery_table.release_kept(connection, kept.copies)
        for name in (name for name, may_be_known in kept.copies.items() if may_be_known):
            attempt_table.mark_in_doubt(connection, name)
