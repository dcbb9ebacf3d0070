"""The second factor for password sign-in: six-digit TOTP codes (RFC 6238), each valid once.

Each user's secret is a small file in data/sign-ins/codes. Deleting it makes the user enrol again.
"""

import base64
import hmac
import secrets
from collections.abc import Callable, Collection
from pathlib import Path

from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP
from pydantic import BaseModel, ConfigDict, Field, ValidationError

from adapters.clock import epoch_seconds
from node.core.base.private_file import write_private
from node.workflow.users.roster import SIGN_INS
from node.workflow.users.roster_entry import Entries
from node.workflow.users.user import User

DIGITS, SECONDS = 6, 30  # supported by all authenticator apps, with SHA-1
_BYTES = 20


class _TotpRecord(BaseModel):
    """A user's TOTP secret. used: the time step of the last accepted code.

    employer: the user's firm at enrolment; None in files of earlier releases.
    """

    model_config = ConfigDict(frozen=True)

    secret: str = Field(repr=False)
    used: int = 0
    employer: str | None = None


def new_secret() -> str:
    """Generate a random TOTP secret in base32."""
    return base64.b32encode(secrets.token_bytes(_BYTES)).decode()


def build_provisioning_uri(secret: str, name: str, issuer: str) -> str:
    """Build the otpauth:// URI that sets up an authenticator app."""
    return _app(secret).get_provisioning_uri(name, issuer)


def render_qr_code(address: str) -> str:
    """Render a provisioning URI as a QR code in inline SVG."""
    import segno  # noqa: PLC0415 - only the rarely opened setup form needs it

    return segno.make_qr(address).svg_inline(light="#fff", omitsize=True, svgclass=None, lineclass=None)


class TotpStore:
    """The TOTP secrets of a node's users. clock: seconds since 1970."""

    def __init__(self, data_folder: Path, clock: Callable[[], float] = epoch_seconds) -> None:
        self._folder = data_folder / SIGN_INS / "codes"
        self._clock = clock

    def has(self, name: str) -> bool:
        """Return whether a user has enrolled an authenticator app."""
        return self._read(name) is not None

    def enrol(self, person: User, secret: str, code: str) -> bool:
        """Store a user's secret if the code fits it; otherwise change nothing and return False."""
        return self._take(person.name, _TotpRecord(secret=secret, employer=_employer(person)), code)

    def verify(self, name: str, code: str) -> bool:
        """Check a user's current TOTP code. Each code is accepted only once."""
        kept = self._read(name)
        return kept is not None and self._take(name, kept, code)

    def delete(self, name: str) -> None:
        """Delete a user's TOTP secret."""
        self._file(name).unlink(missing_ok=True)

    def delete_except(self, names: Collection[str]) -> None:
        """Delete the TOTP secrets of all users except these."""
        for file in self._folder.glob("*.json"):
            if file.stem not in names:
                file.unlink(missing_ok=True)

    def delete_reassigned(self, before: Entries, after: Entries) -> None:
        """Delete the secret of each name that now belongs to somebody at another firm."""
        for name, entry in after.items():
            if (kept := self._read(name)) is not None:
                employer = kept.employer or _employer(before.get(name, entry).person)
                if employer != _employer(entry.person):
                    self._file(name).unlink(missing_ok=True)

    def _take(self, name: str, kept: _TotpRecord, code: str) -> bool:
        try:
            app = _app(kept.secret)
        except ValueError:  # the secret came from a form, and may be malformed
            return False
        now, typed = int(self._clock()) // SECONDS, "".join(code.split()).encode()
        for at in (now - 1, now, now + 1):  # clocks differ, and people type slowly
            if at > kept.used and hmac.compare_digest(app.generate(at * SECONDS), typed):
                self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
                used = kept.model_copy(update={"used": at})
                write_private(self._file(name), used.model_dump_json().encode())
                return True
        return False

    def _read(self, name: str) -> _TotpRecord | None:
        try:
            return _TotpRecord.model_validate_json(self._file(name).read_bytes())
        except (FileNotFoundError, ValidationError):
            return None

    def _file(self, name: str) -> Path:
        return self._folder / f"{name}.json"


def _employer(person: User) -> str:
    """Identify a user's firm: the institution and, for a third party's staff, the client."""
    rights = person.rights
    return f"{rights.institution}/{rights.client if rights.copy_scope is not None else ''}"


def _app(secret: str) -> TOTP:
    return TOTP(base64.b32decode(secret), DIGITS, SHA1(), SECONDS)  # noqa: S303 - RFC 6238; apps know no other
