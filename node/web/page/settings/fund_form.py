"""Convert between a fund and the fields of its form.

The form also carries the values with which it was opened, as `was_NAME`. So a request has only what the user
has edited, and a colleague's change in the meantime stays.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from pydantic import ValidationError

from canonical.settlement.standing_details import StandingDetail
from node.core.base.list_files import ListRow
from node.pipeline.funds.records import Fund, format_code, split_code
from node.pipeline.ssis.ssi_input import FIELDS
from node.pipeline.ssis.ssi_merge import merge_ssi_rows
from node.web.page.shell.day_fields import to_iso_day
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


def parse_form(form: Mapping[str, str], ssis: Sequence[StandingDetail]) -> FundRequest | dict[str, str]:
    """Return the request of a form, or the code of an error text for each invalid field.

    ssis: those in force for the fund. As in an import, an empty field of the SSI keeps its value.
    """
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
    try:
        request = FundRequest.model_validate(values)
    except ValidationError as error:
        wrong = (str(one["loc"][0]) if one["loc"][0] in EDITABLE else "code" for one in error.errors())
        errors, request = {name: f"funds_wrong_{name}" for name in wrong}, None
    ssi = {name: typed[f"ssi_{name}"] for name in SSI_FIELDS if name != "since"}
    own = {"account": request.account.code if request else "", "since": to_iso_day(typed["ssi_since"])}
    # The fund itself may be new, so its code is not looked up.
    merged = merge_ssi_rows([ListRow(0, ssi | own)] if any(ssi.values()) else [], ssis, str)
    errors |= {f"ssi_{one.field}": one.cause for one in merged.faults if f"ssi_{one.field}" in NAMES}
    if merged.faults and not errors:
        errors["ssi_place"] = "funds_ssi_empty"
    return errors if errors or request is None else request.model_copy(update={"ssis": tuple(merged.changes)})
