"""A session is open by the client's own clock and calendar."""

import asyncio
from datetime import UTC, date, datetime, time, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from fix_peers import BareClient, Inbox, free_port, running, session, settings_of, value
from waits import until

from adapters.links.fix.schedule import WEEKDAYS, FixSchedule

LONDON = FixSchedule(time(8), time(17, 30), ZoneInfo("Europe/London"), WEEKDAYS[:5], {date(2026, 12, 25)})
NIGHT = FixSchedule(time(22), time(6), ZoneInfo("America/New_York"), WEEKDAYS[:5], {date(2026, 11, 26)})
WHOLE_DAY = FixSchedule(time(6), time(6), ZoneInfo("Asia/Tokyo"), WEEKDAYS, ())


@pytest.mark.parametrize(
    ("hours", "now", "opened"),
    [
        (LONDON, "2026-03-27T08:00", "2026-03-27T08:00"),  # the last Friday of winter
        (LONDON, "2026-03-30T07:00", "2026-03-30T07:00"),  # Monday, after clocks were put forward
        (LONDON, "2026-03-30T16:29", "2026-03-30T07:00"),
        (LONDON, "2026-03-30T16:30", None),
        (LONDON, "2026-03-28T10:00", None),  # Saturday
        (LONDON, "2026-12-25T10:00", None),  # a holiday
        (NIGHT, "2026-10-31T03:00", "2026-10-31T02:00"),  # begun on Friday evening, there
        (NIGHT, "2026-11-01T03:00", None),  # Saturday evening
        (NIGHT, "2026-11-03T10:30", "2026-11-03T03:00"),  # the clocks were put back: an hour later by UTC
        (NIGHT, "2026-11-27T05:00", None),  # begun on the holiday
        (WHOLE_DAY, "2026-11-20T20:59", "2026-11-19T21:00"),
        (WHOLE_DAY, "2026-11-20T21:00", "2026-11-20T21:00"),
    ],
)
def test_it_opens_by_the_clients_clock(hours: FixSchedule, now: str, opened: str | None) -> None:
    """All times by UTC."""
    found = hours.opened(datetime.fromisoformat(now).replace(tzinfo=UTC))
    assert found == (datetime.fromisoformat(opened).replace(tzinfo=UTC) if opened else None)


async def says_goodbye(client: BareClient) -> None:
    """Answer the logout, and be cut off."""
    await until(lambda: value(client.heard[-1], 35) == "5")
    client.write(client.framed("5"))
    await until(lambda: client.closed)


@pytest.mark.process
async def test_numbers_restart_when_it_opens_and_nobody_logs_on_while_it_is_closed(tmp_path: Path) -> None:
    """The client's engine begins with number 1 at each opening."""
    pytest.importorskip("quickfix")
    port, inbox, here = free_port(), Inbox(), datetime.now(ZoneInfo("Asia/Tokyo"))
    words = {"time_zone": "Asia/Tokyo", "start_time": "00:00:00", "end_time": "00:00:00"}
    closed_days = [here.date() + timedelta(days=days) for days in (-1, 0, 1)]
    closed = session("BRK", "acceptor", port, **words, holidays=closed_days)
    async with running([session("BRK", "acceptor", port)], tmp_path, inbox) as link:
        first = BareClient("BRK")
        await first.connect(port)
        first.write(first.framed("8", (17, "E1")))
        await until(lambda: len(inbox.arrivals) == 1)

        await asyncio.gather(link.change(settings_of(closed)), says_goodbye(first))
        early = BareClient("BRK")
        await early.connect(port)
        await until(lambda: early.closed)
        assert "outside" in link.refused_logons()[0].reason

        now = datetime.now(ZoneInfo("Asia/Tokyo")).strftime("%H:%M:%S")
        opens = session("BRK", "acceptor", port, **{**words, "start_time": now, "end_time": now})
        await link.change(settings_of(opens))
        second = BareClient("BRK")
        await second.connect(port)
        second.write(second.framed("8", (17, "E2")))
        await until(lambda: len(inbox.arrivals) == 2)
        assert [value(raw, 34) for raw in second.heard] == ["1"]
        for client in (first, early, second):
            await client.close()
