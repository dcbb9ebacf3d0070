"""Read what a message that does not reach the ledger has to say against an earlier one."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from adapters.format import NativeMessage
from adapters.mapping.mapping import MappingResult, read_reference
from adapters.mapping.rules.rules import MappingFile
from canonical.journal.stances import Stance, StanceKind, read_objections
from canonical.message import Kind
from node.pipeline.clients.native_fields import text_at
from node.pipeline.history.trade_outline import list_entries

STATED_MESSAGES: Final = "@messages"
"""The key, in the document of a canonical submission, of its messages as they were sent."""
_NEGATIVE: Final = {
    Kind.AFFIRMATION: ("affirmed", StanceKind.REJECTS),
    Kind.ALLOCATION_RESPONSE: ("agreed", StanceKind.REJECTS),
    Kind.BLOCK_RESPONSE: ("agreed", StanceKind.REJECTS_BLOCK),
}


class NegativeStatus(NamedTuple):
    """A status that is only recorded, although it objects. objections: in the order of trial.

    reference: the value in the place of its own reference.
    """

    name: str
    source: str
    echo: dict[str, str]
    objections: tuple[Stance, ...]
    reference: str


def read_stated(mapped: MappingResult) -> tuple[Stance, ...]:
    """Read the objections of a rejected message. Any of its values may be missing or malformed."""
    if mapped.messages:
        return tuple(read_objections(mapped.messages))
    if STATED_MESSAGES in mapped.document:
        listed = list_entries(mapped.document, STATED_MESSAGES)
        stated = [(one, [kind for kind in Kind if kind.value == one.get("kind")]) for one in listed]
    else:
        stated = [(mapped.document, list(mapped.kinds))]
    return tuple(dict.fromkeys(one for document, kinds in stated for one in _read_document(document, kinds)))


def _read_document(document: Mapping[str, Any], kinds: Sequence[Kind]) -> Iterator[Stance]:
    account = document.get("account")
    fund = code if isinstance(account, dict) and isinstance(code := account.get("code"), str) else None
    named = {
        name: read_reference({"reference": document.get(name)}) for name in ("cancels", "replaces", "answers")
    }
    responses = [_NEGATIVE[kind] for kind in kinds if kind in _NEGATIVE]
    for field, kind in responses:
        if document.get(field) is False and named["answers"]:
            yield Stance(kind, named["answers"], fund)
    if named["cancels"]:
        yield Stance(StanceKind.CANCELS, named["cancels"], fund)
    elif named["replaces"] and not responses:
        yield Stance(StanceKind.CORRECTS, named["replaces"])


def read_declared(mapping: MappingFile, decoded: NativeMessage) -> tuple[Stance, ...]:
    """Read the objection that a mapping declares under [[objects]]. The first known reference counts."""
    found = list[Stance]()
    for rule in mapping.objects:
        if all(one.holds(decoded.fields) for one in rule.conditions):
            fund = (text_at(decoded, rule.account) if rule.account else "") or None
            for kind, places in ((StanceKind.DISOWNS, rule.to_own), (StanceKind.REJECTS, rule.to)):
                names = (read_reference({"reference": text_at(decoded, at)}) for at in places)
                found += (Stance(kind, name, fund) for name in names if name)
    return tuple(found)
