"""Writes conditions into an MT or ISO 20022 message after its mapping, whichever mapping that is."""

from typing import Any, Final

from adapters.mapping.paths import Tree, parse_path, put
from adapters.mapping.stated_conditions import SHORT_SALES, STANDARD_ISSUER
from canonical.conditions import CODE_LISTS, Conditions
from canonical.settlement.conditions import list_conditions

_PLACES: Final = {
    "trade": ("22TTCO", "TradTxCond"),
    "delivery": ("22STCO", "SttlmTxCond"),
    "partial_settlement": ("22STCO", "PrtlSttlmInd"),
    "transaction": ("22SETR", "SttlmTxTp"),
    "stamp_duty": ("22STAM", "StmpDtyTaxBsis"),
    "ownership_change": ("22BENE", "BnfclOwnrsh"),
    "registration": ("22REGT", "Regn"),
    "restriction": ("22REST", "LglRstrctns"),
    "gross_settlement": ("22RTGS", "SctiesRTGS"),
    "cash_system": ("22CASY", "CshClrSys"),
    "settlement_system": ("22SETS", "SttlmSysMtd"),
    "netting": ("22NETT", "NetgElgblty"),
    "central_counterparty": ("22CCPT", "CCPElgblty"),
    "guarantee_letter": ("22LEOG", "LttrOfGrnt"),
    "borrowing": ("22BORR", "AutomtcBrrwg"),
    "standing_fx": ("22FXCX", "FxStgInstr"),
    "do_not_instruct": ("22SETG", "SttlmInstrGnrtn"),
    "hold": ("", "HldInd"),
    "safekeeping_place": ("94SAFE", ""),
}
"""Each condition's MT field and ISO 20022 element."""
_NOT_IN_TRADES: Final = {
    "swift_mt": ("hold", "short_sale", "netting", "central_counterparty", "borrowing", "standing_fx"),
    "iso20022": ("safekeeping_place", "PARC", "PARQ"),
}
"""The conditions and codes that only a format's instructions have."""
_PARTIAL: Final = ("PART", "NPAR", "PARC", "PARQ")
_ISO_FLAGS: Final = {
    "ownership_change": ("NBEN", "YBEN"),
    "gross_settlement": ("NRTG", "YRTG"),
    "netting": ("NNET", "YNET"),
    "central_counterparty": ("NCCP", "YCCP"),
    "guarantee_letter": ("NLEG", "YLEG"),
    "standing_fx": ("SINO",),
}
"""The codes that ISO 20022 writes as false and as true."""
_SETR_CODES: Final = {
    "delivery": "ASGN CLEN DIRT DLWM DRAW EXER FRCL KNOC PHYS CSDP SPCS SPDL SPST UNEX",
    "transaction": "TRAD PLAC SYND ISSU",
    "registration": "NREG YREG",
    "restriction": "144A NRST RSTR",
    "cash_system": "GROS NETS",
    "settlement_system": "NSET YSET",
    "borrowing": "LAMI NBOR YBOR",
}
"""The code lists of setr.027, some of which are shorter than those of an instruction."""
_ISSUER_CHARACTERS: Final = 4


def has_copy_field(format_name: str, name: str, code: str) -> bool:
    """Return whether a format's trade messages have a field for a condition."""
    if format_name not in _NOT_IN_TRADES:
        return name == "short_sale" and format_name in SHORT_SALES
    return {name, code}.isdisjoint(_NOT_IN_TRADES[format_name])


def write_mt_conditions(fields: Tree, conditions: Conditions) -> None:
    """Add conditions to an MT513, MT514, MT515, MT518, MT541 or MT543."""
    trade: Tree = fields.get("TRADDET") or fields.get("CONFDET") or fields["ORDRDET"]
    for name, code in list_conditions(conditions):
        if name == "short_sale" or not ("TRADDET" in fields or has_copy_field("swift_mt", name, code)):
            continue
        field, (issuer, _, bare) = _PLACES[name][0], code.rpartition("/")
        if name == "hold":
            fields["GENL"]["23"] = {**fields["GENL"]["23"], "function": "PREA"}
        elif name == "do_not_instruct":
            trade[field] = {"code": "NOGE"}
        elif name == "safekeeping_place":
            fields.get("FIAC", trade)[field] = {"code": issuer, "bic": bare}
        else:
            holder = trade if name == "trade" else fields.setdefault("SETDET", {"22SETR": {"code": "TRAD"}})
            replaced = _PARTIAL if bare in _PARTIAL else (bare,)
            kept = [one for one in _as_list(holder.get(field)) if one.get("code") not in replaced]
            value = {"issuer": issuer, "code": bare}
            holder[field] = [*kept, value] if field in ("22TTCO", "22STCO") else value


def write_iso_conditions(fields: Tree, conditions: Conditions) -> None:
    """Add conditions to a setr.027 or a sese.023."""
    is_instruction = "QtyAndAcctDtls" in fields
    for name, code in list_conditions(conditions):
        if name == "short_sale" or not (is_instruction or has_copy_field("iso20022", name, code)):
            continue
        if name == "safekeeping_place":
            kind, _, bic = code.partition("/")
            put(
                fields,
                parse_path("QtyAndAcctDtls/SfkpgPlc/SfkpgPlcFrmt"),
                {"TpAndId": {"SfkpgPlcTp": kind, "Id": bic}},
            )
            continue
        element = "SctiesTxTp" if is_instruction and name == "transaction" else _PLACES[name][1]
        holder = (
            fields["TradDtls"]
            if name == "trade"
            else fields.setdefault("SttlmParams", {"SttlmTxTp": {"Cd": "TRAD"}})
        )
        value = _build_iso_value(name, code, is_instruction=is_instruction)
        kept = [one for one in _as_list(holder.get(element)) if one != value]
        holder[element] = [*kept, value] if name in CODE_LISTS else value


def _build_iso_value(name: str, code: str, *, is_instruction: bool) -> Tree | str:
    if name == "hold":
        return {"Ind": "true"} if is_instruction else "true"
    if name == "partial_settlement":
        return code if is_instruction else str(code == "PART").lower()
    if code in _ISO_FLAGS.get(name, ()):
        return {"Ind": str(code != _ISO_FLAGS[name][0]).lower()}
    scheme, _, bare = code.rpartition("/")
    proprietary = build_proprietary_id(scheme or STANDARD_ISSUER, bare)
    if name == "stamp_duty":
        return proprietary
    if scheme or name in _ISO_FLAGS or not (is_instruction or code in _SETR_CODES.get(name, code)):
        return {"Prtry": proprietary}
    return {"Cd": {"true": "NOGE", "144A": "A144"}.get(code, code)}


def build_proprietary_id(scheme: str, code: str) -> Tree:
    """Build an ISO 20022 identification, which splits a data source scheme into its issuer and the rest."""
    issuer, rest = scheme[:_ISSUER_CHARACTERS], scheme[_ISSUER_CHARACTERS:]
    return {"Id": code, "Issr": issuer} | ({"SchmeNm": rest} if rest else {})


def _as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value] if value else []
