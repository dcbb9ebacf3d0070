"""Name what a translation has lost or changed, by comparing its source with what is read back from it."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, Final

from canonical.message import Message
from canonical.settlement.annotations import read_annotations, without_annotations
from node.onboarding.mapping_tools.trial import format_value
from node.operations.translation.placeholders import BICS
from node.operations.translation.results import TranslationNote

# These describe how a node has read a message, and state nothing of the trade.
_BOOKKEEPING: Final = frozenset(
    ("kind", "derived", "per_piece", "market_country", "security_terms", "scheme")
)
_FIGURES: Final = ("gross", "commission", "consumption_tax", "fees", "accrued", "net")
_SHOWN_MAX: Final = 3


def describe_losses(source: Sequence[Message], read_back: Sequence[Message]) -> Iterator[TranslationNote]:
    """Yield a note for each field of the source that does not come back, and for each added figure."""
    before, after = _collect(source), _collect(read_back)
    before["transaction_type"].pop(("", "trade"), None)  # every format implies it
    texts = {value for values in after.values() for _, value in values}
    for field, values in before.items():
        missing = [value for value in values if value not in after[field] and value[1] not in BICS.values()]
        # A reference pairs the trade in whichever field it stands.
        if field.startswith("links") or field.endswith("reference"):
            missing = [(fund, value) for fund, value in missing if value not in texts]
        instead = [value for value in after[field] if value not in values]
        if missing and instead:
            yield TranslationNote("changed", f"{field} {_show(missing)} becomes {_show(instead)}")
        elif missing:
            yield TranslationNote("lost", f"{field} {_show(missing)}")
    for field, values in after.items():
        if field not in before and field.startswith(_FIGURES):
            yield TranslationNote("derived", f"the output states or implies {field} {_show([*values])}")


def _collect(messages: Sequence[Message]) -> defaultdict[str, dict[tuple[str, str], None]]:
    """Collect each field's values with their funds, however the messages package them."""
    found = defaultdict[str, dict[tuple[str, str], None]](dict)
    for message in messages:
        for annotation in read_annotations(message):
            for fund in annotation.funds or ("",):
                found[f"settlement detail {annotation.field}"][fund, annotation.value] = None
        tree = without_annotations(message).model_dump(exclude_none=True)
        funds = [*tree.pop("allocations", ()), *tree.pop("funds", ())]
        tree |= tree.pop("terms", {}) | tree.pop("as_stated", {})
        for fund, part in (("", tree), *((fund["account"]["code"], fund) for fund in funds)):
            for field, value in _flatten("", part):
                found["fund reference" if fund and field == "reference" else field][fund, value] = None
    return found


def _flatten(path: str, value: Any) -> Iterator[tuple[str, str]]:
    if isinstance(value, dict) and "currency" not in value and "issuer" not in value:
        for name in (name for name in value if name not in _BOOKKEEPING):
            yield from _flatten(
                path if name in ("value", "charge") else f"{path}/{name}".lstrip("/"), value[name]
            )
    elif isinstance(value, tuple | list):
        for entry in value:
            kind = entry.get("kind") if isinstance(entry, dict) else None
            yield from _flatten(f"{path}/{kind}" if kind else path, entry)
    elif isinstance(value, dict) and "currency" in value:
        yield path, f"{format_value(value.get('amount', value.get('value')))} {value['currency']}"
    else:
        text = format_value(value)
        yield path, text[:8] if path.endswith("bic") and text[8:] == "XXX" else text


def _show(values: Sequence[tuple[str, str]]) -> str:
    shown = ", ".join(f"{value} ({fund})" if fund else value for fund, value in values[:_SHOWN_MAX])
    return shown + (f" and {len(values) - _SHOWN_MAX} more" if len(values) > _SHOWN_MAX else "")
