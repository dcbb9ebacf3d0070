"""A cancellation goes to the bank that has its instruction, as far as names and BICs can tell."""

from contextlib import closing
from pathlib import Path

import pytest
from instruction_samples import instruction
from scenes.nodes.network_setup import INVESTOR, network
from scenes.settlement.instructed_custodians import custodian

from canonical.encoding import canonical_bytes
from canonical.settlement.instruction import Movement
from canonical.settlement.next_step import build_cancellation
from node.core.store import instruction_table
from node.core.store.instruction_table import DispatchState
from node.core.store.store import open_store
from node.pipeline.clients.client import Client
from node.pipeline.outbound.deliveries import DeliveryRouter

BANK, OTHER_BANK = "CUSTJPJT", "TRSTJPJT"
HERE, ELSEWHERE = "sp2", "sp3"

# The instruction is for F1. Each case has its sender, the BIC recorded for its recipient "first", the BIC
# and fund of each custodian here, and those that get the cancellation.
CASES = {
    "the fund has moved": (HERE, BANK, {"first": (BANK, "F9"), "second": (OTHER_BANK, "F1")}, ["first"]),
    "the client is renamed": (HERE, BANK, {"new": (BANK, "F9"), "second": (OTHER_BANK, "F1")}, ["new"]),
    "the client is removed": (HERE, BANK, {"second": (OTHER_BANK, "F1")}, []),
    "an own name prevails": (HERE, BANK, {"first": (OTHER_BANK, "F1"), "second": (BANK, "F9")}, ["first"]),
    "a BIC prevails": (ELSEWHERE, BANK, {"first": (OTHER_BANK, "F1"), "second": (BANK, "F9")}, ["second"]),
    "one file has the fund": (ELSEWHERE, BANK, {"one": (BANK, "F9"), "two": (BANK, "F1")}, ["two"]),
    "no file has the fund": (ELSEWHERE, BANK, {"one": (BANK, "F8"), "two": (BANK, "F9")}, ["one"]),
    "a BIC contradicts the name": (ELSEWHERE, BANK, {"first": (OTHER_BANK, "F1")}, []),
    "the file has no BIC": (ELSEWHERE, BANK, {"first": (None, "F9"), "second": (None, "F1")}, ["first"]),
    "only the holding is known": (ELSEWHERE, None, {"one": (BANK, "F9"), "two": (OTHER_BANK, "F1")}, ["two"]),
}


@pytest.mark.parametrize("case", CASES)
def test_the_recipient_of_a_cancellation(tmp_path: Path, case: str):
    sender, recorded_bic, files, expected = CASES[case]
    clients = {
        name: Client(custodian(name, [fund]).model_copy(update={"bic": bic}), network(), "YKJOJPJT")
        for name, (bic, fund) in files.items()
    }
    sent = instruction(Movement.RECEIVE)
    cancellation, content = build_cancellation(sent), canonical_bytes(sent).decode()
    with closing(open_store(tmp_path / "node.db")) as connection:
        row = (
            sent.reference,
            INVESTOR,
            "trade",
            "F1",
            1,
            1,
            content,
            "instructed",
            cancellation.reference,
            1,
        )
        instruction_table.insert_unknown(connection, row)
        state = DispatchState(INVESTOR, sender, {"first": recorded_bic}, ("new",))
        instruction_table.set_dispatch(connection, sent.reference, state)
        recipients = DeliveryRouter(HERE, clients).find_recipients(connection, cancellation)
    assert [one.name for one in recipients] == expected
