"""A settled quantity never settles again, and users are alerted if it differs from the agreed trade."""

from contextlib import closing
from datetime import UTC, date, datetime, timedelta

import pytest
from instructed_trade import F1, TWO_INSTRUCTIONS, consented, to_do
from instructed_trade import scene as scene  # noqa: PLC0414 - a fixture
from scenes.messages.messages import fix
from scenes.messages.native_messages import amended, broker_cancellation, response
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import Scene
from scenes.page.break_views import viewed
from scenes.page.page_views import viewing
from scenes.settlement.instructed_custodians import Custodians, find_matches, settled, status
from scenes.settlement.settlement_views import confirmation

from adapters.clock import epoch_microseconds
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.setup.cards import SetupError
from node.operations.governance.custodian_notes import build_phone_cancellation
from node.pipeline.settlement.status.fund_status import list_settlement_statuses
from node.reporting.breaks.day_summary import explain_trade, summarize_day
from node.reporting.trade_index.index import TradeIndex


async def test_no_other_instruction_follows_one_that_has_settled_in_part(scene: Scene):
    """The custodian cancels the rest: all of the changed trade would be 8,000 shares too many."""
    [(reference, _)] = scene.sp2.rows(F1)
    await scene.sp2.arrives("custodian", confirmation(reference, 8_000, 22_789_040))
    await scene.settled()
    custodians = Custodians(scene)
    await custodians.take_new("sp2")
    await consented(scene, amended("B-2", "B-1"), "B-2")
    [cancellation] = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
    await scene.sp2.arrives("custodian", status(cancellation, "CPRC//CAND"))
    assert await custodians.take_new("sp2") == []
    assert scene.sp2.rows(F1) == [(reference, "kept")]
    assert to_do(scene) == ["Your custodian has settled all or a part of it by an earlier instruction."]
    with viewed(scene.sp2) as view, pytest.raises(SetupError, match="it cannot be replaced"):
        build_phone_cancellation(view, reference, "Hanako Tanaka")


def halved(reference: str, replaces: str) -> bytes:
    """The broker's amendment of F1 from 20,000 to 10,000 shares, for 28,486,300 yen."""
    changes = {"53=30000": "53=20000", "80=20000": "80=10000", "137=5691": "137=2845"}
    changes["154=56944146"] = "154=28486300"
    fields = amended(reference, replaces, "28455").decode().split("\x01")[2:-2]
    return fix(*(changes.get(one, one).split("=", 1) for one in fields))


@pytest.mark.parametrize("is_amended_first", [True, False])
async def test_a_trade_amended_to_its_settled_part_is_settled(scene: Scene, is_amended_first):
    [(reference, _)], custodians = scene.sp2.rows(F1), Custodians(scene)
    await scene.sp2.arrives("custodian", confirmation(reference, 10_000, 28_486_300))
    await custodians.take_new("sp2")
    if is_amended_first:
        await consented(scene, halved("B-2", "B-1"), "B-2")
        [cancellation] = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
        assert to_do(scene) != []  # the other half can still settle
        await scene.sp2.arrives("custodian", status(cancellation, "CPRC//CAND"))
    else:
        await scene.sp2.arrives("custodian", status(reference, "IPRC//CAND"))
        await consented(scene, halved("B-2", "B-1"), "B-2")
    assert await custodians.take_new("sp2") == []
    assert (scene.sp2.rows(F1), to_do(scene)) == ([(reference, "settled")], [])
    assert (settled(scene.sp2)[0].quantity, settled(scene.sp2)[0].net.amount) == (10_000, 28_486_300)
    async with viewing(scene.sp2) as page:
        cash = await page.text("/cash?day=2026-11-25")
    assert ("you pay 56,972,600 yen net" in cash, "A further" in cash) == (True, False)

    await scene.sp1.arrives("broker", amended("B-3", "B-2", "56910"))  # the instructed figures again
    await scene.settled()
    await scene.sp2.arrives("iso", response("X-2", "AFFI", ExctgPtyTxId="B-3"))
    assert await custodians.take_new("sp2") == []
    assert to_do(scene) == ["Your custodian has settled all or a part of it by an earlier instruction."]


async def test_users_are_alerted_when_a_cancelled_instruction_settles_after_all(scene: Scene):
    """The instruction has been replaced by then."""
    [(reference, _)] = scene.sp2.rows(F1)
    custodians = Custodians(scene)
    await custodians.take_new("sp2")
    await consented(scene, amended("B-2", "B-1"), "B-2")
    [cancellation] = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
    await scene.sp2.arrives("custodian", status(cancellation, "CPRC//CAND"))
    assert find_matches(r":23G:(\S+)", await custodians.take_new("sp2")) == ["NEWM"]
    assert to_do(scene) == []
    await scene.sp2.arrives("custodian", confirmation(reference, 20_000, 56_972_601))
    await scene.settled()
    assert to_do(scene) == [TWO_INSTRUCTIONS]


async def test_users_are_alerted_when_a_trade_changes_after_it_has_settled(scene: Scene):
    [(reference, _)] = scene.sp2.rows(F1)
    await scene.sp2.arrives("custodian", confirmation(reference, 20_000, 56_972_601))
    await scene.settled()
    assert to_do(scene) == []
    await consented(scene, amended("B-2", "B-1"), "B-2")
    assert to_do(scene) == ["Your custodian has settled all or a part of it by an earlier instruction."]


async def test_users_are_alerted_that_a_cancelled_trade_can_still_settle(scene: Scene):
    custodians = Custodians(scene)
    await custodians.take_new("sp2")
    await consented(scene, broker_cancellation("B-2", "B-1"), "B-2")
    first, second = find_matches(r":20C::SEME//(\S+)", await custodians.take_new("sp2"))
    [unanswered] = to_do(scene)
    assert "your custodian has not confirmed the cancellation" in unanswered
    await scene.sp2.arrives("custodian", status(first, "CPRC//DEND"))
    await scene.sp2.arrives("custodian", status(second, "CPRC//CAND"))
    await scene.settled()
    said = "The trade is cancelled, but your custodian has denied the cancellation of its instruction."
    assert to_do(scene) == [said]
    with viewed(scene.sp2) as view:
        told = explain_trade(view, INVESTOR, "B-1", from_microseconds(epoch_microseconds()))
    assert told is not None
    assert told.reason.en == said


async def test_users_are_alerted_to_a_trade_that_fails_to_settle_on_time(scene: Scene):
    """The alert lasts while the custodian reports the trade, up to ten days; an unreported one is over."""
    [(reference, _)] = scene.sp2.rows(F1)
    late = status(reference, "SETT//PENF")
    await scene.sp2.arrives("custodian", late)
    await scene.settled()

    def told(day: int, today: int = 0) -> list[str]:
        at = datetime(2026, 11, 1, 3, tzinfo=UTC) + timedelta(days=(today or day) - 1)
        with TradeIndex(scene.sp2.folder) as index, viewed(scene.sp2) as view:
            found = summarize_day(view, index, INVESTOR, date(2026, 11, day), at).settlement
        return [f"{one.title.en} {one.text.en}" for one in found]

    said = "Your custodian cannot settle it yet."
    assert told(25) == [f"{said} It settles on 2026-11-25."]
    assert told(26) == told(25, today=26) == [f"{said} It should have settled on 2026-11-25."]
    await scene.sp2.arrives("custodian", confirmation(reference, 20_000, 56_972_601))
    await scene.settled()
    assert told(26) == []


async def test_a_custodian_may_use_one_reference_for_all_its_messages(scene: Scene):
    """The reference may be its own number for the instruction. A repeated message counts once."""
    [(reference, _)] = scene.sp2.rows(F1)
    [(trade,)] = scene.sp2.rows("SELECT DISTINCT trade FROM instruction")
    for told, stage, count in (
        ("MTCH//NMAT", "unmatched", 1),
        ("MTCH//MACH", "matched", 2),
        ("MTCH//MACH", "matched", 2),
        ("MTCH//NMAT", "unmatched", 3),
    ):
        await scene.sp2.arrives("custodian", status(reference, told))
        await scene.settled()
        with closing(scene.sp2.reading()) as connection:
            assert list_settlement_statuses(connection, INVESTOR, trade)[0].stage == stage
        assert len(scene.sp2.rows("SELECT 1 FROM custodian_answer")) == count
