"""AES-256-GCM encryption under a key that the node stores, used for backups and archived days.

A box is a nonce followed by ciphertext. It is bound to a name, and does not decrypt under another name.
"""

import os

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

KEY_BYTES = 32
_NONCE_BYTES = 12


class BoxError(ValueError):
    """A ciphertext cannot be decrypted: it was altered, or the key or the name is wrong."""


class BoxCipher:
    """An AES-256-GCM cipher that encrypts and decrypts named byte strings with one key."""

    def __init__(self, key: bytes) -> None:
        self._cipher = AESGCM(key)

    def closed(self, content: bytes, name: str) -> bytes:
        """Encrypt `content`, bound to `name`, and return the nonce followed by the ciphertext."""
        nonce = os.urandom(_NONCE_BYTES)
        return nonce + self._cipher.encrypt(nonce, content, name.encode())

    def opened(self, box: bytes, name: str) -> bytes:
        """Decrypt a box that was encrypted under the same name. Raises BoxError."""
        try:
            return self._cipher.decrypt(box[:_NONCE_BYTES], box[_NONCE_BYTES:], name.encode())
        except (InvalidTag, ValueError) as error:
            raise BoxError("it has been changed or damaged") from error
