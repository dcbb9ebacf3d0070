"""Each obstacle to a trade's settlement is explained in words, with who must act."""

from dataclasses import replace

import pytest
from instruction_samples import instruction

from canonical.difference_japanese import difference_in_japanese
from canonical.difference_words import difference_text
from canonical.market import DETAILS
from canonical.message import Role
from canonical.result import Difference
from canonical.rules.tolerance import TOLD
from canonical.settlement.answer import CustodianStatus, Reason, Stage
from canonical.settlement.instruction import Movement
from canonical.settlement.reason_words import LACKING
from canonical.settlement.would_fail import Turn, lacking, who_acts


@pytest.mark.parametrize(
    ("stage", "codes", "turn"),
    [
        (Stage.ACCEPTED, (), Turn.NOBODY),
        (Stage.UNMATCHED, ("CMIS",), Turn.NOBODY),  # the other side has yet to instruct
        (Stage.UNMATCHED, ("DMON",), Turn.BOTH),
        (Stage.PENDING, ("FUTU",), Turn.NOBODY),
        (Stage.PENDING, ("LACK",), Turn.OURS),
        (Stage.PENDING, ("CLAC",), Turn.THEIRS),
        (Stage.FAILING, (), Turn.BOTH),
        (Stage.CANCEL_ASKED, (), Turn.OURS),
    ],
)
def test_who_acts_on_what_a_custodian_says(stage: Stage, codes: tuple[str, ...], turn: Turn):
    reasons = tuple(Reason(code=code) for code in codes)
    assert who_acts(CustodianStatus(stage=stage, reasons=reasons)) is turn


def test_every_detail_that_a_market_asks_for_is_named_with_who_states_it():
    for name in DETAILS:
        missing = Difference(field=name, broker="", investor="", tolerance=TOLD, within=True)
        whose = next((role for role in ("broker", "investor") if name.startswith(role)), None)
        if name == "transaction_type":
            english, japanese = "is taken as trade", "通常の売買"
        elif whose:
            english, japanese = f"is needed, unless the {whose}'s SSI or earlier message has it", "SSIにも"
        else:
            english, japanese = "is missing: either side has to state it", "どちらかが"
        assert difference_text((missing,)) == f"{name} {english}"
        assert f"が未通知({japanese}" in difference_in_japanese(missing, "F1")


def test_a_fund_is_an_account_of_the_asset_manager_alone():
    """A broker's custodian would not know it: the broker has to state its own."""
    told = instruction(Movement.RECEIVE)
    assert lacking(replace(told, own=None)) == ()
    assert lacking(replace(told, role=Role.BROKER, own=None)) == ("broker_account",)


@pytest.mark.parametrize("role", Role)
def test_all_that_holds_an_instruction_back_has_its_words(role: Role):
    lacks = lacking(replace(instruction(Movement.RECEIVE), role=role, place=None, own=None, other=None))
    assert len(lacks) >= 2
    assert set(lacks) <= set(LACKING)
