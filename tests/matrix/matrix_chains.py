"""Seeded chains of changes between two FIX desks, played against the matching alone. Model-written.

A chain has two or three blocks of one security, side and day, for overlapping funds. One firm books each
change first, and the other follows later, perhaps after further changes. Each firm states only what its own
books have, and answers a message only once its books have caught up with the sender's. In the end both books
are equal.

Seeds in every second thousand are aimed at the weakest case: no order tells the blocks apart, the firms
rebook, and all events cross.
"""

import re
from collections import Counter
from dataclasses import dataclass, replace
from datetime import UTC, datetime, time, timedelta
from decimal import Decimal
from random import Random
from typing import NamedTuple

from matrix_books import DAY, Block, add_up, isin
from matrix_canonical import Translator, build
from matrix_cells import BROKERS, MANAGERS, has_amounts, has_way, states
from matrix_conversation import DEADLINE, Step, _list_heard, _load_rules
from matrix_desk import CANCEL, Desk, differs
from matrix_invariants import _format_step, read_lines
from scenes.trading.trades import BROKER, Replica, submission

from canonical.contracts import NEWEST

FUNDS = ("F1", "F2", "F3", "F4")
# The weights are guesses, and no market's.
MIX = {
    "brokers": {"AK": 3, "8+P+AK": 2, "AS": 3, "8+P": 0.5},
    "managers": {"J$": 3, "J+AU": 3, "J": 1, "AU": 0.5},
    "ways": {"replace": 3, "rebook": 3, "replace+ack": 1.5, "rebook+ack": 1.5, "ack": 1},
    # Each block has an order number of its own; all are slices of one order; nobody states an order.
    "orders": {"own": 4, "shared": 3, "none": 3},
    "changes": {"price": 3, "commission": 2, "quantity": 2, "realloc": 2, "date": 1, "bust": 3}
    | {"drop": 1, "move": 1.5, "add": 0.5},
}
AIMED = MIX | {
    "orders": {"shared": 1, "none": 1},
    "ways": {"replace": 1, "rebook": 3, "ack": 0.2},
    "changes": {"price": 2, "quantity": 1, "realloc": 1, "bust": 3},
}
CROSSING, LATE_BLOCK, PAUSED, READS_FIRST, VOTED = 0.5, 0.5, 0.4, 0.8, 0.5  # chances


@dataclass(frozen=True)
class Lot(Block):
    """A block that may have no order number."""

    @property
    def orders(self):
        """See Block."""
        return tuple(order for order, *_ in self.fills if order)


class Event(NamedTuple):
    """A block is new, or changes. crosses: it may come while the firms still work on earlier events."""

    kind: str
    number: int
    block: Lot | None
    leader: str
    crosses: bool


class OwnView:
    """One firm's view of a chain. seen: how many events of each block it has booked."""

    def __init__(self, chain):
        self.chain, self.books, self.seen, self.corrections = chain, {}, Counter(), 0

    def __getattr__(self, name):
        return getattr(self.chain, name)


class ChainDesk(Desk):
    """A desk that books each block's events in its own time. paused: the rest of a rebooking, by block."""

    def __init__(self, chain, role, style, way):
        super().__init__(OwnView(chain), role, style, way)
        self.inbox, self.paused = [], {}

    def book(self, number):
        """Catch up with a block's events. Return the messages; lazy, to cite what arrives meanwhile."""
        own, is_new = self.talk, not self.talk.seen[number]
        own.seen[number], own.corrections = len(own.history[number]), own.corrections + (not is_new)
        own.books.pop(number, None)
        if block := own.history[number][-1]:
            own.books[number] = block
        return self._restate(number, block) if is_new or self.way != "ack" else iter(())

    def _restate(self, number, block):
        yield from list(self.report()) if "8" in self.kinds else ()
        for said in self.restate_block(number, block):
            self.stated_after = self.talk.corrections
            yield said

    def note(self, heard, sender):
        """Put a message into the inbox, with the number of events that its sender has booked of its block."""
        number = read_block_number(heard.ref)
        numbers = [number] if number else list(sender.talk.seen)
        self.inbox.append((heard, {one: sender.talk.seen[one] for one in numbers}, sender))

    def list_readable(self):
        """List the received messages with which the books have caught up."""
        return [one for one in self.inbox if all(self.talk.seen[n] >= seen for n, seen in one[1].items())]

    def read(self):
        """Answer what the books have. A request for figures that are outdated by now is left alone."""
        answers = []
        for heard, stamp, sender in self.list_readable():
            self.inbox.remove((heard, stamp, sender))
            is_outdated = any(self.talk.seen[number] > seen for number, seen in stamp.items())
            if asked := sender.said.get(heard.ref):
                block = asked.block and self.talk.books.get(asked.block.number)
                is_outdated = asked.action != CANCEL and (block is None or differs(asked, block))
            if heard.lines or heard.action == CANCEL or not is_outdated:
                answers += self.hear(heard)
        return answers

    def is_true(self, heard):
        """See Desk."""
        terms = (round(heard.price, 4), heard.settles) if heard.price else None
        blocks = [one for one in self.talk.books.values() if terms in (None, (one.price, one.settles))]
        lines = [line for block in blocks for line in block.lines()]
        true = {(fund, quantity, net) for fund, quantity, amount, _ in lines for net in (amount, None)}
        return heard.action == CANCEL or set(heard.lines) <= true


class Chain:
    """The conversation of one seed. history: each block's versions so far; None after a bust."""

    is_bond = is_corrected = False

    def __init__(self, seed):
        self.seed, self.tag, self.isin, self.log, self.history = seed, "C", isin(1), [], {}
        self.chance = Random(f"changes/{seed}")
        self.count, self.is_sale, self.is_aimed = seed % 3 + 1, self.chance.random() < 0.4, seed // 1000 % 2
        self.mix = AIMED if self.is_aimed else MIX
        self._choose_styles()
        self.events, self.books = [], {}
        self._draw_events()
        self.first_books = {one.number: one.block for one in self.events if one.kind == "new"}

    def __str__(self):
        changes = ",".join(f"{one.kind}{one.number}" for one in self.events[self.began_with :])
        return f"{self.seed} {self.cell} {changes}"

    def _pick(self, axis, fits=lambda _: True):
        weights = {name: weight for name, weight in self.mix[axis].items() if fits(name)}
        return self.chance.choices(list(weights), list(weights.values()))[0]

    def _choose_styles(self):
        manager = self._pick("managers", lambda one: states(MANAGERS[one]) or not self.is_aimed)
        own = MANAGERS[manager]

        def fits(name):
            has_figures = has_amounts(BROKERS[name]) or has_amounts(own) or own[0] == "calcm"
            return has_figures and not (self.is_aimed and "8" in BROKERS[name])

        style = BROKERS[broker := self._pick("brokers", fits)]
        brokers_way = self._pick("ways", lambda one: one != "ack" and has_way(style, one))
        may_consent = has_amounts(style) and own[0] != "calcm"
        way = self._pick("ways", lambda one: has_way(own, one) and (one != "ack" or may_consent))
        # A manager that only affirms is asked about each further block without an order number of its own.
        self.orders = self._pick("orders") if states(own) and "8" not in style else "own"
        self.broker = ChainDesk(self, "broker", style, brokers_way)
        self.manager = ChainDesk(self, "manager", own, way)
        self.cell = f"{broker}:{brokers_way} {manager}:{way} {self.orders}"

    def _draw_events(self):
        chance, books = self.chance, self.books
        prices, sizes = chance.sample(range(1005, 1095, 15), 3), chance.sample(range(200, 2000, 100), 9)
        total, is_late = chance.randint(2, 3), chance.random() < LATE_BLOCK or self.is_aimed
        for number in range(1, total + 1 - is_late):
            self._add_block(number, prices, sizes)
        self.began_with, late_at = len(self.events), chance.randrange(self.count)
        for turn in range(self.count):
            number = chance.choice([one for one in books if books[one]])
            has_more = sum(map(bool, books.values())) > 1 or (is_late and turn == late_at)
            kind = self._pick_change(books[number], may_bust=has_more or turn == self.count - 1)
            block = change_block(chance, books[number], kind)
            self._add_event(kind, number, block, crosses=chance.random() < CROSSING or self.is_aimed)
            if is_late and turn == late_at:
                self._add_block(total, prices, sizes)

    def _add_block(self, number, prices, sizes):
        names = sorted(("F1", *self.chance.sample(FUNDS[1:], self.chance.randint(1, 2))))
        funds = tuple((one, sizes.pop()) for one in names)
        order = {"own": f"O{number}", "shared": "O1", "none": ""}[self.orders]
        fill = (order, sum(dict(funds).values()), Decimal(prices.pop()) / 100)
        self._add_event("new", number, Lot(number, (fill,), funds, is_sale=self.is_sale), crosses=True)

    def _add_event(self, kind, number, block, *, crosses):
        may_lead = bool(states(("", *self.manager.kinds))) and self.manager.way != "ack"
        is_reported = "8" in self.broker.kinds and kind in ("new", "price", "bust")
        leader = "broker" if is_reported else self.chance.choice(["broker", *["manager"] * may_lead])
        self.events.append(Event(kind, number, block, leader, crosses))
        self.books[number] = block

    def _pick_change(self, block, *, may_bust):
        # The funds are the manager's to choose, so one that allocates does not only consent to others.
        may_allocate = self.manager.way != "ack" or not states(("", *self.manager.kinds))
        limits = {
            "commission": self.manager.firm != "calcm",
            "realloc": may_allocate and len(block.funds) > 1,
            "drop": may_allocate and len(block.funds) > 1,
            "move": may_allocate,
            "add": may_allocate and len(block.funds) < 3,
            "date": block.settles.day < 11,
            "bust": may_bust,
        }
        return self._pick("changes", lambda one: limits.get(one, True))

    def list_booked(self):
        """Count the lines of the events so far."""
        return Counter(line for one in self.history.values() if one[-1] for line in one[-1].lines())

    def iter_transmissions(self, phase):
        """Yield each desk with what it sends. Phase 0 has the first blocks, and phase 1 the rest."""
        events = [self.events[: self.began_with], self.events[self.began_with :]][phase]
        desks, self.is_corrected = (self.broker, self.manager), bool(phase)
        while True:
            work = [(self._go_on, desk, one) for desk in desks for one in desk.paused]
            work += [
                (self._follow, desk, one)
                for desk in desks
                for one, versions in self.history.items()
                if desk.talk.seen[one] < len(versions) and one not in desk.paused
            ]
            work += [(self._read, desk, None) for desk in desks if desk.list_readable()] * 2
            if events and (events[0].crosses or not work):
                leader = getattr(self, events[0].leader)
                work += [(self._lead, leader, events)] * 2 * (events[0].number not in leader.paused)
            if not work:
                return
            action, desk, value = self.chance.choice(work)
            yield from [(desk, one) for one in action(desk, value)]

    def _lead(self, desk, events):
        event = events.pop(0)
        self.history.setdefault(event.number, []).append(event.block)
        self.log.append(f"-- the {desk.role} books: {event.kind} of block {event.number}")
        return self._follow(desk, event.number)

    def _follow(self, desk, number):
        """Send a block's messages at once, or pause between the cancellations and what follows them."""
        messages, said = desk.book(number), []
        answers = desk.read() if self.chance.random() < READS_FIRST else []
        pauses = self.chance.random() < PAUSED
        for one in messages:
            if pauses and said and said[-1].action == CANCEL != one.action and one.kind != "8":
                desk.paused[number] = (one, messages)
                break
            said.append(one)
        return answers + [[one] for one in said]

    def _go_on(self, desk, number):
        first, others = desk.paused.pop(number)
        return [[one] for one in (first, *others)]

    def _read(self, desk, _):
        return desk.read()


def change_block(chance, block, kind):
    """Return the changed block, or None after a bust. Quantities never rise above the order's."""
    (order, _, price), funds = block.fills[0], dict(block.funds)
    first, second = chance.sample(sorted(funds), 2) if len(funds) > 1 else (*funds, None)
    other, part = chance.choice([one for one in FUNDS if one not in funds] or [None]), funds[first] // 40 * 10
    match kind:
        case "bust":
            return None
        case "commission":
            return replace(block, cents=block.cents + Decimal("0.01"))
        case "date":
            return replace(block, settles=block.settles + timedelta(1))
        case "price":
            price += Decimal("0.01") * chance.randint(1, 4)
        case "drop" | "move":
            quantity = funds.pop(first)
            funds |= {other: quantity} if kind == "move" else {}
        case _:
            funds[first] -= part
            if taker := {"realloc": second, "add": other}.get(kind):
                funds[taker] = funds.get(taker, 0) + part
    return replace(block, fills=((order, sum(funds.values()), price),), funds=tuple(sorted(funds.items())))


def read_block_number(reference):
    """Return the number of the block that a desk's message is about; None if it names none."""
    found = re.match(r"C[BM]([1-9])", reference)
    return found and int(found[1])


class ChainPlayer:
    """Plays a chain, and compares the agreed records with the books.

    extra, lacking: the lines that are agreed and not booked, and the reverse. is_open: a deadline would
    report a trade. is_rejected: a statement or cancellation was. is_given_up: a firm has consented to cancel
    a trade that it still books. voted: the version that follows while a change is pending.
    """

    def __init__(self, seed, contract=NEWEST, voted=None):
        self.chain = chain = Chain(seed)
        rules = _load_rules(chain.broker.firm, chain.manager.firm, is_tolerant=False)
        self.replica = Replica(contract=contract, rules=rules, time=datetime.combine(DAY, time(21), UTC))
        self.intakes = {role: Translator(role, contract) for role in ("broker", "manager")}
        self.records, self.names = {}, {}
        self.is_rejected = self.is_given_up = False
        vote = Random(seed)
        for phase in (0, 1):
            for desk, said in chain.iter_transmissions(phase):
                for sent in self.intakes[desk.role].translate(said, desk.talk.books):
                    if self._submit(desk, sent).is_request and voted and vote.random() < VOTED:
                        self.replica.contract = voted
        live = Counter(line for lines in self.records.values() for line in lines)
        booked = chain.list_booked()
        if add_up(live) == add_up(booked):  # one part for several blocks of a fund moves the same money
            live = booked
        self.extra, self.lacking = live - booked, booked - live
        late = replace(self.replica, time=datetime.combine(DAY, DEADLINE, UTC))
        reminder = build("reminder", "reminder", trade_date=DAY, deadline=DEADLINE)
        self.is_open = bool(late.decide(submission(BROKER, reminder)).outcomes)

    def __str__(self):
        return "\n    ".join((str(self.chain), *self.chain.log))

    @property
    def holds(self):
        """Whether the books are agreed, and nobody has anything left to do."""
        return not (self.extra or self.lacking or self.is_open or self.is_rejected)

    def _submit(self, desk, sent):
        chain, step = self.chain, Step(sent, self.replica.apply(sent.submission))
        for one in step.results:
            self.names.setdefault(one.trade, f"T{len(self.names) + 1}")
            if one.agreed or one.status not in ("MAGR", "CREQ"):
                lines = read_lines(one.agreed) if one.agreed else ()
                self.records[one.trade] = [(*line[:2], line.net, line.settles) for line in lines]
            if one.status == "CANA" and not one.joined and sent.answers:
                has_own_figures = bool(desk.units or desk.fills)
                self.is_given_up |= has_own_figures and read_block_number(sent.answers) in desk.talk.books
        chain.log += _format_step(step, self.names)
        if step.is_rejected:
            self.is_rejected |= not sent.answers
            self.intakes[desk.role].note_rejection(sent)
        elif not sent.answers:
            terms = {"price": sent.lines[0].price, "settles": sent.lines[0].settles} if sent.lines else {}
            for heard in _list_heard(step):
                (chain.manager if desk is chain.broker else chain.broker).note(heard._replace(**terms), desk)
        return step
