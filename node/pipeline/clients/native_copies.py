"""Adjust a copy to its standard after the mapping has written it, whichever mapping that is."""

from collections.abc import Sequence
from dataclasses import replace
from decimal import ROUND_HALF_UP, Decimal
from typing import Final

from adapters.format import NativeMessage
from adapters.mapping.paths import find, parse_path, replace_text
from adapters.mapping.settlement_annotations import SHORT_SALES
from canonical.amounts import plain
from canonical.message import Said
from canonical.settlement.annotations import AnnotationKind, read_annotations

_SALES: Final = {"fix": "2", "iso20022": "SELL"}
_PRICE_DIGITS_MAX: Final = {
    "swift_mt": {"CONFDET/90DEAL/price": 14, "ORDRDET/90DEAL/price": 14},
    "iso20022": {"TradDtls/DealPric/Val/Rate": 11, "TradDtls/DealPric/Val/Amt/#": 18},
}


def adjust_copies(kind: str, message: Said, copies: Sequence[NativeMessage]) -> list[NativeMessage]:
    """Mark a short sale, and round a price that is too long for its field. kind: of the format."""
    return [_round_price(kind, _mark_short_sale(kind, message, one)) for one in copies]


def _mark_short_sale(kind: str, message: Said, copy: NativeMessage) -> NativeMessage:
    place, codes = SHORT_SALES.get(kind, ("", {}))
    for one in read_annotations(message):
        for code, meaning in codes.items():
            if one.kind is AnnotationKind.SHORT_SALE and one.value == meaning and not one.funds:
                return replace(copy, fields=replace_text(copy.fields, parse_path(place), _SALES[kind], code))
    return copy


def _round_price(kind: str, copy: NativeMessage) -> NativeMessage:
    for place, digits in _PRICE_DIGITS_MAX.get(kind, {}).items():
        for _, text in find(copy.fields, parse_path(place)):
            whole, _, fraction = text.partition(".")
            if len(whole) <= digits < len(whole + fraction):
                rounded = Decimal(text).quantize(Decimal(1).scaleb(len(whole) - digits), ROUND_HALF_UP)
                copy = replace(
                    copy, fields=replace_text(copy.fields, parse_path(place), text, plain(rounded))
                )
    return copy
