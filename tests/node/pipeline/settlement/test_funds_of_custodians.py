"""Where several custodians share the funds, each is instructed for its own, and no fund is left out."""

from pathlib import Path

import pytest
from scenes.messages.native_messages import amended, response
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, network
from scenes.nodes.scene import Scene, in_folder, running, until
from scenes.settlement.instructed_custodians import (
    agreed,
    custodian,
    list_sent_to,
    settled,
    status,
    with_custodians,
)

from node.pipeline.settlement.records.custodian_coverage import find_coverage_errors


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    return in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]}, has_ssis=True)


async def test_an_instruction_for_a_fund_that_no_custodian_holds_waits_for_one(scene: Scene):
    """A new fund is easily forgotten in the custodians' files."""
    async with running(scene):
        await with_custodians(scene.sp2, first=["F1"])
        await agreed(scene, "B-1")
        assert list_sent_to(scene.sp2, "first") == ["NEWM"]
        await until(scene.sp2.alarms)
        [(about, text)] = scene.sp2.alarms().items()
        assert about == f"custodian missing/{INVESTOR}"
        assert "no custodian's file here names F2 under `funds`" in text
        assert [("no custodian was instructed yet" in str(one.why)) for one in settled(scene.sp2)] == [
            False,
            True,
        ]
        await with_custodians(scene.sp2, first=["F1"], second=["F2"])
        await until(lambda: not scene.sp2.alarms())
        await scene.settled()
        assert (list_sent_to(scene.sp2, "first"), list_sent_to(scene.sp2, "second")) == (["NEWM"], ["NEWM"])
        assert [one.why for one in settled(scene.sp2)] == [(), ()]


async def test_the_cancellation_goes_to_the_custodian_that_was_instructed(scene: Scene):
    """If the fund has moved meanwhile, only the replacement goes to its new custodian."""
    async with running(scene):
        await with_custodians(scene.sp2, first=["F1"], second=["F2"])
        await agreed(scene, "B-1")
        await with_custodians(scene.sp2, first=["F9"], second=["F1", "F2"])
        await scene.sp1.arrives("broker", amended("B-2", "B-1"))  # F1's figures
        await scene.settled()
        await scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        await scene.settled()
        assert (list_sent_to(scene.sp2, "first"), list_sent_to(scene.sp2, "second")) == (
            ["NEWM", "CANC"],
            ["NEWM"],
        )
        cancellation = list_sent_to(scene.sp2, "first", r":20C::SEME//(\S+)")[-1]
        await scene.sp2.arrives("first", status(cancellation, "CPRC//CAND"))
        await scene.settled()
        assert (list_sent_to(scene.sp2, "first"), list_sent_to(scene.sp2, "second")) == (
            ["NEWM", "CANC"],
            ["NEWM", "NEWM"],
        )


@pytest.mark.parametrize(
    ("funds", "told"),
    [
        ({"first": ["F1"], "second": ["F2"]}, []),
        ({"first": []}, []),
        ({"first": [], "second": ["F2"]}, []),
        ({"first": [], "second": []}, ["first and second both cover F1, F2, whose instructions may be held"]),
        ({"first": ["F1"], "second": ["F3"]}, ["no custodian's file names F2 under `funds`"]),
    ],
)
def test_the_operator_is_warned_of_gaps_and_overlaps_in_the_custodians_funds(
    funds: dict[str, list[str]], told: list[str]
):
    clients = [custodian(name, held) for name, held in funds.items()]
    found = list(find_coverage_errors(clients, network()))
    assert len(found) == len(told)
    assert all(part in text for part, text in zip(told, found, strict=True))
