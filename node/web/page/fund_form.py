"""Convert between a fund and the fields of its form.

The form also carries the values with which it was opened, as `was_NAME`. So a request has only what the user
has edited, and a colleague's change in the meantime stays.
"""

from collections.abc import Mapping
from typing import Final

from pydantic import ValidationError

from node.pipeline.funds.records import Fund, format_code, split_code
from node.pipeline.ssis.ssi_input import FIELDS, SsiFieldsError, parse_ssi
from node.web.page.day_fields import to_iso_day
from node.workflow.action_handlers.fund_changes import FundRequest

EDITABLE: Final = ("name", "aliases", "custodian", "last_trade_date")
SSI_FIELDS: Final = tuple(name for name in FIELDS if name != "account")
NAMES: Final = (
    *("investor", "code", "scheme", "is_new", *EDITABLE),
    *(f"was_{name}" for name in EDITABLE),
    *(f"ssi_{name}" for name in SSI_FIELDS),
)


def fill_form(fund: Fund) -> dict[str, str]:
    """Return the form's fields for an existing fund."""
    values = (fund.name, "\n".join(map(format_code, fund.aliases)), fund.custodian, fund.last_trade_date)
    fields = {name: str(value or "") for name, value in zip(EDITABLE, values, strict=True)}
    fields |= {f"was_{name}": text for name, text in fields.items()}
    return fields | {"investor": fund.investor, "code": fund.account.code, "scheme": fund.account.scheme}


def parse_form(form: Mapping[str, str]) -> FundRequest | dict[str, str]:
    """Return the request of a form, or the code of an error text for each invalid field."""
    typed, errors = {name: form.get(name, "").strip() for name in NAMES}, dict[str, str]()
    typed["last_trade_date"] = to_iso_day(typed["last_trade_date"])
    edited = {name: typed[name] for name in EDITABLE if typed[name] != typed[f"was_{name}"]}
    now, before = (
        [split_code(line.strip()) for line in typed[name].splitlines() if line.strip()]
        for name in ("aliases", "was_aliases")
    )
    values: dict[str, object] = {
        **edited,
        "account": {"code": typed["code"], "scheme": typed["scheme"] or "proprietary"},
        "is_new": bool(typed["is_new"]),
        "investor": typed["investor"] or None,
        "aliases": [one for one in now if one not in before],
        "remove_aliases": [one for one in before if one not in now],
        "last_trade_date": edited.get("last_trade_date") or None,
        "reopen": edited.get("last_trade_date") == "",
    }
    ssi = {name: typed[f"ssi_{name}"] for name in SSI_FIELDS if name != "since"}
    try:
        details = [parse_ssi(ssi | {"since": to_iso_day(typed["ssi_since"])})] if any(ssi.values()) else []
        values["ssis"] = details
        if any(one.is_end for one in details):
            errors["ssi_place"] = "funds_ssi_empty"
    except SsiFieldsError as error:
        errors |= {f"ssi_{name}": f"details_wrong_{name}" for name in error.wrong}
    try:
        request = FundRequest.model_validate(values)
    except ValidationError as error:
        wrong = (str(one["loc"][0]) if one["loc"][0] in EDITABLE else "code" for one in error.errors())
        return errors | {name: f"funds_wrong_{name}" for name in wrong}
    return errors or request
