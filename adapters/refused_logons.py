"""The logons that came to nothing, for the log and for `yakujo status`: the last few, each with its cause."""

from datetime import UTC, datetime

import structlog

from adapters.link import RefusedLogon
from adapters.messages import code_of

KEPT_MAX = 20
COUNTED_MAX = 1_000

log = structlog.get_logger(__name__)


class RefusedLogonError(Exception):
    """A connection is closed, or a request refused, before it is known to be a client's.

    reason: the cause in one sentence, and what an operator can do; nothing secret, and nothing that a
    stranger wrote but what has been made fit to be shown. client: whom it is about, where that is known.
    """

    def __init__(self, reason: str, client: str | None = None) -> None:
        super().__init__(reason)
        self.reason = reason
        self.client = client


class RefusedLogons:
    """What was refused since the node's start. Whatever strangers do, it stays small.

    event: what the log calls one. who: as what it names whom it is about.
    """

    def __init__(self, event: str, who: str = "client") -> None:
        self._event = event
        self._who = who
        self._found: dict[tuple[str, str | None, str], RefusedLogon] = {}  # the last one last
        self._forgotten = 0

    def note(self, peer: str, refused: RefusedLogonError) -> None:
        """Remember it, and log it: one that repeats itself is logged the 1st, 2nd, 4th, 8th … time.

        So are, together, those that come from more addresses than are counted.
        """
        about = (peer, refused.client, refused.reason)
        before = self._found.pop(about, None)
        times = before.times + 1 if before else 1
        self._found[about] = RefusedLogon(
            at=datetime.now(UTC),
            client=refused.client,
            peer=peer,
            reason=refused.reason,
            times=times,
            **code_of(refused.reason),
        )
        is_told = _is_power_of_two(times)
        if len(self._found) > COUNTED_MAX:
            del self._found[next(iter(self._found))]
            self._forgotten += 1
            is_told = _is_power_of_two(self._forgotten)
        if is_told:
            whom = {self._who: refused.client}
            log.warning(self._event, **whom, peer=peer, times=times, reason=refused.reason)

    def last(self) -> list[RefusedLogon]:
        """The newest first."""
        return list(reversed(self._found.values()))[:KEPT_MAX]


def _is_power_of_two(times: int) -> bool:
    return times & (times - 1) == 0
