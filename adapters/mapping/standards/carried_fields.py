"""Reads the carried fields of standard messages, at the places that `KNOWN_FIELDS` gives."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree, find, parse_path
from adapters.mapping.rules.rules import MappingFile
from adapters.mapping.standards.settlement_annotations import list_levels
from canonical.conditions import (
    CARRIED_MAX,
    NO_CONDITIONS,
    CarriedField,
    get_carried,
    overlay_carried,
    sort_carried,
)
from canonical.message import Message
from canonical.settlement.annotations import (
    annotate,
    list_parts,
    list_settlements,
    read_annotations,
    with_settlements,
)
from canonical.settlement.carried_fields import KNOWN_FIELDS, is_informative
from canonical.settlement.conditions import annotate_carried
from canonical.trade import Settlement


def read_carried_fields(
    mapping: MappingFile | None, parts: Sequence[NativeMessage], messages: Sequence[Message]
) -> tuple[Message, ...]:
    """Add the known fields of standard messages to the funds that were read from them.

    A message without funds gets none: an execution report's parties are those of its last fill.
    """
    if mapping is None:
        return tuple(messages)
    return tuple(_with_fields(mapping, parts, one) if list_parts(one) else one for one in messages)


def _with_fields(mapping: MappingFile, parts: Sequence[NativeMessage], message: Message) -> Message:
    funds = list_parts(message)
    levels = list(list_levels(parts, len(funds)))
    stated = [(index, one) for index, level in levels for one in _read_level(mapping, level)]
    if not stated:
        return message
    by_fund = dict[int | None, list[CarriedField]]()
    for index, field in stated:
        by_fund.setdefault(index, []).append(field)
    if len(funds) > 1 and len(levels) > 1 and levels[-1][0] is None:  # their fund is not known
        return _hold_for(message, by_fund[None])

    settlements, surplus = list[Settlement | None](), list[CarriedField]()
    of_block = sort_carried(by_fund.get(None, ()))[: CARRIED_MAX + 1]
    for number, details in enumerate(list_settlements(message)):
        read = overlay_carried(of_block, by_fund.get(number, ()))
        # What the client's own mapping has read prevails over the standard's field.
        fields = overlay_carried(read, get_carried(details.conditions if details else None))
        settlements.append(with_carried(details, fields[:CARRIED_MAX]))
        surplus += fields[CARRIED_MAX:]
    return _hold_for(with_settlements(message, settlements), surplus)


def _read_level(mapping: MappingFile, level: Tree) -> Iterator[CarriedField]:
    for name, known in KNOWN_FIELDS.items():
        for place in known.read_at.get(mapping.format, ()) if name not in mapping.ignores else ():
            for _, code in find(level, parse_path(place)):
                if isinstance(code, str) and known.codes.fullmatch(code):
                    yield CarriedField(name=name, code=code)


def _hold_for(message: Message, fields: Sequence[CarriedField]) -> Message:
    """Annotate the carried fields that no fund has got, so that the author's instructions are held."""
    assert message.author is not None, "each kind that states funds has one author"
    lost = [annotate_carried(one, message.author) for one in fields if not is_informative(one)]
    return annotate(message, (*read_annotations(message), *lost)) if lost else message


def with_carried(details: Settlement | None, fields: Sequence[CarriedField]) -> Settlement | None:
    """Replace the carried fields of settlement details. Conditions and details that become empty are None."""
    before = details.conditions if details else None
    if (carried := sort_carried(fields)) == get_carried(before):
        return details
    conditions = replace(before or NO_CONDITIONS, carried=carried or None)
    changed = replace(details or Settlement(), conditions=None if conditions == NO_CONDITIONS else conditions)
    return None if changed == Settlement() else changed
