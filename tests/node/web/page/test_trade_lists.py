"""Trades and Cash on the page: found by words, counted by fund, and kept as files for spreadsheets."""

import re
from collections.abc import AsyncIterator
from html import unescape
from pathlib import Path
from urllib.parse import urlencode

import pytest
import pytest_asyncio
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, OPEN_FIGURES, RIVAL, client, network
from scenes.nodes.scene import in_folder, running
from scenes.page.page_tables import table
from scenes.page.page_users import person
from scenes.page.page_views import PageViewer, viewing
from structlog.testing import capture_logs

from node.pipeline.clients.client import Client

pytestmark = pytest.mark.asyncio(loop_scope="module")

FORMULA = "=1+1"


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def seen(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[PageViewer]:
    """T1 is agreed, T2 differs in the tax; =1+1 is a reference; R1 is another manager's."""
    folder: Path = tmp_path_factory.mktemp("page")
    async with running(in_folder(folder, MemoryLedger(), agreeing=OPEN_FIGURES)) as scene:
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.sp2.arrives("investor", file(block("A1", order="T1")))
        await scene.sp1.arrives("broker", report("B2", order="T2"))
        await scene.sp2.arrives("investor", file(block("A2", order="T2", commission="56900")))
        await scene.sp1.arrives("broker", report(FORMULA, order="T3"))
        await scene.sp1.arrives("broker", report("R1", order="R1", investor="RIVLJPJT"))
        await scene.settled()
        async with viewing(scene.sp2) as found:
            yield found


@pytest.mark.parametrize(
    ("asked", "found"),
    [
        ("", {"A1", "A2", FORMULA}),
        ("?words=a2", {"A2"}),
        ("?words=7203+open", {"A2", FORMULA}),
        ("?state=agreed&first=2026-11-20&last=2026-11-20&fund=F1&counterparty=Broker", {"A1"}),
        ("?last=2026-11-19", set()),
        ("?words=R1", set()),
        ("?words=no+instruction+agreed", {"A1"}),
        ("?words=not+instructed", set()),  # the firm has no custodian here, so Today's headline has none
        ("?words=instructed", set()),
        ("?words=2026-11-30", set()),
        ("?amount_from=８５,000,000&amount_to=86000000&state=agreed", {"A1"}),
        ("?amount_from=8500万&amount_to=¥86,000,000円&state=agreed", {"A1"}),
    ],
)
async def test_trades_are_found_by_what_people_type(seen: PageViewer, asked: str, found: set[str]):
    html = await seen.text(f"/trades{asked}")
    assert {name for name in ("A1", "A2", FORMULA, "R1") if f"<bdi>{name}</bdi></a>" in html} == found


@pytest.mark.parametrize("language", ["en", "ja"])
async def test_any_shown_value_of_a_trade_finds_it(seen: PageViewer, language: str):
    """People copy a cell into the search, from the page or from a spreadsheet."""
    html = await seen.text("/trades", person(), language)
    for name in ("A2", FORMULA):
        (row,) = (row for row in html.split("<tr") if f"<bdi>{name}</bdi></a>" in row)
        cells = [re.sub("<[^>]*>", "", cell).strip() for cell in re.findall(r"<td[^>]*>(.*?)</td>", row)]
        cells = [cell for cell in cells if cell and not re.fullmatch(r"\d+(/| of )\d+", cell)]
        assert len(cells) >= 6
        for cell in cells:
            found = await seen.text(f"/trades?{urlencode({'words': cell})}", person(), language)
            assert f"<bdi>{name}</bdi></a>" in found, cell
    (row,) = await table(seen, "/trades.csv?words=a2", person(), language=language)
    # Programs read the export's label, but a search for it means the agreed trades of Today's headline.
    listed = {"Not instructed": "No instruction", "未指図": "指図なし"}
    for cell in (listed.get(cell, cell) for cell in row.values() if len(cell) > 1):
        path = f"/trades.csv?{urlencode({'words': cell})}"
        assert await table(seen, path, person(), language=language), cell


@pytest.mark.parametrize(
    "words", ["needs you", "Need you", "要対応", "貴社の対応待ち 7203", "needs you open"]
)
async def test_trades_that_need_the_user_are_found_as_today_counts_them(seen: PageViewer, words: str):
    for who, needing in ((person(), {"A2", FORMULA}), (person(institution=BROKER), {"B2"})):
        html = await seen.text(f"/trades?{urlencode({'words': words})}", who)
        assert set(re.findall(r"<bdi>([^<]*)</bdi></a>", html)) == needing
        assert len(await table(seen, f"/trades.csv?{urlencode({'words': words})}", who)) == len(needing)


async def test_the_search_names_the_word_that_no_trade_has(seen: PageViewer):
    html = await seen.text("/trades?words=7203+A1+%3Cb%3Etyping+R1")
    assert "No trade has &lt;b&gt;typing or R1." in html
    assert "No trades match your search." in await seen.text("/trades?words=a2+agreed")


@pytest.mark.parametrize("asked", ["first=2026-02-30", "amount_from=many", "state=MAGR", "before=-1"])
async def test_an_unclear_query_shows_an_alert(seen: PageViewer, asked: str):
    assert 'role="alert"' in await seen.text(f"/trades?{asked}")


async def test_a_file_of_trades_has_plain_figures_and_keeps_texts(seen: PageViewer):
    rows = await table(seen, "/trades.csv", person())
    assert [row["Your references"] for row in rows] == ["", "A2", "A1"]
    assert rows[0]["Their references"] == f'="{FORMULA}"'  # which a spreadsheet shows as the text
    agreed = rows[2]
    assert (agreed["Trade date"], agreed["Quantity"], agreed["State"]) == ("2026-11-20", "30000", "Agreed")
    assert (agreed["Amount"], agreed["Settlement"]) == ("85458901", "Not instructed")
    (first, *_) = await table(seen, "/trades.csv?state=agreed", person(), language="ja")
    assert (first["約定日"], first["状態"]) == ("2026-11-20", "照合済")


async def test_the_log_has_who_has_taken_which_file(seen: PageViewer):
    with capture_logs() as logs:
        await table(seen, "/trades.csv", person())
    (noted,) = (line for line in logs if line["event"] == "page_exported")
    assert (noted["person"], noted["file"], noted["whole"]) == ("tanaka", "trades", True)


async def test_cash_is_what_each_fund_pays_agreed_and_open(seen: PageViewer):
    rows = {row["Fund"]: row for row in await table(seen, "/cash.csv?day=2026-11-25", person())}
    assert rows.keys() == {"F1", "F2"}
    assert rows["F1"]["To pay, agreed"] == "56972601"
    assert rows["F1"]["To pay, open"] == str(56972591 + 56972601)
    html = await seen.text("/cash")
    assert "On 25 Nov 2026 you pay" in html
    assert "56,972,601" in html
    assert rows["F1"]["May change by"] == "-10"


async def test_a_fund_pays_once_where_the_two_sides_trades_are_not_one_yet(tmp_path: Path):
    """The quantity of F2 keeps them apart. Each side reads its own, and what the other's would change."""
    more = block("A1", order="").replace("30,000", "30,100")
    more = more.replace("F2,2,10000,28455000,28455,2845,28486300", "F2,2,10100,28739550,28455,2845,28770850")
    async with running(in_folder(tmp_path, MemoryLedger(), agreeing=OPEN_FIGURES)) as scene:
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.sp2.arrives("investor", file(more))
        await scene.settled()
        for node, who, pays, amounts in (
            (scene.sp2, person(), "To pay", ("56972601", "28770850", "284550")),
            (scene.sp1, person("sato", BROKER), "To receive", ("56972601", "28486300", "284550")),
        ):
            async with viewing(node) as seen:
                first, second = await table(seen, "/cash.csv?day=2026-11-25", who)
                assert (first[f"{pays}, open"], second[f"{pays}, open"]) == amounts[:2]
                assert (first["May change by"], second["May change by"]) == ("0", amounts[2])
                html = await seen.text("/cash?day=2026-11-25", who)
                is_less = who.rights.institution != BROKER
                assert f"it is 284,550 yen {'less' if is_less else 'more'}." in html
                for words in ("", "?words=one+thing+differs"):
                    rows = await table(seen, f"/trades.csv{words}", who)
                    assert [row["State"] for row in rows] == ["One thing differs"] * 2


async def test_a_fund_pays_once_where_a_correction_was_sent_as_a_new_trade(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger(), agreeing=OPEN_FIGURES)) as scene:
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.sp2.arrives("investor", file(block("A1", order="T1", commission="50000")))
        await scene.settled()
        await scene.sp2.arrives("investor", file(block("A1-NEW", order="T1")))
        await scene.settled()
        async with viewing(scene.sp2) as seen:
            first, second = await table(seen, "/cash.csv?day=2026-11-25", person())
            assert (first["To pay, open"], second["To pay, open"]) == ("56965691", "28486300")
            assert (first["May change by"], second["May change by"]) == ("-6910", "0")


async def test_cash_leads_to_the_open_trades_behind_a_fund(seen: PageViewer):
    for who in (person(), person("sato", BROKER)):
        html = await seen.text("/cash", who)
        link, count = re.findall(r'<a href="(/trades[^"]*fund=F1[^"]*)"[^>]*>(\d+)</a>', html)[0]
        rows = await table(seen, unescape(link).replace("/trades", "/trades.csv"), who)
        assert {row["Settlement date"] for row in rows} == {"2026-11-25"}
        assert len(rows) == int(count) >= 2
        assert "Agreed" not in {row["State"] for row in rows}
        away = unescape(link).replace("2026-11-25", "2026-11-26")
        assert "No trades match your search." in await seen.text(away, who)


async def test_nobody_finds_what_is_not_theirs(seen: PageViewer):
    rival = person("mori", RIVAL)
    assert [row["Their references"] for row in await table(seen, "/trades.csv", rival)] == ["R1"]
    held = client("fix", reads={}, drop_copy="agreed", funds=("F1",), result="AU")
    bank = person("ito", client=Client(held, network(), None))
    html = await seen.text("/trades", bank)
    assert "A1" in html
    for others in ("B2", "R1", "A2", "85,458,901", "F2"):
        assert others not in html


async def test_a_trust_bank_sees_what_is_agreed_of_its_funds(seen: PageViewer):
    """Trades and their cash, from the first view on; nothing of open trades or of other funds."""
    held = client("fix", reads={}, drop_copy="agreed", funds=("F1",), result="AU")
    bank = person("ito", client=Client(held, network(), None))
    (row,) = await table(seen, "/cash.csv?day=2026-11-25", bank)
    assert (row["Fund"], row["To pay, agreed"], row["To pay, open"]) == ("F1", "56972601", "0")
    assert (row["Of the agreed: to pay, instructed"], row["Paid"]) == ("", "")
    first, cash = await seen.text("/", bank), await seen.text("/cash", bank)
    assert "The only trade of 20 Nov 2026 is agreed." in first
    for html in (first, cash):
        assert "On 25 Nov 2026 the funds pay 56,972,601 yen net." in html
        assert not any(others in html for others in ("B2", "R1", "A2", "F2", "85,458,901"))
    without = held.model_copy(update={"copies": {}})
    blind = person("ueda", client=Client(without, network(), None))
    assert not any(view.is_open_to(blind) for view in seen.site.views if view.path.startswith("/cash"))
