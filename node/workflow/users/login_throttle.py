"""Password sign-in with rate limits that do not let strangers lock a user out.

A browser in which a user has signed in before has its own allowance of attempts. Other browsers are limited
by IP address and by user name. If strangers use up a user's allowance, the user can still sign in from a
known browser or by a one-time link.
"""

import asyncio
import hashlib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from adapters.clock import monotonic
from adapters.rate_limit import RateLimiter
from node.workflow.users.passwords import DEFAULT_COST, ScryptCost, hash_password, verify_password
from node.workflow.users.second_factor import TotpStore
from node.workflow.users.sessions import PageSessions, Way

TRIES = 10  # burst limit per address, and per known browser
TRY_SECONDS = 30.0
TRIES_FOR_PERSON = 30  # burst limit per user, across all unknown browsers
WAITING_MAX = 8  # queued hashes per lane
BUSY_SECONDS = 5.0


class LoginThrottledError(Exception):
    """Too many sign-in attempts: the password was not checked. seconds: when to retry."""

    def __init__(self, seconds: float) -> None:
        super().__init__()
        self.seconds = seconds


class TotpNotEnrolledError(Exception):
    """The password is correct, but the user has not yet set up an authenticator app."""


class _Lane:
    """A bounded queue that computes one password hash at a time."""

    def __init__(self, name: str) -> None:
        self._thread = ThreadPoolExecutor(1, thread_name_prefix=name)
        self._waiting = 0

    async def run(self, work: Callable[[], bool]) -> bool:
        if self._waiting >= WAITING_MAX:
            raise LoginThrottledError(BUSY_SECONDS)
        self._waiting += 1
        try:
            return await asyncio.get_running_loop().run_in_executor(self._thread, work)
        finally:
            self._waiting -= 1


class PasswordLogin:
    """Rate-limited password sign-in. clock: monotonic. cost: of the dummy hash for unknown users."""

    def __init__(
        self,
        sign_ins: PageSessions,
        codes: TotpStore,
        clock: Callable[[], float] = monotonic,
        cost: ScryptCost = DEFAULT_COST,
    ) -> None:
        self._sign_ins = sign_ins
        self._codes = codes
        self._of_browsers = RateLimiter(TRIES, TRY_SECONDS, clock)
        self._of_addresses = RateLimiter(TRIES, TRY_SECONDS, clock)
        self._of_people = RateLimiter(TRIES_FOR_PERSON, TRY_SECONDS, clock)
        self._known, self._strangers = _Lane("known browsers"), _Lane("strangers")
        self._cost = cost

    async def sign_in(self, name: str, password: str, peer: str, browser: str, code: str = "") -> str | None:
        """Sign a user in and return the session cookie; None for a wrong name, password or code.

        peer: the IP address. browser: the cookie from PageSessions.remember_browser, if any. code: the TOTP
        code. Raises LoginThrottledError, TotpNotEnrolledError.
        """
        is_known = self._sign_ins.is_known_browser(browser, name)
        counts = (
            ((self._of_browsers, browser),)
            if is_known
            else ((self._of_addresses, peer), (self._of_people, _short(name)))
        )
        if seconds := max(tries.wait(who) for tries, who in counts):
            raise LoginThrottledError(seconds)
        for tries, who in counts:  # count before hashing: attempts may be concurrent
            tries.count(who)
        entry = self._sign_ins.roster.entries.get(name)
        kept = entry.password if entry else None
        lane = self._known if is_known else self._strangers
        if not await lane.run(lambda: self._is_right(password, kept)):
            return None
        if entry is not None and entry.second_factor:
            if not self._codes.has(name):
                raise TotpNotEnrolledError
            if not self._codes.verify(name, code):
                return None
        for tries, who in counts:
            tries.forgive(who)
        return self._sign_ins.begin(name, Way.PASSWORD)

    def _is_right(self, password: str, kept: str | None) -> bool:
        """Verify a password, as slowly for an unknown user, so that timing reveals no names."""
        if kept is None:
            hash_password(password, self._cost)
            return False
        return verify_password(password, kept)


def _short(name: str) -> str:
    return hashlib.sha256(name.encode("utf-8", "replace")).hexdigest()
