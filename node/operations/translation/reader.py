"""Recognise a file's format, and read its messages into the canonical layout."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Final

from adapters.errors import YakujoError
from adapters.format import NativeMessage
from adapters.formats.canonical_json.format import TEXT, CanonicalJson, parse_submission
from adapters.mapping.guards.unread_content import UnreadContentGuard
from adapters.mapping.mapping import SENDER, MappingResult
from adapters.mapping.reader.multipart import is_head
from canonical.message import Role
from canonical.problems import Rule
from node.consortium.setup.reading_settings import ReadingSettings
from node.onboarding.mapping_tools.message_types import (
    FIX,
    Standard,
    describe_type,
    detect_standard,
    explain_unread,
    split_log,
)
from node.onboarding.mapping_tools.pasted_text import restore_pasted
from node.onboarding.mapping_tools.selection import (
    LoadedMapping,
    NoMappingError,
    list_shipped_mappings,
    rank_mappings,
    select_mapping,
)
from node.onboarding.mapping_tools.trial import format_value, group_parts
from node.operations.translation.native_trade import NativeTrade
from node.operations.translation.placeholders import ROLE_NAMES, UNNAMED, build_network
from node.operations.translation.results import ParsedInput, Statement, TranslationNote
from node.operations.translation.senders import find_sender
from node.operations.translation.table_trades import draft_table_mapping, read_table_trades
from node.pipeline.clients.native_fields import text_at
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.defaults import DefaultsFiller
from node.pipeline.terms.party_fields import has_shipped_party_rules, restate_decoded

BYTES_MAX: Final = 4_000_000  # holds the ISO 20022 messages of a block with 1,000 funds
OWN_MAPPINGS: Final = Path(__file__).with_name("mappings")
_FIX_FOLDERS: Final = {"FIX.4.2": "fix42", "FIX.4.4": "fix44", "FIXT.1.1": "fix50sp2"}
_WITHOUT_NET: Final = {
    "iso20022/setr.027": "setr.027.calculation",
    "iso20022/setr.027.broker": "setr.027.confirmation",
}
_SAMPLE_BYTES: Final = 20_000
SENDER_NOTES: Final = {
    role: TranslationNote("assumed", f"the sender is the {name}: either side may send this")
    for role, name in ROLE_NAMES.items()
}
_CANONICAL: Final = re.compile(rb'(?:\xef\xbb\xbf)?\s*\{\s*"messages"\s*:')
_NEXT_SUBMISSION: Final = re.compile(rb'(?<=\})\s*\n(?=\{\s*"messages")')


def read_messages(data: bytes | str, mapping: str = "", sender: Role | None = None) -> ParsedInput:
    """Read a file or pasted text. sender: counts only if the messages do not show it. Raises YakujoError."""
    raw = data.encode(errors="replace") if isinstance(data, str) else data
    if len(raw) > BYTES_MAX:
        raise YakujoError(f"the input has more than {BYTES_MAX:,} bytes: give a part of it")
    return join_readings(iter_readings(raw, mapping, sender))


def join_readings(readings: Iterable[ParsedInput]) -> ParsedInput:
    """Join the readings of single messages, with each note once."""
    parts = list(readings)
    statements = tuple(statement for part in parts for statement in part.statements)
    notes = [note for part in parts for note in part.notes]
    notes += (note for statement in statements for note in _note_derived(statement))
    problems = tuple(problem for part in parts for problem in part.problems)
    return ParsedInput(statements, problems, tuple(dict.fromkeys(notes)))


def iter_readings(raw: bytes, mapping: str, sender: Role | None) -> Iterator[ParsedInput]:
    """Read each message of a file of any size. Raises YakujoError."""
    if not raw.strip():
        raise YakujoError("the input is empty: give a message")
    if not mapping and _CANONICAL.match(raw):
        yield from (_read_canonical(text, sender) for text in _NEXT_SUBMISSION.split(raw))
        return
    raw, assumptions = restore_pasted(raw)
    yield ParsedInput(notes=tuple(TranslationNote("assumed", text) for text in assumptions))
    standard = detect_standard(raw)
    if mapping:
        candidates = [select_mapping(mapping, raw)]
    elif not (candidates := _list_candidates(raw, standard)):
        drafted, notes = draft_table_mapping(raw, sender)
        readings = [*read_table_trades(raw, drafted)]
        notes += (SENDER_NOTES[each.sender] for reading in readings for each in reading.statements)
        yield from (ParsedInput(notes=tuple(notes)), *readings)
        return
    if candidates[0].mapping.table is not None:
        yield from read_table_trades(raw, candidates[0])
    else:
        yield from _read_natives(raw, candidates, standard, sender)


def trace_message(chosen: LoadedMapping, parts: Sequence[NativeMessage]) -> MappingResult:
    """Read one message with the same placeholders as `read_messages`, for `try_mappings`."""
    return NativeTrade(chosen, parts, _get_sender(chosen), _build_index()).trace()


@cache
def _build_index() -> MasterDataIndex:
    return MasterDataIndex(build_network())


def _read_canonical(raw: bytes, sender: Role | None) -> ParsedInput:
    [decoded] = CanonicalJson().decode(raw)
    if decoded.problems:
        return ParsedInput(problems=decoded.problems)
    # A submission may leave out its sender's own firm.
    derive = DefaultsFiller(_build_index()).derive_omitted
    attempts = [parse_submission(str(decoded.fields[TEXT]), role.value, UNNAMED, derive) for role in Role]
    messages, problems, _ = min(attempts, key=lambda attempt: len(attempt[1]))
    if problems:
        return ParsedInput(problems=problems)
    return ParsedInput((Statement(messages[0].author or sender or Role.BROKER, messages),))


def _list_candidates(raw: bytes, standard: Standard | None) -> list[LoadedMapping]:
    """List the shipped mappings for a file, the best first; none for a firm's own layout."""
    if standard is None:
        copies = map(_load_own, ("confirmation", "notice"))
        ranked = (mapping for _, mapping in rank_mappings(raw))
        for mapping in (*(copy for copy in copies if _has_headings(raw, copy)), *ranked):
            if not all(message.problems for message in mapping.decode(raw)):
                return [mapping]
        return []
    candidates = _list_fix_mappings(raw) if standard is FIX else [*list_shipped_mappings(standard)]
    types = {message.message for piece in split_log(raw) for message in candidates[0].decode(piece)}
    if not any(mapping.reads(name) for mapping in candidates for name in types):
        raise NoMappingError(explain_unread(raw))
    # The shortest name is a type's usual mapping, and the others are its variants.
    return sorted(candidates, key=lambda mapping: len(mapping.name))


@cache
def _load_own(name: str) -> LoadedMapping:
    return replace(select_mapping(str(OWN_MAPPINGS / f"{name}.toml")), name=name)


def _has_headings(raw: bytes, copy: LoadedMapping) -> bool:
    layout = copy.mapping.layout
    headings = ",".join(name for name in layout["columns"] if name not in layout["occasional"])
    return any(headings.encode(encoding) in raw[:_SAMPLE_BYTES] for encoding in ("utf-8", layout["encoding"]))


def _list_fix_mappings(raw: bytes) -> list[LoadedMapping]:
    """List the mappings of the first message's version, for a session that has named it at its logon."""
    version = raw[2:20].partition(b"\x01")[0].decode(errors="replace")
    if version not in _FIX_FOLDERS:
        raise NoMappingError(
            f"{version} is not read: BeginString (8) must be one of {', '.join(_FIX_FOLDERS)}"
        )
    shipped = list_shipped_mappings(FIX._replace(folders=_FIX_FOLDERS[version]))
    wanted = {"begin_string": version, "in_session": True}
    return [mapping for mapping in shipped if mapping.settings.model_dump(include=set(wanted)) == wanted]


def _read_natives(
    raw: bytes, candidates: Sequence[LoadedMapping], standard: Standard | None, sender: Role | None
) -> Iterator[ParsedInput]:
    index = _build_index()
    best = {candidate.mapping.message: candidate.mapping for candidate in reversed(candidates)}
    guard = UnreadContentGuard(candidates[0].codec, best)
    decoded = [message for piece in split_log(raw) for message in guard.decode(piece)]
    readers = {
        name: [candidate for candidate in candidates if candidate.reads(name)]
        for name in {message.message for message in decoded}
    }
    first = {name: found[0] for name, found in readers.items() if found}
    shipped = {name for name, reader in first.items() if has_shipped_party_rules(reader.mapping)}
    restated = [
        restate_decoded(each, ReadingSettings(), has_shipped_rules=each.message in shipped)
        for each in decoded
    ]
    for parts in _join_uncounted(group_parts(restated, first), first):
        head = parts[0]
        if head.message not in first or (head.problems and not head.fields):
            yield _report_unread(head, standard)
            continue
        chosen, notes = _choose_mapping(head, readers[head.message], sender)
        if chosen.mapping.is_fill(head.fields):
            yield ParsedInput(
                notes=(
                    TranslationNote("unread", "one fill of an order: a node waits for the block's report"),
                )
            )
            continue
        if chosen.mapping.is_information(head.fields):
            notes.append(
                TranslationNote("lost", "the mark as a copy for information, which a node would only record")
            )
        yield ParsedInput(notes=(*notes, *_note_missing_parts(chosen, parts)))
        yield _read_parts(chosen, parts, index)


def _join_uncounted(
    groups: Iterable[list[NativeMessage]], readers: Mapping[str, LoadedMapping]
) -> list[list[NativeMessage]]:
    """Add the messages of funds that have no number to the block's message before them."""
    joined, blocks = list[list[NativeMessage]](), dict[str, list[NativeMessage]]()
    for parts in groups:
        rule = readers[parts[0].message].mapping.parts if parts[0].message in readers else None
        key = text_at(parts[0], rule.key) if rule and rule.head_lacks else ""
        if key in blocks:
            blocks[key] += parts
            continue
        if rule and key and is_head(rule, parts[0]):
            blocks[key] = parts
        joined.append(parts)
    return joined


def _read_parts(chosen: LoadedMapping, parts: Sequence[NativeMessage], index: MasterDataIndex) -> ParsedInput:
    """Read a message. A setr.027 may lack amounts, its funds' messages, or its block's."""
    sender, rule = _get_sender(chosen), chosen.mapping.parts
    reading = NativeTrade(chosen, parts, sender, index).read()
    if rule is None or not rule.head_lacks:
        return reading
    has_amounts = any(name in part.fields for part in parts for name in ("SttlmAmt", "OthrAmts"))
    lacks_net = any((each.field, each.rule) == ("SttlmAmt/Amt", Rule.REQUIRED) for each in reading.problems)
    # The variants have only the shipped rules, so they cannot stand in for a firm's own mapping.
    if lacks_net and chosen.name in _WITHOUT_NET and (has_amounts or sender is Role.BROKER):
        reading = NativeTrade(_load_own(_WITHOUT_NET[chosen.name]), parts, sender, index).read()
        note = TranslationNote("assumed", "all charges are stated: a node needs SttlmAmt in a setr.027")
        reading = replace(reading, notes=(*reading.notes, note))
    if sender is Role.INVESTOR:
        if not reading.problems or has_amounts:
            return reading
        reading = NativeTrade(_load_own("setr.027.quantities"), parts, sender, index).read()
        note = TranslationNote(
            "assumed", "an allocation without amounts: a node needs SttlmAmt in a setr.027"
        )
        return replace(reading, notes=(*reading.notes, note))
    is_block = [is_head(rule, part) for part in parts]
    if all(is_block):
        return NativeTrade(_load_own("setr.027.notice"), parts, sender, index).read()
    if any(is_block) or not reading.messages:
        return reading
    # The sum of these funds need not be the whole block.
    confirmation = reading.messages[-1].model_copy(update={"block": None})
    return replace(reading, statements=(replace(reading.statements[0], messages=(confirmation,)),))


def _report_unread(message: NativeMessage, standard: Standard | None) -> ParsedInput:
    """Reject what cannot be decoded. A log's other messages, such as orders, are only named."""
    is_sound = all(problem.rule is Rule.UNSUPPORTED for problem in message.problems)
    if standard and message.message and is_sound:
        return ParsedInput(notes=(TranslationNote("unread", describe_type(standard, message.message)),))
    return ParsedInput(problems=message.problems)


def _choose_mapping(
    head: NativeMessage, readers: Sequence[LoadedMapping], sender: Role | None
) -> tuple[LoadedMapping, list[TranslationNote]]:
    """Choose between the broker's and the asset manager's mapping, where both send a type."""
    by_sender = dict[Role, LoadedMapping]()
    for reader in readers:
        if any(rule.holds(head.fields) for rule in reader.mapping.says):
            by_sender.setdefault(_get_sender(reader), reader)
    if len(by_sender) < len(Role):
        return next(iter(by_sender.values()), readers[0]), []
    if stated := find_sender(head):
        return by_sender[stated], []
    # A setr.027 is a confirmation by its name, and a FIX 4.2 J an allocation.
    usual = Role.BROKER if head.message.startswith("setr.027") else next(iter(by_sender))
    return by_sender[sender or usual], [SENDER_NOTES[sender or usual]]


def _get_sender(chosen: LoadedMapping) -> Role:
    is_brokers = any(rule.to[0] == "broker/lei" and SENDER in rule.at for rule in chosen.mapping.field)
    return Role.BROKER if is_brokers else Role.INVESTOR


def _note_missing_parts(chosen: LoadedMapping, parts: Sequence[NativeMessage]) -> Iterator[TranslationNote]:
    rule = chosen.mapping.parts
    total = text_at(parts[0], rule.total) if rule and rule.number and rule.total else ""
    if total.isdecimal() and int(total[:9]) > len(parts):
        yield TranslationNote(
            "assumed", f"the block has only these {len(parts)} of {total} messages: a node waits for all"
        )


def _note_derived(statement: Statement) -> Iterator[TranslationNote]:
    for fund in getattr(statement.messages[-1], "funds", ()):
        if fund.derived:
            values = fund.model_dump(exclude_none=True)
            figures = ", ".join(
                f"{name.value} {format_value(values.get(name.value))}" for name in fund.derived
            )
            yield TranslationNote(
                "derived", f"{figures} of {fund.account.code}, from the stated figures by the default rules"
            )
