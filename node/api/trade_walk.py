"""Trades from the latest to the first, by walking back through what was said.

However many there are, a page of them costs as much as it holds, or as it may look at.

A trade stands where its first word stands; one whose sides took back all they said, where its last result is.
"""

from collections.abc import Iterator

from canonical.contracts.facade import relationship
from canonical.message import Kind, Role
from node.inspection.trades import message_record, opening_of
from node.inspection.view import View
from node.store import outcome_table, said_table

NO_POSITION = 2**62


def walked(
    view: View, sides: frozenset[str], before: int, count_max: int
) -> Iterator[tuple[int, tuple[str, ...]]]:
    """Positions in falling order, each with the ids of the trades that stand there.

    sides: one institution, or two: theirs alone. before: the position where to begin, itself left out.
    count_max: of submissions, of whomever, to look at.
    """
    messages: dict[int, list[tuple[str, Role, Kind, str]]] = {}
    rows = said_table.messages_before(view.connection, before, count_max)
    for position, broker, investor, kind, reference, sender in rows:
        known = messages.setdefault(position, [])
        if sides <= {broker, investor}:
            role = Role.BROKER if sender == broker else Role.INVESTOR
            known.append((relationship(broker, investor), role, Kind(kind), reference))
    for position, said in messages.items():
        yield position, tuple(dict.fromkeys(_standing_at(view, position, said))) if said else ()


def _standing_at(view: View, position: int, said: list[tuple[str, Role, Kind, str]]) -> Iterator[str]:
    for between, role, kind, reference in said:
        record = message_record(view, between, role, kind, reference)
        opening = opening_of(view, record.half) if record is not None else None
        if opening is not None and opening[0] == position:
            yield opening[1]
    yield from outcome_table.cancelled_at(view.connection, position)
