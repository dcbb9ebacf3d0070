"""A consent has the effect of the same message, for each kind of change and each way to package it.

Two model-written systems state one block. One of them changes it, and the other sends the same change, or
only consents, or does both. The expected record comes from the books, by the arithmetic of `Books`.
YAKUJO_CONVERSATIONS sets how many of the combinations are played.
"""

import os
from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import product
from random import Random

import pytest
from draft_conversation import Conversation, accept, affirm, list_open
from scenes.settlement.release_checks import Agreement
from scenes.tooling.named_rows import table
from scenes.trading.amended_trades import Step, cancel, figures, report, state

from canonical.agreed.record import AgreedTrade
from canonical.message import Kind, Role


@dataclass(frozen=True)
class Books:
    """A block. free: the fund that pays no commission."""

    funds: tuple[tuple[str, int], ...] = (("A", 600), ("B", 400), ("C", 200))
    price: int = 1000
    day: str = "2026-11-25"
    free: str = ""

    def list_lines(self) -> list[tuple[str, int, int, str]]:
        """List fund, quantity, net amount and date. The commission is 0.1 %, and its tax a tenth of that."""
        rates = {fund: 10_000 if fund == self.free else 10_011 for fund, _ in self.funds}
        return [
            (fund, size, size * self.price * rates[fund] // 10_000, self.day) for fund, size in self.funds
        ]


FIRST = Books()
CHANGES = {
    "price": replace(FIRST, price=1100),
    "date": replace(FIRST, day="2026-11-26"),
    "commission": replace(FIRST, free="B"),
    "less": replace(FIRST, funds=(("A", 600), ("B", 300), ("C", 200))),
    "more": replace(FIRST, funds=(("A", 600), ("B", 500), ("C", 200))),
    "split": replace(FIRST, funds=(("A", 500), ("B", 500), ("C", 200))),
    "drop": replace(FIRST, funds=(("A", 600), ("C", 200))),
    "drop_two": replace(FIRST, funds=(("A", 600),)),
    "move": replace(FIRST, funds=(("A", 600), ("C", 200), ("D", 400))),
    "add": replace(FIRST, funds=(("A", 600), ("B", 300), ("C", 200), ("D", 100))),
    "bust": replace(FIRST, funds=()),
}
# The kinds in each message, and whether a message has only one fund.
# A broker's single confirmations may follow a notice, or an execution report, or name their block.
BROKERS = {
    "report": ("notice confirmation", False),
    "singles": ("confirmation", True),
    "noticed": ("confirmation", True),
    "filled": ("confirmation", True),
    "named": ("notice confirmation", True),
}
MANAGERS = {
    "amounts": ("instruction calculation", False),
    "allocation": ("instruction", False),
    "fund_amounts": ("instruction calculation", True),
    "fund_allocations": ("instruction", True),
}
WAYS = ("replace", "rebook")
REPLIES = (*WAYS, "consent", "consent+replace", "consent+rebook")
CONVERSATIONS = int(os.environ.get("YAKUJO_CONVERSATIONS", "150"))


class System:
    """One firm's system. sent: the reference and words of each message in force, by its fund."""

    def __init__(self, party: str, style: str, way: str) -> None:
        self.party, self.way, self.sent, self.count = party, way, {}, 0
        self.kinds, self.is_by_fund = (BROKERS | MANAGERS)[style]
        self.style, self.has_amounts = style, self.kinds != "instruction"

    def follow(self, books: Books) -> list[Step]:
        """Bring the firm's messages in line with some books."""
        groups = {one[0]: [one] for one in books.funds} if self.is_by_fund else {"": books.funds}
        wanted = {key: self._describe(books, funds) for key, funds in groups.items() if funds}
        if books.funds and self.style in ("noticed", "filled"):
            wanted = {"block": self._describe_notice(books)} | wanted
        changed = [key for key in self.sent | wanted if self.sent.get(key, ("", None))[1] != wanted.get(key)]
        if "block" in changed and self.way == "rebook":  # the confirmations end with their block
            changed = list(self.sent | wanted)
        gone = [key for key in changed if key in self.sent and (key not in wanted or self.way == "rebook")]
        steps = [cancel(self.party, self.sent.pop(key)[0]) for key in gone]
        for key in (one for one in changed if one in wanted):
            self.count += 1
            earlier = {"replaces": self.sent[key][0]} if key in self.sent else {}
            self.sent[key] = (f"{self.party[0].upper()}{self.count}", wanted[key])
            kinds = "notice" if key == "block" else self.kinds
            steps.append(state(self.party, kinds, self.sent[key][0], **wanted[key], **earlier))
        return steps

    def _describe_notice(self, books: Books) -> dict:
        links = {"client_order": "O1"} | ({"execution": "E"} if self.style == "filled" else {})
        return self._describe(books, books.funds) | {"funds": [], "links": links}

    def _describe(self, books: Books, funds) -> dict:
        free = books.free if self.has_amounts else ""
        words = {"funds": [f"{fund} {size}" + " commission=0" * (fund == free) for fund, size in funds]}
        words |= {"quantity": str(sum(size for _, size in funds)), "price": str(books.price)}
        if self.party == "broker" and self.is_by_fund:
            named = {"links": {"client_order": "O1", "broker_block": "M"}}
            words |= named if "notice" in self.kinds else {"block": False}
        elif self.is_by_fund:
            words["links"] = {"client_order": "O1", "investor_block": "G"}
        return words | {"settlement_date": books.day}


class Firms(Conversation):
    """A conversation of two systems that have agreed the first books. records: each trade's last one."""

    def __init__(self, broker: System, manager: System, **rules: object) -> None:
        self.broker, self.manager, self.records, self.unaffirmed = broker, manager, {}, []
        super().__init__(**rules)
        self.send(manager, FIRST)
        self.send(broker, FIRST)
        self.affirm_all()
        self.check(FIRST)

    def play(self, *steps: Step, **more: object) -> "Firms":
        """Send each step, and note the agreed records."""
        for step in steps:
            super().play(step, **more)
            self.records |= {one.trade: one.agreed for one in self.last[1:] if one.agreed}
        return self

    def check_release(self, agreements: Iterable[Agreement]) -> None:
        """Leave out a trade without an allocation: this evidence would hold it against the other trade's."""
        super().check_release(one for one in agreements if not self._is_only_affirmed(one.record))

    def _is_only_affirmed(self, record: AgreedTrade) -> bool:
        sources = (one for part in record.parts for one in part.sources if one.author is Role.INVESTOR)
        is_further = record.trade != next(iter(self.records), record.trade)
        return is_further and all(one.kind is Kind.AFFIRMATION for one in sources)

    def send(self, system: System, books: Books) -> list[Step]:
        """Send and return the messages that some books call for."""
        steps = system.follow(books)
        if not self.manager.has_amounts:
            self.unaffirmed += filter(None, (step.messages[-1].get("confirmation") for step in steps))
        self.play(*steps)
        return steps

    def affirm_all(self) -> None:
        """Let a manager that states no amounts affirm the new confirmations."""
        while self.unaffirmed:
            self.play(affirm(self.unaffirmed.pop(0)))

    def consent(self, requests: list[Step]) -> None:
        """Accept each message in the way of its kind."""
        self.unaffirmed = []
        for party, [*_, words], *_ in requests:
            kind, reference = next(iter(words.items()))
            if party == "manager":
                self.play(accept(reference))
            elif kind == "notice":
                self.play(
                    Step(
                        "manager", [{"block_response": f"T{reference}", "answers": reference, "agreed": True}]
                    )
                )
            else:
                self.play(affirm(reference))

    def check(self, books: Books) -> None:
        """Check that exactly some books are agreed, and that nothing is left."""
        self.check_agreed(books)
        assert not self.is_pending
        assert not list_open(self)

    def check_agreed(self, books: Books) -> None:
        """Check that the agreed trades have exactly the lines of some books."""
        parts = [(one.figures, one.terms) for trade in self.live for one in self.records[trade].parts]
        lines = [
            (one.account.code, one.quantity, one.net.amount, str(of.settlement_date)) for one, of in parts
        ]
        assert sorted(lines) == books.list_lines()


def list_cases() -> list[tuple[str, ...]]:
    """List the combinations in which a consent can say all that the message would."""
    found = []
    for case in product(CHANGES, ("broker", "manager"), BROKERS, MANAGERS, WAYS, REPLIES):
        change, leader, broker, manager, way, reply = case
        # Only a confirmation gives the amounts of a changed fund, and only a report says what was executed.
        lacks_amounts = "amounts" not in manager and change not in ("drop", "drop_two", "bust")
        lacks_report = broker == "filled" and change not in ("commission", "split", "move", "add", "bust")
        # Consent to cancel a block is final, and accepting the new allocation confirms no amounts.
        is_new_trade = way == "rebook" and change == "price" and manager == "amounts"
        is_incomplete = lacks_amounts or lacks_report or is_new_trade
        if leader == "broker" or "consent" not in reply or not is_incomplete:
            found.append(case)
    return found


@pytest.mark.heavy
@pytest.mark.parametrize(
    ("change", "leader", "broker", "manager", "way", "reply"), Random(9).sample(list_cases(), CONVERSATIONS)
)
def test_a_consent_and_the_same_message_agree_the_same_record(change, leader, broker, manager, way, reply):
    order, books = 1 if leader == "broker" else -1, CHANGES[change]
    ways = (way, reply.removeprefix("consent+"))[::order]
    firms = Firms(System("broker", broker, ways[0]), System("manager", manager, ways[1]))
    first, second = (firms.broker, firms.manager)[::order]
    requests = firms.send(first, books)
    if reply.startswith("consent"):
        firms.consent(requests)
        firms.check(books)
    if reply != "consent":
        firms.send(second, books)
        firms.affirm_all()
        firms.check(books)


def test_a_further_fund_fills_the_brokers_raised_notice():
    firms = Firms(System("broker", "noticed", "replace"), System("manager", "amounts", "replace"))
    books = replace(FIRST, funds=(*FIRST.funds, ("D", 100)))
    firms.send(firms.broker, books)
    firms.check_agreed(FIRST)
    firms.send(firms.manager, books)
    firms.check(books)


@table(
    "requested, remaining",
    {
        "only a fund is dropped": (replace(FIRST, funds=FIRST.funds[:2]), 2),
        "the price changes too": (replace(FIRST, funds=FIRST.funds[:2], price=1100), 0),
        "the date changes too": (replace(FIRST, funds=FIRST.funds[:2], day="2026-11-26"), 0),
        "another fund takes its shares": (replace(FIRST, funds=(("A", 600), ("B", 600))), 0),
    },
)
def test_a_consent_without_amounts_keeps_no_confirmation_that_is_outdated(requested, remaining):
    firms = Firms(System("broker", "singles", "replace"), System("manager", "allocation", "replace"))
    firms.consent(firms.send(firms.manager, requested))
    firms.check_agreed(replace(FIRST, funds=FIRST.funds[:remaining]))


@table(
    "funds, is_pending",
    {
        "its first account for the new fund": (["A 600 broker_account=1", "D 400 broker_account=1"], False),
        "another for the old fund too": (["A 600 broker_account=2", "D 400 broker_account=1"], True),
        "another amount too": (["A 600 broker_account=1", "D 400 broker_account=1 commission=0"], True),
    },
)
def test_first_settlement_details_for_an_accepted_fund_need_no_second_consent(funds, is_pending):
    talk = Conversation(report("S", ["A 600 broker_account=1", "B 400 broker_account=1"]), figures("J"))
    talk.play(figures("K", ["A 600", "D 400"], replaces="J"), accept("K"), report("T", funds, replaces="S"))
    assert (talk.nets, talk.is_pending) == ([[600_660, 400_440]], is_pending)
    # The next account of that fund is a change, since the counterparty instructs with it.
    later = report("U", ["A 600 broker_account=1", "D 400 broker_account=3"], replaces="T")
    assert is_pending or talk.play(later).is_pending
