"""Messages keep what an instruction needs: participant numbers, accounts, and the type of transaction."""

import pytest
from scenes.messages.client_reading import read
from scenes.messages.mapping_scene import TESTS, read_with_mapping
from scenes.messages.one_fund_trade import allocation
from scenes.nodes.network_setup import client, network

from node.pipeline.clients.client import Client

CONFIRMATION = (TESTS / "golden/swift_mt/confirmation_of_a_fund/message.fin").read_bytes()
AGENT = b":95R::DEAG/JASDEC/1234567"


def broker_in(parties: bytes) -> dict[str, str]:
    [found] = read_with_mapping("mt/MT515", CONFIRMATION.replace(AGENT, parties))
    assert found.problems == ()
    return found.document["funds"][0]["settlement"]["broker"]


@pytest.mark.parametrize(
    ("stated", "participant"),
    [(AGENT, "1234567"), (b":95R::DEAG/DTCYID/00000901", "DTCYID/00000901")],
)
def test_a_number_keeps_its_scheme_unless_the_place_implies_it(stated: bytes, participant: str):
    assert broker_in(stated)["participant"] == participant


@pytest.mark.parametrize("between", [b"", b"\r\n:16S:SETPRTY\r\n:16R:SETPRTY\r\n:95P::SELL//BRKAJPJT"])
def test_an_account_is_read_under_the_agent_or_under_its_client(between: bytes):
    assert broker_in(AGENT + between + b"\r\n:97A::SAFE//A-1")["account"] == "A-1"


def test_a_copy_in_swift_mt_names_the_agent_by_its_number():
    agent = "85=1|165=2|787=S|781=2|782=DTCYUS33|783=B|784=10|782=0901|783=H|784=28|801=1|785=A-1|786=10"
    [message, *_] = read("fix", allocation("6=2", agent)).submission.messages
    [raw] = Client(client("mt-broker"), network(), "YKJOJPJT").copy(message)
    assert b":95R::REAG/DTCYID/0901\r\n:97A::SAFE//A-1" in raw
