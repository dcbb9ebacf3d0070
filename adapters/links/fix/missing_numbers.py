"""Messages of a client's that never arrived, and that it does not send again.

An engine that keeps its messages sends them again, and leaves out only its heartbeats and the like. One that
keeps none leaves out all (123=Y): what was in them is lost, unless a person asks the client for it.
"""

import re
import time
from collections.abc import Sequence

from adapters.links.fix.reading import ADMINISTRATIVE, message_type, value_in

TOLD_SECONDS = 24 * 3600.0
_RANGES_TOLD = 5
_NUMBER = re.compile(r"[0-9]{1,18}")

Numbers = tuple[range, ...]


class MissingNumbers:
    """Those of one connection."""

    def __init__(self) -> None:
        self._missing: list[range] = []
        self._left_out: list[range] = []
        self._keeps_messages = False

    def asked(self, numbers: range) -> None:
        """The client is asked for these."""
        self._missing = [numbers] if numbers else []
        self._left_out, self._keeps_messages = [], False

    def came(self, message: bytes, number: int) -> Numbers:
        """Note a message. Gives what its sender leaves out, once it has answered for all."""
        if not self._missing:
            return ()
        kind = message_type(message)
        if kind == b"4" and value_in(message, 123) == "Y":
            following = value_in(message, 36)
            end = int(following) if _NUMBER.fullmatch(following) else number
            self._left_out += self._take(range(number, end))
        else:
            found = self._take(range(number, number + 1))
            self._keeps_messages |= bool(found) and kind not in ADMINISTRATIVE
        if self._missing:
            return ()
        return () if self._keeps_messages else tuple(self._left_out)

    def _take(self, numbers: range) -> list[range]:
        """Take these off what is missing; which of them were."""
        taken, rest = list[range](), list[range]()
        for each in self._missing:
            both = range(max(each.start, numbers.start), min(each.stop, numbers.stop))
            if both:
                taken.append(both)
                rest += [range(each.start, both.start), range(both.stop, each.stop)]
            else:
                rest.append(each)
        self._missing = [each for each in rest if each]
        return taken


class LeftOut:
    """What clients have left out within a day, for a person. is_new: since the last look."""

    def __init__(self) -> None:
        self.is_new = False
        self._by_client: dict[str, list[tuple[float, range]]] = {}

    def note(self, client: str, numbers: Sequence[range]) -> None:
        """Note the numbers of messages that never arrived."""
        now = time.monotonic()
        self._by_client.setdefault(client, []).extend((now, each) for each in numbers)
        self.is_new = True

    def faults(self) -> dict[str, str]:
        """What to ask each client."""
        self.is_new, since = False, time.monotonic() - TOLD_SECONDS
        for client, noted in [*self._by_client.items()]:
            self._by_client[client] = [each for each in noted if each[0] > since]
        return {
            f"{client}/left out": f"client {client}: its {_shown(noted)} never arrived, "
            "and its engine keeps no messages: ask the client to send anew what has had no answer"
            for client, noted in self._by_client.items()
            if noted
        }


def _shown(noted: Sequence[tuple[float, range]]) -> str:
    """The latest of them in words: "messages 5 and 9 to 12"."""
    ranges = [numbers for _, numbers in noted[-_RANGES_TOLD:]]
    told = [f"{each[0]}" if len(each) == 1 else f"{each[0]} to {each[-1]}" for each in ranges]
    if sum(map(len, ranges)) == 1:
        return f"message {told[0]}"
    return f"messages {' and '.join(filter(None, (', '.join(told[:-1]), told[-1])))}"
