"""Reads the statuses of an MT548, a sese.024, sese.027 and sese.031, each with its reasons."""

from collections.abc import Iterator, Mapping
from typing import Any

from canonical.settlement.answer import Stage
from canonical.settlement.markers import RELEASE_REJECTED, Marker
from canonical.settlement.reason_words import REASONS

_OF_INSTRUCTION: Mapping[str, Stage] = {
    "AckdAccptd": Stage.ACCEPTED,
    "PdgPrcg": Stage.PROCESSING,
    "Rpr": Stage.PROCESSING,
    "Rjctd": Stage.REFUSED,
    "Canc": Stage.CANCELLED,
    "PdgCxl": Stage.CANCEL_PENDING,
    "CxlReqd": Stage.CANCEL_ASKED,
    "ModReqd": Stage.CHANGE_ASKED,
    "Mtchd": Stage.MATCHED,
    "Umtchd": Stage.UNMATCHED,
    "Pdg": Stage.PENDING,
    "Flng": Stage.FAILING,
}
"""Stages by sese.024 element name."""
_OF_CANCELLATION: Mapping[str, Stage] = {
    "AckdAccptd": Stage.CANCEL_PENDING,
    "PdgCxl": Stage.CANCEL_PENDING,
    "Rpr": Stage.CANCEL_PENDING,
    "Canc": Stage.CANCELLED,
    "Dnd": Stage.CANCEL_REFUSED,
    "Rjctd": Stage.CANCEL_REFUSED,
}
"""Stages by sese.027 element name."""
_OF_RELEASE: Mapping[str, Stage] = {
    **dict.fromkeys(("AckdAccptd", "Cmpltd", "Pdg"), Stage.PROCESSING),
    **dict.fromkeys(("Rjctd", "Dnd"), Stage.PENDING),
}
"""Stages by sese.031 element name. An instruction whose release is rejected stays pending."""
_OF_MT548: Mapping[str, Stage] = {
    "IPRC//PACK": Stage.ACCEPTED,
    "IPRC//CGEN": Stage.ACCEPTED,
    "IPRC//PPRC": Stage.PROCESSING,
    "IPRC//REPR": Stage.PROCESSING,
    "IPRC//REJT": Stage.REFUSED,
    "IPRC//CAND": Stage.CANCELLED,
    "IPRC//CANP": Stage.CANCEL_PENDING,
    "IPRC//CPRC": Stage.CANCEL_ASKED,
    "IPRC//MPRC": Stage.CHANGE_ASKED,
    "CPRC//PACK": Stage.CANCEL_PENDING,
    "CPRC//REPR": Stage.CANCEL_PENDING,
    "CPRC//CANP": Stage.CANCEL_PENDING,
    "CPRC//CAND": Stage.CANCELLED,
    "CPRC//DEND": Stage.CANCEL_REFUSED,
    "CPRC//REJT": Stage.CANCEL_REFUSED,
    **dict.fromkeys(("TPRC//PACK", "TPRC//MODC", "TPRC//MODP", "TPRC//MOPN"), Stage.PROCESSING),
    **dict.fromkeys(("TPRC//REJT", "TPRC//DEND"), Stage.PENDING),
    "MTCH//MACH": Stage.MATCHED,
    "MTCH//NMAT": Stage.UNMATCHED,
    "INMH//MACH": Stage.PROCESSING,
    "INMH//NMAT": Stage.UNMATCHED,
    "SETT//PEND": Stage.PENDING,
    "SETT//PENF": Stage.FAILING,
}
"""Stages by MT548 field 25D. A code with an issuer between the slashes is proprietary."""


def read_mt548_statuses(found: Any, _: object) -> list[dict[str, Any]]:
    """Read the STAT sequences of an MT548."""
    statuses = []
    for sequence in (one for place in found for one in place if isinstance(one, dict)):
        reasons = tuple(map(_mt_reason, sequence.get("REAS", ())))
        for name, field in sequence.items():
            if name.startswith("25") and isinstance(field, dict):
                code = f"{name[2:]}/{field.get('issuer', '')}/{field.get('code', '')}"
                known = _OF_MT548.get(code)
                status = {"stage": known, "reasons": reasons} if known else unknown_status(code)
                statuses.append(_of_release(status) if name == "25TPRC" else status)
    return statuses


def _mt_reason(sequence: dict[str, Any]) -> dict[str, str]:
    field: dict[str, Any] = next((one for name, one in sequence.items() if name.startswith("24")), {})
    code = _own_reason(field.get("code"), field["issuer"]) if field.get("issuer") else field.get("code")
    texts = {"code": code, "text": sequence.get("70REAS", {}).get("text")}
    return {name: text for name, text in texts.items() if isinstance(text, str)}


def _own_reason(code: Any, issuer: Any) -> Any:
    """Return a proprietary reason code, with its issuer if it could be taken for one of the standard's."""
    return f"{str(issuer or '')[:30]}/{code}" if isinstance(code, str) and code in REASONS else code


def unknown_status(code: str) -> dict[str, Any]:
    """Build the placeholder for an unknown custodian status code, which is shown but has no effect."""
    return {"stage": Stage.PROCESSING, "reasons": ({"code": Marker.UNKNOWN.value, "text": code[:100]},)}


def read_instruction_statuses(found: Any, _: object) -> list[dict[str, Any]]:
    """Read the statuses of a settlement instruction, with reasons, from a sese.024."""
    return _statuses(_OF_INSTRUCTION, found)


def read_cancellation_statuses(found: Any, _: object) -> list[dict[str, Any]]:
    """Read the statuses of a cancellation request, with reasons, from a sese.027."""
    return _statuses(_OF_CANCELLATION, found)


def read_release_statuses(found: Any, _: object) -> list[dict[str, Any]]:
    """Read the status of a release from a sese.031, as a status of its instruction."""
    return [_of_release(one) for one in _statuses(_OF_RELEASE, found)]


def _of_release(status: dict[str, Any]) -> dict[str, Any]:
    """Give a rejected release the reason that its instruction is still on hold."""
    if status["stage"] is not Stage.PENDING:
        return status
    return status | {"reasons": (RELEASE_REJECTED.model_dump(), *status["reasons"])}


def _statuses(known: Mapping[str, Stage], found: Any) -> list[dict[str, Any]]:
    choices = (choice for place in found for choice in place if isinstance(choice, dict))
    return [
        {"stage": known[name], "reasons": tuple(_reasons(status))}
        if name in known
        else unknown_status(_own_code(name, status))
        for choice in choices
        for name, status in choice.items()
    ]


def _own_code(name: str, status: Any) -> str:
    """Return the code of a proprietary status, or else the name of its element."""
    own = status.get("PrtrySts") if isinstance(status, dict) else None
    return f"{own.get('Issr', '')}/{own.get('Id', '')}" if isinstance(own, dict) else name


def _reasons(status: Any) -> Iterator[dict[str, str]]:
    reasons = status.get("Rsn", []) if isinstance(status, dict) else []
    for reason in reasons if isinstance(reasons, list) else [reasons]:
        named = _code(reason.get("Cd")) if isinstance(reason, dict) else None
        texts = {"code": named, "text": reason.get("AddtlRsnInf") if isinstance(reason, dict) else None}
        yield {name: text for name, text in texts.items() if isinstance(text, str)}


def _code(choice: Any) -> Any:
    """Return a standard or proprietary reason code."""
    if not isinstance(choice, dict):
        return choice
    own = choice.get("Prtry")
    return _own_reason(own.get("Id"), own.get("Issr")) if isinstance(own, dict) else choice.get("Cd")
