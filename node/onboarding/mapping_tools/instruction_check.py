"""Part of `yakujo map check`: write sample instructions with a custodian's mapping."""

import json
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from typing import Final

from adapters.format import FieldError, FormatSettings, NativeMessage
from adapters.mapping.rules.diagnostics import MappingDiagnostic
from adapters.mapping.rules.rules import MappingFile
from canonical.settlement.instruction import Function, QuantityType, SettlementInstruction
from canonical.settlement.next_step import build_cancellation, build_release
from node.consortium.setup.profiles import SettlementProfile
from node.pipeline.writers.instruction_writer import InstructionWriter
from node.pipeline.writers.standard_instructions import find_reader

_OF_INSTRUCTIONS: Final = frozenset(("function", "movement", "uti", "own", "other", "owner", "@parties"))
_VARIED: Final = frozenset(("function", "movement", "quantity_type", "terms/side", "@"))
"""The fields of which the samples have every value."""
_LEI: Final = "YAKUJOTRIALFUNDS0017"
_BESIDE: Final = {
    "@now": datetime(2027, 1, 4, tzinfo=UTC),
    "@client": {"name": "Funds", "bic": "FUNDDEFF", "provider_bic": "PROVDEFF", "role": "investor"},
}


def check_instruction_mapping(mapping: MappingFile, settings: FormatSettings) -> Iterator[MappingDiagnostic]:
    """Yield an error if a mapping for a custodian can write none of the samples.

    A mapping with tables of codes for its firm's own values, such as accounts, fits no sample. Only its
    type of message is checked.
    """
    places = {*mapping.where, *(to for rule in mapping.fields_written for to in rule.to)}
    is_own_layout = not mapping.says and any(one.partition("/")[0] in _OF_INSTRUCTIONS for one in places)
    if mapping.custodian or not (find_reader(mapping.message) or is_own_layout):
        return
    if any(rule.native_codes and rule.to[0] not in _VARIED for rule in mapping.fields_written):
        yield from _check_message_type(mapping, settings) if find_reader(mapping.message) else ()
        return
    writer = InstructionWriter("", (mapping,), settings, SettlementProfile(), _BESIDE)
    faults = [] if mapping.where.keys() - _VARIED else ["`where` fits none"]
    fails_new = False
    for sample in sorted(_list_samples(), key=lambda one: one.function is not Function.NEW):
        is_new = sample.function is Function.NEW
        if fails_new and not is_new:  # a cancellation is of no use without its instruction
            break
        try:
            if writer.write(sample):
                return
        except ValueError as error:
            faults.append(str(error))
            fails_new |= is_new
    if faults:
        fault = next((one for one in faults if not one.startswith("`where`")), faults[0])
        yield MappingDiagnostic(f"this mapping can write no instruction: {fault}", key="message")


def _check_message_type(mapping: MappingFile, settings: FormatSettings) -> Iterator[MappingDiagnostic]:
    try:
        with suppress(FieldError):  # the message is empty
            settings.codec(mapping.message, mapping.layout).encode([NativeMessage(mapping.message, {})])
    except ValueError as error:
        yield MappingDiagnostic(f"this mapping can write no instruction: {error}", key="message")


def _list_samples() -> Iterator[SettlementInstruction]:
    for side, movement, net in (("buy", "receive", "1001"), ("sell", "deliver", "999")):
        sample = SettlementInstruction.model_validate_json(
            json.dumps(
                {
                    "function": "new",
                    "reference": "Y000000000000001",
                    "uti": f"{_LEI}1",
                    "common": "C1",
                    "role": "investor",
                    "movement": movement,
                    "owner": {"lei": _LEI, "bic": "FUNDDEFF"},
                    "counterparty": {"lei": _LEI, "bic": "BRKRDEFF"},
                    "terms": {
                        "side": side,
                        "instrument": {"isin": "JP3633400001", "japan_code": "7203"},
                        "trade_date": "2027-01-04",
                        "settlement_date": "2027-01-06",
                    },
                    "account": {"code": "F1"},
                    "quantity": "100",
                    "price": {"value": "10", "currency": "JPY"},
                    "commission": {"amount": "1", "currency": "JPY"},
                    "consumption_tax": {"amount": "0", "currency": "JPY"},
                    "gross": {"amount": "1000", "currency": "JPY"},
                    "net": {"amount": net, "currency": "JPY"},
                    "place": "JJSDJPJT",
                    "own": {"agent": "CUSTJPJT", "account": "1"},
                    "other": {"agent": "AGNTJPJT", "account": "2"},
                }
            )
        )
        for one in (replace(sample, quantity_type=kind) for kind in QuantityType):
            yield from (one, build_cancellation(one), build_release(one))
