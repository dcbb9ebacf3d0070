"""Where each format writes the identifier that all parties use for a fund's trade."""

import re

import pytest
from scenes.messages.answer_samples import BESIDE, answer
from scenes.messages.mapping_scene import codec, mapping, written_bytes

from adapters.mapping.writer.write import write_native
from canonical.answer import Answer, AnswerStatus

UTIS = (
    "5493001KJTIIGC8Y1R12" + "A" * 32,
    "5493001KJTIIGC8Y1R12" + "B" * 32,
    "5493001KJTIIGC8Y1R12" + "C" * 32,
)
_OF_ALLOCATION = r"1908=1\x011909=(\w+)\x011910=1\x011911=1\x011912=0\x01"
PLACES = {
    "fix50sp2/P": _OF_ALLOCATION,
    "fix50sp2/AT": _OF_ALLOCATION,
    "fix50sp2/AU": r"\x011903=(\w+)\x01",
    "iso20022/setr.044.fund": r"<UnqTxIdr>(\w+)</UnqTxIdr>",
    "mt/MT509.fund": r":20U::TRRF//(\w+)",
    "json/result": r'"uti": ?"(\w+)"',
    "xml/result": r' uti="(\w+)"',
}


def build_answer(status: AnswerStatus) -> Answer:
    """An answer about three funds, as it is once their trade has both sides."""
    plain = answer(AnswerStatus.FUNDS_MISMATCHED).model_copy(update={"status": status})
    funds = (fund.model_copy(update={"uti": uti}) for fund, uti in zip(plain.funds, UTIS, strict=True))
    return plain.model_copy(update={"funds": tuple(funds)})


@pytest.mark.parametrize("name", PLACES)
def test_an_answer_names_each_funds_trade_as_all_parties_do(name: str):
    """A message that is valid by its format's rules."""
    client = {**BESIDE["@client"], "trade_identifiers": "Y"}
    messages = write_native(mapping(name), build_answer(AnswerStatus.MATCHED), {**BESIDE, "@client": client})
    pieces = written_bytes(name, messages)
    assert [p for piece in pieces for one in codec(name).decode(piece) for p in one.problems] == []
    assert re.findall(PLACES[name], "".join(piece.decode() for piece in pieces)) == [*UTIS]


@pytest.mark.parametrize("name", ["fix50sp2/P", "fix50sp2/AT"])
def test_accounts_stand_for_rejections_unless_a_client_wants_more(name: str):
    """As they always did: a client may take each entry of the group for one."""
    raw = b"".join(
        written_bytes(name, write_native(mapping(name), build_answer(AnswerStatus.MATCHED), BESIDE))
    )
    assert b"\x0178=" not in raw


def test_older_interfaces_of_swift_mt_get_no_field_that_they_do_not_know():
    messages = write_native(mapping("mt/MT509.fund"), build_answer(AnswerStatus.MATCHED), BESIDE)
    assert b":20U:" not in b"".join(written_bytes("mt/MT509.fund", messages))
