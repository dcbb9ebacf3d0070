"""MT and ISO 20022 messages may name the fund and the asset manager in any field for them."""

import re
from datetime import date
from pathlib import Path

import pytest
from scenes.messages.iso_messages import fund
from scenes.messages.mt_messages import allocation, confirmation, execution
from scenes.messages.single_funds import iso
from scenes.nodes.network_setup import BROKER, INVESTOR, MT, RIVAL, SERVED, client, founded

from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.consortium.network_state.state import NetworkState
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.funds.table import refresh_rows
from node.pipeline.preview.dry_run import scratch_run
from node.pipeline.terms.code_lookup import MasterDataIndex

NETWORK, DIGEST = founded(SERVED), "a" * 64
ISO = {"format": "iso20022", "mappings": "iso20022", "reads": {"setr.027.001.05": "setr.027.broker"}}
ALL, USUAL = {}, {"all_parties": False}
UNKNOWN, NO_FIRM, TWO_FUNDS = "not a fund account", "your service provider", "different funds, F1, F2"
MANAGER = "95P::INVE//ASMGJPJT 97A::SAFE//F1"


def connect(raw: bytes, **settings) -> Client:
    form = {**MT, "reads": {one: one for one in ("MT513", "MT514", "MT515")}} if raw[:1] == b"{" else ISO
    role = "investor" if b"I514" in raw else "broker"
    return Client(client(role, **{**form, "copies": {}, **settings}), NETWORK, "SPAAJPJT")


def check(raw: bytes, state=NETWORK, **settings):
    sender = connect(raw, **settings)
    parts = sender.decode(raw)
    return MessageParser(MasterDataIndex(state)).check(
        sender, sender.mapping_name(parts[0].message), parts, DIGEST
    )


def assert_read(expected: str, raw: bytes, state=NETWORK, **settings) -> None:
    """Assert the message's fund, or a part of its rejection."""
    checked = check(raw, state, **settings)
    if expected in ("F1", "F2"):
        assert checked.problems == ()
        last = checked.messages[-1]
        [part] = getattr(last, "funds", None) or last.allocations
        assert (last.investor.lei, part.account.code) == (INVESTOR, expected)
    else:
        assert expected in " ".join(one.text for one in checked.problems)


def with_parties(raw: bytes, parties: str) -> bytes:
    """Replace the confirmation parties, which | separates."""
    lines = (
        f":{line}\r\n" for one in parties.split("|") for line in f"16R:CONFPRTY {one} 16S:CONFPRTY".split()
    )
    return re.sub(rb"(?s):16R:CONFPRTY.*:16S:CONFPRTY\r\n", "".join(lines).encode(), raw)


@pytest.mark.parametrize("reading", [USUAL, ALL])
@pytest.mark.parametrize(
    ("parties", "expected"),
    [
        (MANAGER, "F1"),
        (f"{MANAGER}|95P::SELL//BRKAJPJT", "F1"),
        (f"{MANAGER}|95Q::BUYR//SOMEBODY", "F1"),
        (f"95Q::INVE//F1 95L::ALTE//{INVESTOR}", "F1"),
        ("95R::INVE/BRKA/ELM 97A::SAFE//F1", "F1"),
        ("95R::INVE/BRKA/F1 97A::SAFE//777|95P::BUYR//ASMGJPJT", "F1"),
        ("95P::INVE//ASMGJPJT 97A::SAFE//777|95P::BUYR//ASMGJPJT 97A::SAFE//F2", "F2"),
        ("95P::INVE//ASMGJPJT 97A::SAFE//777|95P::SELL//BRKAJPJT 97A::SAFE//F2", UNKNOWN),
        ("95P::INVE//ASMGJPJT|95R::BUYR/ASMG/F2", "F2"),
        (f"{MANAGER}|95R::BUYR/ASMG/F2", TWO_FUNDS),
        (f"{MANAGER}|95R::BUYR/ASMG/F9", "not a firm"),
        (f"{MANAGER}|95P::SELL//ASMGJPJT", NO_FIRM),
        (f"{MANAGER}|95P::SELL//OTHRJPJT", NO_FIRM),
        (f"{MANAGER}|95P::BUYR//OTHRJPJT", "not a firm"),
        (f"{MANAGER}|95P::BUYR//BRKAJPJT", "single investor"),
        ("95P::INVE//BRKAJPJT 97A::SAFE//F1", NO_FIRM),
        ("95Q::INVE//F1|95P::AFFM//ASMGJPJT", NO_FIRM),
    ],
)
def test_a_confirmation_to_the_provider_needs_one_manager_and_one_fund(parties, expected, reading):
    raw = with_parties(confirmation("C1", "F1"), parties).replace(b"I515ASMGJPJT", b"I515SPAAJPJT")
    assert_read(expected, raw, reading=reading, counterparties={"ELM": INVESTOR})


@pytest.mark.parametrize(
    ("parties", "expected"),
    [
        ("95Q::INVE//F2 97A::SAFE//F1", TWO_FUNDS),
        (f"{MANAGER}|95P::BUYR//ASMGJPJT 97A::SAFE//F2", TWO_FUNDS),
        ("95P::INVE//RIVLJPJT 97A::SAFE//F1", "two asset managers"),
        ("95P::INVE//FUNDJPJT 97A::SAFE//F1", "F1"),
        ("95R::INVE/BRKA/F1", "F1"),
    ],
)
def test_only_all_parties_stops_what_the_usual_fields_explain(parties, expected):
    raw = with_parties(confirmation("C1", "F1"), parties)
    assert_read("F1", raw, reading=USUAL)
    assert_read(expected, raw, reading=ALL, counterparties={"F1": RIVAL})


@pytest.mark.parametrize(("code", "expected"), [("F2", "F2"), ("F9", "not a firm")])
def test_the_buyer_may_be_a_fund_of_the_receiver(code, expected):
    assert_read(expected, with_parties(confirmation("C1", "F1"), f"95R::BUYR/ASMG/{code}"))


def test_the_buyer_may_be_a_fund_of_the_investor():
    raw = iso("C1", "F2")
    manager, code = (
        b"<Id><AnyBIC>ASMGJPJT</AnyBIC></Id>",
        b"<Id><PrtryId><Id>F2</Id><Issr>ASMG</Issr></PrtryId></Id>",
    )
    assert manager in raw
    assert_read("F2", raw.replace(manager, code).replace(b"<SfkpgAcct>F2</SfkpgAcct>", manager))


def ssi(code: str | None, account: str = "777", month: int = 1) -> StandingDetail:
    own = SettlementSide(agent="CUSTJPJT", account=account)
    return StandingDetail(account=code, since=date(2026, month, 1), place="JJSDJPJT", own=own)


@pytest.mark.parametrize(
    ("investor", "owner", "ssis", "expected"),
    [
        ("95P::INVE//ASMGJPJT", INVESTOR, [ssi("F2"), ssi("F1", "888")], "F2"),
        (f"95Q::INVE//{INVESTOR}", INVESTOR, [ssi("F2")], "F2"),
        ("95P::INVE//ASMGJPJT", INVESTOR, [ssi("F2"), ssi("F2", "888", 6), ssi("F1", month=6)], "F1"),
        ("95P::INVE//ASMGJPJT", INVESTOR, [ssi("F2", month=12)], UNKNOWN),
        ("95P::INVE//ASMGJPJT", INVESTOR, [ssi("F2"), ssi("F1")], UNKNOWN),
        ("95P::INVE//ASMGJPJT", INVESTOR, [ssi("F2"), ssi(None)], UNKNOWN),
        ("95P::INVE//ASMGJPJT", INVESTOR, [ssi(None)], UNKNOWN),
        ("95P::INVE//ASMGJPJT", BROKER, [ssi("F2")], UNKNOWN),
        ("95Q::INVE//F9", INVESTOR, [ssi("F2")], UNKNOWN),
        ("95Q::INVE//F1", INVESTOR, [ssi("F2")], TWO_FUNDS),
        ("95Q::INVE//F1", INVESTOR, [ssi("F2"), ssi("F1")], "F1"),
    ],
)
def test_an_account_names_a_fund_only_by_the_senders_ssi_for_that_fund(investor, owner, ssis, expected):
    raw, state = with_parties(allocation("A1", "F1"), f"{investor} 97A::SAFE//777"), NetworkState(NETWORK)
    with scratch_run(NetworkState(NETWORK), "sp2", {}, date(2026, 11, 20)) as run:
        for one in ssis:
            run.change_standing_data(owner, [one])
            refresh_rows(run.connection, state.fund_rows)
        assert_read(expected, raw, run.parser.directory.state)
    assert_read(expected, raw, state)


def with_beneficiary(raw: bytes, account: str, *, without: str = "OthrBizPties") -> bytes:
    held = f"<SfkpgAcct><Id>{account}</Id></SfkpgAcct>" if account else ""
    party = f"<TradBnfcryPty><Id><AnyBIC>ASMGJPJT</AnyBIC></Id>{held}</TradBnfcryPty></ConfPties>"
    return re.sub(rf"(?s)<({without})>.*?</\1>", "", raw.decode()).replace("</ConfPties>", party).encode()


@pytest.mark.parametrize(
    ("account", "without", "expected"),
    [
        ("F2", "OthrBizPties", "F2"),
        ("F2", "OthrBizPties|Buyr", "F2"),
        ("F9", "OthrBizPties", UNKNOWN),
        ("", "OthrBizPties", "missing"),
        ("F2", "Nothing", TWO_FUNDS),
        ("777", "Nothing", "F1"),
    ],
)
def test_the_beneficiary_may_name_the_fund(account, without, expected):
    assert_read(expected, with_beneficiary(iso("C1", "F1"), account, without=without), reading=ALL)


@pytest.mark.parametrize(
    ("number", "reading", "is_fund"), [(1, ALL, True), (0, ALL, False), (1, USUAL, False)]
)
def test_a_blocks_own_message_may_have_a_beneficiary(number, reading, is_fund):
    raw = with_beneficiary(fund(1), "F1").replace(b"<CurInstrNb>001", b"<CurInstrNb>00%d" % number)
    [decoded] = connect(raw, reading=reading).decode(raw)
    assert ("OthrBizPties" in decoded.fields) is is_fund


@pytest.mark.parametrize(
    ("replaced", "meaning", "expected"),
    [
        (b"EXEC", "commission", (56910, [])),
        (b"EXEC", "fee", (0, [56910])),
        (b"COAX", "commission", (56910, [5691])),
    ],
)
def test_only_a_lone_and_declared_local_commission_is_the_commission(replaced, meaning, expected):
    raw = confirmation("C1", "F1").replace(replaced, b"LOCO")
    [figures] = check(raw, reading={"lone_local_commission": meaning}).messages[-1].funds
    assert (figures.commission.amount, [one.charge.amount for one in figures.fees]) == expected


def test_only_the_declared_type_informs():
    sender = connect(notice := execution("N1", "30000"), reading={"informs": ["MT513"]})
    parser = MessageParser(MasterDataIndex(NETWORK))
    [receipt], [trade] = (parser.items(sender, DIGEST, raw) for raw in (notice, confirmation("C1", "F1")))
    assert receipt.answer.problems == ()
    assert not isinstance(trade, DirectReply)


def test_own_rules_for_the_fund_prevail(tmp_path: Path):
    raw = with_parties(confirmation("C1", "F1"), "95Q::INVE//F2 97A::SAFE//F1")
    rule = '[[field]]\nat = "CONFDET/CONFPRTY/95INVE/name"\nto = "funds[0]/account/code"\nwrites = false'
    (tmp_path / "MT515.toml").write_text(f'extends = "mt/MT515"\n{rule}')
    assert_read("F2", raw, mappings=str(tmp_path), reading=ALL)


def test_a_shipped_mapping_builds_on_the_own_one(tmp_path: Path):
    (tmp_path / "setr.027.toml").write_text('extends = "iso20022/setr.027"\necho = ["Id/TxId"]')
    assert connect(b"<", mappings=str(tmp_path)).mapping("setr.027.broker").echo == ("Id/TxId",)
