"""A resend changes nothing, and a conversation ends alike whether or not its messages had to wait."""

import re
import shutil
from contextlib import closing
from pathlib import Path
from random import Random

import pytest
from scenes.ledger.new_codes import declare_fund
from scenes.messages.native_messages import statuses
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import client
from scenes.nodes.scene import Scene, running, two_nodes, until
from scenes.settlement.custodians import custodian_settings
from scenes.trading.resent_conversations import FORMS, Conversation, Script, Step

from canonical.contracts import NEWEST
from canonical.contracts.facade import account_of
from node.operations.recovery.restore import restore_store
from node.pipeline.history.sides import iter_fund_lines, iter_open_sides
from node.pipeline.inbound import intake, part_assembly

SEEDS, SCRIPTS = 1, 3  # raise them for a longer search
KNOWN, LATE = ("F1", "F2"), ("F9", "F2")


@pytest.fixture
def scene(tmp_path: Path, monkeypatch) -> Scene:
    monkeypatch.setattr(part_assembly, "HEAD_SECONDS", 0)
    monkeypatch.setattr(intake, "LOOK_SECONDS", 0.05)  # within each `settled`
    made = two_nodes(tmp_path, MemoryLedger(), contract=NEWEST)
    managers = (client(name, unknown_code_wait_seconds=3600, copies={}) for name in sorted({*FORMS.values()}))
    made.sp2.clients, made.has_ssis = (*managers, custodian_settings("mt", {})), False
    return made


async def send(scene: Scene, talk: Conversation, step: Step, serial: int = 0) -> None:
    [(count,)] = scene.sp2.rows("SELECT COUNT(*) FROM raw")
    await scene.sp2.arrives(FORMS[talk.script.form], talk.encode(step, serial), f"file-{count}")


async def change_reference_data(scene: Scene) -> None:
    """Add the SSIs, which change every later submission, and the unknown fund."""
    await scene.approve_ssis()
    declare_fund(scene.sp2, "F9")
    await until(lambda: not scene.sp2.rows("SELECT 1 FROM waiting_message"))
    await scene.settled()


def allocated(scene: Scene, talk: Conversation) -> list[tuple[str, int]]:
    """List the funds and quantities that wait for the broker."""
    with closing(scene.sp2.reading()) as store:
        return sorted(
            (account_of(line.account).code, int(line.figures.quantity))
            for side in iter_open_sides(store)
            for one in side.statements
            if one.source.kind == "allocation_instruction"
            and one.source.reference.startswith(str(talk.price))
            for line in iter_fund_lines(store, side, one.source)
        )


def instructed(scene: Scene, talk: Conversation) -> list[tuple[str, int]]:
    texts = "".join(one.raw.decode() for one in scene.sp2.link.to("custodian"))
    found = re.findall(r"(?s)SETT//UNIT/(\d+),.*?SAFE//(\w+).*?SETT//JPY(\d+),", texts)
    return sorted((fund, int(units)) for units, fund, net in found if int(net) == int(units) * talk.price)


@pytest.mark.parametrize("seed", range(SEEDS))
@pytest.mark.parametrize("form", FORMS)
async def test_random_conversations_end_as_their_sender_meant(scene: Scene, form: str, seed: int):
    random = Random(seed)
    scripts = [Script(form, random) for _ in range(SCRIPTS)]
    twins = [(script, funds) for script in scripts for funds in (KNOWN, LATE)]
    talks = [Conversation(script, 100 + n, funds) for n, (script, funds) in enumerate(twins)]
    rounds = max(len(one.steps) for one in scripts)
    added = random.randrange(rounds // 3, rounds)
    async with running(scene):
        for turn in range(rounds):
            for talk in talks:
                for step in talk.script.steps[turn : turn + 1]:
                    await send(scene, talk, step, random.choice((0, turn)))
            await scene.settled()
            if turn == added:
                await change_reference_data(scene)
        for talk in talks:
            for step in dict.fromkeys(talk.script.steps):
                await send(scene, talk, step, random.choice((0, 99)))
        await scene.settled()
        ends = [(talk, allocated(scene, talk), rejected(scene, talk)) for talk in talks]
        wrong = [repr(end) for end in ends if end[1:] != (end[0].expected, [])]
        assert not wrong, "\n".join([f"the fund was added after turn {added}", *wrong])
        if form != "mt":  # an MT514 states no amounts, so it agrees nothing
            for talk in (one for one in talks if one.expected):
                await scene.sp1.arrives("broker", talk.report(talk.expected[0][1]))
            await scene.settled()
            assert [instructed(scene, talk) for talk in talks] == [talk.expected for talk in talks]


def rejected(scene: Scene, talk: Conversation) -> list[tuple[str, str]]:
    """List the rejections, except for cancelling a block that has ended with its last fund."""
    query = (
        "SELECT DISTINCT reference, text FROM refused WHERE reference LIKE ? AND reference NOT LIKE '%x_0'"
    )
    return scene.sp2.rows(query, f"{talk.price}%")


def start(form: str, funds: tuple[str, str] = KNOWN, price: int = 100) -> Conversation:
    return Conversation(Script(form, Random(0)), price, funds)


async def play(scene: Scene, talk: Conversation, *steps: Step, serial: int = 0) -> str:
    """Send messages one by one, and return the answers to the last."""
    name, before = FORMS[talk.script.form], 0
    for step in steps:
        before = len(scene.sp2.link.to(name))
        await send(scene, talk, step, serial)
        await scene.settled()
    return "".join(one.raw.decode(errors="replace") for one in scene.sp2.link.to(name)[before:])


HEAD, FIRST, SECOND = (Step(f"a{part}", 100, part) for part in range(3))


async def test_a_resent_fund_is_answered_with_its_own_status(scene: Scene):
    iso, mt, cancel = start("iso"), start("mt", price=101), Step("x", 0, 2, "a2")
    async with running(scene):
        await play(scene, iso, HEAD, FIRST, SECOND)
        await scene.sp1.arrives("broker", iso.report(100))
        await change_reference_data(scene)
        assert "MAGR" in await play(scene, iso, SECOND, serial=1)
        answer = await play(scene, iso, cancel, SECOND)
        assert "your cancellation 100x is waiting" in answer
        assert "MAGR" not in answer
        assert re.findall(r"25D::(\S+)", await play(scene, mt, FIRST, SECOND, cancel, SECOND)) == [
            "CPRC//CAND"
        ]


@pytest.mark.parametrize("store", ["kept", "lost"])
async def test_a_fund_that_was_cancelled_in_an_incomplete_set_stays_cancelled(scene: Scene, store: str):
    talk = start("iso")
    async with running(scene):
        await play(scene, talk, HEAD, FIRST, Step("x", 0, 1, "a1"))
        if store == "lost":
            await scene.sp2.stop()
            shutil.rmtree(scene.sp2.folder)
            restore_store(scene.sp2.folder)
            await scene.sp2.start()
            await scene.settled()
        assert "CxlCmpltd" in await play(scene, talk, HEAD, SECOND, FIRST, serial=1)
        assert allocated(scene, talk) == []
        await play(scene, talk, FIRST._replace(name="b1"))
        assert allocated(scene, talk) == [("F1", 100), ("F2", 100)]


async def test_cancelling_a_waiting_amendment_leaves_the_agreed_trade(scene: Scene):
    async with running(scene):
        await scene.sp1.arrives("broker", start("fix").report(100))
        await play(scene, start("fix"), Step("a", 100))
        answer = await play(scene, start("fix", LATE), Step("b", 200, 0, "a"), *[Step("x", 0, 0, "b")] * 2)
        assert "100b is cancelled" in answer
        await change_reference_data(scene)
        assert statuses(scene.sp2) == ["MAGR"]


async def test_an_old_message_does_not_undo_its_replacement_under_the_same_reference(scene: Scene):
    csv, mt = start("csv", LATE), start("mt", price=101)
    async with running(scene):
        await play(scene, csv, Step("a", 100), Step("a", 700), Step("a", 100))
        assert "not_allowed" in await play(scene, csv, Step("a", 100))
        await play(scene, mt, FIRST, FIRST._replace(quantity=700), FIRST, SECOND)
        await change_reference_data(scene)
        assert allocated(scene, csv) == [("F2", 700), ("F9", 700)]
        assert allocated(scene, mt) == [("F1", 700), ("F2", 100)]
        await play(scene, csv, Step("a", 100), Step("b", 100, 0, "a"))
        assert allocated(scene, csv) == [("F2", 100), ("F9", 100)]


async def test_fix_accepts_the_cancellation_of_a_waiting_message(scene: Scene):
    talk, new, cancel = start("fix", LATE), Step("a", 100), Step("x", 0, 0, "a")
    async with running(scene):
        for step, codes in ((new, ["3"]), (cancel, ["0", "0"]), (cancel, ["0"]), (new, ["1"])):
            expected = [*list_fix_statuses(scene), *codes]
            await play(scene, talk, step)
            await until(lambda expected=expected: list_fix_statuses(scene) == expected)


def list_fix_statuses(scene: Scene) -> list[str]:
    return re.findall(r"\x0187=(.)", "".join(one.raw.decode() for one in scene.sp2.link.to(FORMS["fix"])))


async def test_a_waiting_trade_is_not_booked_beside_what_may_correct_its_date(scene: Scene):
    talk, later = start("csv", LATE), start("csv").encode(Step("a", 700), 0).replace(b"11/20", b"11/24")
    async with running(scene):
        await play(scene, talk, Step("a", 100))
        await scene.sp2.arrives(FORMS["csv"], later)
        await scene.settled()
        await change_reference_data(scene)
        assert allocated(scene, talk) == [("F1", 700), ("F2", 700)]
        [(name, text)] = rejected(scene, talk)
        assert (name, "your trade of 2026-11-24 has this reference" in text) == ("100a", True)


@pytest.mark.parametrize("form", ["fragments", "mt"])
async def test_a_correction_in_parts_may_name_a_waiting_correction(scene: Scene, form: str):
    def parts(name: str, quantity: int, target: str) -> list[Step]:
        ends = [str(part) * (form == "mt") for part in (1, 2)]
        return [Step(name + end, quantity, n, target and target + end) for n, end in enumerate(ends, 1)]

    async with running(scene):
        await play(scene, start(form), *parts("a", 100, ""))
        await play(scene, start(form, LATE), *parts("b", 200, "a"), *parts("c", 300, "b"))
        await change_reference_data(scene)
        assert (allocated(scene, start(form)), rejected(scene, start(form))) == (
            [("F2", 300), ("F9", 300)],
            [],
        )


async def test_new_funds_under_a_resent_block_message_are_no_second_trade(scene: Scene):
    talk, others = start("iso"), (Step("b1", 150, 1), Step("b2", 50, 2))
    async with running(scene):
        await play(scene, talk, HEAD, FIRST, SECOND)
        await scene.sp2.arrives("iso", b"".join(talk.encode(one, 0) for one in (HEAD, *others)))
        await scene.settled()
        assert allocated(scene, talk) == [("F1", 100), ("F2", 100)]
        assert [name for name, _ in rejected(scene, talk)] == ["100a0"]
