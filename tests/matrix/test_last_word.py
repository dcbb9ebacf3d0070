"""One firm alone cancels, corrects or busts, at a random point of a conversation in the matrix's styles.

Whatever the custodians then have fits that firm's last message, or its Today names the trade. The firm's
affirmations and acceptances come from another desk, which knows only the first figures and answers late.
"""

import os
from collections import Counter
from copy import copy
from random import Random

import pytest
from matrix_books import add_up, correct
from matrix_cells import AFFIRMATIONS, AXES, BROKERS, MANAGERS, can_replace, has_amounts
from matrix_firms import list_pairs
from matrix_player import Player, _save_network, play_wave
from matrix_setup import WAVE
from matrix_styles import Cell, Talk, cut_like, is_possible, states

from adapters.clock import current_time
from canonical.contracts import NEWEST
from node.web.api.work_queue import WorkQueueReader

CONVERSATIONS = int(os.environ.get("YAKUJO_CONVERSATIONS", "60"))


class OneSidedTalk(Talk):
    """A conversation in which only the desk `changer` corrects its books."""

    def __init__(self, seed):
        self.random, self.answers = Random(seed), []
        cell, role, self.is_report_only = choose_case(self.random)
        super().__init__(cell, seed % WAVE + 1)
        self.changer, self.name = getattr(self, role), f"{seed}: {role} in {cell}"
        self.own = self.changer.talk = copy(self)
        for desk in (self.broker, self.manager):
            self.delay_answers(desk)

    def delay_answers(self, desk):
        """Let a desk answer by the first books, whenever its turn comes."""
        other_desk = copy(desk)
        other_desk.talk = self

        def hear(heard):
            self.answers += ((desk, one) for one in other_desk.hear(heard))
            return []

        desk.hear = hear

    def change(self):
        """Yield the changer's transmissions: its trade, and then its change."""
        yield from self.changer.follow()
        # It lets some turns pass, so that the change also comes after the instructions.
        yield from [()] * self.random.choice((0, 0, 2, 5, 30))
        books = self.books | {1: correct(self.books[1], self.cell.change)}
        self.own.books = {number: block for number, block in books.items() if block}
        self.log.append("-- the change")
        yield from ([one] for one in self.changer.report()) if self.is_report_only else self.changer.follow()

    def phase(self, number):
        """Yield both firms' transmissions and answers in a random order."""
        other = self.manager if self.changer is self.broker else self.broker
        turns = [] if number else [(self.changer, self.change()), (other, other.follow())]
        is_crossing = self.random.random() < 0.5  # no answer comes before the change begins
        while turns or self.answers:
            may_answer = bool(self.answers) and not (is_crossing and self.own.books is self.books)
            turn = self.random.choice(turns + [None] * may_answer)
            if turn is None:
                yield [self.answers.pop(0)]
            elif (sent := next(turn[1], None)) is None:
                turns.remove(turn)
            elif sent:
                yield [(turn[0], sent)]


def choose_case(random):
    """Choose a cell, the firm that changes, and whether a broker changes only its execution reports."""
    while True:
        names = random.choice(list(BROKERS)), random.choice([one for one in MANAGERS if one != "guest"])
        styles = {"broker": BROKERS[names[0]], "manager": MANAGERS[names[1]]}
        role, shape = random.choice(list(styles)), random.choice(AXES["shape"])
        change, own = random.choice((*AXES["change"][1:], "bust")), styles[role]
        plain = Cell(*names, shape, "none", "replace", "replace" if states(styles["manager"]) else "ack")
        is_report_only = "8" in own and (not has_amounts(own) or random.random() < 0.5)
        is_unsaid = is_report_only and change in ("commission", "realloc")
        # An affirmation may accept other charges.
        is_unsaid |= change == "commission" and not (has_amounts(own) and AFFIRMATIONS.isdisjoint(own))
        # Without an affirmation or a report, nearly every change is an ordinary request.
        is_dull = AFFIRMATIONS.isdisjoint(styles["manager"]) and not is_report_only and random.random() < 0.8
        if is_possible(plain) and states(own) and not is_unsaid and not is_dull:
            way = random.choice(("replace", "rebook")) if can_replace(own) else "rebook"
            return Cell(*names, shape, change, way, way, "mixed"), role, is_report_only


class OneSidedPlayer(Player):
    """Judges on the same evening."""

    async def judge(self):
        """Return the verdict and log of each conversation."""
        [node] = self.network.providers
        trades = dict(node.watching.execute("SELECT reference, trade FROM instruction"))
        with node.open_view() as view:  # a pending request is among the trades that wait for others
            queues = {
                code: WorkQueueReader(firm.lei).read(view, node.index, current_time(), 600, with_waiting=True)
                for code, firm in self.network.firms.items()
            }
        return [(self.judge_talk(one, trades, queues[one.changer.firm]), one) for one in self.talks.values()]

    def judge_talk(self, talk, trades, today):
        """Compare the live lines with the changer's books. trades: by instruction."""
        named = {one.trade.id: one for one in (*today.waiting, *today.items) if one.trade}
        verdict, truth = "fits", talk.own.truth()
        for desk in (talk.broker, talk.manager):
            live = self.live[talk.tag, desk.firm]
            lines = Counter(live.values())
            if lines <= cut_like(lines, add_up(truth)):
                continue
            for line in lines - cut_like(lines, truth):
                if any(trades[reference] in named for reference in live if live[reference] == line):
                    verdict = "named"
                elif any(one.cause == "rejected" and talk.tag in (one.message or "") for one in today.items):
                    verdict = "rejected"
                else:
                    return "SILENT"
        is_held = any(one.conflict and self._find_talk(one.trade.security.en) is talk for one in today.items)
        return "held" if verdict == "fits" and is_held else verdict


@pytest.mark.scene
@pytest.mark.timeout(3600)
def test_what_is_live_fits_the_last_message_or_is_named(tmp_path):
    talks = [OneSidedTalk(seed) for seed in range(CONVERSATIONS)]
    _save_network(saved := tmp_path / "saved", list_pairs(one.cell for one in talks), 1, NEWEST)
    waves = (talks[first : first + WAVE] for first in range(0, len(talks), WAVE))
    outcomes = [one for wave in waves for one in play_wave(saved, wave, OneSidedPlayer)]
    print(verdicts := Counter(verdict for verdict, _ in outcomes))
    silent = ["\n".join((talk.name, *talk.log)) for verdict, talk in outcomes if verdict == "SILENT"]
    assert not silent, "\n\n".join(silent)
    assert verdicts.keys() >= {"fits", "held", "named"}
