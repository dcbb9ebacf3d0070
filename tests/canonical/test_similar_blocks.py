"""Random messages about similar blocks never leave one trade instructed under two ids."""

from itertools import combinations
from random import Random

import pytest
from scenes.trading.amended_trades import AUTOMATIC, Step, answer, cancel, figures, report, state
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.contracts import NEWEST
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.state import Working
from canonical.result import Result
from canonical.rules import Rules
from node.pipeline.history.trade_results import gives_trade_state
from node.pipeline.settlement.records.final_results import awaits_trust_bank, is_agreed

OTHER = {"broker": "manager", "manager": "broker"}
BLOCK_LINKS = {"broker": "broker_block", "manager": "investor_block"}
KINDS = {
    "broker": ["notice", "confirmation", *["notice confirmation"] * 3],
    "manager": ["instruction", *["instruction calculation"] * 2],
}
SPLITS = [["A 200"], ["B 200"], ["A 400"], ["A 200", "B 200"], ["A 400", "B 200"], ["A 200 commission=0"]]
RULES = [Rules(), Rules(), Rules.model_validate(AUTOMATIC)]


class Instructions:
    """Follows the results as a node does: any state that is not agreed cancels a trade's instructions.

    live: the instructed trades. booked: the messages of each trade that was agreed and is not cancelled,
    whose drop copies remain. originals: the message that a replacement goes back to.
    """

    def __init__(self, rules: Rules) -> None:
        self.replica = Replica(contract=NEWEST, rules=rules)
        self.live: set[str] = set()
        self.booked: dict[str, set[str]] = {}
        self.originals: dict[str, str] = {}
        self.amendments = 0

    def apply(self, step: Step) -> tuple:
        """Apply a step, and check that each agreed id still names a trade, and no message is booked twice."""
        messages = [message(one) for one in step.messages]
        first = messages[0]
        self.originals[first.reference] = self.originals.get(first.replaces, first.reference)
        outcomes = self.replica.apply(submission(BROKER if step.party == "broker" else INVESTOR, *messages))
        for one in outcomes:
            if one.kind == "result" and one.status != "CREQ" and gives_trade_state(one):
                self.follow(one)
        # An entry's results apply together: two equal trades exchange their sides in one.
        for ours, theirs in combinations(self.booked.values(), 2):
            assert ours.isdisjoint(theirs), "a message counts in two agreed trades"
        book = Book(Working(self.replica.view), BROKER, INVESTOR)
        for trade in self.booked:
            side = book.get(trade)
            assert book.get_trade_id(side) == trade, "an agreed id is gone"
            assert side.is_locked or trade not in self.live, "a trade is reopened without a result"
        return outcomes

    def follow(self, result: Result) -> None:
        """Follow a result."""
        if is_agreed(result) or (result.trade in self.live and awaits_trust_bank(result)):
            self.amendments += bool(result.agreed) and result.trade in self.live
            sources = (source for one in (result.block, *result.funds) for source in one.sources)
            self.live.add(result.trade)
            self.booked[result.trade] = {self.originals[one.reference] for one in sources}
        else:
            self.live.discard(result.trade)
        if result.status in ("CANC", "CANA"):
            self.booked.pop(result.trade, None)


class Parties:
    """Both parties' random messages. sent: the kinds of the accepted ones, by party and reference."""

    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.splits = self.random.sample(SPLITS, self.random.randint(2, 4))
        self.link_rate = self.random.choice([0, 0.2, 0.5])
        self.sent: dict[str, dict[str, str]] = {party: {} for party in OTHER}
        self.requests: list[tuple[str, str]] = []

    def draw(self, reference: str) -> Step:
        """Draw the next message."""
        random = self.random
        party, roll, accepts = random.choice(list(OTHER)), random.random(), random.random() < 0.85
        if self.requests and random.random() < 0.7:
            party, request = self.requests.pop(0)
            return Step(OTHER[party], [{"change_response": reference, "answers": request, "agreed": accepts}])
        confirmations = [name for name, kinds in self.sent["broker"].items() if "confirmation" in kinds]
        if roll < 0.2 and confirmations:
            about = random.choice(confirmations[-3:])
            return Step("manager", [{"affirmation": reference, "answers": about, "affirmed": accepts}])
        if 0.2 <= roll < 0.65 and self.sent[party]:
            old, kinds = random.choice(list(self.sent[party].items())[-4:])
            if roll < 0.28 or kinds not in KINDS[party]:
                return Step(party, [{"cancellation": reference, "cancels": old}])
            return self.draw_statement(party, kinds, reference, replaces=old)
        return self.draw_statement(party, random.choice(KINDS[party]), reference)

    def draw_statement(self, party: str, kinds: str, reference: str, **more: object) -> Step:
        """Draw a statement's funds and links."""
        random, funds = self.random, self.random.choice(self.splits)
        options = {"client_order": ["O1", "O1", "O2"]}
        cited = random.choice([party, OTHER[party], OTHER[party]])
        options[BLOCK_LINKS[cited]] = list(self.sent[cited])[-3:] or ["M"]
        if party == "broker":
            options["execution"] = ["E1", "E2"]
        links = {kind: random.choice(of) for kind, of in options.items() if random.random() < self.link_rate}
        if kinds == "confirmation":
            funds, more = [random.choice(funds)], more | {"block": False}
        quantity = sum(int(one.split()[1]) for one in funds)
        return state(party, kinds, reference, funds, quantity=str(quantity), links=links, **more)

    def note(self, reference: str, step: Step, outcomes: tuple) -> None:
        """Remember an accepted message, so that later ones can refer to it."""
        kinds = " ".join(next(iter(one)) for one in step.messages)
        if outcomes[0].kind != "receipt":
            return
        if kinds != "change_response" and any(one.status == "CREQ" for one in outcomes[1:]):
            self.requests.append((step.party, reference))
        if self.random.random() < 0.8:  # the withdrawal may yet be rejected
            self.sent[step.party].pop(step.messages[0].get("replaces", step.messages[0].get("cancels")), None)
        if kinds in KINDS[step.party] or self.random.random() < 0.2:
            self.sent[step.party][reference] = kinds


def play(seed: int) -> Instructions:
    parties, instructions = Parties(seed), Instructions(RULES[seed % len(RULES)])
    for reference in (f"R{n}" for n in range(25)):
        step = parties.draw(reference)
        parties.note(reference, step, instructions.apply(step))
    return instructions


@pytest.mark.heavy
def test_an_agreed_id_stays_or_is_cancelled_before_its_messages_count_elsewhere():
    assert sum(play(seed).amendments for seed in range(150)) > 50


LESS = {"funds": ["A 500", "B 400"], "quantity": "900"}
REOPENED = {
    "beside an older allocation": [
        figures("J", links={}),
        report("S", **LESS),
        Step("manager", [{"affirmation": "U", "answers": "S", "affirmed": True}]),
        state("broker", "notice", "S2", replaces="S"),
        answer("manager", "S2"),
        report("S3", replaces="S2"),
        cancel("manager", "J"),
        figures("J2", links={}),
    ],
    "beside an allocation that equals the outdated report": [
        figures("J", links={}),
        report("S"),
        figures("G", links={}),
        state("manager", "instruction", "J2", replaces="J", links={}, **LESS),
        answer("broker", "J2"),
        report("S2", replaces="S", **LESS),
        Step("manager", [{"affirmation": "U", "answers": "S2", "affirmed": True}]),
    ],
}


@pytest.mark.parametrize("name", REOPENED)
def test_a_reopened_trade_is_agreed_again_under_its_id(name: str):
    instructions = Instructions(Rules())
    outcomes = [one for step in REOPENED[name] for one in instructions.apply(step)]
    first, second = (one for one in outcomes if one.kind == "result" and one.agreed)
    assert instructions.live == {first.trade} == {second.trade}


def test_a_new_report_of_a_reopened_trade_is_affirmed_only_once_the_old_one_is_cancelled():
    instructions, affirmation = Instructions(Rules()), {"answers": "S2", "affirmed": True}
    amendment = state("manager", "instruction", "J2", replaces="J", **LESS)
    for step in (figures("J"), report("S"), amendment, answer("broker", "J2"), report("S2", **LESS)):
        instructions.apply(step)
    [rejection] = instructions.apply(Step("manager", [{"affirmation": "U", **affirmation}]))
    assert "a similar trade is reopened" in rejection.problems[0].text
    instructions.apply(cancel("broker", "S"))
    instructions.apply(Step("manager", [{"affirmation": "U2", **affirmation}]))
    [trade] = instructions.live
    assert instructions.booked == {trade: {"J", "S2", "U2"}}


def test_a_new_report_is_not_affirmed_beside_an_equal_replacement():
    instructions = Instructions(Rules())
    amendment = state("manager", "instruction", "J2", replaces="J", **LESS)
    corrections = report("S2", **LESS), report("S3", replaces="S", **LESS)
    for step in (figures("J"), report("S"), amendment, answer("broker", "J2"), *corrections):
        instructions.apply(step)
    for name in ("S3", "S2"):
        instructions.apply(Step("manager", [{"affirmation": f"U{name}", "answers": name, "affirmed": True}]))
    assert len(instructions.live) == 1
    instructions.apply(figures("second block", **LESS))
    assert len(instructions.live) == 2


def test_a_new_report_is_not_affirmed_beside_an_equal_pending_replacement():
    instructions = Instructions(Rules())
    corrections = report("S2", **LESS), report("S3", replaces="S", **LESS)
    affirmation = Step("manager", [{"affirmation": "U", "answers": "S2", "affirmed": True}])
    for step in (figures("J"), report("S"), *corrections, affirmation, answer("manager", "S3")):
        instructions.apply(step)
    assert (len(instructions.live), instructions.amendments) == (1, 1)


def test_cancelling_the_last_fund_cancels_the_block_that_a_node_has_totalled():
    instructions, links = Instructions(Rules()), {"broker_block": "B"}
    for name, fund, quantity in (("K", "A 600", "600"), ("L", "B 400", "1000")):
        single = {"confirmation": name, "block": False, "funds": [fund], "links": links}
        instructions.apply(Step("broker", [{"notice": name, "quantity": quantity, "links": links}, single]))
    rest = {"notice": "KX", "quantity": "400", "links": links}
    instructions.apply(Step("broker", [{"cancellation": "KX", "cancels": "K"}, rest]))
    assert instructions.apply(cancel("broker", "L"))[-1].status == "CANC"
