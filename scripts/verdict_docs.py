"""Write docs/appendix/row-verdicts.md from the cells of the decision table."""

from pathlib import Path

from node.pipeline.tables.changes.verdicts import ANY, DECISIONS, Mark, Relation

PAGE = Path(__file__).resolve().parents[1] / "docs" / "appendix" / "row-verdicts.md"
_HEAD = """\
# What a row does

For firms that send [their own tables](../integrators/tables.md), to predict what a correction does.
Find the row's
action, and then how it compares with what was sent under its key. A rejected row changes nothing, and neither
do the other rows of its block in that file. The page asks, or shows an error, where a link rejects.

A key [may recur on another trade date](../integrators/sequence.md#references), also within one file.
In a state file it then needs another security or side, or else 12 hours' distance, another settlement date
and other figures.

Rows count from top to bottom, and an old row above a later one with its key is passed over. A row is a repeat
if both its action and its figures were sent before. For example, after "new 600" and "amend 500", "amend 600"
is a correction. A further "amend 500" is a repeat, and is rejected.

scripts/verdict_docs.py writes this page from the table that the node decides by.
"""
_HEADINGS = {
    Mark.NEW: "New, or no action in a file of changes",
    Mark.STATE: "No action, in a file of the current state",
    Mark.AMEND: "Amend",
    Mark.CANCEL: "Cancel",
    ANY: "Doubts that come first, whatever the action",
}
_RESULTS = {
    **dict.fromkeys((Relation.NEW, Relation.RESEMBLES, Relation.REBOOKS), "booked"),
    **dict.fromkeys((Relation.UNCHANGED, Relation.CANCELLED, Relation.WITHDRAWN), "no effect"),
    Relation.CORRECTS: "corrected",
    Relation.CANCELS: "cancelled",
}


def page() -> str:
    """Return the page's text."""
    lines = [_HEAD]
    for mark, heading in _HEADINGS.items():
        lines += [f"## {heading}", "", "| if | result | reason |", "|---|---|---|"]
        lines += (
            f"| {fit.value} | {'rejected' if cell.rejection else _RESULTS[cell.relation]} | {cell.reason} |"
            for (own, fit), cell in DECISIONS.items()
            if own is mark
        )
        lines.append("")
    return "\n".join(lines)


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
