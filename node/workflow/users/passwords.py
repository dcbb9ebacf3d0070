"""Password hashes by scrypt (RFC 7914), stored with their parameters so that these can change.

A hash takes a tenth of a second and 32 MiB on purpose: never compute one on an event loop.
"""

import base64
import hashlib
import hmac
import re
import secrets
import unicodedata
from dataclasses import dataclass

from pydantic import AfterValidator

CHARACTERS_MIN = 12
CHARACTERS_MAX = 256
_FORM = re.compile(
    r"\$scrypt\$ln=(\d{1,2}),r=(\d{1,2}),p=(\d{1,2})\$([A-Za-z0-9+/]{16,88})\$([A-Za-z0-9+/]{43})"
)
_MEMORY_MAX = 256 * 1024 * 1024


@dataclass(frozen=True, slots=True)
class ScryptCost:
    """Parameters of scrypt. ln: binary logarithm of the rounds. r: block size. p: parallelism."""

    ln: int = 15
    r: int = 8
    p: int = 3


DEFAULT_COST = ScryptCost()


def hash_password(password: str, cost: ScryptCost = DEFAULT_COST) -> str:
    """Hash a password with a random salt, in the form that a user's settings file holds."""
    salt = secrets.token_bytes(16)
    found = _derived(password, salt, cost)
    return f"$scrypt$ln={cost.ln},r={cost.r},p={cost.p}${_text(salt)}${_text(found)}"


def verify_password(password: str, kept: str) -> bool:
    """Return whether a password matches a stored hash."""
    match = _FORM.fullmatch(kept)
    if match is None or len(password) > CHARACTERS_MAX:
        return False
    ln, r, p, salt, digest = match.groups()
    found = _derived(password, _bytes(salt), ScryptCost(int(ln), int(r), int(p)))
    return hmac.compare_digest(found, _bytes(digest))


def _derived(password: str, salt: bytes, cost: ScryptCost) -> bytes:
    rounds = 1 << cost.ln
    plain = unicodedata.normalize("NFKC", password).encode("utf-8", "replace")  # same for any input method
    return hashlib.scrypt(plain, salt=salt, n=rounds, r=cost.r, p=cost.p, maxmem=_MEMORY_MAX, dklen=32)


def _checked(text: str) -> str:
    match = _FORM.fullmatch(text)
    if match is None or not _is_bearable(*map(int, match.groups()[:3])):
        raise ValueError("this is not a password hash: write the line that `yakujo user password` prints")
    return text


def _is_bearable(ln: int, r: int, p: int) -> bool:
    return 1 <= ln <= 20 and r >= 1 and 1 <= p <= 16 and 128 * r * (1 << ln) < _MEMORY_MAX  # noqa: PLR2004 - scrypt's bounds


HASHED = AfterValidator(_checked)
"""Validator for a setting that holds a password hash."""


def _text(raw: bytes) -> str:
    return base64.b64encode(raw).decode().rstrip("=")


def _bytes(text: str) -> bytes:
    return base64.b64decode(text + "=" * (-len(text) % 4))
