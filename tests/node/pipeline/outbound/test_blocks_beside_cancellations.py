"""An asset manager on MT sends a numbered set while its cancellations of an agreed trade await consent."""

import re
from dataclasses import replace

import pytest
from desk_messages import CANCEL
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks, write
from scenes.nodes.network_setup import BROKER, INVESTOR

FIRST = replace(BLOCK, funds={"D1": 1100, "D2": 2300})
SECOND = replace(BLOCK, funds={"D1": 500, "D2": 800}, price=3000)


async def send_funds(desks: Desks, firm: str, kind: str, name: str, **changes) -> dict[str, str]:
    messages = (write(firm, kind, name + fund, fund=fund, **changes) for fund in BLOCK.funds)
    return await desks.send(firm, kind, *messages)


@pytest.mark.parametrize(
    ("version", "order", "action"),
    [("matching/8", "ORDER2", "0"), ("matching/8", "ORDER1", "1"), ("matching/9", "ORDER1", "0")],
)
async def test_a_separate_block_is_told_from_a_rebooking(tmp_path, version, order, action):
    """AllocTransType (71) is 0 for a new block, and 1 for a replacement. No instruction changes yet."""
    async with open_desks(tmp_path, contract=version) as desks:
        await send_funds(desks, INVESTOR, "MT514", "A", block=FIRST)
        await send_funds(desks, BROKER, "AK", "C", block=FIRST, allocation="AD1")
        for fund in FIRST.funds:
            await desks.accept(INVESTOR, "MT517", f"Y{fund}", f"C{fund}")
        assert desks.statuses() == ["MAGR"]
        for fund in FIRST.funds:
            await desks.state(
                INVESTOR, "MT514", f"X{fund}", block=FIRST, fund=fund, action=CANCEL, earlier=f"A{fund}"
            )

        received = await send_funds(desks, INVESTOR, "MT514", "B", block=SECOND, group="OTHER", order=order)
        assert re.findall(r"\|71=(\d)", received["broker-desk-fix"]) == [action]
        assert not received.keys() & {"broker-custodian", "manager-custodian"}
