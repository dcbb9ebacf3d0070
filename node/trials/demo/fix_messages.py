"""FIX 4.4 messages of the demo's broker and asset manager C, built as their own systems would.

The mappings are deliberately not used here. The FIX engine adds header and trailer.
"""

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any, Final

from adapters.format import NativeMessage
from adapters.formats.fix.dictionary import get_installed_path, load
from adapters.formats.fix.format import FixFormat
from canonical.amounts import plain
from node.trials.demo.figures import DemoAllocation, DemoFigures
from node.trials.demo.market import BROKER, MARKET, DemoFirm

FixFields = dict[str, Any]

REPORT, EXECUTION, CAPTURE, CONFIRMATION = "AS", "8", "AE", "AK"
INSTRUCTION, AFFIRMATION = "J", "AU"
EXCHANGE_FEE: Final = "4"
CONSUMPTION_TAX: Final = "9"
_NO_ORDER: Final = "MANUAL"
_TIME: Final = "06:31:05"  # 15:31 in Tokyo; fixed, so a seed gives the same bytes


def encode_message(message: str, fields: Mapping[str, Any]) -> bytes:
    """Encode a FIX message without the session fields that the engine adds."""
    form = fix_format()
    return form.encode([NativeMessage(message, form.sort_fields(message, dict(fields)))])


@cache
def fix_format() -> FixFormat:
    """Return the FIX 4.4 codec for the data dictionary that quickfix installs."""
    return FixFormat(load(get_installed_path()))


def build_allocation_report(
    reference: str, manager: DemoFirm, figures: DemoFigures, *, accounts: bool = True
) -> FixFields:
    """Build an AllocationReport (AS) of the block and, with `accounts`, of each fund's amounts."""
    fields: dict[str, Any] = {
        "755": reference,
        "71": "0",
        "794": "4" if accounts else "5",
        "87": "3",
        "857": "0",
        "60": _transact_time(figures),
        **_terms(figures, manager),
        "53": str(figures.quantity),
        "6": plain(figures.price),
        "381": str(figures.gross),
        "73": [_order(figures, _broker_order(reference))],
    }
    if accounts:
        fields["78"] = list(_accounts(figures))
    return fields


def build_execution_report(reference: str, manager: DemoFirm, figures: DemoFigures) -> FixFields:
    """Build an ExecutionReport (8) for the last fill of an order, with its average price."""
    return {
        "17": reference,
        **_order(figures, _broker_order(reference)),
        "150": "F",
        "39": "2",
        "151": "0",
        "14": str(figures.quantity),
        "38": str(figures.quantity),
        "6": plain(figures.price),
        "60": _transact_time(figures),
        "381": str(figures.gross),
        **_terms(figures, manager),
    }


def build_trade_capture(reference: str, manager: DemoFirm, figures: DemoFigures) -> FixFields:
    """Build a TradeCaptureReport (AE) of the block, with only the investor's side."""
    terms = _terms(figures, manager)
    side = {
        "54": terms.pop("54"),
        "453": terms.pop("453"),
        **_order(figures, _broker_order(reference)),
        "381": str(figures.gross),
    }
    quantity, price = str(figures.quantity), plain(figures.price)
    whole = {
        "571": reference,
        "570": "N",
        "487": "0",
        "32": quantity,
        "31": price,
        "6": price,
        "60": _transact_time(figures),
    }
    return {**whole, **terms, "552": [side]}


def build_confirmation(
    reference: str, block: str, manager: DemoFirm, figures: DemoFigures, share: DemoAllocation
) -> FixFields:
    """Build a Confirmation (AK) of one fund. block: the reference of the block's execution notice."""
    return {
        "664": reference,
        "666": "0",
        "773": "2",
        "665": "4",
        "60": _transact_time(figures),
        **_terms(figures, manager),
        "73": [_order(figures, _broker_order(block))],
        "80": str(share.quantity),
        "79": share.fund.code,
        "862": [{"528": "A", "863": str(share.quantity)}],
        "6": plain(share.price),
        "381": str(share.gross),
        "118": str(share.net),
        "12": str(share.commission),
        "13": "3",
        "136": list(_fees(share)),
    }


def build_allocation_instruction(
    reference: str, manager: DemoFirm, figures: DemoFigures, *, own_figures: bool
) -> FixFields:
    """Build an AllocationInstruction (J); with `own_figures` it includes each fund's amounts."""
    return {
        "70": reference,
        "71": "0",
        "626": "1" if own_figures else "2",
        "857": "0",
        "60": _transact_time(figures),
        **_terms(figures, manager),
        "53": str(figures.quantity),
        "6": plain(figures.price),
        "381": str(figures.gross),
        "73": [_order(figures)],
        "78": list(_accounts(figures) if own_figures else _split(figures)),
    }


def mark_as_calculated(fields: FixFields) -> FixFields:
    """Mark an AllocationInstruction without amounts as accepting those calculated by the agreed rules."""
    return {**fields, "626": "8", "808": "4"}


def build_affirmation(reference: str, traded: str, *, affirmed: bool) -> FixFields:
    """Build a ConfirmationAck (AU) that affirms or rejects a confirmation. traded: its tag 75."""
    fields = {"664": reference, "75": traded, "60": f"{traded}-{_TIME}"}
    return {**fields, "940": "3"} if affirmed else {**fields, "940": "2", "774": "99", "58": "not our trade"}


def mark_as_replacement(fields: FixFields, reference: str) -> FixFields:
    """Return the fields of an AS or J message marked as the replacement of `reference`."""
    own = {"795": reference} if "755" in fields else {}
    return {**fields, "71": "1", "72": reference, "796": "1", **own}


def build_cancellation(fields: FixFields, reference: str) -> FixFields:
    """Build the cancellation of the AS or J message `fields`, under a new `reference`."""
    earlier, tag = str(fields.get("755", fields.get("70"))), "755" if "755" in fields else "70"
    own = {"795": earlier} if tag == "755" else {}
    return {**fields, tag: reference, "71": "2", "72": earlier, "796": "1", **own}


def build_parties(manager: DemoFirm) -> FixFields:
    """Build the group that names the broker and the asset manager."""
    return {
        "453": [{"448": BROKER.bic, "447": "B", "452": "1"}, {"448": manager.bic, "447": "B", "452": "9"}]
    }


def _terms(figures: DemoFigures, manager: DemoFirm) -> dict[str, Any]:
    return {
        "54": "1" if figures.buys else "2",
        "55": "[N/A]",
        "48": figures.security.isin,
        "22": "4",
        "207": MARKET,
        "75": f"{figures.dates.traded:%Y%m%d}",
        "64": f"{figures.dates.settles:%Y%m%d}",
        **build_parties(manager),
    }


def _transact_time(figures: DemoFigures) -> str:
    return f"{figures.dates.traded:%Y%m%d}-{_TIME}"


def _order(figures: DemoFigures, broker_order: str = "") -> dict[str, str]:
    own = {"37": broker_order} if broker_order else {}
    return {"11": figures.order or _NO_ORDER, **own}


def _broker_order(reference: str) -> str:
    return f"O{reference}"


def _accounts(figures: DemoFigures) -> Iterator[dict[str, Any]]:
    for share in figures.shares:
        yield {
            "79": share.fund.code,
            "80": str(share.quantity),
            "12": str(share.commission),
            "13": "3",
            "153": plain(share.price),
            "154": str(share.net),
            "136": list(_fees(share)),
        }


def _split(figures: DemoFigures) -> Iterator[dict[str, str]]:
    return ({"79": share.fund.code, "80": str(share.quantity)} for share in figures.shares)


def _fees(share: DemoAllocation) -> Iterator[dict[str, str]]:
    yield {"137": str(share.tax), "139": CONSUMPTION_TAX}
    if share.fee:
        yield {"137": str(share.fee), "139": EXCHANGE_FEE}
