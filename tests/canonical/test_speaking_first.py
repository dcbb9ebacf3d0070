"""From matching/4 on, a side sees the counterparty's amounts only after it has sent its own."""

import random
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

import pytest
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.answer import answers
from canonical.contracts import NEWEST
from canonical.contracts.matching.v1.lines import account_of, lines_of
from canonical.contracts.matching.v1.records import Half, lines_key
from canonical.contracts.matching.v4.records import unheard
from canonical.encoding import canonical_bytes
from canonical.message import Confirmation, InvestorCalculation, Kind, Message, Role, whole_reference
from canonical.result import AnyOutcome, Receipt, Rejection, Result
from canonical.rules import Rules
from canonical.submission import Submission
from canonical.withheld_amounts import Copied, copies

SENDERS = {Role.BROKER: BROKER, Role.INVESTOR: INVESTOR}
ORDER = {"links": {"client_order": "O1"}}
FUNDS = ["F1 20000 net=57000001", "F2 10000 net=28000001"]


def rules(**agreeing: Any) -> Rules:
    return Rules.model_validate({"agreeing": {"own_figures_first": True, **agreeing}})


@dataclass
class Market:
    """A contract, with the answers and copies that a node would send to both sides."""

    rules: Rules = field(default_factory=rules)
    contract: str = NEWEST
    told: dict[Role, list[str]] = field(default_factory=lambda: defaultdict(list))
    copied: dict[Role, list[Message]] = field(default_factory=lambda: defaultdict(list))

    def __post_init__(self) -> None:
        self.replica = Replica(stored=True, contract=self.contract, rules=self.rules)
        self.said: dict[str, Submission] = {}

    def say(self, role: Role, *words: dict[str, Any]) -> tuple[AnyOutcome, ...]:
        """One side says something at once; what the contract makes of it."""
        one = submission(SENDERS[role], *map(message, words))
        decision = self.replica.decide(one)
        found = self._copies(one) if isinstance(decision.outcomes[0], Receipt) else []
        self.said[one.source] = one
        outcomes = self.replica.apply(one)
        for copy in found:
            self.copied[copy.to] += copy.messages
        for outcome in outcomes:
            for side in Role:
                self.told[side] += [each.model_dump_json() for each in answers(outcome, side)]
        return outcomes

    def _copies(self, one: Submission) -> list[Copied]:
        if any(isinstance(o, Result) and o.change is not None for o in self.replica.decide(one).outcomes):
            return [Copied(_other(one), one.messages, one.source)]
        return list(
            copies(self.replica.view, self.replica.decide(one), one, lambda raw: self.said[raw].messages)
        )


def _other(one: Submission) -> Role:
    return Role.INVESTOR if one.sender == BROKER else Role.BROKER


def names(messages: list[Message]) -> list[str]:
    return [f"{one.kind} {one.reference}" for one in messages]


def test_the_money_comes_once_the_side_has_stated_its_own():
    """The block is copied at once, the confirmation unchanged and once, whichever side sends first."""
    market = Market()
    market.say(Role.BROKER, {"notice": "B1", **ORDER}, {"confirmation": "B1", "funds": FUNDS, **ORDER})
    assert names(market.copied[Role.INVESTOR]) == ["execution_notice B1"]
    market.say(Role.INVESTOR, {"instruction": "A1", "funds": ["F1 20000", "F2 10000"], **ORDER})
    assert len(market.copied[Role.INVESTOR]) == 1, "who has only split the block has stated no money"
    market.say(Role.INVESTOR, {"calculation": "A2", "funds": FUNDS, **ORDER})
    assert names(market.copied[Role.INVESTOR]) == ["execution_notice B1", "confirmation B1"]
    assert names(market.copied[Role.BROKER]) == ["allocation_instruction A1", "investor_calculation A2"]


def test_a_lone_confirmation_discloses_its_block_and_a_calculation_its_split():
    market = Market()
    market.say(Role.BROKER, {"confirmation": "B1", "funds": FUNDS, **ORDER})
    [told] = market.copied[Role.INVESTOR]
    assert (told.kind, str(told.block.quantity)) == ("execution_notice", "30000")
    market = Market()
    market.say(Role.INVESTOR, {"calculation": "A1", "funds": FUNDS, **ORDER})
    [told] = market.copied[Role.BROKER]
    assert [str(part.quantity) for part in told.allocations] == ["20000", "10000"]


def test_a_side_gets_the_figures_of_the_funds_that_it_has_stated():
    """Each fund once, by the name of its part."""
    market = Market()
    market.say(Role.BROKER, {"notice": "B1", **ORDER}, {"confirmation": "B1", "funds": FUNDS, **ORDER})
    market.say(Role.INVESTOR, {"calculation": "A1", "funds": FUNDS[:1], "block": False, **ORDER})
    market.say(Role.INVESTOR, {"calculation": "A2", "funds": FUNDS[1:], "block": False, **ORDER})
    heard = names(market.copied[Role.INVESTOR])
    assert heard == ["execution_notice B1", "confirmation B1/1", "confirmation B1/2"]


def test_a_correction_is_copied_at_once():
    """Both sides have sent figures. The replacement of a message that was never copied is copied as new."""
    market = Market()
    market.say(Role.BROKER, {"confirmation": "B1", "funds": FUNDS, **ORDER})
    market.say(Role.BROKER, {"confirmation": "B2", "replaces": "B1", "funds": FUNDS, **ORDER})
    market.say(Role.INVESTOR, {"calculation": "A1", "funds": ["F1 20000", "F2 10000"], **ORDER})
    heard = market.copied[Role.INVESTOR][2:]
    assert [(one.reference, one.replaces) for one in heard] == [("B2", None)]
    market.say(
        Role.BROKER, {"confirmation": "B3", "replaces": "B2", "funds": ["F1 20000", "F2 10000"], **ORDER}
    )
    assert [(one.reference, one.replaces) for one in market.copied[Role.INVESTOR][3:]] == [("B3", "B2")]


def test_nobody_affirms_what_it_has_not_seen():
    market = Market()
    market.say(Role.BROKER, {"confirmation": "B1", "funds": ["F1 20000 tax=1", "F2 10000"], **ORDER})
    for answered in ("B1", "B1/2"):
        [refused] = market.say(
            Role.INVESTOR, {"affirmation": f"{answered}?", "answers": answered, "affirmed": True}
        )
        assert isinstance(refused, Rejection)
        assert "withheld until the asset manager states its own" in refused.problems[0].text
    market.say(Role.INVESTOR, {"calculation": "A1", "funds": ["F1 20000", "F2 10000"], **ORDER})
    _, result = market.say(Role.INVESTOR, {"affirmation": "A2", "answers": "B1", "affirmed": True})
    assert result.status == "MAGR"


@pytest.mark.parametrize(
    "agreed",
    [
        Rules(),
        Rules.model_validate({"agreeing": {"own_figures_first": False}}),
        rules(way="affirmation"),
        rules(way="local_matching"),
        rules(auto_affirm=True),
        rules(confirm_by_calculation=True),
    ],
)
def test_nothing_waits_where_one_side_alone_calculates(agreed: Rules):
    """Decisions and answers are those of matching/3."""
    found = []
    for contract in ("matching/3", "matching/4"):
        market = Market(agreed, contract)
        market.say(Role.BROKER, {"notice": "B1", **ORDER}, {"confirmation": "B1", "funds": FUNDS, **ORDER})
        market.say(Role.INVESTOR, {"affirmation": "A1", "answers": "B1", "affirmed": True})
        assert names(market.copied[Role.INVESTOR]) == ["execution_notice B1", "confirmation B1"]
        found.append(market.replica.digest())
    assert found[0] == found[1]


def test_cached_views_of_the_rules_do_not_affect_matching():
    """Values derived from the rules for a reader or an earlier version must not apply here."""
    found = []
    for looked in (False, True):
        agreed = Rules.model_validate(
            {"agreeing": {"own_figures_first": True}, "compare": {"fund": {"net": "CPOP"}}}
        )
        if looked:
            assert agreed.compare.with_settlement.fund.tolerances["net"].code == "CPOP"
        market = Market(agreed)
        market.say(Role.BROKER, {"confirmation": "B1", "funds": FUNDS, **ORDER})
        market.say(Role.INVESTOR, {"instruction": "A1", "funds": ["F1 20000", "F2 10000"], **ORDER})
        found.append(market.told)
        assert canonical_bytes(agreed) == canonical_bytes(Rules.model_validate(agreed.model_dump()))
    assert found[0] == found[1]
    assert "57000001" not in str(found[0][Role.INVESTOR])


def test_a_false_flag_is_left_out_of_the_encoding():
    """Earlier releases do not know the key, and could not read the rules."""
    stated = Rules.model_validate({"agreeing": {"own_figures_first": False}})
    assert b"own_figures_first" not in canonical_bytes(stated)


STATED = (Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION)
PLAIN = {Role.BROKER: "notice", Role.INVESTOR: "instruction"}
STATING = {Role.BROKER: "confirmation", Role.INVESTOR: "calculation"}


class Dealers:
    """Two sides that say anything about three trades, in any order, each time with other figures."""

    def __init__(self, seed: int) -> None:
        self.chance = random.Random(seed)
        self.live: list[tuple[Role, int, str]] = []
        self.count = 0

    def next(self) -> tuple[Role, int, dict[str, Any]]:
        """Draw the next sender, trade and message."""
        self.count += 1
        role, trade = self.chance.choice(list(Role)), self.chance.randrange(3)
        name, act = f"{role.value[0]}{self.count}", self.chance.random()
        own = [one for whose, of, one in self.live if (whose, of) == (role, trade)]
        theirs = [one for whose, _, one in self.live if whose is Role.BROKER]
        if act < 0.1 and own:
            return role, trade, {"cancellation": name, "cancels": own[0]}
        if act < 0.2 and theirs:
            return Role.INVESTOR, trade, {"affirmation": name, "answers": theirs[-1], "affirmed": True}
        words = self._stated(role, trade, name, is_plain=act < 0.4)
        return role, trade, words | ({"replaces": self.chance.choice(own)} if own and act > 0.6 else {})

    def _stated(self, role: Role, trade: int, name: str, *, is_plain: bool) -> dict[str, Any]:
        quantities = [10_000, self.chance.choice((20_000, 20_000, 20_000, 20_001))]
        funds = [f"F{trade}{place} {quantity}" for place, quantity in enumerate(quantities)]
        words: dict[str, Any] = {"quantity": str(sum(quantities)), "links": {"client_order": f"O{trade}"}}
        if is_plain:
            return {PLAIN[role]: name, **words, "funds": funds}
        if self.chance.random() < 0.3:
            words["block"], funds = False, funds[:1] if self.chance.random() < 0.5 else funds[1:]
        return {STATING[role]: name, **words, "funds": [f"{fund} {self._money()}" for fund in funds]}

    def _money(self) -> str:
        figures = [self.chance.randrange(10**8, 10**9) for _ in range(3)]
        return "net={} commission={} tax={}".format(*figures)


def money_in(words: dict[str, Any]) -> Iterator[tuple[str, set[str]]]:
    """Yield each fund's account and figures in a shorthand message."""
    for fund in words.get("funds", ()):
        account, _, *figures = fund.split()
        yield account, {figure.partition("=")[2] for figure in figures}


def money_of(copy: Message) -> Iterator[tuple[str, str, str]]:
    """Yield the kind, reference and fund of each set of amounts that a copy discloses."""
    for fund in copy.funds if isinstance(copy, Confirmation | InvestorCalculation) else ():
        yield copy.kind, whole_reference(copy.reference)[0], fund.account.code


def known_to_both(market: Market) -> Iterator[tuple[str, str, str]]:
    """The same of all that stands and of which both have stated the money."""
    records = {key: market.replica.view(key) for key in market.replica.state}
    for half in (record for record in records.values() if isinstance(record, Half)):
        waits = unheard(market.replica.view, half.id)
        for source in (one.source for one in half.statements if one.source.kind in STATED):
            for line in lines_of(records[lines_key(half.id, source)]):
                if not waits(line.account):
                    yield source.kind, source.reference, account_of(line.account).code


@pytest.mark.heavy
@pytest.mark.parametrize("seed", range(12))
def test_no_side_sees_a_figure_before_stating_its_own(seed: int):
    """In any order of messages, no answer or copy has the counterparty's amounts before one's own."""
    dealers, heard = Dealers(seed), Counter[tuple[str, str, str]]()
    market = Market(
        Rules.model_validate(
            {
                "agreeing": {"own_figures_first": True, "resolve": "propose" if seed % 2 else "tell"},
                "commission": {"tariffs": [{"bands": [{"rate": "0.001"}]}]},
                "compare": {"fund": {"commission": "CPOP", "net": "CPOP"} if seed % 3 == 0 else {}},
                "deadlines": {"allege_at_once": True},
            }
        )
    )
    money: dict[tuple[Role, str], set[str]] = defaultdict(set)
    spoken = set[tuple[Role, str]]()
    for _ in range(80):
        role, trade, words = dealers.next()
        for account, figures in money_in(words):
            money[role, account] |= figures
        market.told.clear()
        market.copied.clear()
        if isinstance(market.say(role, words)[0], Receipt):
            dealers.live.append((role, trade, next(iter(words.values()))))
            spoken |= {(role, account) for account, figures in money_in(words) if figures}
        for side in Role:
            texts = [*market.told[side], *(canonical_bytes(copy).decode() for copy in market.copied[side])]
            numbers = set(re.findall(r"\d+", " ".join(texts).replace(",", "")))
            known = {fund: numbers & figures for (whose, fund), figures in money.items() if whose is not side}
            early = {fund: found for fund, found in known.items() if found and (side, fund) not in spoken}
            assert not early, f"the {side} has heard what it has not stated"
            for copy in market.copied[side]:
                heard.update(money_of(copy))
    assert set(heard.values()) == {1}, "each is heard once"
    assert heard.keys() >= set(known_to_both(market)), "and nothing is forgotten"
