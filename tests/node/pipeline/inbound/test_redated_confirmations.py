"""A confirmation may repeat a report's new settlement date before that report is agreed."""

from dataclasses import replace
from datetime import date

import pytest
from desk_messages import CANCEL
from scenes.nodes.desk_scene import BLOCK, open_desks, write
from scenes.nodes.network_setup import BROKER, INVESTOR

MOVED = replace(BLOCK, settlement_date=date(2026, 11, 27))


@pytest.mark.parametrize(
    ("reported", "is_together", "rejections"),
    [
        pytest.param(MOVED, True, 0, id="waits-for-the-ledger"),
        pytest.param(MOVED, False, 0, id="waits-for-consent"),
        pytest.param(replace(MOVED, settlement_date=date(2026, 11, 30)), False, 1, id="a-third-date"),
        pytest.param(replace(MOVED, rate=12), True, 1, id="other-amounts"),
    ],
)
async def test_only_the_reported_change_may_be_repeated(tmp_path, reported, is_together, rejections):
    async with open_desks(tmp_path) as desks:
        await desks.state(BROKER, "AS", "R1")
        await desks.accept(INVESTOR, "setr", "A1", "R1")
        assert desks.statuses() == ["MAGR"]
        messages = [
            write(BROKER, "AS", "X1", action=CANCEL, earlier="R1"),
            write(BROKER, "AS", "R2", block=reported),
            write(BROKER, "AK", "C1", block=MOVED, fund="D1"),
        ]
        for batch in [messages] if is_together else [[message] for message in messages]:
            received = await desks.send(BROKER, "AS", *batch)
        assert received["broker-desk-fix"].count("is agreed for settlement on") == rejections
        assert "|940=3|" not in received["broker-desk-fix"], "nothing is affirmed before the consent"
        assert desks.statuses() == ["CREQ"]
