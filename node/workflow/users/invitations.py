"""Invitations in two parts: each approving administrator gets one code, and the invited user needs both.

So neither administrator can sign in as the colleague whom they have added or reset. Only digests are stored.
"""

import base64
import hashlib
import hmac
import secrets
import unicodedata
from collections.abc import Iterable
from typing import Final

from node.core.base.output_model import OutputModel

INVITATION_MICROSECONDS: Final = 3 * 86_400 * 1_000_000
_CODE_BYTES: Final = 10
_LOOKALIKES: Final = str.maketrans("018", "OIB")


class Invitation(OutputModel):
    """An unused invitation. change: the id of its proposal. expires: microseconds since 1970."""

    change: str
    digests: tuple[str, ...]
    expires: int

    def accepts(self, codes: Iterable[str], at: int) -> bool:
        """Return whether these are both codes, in any order, and in time."""
        given, wanted = " ".join(sorted(map(digest_code, codes))), " ".join(sorted(self.digests))
        return hmac.compare_digest(given, wanted) and at < self.expires


def new_code() -> str:
    """Generate a code of 80 random bits, such as 7KQ2-MZ4X-A5TD-R3WN."""
    text = base64.b32encode(secrets.token_bytes(_CODE_BYTES)).decode()
    return "-".join(text[at : at + 4] for at in range(0, len(text), 4))


def digest_code(code: str) -> str:
    """Hash a code, whatever its case, width and separators."""
    plain = "".join(filter(str.isalnum, unicodedata.normalize("NFKC", code))).upper()
    return hashlib.sha256(plain.translate(_LOOKALIKES).encode()).hexdigest()
