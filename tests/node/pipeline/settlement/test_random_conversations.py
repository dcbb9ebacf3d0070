"""In any order of any messages, custodians and trust banks end with both parties' latest figures."""

import os
import re
from collections import Counter
from pathlib import Path
from random import Random

import pytest
from scenes.nodes.instructing_node import BANKS, FIRMS, CustodianBooks, Sent, build_scene, send, within
from scenes.nodes.scene import Node, running
from scenes.settlement.replanning import assert_plans_at_rest
from scenes.trading.random_conversations import TARIFF, Conversation, Step

from node.pipeline.settlement.records.holds import HOLD

CONVERSATIONS = int(os.environ.get("YAKUJO_CONVERSATIONS", "12"))
STEPS = 10
OUTCOMES = """SELECT kind, status FROM outcome
    WHERE position IN (SELECT position FROM reference WHERE reference = ?) ORDER BY rowid"""
HOLDS = f"SELECT standing, {HOLD} FROM instruction WHERE expand(instruction) ->> '$.account.code' IN (?, ?)"  # noqa: S608 - a constant
CONFIRMED = {
    "fix": (r"\x0179=(\w+)", r"\x016=(\d+)", r"\x0180=(\d+)", r"\x01118=(\d+)"),
    "mt": (
        r"SAFE//([AB]\d+)",
        r":90B::DEAL//ACTU/JPY(\d+)",
        r":36B::CONF//UNIT/(\d+)",
        r":19A::SETT//JPY(\d+)",
    ),
}
"""A confirmation's fund, price, quantity and net amount."""


@pytest.mark.parametrize(
    ("contract", "tolerance"),
    [("matching/7", 0), ("matching/7", 2), ("matching/6", 2), ("matching/5", 2), ("matching/3", 2)],
)
@pytest.mark.usefixtures("earlier_intake")
async def test_every_output_has_the_last_stated_figures(tmp_path: Path, contract: str, tolerance: int):
    talks = [
        Conversation(n, Random(f"{contract} {tolerance} {n}"), tolerance, contract)
        for n in range(CONVERSATIONS)
    ]
    funds = [f"{fund}{one.number}" for one in talks for fund in "AB"]
    scene = build_scene(tmp_path, funds, contract, commission=TARIFF, compare=within(tolerance))
    books, statuses, counts, held = CustodianBooks(scene), dict[int, str](), Counter[str](), dict[int, str]()
    async with running(scene):
        for _ in range(STEPS):
            steps = [(one, one.draw()) for one in talks if not one.is_over]
            for talk, step in steps:
                await send(scene, step.party, *talk.write(step))
            sent = await books.receive()
            confirmed = {bank: read_confirmations(scene.sp1, bank) for bank in BANKS}
            for talk, step in steps:
                before = talk.agreed
                talk.follow(step, read_status(scene.sp1, step, talk.number, statuses))
                is_instructed = check_instructions(talk, books, sent)
                check_confirmations(talk, confirmed)
                if talk.agreed and not (talk.doubts or talk.has_objected or is_instructed):
                    reasons = scene.sp1.rows(HOLDS, f"A{talk.number}", f"B{talk.number}")
                    held.setdefault(talk.number, "\n".join((*talk.story, str(reasons))))
                if talk.agreed and talk.agreed != before:
                    counts[
                        f"{'unsound' if talk.doubts else 'sound'} {'instructed' if is_instructed else 'held'}"
                    ] += 1
        assert scene.sp1.rows("SELECT subject, error FROM set_aside") == []
        await assert_plans_at_rest(scene)
    print(f"agreements: {dict(counts)}")
    assert not held, "\n\n".join(held.values())
    assert counts["sound instructed"] >= CONVERSATIONS // 2


def read_status(node: Node, step: Step, number: int, statuses: dict[int, str]) -> str | None:
    """Return the trade's status after a step; None if the step was rejected."""
    rows = node.rows(OUTCOMES, step.reference)
    if not rows or rows[0][0] == "rejection":
        return None
    statuses[number] = rows[-1][1] or statuses.get(number, "NMAT")
    return statuses[number]


def check_instructions(talk: Conversation, books: CustodianBooks, sent: list[Sent]) -> bool:
    """Assert that nothing but the agreed figures is live; return whether all of them are."""
    story, is_complete = "\n".join(talk.story), True
    for fund in (f"A{talk.number}", f"B{talk.number}"):
        parts = [one for one in talk.agreed if one.fund == fund]
        live = [one for one in books.live.values() if one.fund == fund]
        custodians = sorted(one.custodian for one in live)
        assert len(custodians) == len(set(custodians)), story
        for one in live:
            assert "figures" not in talk.doubts, story
            assert one.quantity == sum(part.quantity for part in parts), story
            assert one.amount == sum(part.net for part in parts), story
            assert {part.day.replace("-", "") for part in parts if part.day} <= {one.day}, story
        news = [one for one in sent if one.fund == fund]
        assert all(one in live for one in news if not one.cancels), story
        assert {one[-3:] for one in news if one.cancels}.isdisjoint(one[-3:] for one in live), story
        is_complete &= not parts or custodians == sorted(FIRMS)
    return is_complete


def read_confirmations(node: Node, bank: str) -> dict[str, list[tuple[int, ...]]]:
    """Return price, quantity and net amount of the confirmations that stand at a trust bank, by fund."""
    standing = {}
    rows = node.rows("SELECT bytes FROM delivery WHERE client = ? ORDER BY number", bank)
    for text in (one for (raw,) in rows for one in re.split(r"8=FIX|\{1:F01", raw.decode())):
        for ended in re.findall(r"(?:\x01772=|:20C::PREV//)([^\x01\r]+)", text):
            standing.pop(ended, None)
        if re.search(r"\x01666=[01]|:23G:NEWM", text):
            [reference] = re.findall(r"(?:\x01664=|:20C::SEME//)([^\x01\r]+)", text)
            standing[reference] = [re.findall(pattern, text)[0] for pattern in CONFIRMED[bank]]
    found: dict[str, list[tuple[int, ...]]] = {}
    for fund, *figures in standing.values():
        found.setdefault(fund, []).append(tuple(map(int, figures)))
    return found


def check_confirmations(talk: Conversation, confirmed: dict[str, dict[str, list[tuple[int, ...]]]]) -> None:
    """Assert that each trust bank holds one confirmation of each agreed part, and no other."""
    for bank, funds in confirmed.items():
        for fund in {one.fund for one in talk.agreed}:
            expected = sorted((one.price, one.quantity, one.net) for one in talk.agreed if one.fund == fund)
            assert sorted(funds.get(fund, ())) == expected, "\n".join((bank, *talk.story))
