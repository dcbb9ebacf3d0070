"""Writes conditions of settlement into an ISO 20022 message after its mapping, whichever mapping that is."""

from collections.abc import Iterable
from typing import Any, Final

from adapters.mapping.base.paths import Tree, parse_path, put
from adapters.mapping.standards.stated_conditions import STANDARD_ISSUER
from adapters.mapping.standards.written_chain import build_proprietary_id
from canonical.conditions import CODE_LISTS

_ELEMENTS: Final = {
    "trade": "TradTxCond",
    "delivery": "SttlmTxCond",
    "partial_settlement": "PrtlSttlmInd",
    "transaction": "SttlmTxTp",
    "stamp_duty": "StmpDtyTaxBsis",
    "ownership_change": "BnfclOwnrsh",
    "registration": "Regn",
    "restriction": "LglRstrctns",
    "gross_settlement": "SctiesRTGS",
    "cash_system": "CshClrSys",
    "settlement_system": "SttlmSysMtd",
    "netting": "NetgElgblty",
    "central_counterparty": "CCPElgblty",
    "guarantee_letter": "LttrOfGrnt",
    "borrowing": "AutomtcBrrwg",
    "standing_fx": "FxStgInstr",
    "do_not_instruct": "SttlmInstrGnrtn",
    "hold": "HldInd",
    "settlement_capacity": "SttlgCpcty",
    "tax_capacity": "TaxCpcty",
}
_NOT_IN_TRADES: Final = ("safekeeping_place", "PARC", "PARQ")
"""The conditions and codes that only instructions have."""
_FLAGS: Final = {
    "ownership_change": ("NBEN", "YBEN"),
    "gross_settlement": ("NRTG", "YRTG"),
    "netting": ("NNET", "YNET"),
    "central_counterparty": ("NCCP", "YCCP"),
    "guarantee_letter": ("NLEG", "YLEG"),
    "standing_fx": ("SINO",),
}
"""The codes that ISO 20022 writes as false and as true."""
_SETR_CODES: Final = {
    "trade": """SPCC SECN SEBN SCBN SCRT SERT SCCR SECR CAST SPPR SPCU SPEX GTDL
        """,
    "delivery": "ASGN CLEN DIRT DLWM DRAW EXER FRCL KNOC PHYS CSDP SPCS SPDL SPST UNEX",
    "transaction": "TRAD PLAC SYND ISSU",
    "registration": "NREG YREG",
    "restriction": "144A NRST RSTR",
    "cash_system": "GROS NETS",
    "settlement_system": "NSET YSET",
    "borrowing": "LAMI NBOR YBOR",
    "do_not_instruct": "true",
}
"""The code lists of setr.027, some of which are shorter than those of an instruction."""


def has_copy_field(name: str, code: str) -> bool:
    """Return whether a setr.027 can state a condition."""
    return {name, code}.isdisjoint(_NOT_IN_TRADES) and (name != "stamp_duty" or "/" in code)


def write_conditions(fields: Tree, conditions: Iterable[tuple[str, str]]) -> None:
    """Add conditions, each a name and a code, to a setr.027 or a sese.023."""
    is_instruction = "QtyAndAcctDtls" in fields
    for name, code in conditions:
        if name == "safekeeping_place":
            kind, _, bic = code.partition("/")
            place = parse_path("QtyAndAcctDtls/SfkpgPlc/SfkpgPlcFrmt")
            put(fields, place, {"TpAndId": {"SfkpgPlcTp": kind, "Id": bic}})
            continue
        element = "SctiesTxTp" if is_instruction and name == "transaction" else _ELEMENTS[name]
        holder = (
            fields["TradDtls"]
            if name == "trade"
            else fields.setdefault("SttlmParams", {"SttlmTxTp": {"Cd": "TRAD"}})
        )
        value = _build_value(name, code, is_instruction=is_instruction)
        kept = [one for one in _as_list(holder.get(element)) if one != value]
        holder[element] = [*kept, value] if name in CODE_LISTS else value


def _build_value(name: str, code: str, *, is_instruction: bool) -> Tree | str:
    """Build a condition's element. An instruction's code is never disguised, so its schema checks it."""
    if name == "hold":
        return {"Ind": "true"} if is_instruction else "true"
    if name == "partial_settlement":
        return code if is_instruction else str(code == "PART").lower()
    if code in _FLAGS.get(name, ()):
        return {"Ind": str(code != _FLAGS[name][0]).lower()}
    scheme, _, bare = code.rpartition("/")
    if not scheme and (is_instruction or code in _SETR_CODES.get(name, "").split()):
        return {"Cd": {"true": "NOGE", "144A": "A144"}.get(code, code)}
    proprietary = build_proprietary_id(scheme or STANDARD_ISSUER, bare)
    return proprietary if name == "stamp_duty" else {"Prtry": proprietary}


def _as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value] if value else []
