"""A node's private keys on disk, in one file per owner that no other user may read.

`sp.key` holds the SP's signing seed; `<LEI>.key` holds an institution's encryption and signing seeds and its
tree of day keys (node.core.keys.day_keys). A protection is a passphrase, a token's wrapping, or None for
unencrypted keys. See node.core.keys.file_format for the format, and node.core.keys.wrapping for the
protection.
"""

import datetime
import re
import secrets
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from adapters.durable_files import make_folder
from node.core.keys.day_keys import DayTree, DayTreeBrokenError, new_day_tree
from node.core.keys.errors import (
    KeyFileBrokenError,
    KeyFileError,
    KeyFileMissingError,
    WrappingError,
    WrappingsMixedError,
)
from node.core.keys.file_format import (
    check_absent,
    check_private,
    lock_key_folder,
    read_fields,
    replace,
    wipe_temp_files,
    write_new,
)
from node.core.keys.node_keys import SEED_BYTES, InstitutionKeys, NodeKeys, institution_keys
from node.core.keys.wrapping import KeyWrapping, Protection, make_wrapping

__all__ = [
    "KeyFileError",
    "add_institution",
    "create_keys",
    "destroy_day",
    "list_institutions",
    "load_keys",
    "rewrap",
]

SP_OWNER = "sp"
INSTITUTION = re.compile(r"[A-Z0-9]{18}[0-9]{2}")  # the form of an LEI, ISO 17442; also safe as a file name
_SEEDS_BYTES = 2 * SEED_BYTES


def create_keys(directory: Path, institutions: Iterable[str], protection: Protection) -> NodeKeys:
    """Generate the keys of the SP and of each of `institutions` (LEIs), and sync them to disk.

    directory: created with mode 0700 if missing.
    """
    owners = [*sorted(set(institutions)), SP_OWNER]  # the SP's key last: it marks the set as complete
    for path in (_path(directory, owner) for owner in owners):
        check_absent(path)
    wrapping = make_wrapping(protection)
    make_folder(directory)
    with lock_key_folder(directory):
        for owner in owners:
            write_new(_path(directory, owner), owner, _new_content(owner), wrapping)
    return load_keys(directory, wrapping)


def add_institution(directory: Path, institution: str, protection: Protection) -> NodeKeys:
    """Generate the keys of one more institution, under the same protection as the existing ones."""
    path = _path(directory, institution)
    check_absent(path)
    wrapping = make_wrapping(protection)
    with lock_key_folder(directory):
        # Verify the passphrase before using it.
        wrapping.opened(SP_OWNER, read_fields(_path(directory, SP_OWNER), SP_OWNER))
        write_new(path, institution, _new_content(institution), wrapping)
    return load_keys(directory, wrapping)


def load_keys(directory: Path, protection: Protection) -> NodeKeys:
    """Load all keys in `directory`, checking that no other user can read them. Raises KeyFileError."""
    if not directory.is_dir():
        raise KeyFileMissingError(
            f"there is no folder {directory}: create the keys first, or correct the path"
        )
    check_private(directory, directory.stat())
    files = {owner: read_fields(_path(directory, owner), owner) for owner in _owners(directory)}
    contents = _opened(directory, files, make_wrapping(protection))
    signing = contents.pop(SP_OWNER)
    if len(signing) != SEED_BYTES:
        raise KeyFileBrokenError(_damaged(SP_OWNER))
    institutions = {owner: _institution_keys(owner, content) for owner, content in contents.items()}
    return NodeKeys(Ed25519PrivateKey.from_private_bytes(signing), institutions)


def destroy_day(directory: Path, institution: str, day: datetime.date, protection: Protection) -> DayTree:
    """Destroy an institution's key for one day on disk, and return its remaining tree of day keys.

    After it nothing in `directory` gives that key, nor does anything that a crash had left there. It may be
    repeated at will, and must be after a crash. It cannot reach:
    - copies. A backup of the directory still holds the day, for whoever has the passphrase or the token.
      Change the protection (`rewrap`) to a new passphrase or a new key of the token, and destroy the old
      one: then no older copy opens any more, and the directory as it is now must be copied anew. Copies of
      keys in clear must be found and destroyed by hand.
    - old blocks of the disk. The bytes are overwritten where they lay, but copy-on-write file systems,
      snapshots, journals and the wear levelling of SSDs keep old blocks for as long as they like. What is
      left there is protected as the file was: not at all where keys are in clear, and else until the
      protection is changed as above.
    - memory. A running node holds the day until it drops its keys for new ones (`NodeKeys.with_days`), and
      Python does not wipe memory: start the node anew where swap or core dumps are feared.

    Raises DayOutOfRangeError, KeyFileError.
    """
    path = _path(directory, institution)
    wrapping = make_wrapping(protection)
    with lock_key_folder(directory):
        wipe_temp_files(path)
        content = wrapping.opened(institution, read_fields(path, institution))
        days = _institution_keys(institution, content).days
        left = days.without_day(day)
        if left is not days:
            replace(path, institution, content[:_SEEDS_BYTES] + left.to_bytes(), wrapping)
    return left


def rewrap(directory: Path, old: Protection, new: Protection) -> NodeKeys:
    """Re-encrypt all keys in `directory` under a new protection. Changes nothing unless all decrypt.

    Each file is replaced atomically. After a crash `load_keys` reports mixed protections, and repeating this
    call finishes the change. A running node keeps the old protection and cannot destroy days until it is
    restarted.
    """
    before, after = make_wrapping(old), make_wrapping(new)
    with lock_key_folder(directory):
        changes = {}
        for owner in _owners(directory):
            fields = read_fields(_path(directory, owner), owner)
            if not _opens(after, owner, fields):
                changes[owner] = before.opened(owner, fields)
        for owner, content in changes.items():
            wipe_temp_files(_path(directory, owner))
            replace(_path(directory, owner), owner, content, after)
    return load_keys(directory, after)


def list_institutions(directory: Path) -> list[str]:
    """List the LEIs that have a key file in `directory`."""
    return [owner for owner in _owners(directory) if owner != SP_OWNER]


def _owners(directory: Path) -> list[str]:
    """List the owners of the ledger keys. Other files may end in .key too, such as a link's TLS key."""
    names = (path.stem for path in directory.glob("*.key"))
    return sorted({*filter(INSTITUTION.fullmatch, names), SP_OWNER})


def _path(directory: Path, owner: str) -> Path:
    if owner != SP_OWNER and INSTITUTION.fullmatch(owner) is None:
        raise KeyFileError(f"{owner!r} is not an LEI: keys are named after the firm they belong to")
    return directory / f"{owner}.key"


def _opened(directory: Path, files: Mapping[str, dict[str, Any]], wrapping: KeyWrapping) -> dict[str, bytes]:
    """Unwrap the key files, by owner. Raises WrappingsMixedError if they are wrapped differently."""
    mixed = f"the keys in {directory} are protected in different ways: a change of protection was interrupted"
    mixed += " or is still running. Run it again, with the same old and the same new protection"
    if len({str(fields.get("cipher")) for fields in files.values()}) > 1:
        raise WrappingsMixedError(mixed)
    contents: dict[str, bytes] = {}
    for owner, fields in files.items():
        try:
            contents[owner] = wrapping.opened(owner, fields)
        except WrappingError as error:
            if contents:
                raise WrappingsMixedError(f"{mixed} ({error})") from error
            raise
    return contents


def _opens(wrapping: KeyWrapping, owner: str, fields: Mapping[str, Any]) -> bool:
    try:
        wrapping.opened(owner, fields)
    except WrappingError:
        return False
    return True


def _new_content(owner: str) -> bytes:
    if owner == SP_OWNER:
        return secrets.token_bytes(SEED_BYTES)
    return secrets.token_bytes(_SEEDS_BYTES) + new_day_tree().to_bytes()


def _institution_keys(institution: str, content: bytes) -> InstitutionKeys:
    try:
        days = DayTree.from_bytes(content[_SEEDS_BYTES:])
    except DayTreeBrokenError as error:
        raise KeyFileBrokenError(_damaged(institution)) from error
    return institution_keys(institution, content[:_SEEDS_BYTES], days)


def _damaged(owner: str) -> str:
    return f"the key file of {owner} is damaged: restore it from a backup"


NEXT_FOLDER = "next"  # in the keys folder


KEY_FILE = "sp.key"


def load_next_key(folder: Path, protection: Protection) -> Ed25519PrivateKey | None:
    """Load the signing key that is to replace the current one; None if there is none. Raises KeyFileError."""
    if not (folder / NEXT_FOLDER / KEY_FILE).exists():
        return None
    return load_keys(folder / NEXT_FOLDER, protection).signing
