"""Who is signed in to the page: by a cookie of 32 random bytes, of which only the SHA-256 is kept.

    sign_ins.take_over(entries)         who may sign in: the node says so, when it starts and at each reload
    sign_ins.address_for("tanaka")      a one-time address's secret, from any process beside the node
    sign_ins.begin_once(secret)         signs in with it: once
    sign_ins.person_of(cookie)          who asks

Each sign-in and each address is a small file in data/sign-ins. Whoever deletes them signs everybody out.
All of it is quick enough for an event loop.
"""

import hashlib
import os
import secrets
import time
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

from pydantic import ValidationError

from node.base.printed import PrintedModel
from node.base.private_file import write_private
from node.people.codes import Codes
from node.people.person import Person
from node.people.roster import SIGN_INS, Entries, Entry, Roster
from node.setup.page_settings import PageSettings

SIGN_IN_PATH = "/sign-in"  # of the page; a one-time address has its secret below it
ADDRESS_SECONDS = 600.0
BROWSER_SECONDS = 90 * 86_400.0
SEEN_SECONDS = 60.0  # how exactly it is known when somebody was last seen


class Way(StrEnum):
    """How somebody has signed in."""

    ADDRESS = "one-time address"
    PASSWORD = "password"  # noqa: S105 - no password, but the word
    PROXY = "proxy"


@dataclass(frozen=True, slots=True)
class Lasting:
    """How long a sign-in lasts: without any request, and at most."""

    idle_seconds: float = 4 * 3_600
    seconds_max: float = 12 * 3_600


def lasting_of(page: PageSettings) -> Lasting:
    """As the settings have it."""
    return Lasting(page.idle_hours * 3_600, page.hours_max * 3_600)


class _KeptSignIn(PrintedModel):
    """A sign-in, or an address that leads to one. mark: of the person's entry, see there.

    at: when it was made. When a sign-in was last used, the file's own time says.
    """

    person: str
    mark: str
    at: float
    way: Way = Way.ADDRESS


class SignIns:
    """The sign-ins at one node's page. clock: seconds since 1970."""

    def __init__(
        self, data_folder: Path, lasting: Lasting | None = None, clock: Callable[[], float] = time.time
    ) -> None:
        self.data_folder = data_folder
        self.roster = Roster(data_folder)
        self._lasting = lasting or Lasting()
        self._clock = clock
        self._begun = data_folder / SIGN_INS / "begun"
        self._browsers = data_folder / SIGN_INS / "browsers"
        self._addresses = data_folder / SIGN_INS / "addresses"

    def take_over(self, entries: Entries) -> None:
        """Let these people sign in from now on, and no others. Who has other rights now is signed out."""
        Codes(self.data_folder).delete_reassigned(self.roster.entries, entries)
        self.roster.take_over(entries)
        for folder in (self._begun, self._addresses, self._browsers):
            for file in _files(folder):
                if self._entry(_read(file)) is None:
                    file.unlink(missing_ok=True)

    def remove_except(self, names: Collection[str]) -> None:
        """Sign out everybody but these people for good, and delete their second factor.

        names: all who have a file. A file with a mistake costs nobody the second factor.
        """
        entries = self.roster.entries
        if any(name not in names for name in entries):
            self.take_over({name: entry for name, entry in entries.items() if name in names})
        Codes(self.data_folder).delete_except(names)

    def person_of(self, cookie: str, *, is_there: bool = True) -> Person | None:
        """Who is signed in by a cookie; None for nobody, or where the sign-in has ended.

        is_there: whether a person has asked for something. What an open page asks by itself keeps nobody
        signed in.
        """
        found = self._signed_in(cookie)
        if found is None:
            return None
        file, entry, idle_seconds = found
        if is_there and idle_seconds > SEEN_SECONDS:
            with suppress(FileNotFoundError):
                os.utime(file, (self._clock(), self._clock()))
        return entry.person

    def way_of(self, cookie: str) -> Way | None:
        """How the person of a cookie has signed in."""
        kept = _read(self._begun / _digest(cookie))
        return kept.way if kept else None

    def begin(self, name: str, way: Way) -> str | None:
        """Sign a person in who has proved to be one; the new cookie, or None for who may not sign in."""
        entry = self.roster.entries.get(name)
        if entry is None:
            return None
        self._forget(self._begun, self._lasting.idle_seconds)
        return self._keep(self._begun, entry, way)

    def end(self, cookie: str) -> None:
        """Sign out."""
        (self._begun / _digest(cookie)).unlink(missing_ok=True)

    def note_browser(self, name: str) -> str | None:
        """A cookie for the browser in which a person has signed in: the next time, it is known."""
        entry = self.roster.entries.get(name)
        if entry is None:
            return None
        self._forget(self._browsers, BROWSER_SECONDS)
        return self._keep(self._browsers, entry, Way.PASSWORD)

    def knows(self, browser: str, name: str) -> bool:
        """Whether a person has signed in before in a browser with this cookie."""
        kept = _read(self._browsers / _digest(browser))
        is_recent = kept is not None and self._clock() - kept.at < BROWSER_SECONDS
        return is_recent and kept is not None and kept.person == name and self._entry(kept) is not None

    def address_for(self, name: str) -> str | None:
        """The secret of an address that signs a person in, once and soon; None for who may not sign in."""
        entry = self.roster.entries.get(name)
        if entry is None:
            return None
        self._forget(self._addresses, ADDRESS_SECONDS)
        return self._keep(self._addresses, entry, Way.ADDRESS)

    def addressed(self, secret: str) -> Person | None:
        """Whom an address would sign in; None where it was used, or is too old."""
        kept = _read(self._addresses / _digest(secret))
        entry = self._entry(kept)
        if kept is None or entry is None or not 0 <= self._clock() - kept.at < ADDRESS_SECONDS:
            return None
        return entry.person

    def begin_once(self, secret: str) -> str | None:
        """Sign in with the secret of an address; the new cookie, or None where it does not count any more."""
        person = self.addressed(secret)
        if person is None:
            return None
        try:
            (self._addresses / _digest(secret)).unlink()
        except FileNotFoundError:  # somebody else was quicker
            return None
        return self.begin(person.name, Way.ADDRESS)

    def _signed_in(self, cookie: str) -> tuple[Path, Entry, float] | None:
        """The file of a sign-in that counts, whose it is, and how long nobody has used it."""
        file = self._begun / _digest(cookie)
        kept = _read(file)
        if kept is None:
            return None
        now, entry = self._clock(), self._entry(kept)
        with suppress(FileNotFoundError):
            idle_seconds = now - file.stat().st_mtime
            if (
                entry is not None
                and idle_seconds < self._lasting.idle_seconds
                and now - kept.at < self._lasting.seconds_max
            ):
                return file, entry, idle_seconds
            file.unlink()
        return None

    def _entry(self, kept: _KeptSignIn | None) -> Entry | None:
        """Of whom something was kept; None where the person's rights are others by now."""
        entry = self.roster.entries.get(kept.person) if kept else None
        return entry if entry and kept and entry.mark == kept.mark else None

    def _keep(self, folder: Path, entry: Entry, way: Way) -> str:
        """The secret to which the new file belongs."""
        secret, now = secrets.token_urlsafe(32), self._clock()
        folder.mkdir(mode=0o700, exist_ok=True)
        file = folder / _digest(secret)
        kept = _KeptSignIn(person=entry.person.name, mark=entry.mark, at=now, way=way)
        write_private(file, kept.model_dump_json().encode())
        os.utime(file, (now, now))
        return secret

    def _forget(self, folder: Path, seconds: float) -> None:
        """Delete what nobody has used for so long."""
        for file in _files(folder):
            with suppress(FileNotFoundError):
                if self._clock() - file.stat().st_mtime > seconds:
                    file.unlink()


def _files(folder: Path) -> Iterator[Path]:
    with suppress(FileNotFoundError):
        yield from list(folder.iterdir())


def _read(file: Path) -> _KeptSignIn | None:
    try:
        return _KeptSignIn.model_validate_json(file.read_bytes())
    except (FileNotFoundError, ValidationError):  # ValidationError: of another release
        return None


def _digest(secret: str) -> str:
    """The file's name. What has not the form of a secret gives the name of none."""
    return hashlib.sha256(secret.encode("utf-8", "replace")).hexdigest()
