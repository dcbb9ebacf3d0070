"""Sessions of the web page, identified by a cookie of 32 random bytes. Only its SHA-256 is stored.

Each session and each one-time sign-in link is a small file in data/sign-ins, so any process beside the node
can create one. Deleting the files signs everybody out. All calls are quick enough for an event loop.
"""

import hashlib
import os
import secrets
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

from pydantic import ValidationError

from adapters.clock import epoch_seconds
from node.consortium.setup.page_settings import PageSettings
from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.pipeline.settlement.records.quarantine import read_quarantine
from node.workflow.users.guest_users import split_login
from node.workflow.users.roster import SIGN_INS, Roster
from node.workflow.users.roster_entry import Entries, RosterEntry
from node.workflow.users.second_factor import TotpStore
from node.workflow.users.user import User

SIGN_IN_PATH = "/sign-in"  # a one-time sign-in link appends its secret to this path
JOIN_PATH = "/join"  # where an invited user signs in for the first time
GUEST_PATH = "/guest"  # where a guest asks for a sign-in link
GUEST_COOKIE = "guest."  # begins the cookie of a guest's session, and outlasts its record
ADDRESS_SECONDS = 600.0
NOTICE_SECONDS = 7 * 86_400.0  # a notice may be read after a long weekend
BROWSER_SECONDS = 90 * 86_400.0
SEEN_SECONDS = 60.0  # resolution of a session's last-seen time


class Way(StrEnum):
    """The method by which a user signed in."""

    ADDRESS = "one-time address"
    PASSWORD = "password"  # noqa: S105 - a name, not a secret
    PROXY = "proxy"


@dataclass(frozen=True, slots=True)
class SessionLifetime:
    """The idle timeout and the maximum age of a page session."""

    idle_seconds: float = 4 * 3_600
    seconds_max: float = 12 * 3_600


def session_lifetime(page: PageSettings) -> SessionLifetime:
    """Return the session lifetime from the page's settings."""
    return SessionLifetime(page.idle_hours * 3_600, page.hours_max * 3_600)


class _SessionRecord(OutputModel):
    """A stored session or one-time link. mark: the fingerprint of the user's roster entry.

    at: the creation time. The file's modification time records the last use.
    """

    person: str
    mark: str
    at: float
    way: Way = Way.ADDRESS


class PageSessions:
    """The sessions, one-time links and known browsers of a node's page. clock: seconds since 1970."""

    def __init__(
        self,
        data_folder: Path,
        lasting: SessionLifetime | None = None,
        clock: Callable[[], float] = epoch_seconds,
    ) -> None:
        self.data_folder = data_folder
        self.roster = Roster(data_folder)
        self._lasting = lasting or SessionLifetime()
        self._clock = clock
        self._begun = data_folder / SIGN_INS / "begun"
        self._browsers = data_folder / SIGN_INS / "browsers"
        self._addresses = data_folder / SIGN_INS / "addresses"
        self._notices = data_folder / SIGN_INS / "notices"

    def update_roster(self, entries: Entries) -> None:
        """Replace the roster, and sign out users who were removed or whose rights changed."""
        TotpStore(self.data_folder).delete_reassigned(self.roster.entries, entries)
        self.roster.replace_entries(entries)
        self.revoke_removed()

    def revoke_removed(self) -> None:
        """Delete the records of removed or changed users, so that adding a user again revives none."""
        for folder in (self._begun, self._addresses, self._browsers, self._notices):
            for file in _files(folder):
                kept = _read(file)
                if kept and split_login(kept.person)[1] and not self.roster.is_complete:
                    continue  # a host that has followed the ledger does not know its guests yet
                if self._entry(kept) is None:
                    file.unlink(missing_ok=True)

    def remove_except(self, names: Collection[str]) -> None:
        """Permanently sign out the users of `people/` except these, and delete their second factor.

        names: every user who has a file, even an invalid one, so that a typo deletes no second factor.
        """
        entries = self.roster.file_entries
        if any(name not in names for name in entries):
            self.update_roster({name: entry for name, entry in entries.items() if name in names})
        if self.roster.is_complete or self.roster.entries == self.roster.file_entries:
            TotpStore(self.data_folder).delete_except({*names, *self.roster.entries})

    def find_user(self, cookie: str, *, is_there: bool = True) -> User | None:
        """Return the user of a session cookie; None if there is no such session or it has ended.

        is_there: whether the user made the request. Automatic refreshes do not keep a session alive.
        """
        found = self._signed_in(cookie)
        if found is None:
            return None
        file, entry, idle_seconds = found
        if is_there and idle_seconds > SEEN_SECONDS:
            with suppress(FileNotFoundError):
                os.utime(file, (self._clock(), self._clock()))
        return entry.person

    def sign_in_method(self, cookie: str) -> Way | None:
        """Return the method by which the session of a cookie was started."""
        kept = _read(self._begun / _digest(cookie))
        return kept.way if kept else None

    def begin(self, name: str, way: Way) -> str | None:
        """Start a session for an authenticated user. Return its cookie; None if not on the roster."""
        entry = self.roster.entries.get(name)
        if entry is None or self._is_quarantined(entry):
            return None
        self._forget(self._begun, self._lasting.idle_seconds)
        return self._keep(self._begun, entry, way, GUEST_COOKIE if split_login(name)[1] else "")

    def end(self, cookie: str) -> None:
        """End the session that has this cookie."""
        (self._begun / _digest(cookie)).unlink(missing_ok=True)

    def remember_browser(self, name: str) -> str | None:
        """Return a cookie that marks a browser as known for a user who has signed in there."""
        entry = self.roster.entries.get(name)
        if entry is None:
            return None
        self._forget(self._browsers, BROWSER_SECONDS)
        return self._keep(self._browsers, entry, Way.PASSWORD)

    def is_known_browser(self, browser: str, name: str) -> bool:
        """Return whether the user has signed in before from the browser with this cookie.

        A mail address that serves several guests counts as one user.
        """
        kept = _read(self._browsers / _digest(browser))
        if kept is None or self._clock() - kept.at >= BROWSER_SECONDS or self._entry(kept) is None:
            return False
        (known, known_guest), (address, guest) = split_login(kept.person), split_login(name)
        return known == address and bool(known_guest) == bool(guest)

    def forget_browser(self, browser: str) -> None:
        """Stop recognising the browser with this cookie."""
        (self._browsers / _digest(browser)).unlink(missing_ok=True)

    def create_notice(self, name: str) -> str | None:
        """Create the secret of a mailed notice's link; None if the user is not on the roster."""
        entry = self.roster.entries.get(name)
        return self._keep(self._notices, entry, Way.ADDRESS) if entry else None

    def find_notice_user(self, secret: str, browser: str) -> User | None:
        """Return the user whom a notice signs in: only in a browser that the user has used before."""
        kept = _read(self._notices / _digest(secret))
        entry = self._entry(kept)
        if kept is None or entry is None or not 0 <= self._clock() - kept.at < NOTICE_SECONDS:
            return None
        return entry.person if self.is_known_browser(browser, kept.person) else None

    def delete_notice(self, secret: str) -> bool:
        """Use up a notice's link; return False if another request got there first."""
        try:
            (self._notices / _digest(secret)).unlink()
        except FileNotFoundError:
            return False
        return True

    def delete_expired_notices(self) -> None:
        """Delete the notices that nobody has used in time."""
        self._forget(self._notices, NOTICE_SECONDS)

    def create_link(self, name: str) -> str | None:
        """Create the secret of a short-lived one-time sign-in link; None if not on the roster."""
        entry = self.roster.entries.get(name)
        if entry is None:
            return None
        self._forget(self._addresses, ADDRESS_SECONDS)
        return self._keep(self._addresses, entry, Way.ADDRESS)

    def find_link_user(self, secret: str) -> User | None:
        """Return the user whom a one-time link would sign in; None if it is used or expired."""
        kept = _read(self._addresses / _digest(secret))
        entry = self._entry(kept)
        if kept is None or entry is None or not 0 <= self._clock() - kept.at < ADDRESS_SECONDS:
            return None
        return entry.person

    def redeem_link(self, secret: str) -> str | None:
        """Use up a one-time link and return the session cookie; None if the link is invalid."""
        person = self.find_link_user(secret)
        if person is None:
            return None
        try:
            (self._addresses / _digest(secret)).unlink()
        except FileNotFoundError:  # another request got there first
            return None
        return self.begin(person.name, Way.ADDRESS)

    def _signed_in(self, cookie: str) -> tuple[Path, RosterEntry, float] | None:
        """Return a valid session's file, roster entry and idle seconds."""
        file = self._begun / _digest(cookie)
        kept = _read(file)
        if kept is None:
            return None
        now, entry = self._clock(), self._entry(kept)
        with suppress(FileNotFoundError):
            idle_seconds = now - file.stat().st_mtime
            if (
                entry is not None
                and not self._is_quarantined(entry)
                and idle_seconds < self._lasting.idle_seconds
                and now - kept.at < self._lasting.seconds_max
            ):
                return file, entry, idle_seconds
            file.unlink()
        return None

    def _entry(self, kept: _SessionRecord | None) -> RosterEntry | None:
        """Return a record's roster entry; None if the user's rights have changed since."""
        entry = self.roster.entries.get(kept.person) if kept else None
        return entry if entry and kept and entry.mark == kept.mark else None

    def _is_quarantined(self, entry: RosterEntry) -> bool:
        state = read_quarantine(self.data_folder)
        return state is not None and state.blocks_sign_in(entry.person.rights.institution)

    def _keep(self, folder: Path, entry: RosterEntry, way: Way, prefix: str = "") -> str:
        """Write a new record and return its secret."""
        secret, now = prefix + secrets.token_urlsafe(32), self._clock()
        folder.mkdir(mode=0o700, exist_ok=True)
        file = folder / _digest(secret)
        kept = _SessionRecord(person=entry.person.name, mark=entry.mark, at=now, way=way)
        write_private(file, kept.model_dump_json().encode())
        os.utime(file, (now, now))
        return secret

    def _forget(self, folder: Path, seconds: float) -> None:
        """Delete the records that were unused for this many seconds."""
        for file in _files(folder):
            with suppress(FileNotFoundError):
                if self._clock() - file.stat().st_mtime > seconds:
                    file.unlink()


def _files(folder: Path) -> Iterator[Path]:
    with suppress(FileNotFoundError):
        yield from list(folder.iterdir())


def _read(file: Path) -> _SessionRecord | None:
    try:
        return _SessionRecord.model_validate_json(file.read_bytes())
    except (FileNotFoundError, ValidationError):  # ValidationError: written by another release
        return None


def _digest(secret: str) -> str:
    """Return the file name for a secret. Hashing makes any input safe as a name."""
    return hashlib.sha256(secret.encode("utf-8", "replace")).hexdigest()
