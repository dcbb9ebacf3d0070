"""No network is founded on a matching version that takes no new messages."""

import pytest
from scenes.nodes.network_setup import SERVED, founded, keys_of

from canonical.contracts import NEWEST, choose_trial_version, takes_new_messages
from node.consortium.network.network_file import copy_network
from node.consortium.setup.cards import SetupError, build_card
from node.consortium.setup.genesis import assemble_network, sign_as_founder


@pytest.mark.parametrize(
    ("contract", "tried_on"),
    [("matching/7", NEWEST), ("matching/7:ab", NEWEST), ("matching/8:ab", None), ("matching/10", None)],
)
def test_versions_are_ordered_by_number(contract: str, tried_on: str | None):
    assert takes_new_messages(contract) == (tried_on is None)
    assert choose_trial_version(contract) == (tried_on or contract)


def test_a_plan_names_no_earlier_version():
    cards, plan = [build_card("sp1", keys_of("sp1", ()), None)], {"name": "new", "replicas": 1}
    assert assemble_network({**plan, "contract": "matching/8"}, cards).first_contract == "matching/8"
    with pytest.raises(SetupError, match="need matching/8 or later, not matching/7: leave `contract` out"):
        assemble_network({**plan, "contract": "matching/7"}, cards)


@pytest.mark.parametrize(("contract", "named"), [("matching/7", "matching/7"), (None, "matching/1")])
def test_no_founder_signs_a_network_on_an_earlier_version(contract: str | None, named: str):
    with pytest.raises(SetupError, match=f"not {named}: assemble the network again"):
        sign_as_founder(copy_network(founded(SERVED), contract=contract), "sp1", keys_of("sp1").signing)
