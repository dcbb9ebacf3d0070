"""Ledger entries: the records that blocks carry as opaque bytes.

An entry is encoded as a deterministic CBOR array [kind, …]. A kind that this release does not know decodes as
an UnknownEntry, so that a node can store it, count it and skip it.
"""

import datetime
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import IntEnum
from typing import TypeAlias

from node.core.base import cbor

ENTRY_BYTES_MAX = 512 * 1024 + 256  # the largest size class of a sealed message, its header and tag
ENTRY_ID_BYTES = 16
KEY_ID_BYTES = 32
BOXES_MAX = 64
BOX_BYTES_MAX = 4096
SUITE_MAX = 255
KIND_MAX = 65_535
DOCUMENT_BOX_BYTES_MAX = 256 * 1024 + 16  # the largest size class of a document, and its tag
TEXT_BYTES_MAX = 16 * 1024  # for a governance act or a checkpoint
DAYS_MAX = 31
DELEGATION_ID_BYTES = 16
ORIGIN_BOXES_MAX = 1_000  # as many as a block has entries
CAPABILITIES_MAX = 256
CAPABILITY_NAME = re.compile(r"[a-z0-9-]{1,48}")
SALT_BYTES = 16
HOST_NAME = re.compile(r"[a-z0-9][a-z0-9-]{0,23}")  # with its SP's name, also a nats-server's name

_SIZE_RULE = f"an entry may have at most {ENTRY_BYTES_MAX} bytes"
_KEY_RULE = (
    f"a key entry must consist of a suite, a key id of {KEY_ID_BYTES} bytes, a day,"
    f" and 1 to {BOXES_MAX} boxes"
)
_GRANT_RULE = f"a grant must consist of a suite, a key id of {KEY_ID_BYTES} bytes, a day, and one box"
_TEXT_RULE = f"a checkpoint or an act must have 1 to {TEXT_BYTES_MAX} bytes"
_RETIRE_RULE = f"an entry that retires a secret must hold its key id of {KEY_ID_BYTES} bytes"
_DOCUMENT_RULE = (
    f"a document must consist of a suite, an id of {KEY_ID_BYTES} bytes, 1 to {BOXES_MAX} boxes for readers,"
    f" and a box of at most {DOCUMENT_BOX_BYTES_MAX} bytes"
)
_DAYS_RULE = f"day keys must consist of a delegation, the first day, and 1 to {DAYS_MAX} public keys"
_ORIGIN_RULE = f"origins must consist of a suite, a day, and 1 to {ORIGIN_BOXES_MAX} boxes"
_HOST_RULE = "a host's name must consist of a-z, 0-9 and -, at most 24 characters"
_CAPABILITIES_RULE = f"a member may announce {CAPABILITIES_MAX} names, each up to 48 of a-z, 0-9 and -"
_SEALED_RULE = (
    f"a sealed entry must consist of a suite, a key id of {KEY_ID_BYTES} bytes, an id of {ENTRY_ID_BYTES},"
    " and a box"
)


class EntryKind(IntEnum):
    """The type of a ledger entry. Numbers are never reused."""

    KEY = 1
    SEALED = 2
    CHECKPOINT = 3
    ACT = 4
    GRANT = 5
    RETIRE = 6
    DAY_KEYS = 7
    ATTESTATION = 8
    TIME = 9
    DOCUMENT = 10
    ORIGIN = 11
    STANDING = 12
    WORD = 13
    DEED = 14
    OWN_KEY = 15
    CUSTODIAN = 16
    HOST = 17
    HOST_RECORD = 18
    DISPATCH = 19
    RECORDING = 20
    CAPABILITIES = 21
    SALT = 22
    ANSWER_PACK = 23
    DOUBT = 24


@dataclass(frozen=True, slots=True)
class KeyEntry:
    """A ledger entry that distributes a relationship's day secret, encrypted once for each reader.

    suite: the algorithms (node.consortium.encryption.cipher). key_id: a 32-byte commitment to the secret and
    its purpose, named by encrypted entries. day: the business day. boxes: the ciphertexts, in random order.
    kind: KEY, or OWN_KEY for a secret of a single institution
    (node.consortium.encryption.institution_secrets).
    """

    suite: int
    key_id: bytes
    day: datetime.date
    boxes: tuple[bytes, ...]
    kind: EntryKind = EntryKind.KEY


@dataclass(frozen=True, slots=True)
class SealedEntry:
    """A ledger entry encrypted under a day secret, such as a submission, attestation or trade note.

    It may also be a statement on a trade's standing (node.pipeline.contracts.entry_judgements). entry_id: 16
    random bytes from which the entry's key is derived.
    """

    suite: int
    key_id: bytes
    entry_id: bytes
    box: bytes
    kind: EntryKind = EntryKind.SEALED

    def __reduce__(self) -> tuple[object, ...]:
        """Pickle for a match worker, four times as fast as a frozen dataclass with slots would."""
        return SealedEntry, (self.suite, self.key_id, self.entry_id, self.box, self.kind)


@dataclass(frozen=True, slots=True)
class CheckpointEntry:
    """A ledger entry with a signed checkpoint by the block's author (node.core.ledger.checkpoint)."""

    note: bytes


@dataclass(frozen=True, slots=True)
class ActEntry:
    """A ledger entry with an unencrypted governance act, encoded by node.consortium.network.act."""

    act: bytes


@dataclass(frozen=True, slots=True)
class GrantEntry:
    """A ledger entry that gives an existing day secret to one more reader, such as an auditor."""

    suite: int
    key_id: bytes
    day: datetime.date
    box: bytes


@dataclass(frozen=True, slots=True)
class RetireEntry:
    """A ledger entry that retires a day secret: nothing more may be encrypted with it."""

    key_id: bytes


@dataclass(frozen=True, slots=True)
class DayKeysEntry:
    """A ledger entry announcing an SP's public keys for consecutive days. delegation: its 16-byte id."""

    delegation: bytes
    first_day: datetime.date
    keys: tuple[bytes, ...]


@dataclass(frozen=True, slots=True)
class TimeEntry:
    """An empty ledger entry, published only so that its block's timestamp advances ledger time."""


@dataclass(frozen=True, slots=True)
class RecordingEntry:
    """An empty ledger entry: from here on, its author sends custodians only what it has recorded."""


@dataclass(frozen=True, slots=True)
class CapabilitiesEntry:
    """A ledger entry that names its author's features (node.pipeline.publishing.capabilities)."""

    names: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class SaltEntry:
    """A ledger entry with the random salt of a rebuilt ledger (node.pipeline.history.generations)."""

    salt: bytes


@dataclass(frozen=True, slots=True)
class DocumentEntry:
    """A ledger entry with a relationship's encrypted document, and its key for each reader.

    document_id: a 32-byte commitment to key and document, named by governance acts. boxes: the key for each
    reader, in random order. box: the document. It may be published again for later readers.
    """

    suite: int
    document_id: bytes
    boxes: tuple[bytes, ...]
    box: bytes


@dataclass(frozen=True, slots=True)
class OriginEntry:
    """A ledger entry recording which clients sent a block's messages, readable only by its author.

    day: the day whose keys decrypt the boxes. boxes: one per relationship and sender, in message order.
    kind: ORIGIN, or HOST_RECORD for other data for its standby (node.pipeline.publishing.host_records).
    """

    suite: int
    day: datetime.date
    boxes: tuple[bytes, ...]
    kind: EntryKind = EntryKind.ORIGIN


@dataclass(frozen=True, slots=True)
class HostEntry:
    """An entry by which a member's host takes over (node.core.ledger.host_epoch) or renews its lease."""

    host: str


@dataclass(frozen=True, slots=True)
class UnknownEntry:
    """A ledger entry of a kind from a later release, stored and counted but not interpreted."""

    kind: int
    raw: bytes

    @property
    def key_id(self) -> bytes | None:
        """The secret that it names, if it has the form of a sealed entry."""
        match cbor.decode(self.raw):
            case [_, int(), bytes() as key_id, *_] if len(key_id) == KEY_ID_BYTES:
                return key_id
            case _:
                return None


PublicEntry: TypeAlias = (
    CheckpointEntry
    | ActEntry
    | RetireEntry
    | DayKeysEntry
    | TimeEntry
    | HostEntry
    | RecordingEntry
    | CapabilitiesEntry
    | SaltEntry
)
KnownEntry: TypeAlias = KeyEntry | SealedEntry | GrantEntry | DocumentEntry | OriginEntry | PublicEntry
Entry: TypeAlias = KnownEntry | UnknownEntry


class EntryInvalidError(Exception):
    """A ledger entry is malformed. It keeps its position on the ledger, and nodes skip it."""


def encode_entry(entry: Entry) -> bytes:
    """Encode a ledger entry as CBOR. Raises EntryInvalidError if it exceeds a limit."""
    raw = entry.raw if isinstance(entry, UnknownEntry) else cbor.encode(_record(entry))
    _require(len(raw) <= ENTRY_BYTES_MAX, _SIZE_RULE)
    return raw


def _record(entry: KnownEntry) -> list[cbor.Item]:  # noqa: C901 - one case for each class
    """Validate an entry and return its CBOR array."""
    match entry:
        case KeyEntry():
            _check_key(entry)
            return [entry.kind, entry.suite, entry.key_id, entry.day.isoformat(), entry.boxes]
        case SealedEntry():
            _check_sealed(entry)
            return [entry.kind, entry.suite, entry.key_id, entry.entry_id, entry.box]
        case GrantEntry():
            _check_grant(entry)
            return [EntryKind.GRANT, entry.suite, entry.key_id, entry.day.isoformat(), entry.box]
        case CheckpointEntry(text) | ActEntry(text):
            _check_text(text)
            kind = EntryKind.ACT if isinstance(entry, ActEntry) else EntryKind.CHECKPOINT
            return [kind, text]
        case RetireEntry(key_id):
            _require(len(key_id) == KEY_ID_BYTES, _RETIRE_RULE)
            return [EntryKind.RETIRE, key_id]
        case DayKeysEntry(delegation, first_day, keys):
            _check_day_keys(entry)
            return [EntryKind.DAY_KEYS, delegation, first_day.isoformat(), keys]
        case TimeEntry() | RecordingEntry():
            return [EntryKind.TIME if isinstance(entry, TimeEntry) else EntryKind.RECORDING]
        case DocumentEntry():
            _check_document(entry)
            return [EntryKind.DOCUMENT, entry.suite, entry.document_id, entry.boxes, entry.box]
        case OriginEntry():
            _check_origin(entry)
            return [entry.kind, entry.suite, entry.day.isoformat(), entry.boxes]
        case HostEntry(host):
            _require(HOST_NAME.fullmatch(host), _HOST_RULE)
            return [EntryKind.HOST, host]
        case CapabilitiesEntry(names):
            are_names = all(type(one) is str and CAPABILITY_NAME.fullmatch(one) for one in names)
            _require(are_names and len(names) <= CAPABILITIES_MAX, _CAPABILITIES_RULE)
            return [EntryKind.CAPABILITIES, names]
        case SaltEntry(salt):
            _require(len(salt) == SALT_BYTES, f"a salt must have {SALT_BYTES} bytes")
            return [EntryKind.SALT, salt]


def decode_entry(raw: bytes) -> Entry:
    """Decode a ledger entry. Raises EntryInvalidError if it is not deterministic CBOR or over a limit."""
    _require(len(raw) <= ENTRY_BYTES_MAX, _SIZE_RULE)
    try:
        item = cbor.decode(raw)
        kind = _kind(item)
        decoder = _DECODERS.get(kind)
        return UnknownEntry(kind, raw) if decoder is None else decoder(item)
    except cbor.CborInvalidError as error:
        raise EntryInvalidError(f"entry rejected: {error}") from error


def _kind(item: object) -> int:
    kind = item[0] if type(item) is list and item else None
    if type(kind) is not int or not 1 <= kind <= KIND_MAX:
        raise EntryInvalidError("entry rejected: not an array that begins with a kind")
    return kind


def _key_entry(item: object) -> KeyEntry:
    kind, suite, key_id, day, boxes = cbor.as_record(item, int, int, bytes, str, list)
    entry = KeyEntry(suite, key_id, _day(day), tuple(boxes), EntryKind(kind))
    _check_key(entry)
    return entry


def _sealed_entry(item: object) -> SealedEntry:
    kind, suite, key_id, entry_id, box = cbor.as_record(item, int, int, bytes, bytes, bytes)
    entry = SealedEntry(suite, key_id, entry_id, box, EntryKind(kind))
    _check_sealed(entry)
    return entry


def _grant_entry(item: object) -> GrantEntry:
    _, suite, key_id, day, box = cbor.as_record(item, int, int, bytes, str, bytes)
    entry = GrantEntry(suite, key_id, _day(day), box)
    _check_grant(entry)
    return entry


def _checkpoint_entry(item: object) -> CheckpointEntry:
    _, note = cbor.as_record(item, int, bytes)
    _check_text(note)
    return CheckpointEntry(note)


def _act_entry(item: object) -> ActEntry:
    _, act = cbor.as_record(item, int, bytes)
    _check_text(act)
    return ActEntry(act)


def _retire_entry(item: object) -> RetireEntry:
    _, key_id = cbor.as_record(item, int, bytes)
    _require(len(key_id) == KEY_ID_BYTES, _RETIRE_RULE)
    return RetireEntry(key_id)


def _day_keys_entry(item: object) -> DayKeysEntry:
    _, delegation, first_day, keys = cbor.as_record(item, int, bytes, str, list)
    entry = DayKeysEntry(delegation, _day(first_day), tuple(keys))
    _check_day_keys(entry)
    return entry


def _time_entry(item: object) -> TimeEntry:
    cbor.as_record(item, int)
    return TimeEntry()


def _recording_entry(item: object) -> RecordingEntry:
    cbor.as_record(item, int)
    return RecordingEntry()


def _document_entry(item: object) -> DocumentEntry:
    _, suite, document_id, boxes, box = cbor.as_record(item, int, int, bytes, list, bytes)
    entry = DocumentEntry(suite, document_id, tuple(boxes), box)
    _check_document(entry)
    return entry


def _origin_entry(item: object) -> OriginEntry:
    kind, suite, day, boxes = cbor.as_record(item, int, int, str, list)
    entry = OriginEntry(suite, _day(day), tuple(boxes), EntryKind(kind))
    _check_origin(entry)
    return entry


def _host_entry(item: object) -> HostEntry:
    _, host = cbor.as_record(item, int, str)
    _require(HOST_NAME.fullmatch(host), _HOST_RULE)
    return HostEntry(host)


def _capabilities_entry(item: object) -> CapabilitiesEntry:
    _, names = cbor.as_record(item, int, list)
    _record(entry := CapabilitiesEntry(tuple(names)))
    return entry


def _salt_entry(item: object) -> SaltEntry:
    _, salt = cbor.as_record(item, int, bytes)
    _record(entry := SaltEntry(salt))
    return entry


_DECODERS: Mapping[int, Callable[[object], Entry]] = {
    EntryKind.KEY: _key_entry,
    EntryKind.SEALED: _sealed_entry,
    EntryKind.CHECKPOINT: _checkpoint_entry,
    EntryKind.ACT: _act_entry,
    EntryKind.GRANT: _grant_entry,
    EntryKind.RETIRE: _retire_entry,
    EntryKind.DAY_KEYS: _day_keys_entry,
    EntryKind.ATTESTATION: _sealed_entry,
    EntryKind.TIME: _time_entry,
    EntryKind.DOCUMENT: _document_entry,
    EntryKind.ORIGIN: _origin_entry,
    EntryKind.STANDING: _sealed_entry,
    EntryKind.WORD: _sealed_entry,
    EntryKind.DEED: _sealed_entry,
    EntryKind.CUSTODIAN: _sealed_entry,
    EntryKind.OWN_KEY: _key_entry,
    EntryKind.HOST: _host_entry,
    EntryKind.HOST_RECORD: _origin_entry,
    EntryKind.DISPATCH: _sealed_entry,
    EntryKind.RECORDING: _recording_entry,
    EntryKind.CAPABILITIES: _capabilities_entry,
    EntryKind.SALT: _salt_entry,
    EntryKind.ANSWER_PACK: _sealed_entry,
    EntryKind.DOUBT: _sealed_entry,
}


def _day(text: str) -> datetime.date:
    try:
        day = datetime.date.fromisoformat(text)
    except ValueError as error:
        raise EntryInvalidError("entry rejected: its publisher wrote an invalid date") from error
    _require(day.isoformat() == text, "its publisher wrote an invalid date")  # ISO 8601 allows other forms
    return day


def _check_key(entry: KeyEntry) -> None:
    boxes_hold = all(_is_box(box) for box in entry.boxes)
    _require(_header_holds(entry) and 1 <= len(entry.boxes) <= BOXES_MAX and boxes_hold, _KEY_RULE)


def _check_grant(entry: GrantEntry) -> None:
    _require(_header_holds(entry) and _is_box(entry.box), _GRANT_RULE)


def _check_sealed(entry: SealedEntry) -> None:
    _require(_header_holds(entry) and len(entry.entry_id) == ENTRY_ID_BYTES and entry.box, _SEALED_RULE)


def _check_text(text: bytes) -> None:
    _require(1 <= len(text) <= TEXT_BYTES_MAX, _TEXT_RULE)


def _check_day_keys(entry: DayKeysEntry) -> None:
    named = len(entry.delegation) == DELEGATION_ID_BYTES
    _require(named and 1 <= len(entry.keys) <= DAYS_MAX and all(map(_is_box, entry.keys)), _DAYS_RULE)


def _check_document(entry: DocumentEntry) -> None:
    has_readers = 1 <= len(entry.boxes) <= BOXES_MAX and all(map(_is_box, entry.boxes))
    is_named = 1 <= entry.suite <= SUITE_MAX and len(entry.document_id) == KEY_ID_BYTES
    _require(is_named and has_readers and 1 <= len(entry.box) <= DOCUMENT_BOX_BYTES_MAX, _DOCUMENT_RULE)


def _check_origin(entry: OriginEntry) -> None:
    has_boxes = 1 <= len(entry.boxes) <= ORIGIN_BOXES_MAX and all(type(b) is bytes and b for b in entry.boxes)
    _require(1 <= entry.suite <= SUITE_MAX and has_boxes, _ORIGIN_RULE)


def _is_box(box: object) -> bool:
    return type(box) is bytes and 1 <= len(box) <= BOX_BYTES_MAX


def _header_holds(entry: KeyEntry | SealedEntry | GrantEntry) -> bool:
    return 1 <= entry.suite <= SUITE_MAX and len(entry.key_id) == KEY_ID_BYTES


def _require(holds: object, rule: str) -> None:
    if not holds:
        raise EntryInvalidError(f"entry rejected: {rule}")
