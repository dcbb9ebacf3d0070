"""The second factor of who signs in by password: six digits that an app shows for half a minute (RFC 6238).

    codes = Codes(data_folder)
    codes.keep(tanaka, new_secret(), "123456")      the person has set up an app, and shows a code of it
    codes.is_right("tanaka", "654321")              from then on; each code counts once

Each person's secret is a small file in data/sign-ins/codes. Who deletes it has the person set up an app anew.
"""

import base64
import hmac
import secrets
import time
from collections.abc import Callable, Collection
from pathlib import Path

from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP
from pydantic import BaseModel, ConfigDict, Field, ValidationError

from node.base.private_file import write_private
from node.people.person import Person
from node.people.roster import SIGN_INS, Entries

DIGITS, SECONDS = 6, 30  # as all apps have them, with SHA-1
_BYTES = 20


class _KeptCode(BaseModel):
    """What is kept of a person's app. used: the half minute of the last code that counted.

    employer: for whom the person worked when setting it up; None in files of earlier releases.
    """

    model_config = ConfigDict(frozen=True)

    secret: str = Field(repr=False)
    used: int = 0
    employer: str | None = None


def new_secret() -> str:
    """A secret as people type it into an app."""
    return base64.b32encode(secrets.token_bytes(_BYTES)).decode()


def address_of(secret: str, name: str, issuer: str) -> str:
    """What opens an app on the same device with everything filled in."""
    return _app(secret).get_provisioning_uri(name, issuer)


def picture_of(address: str) -> str:
    """The address as a QR code, for an app on another device: SVG to stand in a page."""
    import segno  # noqa: PLC0415 - few people ever open the form that has it

    return segno.make_qr(address).svg_inline(light="#fff", omitsize=True, svgclass=None, lineclass=None)


class Codes:
    """The apps of a node's people. clock: seconds since 1970."""

    def __init__(self, data_folder: Path, clock: Callable[[], float] = time.time) -> None:
        self._folder = data_folder / SIGN_INS / "codes"
        self._clock = clock

    def has(self, name: str) -> bool:
        """Whether a person has set up an app."""
        return self._read(name) is not None

    def keep(self, person: Person, secret: str, code: str) -> bool:
        """Set up an app that shows this code; False where it is another one, and nothing has changed."""
        return self._take(person.name, _KeptCode(secret=secret, employer=_employer(person)), code)

    def is_right(self, name: str, code: str) -> bool:
        """Whether a person's app shows this code now. It counts once."""
        kept = self._read(name)
        return kept is not None and self._take(name, kept, code)

    def delete_except(self, names: Collection[str]) -> None:
        """Delete the secrets of everybody but these people."""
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

    def _take(self, name: str, kept: _KeptCode, code: str) -> bool:
        try:
            app = _app(kept.secret)
        except ValueError:  # it came back by a form
            return False
        now, typed = int(self._clock()) // SECONDS, "".join(code.split()).encode()
        for at in (now - 1, now, now + 1):  # clocks differ, and people type slowly
            if at > kept.used and hmac.compare_digest(app.generate(at * SECONDS), typed):
                self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
                used = kept.model_copy(update={"used": at})
                write_private(self._file(name), used.model_dump_json().encode())
                return True
        return False

    def _read(self, name: str) -> _KeptCode | None:
        try:
            return _KeptCode.model_validate_json(self._file(name).read_bytes())
        except (FileNotFoundError, ValidationError):
            return None

    def _file(self, name: str) -> Path:
        return self._folder / f"{name}.json"


def _employer(person: Person) -> str:
    """Identify a person's firm: the institution and, for a third party's staff, the client."""
    rights = person.rights
    return f"{rights.institution}/{rights.client if rights.hears is not None else ''}"


def _app(secret: str) -> TOTP:
    return TOTP(base64.b32decode(secret), DIGITS, SHA1(), SECONDS)  # noqa: S303 - RFC 6238; apps know no other
