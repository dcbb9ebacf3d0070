"""Adjust a copy to its standard after the mapping has written it, whichever mapping that is."""

from collections.abc import Sequence
from copy import deepcopy
from dataclasses import replace
from decimal import ROUND_HALF_UP, Decimal
from typing import Any, Final

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree, find, parse_path, replace_text
from adapters.mapping.converters.short_references import make_alias
from adapters.mapping.standards.capacities import has_capacity, write_capacity
from adapters.mapping.standards.stated_conditions import SHORT_SALES
from canonical.amounts import FeeKind, plain
from canonical.identifiers import REMARK_CHARACTERS_MAX
from canonical.message import BaseMessage, Confirmation
from canonical.settlement.annotations import (
    AnnotationKind,
    list_parts,
    list_settlements,
    read_annotations,
    without_annotations,
)
from canonical.settlement.instruction import SettlementInstruction
from canonical.trade import FundFigures
from node.pipeline.writers.native_settlement import (
    complete_copies,
    complete_instruction,
    direct_credits,
    with_conditions_in_remarks,
)

_DISCLOSED_MAX: Final = 4  # more would not fit into the text field of every format
_STANDARDS: Final = ("fix", "swift_mt", "iso20022")
_CANCELLATION: Final = "setr.029"
_CONFIRMATION: Final = "setr.027"
_ID_CHARACTERS_MAX: Final = 35
_TAXES: Final = (FeeKind.TRANSACTION_TAX, FeeKind.LOCAL_TAX, FeeKind.WITHHOLDING_TAX, FeeKind.STAMP)
_SALES: Final = {"fix": "2", "iso20022": "SELL"}
_PRICE_DIGITS_MAX: Final = {
    "swift_mt": {"CONFDET/90DEAL/price": 14, "ORDRDET/90DEAL/price": 14},
    "iso20022": {"TradDtls/DealPric/Val/Rate": 11, "TradDtls/DealPric/Val/Amt/#": 18},
}


def prepare_copy(kind: str, message: BaseMessage) -> BaseMessage:
    """Give a message the remarks that its copy shows. kind: of the format."""
    return with_conditions_in_remarks(kind, _with_disclosed_in_remarks(without_annotations(message)))


def _with_disclosed_in_remarks(message: BaseMessage) -> BaseMessage:
    """Name the charges that are part of price or commission. In a fee's field they would count twice."""
    funds = (one for one in list_parts(message) if isinstance(one, FundFigures))
    fees = [(fund.account.code, fee) for fund in funds for fee in fund.disclosed or ()]
    if not fees:
        return message
    texts = [
        f"{fee.kind.replace('_', ' ')} {fee.charge.currency} {plain(fee.charge.amount)} ({code})"
        for code, fee in fees
    ]
    if len(texts) > _DISCLOSED_MAX:
        texts = sorted({fee.kind.replace("_", " ") for _, fee in fees})
    remarks = f"Included charges: {', '.join(texts)}. {message.remarks or ''}"
    return message.model_copy(update={"remarks": remarks[:REMARK_CHARACTERS_MAX].strip()})


def adjust_written(kind: str, value: object, written: list[NativeMessage]) -> list[NativeMessage]:
    """Adjust the messages that were written for a copy or an instruction."""
    if isinstance(value, SettlementInstruction):
        return [complete_instruction(kind, value, direct_credits(value, one)) for one in written]
    return adjust_copies(kind, value, written) if isinstance(value, BaseMessage) else written


def adjust_copies(kind: str, message: BaseMessage, copies: Sequence[NativeMessage]) -> list[NativeMessage]:
    """Add chains, conditions and capacity, and round a price that is too long. kind: of the format."""
    completed = _adjust_funds(kind, message, complete_copies(kind, message, copies))
    marked = _mark_short_sale(kind, message, [_mark_details(message, one) for one in completed])
    return [_round_price(kind, one) for one in _number_only_fund(message, marked)]


def _number_only_fund(message: BaseMessage, copies: list[NativeMessage]) -> list[NativeMessage]:
    """Number the setr.027 of a block's only fund, which would otherwise have the block's TxId."""
    path = parse_path("Id/TxId")
    confirmations = (copy for copy in copies if copy.message.startswith(_CONFIRMATION))
    match [text for copy in confirmations for _, text in find(copy.fields, path)]:
        case [block, fund] if block == fund:
            name = f"{message.reference}/1"
            if len(name) > _ID_CHARACTERS_MAX:
                name = make_alias(message.reference, 1)
            return [
                *copies[:-1],
                replace(copies[-1], fields=replace_text(copies[-1].fields, path, fund, name)),
            ]
    return copies


def _adjust_funds(
    kind: str, message: BaseMessage, copies: Sequence[NativeMessage]
) -> Sequence[NativeMessage]:
    """State each fund's capacity, and leave out a consumption tax of zero beside another tax."""
    funds = [one for one in list_parts(message) if isinstance(one, FundFigures)]
    confirmed = message if isinstance(message, Confirmation) and has_capacity(message) else None
    if kind not in _STANDARDS or not (confirmed or any(map(_has_only_other_tax, funds))):
        return copies
    copies = [replace(one, fields=deepcopy(one.fields)) for one in copies]
    heads: list[Tree] = [one.fields for one in copies if not one.message.startswith(_CANCELLATION)]
    levels = [account for head in heads for account in head.get("78", ())] or heads
    if len(levels) - len(funds) in (0, 1):  # the block's message may come first
        for level, fund in zip(levels[-len(funds) :], funds, strict=True):
            if confirmed is not None:
                write_capacity(level, confirmed, fund)
            if _has_only_other_tax(fund):
                _drop_consumption_tax(level)
    return copies


def _has_only_other_tax(fund: FundFigures) -> bool:
    return not fund.consumption_tax.amount and any(fee.kind in _TAXES for fee in fund.fees)


def _drop_consumption_tax(level: Tree) -> None:
    if "136" in level:
        level["136"] = [one for one in level["136"] if one.get("139") != "9"]
    if "AMT" in level.get("SETDET", ()):
        level["SETDET"]["AMT"] = [one for one in level["SETDET"]["AMT"] if "19COAX" not in one]
    for amounts in level.get("OthrAmts", ()):
        if len(amounts) > 1:
            amounts.pop("CsmptnTax", None)


def _mark_details(message: BaseMessage, copy: NativeMessage) -> NativeMessage:
    """Say that a FIX account has full settlement details: without 780, its receiver uses its defaults.

    A 780 that holds the instructions, such as "phone for instructions", stays as its sender stated it.
    """
    accounts: Any = copy.fields.get("78", ())
    marked = [{"780": "2", "172": "0", **one} if "85" in one else one for one in accounts]
    if len(marked) == len(parts := list_parts(message)):
        for number, part in enumerate(parts):
            for one in read_annotations(message, part.account):
                if one.kind is AnnotationKind.CONDITION and one.field == "780":
                    marked[number] = {**accounts[number], "780": one.value}
    return copy if marked == list(accounts) else replace(copy, fields={**copy.fields, "78": marked})


def _mark_short_sale(kind: str, message: BaseMessage, copies: list[NativeMessage]) -> list[NativeMessage]:
    place, codes = SHORT_SALES.get(kind, ("", {}))
    stated = {
        one.conditions.short_sale if one and one.conditions else None for one in list_settlements(message)
    }
    noted = {
        one.value
        for one in read_annotations(message)
        if one.kind is AnnotationKind.SHORT_SALE and not one.funds
    }
    for code, meaning in codes.items():
        if (noted or stated) == {meaning}:
            path = parse_path(place)
            return [replace(one, fields=replace_text(one.fields, path, _SALES[kind], code)) for one in copies]
    return copies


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
