"""Runs commands on one FIX session for an operator, its schedule, or a configuration change.

Each command has its own thread, because it waits for the client; commands for one session run in turn.
"""

import secrets
import threading
import time
from collections.abc import Callable
from datetime import datetime
from typing import Any, Protocol

from adapters.clock import current_time
from adapters.links.fix.callbacks import FixSessionState, NextSequenceNumbers
from adapters.links.fix.crash_exit import exit_on_error
from adapters.links.fix.frames import FREE, RELEASE
from adapters.links.fix.handover import Handover
from adapters.links.fix.possible_resends import PossibleResend, list_sent_since
from adapters.links.fix.reset_record import ResetState
from adapters.links.fix.unannounced_resets import ResetVerdict

HOURS_LOOK_SECONDS = 1.0
LOGOUT_SECONDS_MAX = 3.0
ANSWER_SECONDS_MAX = 10.0
SIGN_SECONDS_MAX = 3.0  # how long a new Logon waits while the old connection is tested
RESENT_MAX = 10_000
_LOOK_SECONDS = 0.02


class CommandRejectedError(Exception):
    """The FIX engine could not carry out a session command; the message gives the reason."""


class ControllableSession(Protocol):
    """The interface of a quickfix session that session commands need."""

    book: FixSessionState

    def lookup(self) -> Any:
        """Return quickfix's own session object, which must not be kept."""
        ...

    def is_connected(self) -> bool:
        """Return whether quickfix still holds a connection for the session, logged on or not."""
        ...

    def send_test_request(self, name: str) -> None:
        """Send a TestRequest with this TestReqID."""
        ...


class SessionCommands:
    """Executes the commands and schedule of one FIX session. send_again: sends queued resends."""

    def __init__(
        self, session: ControllableSession, handover: Handover, send_again: Callable[[], None]
    ) -> None:
        self._session = session
        self._book = session.book
        self._handover = handover
        self._send_again = send_again
        self._turn = threading.Lock()
        self._held_off = False
        self._is_released = False
        self._is_shut = False  # closed to an unknown peer until the real client connects
        self._expected_at_logon = 1
        self._joined: datetime | None = None  # an opening that the running session has passed without a reset

    def start(self, *, held_off: bool) -> None:
        """Apply an operator's log-off and start the schedule, before the engine makes any connection."""
        self._held_off = held_off
        if held_off:
            self._session.lookup().logout()
        if self._book.settings.hours is not None:
            self._join_running_session()
            self._keep_hours()
            threading.Thread(
                target=exit_on_error(self._keep_hours_forever), name="hours", daemon=True
            ).start()

    def screen_peer(self, *, is_stranger: bool) -> None:
        """Disable the session for a peer that bypassed the proxy, and re-enable it for the client."""
        live = self._session.lookup()
        if is_stranger and live.isEnabled():
            live.logout()
            self._is_shut = True
        elif not is_stranger and self._is_shut:
            self._is_shut = False
            self._let_in()

    def check_logon(self, raw: bytes) -> None:
        """Restart or correct the numbers for a client's Logon, or mark it for rejection."""
        book, live = self._book, self._session.lookup()
        is_acceptor = book.settings.role == "acceptor"
        now = NextSequenceNumbers(int(live.getExpectedSenderNum()), int(live.getExpectedTargetNum()))
        if is_acceptor and (numbers := book.counting.on_logon(raw, now)) is not None:
            live.setNextSenderMsgSeqNum(numbers.sending)
            live.setNextTargetMsgSeqNum(numbers.receiving)
        expected = 1 if book.counting.restarts else int(live.getExpectedTargetNum())
        verdict, self._expected_at_logon = book.resets.judge_logon(raw, expected), expected
        book.is_logon_rejected = verdict is ResetVerdict.REJECT
        if is_acceptor:
            live.setResetOnLogon(book.counting.restarts or verdict is ResetVerdict.RESTART)
        elif verdict is ResetVerdict.RESTART:
            self._follow_client_reset()  # our own Logon has left under the old numbers

    def check_resend_request(self, raw: bytes) -> None:
        """End the connection if a ResendRequest shows a reset, so that no old message is sent again."""
        verdict = self._book.resets.judge_resend_request(raw, self._book.taken.number())
        if verdict is not ResetVerdict.CONTINUE:
            self._book.gaps.undo_logon()
        if verdict is ResetVerdict.RESTART:
            self._follow_client_reset()
        elif verdict is ResetVerdict.REJECT:
            self._session.lookup().disconnect()
            # The accepted Logon must not count, or a repair to the number that we had named would fail.
            self._session.lookup().setNextTargetMsgSeqNum(self._expected_at_logon)
            self._handover.advance_to(self._book.received, self._expected_at_logon - 1)

    def execute(self, word: str, number: int) -> str:
        """Execute the command `word` and return its result text. Raises CommandRejectedError."""
        commands: dict[str, Callable[[], str]] = {
            RELEASE: self._release,
            FREE: self._free,
            "log-off": self._log_off,
            "log-on": self._log_on,
            "reset": self._reset,
            "resend": lambda: self._resend(number),
            "test": self._test,
        }
        with self._turn:
            return commands[word]()

    def _follow_client_reset(self) -> None:
        """Drop the connection to a client that has reset its numbers, and begin the next one at 1.

        A Logout would use up a number of the client's, and 141=Y would discard what it has queued.
        """
        self._session.lookup().disconnect()
        self._reset_store()

    def _release(self) -> str:
        """Hand the session and its files over to another engine."""
        self._end("the session's settings have changed")
        self._is_released = True
        self._book.on_shutdown()
        return "released"

    def _free(self) -> str:
        """Drop a client's old connection if it is dead: a failed network does not report its end."""
        live = self._session.lookup()
        if live.isLoggedOn():
            if self._answers(SIGN_SECONDS_MAX):
                raise CommandRejectedError("the client's other connection is still alive")
            live.disconnect()
            _until(lambda: not self._session.is_connected(), LOGOUT_SECONDS_MAX)
        return "the client can log on"

    def _log_off(self) -> str:
        was_there = self._session.lookup().isLoggedOn()
        self._held_off = True
        self._end("logged off by the provider")
        return (
            "logged off; the client cannot log on until you allow it"
            if was_there
            else "the client cannot log on until you allow it"
        )

    def _log_on(self) -> str:
        self._held_off = False
        if self._book.opened() is None:
            return "the client can log on when its hours begin"
        self._session.lookup().logon()
        return (
            "the client can log on" if self._book.settings.role == "acceptor" else "connecting to the client"
        )

    def _reset(self) -> str:
        self._confirm()
        self._end("the sequence numbers restart at 1")
        is_announced = self._book.resets.before_operator_reset(
            may_announce=self._book.settings.role == "initiator"
        )
        repeated = self._reset_store()
        if is_announced:  # until the next Logon, 141=Y makes the client reset too
            self._session.lookup().setResetOnLogon(True)
        self._let_in()
        remark = (
            f"; {repeated} messages that the client may not have received will then be resent"
            if repeated
            else ""
        )
        if self._book.resets.state is ResetState.FOLLOWED:
            return f"the node restarts at 1, and asks for the client's messages at the next logon{remark}"
        return f"the sequence numbers of both directions restart at 1 with the next logon{remark}"

    def _resend(self, number: int) -> str:
        found = list_sent_since(self._book.state_dir, self._book.settings.name, number)
        if not found:
            raise CommandRejectedError(
                f"no business message was sent under number {number} or a later one: give a lower number"
            )
        if len(found) > RESENT_MAX:
            text = f"{len(found)} messages were sent since; at most {RESENT_MAX} are sent again at once"
            raise CommandRejectedError(f"{text}: give a later number")
        this_time = secrets.token_hex(4)
        self._book.resends.add([PossibleResend(f"{one.id}.{this_time}", one.raw) for one in found])
        self._send_again()
        when = "" if self._session.lookup().isLoggedOn() else " with the next logon"
        return f"{len(found)} messages are sent again{when}, marked as repeated (97=Y)"

    def _test(self) -> str:
        if not self._session.lookup().isLoggedOn():
            raise CommandRejectedError("the client is not logged on: see its session in `yakujo status`")
        began = time.monotonic()
        if not self._answers(ANSWER_SECONDS_MAX):
            raise CommandRejectedError(
                f"the client has not answered a test request within {ANSWER_SECONDS_MAX:.0f} seconds:"
                " ask it to check its FIX engine"
            )
        return f"the client answered a test request after {(time.monotonic() - began) * 1000:.0f} ms"

    def _answers(self, seconds: float) -> bool:
        """Send a TestRequest and return whether it is answered, which confirms all earlier messages."""
        name = f"TEST-{secrets.token_hex(4)}"
        self._session.send_test_request(name)
        return _until(lambda: self._book.last_answer == name, seconds)

    def _join_running_session(self) -> None:
        """Keep the numbers of a session that release 0.9.0 has run past its opening without a reset."""
        book, opened = self._book, self._book.opened()
        if not book.settings.had_midnight_reset or opened is None or book.last_reset_at() >= opened:
            return
        if book.last_reset_at().date() == current_time().date() or book.last_received_at() >= opened:
            self._joined = opened
            book.resets.await_reset()  # the client's engine may have reset at the opening

    def _keep_hours_forever(self) -> None:
        while not self._is_released:
            time.sleep(HOURS_LOOK_SECONDS)
            with self._turn:
                self._keep_hours()

    def _keep_hours(self) -> None:
        """Enforce the schedule: log out at the end time; reset sequence numbers and enable at the start."""
        opened = self._book.opened()
        if self._is_released:
            return
        if opened is None:
            if self._session.lookup().isEnabled():
                self._confirm()
                self._end("the session's hours are over")
        elif self._book.last_reset_at() < opened != self._joined:
            self._confirm()
            self._end("the sequence numbers restart at 1")
            self._book.resets.before_scheduled_reset(self._book.settings.latency_seconds_max)
            self._reset_store()
            self._let_in()
        elif not self._session.lookup().isEnabled():
            self._let_in()

    def _confirm(self) -> None:
        """Confirm what the client has received, as it cannot request resends after a sequence reset."""
        if self._session.lookup().isLoggedOn():
            self._answers(LOGOUT_SECONDS_MAX)

    def _end(self, reason: str) -> None:
        """Disconnect, block new connections, and wait until all received messages are stored."""
        live, self._is_shut = self._session.lookup(), False
        live.logout(reason)
        _until(lambda: not live.isLoggedOn(), LOGOUT_SECONDS_MAX)
        live.disconnect()
        self._handover.drain_session(self._book.received)

    def _reset_store(self) -> int:
        """Reset the numbers while the client is away; return how many messages will be resent."""
        lost = self._book.list_unconfirmed()
        if lost:
            self._book.resends.add(lost)
        self._session.lookup().reset()
        self._book.gaps.check_epoch()
        return len(lost)

    def _let_in(self) -> None:
        if not self._held_off and self._book.opened() is not None:
            self._session.lookup().logon()


def _until(condition: Callable[[], bool], seconds: float) -> bool:
    end = time.monotonic() + seconds
    while not (holds := condition()) and time.monotonic() < end:
        time.sleep(_LOOK_SECONDS)
    return holds
