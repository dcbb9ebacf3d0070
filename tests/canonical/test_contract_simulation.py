"""A market in memory: parties send, repeat, replace, cancel and mistake, in an order that a seed decides.

A failing seed is the test's name; alone it is run by: pytest tests/canonical -k "market and 7".
"""

import pytest
from scenes.trading.trades import Replica
from simulated_market import BROKERS, INVESTORS, check_answers, hangs_together, market

from canonical.contracts.matching.v1 import cards
from canonical.contracts.matching.v1.pairing import _Settling
from canonical.encoding import canonical_bytes
from canonical.result import Receipt, Rejection, Result, TradeStatus
from canonical.rules import Rules

RULES = Rules.model_validate(  # a calculation is possible, and is reported where the sides differ
    {
        "agreeing": {"resolve": "propose", "auto_affirm": True},
        "commission": {"tariffs": [{"bands": [{"rate": "0.001"}]}]},
        "compare": {"fund": {"commission": {"code": "PTOL", "percent": 1, "holds": "calculation"}}},
    }
)


@pytest.mark.heavy
@pytest.mark.parametrize("seed", range(12))
def test_market(seed: int):
    """Every submission is answered once, replicas agree, agreed trades stay, and the state hangs together."""
    rules = RULES if seed % 2 else Rules()
    memory, stored = Replica(rules=rules), Replica(stored=True, rules=rules)
    ids: set[str] = set()
    standing: dict[str, TradeStatus] = {}
    for entry in market(seed):
        outcomes = memory.apply(entry)
        assert stored.apply(entry) == outcomes
        first, *rest = outcomes
        assert isinstance(first, Receipt | Rejection)
        assert all(isinstance(each, Result) for each in rest)
        assert first.kind == "receipt" or not rest
        assert ids.isdisjoint(each.id for each in outcomes)
        ids |= {each.id for each in outcomes}
        check_answers(outcomes)
        for each in rest:
            assert isinstance(each, Result)
            if standing.get(each.trade) is TradeStatus.MATCH_AGREED:
                assert each.status in (TradeStatus.MATCH_AGREED, TradeStatus.CHANGE_REQUESTED)
            standing[each.trade] = each.status
        hangs_together(memory.state)
    assert memory.digest() == stored.digest()


@pytest.mark.parametrize("seed", range(12))
def test_skipped_halves_change_no_outcome(seed: int, monkeypatch: pytest.MonkeyPatch):
    """Checking all halves near a change, and not only those that may fit one, gives the same result."""
    few, every = Replica(), Replica()
    said = market(seed)
    outcomes = [few.apply(entry) for entry in said]
    monkeypatch.setattr(_Settling, "fitting", lambda _, cards: [card.half for card in cards])
    monkeypatch.setattr(_Settling, "better_off", lambda _, near, **__: [card.half for card in near])
    assert [every.apply(entry) for entry in said] == outcomes
    assert every.digest() == few.digest()


@pytest.mark.parametrize("seed", range(3))
def test_one_relationship_alone(seed: int):
    """A node that reads one relationship comes to the same outcomes as one that reads all."""
    whole, part = Replica(), Replica()
    for position, entry in enumerate(market(seed)):
        outcomes = whole.apply(entry)
        first = entry.messages[0]
        if (first.broker.lei, first.investor.lei) == (BROKERS[0], INVESTORS[0]):
            part.position = position
            alone = part.apply(entry)
            assert [canonical_bytes(each) for each in alone] == [canonical_bytes(each) for each in outcomes]


@pytest.mark.parametrize("seed", range(4))
def test_lists_that_say_little(seed: int, monkeypatch: pytest.MonkeyPatch):
    """If an index omits a half's links, the half itself is read, and the outcomes are the same."""
    full, short = Replica(), Replica()
    said = market(seed)
    outcomes = [full.apply(entry) for entry in said]
    monkeypatch.setattr(cards, "LINKS_LISTED_MAX", 1)
    assert [short.apply(entry) for entry in said] == outcomes
    hangs_together(short.state)
