"""Read guests from the form or from a spreadsheet. Both have a row for each fund or SSI."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date
from pathlib import Path
from typing import Any, Final

from pydantic import ValidationError

from adapters.formats.delimited.recogniser import ColumnField
from node.consortium.network.guest import Guest
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import FAULTS_MAX, ListRow, read_list_rows
from node.pipeline.funds.records import fold_code, split_code
from node.pipeline.ssis.ssi_columns import SSI_FIELDS
from node.pipeline.ssis.ssi_input import (
    COLUMNS,
    KEYS,
    VALUES,
    SsiFieldsError,
    is_removal,
    parse_ssi_rows,
)
from node.pipeline.ssis.ssi_lists import SsiListReader
from node.web.page.shell.day_fields import to_iso_day
from node.web.page.shell.renderer import Translator
from node.workflow.action_handlers.guest_changes import GuestRequest, list_wrong_fields

FIRM_FIELDS: Final = {
    "name": ColumnField("name guest guestname client clientname counterparty firm 名称 会社名 取引先"),
    "lei": ColumnField("lei"),
    "bic": ColumnField("bic guestbic clientbic"),
    "codes": ColumnField(
        "codes code clientcode clientid guestcode counterpartycode brokercode 顧客コード 取引先コード"
    ),
    "addresses": ColumnField("addresses mail email emailaddress mailaddresses メール メールアドレス"),
}
SUCCESSOR_FIELDS: Final = ("successor", "successor_date", "successor_key")
_SSI_CELLS: Final = (*KEYS[1:], *VALUES, "remove")

Errors = dict[tuple[int, str], str]
"""The codes of error texts, by line and field. The firm's own fields have line 0."""


def parse_guest(sponsor: str, firm: Mapping[str, str], rows: Iterable[ListRow]) -> GuestRequest | Errors:
    """Build the request for one guest. A field that `firm` lacks stays as it is."""
    funds, ssis, errors = dict[str, dict[str, object]](), list[object](), Errors()
    for line, cells in rows:
        account = split_code(cells["account"])
        if account["code"]:
            fund = funds.setdefault(cells["account"], {"account": account})
            if cells["fund_name"] and fund.setdefault("name", cells["fund_name"]) != cells["fund_name"]:
                errors[line, "fund_name"] = "guests_differs"
        elif cells["fund_name"]:
            errors[line, "account"] = "funds_wrong_code"
        if any(cells[name] for name in _SSI_CELLS):
            row = ListRow(line, cells | {"account": account["code"], "since": to_iso_day(cells["since"])})
            try:
                [ssi] = parse_ssi_rows([row])
                if ssi.is_end and not is_removal(row):
                    errors[line, "place"] = "funds_ssi_empty"
                ssis.append(ssi)
            except SsiFieldsError as error:
                errors |= {(line, name): f"details_wrong_{name}" for name in error.wrong}
    try:
        request = GuestRequest.model_validate(
            {**_parse_firm(sponsor, firm), "funds": [*funds.values()], "ssis": ssis}
        )
    except ValidationError as error:
        return {(0, name): f"guests_wrong_{name}" for name in list_wrong_fields(error)} | errors
    return errors or request


def _parse_firm(sponsor: str, firm: Mapping[str, str]) -> dict[str, Any]:
    lei, day, key = (firm.get(name, "") for name in SUCCESSOR_FIELDS)
    successor = {"lei": lei.upper(), "from_trade_date": to_iso_day(day), "identity_key": key or None}
    values = {
        **{name: firm.get(name, "").upper() or None for name in ("id", "lei", "bic")},
        "name": firm.get("name"),
        "codes": _parse_codes(sponsor, firm.get("codes", "")),
        "receipt_figures": bool(firm.get("receipt_figures")),
        "closed": bool(firm.get("closed")),
        "addresses": list(dict.fromkeys(re.findall(r"[^,;\s]+", firm.get("addresses", "")))),
        "successor": successor if lei or day or key else None,
    }
    return {name: value for name, value in values.items() if name in firm}


def _parse_codes(sponsor: str, text: str) -> list[dict[str, str]]:
    """Read a list of codes. One without an issuer is the sponsor's own."""
    typed = (one if ":" in one else f"{sponsor}:{one}" for one in re.split("[,;、\n]", text) if one.strip())
    pairs = (one.partition(":") for one in typed)
    return [{"issuer": issuer.strip(), "code": code.strip()} for issuer, _, code in pairs]


def read_guest_file(
    sponsor: str, name: str, raw: bytes, known: Iterable[Guest], *, today: date, say: Translator
) -> dict[int, GuestRequest]:
    """Read a spreadsheet's guests, by first line. A known identifier means a change. Raises SetupError."""
    fields = FIRM_FIELDS | {one: SSI_FIELDS[one] for one in COLUMNS}
    ids = {
        key: one.id
        for one in known
        for key in _list_keys(one.lei, one.bic, (code.model_dump() for code in one.codes))
    }
    groups, found, faults = dict[str, list[ListRow]](), dict[int, GuestRequest](), list[str]()
    for row in read_list_rows(Path(name), fields, (), SetupError, raw=raw, remedy=say("guests_columns")):
        row.cells["since"] = row.cells["since"] or today.isoformat()
        keys = _list_keys(row.cells["lei"], row.cells["bic"], _parse_codes(sponsor, row.cells["codes"]))
        groups.setdefault(next(keys, ""), []).append(row)
    for code, rows in groups.items():
        faults += SsiListReader(lambda _: None, today).complete_rows(
            [one for one in rows if any(one.cells[cell] for cell in _SSI_CELLS)]
        )
        request = (
            _parse_group(sponsor, ids.get(code, ""), rows)
            if code
            else {(one.line, "codes"): "guests_wrong_codes" for one in rows}
        )
        if isinstance(request, GuestRequest):
            found[rows[0].line] = request
        else:
            faults += [
                say("guests_line", line=line or rows[0].line, field=field, text=say(text))
                for (line, field), text in request.items()
            ]
    if faults or not found:
        raise SetupError("\n".join(faults[:FAULTS_MAX]))
    return found


def _list_keys(lei: str | None, bic: str | None, codes: Iterable[Mapping[str, str]]) -> Iterator[str]:
    """Yield a guest's identifiers in the form that all spellings share. A row counts by its first."""
    yield from (one.upper().ljust(11, "X") for one in (lei, bic) if one)
    yield from (fold_code(f"{one['issuer']}:{one['code']}") for one in codes)


def _parse_group(sponsor: str, known: str, rows: Sequence[ListRow]) -> GuestRequest | Errors:
    firm = {"id": known}
    for line, cells in rows:
        for name in FIRM_FIELDS:
            if cells[name] and firm.setdefault(name, cells[name]) != cells[name]:
                return {(line, name): "guests_differs"}
    return parse_guest(sponsor, firm, rows)
