"""The work queue names trades that would otherwise settle wrongly, or never match, without a word."""

from dataclasses import replace
from datetime import UTC, date, datetime, time
from pathlib import Path

import pytest
from desk_messages import CANCEL, REPLACE, write_acceptance
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks, write
from scenes.nodes.network_setup import BROKER, INVESTOR, client
from scenes.stores.store_reader import open_reader
from scenes.tooling.fixed_date import AFTER_SETTLEMENT, TRADE_DAY

from node.consortium.setup.cut_offs import CutOff
from node.pipeline.trade_view.shares import read_coverage


async def agree_with_notice(desks: Desks, notice: str, confirmation: str) -> None:
    await desks.state(BROKER, notice, "N1")
    await desks.state(INVESTOR, "J", "M1")
    for fund in BLOCK.funds:
        await desks.state(BROKER, confirmation, f"C{fund}", fund=fund)
    assert desks.statuses() == ["MAGR"]


@pytest.mark.parametrize(("notice", "confirmation"), [("MT513", "MT515"), ("AS-block", "AK")])
async def test_both_firms_see_an_agreed_trade_without_its_notice(
    tmp_path: Path, notice: str, confirmation: str
):
    async with open_desks(tmp_path) as desks:
        await agree_with_notice(desks, notice, confirmation)
        await desks.state(BROKER, notice, "N2", action=CANCEL, earlier="N1")
        assert [one.cause for one in desks.queue(INVESTOR)] == ["consent"]
        await desks.accept(INVESTOR, "AT", "", "N2")
        [ours], [theirs] = desks.queue(BROKER), desks.queue(INVESTOR)
        assert desks.statuses() == ["MAGR"]
        assert ours.title.en.startswith("You have cancelled your execution notice N1")
        assert theirs.title.en.startswith("Broker has cancelled its execution notice N1")
        assert (ours.dismissible, theirs.dismissible) == (ours.key, theirs.key)
        await desks.state(INVESTOR, "J", "M2", action=CANCEL, earlier="M1")
        await desks.accept(BROKER, "P", "", "M2")
        assert desks.statuses() == ["CANA"]
        assert "settlement-notice" not in [
            one.group for one in (*desks.queue(BROKER), *desks.queue(INVESTOR))
        ]


@pytest.mark.parametrize(
    "groups",
    [
        pytest.param(["settlement-request"], marks=pytest.mark.starts_at(TRADE_DAY), id="on the trade date"),
        pytest.param([], marks=pytest.mark.starts_at(AFTER_SETTLEMENT), id="after settlement"),
    ],
)
async def test_a_notice_that_stays_in_force_is_in_no_queue(tmp_path: Path, groups: list[str]):
    """The broker only sees that its request was rejected, up to the settlement date."""
    async with open_desks(tmp_path) as desks:
        await agree_with_notice(desks, "MT513", "MT515")
        await desks.state(BROKER, "MT513", "N2", action=CANCEL, earlier="N1")
        refusal = write_acceptance("MT509", INVESTOR, "NO", "N2", "").replace(b"CAND", b"DEND")
        await desks.send(INVESTOR, "MT509", refusal)
        assert (desks.statuses(), desks.queue(INVESTOR)) == (["MAGR"], ())
        assert [one.group for one in desks.queue(BROKER)] == groups


async def test_a_correction_sent_as_new_is_queued_but_a_resend_is_not(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await agree_with_notice(desks, "MT513", "MT515")
        await desks.state(BROKER, "MT515", "CD1", fund="D1")
        await desks.state(INVESTOR, "J", "M1")
        assert (desks.queue(BROKER), desks.queue(INVESTOR)) == ((), ())
        await desks.state(BROKER, "MT515", "NEW", fund="D1", block=replace(BLOCK, rate=8))
        assert [(one.cause, one.message) for one in desks.queue(BROKER)] == [("rejected", "NEW")]
        await desks.state(
            BROKER, "MT515", "NEW", fund="D1", block=replace(BLOCK, rate=8), action=REPLACE, earlier="CD1"
        )
        assert "rejected" not in [one.cause for one in desks.queue(BROKER)]


@pytest.mark.usefixtures("earlier_intake")
async def test_too_many_equal_slices_are_named_and_match_by_the_remedy(tmp_path: Path):
    """Only slices at one price are too many."""
    slices = [{"block": replace(BLOCK, price=1500, funds={"D1": 4000}), "order": "ORDER1"}] * 33
    async with open_desks(tmp_path, contract="matching/7") as desks:
        for firm, kind, name in ((BROKER, "AS", "B"), (INVESTOR, "J", "M")):
            await desks.send(
                firm, kind, *(write(firm, kind, f"{name}{n}", **one) for n, one in enumerate(slices))
            )
        assert "MAGR" not in desks.statuses()
        for done, rest in ((0, range(20)), (20, range(20, 33))):
            for firm in (BROKER, INVESTOR):
                items = desks.queue(firm)
                assert len(items) == 2 * (33 - done)
                assert all("latest 32 messages" in one.title.en and "tag 70" in one.step.en for one in items)
            cited = (
                {"action": REPLACE, "earlier": f"B{n}", "allocation": f"M{n}", **slices[n]} for n in rest
            )
            await desks.send(
                BROKER, "AS", *(write(BROKER, "AS", f"R{one['earlier']}", **one) for one in cited)
            )
        assert desks.statuses().count("MAGR") == 33
        assert (desks.queue(BROKER), desks.queue(INVESTOR)) == ((), ())


@pytest.mark.parametrize(
    ("cut_offs", "settles", "due"),
    [
        ({}, 24, datetime(2026, 11, 20, 14, 59, 59, tzinfo=UTC)),  # Monday the 23rd is a holiday in Tokyo
        ({"GB": CutOff(at=time(9))}, 25, datetime(2026, 11, 24, 14, 59, 59, tzinfo=UTC)),
        (
            {"JP": CutOff(at=time(9)), "JP3": CutOff(at=time(12, 20))},
            25,
            datetime(2026, 11, 25, 3, 20, tzinfo=UTC),
        ),
        ({"JP": CutOff(at=time(18), days_before=2)}, 26, datetime(2026, 11, 24, 9, tzinfo=UTC)),
        ({"JP": CutOff(at=time(18), days_before=1)}, 20, datetime(2026, 11, 20, 9, tzinfo=UTC)),
    ],
)
async def test_a_held_instruction_is_due_by_the_cut_off(
    tmp_path: Path, cut_offs: dict, settles: int, due: datetime
):
    block = replace(BLOCK, settlement_date=date(2026, 11, settles))
    async with open_desks(tmp_path, has_ssis=False, cut_offs=cut_offs) as desks:
        await desks.state(INVESTOR, "J", "M1", block=block)
        assert "manager-custodian" not in await desks.state(BROKER, "AS", "B1", block=block)
        assert [(one.cause, one.deadline) for one in desks.queue(INVESTOR)] == [("settlement", due)]


@pytest.mark.parametrize(
    ("cut_offs", "cause"),
    [
        ({"Tokyo": {"at": "12:00"}}, "beginning of an ISIN"),
        ({"JP": {"at": "12:00+09:00"}}, "without an offset"),
        ({"JP": {"at": "12:00"}}, "file of a custodian"),
    ],
)
def test_wrong_cut_offs_are_rejected(cut_offs: dict, cause: str):
    with pytest.raises(ValueError, match=cause):
        client("fix", cut_offs=cut_offs)


async def test_single_confirmations_of_all_allocated_funds_wait_for_the_affirmation(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        for fund in BLOCK.funds:
            await desks.state(INVESTOR, "MT514", f"M{fund}", fund=fund)
        for fund in BLOCK.funds:
            await desks.state(BROKER, "AK", f"C{fund}", fund=fund)
        [(trade,)] = desks.node.rows("SELECT DISTINCT trade FROM outcome WHERE status = 'PEND'")
        with open_reader(desks.node) as view:
            assert read_coverage(view.connection, trade).is_confirmed
