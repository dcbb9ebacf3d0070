"""Today: what the day's open trades look like on the page."""

import json
import re
from collections.abc import AsyncIterator, Mapping
from datetime import UTC, datetime
from html import unescape
from pathlib import Path

import pytest
import pytest_asyncio
from memory_ledger import MemoryLedger
from messages import block, file, report
from network_setup import BROKER, RIVAL
from page_users import person
from page_views import PageViewer, viewing
from scene import in_folder, running

from node.reporting.breaks.models import OpenCause, Today, Words
from node.web.page import today_view
from node.web.page.today_view import WHOLE, build_progress_bar, build_sections

pytestmark = pytest.mark.asyncio(loop_scope="module")
MARKUP = "<b>T3</b>"


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def seen(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[PageViewer]:
    """T1 is agreed, of T2 the commission differs, the third has one side, and a name like markup."""
    folder: Path = tmp_path_factory.mktemp("page")
    async with running(in_folder(folder, MemoryLedger())) as scene:
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.sp2.arrives("investor", file(block("A1", order="T1")))
        await scene.sp1.arrives("broker", report("B2", order="T2"))
        await scene.sp2.arrives("investor", file(block("A2", order="T2", commission="50000")))
        await scene.sp1.arrives("broker", report(MARKUP, order="T3"))
        await scene.settled()
        async with viewing(scene.sp2) as found:
            yield found


def words_of(text: str) -> str:
    """What a page says, without its markup."""
    return re.sub(r"\s+", " ", re.sub(r"<[^>]*>", "", text.partition("<main")[2]))


async def test_today_says_what_is_open_and_who_must_act(seen: PageViewer):
    shown = words_of(await seen.text("/"))
    assert "2 items need you. Worth 170,730,000 yen · 20 Nov 2026, 15:36 in Tokyo." in shown
    assert "Today A2 buy 7203 Toyota Motor Broker Commission F1 50,00056,910 85,365,000 JPY" in shown
    assert "buy 7203 Toyota Motor Broker You have not sent this trade 85,365,000 JPY" in shown
    assert "2 of 3 trades are open. 2 need you" in shown


async def test_the_arrows_lead_past_days_without_trades(seen: PageViewer):
    # After the holiday on Monday 23, and before a quiet week.
    for day, arrow in (("2026-11-25", "Previous"), ("2026-11-12", "Next")):
        assert f'href="/?day=2026-11-20" aria-label="{arrow} trade date' in await seen.text(f"/?day={day}")
    last = await seen.text("/")
    assert 'href="/?day=2026-11-19"' in last
    assert 'href="/?day=2026-11-23"' in last


async def test_what_differs_is_marked_in_both_figures(seen: PageViewer):
    shown = await seen.text("/")
    assert '5<span class="d">0,00</span>0' in shown
    assert '5<span class="d">6,91</span>0' in shown


async def test_japanese_is_written_by_itself(seen: PageViewer):
    shown = await seen.text("/", language="ja")
    assert '<html lang="ja">' in shown
    assert "3件のうち2件が照合未了です。" in words_of(shown)
    assert "2026/11/20 15:36現在（東京）" in words_of(shown)


async def test_what_others_write_is_text(seen: PageViewer):
    shown = await seen.text("/")
    assert MARKUP not in shown
    assert "&lt;b&gt;T3&lt;/b&gt;" in shown


async def test_a_day_without_trades_says_so(seen: PageViewer):
    assert "There were no trades on this day." in words_of(await seen.text("/?day=2026-11-19"))
    assert "There are no trades yet." in words_of(await seen.text("/?day=2026-11-23"))


async def test_who_has_the_latest_gets_nothing_again(seen: PageViewer):
    first = await seen.reply("/")
    again = await seen.reply("/", **{"If-None-Match": first.headers["ETag"]})
    assert (again.status, again.body) == (304, b"")


async def test_how_a_trade_has_ended_is_told_to_its_sides(seen: PageViewer):
    trades = set(re.findall(r'href="/trades/([0-9a-f]{16})"', await seen.text("/trades")))
    asked = f"/ended?trades={','.join(trades)}"
    assert list(json.loads((await seen.reply(asked)).body).values()) == ["agreed"]
    assert json.loads((await seen.reply(asked, person("rival", RIVAL))).body) == {}


async def test_the_bar_has_room_for_few_of_many():
    day = datetime(2026, 11, 20, tzinfo=UTC)
    counts = {"trades": 100_001, "agreed": 100_000, "open": 1, "needs_you": 1, "waits": 0, "one_sided": 1}
    nothing = {"institution": "", "institution_lei": "529900T8BM49AURSDO55", "deadline": None, "causes": ()}
    parts = list(
        build_progress_bar(Today(day=day.date(), at=day, headline=Words(en="", ja=""), **counts, **nothing))
    )
    assert [part.name for part in parts] == ["agreed", "one_sided"]
    assert all(part.width >= 10 for part in parts)
    assert parts[-1].begins + parts[-1].width == pytest.approx(WHOLE, abs=2)


@pytest.mark.parametrize("path", ["/", "/trades", "/cash?day=2026-11-25", "trade"])
async def test_japanese_days_are_written_in_one_way(seen: PageViewer, path: str):
    if path == "trade":
        [path, *_] = re.findall(r'href="(/trades/\w+)', await seen.text("/"))
    shown = words_of(await seen.text(path, language="ja"))
    assert "2026/11/2" in shown
    assert not re.search(r"\d月|\d{4}-\d\d", shown)


LEIS = ("529900T8BM49AURSDO55", "5493001KJTIIGC8Y1R12")


def day_with(*counts: int, rows: int = 4, amounts: Mapping[int, str] | None = None) -> Today:
    """A day on which so many trades wait for a cause, with each counterparty in turn.

    amounts: by how much money causes differ, by their places; 1 yen where it says nothing.
    """
    at, said = datetime(2026, 11, 20, tzinfo=UTC), Words(en="said", ja="said")
    shown = {
        "security": "7203",
        "side": "buy",
        "quantity": "100",
        "since": at,
        "field": None,
        "account": None,
    }
    causes = [
        OpenCause(
            **{
                "key": f"word-{n}",
                "acts": "they",
                "whose": said,
                "one_sided": False,
                "title": said,
                "text": said,
            },
            **{"step": said, "more": max(0, count - rows), "count": count},
            **{"amount": (amounts or {}).get(n, "1"), "currency": "JPY"},
            **{"counterparty": LEIS[n % 2][:3], "counterparty_lei": LEIS[n % 2]},
            rows=[
                {**shown, "trade": f"{n}-{row}", "yours": None, "theirs": None, "reference": None}
                for row in range(min(rows, count))
            ],
        )
        for n, count in enumerate(counts)
    ]
    numbers = dict.fromkeys(("trades", "open", "needs_you"), sum(counts)) | {
        "agreed": 0,
        "waits": 0,
        "one_sided": 0,
    }
    named = {"institution": "", "institution_lei": LEIS[0], "deadline": None, "headline": said}
    return Today(day=at.date(), at=at, causes=causes, **numbers, **named)


async def test_a_day_with_dozens_of_causes_can_be_overlooked():
    (section,) = build_sections(day_with(*[9] * 20, 1), "", every="wait")
    assert [len(line.rows) for line in section.lines] == [0] * 20 + [1]
    assert {line.count for line in section.lines[:-1]} == {9}, "each says how many there are"


async def test_a_day_with_many_causes_shows_the_most_pressing_and_says_what_is_left_out():
    """The first ones, and those with the most money. Whoever wants all gets them from there."""
    day = day_with(*[2] * 40, *[1] * 47, amounts={60: "9000000", 86: "350.5"})
    (section,) = build_sections(day, "")
    shown = [line.cause.key for line in section.lines]
    assert shown == [f"word-{n}" for n in (0, 1, 60, 86)]
    left = section.left_out
    assert left is not None
    assert (left.causes, left.trades, left.next) == (83, 38 * 2 + 45, "word-2")
    assert left.money == (("83", "JPY"),)
    (section,) = build_sections(day, "word-50")
    assert "word-50" in [line.cause.key for line in section.lines], "all its trades were asked for"
    (section,) = build_sections(day, "", every="wait")
    assert (len(section.lines), section.left_out, section.is_whole) == (87, None, True)


async def test_what_is_left_out_is_one_link_away(seen: PageViewer, monkeypatch: pytest.MonkeyPatch):
    """Without a script, too. With all trades of one cause the other causes stay."""
    monkeypatch.setattr(today_view, "summarize_day", lambda *_, **__: day_with(9, *[1] * 29))
    short = await seen.text("/?day=2026-11-18")
    assert "26 more reasons with 26 trades, 26 yen apart Show all 30" in words_of(short)
    [path] = re.findall(r'href="([^"]*every=wait)#word-4"', short)
    every = await seen.text(unescape(path))
    assert every.count("<article") == 30
    [path] = re.findall(r'href="([^"]*all_of=word-0[^"#]*)#word-0"', every)
    assert (await seen.text(unescape(path))).count("<article") == 30
    assert "ほか26件の原因 約定26件、26円 の差異 30件すべて表示" in words_of(
        await seen.text("/?day=2026-11-18", language="ja")
    )


async def test_a_few_more_causes_are_not_left_out():
    (section,) = build_sections(day_with(*[1] * 6), "")
    assert (len(section.lines), section.left_out, section.is_whole) == (6, None, False)


async def test_one_counterparty_is_chosen_on_the_page(seen: PageViewer):
    assert "Commission" in await seen.text(f"/?counterparty={BROKER}")
    other = words_of(await seen.text(f"/?counterparty={RIVAL}"))
    assert "No item matches these filters." in other
    assert "Commission" not in other
    assert "Commission" in await seen.text("/?counterparty=")


async def test_one_counterparty_is_shown_alone():
    day = day_with(9, 8, 2)
    (section,) = build_sections(day, "", counterparty=LEIS[1])
    assert [line.cause.count for line in section.lines] == [8]


async def test_all_rows_say_how_many_are_left_out():
    (section,) = build_sections(day_with(1746, rows=1000), "word-0")
    assert [line.left_out for line in section.lines] == [746]
