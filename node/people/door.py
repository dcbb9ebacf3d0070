"""Signing in by password: how often that may be tried, and by whom, such that strangers lock nobody out.

A browser in which somebody has signed in before is known: it has tries of its own for that person. All others
have so many by address, and so many for each person. Strangers can use up those of a person; the person then
signs in from a known browser, or by a one-time address.
"""

import asyncio
import hashlib
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from adapters.rate_limit import RateLimiter
from node.people.codes import Codes
from node.people.passwords import USUAL, Cost, hash_of, is_password
from node.people.sign_ins import SignIns, Way

TRIES = 10  # at once, by address, and from a known browser
TRY_SECONDS = 30.0
TRIES_FOR_PERSON = 30  # at once, from all browsers that are not known
WAITING_MAX = 8  # for one lane
BUSY_SECONDS = 5.0


class ClosedError(Exception):
    """Nobody has looked at the password: there were too many tries. seconds: after which to try again."""

    def __init__(self, seconds: float) -> None:
        super().__init__()
        self.seconds = seconds


class NoAppError(Exception):
    """The password is right, and the person has yet to set up the app that shows codes."""


class _Lane:
    """Computes one hash at a time."""

    def __init__(self, name: str) -> None:
        self._thread = ThreadPoolExecutor(1, thread_name_prefix=name)
        self._waiting = 0

    async def run(self, work: Callable[[], bool]) -> bool:
        if self._waiting >= WAITING_MAX:
            raise ClosedError(BUSY_SECONDS)
        self._waiting += 1
        try:
            return await asyncio.get_running_loop().run_in_executor(self._thread, work)
        finally:
            self._waiting -= 1


class Door:
    """Lets people in. clock: seconds that never go back. cost: of the hash that stands for nobody's."""

    def __init__(
        self,
        sign_ins: SignIns,
        codes: Codes,
        clock: Callable[[], float] = time.monotonic,
        cost: Cost = USUAL,
    ) -> None:
        self._sign_ins = sign_ins
        self._codes = codes
        self._of_browsers = RateLimiter(TRIES, TRY_SECONDS, clock)
        self._of_addresses = RateLimiter(TRIES, TRY_SECONDS, clock)
        self._of_people = RateLimiter(TRIES_FOR_PERSON, TRY_SECONDS, clock)
        self._known, self._strangers = _Lane("known browsers"), _Lane("strangers")
        self._cost = cost

    async def by_password(
        self, name: str, password: str, peer: str, browser: str, code: str = ""
    ) -> str | None:
        """The cookie of a new sign-in; None where name, password or code is wrong.

        peer: the address. browser: the cookie that SignIns.note_browser has made, if any. code: from the
        person's app. Raises ClosedError, NoAppError.
        """
        is_known = self._sign_ins.knows(browser, name)
        counts = (
            ((self._of_browsers, browser),)
            if is_known
            else ((self._of_addresses, peer), (self._of_people, _short(name)))
        )
        if seconds := max(tries.wait(who) for tries, who in counts):
            raise ClosedError(seconds)
        for tries, who in counts:  # before the hash is computed: many may come at once
            tries.count(who)
        entry = self._sign_ins.roster.entries.get(name)
        kept = entry.password if entry else None
        lane = self._known if is_known else self._strangers
        if not await lane.run(lambda: self._is_right(password, kept)):
            return None
        if entry is not None and entry.second_factor:
            if not self._codes.has(name):
                raise NoAppError
            if not self._codes.is_right(name, code):
                return None
        for tries, who in counts:
            tries.forgive(who)
        return self._sign_ins.begin(name, Way.PASSWORD)

    def _is_right(self, password: str, kept: str | None) -> bool:
        """As slow for who is not there, or has no password: nobody learns who has one."""
        if kept is None:
            hash_of(password, self._cost)
            return False
        return is_password(password, kept)


def _short(name: str) -> str:
    return hashlib.sha256(name.encode("utf-8", "replace")).hexdigest()
