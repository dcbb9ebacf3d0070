"""Applies a file's rows with one key, from top to bottom, each as the table in `verdicts` decides."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from node.pipeline.tables.changes.block_rows import BlockError, BlockRow
from node.pipeline.tables.changes.keyed_rows import KeyedRow
from node.pipeline.tables.changes.outdated_versions import is_outdated_row
from node.pipeline.tables.changes.trade_figures import TradeFigures
from node.pipeline.tables.changes.verdicts import Fit, Mark, Relation, decide


@dataclass
class RowHistory:
    """All that is known of one key. sent: its versions on the ledger, oldest first; None for a cancellation.

    was_taken: tells whether the link has accepted this very row before, even without an effect on the ledger.
    is_with_other_counterparty: tells whether a key is in force with another counterparty.
    was_cancelled: a cancellation has arrived before any booking.
    is_booked: the firm is known to have booked the row, although it may never have reached the ledger.
    is_block_restated: the file has every row of the key's block. is_block_rebooked: it rebooks that block.
    highest: the highest version that earlier files have stated for the key. rejected: in a rejected row.
    """

    current: BlockRow | None
    sent: Sequence[BlockRow | None]
    was_taken: Callable[[KeyedRow], bool]
    is_with_other_counterparty: Callable[[str], bool]
    holds_state: bool = False
    was_cancelled: bool = False
    is_booked: bool = False
    is_block_restated: bool = False
    is_block_rebooked: bool = False
    highest: int | None = None
    rejected: int = 0
    applied: list[KeyedRow] = field(default_factory=list[KeyedRow])

    def apply(self, rows: Sequence[tuple[KeyedRow, BlockRow | None]]) -> None:
        """Bring `current` up to date. rows: each with the version that it states. Raises BlockError."""
        above: Relation | None = None
        for row, stated in rows:
            mark, fit = self._classify(row, stated, above)
            above, _, rejection = decide(mark, fit)
            is_overtaken = row.version is not None and row.version < (self.highest or 0)
            if is_overtaken and fit not in (Fit.OUTDATED, Fit.ENDED) and above is not Relation.UNCHANGED:
                if row is rows[-1][0]:
                    raise BlockError("lower_version", row.line, stated=row.version, highest=self.highest)
                above = Relation.SUPERSEDED
                continue
            # A growing file repeats its old rows above the later ones. Only the last must be up to date.
            is_history = fit in (Fit.OUTDATED, Fit.ENDED) and row is not rows[-1][0]
            if rejection and not is_history:
                raise BlockError(f"row_{rejection}", row.line, key=row.key)
            if above in (Relation.NEW, Relation.REBOOKS, Relation.CORRECTS, Relation.CANCELS):
                self.current = stated
                self.applied.append(row)
        # A change would end the hold of the rejected version, whereas a booking gets that hold.
        last = rows[-1][0]
        if self.applied and self.sent and last.version is not None and last.version < self.rejected:
            raise BlockError("below_rejected_version", last.line, stated=last.version, highest=self.rejected)

    def _classify(self, row: KeyedRow, stated: BlockRow | None, above: Relation | None) -> tuple[Mark, Fit]:
        """Classify a row. above: the verdict on the key's previous row in this file."""
        if stated is None:
            return Mark.CANCEL, self._fit_cancellation(row, above)
        if above in (Relation.CANCELS, Relation.WITHDRAWN):  # the file itself shows that this row is later
            return Mark.NEW, Fit.ENDED_CHANGED
        if self.current and stated.summary == self.current.summary:
            return row.mark, Fit.CURRENT
        is_old = not self._is_newest(row) and (self.was_taken(row) or is_outdated_row(row, stated, self.sent))
        if self.current is None:
            return self._classify_booking(row, is_old=is_old)
        if is_old:
            return row.mark, Fit.OUTDATED
        if row.mark is Mark.STATE and above:  # a state has each key once
            return Mark.NEW, Fit.CHANGED
        is_moved = _read_figures(stated).position != _read_figures(self.current).position
        return row.mark, Fit.OTHER_TRADE if is_moved and row.mark is Mark.STATE else Fit.CHANGED

    def _is_newest(self, row: KeyedRow) -> bool:
        """Tell whether a row's version shows that it is no old row, even if it repeats earlier figures."""
        return self.highest is not None and (row.version or 0) > self.highest

    def _classify_booking(self, row: KeyedRow, *, is_old: bool) -> tuple[Mark, Fit]:
        """Classify a row that states figures while its key has none in force."""
        if (is_old and not self.is_block_rebooked) or (self.was_cancelled and not self.sent):
            return row.mark, Fit.ENDED
        if self.sent:
            return row.mark, Fit.ENDED_CHANGED
        if row.mark is not Mark.NEW and self.is_with_other_counterparty(row.key):
            return row.mark, Fit.OTHER_COUNTERPARTY
        if row.mark is Mark.AMEND and self.is_block_restated:
            return Mark.AMEND, Fit.GROWN
        return Mark.NEW if self.is_booked else row.mark, Fit.UNSENT

    def _fit_cancellation(self, row: KeyedRow, above: Relation | None) -> Fit:
        """Tell which version of its key a cancelling row means."""
        if self.current is None:
            return self._fit_absent(row, above)
        stated, current = row.cancels, _read_figures(self.current)
        if self._is_old_cancellation(row, above):
            return Fit.OUTDATED
        # A file of the current state may show a row that was changed and then cancelled since the last one.
        if self.holds_state and stated.position == current.position:
            return Fit.CURRENT if stated.describes(current) else Fit.CHANGED_IN_STATE
        if row.has_errors:  # an unreadable cell may differ from the version in force
            return Fit.CHANGED
        if stated.describes(current):
            return Fit.CURRENT
        if above is Relation.SUPERSEDED:  # it may mean that old row
            return Fit.CHANGED
        return Fit.CURRENT if self._resembles_only(stated, current) else Fit.CHANGED

    def _fit_absent(self, row: KeyedRow, above: Relation | None) -> Fit:
        """Tell why a cancelling row finds no version in force."""
        if self.sent or self.applied or self.was_taken(row):
            return Fit.ENDED
        if self.is_with_other_counterparty(row.key):
            return Fit.OTHER_COUNTERPARTY
        # The firm has booked the row, and takes it back before it has reached the ledger.
        if self.is_booked or above:
            return Fit.WITHDRAWN
        return Fit.UNSENT

    def _is_old_cancellation(self, row: KeyedRow, above: Relation | None) -> bool:
        # It stands below the row that has made the version in force, or has a higher version.
        if self.applied or self._is_newest(row):
            return False
        # Without figures, it cancels the row above it, and is as old as that.
        follows_old_row = above is Relation.SUPERSEDED and not row.cancels.price
        return self.was_taken(row) or follows_old_row or is_outdated_row(row, None, self.sent)

    def _resembles_only(self, stated: TradeFigures, current: TradeFigures) -> bool:
        """Tell whether a cancellation fits only the version in force, with a rounded price or own charges."""
        loose = stated.without_amounts()
        versions = (current, *(_read_figures(version) for version in self.sent if version))
        fitting = [version for version in versions if loose.describes(version, is_exact=False)]
        return bool(fitting) and all(version == current for version in fitting)


def _read_figures(row: BlockRow) -> TradeFigures:
    return TradeFigures.from_trade(row.summary)
