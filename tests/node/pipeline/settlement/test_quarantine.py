"""Custodians' lists, and cancellations during and after a quarantine."""

import io
import re
import shutil
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path

import pytest
from instructed_trade import consented, to_do
from openpyxl import Workbook
from scenes.messages.native_messages import amended, broker_cancellation
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import Node, running, until
from scenes.page.break_views import viewed
from scenes.settlement.instructed_custodians import agreed, answered, find_matches, settled, status
from scenes.settlement.settlement_views import with_custodian

from canonical.settlement.lifecycle import State
from node.consortium.setup.settings import SettingsError
from node.operations.recovery.quarantine_steps import list_held_instructions, pair_instructions
from node.operations.recovery.restore import restore_store
from node.pipeline.settlement.records.quarantine import Quarantine, write_quarantine
from node.reporting.breaks.day_summary import explain_trade

BEGUN = Quarantine(since=None, ssis=(INVESTOR,), users=(), sp="sp2")


async def restart(node: Node, state: Quarantine) -> None:
    await node.stop()
    write_quarantine(node.folder, state)
    await node.start()


def list_sent(node: Node) -> list[bytes]:
    return [one.raw for one in node.link.sent if one.client == "custodian"]


@pytest.mark.parametrize("has_ended", [False, True])
async def test_a_cancellation_in_quarantine_is_a_possible_duplicate(tmp_path: Path, has_ended):
    async with running(scene := with_custodian(tmp_path)):
        await agreed(scene, "B-1")
        await restart(scene.sp2, BEGUN.model_copy(update={"has_ended": has_ended}))
        await consented(scene, broker_cancellation("B-2", "B-1"), "B-2")
        marks = [b"{PDE:" in one for one in list_sent(scene.sp2) if b":23G:CANC" in one]
        assert marks == [not has_ended] * 2


@pytest.mark.parametrize("change", [broker_cancellation, amended])
async def test_an_instruction_that_the_custodian_had_already_is_cancelled_by_hand(tmp_path: Path, change):
    async with running(scene := with_custodian(tmp_path)):
        await restart(scene.sp2, BEGUN)
        await agreed(scene, "B-1")
        held = tuple(one.reference for one in settled(scene.sp2))
        await restart(scene.sp2, BEGUN.model_copy(update={"instructed": held, "has_ended": True}))
        await until(lambda: all("by hand" in str(one.why) for one in settled(scene.sp2)))
        await consented(scene, change("B-2", "B-1"), "B-2")
        [title] = to_do(scene)
        assert ("no cancellation was sent" in title, list_sent(scene.sp2)) == (True, [])


ISIN, HEAD = "JP3633400001", "Reference,Quantity,Amount,Date,Account,"
THEIRS = ["Y000000000000001", "Y000000000000002"]


async def hold_trade(scene) -> list:
    await restart(scene.sp2, BEGUN)
    await agreed(scene, "B-1")
    with closing(scene.sp2.reading()) as connection:
        return [one.instruction for one in list_held_instructions(connection)]


def write_lines(held: list, form: str = "{} {} {} {} {}") -> str:
    return "".join(
        form.format(theirs, one.quantity, one.net.amount, one.terms.settlement_date, one.own_account) + "\n"
        for theirs, one in zip(THEIRS, held, strict=False)
    )


def write_list(held: list, form: str = "{},{},{},{},{}", isin: str = ISIN, side: str = "RECE") -> str:
    return f"{HEAD}ISIN,Side\n" + write_lines(held, f"{form},{isin},{side}")


def pair(scene, content: str | bytes) -> Quarantine:
    with viewed(scene.sp2) as view:
        raw = content.encode() if isinstance(content, str) else content
        return pair_instructions(view, BEGUN, "custodian", raw).model_copy(update={"has_ended": True})


async def test_a_list_is_paired_by_its_terms_however_it_is_saved(tmp_path: Path):
    async with running(scene := with_custodian(tmp_path)):
        held = await hold_trade(scene)
        book, saved = Workbook(), io.BytesIO()
        for theirs, one in zip(THEIRS, held, strict=True):
            sheet = book.create_sheet()
            sheet.append(
                ["Reference", "Your ref", "Account", "Qty", "Amount", "Settlement Date", "ISIN", "Side"]
            )
            sheet.append(
                [
                    "C-1",
                    theirs,
                    one.own_account,
                    one.quantity,
                    one.net.amount,
                    one.terms.settlement_date,
                    ISIN,
                    "Buy",
                ]
            )
        book.save(saved)

        def choose(lines: str, gap: str) -> str:
            return re.sub(
                "|".join(THEIRS), lambda at: at[0] + gap + held[THEIRS.index(at[0])].reference, lines
            )

        japanese = write_lines(held, '{4},{3:%Y/%m/%d},"{2:,}","{1:,}",{0},買,' + ISIN)
        for content in (
            write_list(held),
            choose(write_lines(held), " "),
            choose(write_lines(held, "{}\t{:,}\t{:,}\t{:%Y%m%d}\t{}"), "\t").encode("utf-16"),
            "\ufeffRef;Quantity;Net amount;Value date;Account;ISIN;Direction\n"
            + write_lines(held, "{};{};{},00;{:%d.%m.%Y};{};" + f"{ISIN};Receive"),
            f"未決済一覧\n口座番号,決済日,決済金額,数量,参照番号,売買,ISIN\n{japanese}合計,,1,1,,,\n".encode(
                "cp932"
            ),
            saved.getvalue(),
        ):
            assert pair(scene, content).known_as == {
                held[0].reference: THEIRS[0],
                held[1].reference: THEIRS[1],
            }
        assert pair(scene, "").known_as == pair(scene, "Reference,Quantity\n").known_as == {}


async def test_a_row_that_is_not_accounted_for_releases_nothing(tmp_path: Path):
    async with running(scene := with_custodian(tmp_path)):
        held = await hold_trade(scene)
        chosen, head = f"{THEIRS[0]} {held[0].reference}", HEAD
        for content, cause in (
            (chosen, "add the custodian's quantity"),
            (f"{chosen} 1 2 2099-01-05 X", r"(?s)quantity 1,.*amount 2,.*2099-01-05,.*account X,"),
            (write_list(held, "{},{},{}.5,{},{}"), "the custodian has the amount 56972601.5"),
            (write_lines(held) * 2, "line 3: Y000000000000001 is listed twice"),
            (write_list([held[0]] * 2), "line 3: no held instruction is left"),
            (write_list(held, isin="US0378331005"), "has the ISIN US"),
            (write_list(held, side="DELI"), "has the direction deliver"),
            (write_lines(held), "line 1: .* may be another trade's: .* its ISIN and direction\n"),
            (write_list(held, isin=""), "for its ISIN\n"),
            (write_list(held, side=""), "for its direction\n"),
            (f"{head}Status\n" + write_lines(held, "{},{},{},{},{},Cancelled"), "delete the line once"),
            (f"{head}\n" + write_lines(held, ",{1},{2},{3},{4},"), "line 2: write the instruction's ref"),
        ):
            with pytest.raises(SettingsError, match=cause):
                pair(scene, content)


async def test_equal_terms_are_paired_only_if_the_instructions_would_settle_alike(
    tmp_path: Path, monkeypatch
):
    async with running(scene := with_custodian(tmp_path)):
        first, second = await hold_trade(scene)
        twins = [first, first.model_copy(update={"reference": second.reference})]
        monkeypatch.setattr("node.operations.recovery.list_comparison._list_candidates", lambda *_: twins)
        assert list(pair(scene, write_list(twins)).known_as.values()) == THEIRS
        twins[1] = twins[1].model_copy(update={"place": "BOJPJPJT"})
        with pytest.raises(SettingsError, match="fit, but differ in: parties"):
            pair(scene, write_list(twins))


@pytest.mark.parametrize("is_restored", [False, True])
async def test_a_paired_instruction_is_answered_and_cancelled_like_any_other(tmp_path: Path, is_restored):
    async with running(scene := with_custodian(tmp_path)):
        await restart(scene.sp2, pair(scene, write_list(await hold_trade(scene))))
        await scene.settled()
        if is_restored:
            await scene.sp2.stop()
            shutil.rmtree(scene.sp2.folder)
            restore_store(scene.sp2.folder)
            await scene.sp2.start()
            await scene.settled()
        assert [(one.reference, one.state) for one in settled(scene.sp2)] == [
            (one, State.DELIVERED) for one in THEIRS
        ]
        await answered(scene, status(THEIRS[0], "IPRC//REJT"))
        assert (settled(scene.sp2)[0].state, list_sent(scene.sp2)) == (State.REJECTED, [])
        await consented(scene, broker_cancellation("B-2", "B-1"), "B-2")
        assert find_matches(r"PREV//(\w+)", [one.decode() for one in list_sent(scene.sp2)]) == THEIRS


async def test_a_trade_that_is_cancelled_during_the_comparison_is_cancelled_at_the_custodian(tmp_path: Path):
    async with running(scene := with_custodian(tmp_path)):
        state = pair(scene, write_list(await hold_trade(scene)))
        await consented(scene, broker_cancellation("B-2", "B-1"), "B-2")
        await restart(scene.sp2, state)
        await until(lambda: len(list_sent(scene.sp2)) == 2)
        assert find_matches(r"PREV//(\w+)", [one.decode() for one in list_sent(scene.sp2)]) == THEIRS


async def test_an_instruction_that_the_custodian_had_already_is_shown_as_live(tmp_path: Path):
    async with running(scene := with_custodian(tmp_path)):
        await restart(scene.sp2, BEGUN)
        await agreed(scene, "B-1")
        known = {one.reference: f"OLD-{one.account}" for one in settled(scene.sp2)}
        ended = {"instructed": tuple(known), "known_as": known, "has_ended": True}
        await restart(scene.sp2, BEGUN.model_copy(update=ended))
        await until(lambda: all("OLD-" in str(one.why) for one in settled(scene.sp2)))
        with viewed(scene.sp2) as view:
            why = explain_trade(view, INVESTOR, "B-1", datetime(2026, 11, 20, 3, tzinfo=UTC))
    assert why.step.en.startswith("Do not instruct again.")
    live = {one.reference: one.amount for one in why.outcome.settlement.live}
    assert live == {"OLD-F1": "56972601", "OLD-F2": "28486300"}
