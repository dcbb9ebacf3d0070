"""Page through trades, newest first, by scanning submissions backwards.

The cost of a page is bounded, however many trades there are. A trade sorts at the position of its first
message; a fully cancelled one at that of its last result.
"""

from collections.abc import Iterator

from canonical.contracts.facade import relationship
from canonical.message import Kind, Role
from node.core.store import decrypted_table, outcome_table
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import find_trade_start, message_record

NO_POSITION = 2**62


def scan_trades(
    view: StoreReader, sides: frozenset[str], before: int, count_max: int
) -> Iterator[tuple[int, tuple[str, ...]]]:
    """Yield ledger positions in descending order, each with the ids of the trades that sort there.

    sides: one or two institutions to filter by. before: the exclusive start position. count_max: the most
    submissions to scan, whoever sent them.
    """
    messages: dict[int, list[tuple[str, Role, Kind, str]]] = {}
    rows = decrypted_table.messages_before(view.connection, before, count_max)
    for position, broker, investor, kind, reference, sender in rows:
        known = messages.setdefault(position, [])
        if sides <= {broker, investor}:
            role = Role.BROKER if sender == broker else Role.INVESTOR
            known.append((relationship(broker, investor), role, Kind(kind), reference))
    for position, said in messages.items():
        yield position, tuple(dict.fromkeys(_standing_at(view, position, said))) if said else ()


def _standing_at(view: StoreReader, position: int, said: list[tuple[str, Role, Kind, str]]) -> Iterator[str]:
    for between, role, kind, reference in said:
        record = message_record(view, between, role, kind, reference)
        opening = find_trade_start(view, record.half) if record is not None else None
        if opening is not None and opening[0] == position:
            yield opening[1]
    yield from outcome_table.cancelled_at(view.connection, position)
