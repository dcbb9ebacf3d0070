"""SWIFT MT messages of the demo's asset manager D: an MT514 for each fund, an MT517 for each MT515."""

from collections.abc import Iterator
from typing import Any, Final

from adapters.format import Fields, NativeMessage
from adapters.formats.swift_mt.format import SwiftMtFormat
from canonical.amounts import plain
from node.trials.demo.figures import DemoAllocation, DemoFigures
from node.trials.demo.market import BROKER, MANAGER_D, MARKET, PROVIDER_BICS

ALLOCATION, CONFIRMATION, AFFIRMATION, STATUS = "MT514", "MT515", "MT517", "MT509"
_MT: Final = SwiftMtFormat()


def build_messages(reference: str, figures: DemoFigures) -> list[Fields]:
    """Build one MT514 for each fund, linked by the block's reference."""
    total = len(figures.shares)
    return [_fund(reference, number, total, figures, s) for number, s in enumerate(figures.shares, start=1)]


def encode_file(given: list[Fields]) -> bytes:
    """Encode MT514 messages as one file."""
    return _MT.encode([NativeMessage(ALLOCATION, fields) for fields in given])


def decode_file(raw: bytes) -> tuple[NativeMessage, ...]:
    """Decode the SWIFT MT messages in a received file."""
    return _MT.decode(raw)


def build_affirmations(raw: bytes) -> Iterator[tuple[str, bytes]]:
    """Yield a name and an MT517 affirmation for each MT515 confirmation in a received file."""
    for one in decode_file(raw):
        if one.message == CONFIRMATION:
            general: Any = one.fields["GENL"]
            confirmed = general["20SEME"]["reference"]
            reference = f"E{confirmed[2:]}"
            yield reference.replace("/", "-"), _MT.encode([_affirmation(reference, confirmed)])


def _affirmation(reference: str, confirmed: str) -> NativeMessage:
    link: Fields = {"13LINK": {"number": CONFIRMATION.removeprefix("MT")}, "20RELA": {"reference": confirmed}}
    general: Fields = {
        "20SEME": {"reference": reference},
        "23": {"function": "NEWM"},
        "95AFFM": {"bic": MANAGER_D.bic},
        "LINK": [link],
    }
    fields: dict[str, Any] = {"header": _header(), "GENL": general}
    return NativeMessage(AFFIRMATION, fields)


def _fund(block: str, number: int, total: int, figures: DemoFigures, share: DemoAllocation) -> dict[str, Any]:
    order = [{"13LINK": {"number": "502"}, "20RELA": {"reference": figures.order}}] if figures.order else []
    buyer, seller = (MANAGER_D, BROKER) if figures.buys else (BROKER, MANAGER_D)
    return {
        "header": _header(),
        "GENL": {
            "20SEME": {"reference": f"{block}-{number}"},
            "23": {"function": "NEWM"},
            "22TRTR": {"code": "TRAD"},
            "99ALLO": {"number": f"{number:03}"},
            "99TOAL": {"number": f"{total:03}"},
            "LINK": [{"20MAST": {"reference": block}}, *order],
        },
        "CONFDET": {
            "98TRAD": {"date": f"{figures.dates.traded:%Y%m%d}"},
            "98SETT": {"date": f"{figures.dates.settles:%Y%m%d}"},
            "90DEAL": {"type": "ACTU", "currency": "JPY", "price": plain(figures.price)},
            "94TRAD": {"code": "EXCH", "text": MARKET},
            "22BUSE": {"code": "BUYI" if figures.buys else "SELL"},
            "22PAYM": {"code": "APMT"},
            "CONFPRTY": [
                {"95BUYR": {"bic": buyer.bic}},
                {"95SELL": {"bic": seller.bic}},
                {"95INVE": {"bic": MANAGER_D.bic}, "97SAFE": {"account": share.fund.code}},
            ],
            "36ALLO": {"type": "UNIT", "quantity": str(share.quantity)},
            "35": {"isin": figures.security.isin},
        },
    }


def _header() -> Fields:
    return {"sender": MANAGER_D.bic, "receiver": PROVIDER_BICS[MANAGER_D.sp]}
