"""Converts the reasons of a trade status (MT509 or setr.044) into one remark."""

from collections.abc import Iterator
from typing import Any

from adapters.mapping.base.paths import get_first, parse_path

_ISO_PLACES = ("AddtlRsnInf", "Cd/Cd", "Cd/Prtry/Id", "Rsn/Id")
NARRATIVE = "NARR"  # the reason is given as free text


def read_status_reasons(found: str | list[list[Any]], _: object) -> str | None:
    """Join the reasons of a status, one per line: each one's text, or its code if it has no text."""
    if isinstance(found, str):
        return found
    texts = [
        reason
        for place in found
        for entry in place
        if isinstance(entry, dict)
        for reason in _reason_texts(entry)
    ]
    return "\n".join(texts) or None


def _reason_texts(entry: dict[str, Any]) -> Iterator[str]:
    fields = [field for field in entry.values() if isinstance(field, dict)]
    texts = [field["text"] for field in fields if "text" in field]
    codes = [field["code"] for field in fields if field.get("code", NARRATIVE) != NARRATIVE]
    yield from texts or codes or _iso_reason_texts(entry)


def _iso_reason_texts(entry: dict[str, Any]) -> list[str]:
    found = (get_first(entry, parse_path(place)) for place in _ISO_PLACES)
    return [text for text in found if text and text != NARRATIVE][:1]
