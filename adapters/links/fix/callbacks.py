"""The logic behind the FIX engine's callbacks, free of quickfix imports.

Nothing is sent from here: quickfix holds its session's lock during a callback. Message content is never
logged.
"""

from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

from adapters.links.fix.engine_session import EngineSession
from adapters.links.fix.envelope import opened
from adapters.links.fix.frames import BlockingWire, FrameKind
from adapters.links.fix.handover import Handover, Received
from adapters.links.fix.incoming import Incoming
from adapters.links.fix.possible_resends import PossibleResend, PossibleResends, perhaps_lost
from adapters.links.fix.reading import ADMINISTRATIVE, TOO_LOW, message_type, value_in
from adapters.links.fix.sent_record import SentNumber, SentRecord
from adapters.links.fix.store import Mark, PowerCut, StoredMark, restore_epoch, store_epoch

_MAY_RESTART_NUMBERS = frozenset((b"A", b"4", b"5"))
_EVENTS_WITHOUT_CONTENT = (
    "Allows connections",
    "Already sent ResendRequest",
    "Connecting to",
    "Connection succeeded",
    "Deny connections",
    "Disconnecting",
    "Initiated log",
    "Logon contains ResetSeqNumFlag",
    "MsgSeqNum too",
    "Received ResendRequest",
    "Received SequenceReset",
    "Received log",
    "ResendRequest for messages",
    "Responding to logon",
    "Sending logout",
    "Sent ResendRequest",
    "Sent SequenceReset",
    "Timed out",
)


class NextNumbers(NamedTuple):
    """The next outgoing and incoming sequence numbers of a FIX session."""

    sending: int
    receiving: int


class NumberRestarts:
    """Decides whether a session's sequence numbers reset at logon, as configured, or continue.

    A logon does not show the number that its sender expects. A client that did not reset logs out and states
    it. We then continue too, until it starts at 1 again, so that it can log on and send its queued messages.
    """

    def __init__(self, *, restarts: bool) -> None:
        self.restarts = self._is_agreed = restarts
        self.expected: int | None = None  # of our numbers, by who has just refused one
        self._before = NextNumbers(1, 1)

    def logs_on(self, logon: bytes, now: NextNumbers) -> NextNumbers | None:
        """Return the sequence numbers to set before the engine checks a logon; None to keep them."""
        expected, self.expected = self.expected, None
        receiving, self._before = self._before.receiving, now
        if self._is_agreed and value_in(logon, 34) == "1":
            self.restarts = True
        if expected is None or self.restarts or value_in(logon, 141) == "Y":
            return None
        return NextNumbers(expected, receiving)

    def logs_off(self, logout: str) -> None:
        """Stop resetting if the client's Logout text says that our sequence number is too low."""
        told = TOO_LOW.search(logout)
        if told is not None and self.restarts:
            self.restarts, self.expected = False, int(told[1])


class SessionBook:
    """The engine process's state for one FIX session: messages received, stored and sent.

    It is created before quickfix opens its store, whose sequence numbers it may correct.
    """

    def __init__(self, settings: EngineSession, state_dir: Path) -> None:
        self.settings = settings
        self.client = settings.client
        self.state_dir = state_dir
        self.incoming = Incoming()
        restore_epoch(state_dir, settings.name)
        self.sent = SentRecord(state_dir, settings.name)
        self._stored = StoredMark(state_dir, settings.name)
        self._stored.go_back()
        self.received = Received(self._stored.set)
        self.taken = Mark(state_dir, settings.name, "taken")  # what we sent, as far as the client confirmed
        self.resends = PossibleResends(state_dir, settings.name)
        self._unsure = self.perhaps_lost()
        self._repeated: list[PossibleResend] = []  # since the numbers have restarted
        self.last_answer = ""  # to a test request
        self._tests: dict[str, int] = {}
        self._power_cut = PowerCut(state_dir, settings.name)
        self._power_cut.skip_numbers()
        self._given_up = 0
        self.counting = NumberRestarts(restarts="logon" in settings.reset_on)

    def ended(self) -> None:
        """Sync the session's store and record a clean shutdown."""
        self._power_cut.ended_well()

    def epoch(self) -> str:
        """Return the id of the current epoch, the period since the sequence numbers last reset."""
        return store_epoch(self.state_dir, self.settings.name)

    def heard(self) -> datetime:
        """Return when the last message from the client was recorded."""
        return self._stored.changed_at()

    def perhaps_lost(self) -> list[PossibleResend]:
        """List the sent messages that the client may not have received."""
        return perhaps_lost(self.state_dir, self.settings.name, self.taken.number(), self.heard())

    def left(self) -> None:
        """Note the unconfirmed messages; queue them for resending if the client rejected our number."""
        self._unsure = self.perhaps_lost()
        if self.counting.expected is not None:
            self.resends.remove(self._repeated)
            self.resends.add(self._not_taken(self.counting.expected))
            self._unsure = []

    def came_back(self) -> None:
        """Queue unconfirmed messages from before a sequence reset, which the client cannot request."""
        lost = [one for one in self._unsure if not one.is_of(self.epoch())]
        if lost:
            self.resends.add(lost)
        self._unsure, self._repeated = [], lost

    def _not_taken(self, expected: int) -> Iterator[PossibleResend]:
        """Yield the messages missed by a client that rejected our number and expects `expected`."""
        had = {one.id for one in self._repeated if one.number < expected}
        for one in self._unsure:
            if self.sent.name_of(self.epoch(), one.number) not in had:
                yield one
        entered = {self.sent.name_of(self.epoch(), one.number) for one in self._unsure}
        yield from (one for one in self._repeated if one.id not in had | entered)

    def opened(self) -> datetime | None:
        """Return when the session's current opening hours began; None while it is closed."""
        hours = self.settings.hours
        return datetime.min.replace(tzinfo=UTC) if hours is None else hours.opened(datetime.now(UTC))

    def numbered_since(self) -> datetime:
        """Return when the sequence numbers were last reset."""
        return datetime.fromtimestamp(int(self.epoch(), 16) / 1e9, UTC)

    def tested(self, name: str, number: int) -> None:
        """Record the id and sequence number of an outgoing TestRequest."""
        self._tests[name] = number

    def answered(self, name: str) -> None:
        """Record the Heartbeat for a TestRequest, which confirms all messages sent before it."""
        if (number := self._tests.pop(name, None)) is not None:
            self.taken.set(number)
        self.last_answer = name

    def in_turn(self, lot: int, send: Callable[[], tuple[FrameKind, str]]) -> tuple[FrameKind, str]:
        """Call `send` and return its outcome, unless an earlier delivery of the same batch failed."""
        if self._given_up == lot:
            return FrameKind.AWAY, ""
        kind, reason = send()
        if kind is not FrameKind.SENT:
            self._given_up = lot
        return kind, reason

    def note_sent(self, number: int, delivery: str) -> None:
        """Record a delivery's sequence number just before quickfix stores the message."""
        self.sent.note(SentNumber(self.epoch(), number, delivery))


class Bridge:
    """Forwards the events of quickfix's callbacks from the engine process to the daemon."""

    def __init__(self, wire: BlockingWire) -> None:
        self._wire = wire
        self.handover = Handover(wire.write)

    def logged_on(self, book: SessionBook) -> None:
        """Notify the daemon that a client has logged on."""
        self._tell(book, connected=True)

    def logged_out(self, book: SessionBook) -> None:
        """Notify the daemon of a logout, once pending messages are stored: numbers may now reset."""
        self.handover.drain()
        book.left()
        self._tell(book, connected=False)

    def came(self, book: SessionBook, raw: bytes) -> None:
        """Buffer an incoming message's raw bytes before the engine validates them."""
        if message_type(raw) in _MAY_RESTART_NUMBERS:
            self.handover.drain()
        book.incoming.keep(raw)
        if book.incoming.is_full():
            self._wire.write(FrameKind.FLOODED, client=book.client)

    def accepted(self, book: SessionBook, number: int, parsed: Callable[[], str]) -> None:
        """Pass an accepted business message to the daemon; on return the engine counts it as received."""
        raw = book.incoming.take(number) or opened(octets(parsed()))
        origin = f"{book.settings.name}/{book.epoch()}/{number}"
        self.handover.send(book.received, number, raw, client=book.client, origin=origin)

    def administered(self, book: SessionBook, number: int, expected: int) -> None:
        """Advance the stored mark for an admin message, but not past a sequence gap."""
        self.handover.done_up_to(book.received, number if number == expected else expected - 1)

    def rejects(self, book: SessionBook, number: int | None, reject: str) -> None:
        """Have the daemon store a message and the engine's reject, before the reject is sent."""
        raw = book.incoming.refuse(number)
        if raw is not None:
            both = raw + octets(reject)
            self.handover.send_and_wait(FrameKind.REFUSED, both, client=book.client, split=len(raw))

    def noticed(self, book: SessionBook, event: str) -> None:
        """Forward an engine event to the daemon's log, if it is of a kind without message content."""
        if event.startswith(_EVENTS_WITHOUT_CONTENT):
            self._wire.write(FrameKind.EVENT, event=event[:200], client=book.client)

    def _tell(self, book: SessionBook, **words: Any) -> None:
        book.incoming.clear()
        self._wire.write(FrameKind.LOGGED_ON, client=book.client, **words)


def octets(text: str) -> bytes:
    """Recover the original bytes of a string that quickfix passed to Python."""
    return text.encode("utf-8", "surrogateescape")


def sendable(raw: bytes) -> str:
    """Decode a business message for quickfix: UTF-8 without NUL, which its store would truncate.

    Raises ValueError for any other message.
    """
    if b"\0" in raw:
        raise ValueError("a NUL byte")
    if message_type(raw) in ADMINISTRATIVE | {b""}:
        raise ValueError("not a business message")
    return raw.decode("utf-8")
