"""Read a client's Reject (35=3) or BusinessMessageReject (35=j), and the references of sent messages."""

import re
from dataclasses import replace
from typing import Final, NamedTuple

from adapters.format import ClientReject, NativeMessage, SentReferences, clean_reject_text
from adapters.formats.fix.dictionary import FixDictionary

_REASON_TAGS: Final = {"3": "373", "j": "380"}
_ID_TAGS: Final = {
    **{"J": "70", "AS": "755", "AK": "664", "8": "17", "AE": "571"},
    **{"P": "70", "AT": "755", "AU": "664", "Q": "17", "AR": "571"},
}
"""By MsgType, the tag whose value BusinessRejectRefID (379) repeats."""
_NUMBER: Final = re.compile(r"[0-9]{1,5}").fullmatch


class _Chain(NamedTuple):
    """The tag that cites an earlier message, and the fields that replace or cancel it. beside: other tags."""

    cites: str
    replacing: dict[str, str]
    cancelling: dict[str, str]
    beside: tuple[str, ...] = ()


_CHAINS: Final = {
    "J": _Chain("72", {"71": "1"}, {"71": "2"}, ("796",)),
    "AS": _Chain("795", {"71": "1"}, {"71": "2"}, ("796", "72")),
    "AK": _Chain("772", {"666": "1"}, {"666": "2"}),
    "8": _Chain("19", {"20": "2", "150": "G"}, {"20": "1", "150": "H"}),
    "AE": _Chain("572", {"487": "2"}, {"487": "1"}),
}


def is_reject(message: NativeMessage) -> bool:
    """Return whether a message is a Reject or a BusinessMessageReject."""
    return message.message in _REASON_TAGS


def read_reject(message: NativeMessage, dictionary: FixDictionary) -> ClientReject:
    """Read a reject, however incomplete it is."""
    tag = _REASON_TAGS[message.message]
    texts = {tag: text for tag, text in message.fields.items() if isinstance(text, str)}
    reason = [f"35={message.message}"]
    if _NUMBER(code := texts.get(tag, "")):
        field = dictionary.message(message.message).members.get(tag)
        name = field.codes.get(code, "") if field else ""
        reason.append(name.replace("_", " ").capitalize() or f"{tag}={code}")
    if _NUMBER(faulty := texts.get("371", "")):
        reason.append(f"tag {dictionary.label(faulty)}")
    shown = clean_reject_text(texts.get("355") or texts.get("58", ""))
    return ClientReject(texts.get("372", ""), texts.get("379", ""), ", ".join(reason), shown)


def read_references(message: NativeMessage) -> SentReferences:
    """Read a sent message's own reference, and the one that it replaces or cancels."""
    fields, chain = message.fields, _CHAINS.get(message.message)
    own = str(fields.get(_ID_TAGS.get(message.message, ""), ""))
    if chain is None:
        return SentReferences(own)
    cancels, replaces = (
        any(fields.get(tag) == code for tag, code in codes.items())
        for codes in (chain.cancelling, chain.replacing)
    )
    return SentReferences(own, str(fields.get(chain.cites, "")) if cancels or replaces else "", cancels)


def take_place_of(message: NativeMessage, missed: NativeMessage) -> NativeMessage:
    """Make a message cite what a missed predecessor cited. The replacement of a new message becomes new."""
    chain = _CHAINS[message.message]
    tags = (chain.cites, *chain.beside, *(() if read_references(message).cancels else chain.replacing))
    kept = {tag: value for tag, value in message.fields.items() if tag not in tags}
    return replace(message, fields=kept | {tag: missed.fields[tag] for tag in tags if tag in missed.fields})
