"""Random trading days on a clock, and a reader of the report pages.

trades = plan_timed_days(seed=1)
scene = clocked_scene(folder)
async with running(scene):
await send_timed_days(scene, trades)
"""

import html
import re
from collections import defaultdict
from dataclasses import dataclass, replace
from datetime import datetime, time, timedelta
from pathlib import Path
from random import Random
from urllib.parse import parse_qsl, urlsplit
from zoneinfo import ZoneInfo

from canonical.contracts import NEWEST
from node.consortium.network_state.ledger_time import to_microseconds
from scenes.messages.messages import file
from scenes.messages.native_messages import broker_cancellation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, SERVED, founded
from scenes.nodes.scene import Scene, in_folder
from scenes.trading.random_days import CLIENTS, PlannedTrade, Story, broker_report, investor_rows, plan_days

TOKYO = ZoneInfo("Asia/Tokyo")
BREAKS = (Story.COMMISSION, Story.PRICE)
_STORIES = (*[Story.AGREED] * 4, *BREAKS, Story.COMMISSION, Story.BROKER_ONLY, Story.INVESTOR_ONLY)
_ANSWERS = [timedelta(seconds=seconds) for seconds in (30, 6 * 3_600, 6 * 3_600 + 1)]  # also at the cut-off
_CORRECTIONS = (None, timedelta(minutes=1), timedelta(minutes=50), timedelta(hours=24))


@dataclass(frozen=True)
class TimedTrade:
    """A trade, with when the broker reports it, the investor answers, and the investor corrects a break."""

    plan: PlannedTrade
    reported: datetime
    answered: datetime
    corrected: datetime | None
    is_cancelled: bool

    @property
    def agreed(self) -> datetime | None:
        """When both sides have the same figures."""
        return self.answered if self.plan.is_agreed else self.corrected


def plan_timed_days(seed: int, count: int = 30) -> list[TimedTrade]:
    """Plan trades that the broker reports at 10:00 on their trade date."""
    chance, found = Random(seed), []
    for plan in plan_days(seed, count, _STORIES):
        reported = datetime.combine(plan.day, time(10), TOKYO)
        answered = reported + chance.choices(_ANSWERS, (5, 1, 1))[0]
        delay = chance.choice(_CORRECTIONS) if plan.story in BREAKS else None
        may_cancel = plan.story is Story.BROKER_ONLY and plan.investor == INVESTOR
        is_cancelled = may_cancel and chance.random() < 0.6
        found.append(TimedTrade(plan, reported, answered, delay and answered + delay, is_cancelled))
    return found


def clocked_scene(folder: Path) -> Scene:
    """A scene on the newest matching version, whose clocks stand before the first trade."""
    scene, network = in_folder(folder, MemoryLedger()), founded(SERVED, NEWEST)
    for node in scene.nodes.values():
        node.network = network
    _set_clocks(scene, datetime(2026, 11, 18, 9, tzinfo=TOKYO))
    return scene


async def send_timed_days(scene: Scene, trades: list[TimedTrade]) -> None:
    """Send every message at its time."""
    messages = defaultdict(list)
    for one in trades:
        plan, client = one.plan, CLIENTS[one.plan.investor][0]
        if plan.story is not Story.INVESTOR_ONLY:
            messages[one.reported].append((scene.sp1, "broker", broker_report(plan)))
        if plan.story is not Story.BROKER_ONLY:
            messages[one.answered].append((scene.sp2, client, file(investor_rows(plan))))
        if one.corrected is not None:
            messages[one.corrected].append((scene.sp2, client, _correction(plan)))
        if one.is_cancelled:
            cancellation = broker_cancellation(
                f"X{plan.number}", f"B{plan.number}", is_buy=plan.is_buy, day=f"{plan.day:%Y%m%d}"
            )
            messages[one.answered].append((scene.sp1, "broker", cancellation))
    for at in sorted(messages):
        _set_clocks(scene, at)
        # Ledger time follows most members' blocks, so the broker's node writes one too: it cancels nothing.
        await scene.sp1.arrives("broker", broker_cancellation(f"T{at:%d%H%M%S}", "NONE"))
        await scene.settled()
        for node, client, raw in messages[at]:
            await node.arrives(client, raw)
        await scene.settled()


def _correction(plan: PlannedTrade) -> bytes:
    text = file(investor_rows(replace(plan, story=Story.AGREED))).decode("cp932")
    text = text.replace("処理区分,", "処理区分,元参照番号,")
    return text.replace(f"A{plan.number},新規,", f"C{plan.number},訂正,A{plan.number},").encode("cp932")


def _set_clocks(scene: Scene, at: datetime) -> None:
    for node in scene.nodes.values():
        node.clock = lambda: to_microseconds(at)


def figure_links(page: str) -> list[tuple[str, dict[str, str], str]]:
    """Each link of a report to a figure's trades: its address, its parameters and its text."""
    found = re.findall(r'<a [^>]*href="(/reports/trades\?[^"]*)"[^>]*>(.*?)</a>', page)
    links = [(html.unescape(address), html.unescape(text)) for address, text in found]
    return [(address, dict(parse_qsl(urlsplit(address).query)), text) for address, text in links]


def listed_numbers(page: str) -> list[int]:
    """The numbers of the planned trades in a list."""
    rows = re.findall(r"<tr [^>]*data-key=.*?</tr>", page, re.DOTALL)
    return [int(re.findall(r">[ABCX](\d{3})<", row)[0]) for row in rows]
