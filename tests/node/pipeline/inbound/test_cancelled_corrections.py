"""An asset manager corrects an agreed block, or single funds of it, and then cancels those corrections."""

import re
from dataclasses import replace

import pytest
from desk_messages import CANCEL, NEW, REPLACE
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks, write
from scenes.nodes.network_setup import BROKER, INVESTOR

AGREED = replace(BLOCK, funds={"D1": 4000, "D2": 600})
CORRECTED = replace(AGREED, price=1510)
# At 1,500 yen, with 10 basis points of commission and 10 % tax on that.
NETS = {"D1": "6006600", "D2": "900990"}


async def agree(desks: Desks) -> None:
    for fund in AGREED.funds:
        await desks.state(INVESTOR, "MT514", f"A{fund}", block=AGREED, fund=fund)
    for fund in AGREED.funds:
        await desks.state(BROKER, "AK", f"C{fund}", block=AGREED, fund=fund, allocation="AD1")
        await desks.accept(INVESTOR, "MT517", f"Y{fund}", f"C{fund}")
    assert desks.statuses() == ["MAGR"]


def write_change(reference: str, action: int, earlier: str, block=CORRECTED) -> bytes:
    """Write an MT514 without the counts of field 99B, for the fund that ends its reference."""
    raw = write(INVESTOR, "MT514", reference, block=block, fund=reference[1:], action=action, earlier=earlier)
    return re.sub(rb":99B::\S+\r\n", b"", raw)


def list_cancelled(desks: Desks) -> list[list[str]]:
    """List the amounts of the instructions that each custodian is asked to cancel."""
    cancellations = [one for one in desks.node.link.sent if b":23G:CANC" in one.raw]
    return [
        sorted(
            re.search(r"SETT//JPY(\d+)", one.raw.decode())[1] for one in cancellations if one.client == name
        )
        for name in ("broker-custodian", "manager-custodian")
    ]


@pytest.mark.parametrize("is_together", [False, True], ids=["waits-for-consent", "waits-for-the-ledger"])
@pytest.mark.parametrize(
    ("corrected", "cancelled", "reply"),
    [
        ("D1 D2", "D1 D2", "AK"),
        ("D1 D2", "D1 D2", "P"),
        ("D2", "D1 D2", "AK"),
        ("D1", "D1", "AK"),
        ("D2", "D2", "AK"),
    ],
)
async def test_cancelling_a_funds_correction_cancels_the_fund(
    tmp_path, corrected, cancelled, reply, is_together
):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        messages = [write_change(f"R{fund}", REPLACE, f"A{fund}") for fund in corrected.split()]
        for fund in cancelled.split():
            earlier, block = (f"R{fund}", CORRECTED) if fund in corrected else (f"A{fund}", AGREED)
            messages.append(write_change(f"X{fund}", CANCEL, earlier, block))
        for batch in [messages] if is_together else [[message] for message in messages]:
            await desks.send(INVESTOR, "MT514", *batch)
        assert desks.statuses() == ["CREQ"]
        assert desks.queue(BROKER)
        assert list_cancelled(desks) == [[], []]

        for fund in cancelled.split():
            if reply == "P":
                await desks.accept(BROKER, "P", "", f"X{fund}")
            else:
                await desks.state(
                    BROKER, "AK", f"Z{fund}", block=AGREED, fund=fund, action=CANCEL, earlier=f"C{fund}"
                )
        assert list_cancelled(desks) == [[NETS[fund] for fund in cancelled.split()]] * 2
        assert desks.statuses() == ["CANA" if cancelled == "D1 D2" else "MAGR"]


async def test_a_bare_consent_reopens_the_trade_until_the_broker_cancels_its_fund(tmp_path):
    """The block keeps its quantity, since matching/8 counts the cancelled correction as a reallocation."""
    async with open_desks(tmp_path, contract="matching/8") as desks:
        await agree(desks)
        await desks.send(INVESTOR, "MT514", write_change("RD2", REPLACE, "AD2"))
        await desks.send(INVESTOR, "MT514", write_change("XD2", CANCEL, "RD2"))
        await desks.accept(BROKER, "P", "", "XD2")
        assert desks.statuses() == ["PEND"]
        assert list_cancelled(desks) == [[NETS["D1"], NETS["D2"]]] * 2
        assert desks.queue(INVESTOR)
        await desks.state(BROKER, "AK", "ZD2", block=AGREED, fund="D2", action=CANCEL, earlier="CD2")
        assert desks.statuses() == ["MAGR"]


async def test_a_bare_consent_cancels_only_the_corrected_fund(tmp_path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        await desks.send(INVESTOR, "MT514", write_change("RD2", REPLACE, "AD2"))
        await desks.send(INVESTOR, "MT514", write_change("XD2", CANCEL, "RD2"))
        await desks.accept(BROKER, "P", "", "XD2")
        assert desks.statuses() == ["MAGR"]
        assert list_cancelled(desks) == [[NETS["D2"]]] * 2
        await desks.state(BROKER, "AK", "ZD2", block=AGREED, fund="D2", action=CANCEL, earlier="CD2")
        assert desks.statuses() == ["MAGR"]
        assert list_cancelled(desks) == [[NETS["D2"]]] * 2


async def test_the_agreed_figures_sent_again_keep_the_fund(tmp_path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        await desks.send(INVESTOR, "MT514", write_change("RD2", REPLACE, "AD2"))
        await desks.send(INVESTOR, "MT514", write_change("SD2", REPLACE, "RD2", AGREED))
        assert desks.statuses() == ["MAGR"]
        assert list_cancelled(desks) == [[], []]


async def test_cancelling_a_cancellation_only_withdraws_it(tmp_path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        await desks.send(INVESTOR, "MT514", write_change("XD2", CANCEL, "AD2", AGREED))
        await desks.send(INVESTOR, "MT514", write_change("WD2", CANCEL, "XD2", AGREED))
        assert desks.statuses() == ["MAGR"]
        assert list_cancelled(desks) == [[], []]


async def test_cancelling_a_rebooking_leaves_the_funds_cancellation_to_be_answered(tmp_path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        await desks.send(INVESTOR, "MT514", write_change("XD2", CANCEL, "AD2", AGREED))
        await desks.send(INVESTOR, "MT514", write_change("ND2", NEW, ""))
        received = await desks.send(INVESTOR, "MT514", write_change("YD2", CANCEL, "ND2"))
        assert set(re.findall(r"by (\w+): consent or reject", received["broker-desk-fix"])) == {"XD2"}
        assert list_cancelled(desks) == [[], []]

        await desks.state(BROKER, "AK", "ZD2", block=AGREED, fund="D2", action=CANCEL, earlier="CD2")
        assert desks.statuses() == ["MAGR"]
        assert list_cancelled(desks) == [[NETS["D2"]]] * 2


async def test_cancelling_the_correction_of_a_whole_block_cancels_the_trade(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "A1", block=AGREED)
        for fund in AGREED.funds:
            await desks.state(BROKER, "AK", f"C{fund}", block=AGREED, fund=fund, allocation="A1")
            await desks.accept(INVESTOR, "AU", f"Y{fund}", f"C{fund}")
        assert desks.statuses() == ["MAGR"]
        await desks.state(INVESTOR, "J", "R1", block=CORRECTED, action=REPLACE, earlier="A1")
        await desks.state(INVESTOR, "J", "X1", block=CORRECTED, action=CANCEL, earlier="R1")
        assert desks.statuses() == ["CREQ"]

        await desks.accept(BROKER, "P", "", "X1")
        assert desks.statuses() == ["CANA"]
        assert list_cancelled(desks) == [[NETS["D1"], NETS["D2"]]] * 2
