"""A client's copies equal the counterparty's statements in force, however a message has ended.

Each conversation has one block, which both firms change up to three times. The custodians' bytes, the work
queues and the copies are judged at one provider, at two, and with a guest. The traffic is model-written.
"""

import re
from collections import Counter, defaultdict
from dataclasses import replace
from random import Random

import matrix_player
import pytest
from copy_book import CopyBook
from matrix_cells import BROKERS, MANAGERS, has_way, states
from matrix_firms import list_pairs
from matrix_styles import CANCEL, NEW, Cell, Talk, correct

from canonical.contracts import NEWEST

COUNT = 24  # of drawn stories
CHANGES = ("price", "quantity", "realloc", "date", "move", "drop")

# A story is two styles, their ways, and its steps. A step changes both firms' books, or lets one firm send:
# all that is due ("broker"), the same in one burst ("broker+"), or only its first cancellations ("broker-").
# The broker may also accept or reject the latest allocation that it has got, or the one before it.
STORIES = [
    "AS J$ rebook rebook: price broker- manager- broker manager",
    "AK J$ rebook rebook: price manager- broker- manager broker",
    "AS rows rebook replace: bust broker manager",
    "AK J$ replace ack: bust broker",
    "AS J$ ack replace: bust manager",
    "AK J$ replace replace: price broker bust broker manager",
    "AS J$ replace replace: drop manager bust manager broker",
    # A file's further corrections join its draft.
    "AS rows replace replace: realloc manager drop manager broker",
    "AK rows replace replace: price manager quantity manager date manager broker",
    "AS rows replace replace: price manager undo manager",
    "AS rows replace replace: price manager realloc manager undo manager",
    "AS rows replace replace: price manager realloc manager bust manager broker",
    "AS rows replace replace: price manager realloc manager accept broker",
    "AS rows replace replace: price manager realloc manager accept-earlier broker",
    "AS rows replace replace: price manager accept realloc manager broker",
    "AS rows replace replace: price manager realloc manager reject-earlier broker",
    "AS rows replace replace: price manager reject undo date manager broker",
    # The setr.029 of each fund follows that of a pending block.
    "setr J$ rebook replace: quantity broker price broker manager",
    # One fund of a counted set is rebooked.
    "setr J$ each replace: move manager broker",
    "setr J$ each replace: move broker manager",
    "setr J$ each replace: quantity manager broker",
    "setr J$ each replace: quantity broker manager",
    "setr J$ each replace: realloc broker manager",
    "setr J$ each replace: price broker manager",
    "setr J$ each replace: move broker manager quantity broker manager",
    "setr J$ each replace: drop broker manager",
    "setr J$ each replace: move broker+ manager",
    "setr J$ each replace: quantity broker+ manager",
    "setr J$ each replace: move broker- manager broker",
    "setr J$ uncounted replace: move manager broker",
    "setr J$ uncounted replace: quantity manager broker",
    "setr J$ uncounted replace: price broker manager",
    "setr J$ new-first replace: move manager broker",
    "setr J$ each replace: quantity broker quantity broker manager",
]
OF_GUESTS = [
    "AS guest rebook ack: bust broker",
    "AK guest rebook ack: price broker",
    "AK guest replace ack: price broker quantity broker",
    "AK guest replace ack: drop broker",
    "setr guest rebook ack: quantity broker price broker",
    "setr guest each ack: quantity broker",
]
OF_OTHER_FORMATS = [
    "AK 514$+517 rebook rebook: price broker- manager- broker manager",
    "AK 514+517 replace rebook+ack: move broker+ manager",
    "AK 514+517 replace rebook+ack: drop broker manager",
    "515-fund J$ rebook replace: price manager broker",
    "515-fund rows rebook replace: price broker manager",
    "AK 514$+517 replace rebook: realloc manager broker price manager broker",
    "AS setr rebook rebook: price broker manager",
    "AS setr ack rebook: bust manager",
    "rows J$ replace replace: price broker realloc broker quantity broker manager",
]


class Story(Talk):
    """A conversation in scripted steps.

    Three further ways correct single funds of a set: "each" keeps their numbers, "uncounted" states none, and
    "new-first" also sends the new funds before the cancellations.
    """

    def __init__(self, text, number):
        styles, _, steps = text.partition(": ")
        broker, manager, b_way, m_way = styles.split()
        super().__init__(Cell(broker, manager, "one", "none", b_way, m_way, "broker"), number)
        first = replace(self.books[1], funds=(("F1", 400), ("F2", 350), ("F3", 250)))
        self.text, self.steps, self.books, self.first_books = text, steps.split(), {1: first}, {1: first}
        self.ever, self.most, self.paused, self.allocations = self.truth(), 99, {}, []

    def phase(self, number):
        """See Talk."""
        if number == 0:
            yield from super().phase(number)
        for step in self.steps if number == 1 else ():
            if (role := step.rstrip("-+")) in ("broker", "manager"):
                desk = getattr(self, role)
                sent = ((desk, one) for one in self._follow(desk, pauses=step.endswith("-")))
                yield from [list(sent)] if step.endswith("+") else ([one] for one in sent)
            elif step.startswith(("accept", "reject")):
                kind, name = "P" if "accept" in step else "P-", self.allocations[-1 - ("earlier" in step)]
                yield [(self.broker, [self.broker.say(kind, 0, NEW, name)])]
            else:
                self._change(step)

    def _follow(self, desk, *, pauses):
        waiting, sent = self.paused.pop(desk, None) or ([], self._restate(desk))
        yield from waiting
        for one in sent:
            if pauses and one[0].action != CANCEL:
                self.paused[desk] = ([one], sent)
                return
            yield one

    def _restate(self, desk):
        if desk.way in ("each", "uncounted", "new-first"):
            sent = list(self._rebook_funds(desk))
            yield from reversed(sent) if desk.way == "new-first" else sent
        else:
            yield from desk.follow()

    def _rebook_funds(self, desk):
        block, kind = self.books[1], desk.kinds[0]
        lines = {fund: line for fund, *line in block.lines()}
        for key, old in list(desk.units.items()):
            if key[2] and (key[2], *lines.get(key[2], ())) not in old.block.lines():
                yield [desk.cancel(key, (1, 1))]
        for key in (one for fund in lines if (one := (1, kind, fund)) not in desk.units):
            count = (list(lines).index(key[2]) + 1, len(lines)) if desk.way == "each" else ()
            desk.units[key] = desk.state(key, block, count, "")
            yield [desk.units[key]]

    def _change(self, change):
        block = self.books[1]
        (order, _, price), (_, size), kept = block.fills[0], block.funds[-1], block.funds[:-1]
        if change in ("move", "drop"):
            free = "F3" if block.funds[-1][0] == "F4" else "F4"
            funds = (*kept, (free, size)) if change == "move" else kept
            block = replace(block, funds=funds, fills=((order, sum(dict(funds).values()), price),))
        else:
            block = self.first_books[1] if change == "undo" else correct(block, change)
        self.books, self.corrections = {1: block} if block else {}, self.corrections + 1
        self.ever |= self.truth()
        self.log.append(f"-- {change}")


class CopyPlayer(matrix_player.Player):
    """Also keeps each client's book of copies."""

    def __init__(self, network, talks):
        super().__init__(network, talks)
        self.copies = defaultdict(CopyBook)

    async def _send(self, desk, said):
        if said[0].kind == "P-":
            self.copies[desk.talk.tag, desk.firm].reject(("J", said[0].earlier))
        await super()._send(desk, said)

    async def _receive(self, delivery):
        text = delivery.raw.decode("utf-8", "replace").replace("\x01", "|")
        if delivery.kind == "copy" and (talk := self._find_talk(text)):
            book = self.copies[talk.tag, delivery.client]
            book.take(text)
            talk.allocations += re.findall(r"\|70=([^|]+)", text) if "|35=J|" in text else []
            talk.log.append(f"    {delivery.client} holds {[name for _, name in book.held]}")
        await super()._receive(delivery)

    async def judge(self):
        """List each conversation's faults, and its log if it has any."""
        found = []
        for talk, outcome in zip(self.talks.values(), await super().judge(), strict=True):
            faults = [outcome.verdict, *outcome.items] if outcome.verdict != "holds" else []
            faults += [*outcome.rejections, *self._judge_copies(talk)]
            found += ["\n".join((talk.text, *faults, *outcome.log))] if faults else []
        return found

    def _judge_copies(self, talk):
        true = Counter((*fund, one.price, one.settles) for one in talk.books.values() for fund in one.funds)
        for desk, other in ((talk.broker, talk.manager), (talk.manager, talk.broker)):
            book = self.copies.get((talk.tag, desk.firm))
            if book is None:
                # These clients get no copies, or their counterparty states nothing.
                assert desk.firm in ("guest", "isob", "rowb") or not states(("", *other.kinds)), talk.text
                continue
            yield from (f"{desk.firm}: {one}" for one in book.faults)
            if book.count_lines() != true or (book.held and not true):
                yield f"{desk.firm} holds {book.held}"


def draw_story(seed, brokers, managers):
    """Draw styles and steps. Each firm catches up in the end, and may lag or pause before."""
    chance = Random(seed)
    styles = [chance.choice(brokers), chance.choice(managers)]
    ways = [
        chance.choice([way for way in ("replace", "rebook") if has_way(kinds[name], way)])
        for kinds, name in zip((BROKERS, MANAGERS), styles, strict=True)
    ]
    changes, steps = chance.sample(CHANGES, chance.randint(1, 3)), []
    if chance.random() < 0.3:
        changes[-1] = "bust"
    for change in changes:
        firms = chance.sample(("broker", "manager"), chance.randint(1, 2))
        steps += [change, *(f"{one}-" for one in firms if chance.random() < 0.4), *firms]
    return f"{' '.join((*styles, *ways))}: {' '.join((*steps, 'broker', 'manager'))}"


def play(texts, folder, providers, version=NEWEST):
    talks = [Story(text, number) for number, text in enumerate(texts, 1)]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("matrix_setup.FUNDS", ("F1", "F2", "F3", "F4"))
        matrix_player._save_network(
            folder / "saved", list_pairs(one.cell for one in talks), providers, version
        )
    return matrix_player.play_wave(folder / "saved", talks, CopyPlayer)


def check(texts, folder, providers, version=NEWEST):
    faults = play(texts, folder, providers, version)
    assert not faults, "\n\n".join(faults)


@pytest.mark.scene
@pytest.mark.timeout(900)
def test_stories_and_drawn_changes_in_every_format(tmp_path):
    styles = (["AK", "AS", "MT515", "515-fund", "setr", "rows"], ["J$", "J+AU", "rows", "514$+517", "setr"])
    check([*STORIES, *OF_OTHER_FORMATS, *(draw_story(seed, *styles) for seed in range(COUNT))], tmp_path, 1)


@pytest.mark.scene
@pytest.mark.timeout(900)
def test_stories_at_two_providers_before_the_vote(tmp_path):
    check(STORIES, tmp_path, 2, "matching/8")


@pytest.mark.scene
@pytest.mark.timeout(900)
def test_stories_with_a_guest(tmp_path):
    check(OF_GUESTS, tmp_path, 1)


@pytest.mark.scene
@pytest.mark.timeout(900)
@pytest.mark.usefixtures("earlier_intake")
def test_a_matching_without_drafts_takes_one_correction_of_a_file_at_a_time(tmp_path):
    [faults] = play(["AS rows replace replace: price manager realloc manager"], tmp_path, 1, "matching/7")
    assert "Your earlier correction of this trade awaits the counterparty's consent" in faults
