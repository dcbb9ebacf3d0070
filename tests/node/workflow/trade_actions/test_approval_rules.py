"""The decision table of four-eyes rules: which kinds of action and which amounts need a second user."""

from decimal import Decimal

import pytest
from scenes.nodes.network_setup import INVESTOR

from node.consortium.setup.page_settings import Act, ApprovalSettings
from node.workflow.trade_actions.approval import needs_approval
from node.workflow.trade_actions.effect import ActionEffect


@pytest.mark.parametrize(
    ("rules", "acts", "yen", "waits"),
    [
        ({}, "accept", 100, False),
        ({"accept": 100}, "accept", 99, False),
        ({"accept": 100}, "accept", 100, True),
        ({"accept": 100}, "accept", None, True),
        ({"accept": 100}, "affirm", None, False),
        ({"accept": 100}, "correct accept", 100, True),
        ({"accept cancel": 100}, "cancel", 100, True),
        ({"accept cancel": 100}, "", 100, False),  # a new trade
        ({"": 100}, "", 100, True),
        ({"": 100}, "refuse", 99, False),
        ({"accept": 100, "cancel": 10}, "accept", 50, False),
        ({"accept": 100, "cancel": 10}, "cancel", 50, True),
    ],
)
def test_a_rule_holds_its_actions_from_its_limit_on(
    rules: dict[str, int], acts: str, yen: int | None, *, waits: bool
):
    settings = [
        ApprovalSettings(institution=INVESTOR, acts=tuple(map(Act, names.split())), above={"JPY": limit})
        for names, limit in rules.items()
    ]
    effect = ActionEffect(frozenset(map(Act, acts.split())), {} if yen is None else {"JPY": Decimal(yen)})
    assert needs_approval(settings, effect) is waits
