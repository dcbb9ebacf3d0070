"""Protection of the secret in a key file: none, a passphrase, or a hardware token.

A wrapping owns these fields of the file: `cipher`, which names the method; the salt or wrapped key; and
`secret`, the content in AES-256-GCM, bound to its owner's name so that a renamed file does not decrypt. The
key is derived from the passphrase by scrypt (RFC 7914), or wrapped by a token (node.core.keys.pkcs11). PKCS#8
is not used: the cryptography package writes it with only 2,048 rounds of PBKDF2, and it has no form for
X-Wing or a tree of day keys.
"""

import base64
import secrets
from abc import ABC, abstractmethod
from codecs import BOM_UTF8
from collections.abc import Mapping
from typing import Any, ClassVar, TypeAlias

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.scrypt import Scrypt

from node.core.keys.errors import KeyFileBrokenError, KeyFileError, PassphraseError, WrappingError

FORMAT = "yakujo private key 2"
KEY_BYTES = 32

_NONE, _SCRYPT, TOKEN_CIPHER = "none", "scrypt aes-256-gcm", "pkcs11 aes-256-gcm"
_SALT_BYTES, _NONCE_BYTES = 16, 12
_SCRYPT_COST, _SCRYPT_BLOCK = 2**17, 8  # 128 MiB for about half a second, once per directory


class KeyWrapping(ABC):
    """A method of protecting a key file: converts its secret to JSON fields and back. Its repr is safe."""

    cipher: ClassVar[str]

    @abstractmethod
    def closed(self, owner: str, content: bytes) -> dict[str, str]:
        """Return the key file fields that hold `owner`'s secret `content`."""

    def opened(self, owner: str, fields: Mapping[str, Any]) -> bytes:
        """Return the secret from the fields of `owner`'s key file.

        Raises WrappingError if it is protected by another method, KeyFileBrokenError or TokenError.
        """
        if fields.get("cipher") != self.cipher:
            raise WrappingError(f"the keys of {owner} are {describe_wrapping(fields)}")
        try:
            return self._content(owner, fields)
        except (KeyError, TypeError, ValueError) as error:
            raise KeyFileBrokenError(_damaged(owner)) from error

    @abstractmethod
    def _content(self, owner: str, fields: Mapping[str, Any]) -> bytes: ...


class ClearWrapping(KeyWrapping):
    """The wrapping of unencrypted key files, which only their file mode protects."""

    cipher = _NONE

    def closed(self, owner: str, content: bytes) -> dict[str, str]:  # noqa: ARG002 - owner is not needed here
        """Return key file fields with `content` in base64, unencrypted."""
        return {"cipher": self.cipher, "secret": to_text(content)}

    def _content(self, owner: str, fields: Mapping[str, Any]) -> bytes:  # noqa: ARG002 - as above
        return from_text(fields["secret"])


class KeyedWrapping(KeyWrapping):
    """Base of wrappings that use AES-256-GCM, with a key derived from the file's field `origin_field`.

    Deriving the key is slow, so all files of a directory share one origin and the key is cached.
    """

    origin_field: ClassVar[str]

    def __init__(self) -> None:
        self._origin: bytes | None = None
        self._keys: dict[bytes, bytes] = {}

    def closed(self, owner: str, content: bytes) -> dict[str, str]:
        """Encrypt `content` into key file fields, reusing the last opened file's key if there is one."""
        if self._origin is None:
            self._origin = self._new_origin()
        nonce = secrets.token_bytes(_NONCE_BYTES)
        box = AESGCM(self._key(self._origin)).encrypt(nonce, content, _bound_to(owner))
        named = {"cipher": self.cipher, self.origin_field: to_text(self._origin)}
        return named | {"nonce": to_text(nonce), "secret": to_text(box)}

    def _content(self, owner: str, fields: Mapping[str, Any]) -> bytes:
        origin = from_text(fields[self.origin_field])
        box, nonce = from_text(fields["secret"]), from_text(fields["nonce"])
        try:
            content = AESGCM(self._key(origin)).decrypt(nonce, box, _bound_to(owner))
        except InvalidTag as error:
            raise self._decryption_error(owner) from error
        self._origin = origin
        return content

    def _key(self, origin: bytes) -> bytes:
        if origin not in self._keys:
            self._keys[origin] = self._key_of(origin)
        return self._keys[origin]

    def _decryption_error(self, owner: str) -> KeyFileError:
        """Return the error to raise when the key does not decrypt the file."""
        return KeyFileBrokenError(_damaged(owner))

    @abstractmethod
    def _new_origin(self) -> bytes: ...

    @abstractmethod
    def _key_of(self, origin: bytes) -> bytes:
        """Return the 32-byte wrapping key for `origin`."""


class PassphraseWrapping(KeyedWrapping):
    """Protection of key files by a passphrase. Raises PassphraseError if it is empty."""

    cipher = _SCRYPT
    origin_field = "salt"

    def __init__(self, passphrase: bytes) -> None:
        if not passphrase:
            raise PassphraseError(
                "the passphrase is empty: give one, or leave it out to keep the keys unencrypted"
            )
        super().__init__()
        self._passphrase = passphrase

    def _new_origin(self) -> bytes:
        return secrets.token_bytes(_SALT_BYTES)

    def _key_of(self, origin: bytes) -> bytes:
        kdf = Scrypt(salt=origin, length=KEY_BYTES, n=_SCRYPT_COST, r=_SCRYPT_BLOCK, p=1)
        return kdf.derive(self._passphrase)

    def _decryption_error(self, owner: str) -> KeyFileError:
        text = (
            f"wrong passphrase for the keys of {owner}, or an altered file:"
            " check the passphrase, or restore the keys from a backup"
        )
        if self._passphrase != self._passphrase.removeprefix(BOM_UTF8).strip():
            text += ". The passphrase that was given begins or ends with a space or a byte-order mark"
        return PassphraseError(text)


Protection: TypeAlias = KeyWrapping | bytes | None


def make_wrapping(protection: Protection) -> KeyWrapping:
    """Return the wrapping for a passphrase, an existing wrapping, or None (unencrypted keys).

    Reuse the result for a series of calls: it caches the slow key derivation.
    """
    if isinstance(protection, KeyWrapping):
        return protection
    return ClearWrapping() if protection is None else PassphraseWrapping(protection)


def describe_wrapping(fields: Mapping[str, Any]) -> str:
    """Describe how a key file is protected, and what the operator must supply to open it."""
    cipher = fields.get("cipher")
    if cipher == TOKEN_CIPHER:
        token, key = fields.get("token"), fields.get("key")
        return (
            f"wrapped by the key {key!r} of the token {token!r}: name both, and the token's library and PIN"
        )
    return {
        _NONE: "not encrypted: give no passphrase and no token, or encrypt them first: `yakujo keys protect`",
        _SCRYPT: "encrypted: give the passphrase",
    }.get(
        str(cipher), "wrapped in a way that this release does not support, or the file is damaged: restore it"
    )


def to_text(raw: bytes) -> str:
    """Encode bytes as base64 for a key file field."""
    return base64.b64encode(raw).decode()


def from_text(text: str) -> bytes:
    """Decode a base64 key file field. Raises TypeError or ValueError."""
    return base64.b64decode(text, validate=True)


def _bound_to(owner: str) -> bytes:
    return f"{FORMAT}|{owner}".encode()


def _damaged(owner: str) -> str:
    return f"the key file of {owner} is damaged: restore it from a backup"
