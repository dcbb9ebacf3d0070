"""The copies of a cancelled trade end once, for each client that was sent them."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
from desk_messages import CANCEL, REPLACE
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks
from scenes.nodes.network_setup import BROKER, INVESTOR, client
from simulated_desks import DESK_CLIENTS

from canonical.message import Kind

MANAGER = "manager-desk-fix"


def set_copies(monkeypatch: pytest.MonkeyPatch, name: str, **copies: str) -> None:
    settings = DESK_CLIENTS[name].model_copy(update={"copies": {Kind(kind): copies[kind] for kind in copies}})
    monkeypatch.setitem(DESK_CLIENTS, name, settings)


async def agree(desks: Desks) -> None:
    await desks.state(INVESTOR, "J", "M1")
    await desks.state(BROKER, "AS", "B1")
    assert desks.statuses() == ["MAGR"]


async def cancel_by_consent(desks: Desks) -> dict[str, str]:
    """Let the asset manager cancel, so that the broker sends no cancellation of its confirmation."""
    await desks.state(INVESTOR, "J", "M2", action=CANCEL, earlier="M1")
    return await desks.accept(BROKER, "P", "", "M2")


def list_cancelled(text: str) -> list[str]:
    """List the confirmations that some FIX messages cancel."""
    messages = text.split("8=FIX")
    return [re.search(r"\|772=([^|]+)", one)[1] for one in messages if "|35=AK|" in one and "|666=2|" in one]


async def test_a_consent_cancels_the_copies_once_and_an_answer_to_that_is_harmless(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        copies = (await cancel_by_consent(desks))[MANAGER]
        assert list_cancelled(copies) == ["B1/1", "B1/2"]
        for reference in re.findall(r"\|664=([^|]+)", copies):
            await desks.accept(INVESTOR, "AU", "", reference)
        late = await desks.state(BROKER, "AS", "B2", action=CANCEL, earlier="B1")
        assert MANAGER not in late
        assert "rejected" not in [one.cause for firm in (BROKER, INVESTOR) for one in desks.queue(firm)]

        sent = len(desks.node.link.sent)
        await desks.node.stop()
        await desks.node.start()
        await desks.scene.settled()
        assert [one for one in desks.node.link.sent[sent:] if one.kind == "copy"] == []


async def test_confirmations_that_repeat_a_report_end_with_it(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        for fund in BLOCK.funds:
            await desks.state(BROKER, "AK", f"C{fund}", fund=fund, allocation="M1")
        assert list_cancelled((await cancel_by_consent(desks))[MANAGER]) == ["B1/1", "B1/2", "CD1", "CD2"]


async def test_a_cancellation_of_a_replaced_message_ends_its_replacement(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        await desks.state(BROKER, "AS", "B2", action=REPLACE, earlier="B1", block=replace(BLOCK, rate=12))
        await desks.state(INVESTOR, "J", "M2", action=CANCEL, earlier="M1")
        received = await desks.state(BROKER, "AS", "B3", action=CANCEL, earlier="B1")
        assert (desks.statuses(), list_cancelled(received[MANAGER])) == (["CANA"], ["B2/1", "B2/2"])


async def test_a_replacement_that_crosses_an_accepted_cancellation_is_not_revived(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        await desks.state(INVESTOR, "J", "M2", action=CANCEL, earlier="M1")
        await desks.state(BROKER, "AS", "B2", action=REPLACE, earlier="B1", block=replace(BLOCK, rate=12))
        # The broker still states the replacement, so its copy stays until the broker cancels that too.
        assert list_cancelled((await desks.accept(BROKER, "P", "", "M2"))[MANAGER]) == []
        assert desks.statuses() == ["CANA", "NMAT"]
        before = len(desks.node.link.sent)
        await desks.accept(INVESTOR, "AT", "", "B2")
        assert "MAGR" not in desks.statuses()
        received = await desks.state(BROKER, "AS", "B3", action=CANCEL, earlier="B2")
        assert list_cancelled(received[MANAGER]) == ["B2/1", "B2/2"]
        assert [one for one in desks.node.link.sent[before:] if b":23G:NEWM" in one.raw] == []


async def test_each_copy_ends_if_the_firms_cancel_different_equal_slices(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        for number in "12":
            await desks.state(INVESTOR, "J", f"M{number}")
            await desks.state(BROKER, "AS", f"B{number}")
        await desks.state(INVESTOR, "J", "M3", action=CANCEL, earlier="M1")
        received = await desks.state(BROKER, "AS", "B3", action=CANCEL, earlier="B2")
        assert sorted(desks.statuses()) == ["CANA", "MAGR"]
        assert re.findall(r"\|7[12]=([^|]+)", received["broker-desk-fix"]) == ["2", "M1"]
        assert list_cancelled(received[MANAGER]) == ["B2/1", "B2/2"]


async def test_an_accepted_amendment_leaves_the_copy_of_the_allocation_until_the_trade_ends(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        await desks.state(BROKER, "AS", "B2", action=REPLACE, earlier="B1", block=replace(BLOCK, rate=12))
        assert "|35=J|" not in (await desks.accept(INVESTOR, "AT", "", "B2"))["broker-desk-fix"]
        await desks.state(BROKER, "AS", "B3", action=CANCEL, earlier="B2")
        received = await desks.accept(INVESTOR, "AT", "", "B3")
        assert re.findall(r"\|7[12]=([^|]+)", received["broker-desk-fix"]) == ["2", "M1"]
        assert list_cancelled(received[MANAGER]) == ["B2/1", "B2/2"]


@pytest.mark.parametrize(
    ("name", "copies", "pattern", "found"),
    [
        ("mt", {"confirmation": "MT515"}, r"(?s):23G:CANC.*?PREV//(\S+)", ["B1/1", "B1/2"]),
        ("csv", {"confirmation": "confirmation"}, r",取消,([^,]+)", ["B1/1", "B1/2"]),
        ("csv", {"execution_notice": "notice"}, r",取消,([^,]+)", ["B1"]),
        ("iso", {"confirmation": "setr.027", "cancellation": "setr.029"}, r"<ExctgPtyTxId>([^<]+)", ["B1"]),
    ],
)
async def test_each_format_cancels_its_copies(tmp_path: Path, monkeypatch, name, copies, pattern, found):
    set_copies(monkeypatch, f"manager-desk-{name}", **copies)
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        assert re.findall(pattern, (await cancel_by_consent(desks))[f"manager-desk-{name}"]) == found


async def test_a_drop_copy_is_cancelled_with_the_trade_and_not_by_the_request(tmp_path: Path, monkeypatch):
    bank = DESK_CLIENTS[MANAGER].model_copy(update={"name": "bank", "drop_copy": True, "reads": {}})
    monkeypatch.setitem(DESK_CLIENTS, "bank", bank)
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        assert "bank" not in await desks.state(BROKER, "AS", "B2", action=CANCEL, earlier="B1")
        assert list_cancelled((await desks.accept(INVESTOR, "AT", "", "B2"))["bank"]) == ["B1/1", "B1/2"]


async def test_a_client_that_is_newer_than_the_trade_gets_no_cancellation(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        await desks.node.stop()
        desks.node.clients += (client("fix").model_copy(update={"name": "later"}),)
        await desks.node.start()
        received = await cancel_by_consent(desks)
        assert (list_cancelled(received[MANAGER]), list_cancelled(received.get("later", ""))) == (
            ["B1/1", "B1/2"],
            [],
        )


async def test_the_end_of_a_trade_discloses_no_withheld_amount(tmp_path: Path):
    other = replace(BLOCK, funds={"F1": 700}, price=1700, order="ORDER2")
    async with open_desks(tmp_path, own_figures_first=True) as desks:
        await agree(desks)
        withheld = await desks.state(BROKER, "AS", "B9", block=other, order="ORDER2")
        assert "|35=AK|" not in withheld.get(MANAGER, "")
        copies = (await cancel_by_consent(desks))[MANAGER]
        assert (list_cancelled(copies), "B9" in copies) == (["B1/1", "B1/2"], False)
