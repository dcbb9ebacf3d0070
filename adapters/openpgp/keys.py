"""Read OpenPGP key files, and gpg's listing of the keys in them."""

import codecs
import math
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, Literal

from adapters.charsets import narrow_unicode
from adapters.file_errors import describe_read_error
from adapters.messages import CodedText
from adapters.openpgp.gpg import OpenPgpUnusableError
from adapters.openpgp.settings import OpenPgpSettings
from adapters.secret_files import SecretFileError, read_secret, read_secret_bytes

KEY_FILE_BYTES_MAX: Final = 1_000_000
_PASSPHRASE_BYTES_MAX: Final = 4_000  # fits any pipe's buffer
_NOT_VALID: Final = ("r", "i")  # revoked, invalid
_STUB: Final = "#"  # the secret part is absent

KeyUse = Literal["s", "e"]
"""Signing or encryption, as gpg writes it."""


@dataclass(frozen=True, slots=True)
class OwnKeyFile:
    """The contents of our secret key file, and its passphrase. Both are empty if there is none."""

    keys: bytes = field(repr=False)
    passphrase: bytes = field(repr=False)


@dataclass(frozen=True, slots=True)
class KeyFiles:
    """The contents of the key files that one client's settings name."""

    own: OwnKeyFile
    client: bytes


@dataclass(frozen=True, slots=True)
class Subkey:
    """A primary key or subkey. uses: empty if it is revoked or its secret is absent. expires: Unix time."""

    id: str
    uses: str
    expires: float
    lacks_secret: bool


@dataclass(frozen=True, slots=True)
class OpenPgpKey:
    """An OpenPGP key. subkeys: the primary key first; none outlives it."""

    fingerprint: str
    subkeys: tuple[Subkey, ...]

    def valid_until(self, use: KeyUse) -> float:
        """Return the Unix time until which the key can be used so: 0 if never, infinite if always."""
        return max((subkey.expires for subkey in self.subkeys if use in subkey.uses), default=0)


def read_key_files(settings: OpenPgpSettings) -> KeyFiles:
    """Read a client's key files. Raises OpenPgpUnusableError."""
    own, client = b"", b""
    try:
        if (path := settings.secret_key_file) is not None:
            own = _clean(read_secret_bytes(path, KEY_FILE_BYTES_MAX + 1), path)
        passphrase = (read_secret(settings.passphrase_file) or b"").removeprefix(codecs.BOM_UTF8)
    except SecretFileError as error:
        raise OpenPgpUnusableError(str(error)) from error
    if (path := settings.client_key_file) is not None:
        try:
            with path.open("rb") as file:
                client = _clean(file.read(KEY_FILE_BYTES_MAX + 1), path)
        except OSError as error:
            raise OpenPgpUnusableError(describe_read_error(path, error)) from error
    return KeyFiles(OwnKeyFile(own, passphrase[:_PASSPHRASE_BYTES_MAX]), client)


def _clean(raw: bytes, path: Path) -> bytes:
    """Undo what editors, PowerShell and `cat` do to armoured keys, which gpg would skip."""
    if len(raw) > KEY_FILE_BYTES_MAX:
        raise OpenPgpUnusableError(CodedText("openpgp_key_file_too_large", file=path))
    begin, armoured = b"-----BEGIN PGP ", narrow_unicode(raw)
    return armoured.replace(begin, b"\n" + begin) if begin in armoured else raw


def parse_listing(listing: bytes) -> tuple[OpenPgpKey, ...]:
    """Parse the output of `gpg --with-colons --list-keys` or `--list-secret-keys`."""
    records = [line.split(":") for line in listing.decode(errors="replace").split("\n")]
    groups: list[list[list[str]]] = []
    for record in records:
        if record[0] in ("pub", "sec"):
            groups.append([])
        if groups:
            groups[-1].append(record)
    return tuple(map(_parse_key, groups))


def _parse_key(records: list[list[str]]) -> OpenPgpKey:
    primary, subkeys = records[0], []
    for record in records:
        if record[0] in ("pub", "sec", "sub", "ssb"):
            is_usable = primary[1] not in _NOT_VALID and record[1] not in _NOT_VALID
            lacks_secret = record[14] == _STUB
            uses = record[11] if is_usable and not lacks_secret else ""
            expires = min(float(one[6] or math.inf) for one in (primary, record))
            subkeys.append(Subkey(record[4], uses, expires, lacks_secret))
    fingerprint = next(record[9] for record in records if record[0] == "fpr")
    return OpenPgpKey(fingerprint, tuple(subkeys))


def join_fingerprints(keys: Iterable[OpenPgpKey]) -> str:
    """List keys for a message."""
    return ", ".join(key.fingerprint for key in keys)
