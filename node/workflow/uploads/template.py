"""Writes the workbook that a firm can fill in, with its funds and counterparties as drop-down lists."""

from collections.abc import Callable, Sequence
from io import BytesIO
from typing import Any, Final

from adapters.formats.delimited.table import column_letter
from canonical.message import Role
from node.consortium.network.network_file import Network
from node.pipeline.tables.base.limits import ROWS_MAX
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.columns.column_guess import COUNTERPARTY, CURRENCY, SECURITY
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    COMMISSION,
    NET,
    PRICE,
    QUANTITY,
    REFERENCE,
    SETTLEMENT_DATE,
    SIDE,
    TAX,
    TRADE_DATE,
    label_of,
)

COLUMNS: Final = (
    *(REFERENCE, COUNTERPARTY, TRADE_DATE, SETTLEMENT_DATE, SIDE, SECURITY, PRICE, CURRENCY),
    *(ACCOUNT, QUANTITY, COMMISSION, TAX, NET),
)
_FORMATS: Final = {
    **dict.fromkeys((REFERENCE, SECURITY, ACCOUNT), "@"),
    **dict.fromkeys((TRADE_DATE, SETTLEMENT_DATE), "yyyy-mm-dd"),
}
_LISTS: Final = "Lists"


def write_template(network: Network, institution: str, say: Callable[[str], str]) -> bytes:
    """Return the workbook. say: gives a word of the page in the reader's language."""
    from openpyxl import Workbook  # noqa: PLC0415 - slow, and rarely needed
    from openpyxl.styles import Font  # noqa: PLC0415 - as above
    from openpyxl.worksheet.datavalidation import DataValidation  # noqa: PLC0415 - as above

    book = Workbook()
    trades: Any = book.active
    trades.title, trades.freeze_panes = say("template_sheet"), "A2"
    lists = book.create_sheet(_LISTS)
    lists.sheet_state = "hidden"
    choices = _list_choices(network, institution, say)
    for index, meaning in enumerate(COLUMNS):
        letter, values = column_letter(index), choices.get(meaning, ())
        trades.cell(1, index + 1, say(label_of(meaning))).font = Font(bold=True)
        trades.column_dimensions[letter].width = 28 if meaning == COUNTERPARTY else 16
        trades.column_dimensions[letter].number_format = _FORMATS.get(meaning, "General")
        for row, value in enumerate(values, start=1):
            lists.cell(row, index + 1, value).data_type = "s"  # a name that begins with = is no formula
        if values:
            choice = DataValidation(type="list", formula1=f"{_LISTS}!${letter}$1:${letter}${len(values)}")
            choice.add(f"{letter}2:{letter}{ROWS_MAX + 1}")
            trades.add_data_validation(choice)
    saved = BytesIO()
    book.save(saved)
    return saved.getvalue()


def _list_choices(network: Network, institution: str, say: Callable[[str], str]) -> dict[str, Sequence[str]]:
    known = MasterDataLookup(network, institution)
    investors = {one.lei for one in known.partners} if known.own.role is Role.BROKER else {institution}
    return {
        COUNTERPARTY: [one.name for one in known.partners],
        SIDE: [say("value_buy"), say("value_sell")],
        CURRENCY: ["JPY", "USD", "EUR", "GBP"],
        ACCOUNT: sorted({one.account.code for one in network.funds if one.investor in investors}),
    }
