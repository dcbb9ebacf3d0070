"""The page's actions, applied to the real matching, close a trade as a file would."""

from typing import Any

import pytest
from offer_scene import BOTH, OTHER, Talk, differing
from scenes.trading.trades import Replica

from canonical.amounts import plain
from canonical.contracts import NEWEST
from canonical.message import Role
from node.consortium.setup.page_settings import Act
from node.workflow.trade_actions.offers import REFERENCE_CHARACTERS


@pytest.fixture(params=["matching/8", NEWEST])
def talk(request: pytest.FixtureRequest) -> Talk:
    return Talk(Replica(contract=request.param))


@pytest.mark.parametrize("role", Role)
def test_accepting_the_other_sides_figures_agrees_the_trade(talk: Talk, role: Role):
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
    assert len(offer.groups) == len(offer.groups[0]) == 1


LINK = {"client_order": "O1"}


def test_a_side_without_its_own_figures_affirms(talk: Talk):
    talk.say(Role.BROKER, {"notice": "R1"}, {"confirmation": "R1", "funds": BOTH})
    talk.say(Role.INVESTOR, {"instruction": "J1", "funds": BOTH})
    assert [offer.act for offer in talk.offers(Role.INVESTOR)] == [Act.AFFIRM]
    assert talk.offers(Role.BROKER) == ()
    talk.act(Role.INVESTOR, Act.AFFIRM)
    assert talk.status == "MAGR"


@pytest.mark.parametrize(("act", "status"), [(Act.CANCEL, "CANA"), (Act.REFUSE, "MAGR")])
def test_a_side_asked_to_cancel_consents_or_refuses(talk: Talk, act: Act, status: str):
    talk.say(Role.BROKER, {"notice": "R1"}, {"confirmation": "R1", "funds": BOTH})
    talk.say(Role.INVESTOR, {"calculation": "J1", "funds": BOTH})
    talk.say(Role.BROKER, {"cancellation": "X1", "cancels": "R1"})
    assert talk.status == "CREQ"
    talk.act(Role.INVESTOR, act, asked=talk.said[Role.BROKER][-1], cancels=True)
    assert talk.status == status


def test_a_side_asked_to_amend_sees_the_new_figures(talk: Talk):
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
def test_accepting_a_different_block_agrees_the_trade(talk: Talk, role: Role, theirs: dict[str, Any]):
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
    references = [message.reference for together in offer.groups for message in together]
    assert len(set(references)) == len(references)


def test_a_broker_without_figures_confirms_the_investors(talk: Talk):
    talk.say(Role.BROKER, {"notice": "R1", "links": LINK})
    talk.say(Role.INVESTOR, {"instruction": "J1", "funds": BOTH, "links": LINK})
    talk.say(Role.INVESTOR, {"calculation": "J1", "funds": BOTH, "links": LINK})
    talk.act(Role.BROKER, Act.CONFIRM)
    assert talk.status == "MAGR"
