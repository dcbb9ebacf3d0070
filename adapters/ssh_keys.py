"""SSH keys in settings: fingerprints that pin a peer's key, and our own private keys."""

import base64
import binascii
import hashlib
import re
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

from pydantic import AfterValidator

from adapters.secret_files import SecretFileError, read_secret

if TYPE_CHECKING:
    from asyncssh import SSHKey

_FINGERPRINT: Final = re.compile(r"(?:^|\s)(SHA256:[A-Za-z0-9+/]{43})=?(?:\s|$)")
_PUBLIC_KEY: Final = re.compile(r"(?:^|\s)((?:ssh|ecdsa|sk)-\S+)\s+(AAAA[A-Za-z0-9+/]+=*)(?:\s|$)")
_PRIVATE_KEY: Final = re.compile(rb"-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]+-----", re.DOTALL)
_KEY_REMEDY: Final = (
    'write a public key, "ssh-ed25519 AAAA…", or its fingerprint, "SHA256:…", '
    "as `ssh-keygen -l -f FILE` prints it"
)


def _fingerprint(text: str) -> str:
    """Return the SHA-256 fingerprint of a public key line, or the one that the text contains."""
    if len(text.strip().splitlines()) > 1:
        raise ValueError(f"{_KEY_REMEDY}, each key on one line and in quotes of its own")
    if found := _FINGERPRINT.search(text):
        return found[1]
    if (found := _PUBLIC_KEY.search(text)) is None:
        raise ValueError(_KEY_REMEDY)
    try:
        blob = base64.b64decode(found[2], validate=True)
    except binascii.Error as error:
        raise ValueError(f"the key is cut off or damaged: {_KEY_REMEDY}") from error
    return "SHA256:" + base64.b64encode(hashlib.sha256(blob).digest()).decode().rstrip("=")


PinnedKey = Annotated[str, AfterValidator(_fingerprint)]
"""A peer's public key or its fingerprint in the settings; the fingerprint once it is read."""


def load_ssh_key(source: Path) -> "SSHKey":
    """Read a private key from a file or a systemd credential. Raises SecretFileError."""
    return load_ssh_keys(source)[0]


def load_ssh_keys(source: Path) -> list["SSHKey"]:
    """Read the first private key of each type from a file that may hold several. Raises SecretFileError."""
    import asyncssh  # noqa: PLC0415 - nodes without SFTP clients do not load it

    raw, keys = read_secret(source) or b"", dict[str, "SSHKey"]()
    try:
        for block in _PRIVATE_KEY.findall(raw) or [raw]:
            key = asyncssh.import_private_key(block + b"\n")
            keys.setdefault(key.get_algorithm(), key)
        return list(keys.values())
    except ValueError as error:
        raise SecretFileError(
            f"{source} is not an SSH private key without a passphrase: make one with "
            '`ssh-keygen -t ed25519 -N "" -f FILE`, and name FILE, not FILE.pub'
        ) from error


LEGACY_ALGORITHMS: Final[dict[str, Any]] = {
    "signature_algs": "+ssh-rsa",
    "kex_algs": "+diffie-hellman-group-exchange-sha1",
    "encryption_algs": "+aes256-cbc,aes128-cbc",
}
"""The asyncssh options of `legacy_algorithms = true`, for peers that know nothing newer."""
