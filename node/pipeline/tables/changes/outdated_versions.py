"""Recognises outdated rows and amendments from the versions on the ledger, which every provider has.

A statement is outdated if it repeats one that has been replaced. Its action counts as well as its figures:
after "new 100, amend 200", an amendment to 100 restores the first figures, but after a further "amend 300",
an amendment to 200 may be an old file, and changes nothing.
"""

from collections.abc import Iterable, Sequence
from itertools import pairwise

from canonical.message import Cancellation
from node.pipeline.tables.base.summary import UploadedTrade
from node.pipeline.tables.changes.block_rows import BlockRow
from node.pipeline.tables.changes.identity import RowIdentity
from node.pipeline.tables.changes.keyed_rows import KeyedRow
from node.pipeline.tables.changes.sent_trades import SentTrade, SentTrades
from node.pipeline.tables.changes.trade_figures import TradeFigures
from node.pipeline.tables.changes.verdicts import Mark
from node.pipeline.tables.columns.unread import AMEND


def is_outdated(stated: object, sent: Iterable[object], in_force: object) -> bool:
    """Apply the rule. sent: the earlier statements that `stated` could be a copy of."""
    return stated != in_force and stated in sent


def is_outdated_row(row: KeyedRow, stated: BlockRow | None, sent: Sequence[BlockRow | None]) -> bool:
    """Tell whether a keyed row that is not in force is among its key's versions. None is a cancellation.

    A growing file may return to the same figures. Its second such row is old only if they were sent twice.
    """
    steps = list(pairwise((None, *sent)))
    if stated is None:
        ended = (TradeFigures.from_trade(old.summary) for old, new in steps if old and new is None)
        return sum(map(row.cancels.describes, ended)) >= row.occurrence
    sources = [new.summary for old, new in steps if new and (old or row.mark is not Mark.AMEND)]
    return sources.count(stated.summary) >= row.occurrence


def is_outdated_trade(
    sent: SentTrades,
    rows: RowIdentity,
    reference: str,
    stated: UploadedTrade,
    earlier: Sequence[SentTrade],
    current: SentTrade,
) -> bool:
    """Tell whether a trade's rows may be from an earlier file, even if a later row there replaced them."""
    if is_outdated(stated, _list_sources(sent, rows, reference, earlier), current.summary):
        return True
    versions = (*earlier, current)
    has_own_number = rows.is_numbered and reference not in rows.targets
    is_unsent = all(one.summary != stated for one in versions)
    return is_unsent and not has_own_number and was_skipped(sent, rows, versions)


def _list_sources(
    sent: SentTrades, rows: RowIdentity, reference: str, earlier: Sequence[SentTrade]
) -> list[UploadedTrade]:
    """List the versions that rows with this number and action can have produced."""
    last = None
    if rows.is_numbered:
        own = sent.find_versions(reference)
        last = sent.read(own.in_force or own.latest)
        earlier = sent.list_versions(reference) if rows.is_change or rows.is_restated else ()
    if rows.start == AMEND:  # not the first version, unless its own file had amended it already
        earlier = [one for one in earlier if one.messages[0].replaces or sent.list_skipped(one)]
    return [one.summary for one in (*earlier, last) if one]


def was_skipped(sent: SentTrades, rows: RowIdentity, versions: Iterable[SentTrade]) -> bool:
    """Tell whether rows stood above one of some versions in its file, and so never reached the ledger."""
    return any(rows.figures.describes(old) for one in versions for old in sent.list_skipped(one))


def is_outdated_cancellation(sent: SentTrades, rows: RowIdentity, reference: str) -> bool:
    """Tell whether a cancellation also fits an earlier one, after which its number was booked again."""
    sent_before = () if rows.history else sent.find_versions(reference).sent
    return any(
        rows.describes(version.figures) and isinstance(next(iter(after), None), Cancellation)
        for before, after in pairwise(sent_before)
        if (version := sent.read(before)) and sent.is_cancelled(version)
    )
