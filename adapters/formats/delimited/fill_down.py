"""Fill in values that a file states once for several rows, by an empty cell or "same as above".

Merged cells look like this in a text file: the first row has the trade, and the others begin with the fund.
Rows are completed one at a time, in order, so that a large file needs no extra memory.
"""

from collections.abc import Sequence

from adapters.formats.delimited.columns import FileHeader, may_have_moved
from adapters.formats.delimited.dialect import REMARKS, plain_name
from adapters.formats.delimited.layout import DelimitedLayout
from adapters.formats.delimited.non_trade_rows import is_note
from adapters.formats.delimited.row_labels import is_total
from adapters.formats.delimited.rows import DelimitedRow
from adapters.formats.delimited.shared_values import find_shared_value
from adapters.mapping.converters.human_input import is_ditto


class RowFiller:
    """A helper that fills in each row's omitted values from above: see DelimitedLayout.continued_by."""

    def __init__(self, header: FileHeader, layout: DelimitedLayout) -> None:
        self._header, self._is_named = header, not layout.told_by_meaning
        self._key = [header.places[name] for name in layout.group_by if name in header.places]
        self._own = header.places.get(layout.continued_by, -1) if header.title else -1
        shared = {name: header.places[name] for name in layout.shared if name in header.places}
        self._common = [*self._key, *shared.values()]
        self._telling = [at for name, at in shared.items() if plain_name(name) not in REMARKS]
        self._last = dict.fromkeys(self._key, "")
        self._above: Sequence[str] = ()

    def complete(self, row: DelimitedRow) -> DelimitedRow:
        """Fill in the next row's omitted cells from the rows above, in place, and return the row."""
        cells, is_keyed = row.cells, False
        for at in self._key:
            text = cells[at] if at < len(cells) else ""
            if not text or text.isspace():
                continue
            if is_ditto(text):
                cells[at] = self._last[at]
            else:
                is_name = text not in self._header.places and (text[-1].isdigit() or not is_total(text))
                self._last[at] = text if is_name else ""
            is_keyed = is_keyed or bool(self._last[at])
        if self._own >= 0 and is_keyed:
            self._above = cells
        elif self._own >= 0 and self._above and self._has_a_fund(row):
            if self._is_named and self._is_of_another(cells):
                self._above = cells  # the rows below may continue it
            if (
                len(cells) < len(self._above)
                and self._is_fund(cells)
                and not may_have_moved(row, self._header)
            ):
                cells.extend([""] * (len(self._above) - len(cells)))  # restore trailing empty cells
            for at in self._common:
                if at < min(len(cells), len(self._above)):
                    cells[at] = cells[at] if cells[at].strip() else self._above[at]
        return row

    def _has_a_fund(self, row: DelimitedRow) -> bool:
        """Return whether a row without a key is an allocation rather than a note or total."""
        cells, own = row.cells, self._own
        fund = cells[own].strip() if own < len(cells) else ""
        if not fund or is_total(fund):
            return False
        if not self._is_named:
            return True
        if any(cells[at].strip() for at in self._key if at < len(cells)):
            return False
        return self._is_fund(cells) or not is_note(row, self._header)

    def _is_fund(self, cells: Sequence[str]) -> bool:
        """Return whether a row fills every required allocation column."""
        needed = [at for at in self._header.needed if at in self._header.own]
        return len(needed) > 1 and all(at < len(cells) and cells[at].strip() for at in needed)

    def _is_of_another(self, cells: Sequence[str]) -> bool:
        """Return whether a row's trade terms differ from those above: its key was forgotten."""
        width = min(len(cells), len(self._above))
        pairs = ((cells[at], self._above[at]) for at in self._telling if at < width)
        return any(
            cell.strip() and find_shared_value([(0, cell), (0, above)]) is None for cell, above in pairs
        )
