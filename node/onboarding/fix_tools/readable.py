"""Present a FIX message for people: named fields, explained codes and nested groups.

Every field is shown in the order sent, including those that the dialect does not know.
"""

from collections.abc import Iterator, Sequence

from adapters.formats.fix.check import FixFindings, escape_unprintable
from adapters.formats.fix.custom_group_starts import Pair
from adapters.formats.fix.dictionary import FRAMING, DictionaryLevel
from adapters.formats.fix.format import FixFormat
from adapters.formats.fix.scan import split_pairs
from node.core.base.output_model import OutputModel

_DEEPER = 6  # indent of a group's entries


class ReadableField(OutputModel):
    """A FIX field for display. meaning: its code in words. entries: a group's entries, else None."""

    tag: str
    name: str
    value: str
    meaning: str | None = None
    entries: tuple[tuple["ReadableField", ...], ...] | None = None


class ReadableMessage(OutputModel):
    """A FIX message for display. type: tag 35. name: the type's name; empty if unknown."""

    type: str
    name: str
    fields: tuple[ReadableField, ...]


def annotate_message(raw: bytes, codec: FixFormat) -> ReadableMessage:
    """Parse `raw` leniently into a message with field names and code meanings."""
    pairs, _ = split_pairs(raw, codec.dictionary, codec.charset, FixFindings()) if raw else ([], True)
    kind = next((value for tag, _, value in pairs if tag == "35"), "")
    content = [pair for pair in pairs if pair[0] not in FRAMING]
    fields, _ = _LevelReader(content, codec.dictionary.names).level(0, codec.dictionary.message(kind), ())
    name = codec.dictionary.message_names.get(kind, "")
    return ReadableMessage(type=escape_unprintable(kind), name=name, fields=tuple(fields))


def render_fields(fields: Sequence[ReadableField], indent: int = 0) -> Iterator[str]:
    """Yield one line for each field, with group entries indented below their count."""
    for field in fields:
        meaning = f" ({field.meaning})" if field.meaning else ""
        yield f"{' ' * indent}{field.tag:>5} {field.name:<24} {field.value}{meaning}".rstrip()
        for number, entry in enumerate(field.entries or (), 1):
            yield f"{' ' * (indent + _DEEPER)}{number}."
            yield from render_fields(entry, indent + _DEEPER)


class _LevelReader:
    """Parser of tag-value pairs into nested groups. Unknown tags stay where they were sent."""

    def __init__(self, pairs: list[Pair], names: dict[str, str]) -> None:
        self._pairs = pairs
        self._names = names

    def level(
        self, at: int, level: DictionaryLevel, outside: tuple[DictionaryLevel, ...]
    ) -> tuple[list[ReadableField], int]:
        """Return the fields of `level` from index `at`, and the end index. outside: enclosing levels."""
        fields: list[ReadableField] = []
        start = self._pairs[at][0] if outside and at < len(self._pairs) else ""
        while at < len(self._pairs):
            tag, _, value = self._pairs[at]
            if outside and fields and (tag == start or self._ends(tag, level, outside)):
                break
            member = level.members.get(tag)
            at += 1
            entries: list[tuple[ReadableField, ...]] | None = None
            if member is not None and member.group is not None:
                entries, at = self._entries(at, member.group, (*outside, level))
            meaning = member.codes.get(value) if member is not None else None
            fields.append(
                ReadableField(
                    tag=escape_unprintable(tag),
                    name=self._names.get(tag, ""),
                    value=escape_unprintable(value),
                    meaning=meaning.lower().replace("_", " ") if meaning else None,
                    entries=None if entries is None else tuple(entries),
                )
            )
        return fields, at

    def _entries(
        self, at: int, group: DictionaryLevel, outside: tuple[DictionaryLevel, ...]
    ) -> tuple[list[tuple[ReadableField, ...]], int]:
        entries: list[tuple[ReadableField, ...]] = []
        start = self._pairs[at][0] if at < len(self._pairs) else ""
        while at < len(self._pairs) and self._pairs[at][0] == start and start in group.members:
            entry, at = self.level(at, group, outside)
            entries.append(tuple(entry))
        return entries, at

    @staticmethod
    def _ends(tag: str, level: DictionaryLevel, outside: tuple[DictionaryLevel, ...]) -> bool:
        return tag not in level.members and any(tag in outer.members for outer in outside)
