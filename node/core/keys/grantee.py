"""The key pair of a grantee: an outside reader, such as an auditor, who is given access to days.

    create_grantee(folder, name, protection) -> Grantee     load_grantee(folder, protection) -> Grantee

`reader.key` is a private key file like those of a node (node.core.keys.file_format) and stays with the
grantee. `reader.toml` is public: the name and the encryption key as text, for the member that makes the
grant.
"""

import re
from dataclasses import dataclass
from pathlib import Path

import tomli_w

from node.core.base.private_file import write_private
from node.core.keys.errors import KeyFileError
from node.core.keys.file_format import read_seed, write_new_seed
from node.core.keys.node_keys import EncryptionKey, encryption_key
from node.core.keys.wrapping import Protection

KEY_FILE = "reader.key"
CARD_FILE = "reader.toml"
NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
_OWNER = "reader "


@dataclass(frozen=True, slots=True)
class Grantee:
    """An outside reader who can be granted access to days, such as an auditor: its name and key pair."""

    name: str
    encryption: EncryptionKey


def create_grantee(folder: Path, name: str, protection: Protection) -> Grantee:
    """Generate a grantee's private key and public card in `folder` (created with mode 0700 if missing).

    Raises KeyFileExistsError if there is a key: replacing it would make earlier grants unreadable.
    """
    if NAME.fullmatch(name) is None:
        raise KeyFileError(
            f"{name!r} cannot be a reader's name: use A-Z, a-z, 0-9, '.', '_' and '-', at most 64 characters"
        )
    grantee = load_grantee(folder, write_new_seed(folder / KEY_FILE, _OWNER + name, protection))
    card = {"name": name, "encryption_key": grantee.encryption.public_text}
    write_private(folder / CARD_FILE, tomli_w.dumps(card).encode())
    return grantee


def load_grantee(folder: Path, protection: Protection) -> Grantee:
    """Load a grantee's name and key pair from `folder`. Raises KeyFileError."""
    name, seed = read_seed(folder / KEY_FILE, _OWNER, NAME, protection, "a reader's key")
    return Grantee(name, encryption_key(seed))
