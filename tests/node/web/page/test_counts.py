"""Each count on Today and Reports links to as many trades as it counts. The days are random, model-written.

The counts are found in the rendered pages, so a new one without a link fails.
"""

import random
import re
from collections import Counter
from datetime import timedelta
from urllib.parse import parse_qsl, urlencode, urlsplit

import pytest
from cure_scene import confirm, open_firms
from lxml import html
from scenes.messages.messages import block, file
from scenes.nodes.api_routes import call_operation
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_users import person
from scenes.page.page_views import AT, viewing
from scenes.tooling.fixed_date import TRADE_DAY
from scenes.tooling.named_rows import table

from node.web.page.shell.renderer import link_trades

pytestmark = pytest.mark.starts_at(TRADE_DAY)
OTHER_NUMBERS = re.compile(
    r"\d+ [A-Z][a-z]{2} \d{4}|\d{4}[-/]\d\d[-/]\d\d|\d+:\d\d"  # dates and times
    r"|[\d,.]+(?: ?(?:yen|JPY|円)|%)|[\d.]+ → [\d.]+"  # money, rates and trends
    r"|(?:\d+ (?:to )?)+(?:days?|h|hours?|min|minutes?|s)\b"  # durations
)
NUMBER = re.compile(r"(?<![\w.-])(?:0|[1-9][\d,]*)(?![\w-]|\.\d)")
# A row of the queue has one trade's figures. A chart is a picture of the table beside it.
NO_COUNTS = "ancestor::table[@class='queue'] or ancestor::svg or ancestor::form[@class='chooser']"
OPEN_FIGURES = {"agreeing": {"own_figures_first": False}}  # so that the manager can affirm
HASH = re.compile(r"\b[0-9a-f]{16}\b")


def cancel(name):
    return confirm(f"{name}X", ("\x0171=0", f"\x0171=2\x01795={name}"), order=name)


KINDS = {
    "agreed": lambda name: [(confirm(name), file(block(name)))],
    "a rounding break": lambda name: [(confirm(name, commission="56911"), file(block(name)))],
    "a real break": lambda name: [(confirm(name, commission="57910"), file(block(name)))],
    "only the broker's": lambda name: [(confirm(name, isin="JP3435000009"), None)],
    "only the manager's": lambda name: [(None, file(block(name)))],
    "cancelled alone": lambda name: [(confirm(name), None), (cancel(name), None)],
    "an unknown fund": lambda name: [(confirm(name, ("79=F1", "79=OURS")), file(block(name, fund="OURS")))],
    "an unknown counterparty": lambda name: [(None, file(block(name, broker="00001")))],
    "an unreadable file": lambda name: [(None, name.encode())],
    "rebooked": lambda name: [
        (confirm(name), file(block(name))),
        (cancel(name), None),
        (confirm(f"{name}R"), file(block(f"{name}R"))),
    ],
}


async def play(firms, kinds):
    for number, kind in enumerate(kinds):
        for messages in KINDS[kind](f"S{number}"):
            await firms.send(*messages)


async def read(page, user, address):
    response = await page.reply(address.partition("#")[0], user)
    assert response.status == 200, address
    return html.fromstring(response.body.decode()).find(".//main")


def list_counts(main, address):
    """Yield each count of a page with its text, and with the address to which it leads."""
    for text in main.xpath(f".//text()[not({NO_COUNTS})]"):
        parent = text.getparent() if text.is_text else text.getparent().getparent()
        for number in NUMBER.findall(OTHER_NUMBERS.sub("", text)):
            links = parent.xpath("ancestor-or-self::a/@href")
            # A filter's count leads to the list with that filter.
            for field in parent.xpath("ancestor::select | ancestor::label/input"):
                chosen = {field.name: parent.get("value") or field.get("value")}
                links = ["/?" + urlencode(dict(parse_qsl(urlsplit(address).query)) | chosen)]
            assert links or number == "0", f"{address}: no link in {parent.text_content()!r}"
            yield from ((int(number.replace(",", "")), str(text), link) for link in links)


def list_rows(main):
    """List the trades, queue items or stopped messages of a list."""
    rows = main.xpath(".//table[@class='queue' or contains(@class, 'trades')]/tbody/tr/@data-key")
    rows += main.xpath(".//table[contains(@class, 'affirm')]/tbody/tr/th//a/@href")
    return rows + main.xpath(".//table[contains(@class, 'stopped')]/tbody/tr")


async def check_counts(page, user, seen):
    lists = {}
    for address in ("/", "/?tab=them", "/?tab=custodian", "/reports"):
        main = await read(page, user, address)
        assert not HASH.search(main.text_content())
        for count, text, link in list_counts(main, address):
            if link not in lists:
                lists[link] = await read(page, user, link)
            rows = list_rows(lists[link])
            if "cure=" in link and rows[0].startswith("waiting"):  # one item for all that wait for a code
                assert str(count) in NUMBER.findall(lists[link].find_class("cause")[0].text_content())
            else:
                assert len(rows) == count, f"{address}: {text!r} leads to {link}"
            query = dict(parse_qsl(urlsplit(link).query))
            seen.update([urlsplit(link).path, *query, query.get("figure")] * bool(count))
    for listed in lists.values():
        for search in listed.xpath(".//a[@id='search']/@href"):
            trades = [one for one in list_rows(listed) if isinstance(one, str)]
            assert list_rows(await read(page, user, search)) == trades, search
    queue = await read(page, user, "/?overdue=1")
    overdue = {urlsplit(one).path for one in queue.xpath(".//td[@class='ref']/a/@href")}
    found = {f"/trades/{one}" for one in list_rows(await read(page, user, "/trades?words=overdue"))}
    assert found == {one for one in overdue if one.startswith("/trades/")}


@pytest.mark.parametrize(("seed", "has_ssis", "wait"), [(1, True, 0), (2, False, 600_000)])
async def test_each_count_equals_the_number_of_trades_behind_its_link(tmp_path, seed, has_ssis, wait):
    chance, seen = random.Random(seed), Counter()
    kinds = [*KINDS, *chance.choices(list(KINDS), k=5)]
    chance.shuffle(kinds)
    async with open_firms(tmp_path, has_ssis=has_ssis, wait=wait, rules=OPEN_FIGURES) as firms:
        await firms.next_day()
        await play(firms, kinds)
        for firm, days in zip((firms.broker, firms.manager), chance.sample((0, 4), 2), strict=True):
            async with viewing(firm.node, lambda days=days: AT + timedelta(days)) as page:
                await check_counts(page, person("tanaka", firm.lei, "act"), seen)
    expected = {
        "/affirm",
        "overdue",
        "words",
        "counted",
        "cure",
        "cause",
        "straight",
        "stopped",
        "due",
        "part",
    }
    assert expected <= seen.keys()


async def test_a_trades_page_has_the_advice_of_each_of_its_rows(tmp_path):
    async with open_firms(tmp_path, has_ssis=False) as firms, viewing(firms.manager.node) as page:
        await firms.next_day()
        await firms.send(confirm("S0"), file(block("S0")))
        rows = file(block("S1", order="S0", fund="OURS")).decode("cp932")
        rows = rows.replace("処理区分,", "処理区分,元参照番号,").replace("S1,新規,", "S1,訂正,S0,")
        await firms.send(allocated=rows.encode("cp932"))  # the held trade's correction is rejected
        queue = await call_operation(firms.manager.node, "get_queue", person().rights)
        items = [one for one in queue["items"] if "trade" in one]
        assert len({one["trade"]["id"] for one in items}) < len(items)
        today = (await read(page, person(), "/")).text_content()
        for item in items:
            text = (await read(page, person(), f"/trades/{item['trade']['id']}")).text_content()
            assert (item["step"]["en"] in today, item["step"]["en"] in text) == (False, True)


@pytest.mark.parametrize("counted", ["cure:rounding-none", "report:figure=none", "report:first=x", "x"])
async def test_a_count_that_does_not_exist_finds_no_trade(tmp_path, counted):
    async with open_firms(tmp_path) as firms, viewing(firms.manager.node) as page:
        await play(firms, ["agreed"])
        main = await read(page, person(), "/trades?" + urlencode({"counted": counted}))
    assert (list_rows(main), "no longer exists" in main.text_content()) == ([], True)


@table(
    "text, markup",
    {
        "a reference": ("Trade A1 waits.", 'Trade <a href="/trades/1f">A1</a> waits.'),
        "in Japanese": ("約定A1が", '約定<a href="/trades/1f">A1</a>が'),
        "not a longer one": ("A10, A1-2", "A10, A1-2"),
        "users' text stays text": ("<i> <b>", '&lt;i&gt; <a href="/trades/2%22">&lt;b&gt;</a>'),
    },
)
def test_a_cited_trade_is_a_link(text, markup):
    assert link_trades(text, [("A1", "1f"), ("<b>", '2"')]) == markup


LINES = """cells => cells.map(one => one.getBoundingClientRect().height
    / parseFloat(getComputedStyle(one).lineHeight))"""


@pytest.mark.parametrize(("locale", "width", "height"), [("en-GB", 1100, 800), ("ja-JP", 390, 844)])
async def test_a_row_has_its_cause_in_two_lines_and_the_trade_has_the_advice(tmp_path, locale, width, height):
    window = {"viewport": {"width": width, "height": height}, "locale": locale}
    advice = "accepts or rejects that change" if locale == "en-GB" else "同意するか拒否してください"
    async with open_firms(tmp_path, wait=600_000) as firms, chromium() as browser:
        await firms.next_day()
        await play(firms, ["rebooked", "a rounding break", *list(KINDS)[1:-1]])
        await firms.manager.page.look()
        async with signed_in(browser, firms.manager.page, "tanaka", **window) as tab:
            assert max(await tab.locator(".queue .cause").evaluate_all(LINES)) < 2.2
            assert await tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
            assert await barriers(tab) == []
            assert advice not in await tab.locator("main").inner_text()
            await tab.locator("#uninstructed a").click()
            await tab.get_by_role("link", name="S0R").click()
            assert advice in await tab.locator(".why").inner_text()
            assert not HASH.search(await tab.locator("main").inner_text())
            await tab.locator(".why .cause").get_by_role("link", name="S0", exact=True).click()
            assert (await tab.locator("h1 .reference").inner_text()) == "S0"
