"""Read a client's MT509 with IPRC//REJT, and the references of sent messages."""

import re
from dataclasses import replace
from typing import Any, Final

from adapters.format import ClientReject, NativeMessage, SentReferences, clean_reject_text

_IS_CODE: Final = re.compile(r"[A-Z0-9]{4}").fullmatch


def read_reject(message: NativeMessage) -> ClientReject | None:
    """Read a status that says that a message was not processed; None for any other message."""
    if message.message != "MT509":
        return None
    statuses = [part for part in _list_sequences(message, "STAT") if _get(part, "25IPRC", "code") == "REJT"]
    if not statuses:
        return None
    reasons = [reason for status in statuses for reason in status.get("REAS", ())]
    codes = sorted({code for reason in reasons if _IS_CODE(code := _get(reason, "24REJT", "code"))})
    words = " ".join(_get(reason, "70REAS", "text") for reason in reasons).split()
    cited = _list_linked(message, "20RELA")
    return ClientReject(
        message="",  # the node's references differ between message types
        reference=cited[0] if len(set(cited)) == 1 else "",
        reason=", ".join(["IPRC//REJT", *codes]),
        text=clean_reject_text(" ".join(words)),
    )


def read_references(message: NativeMessage) -> SentReferences:
    """Read a sent message's own reference, and the one that it replaces or cancels."""
    general = _get_general(message)
    return SentReferences(
        own=_get(general, "20SEME", "reference"),
        cited=next(iter(_list_linked(message, "20PREV")), ""),
        cancels=_get(general, "23", "function") == "CANC",
    )


def take_place_of(message: NativeMessage, missed: NativeMessage) -> NativeMessage:
    """Make a message cite what a missed predecessor cited. The replacement of a new message becomes new."""
    links = [link for link in _list_sequences(message, "LINK") if "20PREV" not in link]
    links += [link for link in _list_sequences(missed, "LINK") if "20PREV" in link]
    return replace(message, fields=message.fields | {"GENL": _get_general(message) | {"LINK": links}})


def _get_general(message: NativeMessage) -> dict[str, Any]:
    general = message.fields.get("GENL")
    return general if isinstance(general, dict) else {}


def _list_sequences(message: NativeMessage, name: str) -> list[dict[str, Any]]:
    return list(_get_general(message).get(name, ()))


def _list_linked(message: NativeMessage, field: str) -> list[str]:
    return [_get(link, field, "reference") for link in _list_sequences(message, "LINK") if field in link]


def _get(sequence: dict[str, Any], field: str, component: str) -> str:
    return str(sequence.get(field, {}).get(component, ""))
