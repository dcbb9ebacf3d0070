"""A message on a shared link reaches a firm only if all of it is certainly that firm's."""

from contextlib import closing

import pytest
from instruction_samples import instruction
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.settlement.custodians import custodian_settings

from adapters.format import RoutableMessage
from canonical.encoding import canonical_bytes
from canonical.settlement.instruction import Movement
from node.core.store.instruction_table import InstructionRow, store_row
from node.core.store.store import open_store
from node.pipeline.inbound.shared_link import _Router

CLIENTS = {
    name: custodian_settings("mt", {}, name=name, institution=lei, safekeeping_accounts=(name, "omnibus"))
    for name, lei in (("a", INVESTOR), ("b", RIVAL))
}


@pytest.fixture(scope="module")
def connection(tmp_path_factory):
    """A store with the instructions YA and YB of the link's firms, and YC of a firm with another link."""
    content = canonical_bytes(instruction(Movement.RECEIVE)).decode()
    with closing(open_store(tmp_path_factory.mktemp("routing") / "store.db")) as store:
        for name, lei in (("A", INVESTOR), ("B", RIVAL), ("C", BROKER)):
            row = InstructionRow(f"Y{name}", lei, name, "F1", 1, 1, content, "instructed", f"X{name}", 1)
            store_row(store, row)
        yield store


@pytest.mark.parametrize(
    ("subjects", "references", "accounts", "recipient"),
    [
        pytest.param("YA", "", "", "a", id="an instruction"),
        pytest.param("XB", "", "", "b", id="its cancellation"),
        pytest.param("RB", "", "", "b", id="its release"),
        pytest.param("", "YA", "", "a", id="a further reference"),
        pytest.param("YA", "", "unlisted", "a", id="an instruction on an unlisted account"),
        pytest.param("YA", "", "omnibus", "a", id="an instruction on an omnibus account"),
        pytest.param("YA", "", "b", "several-firms", id="an instruction on another firm's account"),
        pytest.param("YA YB", "", "", "several-firms", id="instructions of two firms"),
        pytest.param("YA", "YB", "", "several-firms", id="a further reference of another firm"),
        pytest.param("YC", "", "a", "other-firm", id="a firm that is not on the link"),
        pytest.param("", "", "a", "a", id="holdings"),
        pytest.param("", "", "a unlisted", "unknown", id="a listed and an unlisted account"),
        pytest.param("", "", "a b", "several-firms", id="accounts of two firms"),
        pytest.param("", "", "omnibus", "several-firms", id="holdings of an omnibus account"),
        pytest.param("", "", "", "unknown", id="nothing"),
        pytest.param("YA foreign", "", "", "unknown", id="a foreign line without an account"),
        pytest.param("YA foreign", "", "unlisted", "unknown", id="a foreign line on an unlisted account"),
        pytest.param("YA foreign", "", "a", "a", id="a foreign line on the firm's account"),
        pytest.param("YA foreign", "", "b", "several-firms", id="a foreign line on another firm's account"),
        pytest.param("YA YB foreign", "", "", "several-firms", id="a foreign line beside two firms"),
    ],
)
def test_the_recipient_of_a_message(connection, subjects, references, accounts, recipient):
    message = RoutableMessage(b"", *(frozenset(text.split()) for text in (subjects, references, accounts)))
    verdicts = _Router(list(CLIENTS.values())).route_all(connection, [message])
    assert verdicts == [CLIENTS.get(recipient, recipient)]
