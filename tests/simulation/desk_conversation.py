"""One conversation of a broker's and a manager's desk: its events, and the messages that they cause."""

from collections.abc import Iterable, Iterator
from datetime import date
from typing import NamedTuple

from desk_truth import CORRECTIONS, REBOOKINGS, RENAMINGS, SECOND_TRADES, Block, Habits
from position_checker import PositionChecker
from scenes.nodes.network_setup import BROKER, INVESTOR
from simulated_custodians import Instruction
from simulated_desks import Desk, Outgoing

ANSWER_ROUNDS_MAX = 12


class CustodianAnswer(NamedTuple):
    """A custodian's answer to a cancellation. code: CAND or DEND."""

    about: Instruction
    code: str


Step = list[Outgoing | CustodianAnswer]
"""Messages that are sent together. The nodes finish their work before the next step."""


class DeskConversation:
    """A first trade and the events that follow it. log: every message and event, for a person to read."""

    def __init__(self, habits: Habits, day: date) -> None:
        self.habits, self.log = habits, list[str]()
        self.books: dict[int, Block] = {}
        self.checker = PositionChecker(self.books)
        self.broker, self.manager = (
            Desk(one, habits, self.books, f"{day:%Y%m%d}") for one in (BROKER, INVESTOR)
        )
        self.broker.other, self.manager.other = self.manager, self.broker
        self.unanswered: list[Instruction] = []  # cancellations at the custodians
        self._booking, self._block = 0, habits.open_block(day)  # the trade that events are about
        self._is_lagging = False

    def open(self) -> Iterator[Step]:
        """Agree the first trade."""
        self._book(0, self._block)
        yield from self._tell(0, None, self._block, "turn")
        self.checker.has_opened = self.checker.is_complete()

    def play(self) -> Iterator[Step]:
        """Play the events, and let slow custodians answer."""
        for number, event in enumerate(self.habits.events, start=1):
            self.log.append(f"-- {event}")
            self._is_lagging = self.habits.custodian == "lags"
            yield from self._play_event(number, event)
            yield from self._answer()
            for desk in (self.manager, self.broker):
                yield from self._take_turn(desk.repair(), "turn")
        self.log.append("-- the end of the day")
        yield from self._answer(is_last=True)

    def _play_event(self, number: int, event: str) -> Iterator[Step]:
        habits, booking, old = self.habits, self._booking, self._block
        new = old.change(event, habits.tag, number)
        if event in CORRECTIONS:
            self._block = self._book(booking, new)
            yield from self._tell(booking, old, new, habits.answers, is_reallocation=event == "split")
        elif event in SECOND_TRADES:
            yield from self._tell(number, None, self._book(number, new), habits.answers)
        elif event in ("bust", *REBOOKINGS):
            del self.books[booking]
            changes = [(booking, old, None)]
            if event != "bust":
                self._booking, self._block = number, self._book(number, new)
                changes.insert(0 if self.broker.habit == "new-first" else 1, (number, None, new))
            for change in changes:
                yield from self._tell(*change, habits.answers)
        elif event in RENAMINGS:
            desk = self.broker if event == "rename-broker" else self.manager
            yield from self._take_turn(desk.restate(booking, old, "new-only", is_whole=True), habits.answers)
        else:
            for desk in (self.broker, self.manager):
                yield [one._replace(label=f"again {one.label}") for one in desk.sent.values()]

    def _book(self, booking: int, block: Block) -> Block:
        self.books[booking] = block
        self.checker.history.append(block)
        return block

    def _tell(
        self,
        booking: int,
        old: Block | None,
        new: Block | None,
        answers: str,
        *,
        is_reallocation: bool = False,
    ) -> Iterator[Step]:
        """Have both desks send what a new, corrected or busted block calls for."""
        is_manager_first = self.habits.first == "manager" or is_reallocation
        for messages in list_turns(self.broker, booking, old, new, is_manager_first=is_manager_first):
            yield from self._take_turn(messages, answers)

    def _take_turn(self, messages: Iterable[Outgoing], answers: str) -> Iterator[Step]:
        has_sent = False
        for message in messages:
            has_sent = True
            yield [message]
            if self._is_lagging:
                self._is_lagging = False
                yield from filter(None, [self._answer_cancellations()])
            if answers == "message":
                yield from self._answer()
        if has_sent and answers == "turn":
            yield from self._answer()

    def _answer(self, *, is_last: bool = False) -> Iterator[Step]:
        """Let desks and custodians answer, until none has anything to say."""
        answerers = [self.manager.answer, self.broker.answer]
        if is_last or self.habits.custodian not in ("lags", "slow"):
            answerers.append(self._answer_cancellations)
        for _ in range(ANSWER_ROUNDS_MAX):
            has_sent = False
            for answer in answerers:
                if step := list(answer()):
                    has_sent = True
                    yield step
            if not has_sent:
                return
        raise AssertionError(f"the answers never end in conversation {self.habits}")

    def _answer_cancellations(self) -> Step:
        if self.habits.custodian == "ignores":
            return []
        due, self.unanswered = self.unanswered, []
        return [CustodianAnswer(one, "DEND" if self.habits.custodian == "denies" else "CAND") for one in due]


def list_turns(
    broker: Desk, booking: int, old: Block | None, new: Block | None, *, is_manager_first: bool
) -> list[Iterator[Outgoing]]:
    """List the desks' turns for a new, corrected or busted block: the broker's notice, and then the funds."""
    manager = broker.other
    # Once the manager has cancelled its allocation, the broker has no confirmation left to replace.
    begins_anew = bool(old and new) and is_manager_first and manager.habit == "cancel-first"
    begins_anew = begins_anew and manager.would_differ(old, new)
    habit = "cancel-first" if begins_anew and broker.habit == "replace" else ""
    turns = [manager.restate(booking, new), broker.restate(booking, new, habit, is_whole=begins_anew)]
    return [broker.notify(booking, old, new), *(turns if is_manager_first else turns[::-1])]
