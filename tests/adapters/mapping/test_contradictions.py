"""A message that contradicts itself is rejected, and one that only repeats or describes a value is read."""

import pytest
from scenes.messages.mapping_scene import (
    FIX_VERSIONS,
    TESTS,
    codec,
    fix_bytes,
    given_for,
    mapping,
    read_with_mapping,
    sample,
)
from scenes.nodes.network_setup import client, network

from adapters.mapping.custodian import read_custodian
from adapters.mapping.file import MappingFile
from adapters.mapping.mapping import read_native
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.terms.code_lookup import MasterDataIndex

AE, AK, MT515 = "fix44/AE/trade", "fix44/AK/confirmation", "mt/MT515/confirmation"
SETR = "iso20022/setr.027/block-and-two-funds"
STATUS = ":16R:STAT\n:25D::{}\n:16S:STAT\n"
# The sample, the text before which a field is inserted, that field, a sound and a contradicting value of it,
# and the place of the problem.
CASES = [
    (AE, "570=", "150={}|", "F", "4", "150"),
    (AE, "570=", "939={}|", "0", "2", "939"),
    (AK, "54=", "172=0|172={}|", "0", "1", "172"),
    (AK, "54=", "775=0|775={}|", "00", "1", "775"),
    (AE, "570=", "828=0|828={}|", "1", "26", "828"),
    (MT515, ":16R:CONFPRTY", ":22H::PAYM//{}\n", "APMT", "FREE", "CONFDET/22PAYM"),
    (MT515, ":22H::BUSE", ":90B::DEAL//ACTU/JPY{}\n", "2845,50", "2845,6", "CONFDET/90DEAL[2]"),
    (MT515, ":22H::BUSE", ":90B::DEAL//ACTU/{}19,\n", "USD", "JPY", "CONFDET/90DEAL[2]"),
    (MT515, ":22H::BUSE", ":19A::SETT//JPY{},\n", "56972601", "56972602", "SETDET/AMT[4]/19SETT"),
    ("mt/MT509.manager/consent", ":16S:GENL", STATUS, "CPRC//PACK", "CPRC//DEND", "GENL/STAT[2]/25CPRC"),
    ("mt/MT509.manager/refusal", ":16S:GENL", STATUS, "AFFM//NAFI", "AFFM//AFFI", "GENL/STAT[2]/25AFFM"),
    ("mt/MT509.broker/refusal", ":16S:GENL", STATUS, "IPRC//PACK", "MTCH//MACH", "GENL/STAT[2]/25MTCH"),
    ("mt/MT517/affirmation", ":16R:LINK", ":25D::AFFM//{}\n", "FORC", "NAFI", "GENL/25AFFM/code"),
    (SETR, "</SttlmAmt>", "<CdtDbtInd>{}</CdtDbtInd>", "DBIT", "CRDT", "part 3: SttlmAmt/CdtDbtInd"),
    (
        SETR,
        "</ExctgBrkrAmt>",
        '<Amt Ccy="JPY">{}</Amt>',
        "28455",
        "1",
        "part 3: OthrAmts/ExctgBrkrAmt/Amt[2]",
    ),
]


def edit(case: str, old: str, new: str, dialect: str = "fix44") -> tuple[str, bytes]:
    """Replace the last occurrence of a text in a sample."""
    name, raw = sample(case)
    before, found, after = raw.decode().replace("\x01", "|").rpartition(old)
    assert found
    text = before + new + after
    if not name.startswith("fix"):
        return name, text.encode()
    body = text[text.index("35=") : text.rindex("10=")]
    return name.replace("fix44", dialect), fix_bytes(body, FIX_VERSIONS[dialect])


def list_rejected(name: str, raw: bytes) -> list[str]:
    [result] = read_with_mapping(name, raw)
    assert bool(result.messages) is not bool(result.problems)
    return [one.field for one in result.problems]


@pytest.mark.parametrize("row", CASES, ids=lambda row: row[-1])
def test_only_a_contradicting_value_is_rejected(row: tuple[str, ...]):
    case, anchor, field, sound, wrong, place = row
    assert list_rejected(*edit(case, anchor, field.format(sound) + anchor)) == []
    assert list_rejected(*edit(case, anchor, field.format(wrong) + anchor))[:1] == [place]


def test_a_void_status_stops_a_report_but_no_cancellation_or_ended_order():
    assert list_rejected(*edit("fix44/AS/two-funds", "87=3", "87=12", "fix50sp2")) == ["87"]
    assert list_rejected(*edit("fix44/AE/cancellation", "570=", "150=4|939=2|570=")) == []
    assert list_rejected(*edit("fix44/8/filled", "150=F", "150=4")) == []


def test_a_rejecting_status_adopts_no_calculation():
    assert list_rejected(*edit("fix44/AT/calculation-accepted", "87=0", "87=1")) == ["87"]


def test_the_parts_of_an_allocation_have_one_currency():
    [result] = read_with_mapping(*edit("mt/MT514/two-funds", "ACTU/JPY", "ACTU/USD"))
    [problem] = result.problems
    assert (problem.field, problem.value) == ("part 2: CONFDET/90DEAL/price", "2845.5 USD")


def test_an_ignored_field_may_have_two_values():
    name, raw = edit(AK, "54=", "775=0|775=1|54=")
    rules = MappingFile.model_validate({**mapping(name).model_dump(), "ignores": ["775"]})
    assert read_native(rules, codec(name).decode(raw), given_for(name)).messages


@pytest.mark.parametrize(("bic", "is_read"), [("ASMGJPJTXXX", True), ("RIVLJPJT", False)])
def test_a_message_names_one_counterparty(bic: str, *, is_read: bool):
    buyers = "".join(f":16R:CONFPRTY\n:95P::BUYR//{one}\n:16S:CONFPRTY\n" for one in ("ASMGJPJT", bic))
    clients = f"453=2|448=ASMGJPJT|447=B|452=3|448={bic}|447=B|452=3"
    for sender, (_, raw), cause in (
        ("mt-broker", edit(MT515, ":36B:", f"{buyers}:36B:"), "names two asset managers"),
        ("broker", edit(AK, "453=1|448=ASMGJPJT|447=B|452=9", clients), "are different firms"),
    ):
        own = build_client(client(sender), network(), "YKJOJPJT")
        [item] = MessageParser(MasterDataIndex(network())).items(own, "a" * 64, raw)
        assert isinstance(item, ParsedSubmission) is is_read
        assert is_read or cause in item.answer.problems[0].text


@pytest.mark.parametrize(("kind", "rejected"), [("AMOR", []), ("UNIT", ["FIAC/36ESTT[2]"])])
def test_a_custodian_settles_one_quantity_of_a_type(kind: str, rejected: list[str]):
    text = (TESTS.parent / "docs/appendix/conversations/settlement/part.fin").read_text()
    raw = text.replace("//@", "//I1").replace(":36B::RSTT", f":36B::ESTT//{kind}/300,\n:36B::RSTT").encode()
    result = read_custodian(mapping("mt/MT545"), codec("mt/MT545").decode(raw)[0], given_for("mt/MT545"))
    assert [one.field for one in result.problems] == rejected
