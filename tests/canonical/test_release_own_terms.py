"""The release check compares side and security with the asset manager's own allocation."""

import pytest
from scenes.settlement.release_checks import iter_agreements
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.journal.acceptance import Acceptance, mark_acceptance

TRADE = {"funds": ["F1 30000"], "links": {"client_order": "O1"}}


@pytest.mark.parametrize(
    ("own", "how", "held"),
    [
        ({"side": "sell"}, Acceptance.DELIBERATE, ["side"]),
        ({"isin": "JP3435000009"}, Acceptance.UNDECLARED, ["instrument"]),
        ({"settlement_date": "2026-11-26"}, Acceptance.UNDECLARED, []),
        ({"side": "sell"}, Acceptance.STAFF, []),
    ],
)
def test_only_a_user_can_affirm_another_side_or_security(own, how, held):
    affirmation = message({"affirmation": "U", "answers": "S", "affirmed": True})
    sent = (
        submission(INVESTOR, message({"instruction": "J"} | TRADE | own)),
        submission(BROKER, *(message({kind: "S"} | TRADE) for kind in ("notice", "confirmation"))),
        submission(INVESTOR, mark_acceptance(affirmation, how)),
    )
    replica, accepted = Replica(), []
    [agreement] = (
        one for each in sent for one in iter_agreements(replica, accepted, each, replica.apply(each))
    )
    assert [dict(one.values)["figure"] for one in agreement.check().values()] == held
