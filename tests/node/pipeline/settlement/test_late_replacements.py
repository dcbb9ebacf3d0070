"""A broker's replacements arrive after it has accepted the trade's cancellation, and each is affirmed."""

import re
from dataclasses import replace

import pytest
from desk_messages import CANCEL, REPLACE
from scenes.nodes.desk_scene import BLOCK, open_desks
from scenes.nodes.network_setup import BROKER, INVESTOR

FIRST, SECOND, THIRD = (replace(BLOCK, funds={"D1": n, "D2": 1000 - n}) for n in (600, 500, 400))


async def confirm_cancellations(desks):
    for one in [one for one in desks.node.link.sent if b":23G:CANC" in one.raw and "custodian" in one.client]:
        text = one.raw.decode()
        header = "{1:F01" + re.search(r"\{2:I54\d(\w{8})", text)[1] + "AXXX0000000000}{2:I548SPAAJPJTXXXXN}"
        name = re.search(r"PREV//(\S+)", text)[1]
        link = ("16R:LINK", f"20C::RELA//{name}", "16S:LINK")
        status = ("16R:STAT", "25D::IPRC//CAND", "16S:STAT")
        fields = ("16R:GENL", f"20C::SEME//{name[::-1]}", "23G:INST", *link, *status, "16S:GENL")
        await desks.node.arrives(one.client, "\r\n:".join((header + "{4:", *fields)).encode() + b"\r\n-}")
    await desks.scene.settled()


@pytest.mark.parametrize("contract", ["matching/8", "matching/9"])
async def test_a_fund_that_is_agreed_twice_is_instructed_once(tmp_path, contract):
    async with open_desks(tmp_path, contract=contract) as desks:
        await desks.state(INVESTOR, "J", "J1", block=FIRST)
        await desks.state(BROKER, "AS", "S1", block=FIRST)
        for fund in FIRST.funds:
            await desks.state(BROKER, "AK", f"C{fund}", block=FIRST, fund=fund)
        await desks.state(INVESTOR, "J", "X1", block=FIRST, action=CANCEL, earlier="J1")
        await desks.accept(BROKER, "P", "", "X1")
        assert desks.statuses() == ["CANA"]
        await confirm_cancellations(desks)
        before = len(desks.node.link.sent)
        await desks.state(
            BROKER, "AK", "RD2", block=SECOND, fund="D2", action=REPLACE, earlier="CD2", allocation="J1"
        )
        await desks.accept(INVESTOR, "AU", "U1", "RD2")
        await desks.state(INVESTOR, "J", "J2", block=SECOND)
        await desks.state(BROKER, "AS", "S3", block=THIRD, action=REPLACE, earlier="S1", allocation="J2")
        await desks.accept(INVESTOR, "AU", "U2", "S3")
        assert desks.statuses() == ["CANA", "MAGR", "MAGR"]
        for firm, custodian in ((BROKER, "broker-custodian"), (INVESTOR, "manager-custodian")):
            sent = [one.raw for one in desks.node.link.sent[before:] if one.client == custodian]
            assert re.findall(rb"SETT//UNIT/(\d+)", b"".join(sent)) == [b"500"]
            assert desks.queue(firm)
