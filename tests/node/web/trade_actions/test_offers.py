"""What a person can do on the page, said to the real matching: the trade closes as if a file had come."""

from dataclasses import dataclass, field
from typing import Any

import pytest
from trades import BROKER, INVESTOR, Replica, message, submission

from canonical.amounts import plain
from canonical.contracts.matching.v1.lines import account_key
from canonical.message import Message, Role
from canonical.result import Rejection, Result
from node.consortium.setup.page_settings import Act
from node.web.trade_actions.offers import REFERENCE_CHARACTERS, PartyTradeState, TradeAction, build_actions

LEIS = {Role.BROKER: BROKER, Role.INVESTOR: INVESTOR}
BOTH = ["F1 20000", "F2 10000"]
OTHER = ["F1 20000 commission=50000", "F2 10000"]


@dataclass
class Talk:
    """One trade, and how it stands."""

    replica: Replica
    said: dict[Role, list[tuple[Message, ...]]] = field(default_factory=lambda: {r: [] for r in Role})
    status: str = ""
    matched: frozenset[str] = frozenset()

    def say(self, role: Role, *words: dict[str, Any] | Message) -> None:
        """Have a side say something, which counts."""
        said = submission(LEIS[role], *(message(one) if isinstance(one, dict) else one for one in words))
        outcomes = self.replica.apply(said)
        assert not any(isinstance(one, Rejection) for one in outcomes), outcomes
        self.said[role].append(said.messages)
        for result in outcomes:
            if isinstance(result, Result):
                self.status = result.status.value
                named = {account_key(one.account): one.status.is_matched for one in result.funds}
                kept = self.matched - named.keys()
                self.matched = kept | {account for account, is_matched in named.items() if is_matched}

    def offers(self, role: Role, **changes: Any) -> tuple[TradeAction, ...]:
        """What a side can do now."""
        other = next(one for one in Role if one is not role)
        heard = tuple(one for together in self.said[other] for one in together)
        gives_way = self.replica.contract == "matching/3"
        standing = {"said": tuple(self.said[role]), "heard": heard, "gives_way": gives_way, **changes}
        return build_actions(
            PartyTradeState("T", self.replica.position, role, matched=self.matched, **standing)
        )

    def act(self, role: Role, act: Act, **changes: Any) -> TradeAction:
        """Have a side do it."""
        [offer] = [one for one in self.offers(role, **changes) if one.act is act]
        for together in offer.said:
            self.say(role, *together)
        return offer


@pytest.fixture(params=["matching/1", "matching/2", "matching/3"])
def talk(request: pytest.FixtureRequest) -> Talk:
    return Talk(Replica(contract=request.param))


def differing(talk: Talk) -> None:
    talk.say(Role.BROKER, {"notice": "R1"}, {"confirmation": "R1", "funds": BOTH})
    talk.say(Role.INVESTOR, {"instruction": "J1", "funds": BOTH}, {"calculation": "J1", "funds": OTHER})
    assert talk.status == "MISM"


@pytest.mark.parametrize("role", Role)
def test_who_accepts_the_other_sides_figures_agrees(talk: Talk, role: Role):
    differing(talk)
    offer = talk.act(role, Act.ACCEPT)
    assert talk.status == "MAGR"
    assert [fund.account.code for fund in offer.funds] == ["F1"]
    assert plain(offer.funds[0].commission.amount) == ("50000" if role is Role.BROKER else "56910")


@pytest.mark.parametrize("role", Role)
def test_figures_that_came_by_themselves_are_replaced_alone(talk: Talk, role: Role):
    for number, fund in enumerate(BOTH):
        talk.say(Role.BROKER, {"confirmation": f"K{number}", "block": False, "funds": [fund], "links": LINK})
    talk.say(Role.BROKER, {"notice": "R1", "links": LINK})
    talk.say(Role.INVESTOR, {"instruction": "J1", "funds": BOTH, "links": LINK})
    talk.say(Role.INVESTOR, {"calculation": "C1", "funds": OTHER, "links": LINK})
    assert talk.status == "MISM"
    offer = talk.act(role, Act.ACCEPT)
    assert talk.status == "MAGR"
    assert len(offer.said) == len(offer.said[0]) == 1


LINK = {"client_order": "O1"}


def test_who_has_no_figures_of_its_own_affirms(talk: Talk):
    talk.say(Role.BROKER, {"notice": "R1"}, {"confirmation": "R1", "funds": BOTH})
    talk.say(Role.INVESTOR, {"instruction": "J1", "funds": BOTH})
    assert [offer.act for offer in talk.offers(Role.INVESTOR)] == [Act.AFFIRM]
    assert talk.offers(Role.BROKER) == ()
    talk.act(Role.INVESTOR, Act.AFFIRM)
    assert talk.status == "MAGR"


@pytest.mark.parametrize(("act", "status"), [(Act.CANCEL, "CANA"), (Act.REFUSE, "MAGR")])
def test_who_is_asked_to_cancel_consents_or_refuses(talk: Talk, act: Act, status: str):
    talk.say(Role.BROKER, {"notice": "R1"}, {"confirmation": "R1", "funds": BOTH})
    talk.say(Role.INVESTOR, {"calculation": "J1", "funds": BOTH})
    talk.say(Role.BROKER, {"cancellation": "X1", "cancels": "R1"})
    assert talk.status == "CREQ"
    talk.act(Role.INVESTOR, act, asked=talk.said[Role.BROKER][-1], cancels=True)
    assert talk.status == status


def test_who_is_asked_to_amend_sees_the_new_figures(talk: Talk):
    talk.say(Role.BROKER, {"notice": "R1"}, {"confirmation": "R1", "funds": BOTH})
    talk.say(Role.INVESTOR, {"calculation": "J1", "funds": BOTH})
    talk.say(
        Role.BROKER,
        {"notice": "R2", "replaces": "R1"},
        {"confirmation": "R2", "replaces": "R1", "funds": OTHER},
    )
    offer = talk.act(Role.INVESTOR, Act.CONSENT, asked=talk.said[Role.BROKER][-1])
    assert plain(offer.funds[0].commission.amount) == "50000"
    assert talk.status == "MAGR"


def test_funds_that_do_not_add_up_to_ones_own_block_are_not_offered(talk: Talk):
    talk.say(Role.BROKER, {"notice": "R1"}, {"confirmation": "R1", "funds": BOTH})
    talk.say(Role.INVESTOR, {"calculation": "J1", "block": False, "funds": ["F1 10000", "F2 10000"]})
    assert talk.offers(Role.BROKER) == ()


def test_nothing_is_offered_where_more_is_missing_than_figures(talk: Talk):
    differing(talk)
    assert talk.offers(Role.BROKER, is_open=False) == ()


def test_a_reference_stands_for_one_act_at_one_place(talk: Talk):
    differing(talk)
    [before], [same] = talk.offers(Role.BROKER), talk.offers(Role.BROKER)
    talk.replica.position += 1
    [later] = talk.offers(Role.BROKER)
    assert before.name == same.name != later.name
    assert len(before.name) == REFERENCE_CHARACTERS


@pytest.mark.parametrize("role", Role)
@pytest.mark.parametrize(
    "theirs",
    [
        {"quantity": "20000", "funds": ["F1 10000", "F2 10000"]},  # the block is another one
        {"price": "2846", "funds": ["F1 20000 price=2846", "F2 10000 price=2846"]},
        {"settlement_date": "2026-11-26", "funds": BOTH},
        {"funds": ["F1 20000", "F3 10000"]},  # a fund on one side alone
        {"funds": ["F1 30000"]},
        {"funds": ["F1 20000", "F2 5000", "F3 5000"]},
    ],
)
def test_who_accepts_another_trade_has_it(talk: Talk, role: Role, theirs: dict[str, Any]):
    own: dict[str, Any] = {"funds": BOTH}
    broker, investor = (own, theirs) if role is Role.BROKER else (theirs, own)
    links = {"links": LINK}
    block = {name: value for name, value in broker.items() if name != "funds"}
    talk.say(Role.BROKER, {"notice": "R1", **block, **links}, {"confirmation": "R1", **broker, **links})
    talk.say(
        Role.INVESTOR, {"instruction": "J1", **investor, **links}, {"calculation": "J1", **investor, **links}
    )
    assert talk.status == "MISM"
    talk.act(role, Act.ACCEPT, block_differs=len(theirs) > 1)
    assert talk.status == "MAGR"


@pytest.mark.parametrize("role", Role)
def test_more_messages_than_count_as_one_are_sent_in_parts(talk: Talk, role: Role):
    funds = [f"F{number} 5000" for number in range(1, 7)]
    for number, fund in enumerate(funds):
        talk.say(Role.BROKER, {"confirmation": f"K{number}", "block": False, "funds": [fund], "links": LINK})
    talk.say(Role.BROKER, {"notice": "R1", "links": LINK})
    others = [f"{fund} commission=1000" for fund in funds]
    talk.say(Role.INVESTOR, {"instruction": "J1", "funds": funds, "links": LINK})
    talk.say(Role.INVESTOR, {"calculation": "C1", "funds": others, "links": LINK})
    offer = talk.act(role, Act.ACCEPT)
    assert talk.status == "MAGR"
    references = [message.reference for together in offer.said for message in together]
    assert len(set(references)) == len(references)


def test_a_broker_without_figures_confirms_the_investors(talk: Talk):
    talk.say(Role.BROKER, {"notice": "R1", "links": LINK})
    talk.say(Role.INVESTOR, {"instruction": "J1", "funds": BOTH, "links": LINK})
    talk.say(Role.INVESTOR, {"calculation": "J1", "funds": BOTH, "links": LINK})
    talk.act(Role.BROKER, Act.CONFIRM)
    assert talk.status == "MAGR"
