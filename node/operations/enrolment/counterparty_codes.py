"""Read a firm's list of its counterparties, which gives the BIC or LEI for each code in its trades."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from stdnum import lei

from adapters.formats.delimited.recogniser import ColumnField, measure_share
from adapters.layout import SampleColumn
from canonical.settlement.participants import is_bic
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import read_list_rows
from node.pipeline.tables.columns.ssi_headings import BIC, combine_words

_FIRMS: Final = "broker executingbroker dealer counterparty cpty client customer manager 証券会社 取引先 顧客"


def _has_codes(column: SampleColumn) -> bool:
    return 2 * measure_share(column, lambda text: " " in text) <= 1


COUNTERPARTY_FIELDS: Final = {
    "code": ColumnField(
        f"{combine_words(_FIRMS, 'code id no number mnemonic shortname コード')} {_FIRMS} code mnemonic",
        _has_codes,
        meaning=lambda _: "",
    ),
    "name": ColumnField(f"{combine_words(_FIRMS, 'name 名')} {_FIRMS} name", meaning=lambda _: ""),
    "bic": ColumnField(f"{combine_words(_FIRMS, BIC)} {BIC}", lambda one: measure_share(one, is_bic) > 0),
    "lei": ColumnField(
        f"{combine_words(_FIRMS, 'lei')} lei", lambda one: measure_share(one, lei.is_valid) > 0
    ),
}


def read_counterparty_codes(
    path: Path, charset: str, notify: Callable[[str], None]
) -> Iterator[tuple[str, str]]:
    """Yield each code with its firm's LEI, or else its BIC. notify: gets remarks. Raises SetupError."""
    rows = read_list_rows(
        path,
        COUNTERPARTY_FIELDS,
        ("code",),
        SetupError,
        skipped=lambda _: None,
        notify=notify,
        charset=charset,
    )
    found = dict[str, str]()
    for line, cells in rows:
        code, stated = cells["code"], (cells["lei"].upper(), cells["bic"].upper())
        firm = stated[0] if lei.is_valid(stated[0]) else stated[1] if is_bic(stated[1]) else ""
        if not (code and firm):
            notify(f"{path}: line {line} lacks a code, or a valid BIC or LEI, and is left out")
        elif found.setdefault(code, firm) != firm:
            raise SetupError(f"{path}: line {line}: {code} names a second firm: keep one")
    yield from found.items()
