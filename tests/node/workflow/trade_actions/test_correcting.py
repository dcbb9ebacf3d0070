"""A user's corrected figures are read as people write them, and submitted like a corrected file."""

import pytest
from offer_scene import BOTH, Talk, differing
from scenes.trading.trades import Replica

from canonical.amounts import plain
from canonical.contracts import NEWEST
from canonical.message import Role
from node.workflow.trade_actions.corrections import CorrectionForm, FigureFault, build_correction
from node.workflow.trade_actions.offers import PartyTradeState

F1 = "jasdec:F1/0"


@pytest.fixture
def talk() -> Talk:
    found = Talk(Replica(contract=NEWEST))
    differing(found)
    return found


def typed(talk: Talk, role: Role = Role.INVESTOR, **figures: str) -> CorrectionForm:
    said, (other,) = talk.said[role], (one for one in Role if one is not role)
    heard = tuple(one for together in talk.said[other] for one in together)
    standing = PartyTradeState("T", talk.replica.position, role, tuple(said), heard, talk.matched)
    return build_correction(standing, {f"{F1}/{name}": text for name, text in figures.items()})


@pytest.mark.parametrize("text", ["56910", "56,910", "５６，９１０", "¥56,910", "56,910円", " 56910.0 "])
def test_figures_are_read_as_people_type_them(talk: Talk, text: str):
    found = typed(talk, commission=text, consumption_tax="5691")
    assert found.offer is not None
    assert plain(found.offer.funds[0].commission.amount) == "56910"
    talk.say(Role.INVESTOR, *found.offer.groups[0])
    assert talk.status == "MAGR"


def test_the_net_amount_follows(talk: Talk):
    before, after = (
        next(one for one in typed(talk, **figures).funds[0].figures if one.name == "net")
        for figures in ({}, {"commission": "56,910", "consumption_tax": "5,691"})
    )
    assert int(after.now) - int(before.now) == 56910 - 50000 + 5691 - 5000
    assert after.now == after.theirs


@pytest.mark.parametrize(
    ("name", "text", "fault"),
    [
        ("commission", "1e5", FigureFault.NUMBER),
        ("commission", "5,69", FigureFault.NUMBER),
        ("commission", "56910.5", FigureFault.DECIMALS),
        ("commission", "-1", FigureFault.RANGE),
        ("gross", "", FigureFault.NUMBER),
        ("price", "0", FigureFault.RANGE),
        ("quantity", "1" * 41, FigureFault.RANGE),
        ("quantity", "19999", FigureFault.SUM),
    ],
)
def test_an_error_is_shown_at_its_figure(talk: Talk, name: str, text: str, fault: FigureFault):
    found = typed(talk, **{name: text})
    assert found.offer is None
    assert [(one.name, one.fault, one.typed) for one in found.funds[0].figures if one.fault] == [
        (name, fault, text)
    ]


def test_fields_sent_with_a_figure_are_sent_again(talk: Talk):
    found = typed(talk, Role.BROKER, commission="50000", consumption_tax="5000")
    assert found.offer is not None
    assert [one.replaces for one in found.offer.groups[0]] == ["R1", "R1"]
    talk.say(Role.BROKER, *found.offer.groups[0])
    assert talk.status == "MAGR"


def test_nothing_typed_is_nothing_to_send(talk: Talk):
    assert typed(talk).offer is None
    assert typed(talk, commission="５０,０００").offer is None  # as it was


def test_a_fee_that_the_other_side_has_can_be_stated(talk: Talk):
    talk.say(
        Role.BROKER,
        {"notice": "R2", "replaces": "R1"},
        {"confirmation": "R2", "replaces": "R1", "funds": ["F1 20000 exchange=120", BOTH[1]]},
    )
    del talk.said[Role.BROKER][0]
    found = typed(talk, **{"commission": "56910", "consumption_tax": "5691", "fee exchange": "120"})
    assert found.offer is not None
    talk.say(Role.INVESTOR, *found.offer.groups[0])
    assert talk.status == "MAGR"


def test_an_allocation_with_prices_follows_the_corrected_price():
    talk = Talk(Replica(contract=NEWEST))
    right, wrong = ([f"F1 20000 price={one} commission=100", "F2 10000 price=2844.5"] for one in (2846, 2864))
    talk.say(Role.BROKER, {"notice": "R1"}, {"confirmation": "R1", "funds": right})
    talk.say(Role.INVESTOR, {"instruction": "J1", "funds": wrong}, {"calculation": "J1", "funds": wrong})
    [messages] = typed(talk, price="2846").offer.groups
    assert [plain(one.price.value) for one in messages[0].allocations] == ["2846", "2844.5"]
    talk.say(Role.INVESTOR, *messages)
    assert talk.status == "MAGR"
