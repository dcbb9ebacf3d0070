"""Every user action passes one gate, by its kind and by the larger amount before or after it."""

import asyncio
from collections.abc import Iterator

import pytest
from gate_scene import (
    FIGURES,
    LARGE,
    NAMING_SHEETS,
    NUMBERS,
    OTHER_SMALL,
    SHEETS,
    SMALL,
    THIRD,
    Firm,
    finish,
    prepare,
    propose,
    send,
    send_sheet,
)
from gate_scene import firms as firms  # noqa: PLC0414 - a fixture
from gate_scene import scene as scene  # noqa: PLC0414 - a fixture
from scenes.messages.messages import HEADER, block
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import Scene, until
from scenes.page.page_users import person

from node.consortium.setup.page_settings import Act
from node.workflow.action_handlers import approvals
from node.workflow.action_handlers.protocol import ActionStatus

pytestmark = pytest.mark.asyncio(loop_scope="module")


BUTTONS = ("button", "bulk", "api")
WAYS = {
    "accept": (*BUTTONS, *FIGURES, *SHEETS, *NAMING_SHEETS),
    "correct": (*FIGURES, *SHEETS, *NAMING_SHEETS),
    "affirm": (*BUTTONS, *SHEETS),
    "confirm": (*BUTTONS, *SHEETS),
    "consent": (*BUTTONS, *NAMING_SHEETS),
    "refuse": BUTTONS,
    "cancel": (*BUTTONS, *NAMING_SHEETS),
    "new": SHEETS,
}
"""Each kind of action, with every way in which it can be sent."""


def cases() -> Iterator[tuple[str, str, str, str, bool]]:
    """Yield a held case for each action and way, and a free one for each way.

    The gate judges only the messages: test_effect_guards.py has the amounts before and after each action.
    """
    for kind, ways in WAYS.items():
        has_amount_before = kind not in ("affirm", "confirm", "new")
        before, after = (LARGE, SMALL) if has_amount_before else (SMALL, LARGE)
        for way in ways:
            yield kind, way, before, after, True
            if kind == "accept":  # an acceptance can be sent in every way
                yield kind, way, SMALL, OTHER_SMALL, False


@pytest.mark.parametrize(("kind", "way", "before", "after", "waits"), list(cases()))
async def test_every_way_to_send_every_action(
    scene: Scene, firms: dict[str, Firm], kind: str, way: str, before: str, after: str, *, waits: bool
):
    firm = firms[BROKER if kind == "confirm" else INVESTOR]
    number = await prepare(scene, kind, before, after)
    firm.require(*([] if kind == "new" else [kind]))
    sent = firm.count_sent()
    assert await send(firm, kind, way, number, after) is waits
    await scene.settled()
    if waits:
        assert firm.count_sent() == sent
        assert await firm.approve() is ActionStatus.DONE
        await scene.settled()
    assert firm.count_sent() == sent + 1


@pytest.mark.parametrize(
    ("kind", "way", "rule", "waits"),
    [
        ("cancel", "upload naming it", ["correct"], True),
        ("correct", "upload", ["accept", "affirm", "cancel"], False),
        ("affirm", "upload", ["accept", "correct"], False),
        ("new", "upload", list(Act), False),
    ],
)
async def test_a_rule_holds_the_actions_that_it_names(
    scene: Scene, firms: dict[str, Firm], kind: str, way: str, rule: list[str], *, waits: bool
):
    number = await prepare(scene, kind, LARGE, "50000001")
    firms[INVESTOR].require(*rule)
    assert await send(firms[INVESTOR], kind, way, number, "50000001") is waits
    await scene.settled()
    if waits:  # a pending cancellation would block later cases from affirming an equal trade
        assert await firms[INVESTOR].approve() is ActionStatus.DONE
        await scene.settled()


@pytest.mark.parametrize("way", ["button", "upload"])
@pytest.mark.parametrize("restarts", [False, True])
async def test_an_approval_is_carried_out_once_when_a_slow_ledger_has_it(
    scene: Scene, firms: dict[str, Firm], monkeypatch: pytest.MonkeyPatch, way: str, *, restarts: bool
):
    firm = firms[INVESTOR]
    number, sent = await propose(scene, firm, way), firm.count_sent()
    monkeypatch.setattr(approvals, "ON_LEDGER_SECONDS", 0.05)
    firm.node.ledger.available = False
    assert [await firm.approve() for _ in range(2)] == [ActionStatus.LATER] * 2
    assert firm.count_sent() == sent
    if restarts:
        await firm.node.stop()
        firm.node.ledger.available = True
        await firm.node.start()
        await until(lambda: firm.count_sent() > sent)
    await finish(scene, firm)
    assert firm.count_sent() == sent + 1
    assert "Nobody has to act" in (await firm.browser.get(f"/trades/B{number}")).text


async def test_a_late_approval_lapses_where_the_trade_has_changed_meanwhile(
    scene: Scene, firms: dict[str, Firm], monkeypatch: pytest.MonkeyPatch
):
    firm = firms[INVESTOR]
    number, sent = await propose(scene, firm), firm.count_sent()
    monkeypatch.setattr(approvals, "ON_LEDGER_SECONDS", 0.05)
    firm.node.ledger.available = False
    assert await firm.approve() is ActionStatus.LATER
    rows = HEADER + block(f"R{number}", order=f"T{number}", commission=THIRD)
    rows = rows.replace("処理区分,", "処理区分,元参照番号,").replace("新規,", f"訂正,A{number},")
    await firm.node.arrives("investor", rows.encode("cp932"))
    await until(lambda: not firm.node.rows("SELECT 1 FROM raw WHERE state = 'stored'"))
    await finish(scene, firm)
    monkeypatch.undo()
    assert await firm.approve() is ActionStatus.CHANGED
    assert firm.count_sent() == sent


async def test_a_correction_right_after_a_new_row_is_a_correction(scene: Scene, firms: dict[str, Firm]):
    firm, number = firms[INVESTOR], next(NUMBERS)
    firm.require("correct")
    firm.node.ledger.available = False
    told = [await send_sheet(firm, "new", "upload", number, each) for each in (LARGE, SMALL)]
    await finish(scene, firm)
    assert told == ["done", "proposed"]


async def test_nobody_waits_while_a_firm_waits_for_the_ledger(
    scene: Scene, firms: dict[str, Firm], monkeypatch: pytest.MonkeyPatch
):
    firm = firms[INVESTOR]
    await propose(scene, firm)
    monkeypatch.setattr(approvals, "ON_LEDGER_SECONDS", 600)
    firm.node.ledger.available = False
    approval = asyncio.create_task(firm.approve())
    await until(lambda: bool(firm.desk._tools.completions))
    for lei in (RIVAL, INVESTOR):
        answer = await firm.desk.handle_as(
            person("mori", lei, "act"), "act", {"trade": "none", "offer": "none"}
        )
        assert answer.status is ActionStatus.CHANGED
    assert not approval.done()
    await finish(scene, firm)
    assert await approval is ActionStatus.DONE


async def test_nobody_approves_an_own_proposal_under_another_spelling(scene: Scene, firms: dict[str, Firm]):
    await propose(scene, firms[INVESTOR])
    assert await firms[INVESTOR].approve(name=" ＴＡＮＡＫＡ") is ActionStatus.FORBIDDEN


@pytest.mark.parametrize(
    "lines",
    ["a,b\n" + "x" * 200_000, "a,b,c\n" * 3_000 + "x" * 200_000, "a,b,c\n" * 30_000 + "a," * 100_000],
    ids=len,
)
async def test_typed_text_that_is_too_large_for_a_table_is_not_sent(firms: dict[str, Firm], lines: str):
    browser = firms[INVESTOR].browser
    shown = await browser.get((await browser.post("/send", lines=lines)).to)
    assert shown.status == 200
    assert "/now" not in shown.text
