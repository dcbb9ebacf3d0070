"""The FIX engine: quickfix in a process of its own, started and watched by `build_fix_link`.

    python -m adapters.links.fix.engine DESCRIPTOR      (a socket to the daemon, inherited)

The only module that imports quickfix. quickfix ends or hangs its process when Python code that it calls
raises, so every callback is guarded: on what nobody foresaw it says where, without message content, and
ends the process at once. The daemon starts another, which goes on from quickfix's store. The process also
ends when the daemon is gone, so that it never holds a session for nobody.

Threads: the main thread reads frames, one thread sends, quickfix has one for its acceptor and one for each
initiator. No object of quickfix's is kept after a callback: quickfix frees it.
"""

import os
import queue
import resource
import socket
import sys
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from itertools import groupby
from pathlib import Path
from typing import Any

import quickfix as fix  # type: ignore[import-untyped]  # made by SWIG, without types

from adapters.crash_report import format_traceback, install_exception_hooks
from adapters.links.fix.callbacks import (
    REJECT_TYPES,
    DaemonBridge,
    FixSessionState,
    NextSequenceNumbers,
    to_quickfix_text,
    to_raw_bytes,
)
from adapters.links.fix.crash_exit import EXIT_CANNOT_START, exit_on_error
from adapters.links.fix.engine_port import HUNG_UP_TAG, find_free_port, is_from_proxy, restrict_to_loopback
from adapters.links.fix.engine_session import EngineSession, parse_engine_session
from adapters.links.fix.field_scanner import COUNTED_UP, message_type, read_wanted_number, sequence_number
from adapters.links.fix.frames import RELEASE, DaemonChannel, EngineFrame, FrameKind
from adapters.links.fix.incoming_buffer import describe_framing_error
from adapters.links.fix.quickfix_config import render_engine_settings, write_relaxed
from adapters.links.fix.session_commands import CommandRejectedError, SessionCommands
from adapters.links.fix.store import keep_past_midnight, locate_store, sync_store

SENDS_PER_SYNC_MAX = 256
ADDRESS_SPACE_BYTES_MAX = (
    4 * 1024**3
)  # quickfix buffers what a peer announces: rather lose the child than the host
_UNREADABLE = "a field has no tag, no '=' or no end, or a data field holds a field separator"
Unreadable = Callable[[FixSessionState], None]
LogsOn = Callable[[FixSessionState, bytes], None]


def main() -> None:
    """Run the FIX engine process until the daemon stops it or disappears."""
    wire = DaemonChannel(socket.socket(fileno=int(sys.argv[1])))
    first = wire.read()
    if first is None:
        return
    engine = exit_on_error(EngineProcess, EXIT_CANNOT_START)(wire, first.header)
    exit_on_error(engine.start, EXIT_CANNOT_START)()
    exit_on_error(engine.serve)()
    os._exit(0)  # no need to join quickfix's threads: it writes its store after each message


class EngineProcess:
    """The FIX engine process: quickfix's acceptor and initiator, a sender thread and a frame loop."""

    def __init__(self, wire: DaemonChannel, configuration: dict[str, Any]) -> None:
        self._wire = wire
        self._state_dir = Path(configuration["state_dir"])
        settings = [parse_engine_session(words) for words in configuration["sessions"]]
        needed = {path for each in settings for path in each.dictionaries}
        known = {path: fix.DataDictionary(str(write_relaxed(path, self._state_dir))) for path in needed}
        self._bridge = DaemonBridge(wire)
        self._sessions = [
            QuickfixSession(
                FixSessionState(
                    each, locate_store(self._state_dir, each.sender_comp_id), self._bridge.on_reset_record
                ),
                [known[path] for path in each.dictionaries],
            )
            for each in settings
        ]
        self._by_client = {session.book.client: session for session in self._sessions}
        books = {session.id.toString(): session.book for session in self._sessions}
        self._application = QuickfixCallbacks(books, self._bridge, self._repeat)
        self._logs = EngineLogFactory(books, self._bridge, self._unreadable, self._logs_on)
        self._to_send: queue.SimpleQueue[EngineFrame | Callable[[], None]] = queue.SimpleQueue()
        self._orders = {
            client: SessionCommands(session, self._bridge.handover, partial(self._repeat, session.book))
            for client, session in self._by_client.items()
        }
        self._held_off = frozenset(configuration["held_off"])
        self._password = str(configuration["password"])
        self._running: list[Any] = []  # quickfix holds no references to these objects

    def start(self) -> None:
        """Start the acceptor, initiator and sender thread, and report readiness to the daemon."""
        with suppress(ValueError, OSError):  # macOS has no such limit
            resource.setrlimit(resource.RLIMIT_AS, (ADDRESS_SPACE_BYTES_MAX, ADDRESS_SPACE_BYTES_MAX))
        port = find_free_port()
        settings = [each.book.settings for each in self._sessions]
        if accepted := [each for each in settings if each.role == "acceptor"]:
            self._start(accepted, fix.SocketAcceptor, port)
        is_ours_alone = restrict_to_loopback(port)
        # One quickfix initiator confuses its sessions when a new socket gets the descriptor of one just
        # closed, and then never reconnects. So each session has its own.
        for each in settings:
            if each.role == "initiator":
                self._start([each], fix.SocketInitiator, port)
        threading.Thread(target=exit_on_error(self._send_forever), name="sender", daemon=True).start()
        self._wire.write(FrameKind.READY, port=port, is_ours_alone=is_ours_alone)

    def serve(self) -> None:
        """Dispatch the daemon's frames until it sends STOP or disappears."""
        while (frame := self._wire.read()) is not None and frame.kind != FrameKind.STOP:
            if frame.kind == FrameKind.STORED:
                self._bridge.handover.acknowledge(int(frame.header["token"]))
            elif frame.kind == FrameKind.ORDER:  # runs after all earlier sends
                self._to_send.put(partial(_in_thread, self._obey, frame.header))
            else:
                self._to_send.put(frame)
        for session in list(self._by_client.values()):
            session.book.on_shutdown()

    def _start(self, chosen: list[EngineSession], maker: Any, port: int) -> None:
        path = self._state_dir / f"{chosen[0].role}.cfg"
        path.write_text(render_engine_settings(chosen, self._state_dir, port), "utf-8")
        settings = fix.SessionSettings(str(path))
        stores = fix.FileStoreFactory(settings)
        with ExitStack() as loading:
            for each in chosen:
                loading.enter_context(
                    keep_past_midnight(locate_store(self._state_dir, each.sender_comp_id), each.name)
                )
            started = maker(self._application, stores, settings, self._logs)
        self._running += [settings, stores, started]
        for each in chosen:
            self._orders[each.client].start(held_off=each.client in self._held_off)
        started.start()

    def _obey(self, order: dict[str, Any]) -> None:
        client, word = str(order["client"]), str(order["word"])
        try:
            text, failed = self._orders[client].execute(word, int(order["number"])), False
        except CommandRejectedError as error:
            text, failed = str(error), True
        if word == RELEASE:
            del self._by_client[client]
        self._wire.write(FrameKind.DONE, token=order["token"], text=text, failed=failed)

    def _unreadable(self, book: FixSessionState) -> None:
        """Reject the last message if it arrived intact but the engine could not parse it."""
        if raw := book.incoming.last_if_intact():
            self._to_send.put(lambda: self._by_client[book.client].reject(raw, self._bridge))

    def _logs_on(self, book: FixSessionState, raw: bytes) -> None:
        """Screen the peer, adjust sequence numbers and note gaps before the engine validates a message."""
        session = self._by_client.get(book.client)
        if session is None:
            return
        live, commands = session.lookup(), self._orders[book.client]
        if book.settings.role == "acceptor" and not live.isLoggedOn():
            commands.screen_peer(is_stranger=not is_from_proxy(raw, self._password))
        kind = message_type(raw)
        if kind == b"A" and live.isEnabled():
            commands.check_logon(raw)
        elif kind == b"2" and live.isLoggedOn():
            commands.check_resend_request(raw)
        if live.isLoggedOn():
            book.gaps.on_message(raw, int(live.getExpectedTargetNum()))

    def _send_forever(self) -> None:
        while True:
            jobs = [self._to_send.get()]
            while len(jobs) < SENDS_PER_SYNC_MAX and not self._to_send.empty():
                jobs.append(self._to_send.get())
            for is_call, some in groupby(jobs, callable):
                if is_call:
                    for call in some:
                        call()  # type: ignore[operator]  # as groupby has found out
                else:
                    self._send_all([frame for frame in some if isinstance(frame, EngineFrame)])

    def _send_all(self, frames: list[EngineFrame]) -> None:
        """Send a batch, sync the stores to disk once, then report the results to the daemon."""
        outcomes = [(frame.header["id"], *self._sent_in_turn(frame)) for frame in frames]
        for client in {frame.header["client"] for frame in frames}:
            book = self._by_client[client].book
            book.sent.sync()
            sync_store(book.state_dir, book.settings.name)
        for delivery, kind, reason in outcomes:
            self._wire.write(kind, id=delivery, reason=reason)

    def _sent_in_turn(self, frame: EngineFrame) -> tuple[FrameKind, str]:
        book = self._by_client[frame.header["client"]].book
        return book.send_in_order(int(frame.header["lot"]), lambda: self._sent(frame))

    def _sent(self, frame: EngineFrame) -> tuple[FrameKind, str]:
        session, delivery = self._by_client[frame.header["client"]], str(frame.header["id"])
        if delivery in session.book.sent:
            return FrameKind.SENT, ""
        if not session.lookup().isLoggedOn():
            return FrameKind.AWAY, ""
        try:
            message = session.build_message(frame.body, repeated=bool(frame.header["repeated"]))
        except (ValueError, fix.InvalidMessage) as error:
            return FrameKind.UNSENDABLE, str(error) if type(error) is ValueError else type(error).__name__
        return (FrameKind.SENT if self._entered(session, delivery, message) else FrameKind.AWAY), ""

    def _entered(self, session: "QuickfixSession", name: str, message: Any) -> bool:
        """Send a message through quickfix; return whether the session accepted it."""
        self._application.sending.id = name
        entered = bool(fix.Session.sendToTarget(message, session.id))
        self._application.sending.id = None
        if not entered:
            session.book.sent.forget(name)
        return entered

    def _repeat(self, book: FixSessionState) -> None:
        """Queue the session's pending resends ahead of any later delivery."""
        if (session := self._by_client.get(book.client)) is not None:
            self._to_send.put(partial(self._send_again, session))

    def _send_again(self, session: "QuickfixSession") -> None:
        book = session.book
        if not (waiting := book.resends.waiting()):
            return
        for name, raw in waiting:
            if name in book.sent:
                continue
            message = session.build_message(raw, repeated=True)
            if not session.lookup().isLoggedOn() or not self._entered(session, name, message):
                return
        book.sent.sync()
        sync_store(book.state_dir, book.settings.name)
        book.resends.remove(waiting)


class QuickfixSession:
    """Wrapper of one quickfix session. dictionaries: for its admin and business messages."""

    def __init__(self, book: FixSessionState, dictionaries: list[Any]) -> None:
        words = book.settings
        self.book = book
        self.id = fix.SessionID(words.begin_string, words.sender_comp_id, words.target_comp_id)
        self._dictionaries = dictionaries

    def lookup(self) -> Any:
        """Return quickfix's own session object, which must not be kept."""
        return fix.Session.lookupSession(self.id)

    def is_connected(self) -> bool:
        """Return whether quickfix still holds a connection for the session, logged on or not."""
        return bool(fix.Session.isSessionRegistered(self.id))

    def build_message(self, raw: bytes, *, repeated: bool) -> Any:
        """Parse a business message into a quickfix object. repeated: set PossResend (97=Y)."""
        unchecked = False  # the engine writes the length and checksum
        message = fix.Message(to_quickfix_text(raw), *self._dictionaries, unchecked)
        if repeated:
            message.getHeader().setField(97, "Y")
        return message

    def send_test_request(self, name: str) -> None:
        """Send a TestRequest with this TestReqID."""
        request = fix.Message()
        request.getHeader().setField(35, "1")
        request.setField(112, name)
        fix.Session.sendToTarget(request, self.id)

    def reject(self, raw: bytes, bridge: DaemonBridge) -> None:
        """Reject an unparsable message and skip its number: quickfix would request it for ever."""
        number, live = sequence_number(raw), self.lookup()
        if number is None or live.getExpectedTargetNum() != number or not live.isLoggedOn():
            return
        if message_type(raw) in REJECT_TYPES:  # two engines could reject each other's rejects for ever
            live.setNextTargetMsgSeqNum(number + 1)
            bridge.on_stray_reject(self.book, number, raw)
            return
        reject = fix.Message()
        reject.getHeader().setField(35, "3")
        reject.setField(45, str(number))
        if self.book.settings.begin_string >= "FIX.4.4":
            reject.setField(373, "99")
        reject.setField(58, describe_framing_error(raw) or _UNREADABLE)
        fix.Session.sendToTarget(reject, self.id)
        live.setNextTargetMsgSeqNum(number + 1)


class QuickfixCallbacks(fix.Application):  # type: ignore[misc]  # the base is untyped
    """quickfix's callbacks, on quickfix's threads; `toApp` also on the sender's."""

    def __init__(
        self,
        books: dict[str, FixSessionState],
        bridge: DaemonBridge,
        repeat: Callable[[FixSessionState], None],
    ) -> None:
        super().__init__()
        self._books = books
        self._bridge = bridge
        self._repeat = repeat
        self.sending = threading.local()

    @exit_on_error
    def onCreate(self, arg0: Any) -> None:
        """Do nothing: the session is known already."""

    @exit_on_error
    def onLogon(self, arg0: Any) -> None:
        """Schedule pending resends and report the client's logon to the daemon."""
        book = self._books[arg0.toString()]
        fix.Session.lookupSession(arg0).setResetOnLogon(book.counting.restarts)
        book.on_reconnect()
        self._repeat(book)
        self._bridge.on_logon(book)

    @exit_on_error
    def onLogout(self, arg0: Any) -> None:
        """Report the client's logout or disconnection to the daemon."""
        book, live = self._books[arg0.toString()], fix.Session.lookupSession(arg0)
        expected, book.expected_at_logout = book.expected_at_logout, None
        if expected is not None:  # quickfix counts any Logout, which would skip the first missing message
            live.setNextTargetMsgSeqNum(min(expected, int(live.getExpectedTargetNum())))
        book.gaps.on_logout(int(live.getExpectedTargetNum()))
        self._bridge.on_logout(book)

    def fromAdmin(self, arg0: Any, arg1: Any) -> None:
        """Take a session message, or reject a Logon by the one exception that quickfix expects here."""
        if not self._take_admin(arg0, arg1):
            raise fix.RejectLogon(COUNTED_UP)

    @exit_on_error
    def _take_admin(self, message: Any, session_id: Any) -> bool:
        """Pass a Reject to the daemon, and note what is confirmed. Return False for a locked-out Logon."""
        book, live = self._books[session_id.toString()], fix.Session.lookupSession(session_id)
        kind = message.getHeader().getField(35)
        number, expected = int(message.getHeader().getField(34)), int(live.getExpectedTargetNum())
        if kind == "A" and book.is_logon_rejected:
            return False
        book.gaps.on_admin_message(
            kind, number, expected, message.getField(36) if message.isSetField(36) else ""
        )
        if kind == "3" and number == expected:
            self._bridge.on_business_message(book, number, message.toString)
            return True
        if kind == "3":
            self._bridge.on_stray_reject(book, number, to_raw_bytes(message.toString()))
        elif kind == "0" and message.isSetField(112):
            book.answered(message.getField(112))
        elif kind == "5":
            self._take_logout(book, live, message)
            expected = int(live.getExpectedTargetNum())
            # An engine that rejects our Logon while it is closed starts at 1 again when it opens.
            if number != expected or not live.isLoggedOn():
                book.expected_at_logout, number = expected, 0
        self._bridge.on_admin_message(book, number, expected)
        return True

    def _take_logout(self, book: FixSessionState, live: Any, logout: Any) -> None:
        """Note what a Logout confirms, or go on with the numbers that it asks for."""
        now = NextSequenceNumbers(int(live.getExpectedSenderNum()), int(live.getExpectedTargetNum()))
        # A client whose Logon has not restarted with ours has its old numbers, whatever we have sent since.
        highest = 1 if live.isLoggedOn() and now.receiving == 1 else now.sending
        if wanted := read_wanted_number(to_raw_bytes(logout.toString()), highest):
            numbers = book.on_number_rejected(wanted, now)
            live.setNextSenderMsgSeqNum(numbers.sending)
            live.setNextTargetMsgSeqNum(numbers.receiving)
        elif live.sentLogout() or not logout.isSetField(HUNG_UP_TAG):
            # The client has read, or will read, everything up to our Logout.
            book.taken.set(int(live.getExpectedSenderNum()) - 1)

    @exit_on_error
    def toAdmin(self, arg0: Any, arg1: Any) -> None:
        """Record an outgoing Reject (35=3) or TestRequest (35=1)."""
        kind = arg0.getHeader().getField(35)
        if kind == "3":
            self._rejects(arg0, arg1)
        elif kind == "1":
            self._books[arg1.toString()].on_test_request(
                arg0.getField(112), int(arg0.getHeader().getField(34))
            )

    @exit_on_error
    def toApp(self, arg0: Any, arg1: Any) -> None:
        """Record an outgoing delivery or engine reject (35=j); ignore retransmissions (tag 43)."""
        header, delivery = arg0.getHeader(), getattr(self.sending, "id", None)
        if header.isSetField(43):
            return
        if delivery is None:
            self._rejects(arg0, arg1)
        else:
            self._books[arg1.toString()].record_sent(int(header.getField(34)), delivery)

    @exit_on_error
    def fromApp(self, arg0: Any, arg1: Any) -> None:
        """Pass an accepted business message to the daemon."""
        book, number = self._books[arg1.toString()], int(arg0.getHeader().getField(34))
        self._bridge.on_business_message(book, number, arg0.toString)

    def _rejects(self, reject: Any, session_id: Any) -> None:
        number = int(reject.getField(45)) if reject.isSetField(45) else None
        self._bridge.on_reject(self._books[session_id.toString()], number, reject.toString())


class EngineLog(fix.Log):  # type: ignore[misc]  # the base is untyped
    """A quickfix log that captures one session's raw incoming bytes, and writes none of them.

    book: None for the global log, which would get what strangers send.
    """

    def __init__(
        self, book: FixSessionState | None, bridge: DaemonBridge, unreadable: Unreadable, logs_on: LogsOn
    ) -> None:
        super().__init__()
        self._book = book
        self._bridge = bridge
        self._unreadable = unreadable
        self._logs_on = logs_on

    @exit_on_error
    def clear(self) -> None:
        """Do nothing: this log stores nothing."""

    @exit_on_error
    def backup(self) -> None:
        """Do nothing: this log has no file to back up."""

    @exit_on_error
    def onIncoming(self, arg0: str) -> None:
        """Capture an incoming message's raw bytes, and run the checks that precede a logon."""
        if self._book is not None:
            self._bridge.on_incoming(self._book, to_raw_bytes(arg0))
            self._logs_on(self._book, to_raw_bytes(arg0))

    @exit_on_error
    def onOutgoing(self, arg0: str) -> None:
        """Do nothing: the daemon already has the outgoing messages."""

    @exit_on_error
    def onEvent(self, arg0: str) -> None:
        """Forward a quickfix event to the daemon, and handle messages that it could not parse."""
        if self._book is None:
            return
        if arg0.startswith("Invalid message"):
            self._unreadable(self._book)
        self._bridge.on_event(self._book, arg0)


class EngineLogFactory(fix.LogFactory):  # type: ignore[misc]  # the base is untyped
    """The factory of quickfix logs. It disowns them: quickfix crashes on a log that Python owns."""

    def __init__(
        self, books: dict[str, FixSessionState], bridge: DaemonBridge, unreadable: Unreadable, logs_on: LogsOn
    ) -> None:
        super().__init__()
        self._books = books
        self._bridge = bridge
        self._unreadable = unreadable
        self._logs_on = logs_on

    @exit_on_error
    def create(self, *args: Any) -> EngineLog:
        """Create the log of one session, or the global log if no session is given."""
        book = self._books[args[0].toString()] if args else None
        log = EngineLog(book, self._bridge, self._unreadable, self._logs_on)
        log.__disown__()
        return log

    @exit_on_error
    def destroy(self, arg0: Any) -> None:
        """Do nothing: the process exits before quickfix destroys a log."""


def _in_thread(work: Callable[..., None], *arguments: Any) -> None:
    threading.Thread(target=exit_on_error(work), args=arguments, name="order", daemon=True).start()


if __name__ == "__main__":
    install_exception_hooks(lambda error: print(f"fix engine: {format_traceback(error)}", file=sys.stderr))
    main()
