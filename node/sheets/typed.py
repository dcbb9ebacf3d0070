"""Lines that people type or paste into the page, as the list that they would have saved."""

import csv
from io import StringIO
from typing import Final

from node.sheets.look import List
from node.sheets.mapping import BYTES_MAX

NAME: Final = "typed.csv"


def typed_list(text: str) -> List | None:
    """Lines with tabs between the cells, as a spreadsheet copies them, or with commas; None for no line.

    Columns in which nothing stands below the first line are left out. Text that is too large to be a table
    is kept as it is: the preview says what is wrong with it.
    """
    lines = text.replace("\r\n", "\n")
    delimiter = "\t" if "\t" in lines else ","
    try:
        rows = [row for row in csv.reader(StringIO(lines), delimiter=delimiter) if any(map(str.strip, row))]
    except csv.Error:
        return List(NAME, text.encode())
    width = max(map(len, rows), default=0)
    if width * len(rows) > BYTES_MAX:
        return List(NAME, text.encode())
    rows = [[*row, *[""] * (width - len(row))] for row in rows]
    filled = [place for place in range(width) if any(row[place].strip() for row in rows[1:])]
    if not filled:
        return None
    saved = StringIO()
    csv.writer(saved).writerows([row[place] for place in filled] for row in rows)
    return List(NAME, saved.getvalue().encode())
