"""The relationships whose past this node is still matching, in portions: see node.pipeline.replica.

Meanwhile the store shows their trades as they once were. So the node reads no message of their firms, does
no due settlement work, and lets no new instruction leave. A record moves on in the transaction of each
portion, so a crash neither skips nor repeats an entry.
"""

import json
import sqlite3
from typing import Final, NamedTuple

from node.core.store.store import drop_setting, read_setting, save_setting

_SETTING: Final = "catch-ups"


class CatchUp(NamedTuple):
    """A relationship to catch up on. position: of the entry that has made it readable.

    were_read: this node could decrypt its entries when they arrived. since: where its unmatched entries
    begin. reached: the position of the next portion; None before the first, which finds `since`.
    """

    broker: str
    investor: str
    position: int
    were_read: bool
    since: int = 0
    reached: int | None = None

    @property
    def sides(self) -> tuple[str, str]:
        """The broker and the investor."""
        return self.broker, self.investor


def list_catch_ups(connection: sqlite3.Connection) -> list[CatchUp]:
    """List the unfinished catch-ups in their order. Only the first can have begun."""
    return [CatchUp(*one) for one in json.loads(read_setting(connection, _SETTING) or "[]")]


def save_catch_ups(connection: sqlite3.Connection, catch_ups: list[CatchUp]) -> None:
    """Replace the list of unfinished catch-ups."""
    if catch_ups:
        save_setting(connection, _SETTING, json.dumps(catch_ups))
    else:
        drop_setting(connection, _SETTING)
