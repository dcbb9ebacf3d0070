"""A name and the sponsor's own code identify a guest, in its messages, copies and instructions."""

from contextlib import closing
from dataclasses import replace

import pytest
from guest_trades import allocation, hosting, report, rewrite
from scenes.manual.manual_shell import CONF
from scenes.messages.native_messages import affirmed, list_delivered_texts
from scenes.nodes.guest_scene import BIC, LEI, NAME, add_guests, load_state, new_guest
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.network_setup import lei as build_lei

from canonical.identifiers import LocalCode
from node.consortium.network.network_file import copy_network
from node.consortium.setup.settings import load_client_settings
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.guests.checks import check_updates
from node.pipeline.guests.updates import GuestUpdate
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.writers.firm_names import name_firm
from node.reporting.inspection.store_reader import StoreReader

STRANGER = build_lei("TESTSTRANGER")


def coded_guest(code: str = "KAEDE", sponsor: str = BROKER, issuer: str = "", **fields) -> GuestUpdate:
    codes = (LocalCode(code=code, issuer=issuer or sponsor),)
    return new_guest(sponsor, **{"lei": None, "bic": None, "codes": codes, **fields})


def report_to(party: str = "KAEDE|447=D", **head: str) -> bytes:
    return rewrite(report(**head), f"{BIC}|447=B", party)


@pytest.mark.parametrize(("lei", "party"), [(LEI, "kaede|447=D"), (None, "KAEDE|447=B")])
async def test_the_custodian_gets_the_name_and_the_sponsor_its_code(tmp_path, lei, party):
    async with hosting(tmp_path, coded_guest(lei=lei)) as host:
        await host.send(broker=report_to(party), fix=allocation())
        assert host.instructed(r":(95.::BUYR//[\w ]+)") == [f"95Q::BUYR//{NAME}"]
        sent = [one.raw.replace(b"\x01", b"|") for one in host.node.link.sent]
        [copy] = [one for one in sent if b"|35=J|" in one]
        assert b"|448=KAEDE|447=D|452=9|" in copy
        assert not [one for one in sent if b"GUEST" in one]
        assert host.find("KAEDE") == (1, {NAME})
        assert "GUEST" not in str(await host.call("list_trades"))


async def test_a_code_names_one_counterparty_of_each_sponsor(tmp_path):
    async with hosting(tmp_path, coded_guest()) as host:
        state = load_state(host.node)
    for taken in (coded_guest("ｋａｅｄｅ"), coded_guest(issuer="TSE", bic=BIC), coded_guest("ASMGJPJT")):
        assert [text.code for *_, text in check_updates(state, BROKER, [taken])] == ["sponsor_code_taken"]
    assert not list(check_updates(state, INVESTOR, [coded_guest(sponsor=INVESTOR)]))


@pytest.mark.parametrize(
    ("name", "written"), [("楓投信 / Kaede Asset", "Kaede Asset"), ("楓投信", LEI), ("BLUECAPS", "Bluecaps")]
)
def test_an_instructed_name_is_legible_and_no_bic(name, written):
    assert name_firm(coded_guest(name=name, lei=LEI).guest.party) == written


@pytest.mark.parametrize(("code", "source"), [("KAEDE", "D"), ("LAKESIDE", "B")])
async def test_another_firms_lei_beside_the_code_is_rejected(tmp_path, code, source):
    async with hosting(tmp_path, coded_guest(code)) as host:
        both = report_to(f"{code}|447={source}|452=9|448={INVESTOR}|447=N")
        await host.send(broker=rewrite(both, "453=1", "453=2"))
        assert "different firms" in list_delivered_texts(host.node, "broker")[-1]


@pytest.mark.parametrize(
    ("fields", "rejected"),
    [
        ({"lei": LEI}, ["TSE"]),
        ({"bic": BIC}, ["TSE"]),
        ({"lei": STRANGER}, []),
        ({"bic": "STRAJPJTOSA"}, []),
        ({}, []),
    ],
)
async def test_an_issuers_code_for_another_firm_does_not_name_a_guest(tmp_path, fields, rejected):
    """The other firm is a member, but no counterparty. Without an LEI or BIC, the guest may be that firm."""
    async with hosting(tmp_path, coded_guest("19998", INVESTOR, **fields)) as host:
        state = load_state(host.node)
    codes = tuple(LocalCode(code="19998", issuer=one) for one in ("TSE", "FIX"))
    member = state.public.by_lei[BROKER].model_copy(
        update={"lei": STRANGER, "bic": "STRAJPJT", "codes": codes}
    )
    state.public = copy_network(state.public, institutions=(*state.public.institutions, member))
    index = MasterDataIndex(state).for_firm(INVESTOR)
    parties = {one: {"broker": {"local": {"code": "19998", "issuer": one}}} for one in ("TSE", "FIX", "ASMG")}
    assert [issuer for issuer, party in parties.items() if index.find_unknown_codes(party)] == rejected


@pytest.mark.parametrize("sponsor", [BROKER, INVESTOR])
async def test_the_copies_of_every_format_name_the_guest(tmp_path, sponsor):
    async with hosting(tmp_path, coded_guest(sponsor=sponsor)) as host:
        raw = allocation() if sponsor == BROKER else rewrite(report(), BIC, "ASMGJPJT")
        with closing(host.node.reading()) as connection:
            state = StoreReader(host.node.settings, host.node.network, connection).network_state
            sender = build_client(host.node.clients[-1], state.now, None)
            [item] = MessageParser(MasterDataIndex(state)).items(sender, "0" * 64, raw)
    expected = {"fix": "448=KAEDE", "fix42": "=KAEDE", "fix50sp2": "448=KAEDE", "mt": f"//{NAME}"}
    expected |= {"iso20022": "<Id>KAEDE</Id>"} | ({} if sponsor == BROKER else {"cp932": ",KAEDE,"})
    for name, text in expected.items():
        path = CONF / "clients" / f"{'broker' if sponsor == BROKER else 'manager'}-{name}.toml"
        settings = load_client_settings(path).model_copy(update={"institution": sponsor})
        settings = settings.model_copy(update={"copies": settings.copies or {"confirmation": "setr.027"}})
        receiver = build_client(settings, state.now, "SPAAJPJT")
        receiver.guests = state.guests
        copies = [raw for one in item.submission.messages for raw in receiver.copy(one)]
        assert copies, name
        assert all(text.encode() in one and b"GUEST" not in one for one in copies), (name, copies)


async def test_a_closed_guests_system_is_rejected_until_the_guest_is_reopened(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(broker=report())
        closed = replace(host.guest, closed=True)
        await add_guests(host.scene, host.node, GuestUpdate(guest=closed, before=host.guest))
        await host.send(fix=affirmed("A1"))
        assert "is closed, so its messages" in list_delivered_texts(host.node, "fix")[-1]
        assert host.instructed() == []

        await add_guests(host.scene, host.node, GuestUpdate(guest=host.guest, before=closed))
        await host.send(fix=rewrite(affirmed("A1"), "07:00:00", "07:05:00"))
        assert "NEWM" in host.instructed()
