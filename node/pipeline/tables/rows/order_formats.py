"""Read a table's order formats, for the block or for each fund's row, where a tariff depends on them.

A format in only the first of a trade's rows is rejected, because it may be the block's or that fund's.
"""

from collections.abc import Iterator, Sequence

from adapters.formats.delimited.cell_values import is_blank
from adapters.mapping.base.paths import Tree
from adapters.mapping.standards.order_formats import WORD, is_order_format_column, parse_order_format
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.questions import Question, options_of
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import IGNORED, ORDER_FORMAT
from node.pipeline.tables.rows.rows import Row
from node.pipeline.terms.order_formats import find_priced_formats, read_format_words


def add_order_formats(layout: Layout, rows: Sequence[Row], document: Tree) -> list[Finding]:
    """Add the formats to a trade's document, and return the errors. rows: of each fund, else the block's."""
    if (index := layout.column(ORDER_FORMAT)) is None:
        return list(_check_unread(layout, rows, document))
    if not (priced := find_priced_formats(layout.known.directory, document)):
        return []
    words = [_read_word(row, index) for row in rows]
    unknown = {
        row.line for row, word in zip(rows, words, strict=True) if word and not parse_order_format(word)
    }
    if unknown:
        return [Finding("unknown_order_format", line, index) for line in sorted(unknown)]
    if words[1:] and not any(words[1:]) and parse_order_format(words[0]) in priced:
        return [Finding("order_format_missing", rows[1].line, index)]  # it may be the block's or the fund's
    if len(set(map(parse_order_format, words))) == 1:
        document["terms"][WORD] = words[0]
    elif document.keys().isdisjoint(
        ("allocations", "funds")
    ):  # a broker's funds without amounts are not sent
        return [Finding("differs_in_trade", rows[-1].line, index, {"line": str(rows[0].line)})]
    for name in ("allocations", "funds"):
        for fund, word in zip(document.get(name, ()), words, strict=False):
            fund[WORD] = word
    read_format_words(layout.known.directory, document)
    return []


def _read_word(row: Row, index: int) -> str:
    """Return a row's word, or else that of the block row that it allocates."""
    texts = (one.source.cells[index].text for one in (row, row.block) if one is not None)
    return next((text for text in texts if not is_blank(text)), "")


def _check_unread(layout: Layout, rows: Sequence[Row], document: Tree) -> Iterator[Finding]:
    """Ask about a format with a tariff in an ignored column. It may have been ignored before that tariff."""
    for index in layout.columns.get(IGNORED, ()):
        heading, lines = (
            " ".join(layout.table.names[index]),
            {_read_word(one, index): one.line for one in rows},
        )
        if is_order_format_column(heading, lines):
            priced = find_priced_formats(layout.known.directory, document)
            for word in (one for one in lines if parse_order_format(one) in priced):
                question = Question(
                    "unread", f"{heading}: {word}", options_of("unread", "irrelevant", "matters")
                )
                if layout.form.ask(question) != "irrelevant":
                    yield Finding("order_format_unread", lines[word], index)
