"""Write docs/appendix/columns.md from the tables of headings by which imports recognise columns."""

from collections.abc import Iterator

from adapters.formats.delimited.column_names import CONVERSION_NAMES, NAMES, SIDED_QUANTITIES, UPLOAD_NAMES
from adapters.messages import TEXTS
from canonical.fund_amounts import FUND_AMOUNTS
from node.operations.governance.master_lists import PRIVATE_FUND
from node.operations.securities.columns import HEADINGS
from node.pipeline.ssis.ssi_columns import SSI_FIELDS
from node.pipeline.tables.columns.meanings import FIELDS, IGNORED, ORDER, UNOWNED_ORDER, label_of
from node.pipeline.tables.columns.ssi_headings import BIC, PARTIES
from scripts.appendix_tables import APPENDIX, format_table

PAGE = APPENDIX / "columns.md"
TEXT = """\
# Columns and their headings

This page lists the fields that `--column FIELD=HEADING` accepts, and the headings that Yakujo knows for each.
[Tables](../integrators/tables.md#assign-a-column) explains how to assign a column. scripts/column_docs.py
writes this page.

Headings are shown as they are compared: in lower case, and without spaces, punctuation or accents. So
`tradedate` covers "Trade Date" and `TRADE_DATE`. Common abbreviations such as `TRD_DT` count too. A known
heading does not decide alone, because the column's values must fit the field.

## Trades

{trades}
A column with one fund's quantities has the field `quantity of CODE`. The column for `order_format` is
recognised by its [heading and values](../integrators/amounts.md). These headings of a quantity also state the
side:

{sides}
## SSIs

[Funds and SSIs](../clerks/funds-and-ssis.md) explains these fields. Headings such as "A/C No" are
[read by their context](../integrators/tables.md#columns-in-lists-of-ssis-and-funds). The heading of a bank,
owner or depository may also end in one of these:
{bic}.

{ssis}
## Funds

Only a firm's private list has `name`, because all members read the public list.

{funds}
## Securities

These are the fields of [`yakujo data securities import`](../operators/master-data.md).

{securities}"""
_ALSO = {  # further entries of the vocabulary that lead to a field
    "counterparty": ("broker", "investor"),
    "security": tuple(name for name in NAMES if name.startswith("terms/instrument/")),
    UNOWNED_ORDER: (ORDER,),
}


def page() -> str:
    """Return the text of the page."""
    ssis = {name: PARTIES.get(name, field.names) for name, field in SSI_FIELDS.items() if name != IGNORED}
    return TEXT.format(
        trades=format_table(("field", "meaning", "headings"), _list_trade_fields()),
        sides=_format_headings(SIDED_QUANTITIES, "side"),
        ssis=_format_headings(ssis),
        bic=_join_words(BIC),
        funds=_format_headings({name: field.names for name, field in PRIVATE_FUND.items()}),
        securities=_format_headings({name: f"{name} {words}" for name, words in HEADINGS.items()}),
    )


def _list_trade_fields() -> Iterator[tuple[str, str, str]]:
    for name, meaning in FIELDS.items():
        label = TEXTS["en"].get(label_of(meaning)) or FUND_AMOUNTS[name].english.capitalize()
        keys = (meaning, *_ALSO.get(name, ()))
        words = (table.get(key, "") for table in (NAMES, UPLOAD_NAMES, CONVERSION_NAMES) for key in keys)
        yield f"`{name}`", label, _join_words(" ".join(words))


def _format_headings(headings: dict[str, str], subject: str = "field") -> str:
    rows = ((f"`{name}`", _join_words(words)) for name, words in headings.items())
    return format_table((subject, "headings"), rows)


def _join_words(words: str) -> str:
    return ", ".join(sorted(set(words.replace("_", "").split())))


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
