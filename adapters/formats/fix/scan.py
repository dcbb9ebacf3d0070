"""Parse the bytes of one FIX message into a tree of fields, however malformed they are.

    raw ─ pairs of tag and value ─ framing ─ tree

The dictionary defines the data fields and the groups. Data fields may contain the separator, so they are cut
by their preceding length. An ASCII message without data fields, the usual case, is split in one step. Parsing
continues after a problem, so that the sender gets all problems, under its own references. A misplaced field
stays where it is in the tree, and nothing else reads it.
"""

from bisect import bisect_right
from collections import defaultdict
from dataclasses import dataclass, replace
from functools import cached_property
from operator import itemgetter

from adapters.fix_checksum import checksum
from adapters.format import Fields, Value
from adapters.formats.fix.check import CappedProblems, FixFindings
from adapters.formats.fix.custom_group_starts import Pair, fix_entry_starts
from adapters.formats.fix.dictionary import FRAMING, DictionaryLevel, FixDictionary
from adapters.formats.fix.stock_engines import REQUIRED_GROUPS
from adapters.formats.fix.text import DEFAULT_CHARSET, decode_with_fallback, from_bytes, resolve_charset
from canonical.problems import Rule

MESSAGE_BYTES_MAX = 1 << 20
FIELDS_MAX = 50_000  # a thousand allocations with fees, parties and settlement parties
GROUP_ENTRIES_MAX = 1_000
ANSWERABLE_BYTES = 1 << 14  # read this much of an oversized message, to get its header and references
SOH = b"\x01"
_ESCAPE = b"\x1b"  # starts ISO-2022-JP, which looks like ASCII
_LINE_ENDS = b"\r\n"

_HEAD = {"8": "BeginString", "9": "BodyLength", "35": "MsgType"}
_LENGTH_DIGITS_MAX = 9
_NUMBER_DIGITS_MAX = 9
_TWICE = "the field occurs twice: send it once"
_NO_ENTRY = "no entry follows: put the fields of the group after this count, entry by entry"


def split_pairs(
    raw: bytes, dictionary: FixDictionary, charset: str, notes: FixFindings
) -> tuple[list[Pair], bool]:
    """Split a non-empty FIX message into its tags and values; also return whether all are ASCII."""
    if not raw.endswith(SOH):
        notes.problems.add(
            "10", "", Rule.STRUCTURE, "the last byte is not SOH (0x01): the message is cut off"
        )
    if raw.isascii() and _ESCAPE not in raw:
        pieces = raw.decode("ascii").split("\x01")
        if not pieces[-1]:
            pieces.pop()
        pairs = [piece.partition("=") for piece in pieces]
        if dictionary.by_length.isdisjoint(map(itemgetter(0), pairs)):
            return pairs, True
    return _Cutter(raw, dictionary, charset, notes).cut(), False


class _Cutter:
    """Splits a message into fields, reading data fields by their declared length."""

    def __init__(self, raw: bytes, dictionary: FixDictionary, charset: str, notes: FixFindings) -> None:
        self._raw = raw
        self._dictionary = dictionary
        self._charset = charset  # for text that is not UTF-8
        self._encoded = ""  # charset of Encoded* fields, from tag 347
        self._notes = notes

    def cut(self) -> list[Pair]:
        """Every byte of the message ends up in one pair, whatever the lengths say."""
        pairs: list[Pair] = []
        at, raw = 0, self._raw
        while at < len(raw):
            end = raw.find(SOH, at)
            end = end if end >= 0 else len(raw)
            tag, sign, value = raw[at:end].partition(b"=")
            pairs.append(
                (from_bytes(tag, "UTF-8"), sign.decode(), decode_with_fallback(value, self._charset))
            )
            at = end + 1
            self._note(*pairs[-1])
            data_tag = self._dictionary.data_of.get(pairs[-1][0])
            if data_tag is not None:
                at = self._data(pairs, data_tag, at)
        return pairs

    def _note(self, tag: str, _: str, value: str) -> None:
        if tag == "347":
            self._encoded = resolve_charset(value)
        if tag in self._dictionary.data_tags:
            text = "data must follow directly after its length field, and be as long as that says: send both"
            self._notes.objections.add(tag, value, Rule.STRUCTURE, text)

    def _data(self, pairs: list[Pair], tag: str, at: int) -> int:
        """Read the data field `tag` at `at`. Return the offset after it, or `at` if it cannot be read."""
        length_text, start = pairs[-1][2], at + len(tag) + 1
        if not self._raw.startswith(f"{tag}=".encode(), at):
            text = f"{tag} must follow directly after its length: put it there, or leave the length out"
            self._notes.objections.add(pairs[-1][0], length_text, Rule.STRUCTURE, text)
            return at
        if not (length_text.isascii() and length_text.isdigit() and len(length_text) <= _LENGTH_DIGITS_MAX):
            return at  # the data is cut at the next separator and noted there
        stop = start + int(length_text)
        if self._raw[stop : stop + 1] != SOH:
            return at
        pairs.append((tag, "=", self._text(tag, self._raw[start:stop])))
        return stop + 1

    def _text(self, tag: str, data: bytes) -> str:
        if tag not in self._dictionary.encoded_tags:
            return from_bytes(data, "UTF-8")
        return from_bytes(data, self._encoded) if self._encoded else decode_with_fallback(data, self._charset)


@dataclass(frozen=True, slots=True)
class ScannedMessage:
    """A FIX message, parsed as far as possible.

    message: the value of tag 35, or empty. fields: all but the framing tags 8, 9, 35 and 10. plain: all text
    is ASCII, so none is undecodable. whole: the message was read to its end, so an absent field is really
    missing.
    """

    message: str
    fields: Fields
    plain: bool
    whole: bool = True


def scan(
    raw: bytes,
    dictionary: FixDictionary,
    begin_string: str,
    notes: FixFindings,
    charset: str = DEFAULT_CHARSET,
) -> ScannedMessage:
    """Parse `raw` as one FIX message, adding problems in its bytes, framing and groups to `notes`."""
    raw = raw.strip(_LINE_ENDS)  # a file's line ends are not part of the message
    if not raw:
        notes.problems.add("8", "", Rule.EMPTY, "nothing was sent: send one FIX message")
        return ScannedMessage("", {}, plain=True, whole=False)
    if len(raw) > MESSAGE_BYTES_MAX or raw.count(SOH) > FIELDS_MAX:
        return _answerable(raw, dictionary, begin_string, notes, charset)
    pairs, plain = split_pairs(raw, dictionary, charset, notes)
    tags = list(map(itemgetter(0), pairs))
    _cut_after_trailer(pairs, tags, notes.problems)
    _check_framing(raw, pairs, begin_string, notes.problems)
    message = pairs[tags.index("35")][2] if "35" in tags else ""
    known = message in dictionary.messages()  # an unknown type has no known groups
    level = dictionary.message(message)
    notes_of_groups = notes if known else FixFindings()
    pairs = _behind_counts(fix_entry_starts(pairs, level), level, notes_of_groups.doubts)
    fields = _Tree(pairs, notes_of_groups).read(level)
    return ScannedMessage(message, fields, plain)


def _behind_counts(pairs: list[Pair], level: DictionaryLevel, doubts: CappedProblems) -> list[Pair]:
    """Move group entries that precede their count tag to just after it.

    Engines sort fields by tag if an application sets them without a group: 447, 448, 452, then 453=1. With
    453=2 they write 447 twice, 448 twice and 452 twice, each in party order.
    """
    for count in dict.fromkeys([tag for tag, _, value in pairs if tag not in level.checks and value != "0"]):
        member = level.members.get(count) or level.inner.get(count)
        if member is None or member.group is None:
            continue
        at = next(number for number, pair in enumerate(pairs) if pair[0] == count)
        if pairs[at + 1 : at + 2] and pairs[at + 1][0] in member.group.members:
            continue
        inside = _tags_within(member.group) - level.members.keys()
        before = [pair for pair in pairs[:at] if pair[0] in inside]
        columns = [[pair for pair in before if pair[0] == tag] for tag in dict.fromkeys(p[0] for p in before)]
        if all(len(column) == _number(pairs[at][2]) for column in columns):
            others = [pair for pair in pairs[:at] if pair[0] not in inside]
            entries = [pair for entry in zip(*columns, strict=True) for pair in entry]
            pairs = [*others, pairs[at], *entries, *pairs[at + 1 :]]
        elif member.group.first in inside and any(pair[0] == member.group.first for pair in before):
            doubts.add(count, pairs[at][2], Rule.STRUCTURE, _NO_ENTRY)
    return pairs


def _tags_within(group: DictionaryLevel) -> set[str]:
    """Return the tags of a group and its nested groups."""
    inner = (member.group for member in group.members.values() if member.group is not None)
    return set(group.members).union(*map(_tags_within, inner))


def _answerable(
    raw: bytes, dictionary: FixDictionary, begin: str, notes: FixFindings, charset: str
) -> ScannedMessage:
    text = (
        f"the message has {len(raw)} bytes in {raw.count(SOH)} fields; at most {MESSAGE_BYTES_MAX} bytes in "
        f"{FIELDS_MAX} fields are read: split it (892 TotNoAllocs, 893 LastFragment)"
    )
    notes.problems.add("9", str(len(raw)), Rule.TOO_LARGE, text)
    head = raw[: raw.rfind(SOH, 0, ANSWERABLE_BYTES) + 1]
    read = scan(head, dictionary, begin, FixFindings(), charset)
    return replace(read, whole=False)


def _cut_after_trailer(pairs: list[Pair], tags: list[str], findings: CappedProblems) -> None:
    """Remove everything after the first CheckSum, where the message ends."""
    end = tags.index("10") + 1 if "10" in tags else len(tags)
    if end < len(pairs):
        text = "bytes follow CheckSum (10): end the message with it, and send one message at a time"
        findings.add("10", "".join(pairs[end]), Rule.STRUCTURE, text)
        del pairs[end:], tags[end:]


def _check_framing(raw: bytes, pairs: list[Pair], begin_string: str, findings: CappedProblems) -> None:
    """Check the position of tags 8, 9, 35 and 10, the body length and the checksum (FIX 4.4 vol. 2)."""
    head = [pair[0] for pair in pairs[: len(_HEAD)]]
    if head != list(_HEAD):
        for at, (tag, name) in enumerate(_HEAD.items()):
            if head[at : at + 1] != [tag]:
                text = f"field {at + 1} must be {tag} ({name}): put it there"
                findings.add(tag, "".join(head[at : at + 1]), Rule.STRUCTURE, text)
    if head[0] == "8" and pairs[0][2] != begin_string:
        text = f"the session uses {begin_string}: send that in BeginString (8)"
        findings.add("8", pairs[0][2], Rule.UNSUPPORTED, text)
    trailer = raw.rfind(SOH + b"10=") + 1
    if pairs[-1][0] != "10" or not trailer:
        findings.add("10", "", Rule.STRUCTURE, "CheckSum (10) is missing at the end: the message is cut off")
        return
    _check_counts(raw, trailer, pairs, findings)


def _check_counts(raw: bytes, trailer: int, pairs: list[Pair], findings: CappedProblems) -> None:
    """Check CheckSum and BodyLength. trailer: the offset of "10=" in `raw`."""
    total = checksum(raw[:trailer])
    if pairs[-1][2] != f"{total:03d}":
        text = f"CheckSum (10) must be {total:03d} for these bytes: compute it over all bytes before it"
        findings.add("10", pairs[-1][2], Rule.STRUCTURE, text)
    if len(pairs) > 1 and pairs[1][0] == "9":
        length = trailer - raw.find(SOH, raw.find(SOH) + 1) - 1
        if _number(pairs[1][2]) != length:
            text = f"BodyLength (9) must be {length}: count the bytes between its own end and 10="
            findings.add("9", pairs[1][2], Rule.STRUCTURE, text)


def _number(text: str) -> int:
    """Parse a non-negative integer, or return -1. Leading zeros are allowed: some engines pad."""
    return int(text) if text.isascii() and text.isdigit() and len(text) <= _NUMBER_DIGITS_MAX else -1


class _Tree:
    """Reads pairs into a tree, one level of the dictionary at a time."""

    def __init__(self, pairs: list[Pair], notes: FixFindings) -> None:
        self._pairs = pairs
        self._notes = notes
        self._framing: set[str] = set()
        self._starts: list[str] = []  # the delimiter tag of each open group

    def read(self, level: DictionaryLevel) -> Fields:
        """Read the whole message. Unknown tags are kept for the validator to report."""
        fields: Fields = {}
        members, fields_of, pairs, end = level.members, level.checks, self._pairs, len(self._pairs)
        at = 0
        while at < end:
            tag, sign, value = pairs[at]
            at += 1
            if tag in fields_of and tag not in fields:
                fields[tag] = value
                continue
            member = members.get(tag) or level.inner.get(tag)
            if member is None and not self._is_content(tag, sign, value):
                continue
            if tag in fields:
                self._twice(tag, value, fields[tag])
            elif member is None:
                fields[tag] = value
            else:
                assert member.group is not None, "a member is a field or a group"
                fields[tag], at = self._group(at, tag, value, member.group, (level,))
        return fields

    def _group(
        self,
        at: int,
        place: str,
        count_text: str,
        group: DictionaryLevel,
        outside: tuple[DictionaryLevel, ...],
    ) -> tuple[list[Fields], int]:
        """Read a group's entries from `at`; return them and the index after them.

        Unknown tags stay in their entry. count_text: the declared count. outside: the enclosing levels.
        """
        members, fields_of, pairs, end = group.members, group.checks, self._pairs, len(self._pairs)
        if at >= end or pairs[at][0] not in members:
            self._check_entries(place, count_text, 0, "", group)
            return [], at
        start = pairs[at][0]  # the delimiter tag: the dictionary's, or the sender's choice
        self._starts.append(start)
        entry: Fields = {}
        entries = [entry]
        count = _number(count_text)
        strays: set[str] = set()  # tags of outer levels found among the entries
        while at < end:
            tag, _, value = pairs[at]
            if tag in fields_of and tag not in entry:
                entry[tag] = value
            elif tag in entry and tag in members and (tag == start or self._starts_anew(at, entries, count)):
                if len(entries) == count and _belongs(tag, outside):
                    break
                entry = {}
                entries.append(entry)
                self._check_start(tag, start, place, len(entries), group)
                continue
            elif tag in entry or tag not in members:
                if (tag not in strays or tag in entry) and _ends(tag, entry, group, outside):
                    if not self._starts_later(at, entries, count):
                        break
                    strays.add(tag)
                self._keep(pairs[at], entry, f"{place}[{len(entries)}]/{tag}")
            else:
                inside, nested = f"{place}[{len(entries)}]/{tag}", members[tag].group
                assert nested is not None, "a member is a field or a group"
                entry[tag], at = self._group(at + 1, inside, value, nested, (*outside, group))
                continue
            at += 1
        self._starts.pop()
        if (len(entries), start) != (count, group.first) or count > GROUP_ENTRIES_MAX:
            self._check_entries(place, count_text, len(entries), start, group)
            del entries[GROUP_ENTRIES_MAX:]  # the message is rejected anyway; save further work
        return entries, at

    def _starts_anew(self, at: int, entries: list[Fields], count: int) -> bool:
        """Return whether a repeated tag starts a new entry that lacks the delimiter tag."""
        return len(entries) < count and not self._goes_on(at)

    def _starts_later(self, at: int, entries: list[Fields], count: int) -> bool:
        """Return whether the group continues after a field of an outer level."""
        return len(entries) < count and self._goes_on(at)

    def _goes_on(self, at: int) -> bool:
        """Return whether the innermost group's next entry comes before any outer group's."""
        *outer, start = (self._next(tag, at) for tag in self._starts)
        return start < min(outer, default=len(self._pairs))

    def _next(self, tag: str, at: int) -> int:
        """Return the index of the next `tag` after `at`, or the number of pairs if there is none."""
        places = self._places.get(tag, ())
        number = bisect_right(places, at)
        return places[number] if number < len(places) else len(self._pairs)

    @cached_property
    def _places(self) -> dict[str, list[int]]:
        places: dict[str, list[int]] = defaultdict(list)
        for at, (tag, _, _) in enumerate(self._pairs):
            places[tag].append(at)
        return places

    def _keep(self, pair: Pair, entry: Fields, place: str) -> None:
        """Add a field that the group does not define to the entry, or report it as a duplicate."""
        tag, sign, value = pair
        if tag in entry:
            self._twice(place, value, entry[tag])
        elif self._is_content(tag, sign, value):
            entry[tag] = value

    def _is_content(self, tag: str, sign: str, value: str) -> bool:
        """Return whether an unknown pair is a well-formed field other than a framing field."""
        if tag in FRAMING:
            if tag in self._framing:
                self._notes.problems.add(tag, value, Rule.STRUCTURE, _TWICE)
            self._framing.add(tag)
            return False
        if sign and tag.isascii() and tag.isdigit() and tag[0] != "0" and len(tag) <= _NUMBER_DIGITS_MAX:
            return True
        text = "a field is a tag number without leading zeros, an equals sign and a value: correct it"
        self._notes.problems.add(tag, value, Rule.STRUCTURE, text)
        return False

    def _twice(self, place: str, value: str, before: Value) -> None:
        """Report a repeated tag: an objection if the values are equal, a doubt if they differ."""
        if value == before:
            self._notes.objections.add(place, value, Rule.STRUCTURE, _TWICE)
        else:
            text = "the field occurs twice, with two values: send the right one"
            self._notes.doubts.add(place, value, Rule.STRUCTURE, text)

    def _check_start(self, tag: str, start: str, place: str, number: int, group: DictionaryLevel) -> None:
        """Add a doubt if entries start with different tags, which makes their fields ambiguous."""
        if tag != start:
            self._notes.doubts.add(f"{place}[{number}]/{tag}", "", Rule.STRUCTURE, _start_text(group))

    def _check_entries(
        self, place: str, count_text: str, entries: int, start: str, group: DictionaryLevel
    ) -> None:
        if entries > GROUP_ENTRIES_MAX:
            text = f"a group holds at most {GROUP_ENTRIES_MAX} entries: split the message (892, 893)"
            self._notes.problems.add(place, count_text, Rule.TOO_LARGE, text)
        objections = self._notes.objections
        if _number(count_text) != entries:
            text = f"{entries} entries follow, but the count differs: correct the count or the entries"
            objections.add(place, count_text, Rule.STRUCTURE, text if entries else _NO_ENTRY)
        elif not entries and all(place not in tags for tags in REQUIRED_GROUPS.values()):
            objections.add(place, count_text, Rule.STRUCTURE, "the group has no entries: leave the count out")
        if start and start != group.first:
            objections.add(f"{place}[1]/{start}", "", Rule.STRUCTURE, _start_text(group))


def _start_text(group: DictionaryLevel) -> str:
    return f"each entry of the group must start with {group.first}: put it first"


def _ends(tag: str, entry: Fields, group: DictionaryLevel, outside: tuple[DictionaryLevel, ...]) -> bool:
    """Return whether a tag that does not fit `entry` belongs to an outer level and ends the group."""
    return tag in FRAMING or (tag in entry and tag not in group.members) or _belongs(tag, outside)


def _belongs(tag: str, levels: tuple[DictionaryLevel, ...]) -> bool:
    return any(tag in level.members for level in levels)
