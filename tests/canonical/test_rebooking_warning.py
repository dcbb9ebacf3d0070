"""Each format's answer to a rebooking says not to settle while the old trade awaits its cancellation."""

import pytest
from guard_tables import play
from scenes.messages.mapping_scene import codec, mapping
from scenes.messages.swift_mt_checker import faults

from adapters.mapping.mapping import write_native
from canonical.answer import answers
from canonical.message import Role
from node.onboarding.mapping_tools.examples import EXAMPLE_CONTEXT
from node.pipeline.contracts.open_change import with_open_change

REBOOKED = "figures; report; cancel report; report2 price=101; figures2 price=101"
MAPPINGS = (
    *("fix44/P", "fix44/AT", "fix44/AU", "iso20022/setr.044", "iso20022/setr.044.fund"),
    *("mt/MT509", "mt/MT509.fund", "json/result", "xml/result"),
    *("delimited/result", "delimited/result_fund", "fixed_width/result", "fixed_width/result_fund"),
)


@pytest.mark.parametrize("name", MAPPINGS)
def test_the_answer_names_the_old_trade(name: str):
    book = play(REBOOKED)
    [answer] = answers(book.outcomes[-1], Role.INVESTOR)
    if name == "mt/MT509":  # it answers a message without funds
        answer = answer.model_copy(update={"funds": ()})
    beside = {**EXAMPLE_CONTEXT, "@client": {**EXAMPLE_CONTEXT["@client"], "own_codes": "Y"}}
    raw = codec(name).encode(write_native(mapping(name), answer, beside))
    old = book.get_trade_id(book["report"])
    assert b"donotsettleyet" in b"".join(raw.split())
    assert name == "fixed_width/result" or f"trade{old}awaitscancellation".encode() in b"".join(raw.split())
    assert not name.startswith("mt/") or not any(map(faults, raw.split(b"$")))


@pytest.mark.parametrize("ending", ["consent cancel", "consent cancel no"])
def test_a_later_answer_has_no_warning_once_the_cancellation_is_answered(ending: str):
    pending, ended = play(REBOOKED), play(f"{REBOOKED}; {ending}")
    result = pending.outcomes[-1]
    assert with_open_change(pending.replica.view, result).awaits_cancellation is not None
    assert with_open_change(ended.replica.view, result).awaits_cancellation is None
