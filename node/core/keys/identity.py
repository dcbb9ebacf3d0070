"""An institution's identity key (Ed25519): held by the institution itself, not by its SPs.

    create_identity(folder, lei, protection) -> Identity     load_identity(folder, protection) -> Identity
    sign_statement(key, statement) -> str                    verify_statement(public, statement, signature)

`identity.key` is a private key file like those of a node (node.core.keys.file_format). `identity.toml` is
public: the LEI and the key as text, for the network file. A statement is bytes whose meaning the caller
defines; a label goes before it, so that no signature given here is one of a block, of a checkpoint or of
anything else.
"""

import base64
import binascii
from dataclasses import dataclass, field
from pathlib import Path

import tomli_w
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from node.core.base.private_file import write_private
from node.core.keys.errors import KeyFileError
from node.core.keys.file_format import read_seed, write_new_seed
from node.core.keys.files import INSTITUTION
from node.core.keys.node_keys import PublicKeyInvalidError, format_signing_key, parse_signing_key
from node.core.keys.wrapping import Protection

KEY_FILE = "identity.key"
CARD_FILE = "identity.toml"
_OWNER = "identity "
_STATEMENT_LABEL = b"yakujo institution statement 1\n"


@dataclass(frozen=True, slots=True)
class InstitutionIdentity:
    """An institution's LEI and the private identity key with which it signs governance statements."""

    lei: str
    signing: Ed25519PrivateKey = field(repr=False)

    @property
    def public_text(self) -> str:
        """The public key as text, as in `identity_key` of the network file."""
        return format_signing_key(self.signing.public_key())


def create_identity(folder: Path, lei: str, protection: Protection) -> InstitutionIdentity:
    """Generate an institution's identity key and public card in `folder` (created, 0700, if missing).

    Raises KeyFileExistsError if there is a key: an identity is never overwritten.
    """
    if INSTITUTION.fullmatch(lei) is None:
        raise KeyFileError(f"{lei!r} is not an LEI: give the LEI of the firm that the identity is for")
    identity = load_identity(folder, write_new_seed(folder / KEY_FILE, _OWNER + lei, protection))
    card = {"lei": lei, "identity_key": identity.public_text}
    write_private(folder / CARD_FILE, tomli_w.dumps(card).encode())
    return identity


def load_identity(folder: Path, protection: Protection) -> InstitutionIdentity:
    """Load an institution's identity key from `folder`. Raises KeyFileError."""
    what = "a firm's identity"
    lei, seed = read_seed(folder / KEY_FILE, _OWNER, INSTITUTION, protection, what)
    return InstitutionIdentity(lei, Ed25519PrivateKey.from_private_bytes(seed))


def sign_statement(key: Ed25519PrivateKey, statement: bytes) -> str:
    """Sign `statement` with an institution's identity key, and return the signature in base64."""
    return base64.b64encode(key.sign(_STATEMENT_LABEL + statement)).decode()


def verify_statement(public: str, statement: bytes, signature: str) -> bool:
    """Return whether `signature` is a valid signature of `statement` by the base64 identity key `public`.

    Never raises: an invalid key or non-canonical base64 gives False.
    """
    try:
        raw = base64.b64decode(signature, validate=True)
        parse_signing_key(public).verify(raw, _STATEMENT_LABEL + statement)
    except (binascii.Error, ValueError, PublicKeyInvalidError, InvalidSignature):
        return False
    return base64.b64encode(raw).decode() == signature
