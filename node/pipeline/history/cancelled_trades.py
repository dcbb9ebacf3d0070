"""Find the last statements of a cancelled trade in its messages: the matching state no longer has them."""

import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from canonical.amounts import total
from canonical.contracts.facade import Stating
from canonical.message import AllocationInstruction, Cancellation, ExecutionNotice, Kind, Message, Role
from canonical.result import Result, Source, TradeStatus
from canonical.trade import Allocation, FundFigures
from node.core.store import decrypted_table
from node.pipeline.history.agreed_trades import load_last_revision
from node.pipeline.history.own_references import find_accepted
from node.pipeline.history.trade_results import iter_results


class PastStatement(NamedTuple):
    """A message that stated a trade's block or funds."""

    source: Source
    message: Stating

    @property
    def parts(self) -> Sequence[Allocation | FundFigures]:
        """The message's funds."""
        if isinstance(self.message, ExecutionNotice):
            return ()
        return (
            self.message.allocations
            if isinstance(self.message, AllocationInstruction)
            else self.message.funds
        )


def name_joined_messages(connection: sqlite3.Connection, result: Result) -> Result:
    """Give the end of a trade that has joined another its last messages, which the result does not answer."""
    agreed = load_last_revision(connection, result.trade, result.position) if result.joined else None
    if agreed is None:
        return result
    sources = tuple(dict.fromkeys(source for part in agreed.parts for source in part.sources))
    return replace(result, block=replace(result.block, sources=sources))


def list_last_statements(connection: sqlite3.Connection, last: Result) -> tuple[PastStatement, ...]:
    """List both sides' statements of a trade that was agreed, or else those of the side that cancelled it."""
    if last.status is TradeStatus.CANCEL_AGREED:
        return load_statements(connection, last, last.block.sources)
    results = (last, *map(Result.model_validate_json, iter_results(connection, last.trade)))
    sources = (one for result in results for one in result.cancellations if one.author is last.cancelled_by)
    found = [
        statement
        for source, message in _load_messages(connection, last, sources)
        if isinstance(message, Cancellation)
        for statement in _find_cancelled(connection, last, source.author, message)
    ]
    return tuple(_skip_outdated(found))


def load_statements(
    connection: sqlite3.Connection, result: Result, sources: Iterable[Source]
) -> tuple[PastStatement, ...]:
    """Load the statements among some messages about a result's trade. A destroyed day has none."""
    messages = _load_messages(connection, result, sources)
    return tuple(PastStatement(source, one) for source, one in messages if isinstance(one, Stating))


def _load_messages(
    connection: sqlite3.Connection, result: Result, sources: Iterable[Source]
) -> Iterator[tuple[Source, Message]]:
    for source in dict.fromkeys(sources):
        sender = result.broker if source.author is Role.BROKER else result.investor
        for _, submission in decrypted_table.submissions_by(connection, source.raw, sender, accepted=True)[
            :1
        ]:
            for one in submission.messages:
                if (one.kind, one.reference) == (source.kind, source.reference):
                    yield source, one


def _find_cancelled(
    connection: sqlite3.Connection, result: Result, author: Role, cancellation: Cancellation
) -> Iterator[PastStatement]:
    sender = result.broker if author is Role.BROKER else result.investor
    if (earlier := find_accepted(connection, sender, cancellation.cancels, cancellation)) is not None:
        for one in earlier.messages:
            if isinstance(one, Stating) and one.reference == cancellation.cancels:
                source = Source(author=author, kind=one.kind, reference=one.reference, raw=earlier.source)
                yield PastStatement(source, one)


def _skip_outdated(newest_first: Sequence[PastStatement]) -> Iterator[PastStatement]:
    """Leave out a statement if later ones of its kind have one of its funds, or fill the block."""
    block = next((one.message.block for one in newest_first if one.message.block), None)
    kept = defaultdict[Kind, list[Allocation | FundFigures]](list)
    for one in newest_first:
        is_first, later = one.source.kind not in kept, kept[one.source.kind]
        is_full = block is not None and total(part.quantity for part in later) >= block.quantity
        is_new = {part.account for part in later}.isdisjoint(part.account for part in one.parts)
        if is_first or (one.parts and is_new and not is_full):
            later += one.parts
            yield one
