"""The logic behind the FIX engine's callbacks, free of quickfix imports.

Nothing is sent from here: quickfix holds its session's lock during a callback. Message content is never
logged.
"""

import re
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

from adapters.clock import current_time
from adapters.links.fix.engine_session import EngineSession
from adapters.links.fix.envelope import unwrap_message
from adapters.links.fix.field_scanner import ADMINISTRATIVE, message_type, tag_value
from adapters.links.fix.frames import DaemonChannel, FrameKind
from adapters.links.fix.handover import Handover, ReceiveProgress
from adapters.links.fix.incoming_buffer import IncomingFixBuffer
from adapters.links.fix.possible_resends import PossibleResend, ResendQueue, find_unconfirmed
from adapters.links.fix.sent_record import SentDeliveryLog, SentNumber
from adapters.links.fix.sequence_gaps import SessionGaps
from adapters.links.fix.store import (
    PowerCutRecovery,
    SequenceWatermark,
    StoredWatermark,
    read_epoch,
    restore_epoch,
)
from adapters.links.fix.unannounced_resets import UnannouncedResets
from adapters.origin_marks import REJECTS, RENUMBERED

REJECT_TYPES = (b"3", b"j")
_NUMBERED = re.compile(r"([0-9a-f]+)\.([0-9]{1,18})(\.[0-9a-f]{8})?")  # an operator's resend has a third part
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


class NextSequenceNumbers(NamedTuple):
    """The next outgoing and incoming sequence numbers of a FIX session."""

    sending: int
    receiving: int


class SequenceResetPolicy:
    """Decides whether a session's sequence numbers reset at logon, as configured, or continue.

    A logon does not show the number that its sender expects. A client that did not reset logs out and states
    it. We then continue too, until it starts at 1 again, so that it can log on and send its queued messages.
    """

    def __init__(self, *, restarts: bool) -> None:
        self.restarts = self._is_agreed = restarts
        self.expected: int | None = None  # the MsgSeqNum that the client's last Logout asked for
        self._before = NextSequenceNumbers(1, 1)

    def on_logon(self, logon: bytes, now: NextSequenceNumbers) -> NextSequenceNumbers | None:
        """Return the sequence numbers to set before the engine checks a logon; None to keep them."""
        expected, self.expected = self.expected, None
        receiving, self._before = self._before.receiving, now
        if self._is_agreed and tag_value(logon, 34) == "1":
            self.restarts = True
        if expected is None or self.restarts or tag_value(logon, 141) == "Y":
            return None
        return NextSequenceNumbers(expected, receiving)

    def on_rejected(self, expected: int) -> None:
        """Stop resetting, because the client has called our sequence number too low."""
        self.restarts, self.expected = False, expected


class FixSessionState:
    """The engine process's state for one FIX session: messages received, stored and sent.

    It is created before quickfix opens its store, whose sequence numbers it may correct.
    """

    def __init__(self, settings: EngineSession, state_dir: Path, on_reset_record: Callable[[], None]) -> None:
        self.settings = settings
        self.client = settings.client
        self.state_dir = state_dir
        self.incoming = IncomingFixBuffer()
        state_dir.mkdir(mode=0o700, exist_ok=True)
        restore_epoch(state_dir, settings.name)
        self.sent = SentDeliveryLog(state_dir, settings.name)
        self._stored = StoredWatermark(state_dir, settings.name)
        self._stored.rewind()
        self.received = ReceiveProgress(self._stored.set)
        # the last outgoing sequence number that the client confirmed
        self.taken = SequenceWatermark(state_dir, settings.name, "taken")
        self.resends = ResendQueue(state_dir, settings.name)
        follows = not {"logon", "client_reset"}.isdisjoint(settings.reset_on)
        self.resets = UnannouncedResets(
            state_dir, settings.name, self._stored, on_reset_record, follows=follows
        )
        self.gaps = SessionGaps(state_dir, settings.name, on_reset_record)
        self.is_logon_rejected = False
        self.expected_at_logout: int | None = None  # set if the client's Logout is not to be counted
        self._missed_from: int | None = None  # after a Logout that has called our number too low
        self._requestable_from: int | None = None  # the number with which we have then gone on
        self._unsure = self.list_unconfirmed()
        self._repeated: list[PossibleResend] = []  # since the last sequence reset
        self.last_answer = ""  # to a test request
        self._tests: dict[str, int] = {}
        self._power_cut = PowerCutRecovery(state_dir, settings.name)
        self._power_cut.skip_numbers()
        self._given_up = 0
        self.counting = SequenceResetPolicy(restarts="logon" in settings.reset_on)

    def on_shutdown(self) -> None:
        """Sync the session's store and record a clean shutdown."""
        self.gaps.save()
        self._power_cut.record_clean_shutdown()

    def epoch(self) -> str:
        """Return the id of the current epoch, the period since the sequence numbers last reset."""
        return read_epoch(self.state_dir, self.settings.name)

    def last_received_at(self) -> datetime:
        """Return when the client was last heard under the numbers that both ends had agreed."""
        return datetime.fromtimestamp(self.resets.last_received(), UTC)

    def list_unconfirmed(self) -> list[PossibleResend]:
        """List the sent messages that the client may not have received."""
        return find_unconfirmed(
            self.state_dir, self.settings.name, self.taken.number(), self.last_received_at()
        )

    def on_number_rejected(self, wanted: int, now: NextSequenceNumbers) -> NextSequenceNumbers:
        """Return the numbers to go on with after a Logout that calls ours too low, and expects `wanted`."""
        if now.receiving == 1:
            self.gaps.undo_reset()
        if self.counting.restarts and self.settings.role == "acceptor":
            self.counting.on_rejected(wanted)  # its next logon may restart after all
            self._missed_from = wanted
            return now
        # The client has not reset, or has counted our Logouts since. So `wanted` confirms nothing.
        self._missed_from, self._requestable_from = 1, wanted
        return NextSequenceNumbers(max(wanted, now.sending), self.resets.resume(now.receiving))

    def left(self) -> None:
        """Note the unconfirmed messages; queue them for resending if the client rejected our number."""
        self._unsure = self.list_unconfirmed()
        if "disconnect" in self.settings.reset_on:  # quickfix resets after its last callback
            self.gaps.give_up()
        if self._missed_from is not None:
            self.resends.remove(self._repeated)
            self.resends.add(self._not_taken(self._missed_from))
            self._unsure, self._repeated = [], []
            self._missed_from = self._requestable_from = None

    def on_reconnect(self) -> None:
        """Queue unconfirmed messages from before a sequence reset, which the client cannot request."""
        lost = [one for one in self._unsure if not one.is_from_epoch(self.epoch())]
        if lost:
            self.resends.add(lost)
        self._unsure, self._repeated = [], lost
        self.resets.on_logon()

    def _not_taken(self, expected: int) -> Iterator[PossibleResend]:
        """Yield the messages missed by a client that rejected our number and expects `expected`."""
        had = {one.id for one in self._repeated if one.number < expected}
        for one in self._unsure:
            # The sender's thread may have used the new numbers before the connection ended.
            is_requestable = self._requestable_from is not None and one.number >= self._requestable_from
            if not is_requestable and self.sent.find_delivery(self.epoch(), one.number) not in had:
                yield one
        entered = {self.sent.find_delivery(self.epoch(), one.number) for one in self._unsure}
        yield from (one for one in self._repeated if one.id not in had | entered)

    def opened(self) -> datetime | None:
        """Return when the session's current opening hours began; None while it is closed."""
        hours = self.settings.hours
        return datetime.min.replace(tzinfo=UTC) if hours is None else hours.opened(current_time())

    def last_reset_at(self) -> datetime:
        """Return when the sequence numbers were last reset."""
        return datetime.fromtimestamp(int(self.epoch(), 16) / 1e9, UTC)

    def on_test_request(self, name: str, number: int) -> None:
        """Record the id and sequence number of an outgoing TestRequest."""
        self._tests[name] = number

    def answered(self, name: str) -> None:
        """Record the Heartbeat for a TestRequest, which confirms all messages sent before it."""
        if (number := self._tests.pop(name, None)) is not None:
            self.taken.set(number)
        self.last_answer = name

    def send_in_order(self, lot: int, send: Callable[[], tuple[FrameKind, str]]) -> tuple[FrameKind, str]:
        """Call `send` and return its outcome, unless an earlier delivery of the same batch failed."""
        if self._given_up == lot:
            return FrameKind.AWAY, ""
        kind, reason = send()
        if kind is not FrameKind.SENT:
            self._given_up = lot
        return kind, reason

    def build_origin(self, number: int, raw: bytes) -> str:
        """Return the origin of an incoming message. A reject's names the delivery that its tag 45 cites."""
        epoch = self.epoch()
        origin = f"{self.settings.name}/{epoch}/{number}"
        if self.resets.is_renumbered_replay(raw, epoch):
            return origin + RENUMBERED
        if message_type(raw) not in REJECT_TYPES or not tag_value(raw, 45).isdecimal():
            return origin
        name = f"{epoch}.{tag_value(raw, 45)}"
        while resent := _NUMBERED.fullmatch(name):  # a PossibleResend is named after its earlier number
            name = self.sent.find_delivery(resent[1], int(resent[2])) or ""
        return origin + REJECTS + name if name in self.sent else origin

    def on_client_reject(self, raw: bytes) -> None:
        """Record that the client has read up to the delivery that it rejects, so that no reset repeats it."""
        number = int(tag_value(raw, 45))
        self.taken.set(max(number, self.taken.number()))

    def record_sent(self, number: int, delivery: str) -> None:
        """Record a delivery's sequence number just before quickfix stores the message."""
        self.sent.record(SentNumber(self.epoch(), number, delivery))


class DaemonBridge:
    """Forwards the events of quickfix's callbacks from the engine process to the daemon."""

    def __init__(self, wire: DaemonChannel) -> None:
        self._wire = wire
        self.handover = Handover(wire.write)

    def on_logon(self, book: FixSessionState) -> None:
        """Notify the daemon that a client has logged on."""
        self._report_logon(book, connected=True)

    def on_logout(self, book: FixSessionState) -> None:
        """Notify the daemon of a logout, once pending messages are stored: numbers may now reset."""
        self.handover.drain()
        book.left()
        self._report_logon(book, connected=False)

    def on_incoming(self, book: FixSessionState, raw: bytes) -> None:
        """Buffer an incoming message's raw bytes before the engine validates them."""
        if message_type(raw) in _MAY_RESTART_NUMBERS:
            self.handover.drain()
        book.incoming.add(raw)
        if book.incoming.is_full():
            self._wire.write(FrameKind.FLOODED, client=book.client)

    def on_business_message(self, book: FixSessionState, number: int, parsed: Callable[[], str]) -> None:
        """Pass an accepted business message to the daemon; on return the engine counts it as received."""
        raw = book.incoming.take(number) or unwrap_message(to_raw_bytes(parsed()))
        origin = book.build_origin(number, raw)
        if REJECTS in origin:
            book.on_client_reject(raw)
        book.gaps.advance(number + 1)
        self.handover.send(book.received, number, raw, client=book.client, origin=origin)

    def on_stray_reject(self, book: FixSessionState, number: int, raw: bytes) -> None:
        """Have the daemon store a client's reject that is unparsable or out of sequence."""
        raw = unwrap_message(raw)
        origin = book.build_origin(number, raw)
        self.handover.send_and_wait(FrameKind.ARRIVED, raw, client=book.client, origin=origin)

    def on_admin_message(self, book: FixSessionState, number: int, expected: int) -> None:
        """Advance the stored mark for an admin message, but not past a sequence gap."""
        self.handover.advance_to(book.received, number if number == expected else expected - 1)

    def on_reject(self, book: FixSessionState, number: int | None, reject: str) -> None:
        """Have the daemon store a message and the engine's reject, before the reject is sent."""
        raw = book.incoming.pop_rejected(number)
        if raw is not None:
            both = raw + to_raw_bytes(reject)
            self.handover.send_and_wait(FrameKind.REFUSED, both, client=book.client, split=len(raw))

    def on_reset_record(self) -> None:
        """Notify the daemon that a session's reset record or its losses have changed."""
        self._wire.write(FrameKind.RESET_RECORD)

    def on_event(self, book: FixSessionState, event: str) -> None:
        """Forward an engine event to the daemon's log, if it is of a kind without message content."""
        if event.startswith(_EVENTS_WITHOUT_CONTENT):
            self._wire.write(FrameKind.EVENT, event=event[:200], client=book.client)

    def _report_logon(self, book: FixSessionState, **words: Any) -> None:
        book.incoming.clear()
        self._wire.write(FrameKind.LOGGED_ON, client=book.client, **words)


def to_raw_bytes(text: str) -> bytes:
    """Recover the original bytes of a string that quickfix passed to Python."""
    return text.encode("utf-8", "surrogateescape")


def to_quickfix_text(raw: bytes) -> str:
    """Decode a business message for quickfix: UTF-8 without NUL, which its store would truncate.

    Raises ValueError for any other message.
    """
    if b"\0" in raw:
        raise ValueError("a NUL byte")
    if message_type(raw) in ADMINISTRATIVE | {b""}:
        raise ValueError("not a business message")
    return raw.decode("utf-8")
