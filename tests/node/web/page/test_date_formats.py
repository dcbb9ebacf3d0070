"""Each language has one date format on every view, and reads it back in searches and date fields."""

import re
from datetime import date
from pathlib import Path

import pytest
from lxml import html
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import in_folder, running
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.trading.random_days import plan_days, send_days

from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.search_query import parse_search_line
from node.web.page.shell import renderer
from node.web.page.shell.day_fields import parse_day

DAY = date(2026, 11, 5)
MONTH = "(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)"
OWN_FORMAT = {"en": rf"\b[1-9]\d? {MONTH} 20\d\d\b", "ja": r"20\d\d/\d\d/\d\d"}
ANY_FORMAT = re.compile(
    rf"20\d\d[-/.年]\d\d?[-/.月]\d|\d {MONTH}|{MONTH}\w* \d|\d月\d|(?<![\d/])11/(?:1[89]|2\d)\b"
    r"|(?:Mon|Tues|Wednes|Thurs|Fri)day|（[月火水木金]）"
)
# Raw messages, commands and the example of a typed search are left out.
SHOWN = (
    "//body//text()[not(ancestor::pre or ancestor::code or ../@id='example')]"
    " | //@aria-label | //input[not(@type)]/@value"
)


async def test_every_view_has_one_date_format(tmp_path: Path):
    """Each view is opened, and then one address of each kind to which any of them links."""
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        await send_days(scene, plan_days(seed=1, count=14))
        for node, firm, language in (
            *((scene.sp1, BROKER, one) for one in OWN_FORMAT),
            *((scene.sp2, INVESTOR, one) for one in OWN_FORMAT),
        ):
            who, dated, others = person("reader", firm, "act", "approve", "operate"), set(), {}
            async with viewing(node) as seen:
                paths = [one.path for one in seen.site.views if "{" not in one.path and one.is_open_to(who)]
                for path in paths:
                    reply = await seen.reply(path, who, language)
                    if not reply.body.startswith(b"<!doctype"):
                        continue
                    page = html.fromstring(reply.body.decode())
                    text = " | ".join(page.xpath(SHOWN))
                    rest, count = re.subn(OWN_FORMAT[language], "", text)
                    dated |= {path.split("?")[0].split("/")[1]} if count else set()
                    if found := ANY_FORMAT.search(rest):
                        others[path] = rest[max(0, found.start() - 30) : found.end() + 30]
                    paths += list_new_links(page, paths)
            assert not others, others
            assert dated >= {"", "trades", "cash", "reports"}


def list_new_links(page: html.HtmlElement, known: list[str]) -> list[str]:
    """The links whose path and parameters, whatever their values, are not known yet. All trades count."""
    found = {kind_of(link): link for link in page.xpath("//main//a[starts-with(@href, '/')]/@href")}
    kinds = set(map(kind_of, known))
    return [link.partition("#")[0] for kind, link in found.items() if kind not in kinds]


def kind_of(link: str) -> str:
    return re.sub(r"=[^&]*|#.*", "", link)


def test_no_template_has_a_native_date_field():
    """A native field would show the browser's format, whatever the page's language."""
    templates = (Path(renderer.__file__).parents[1] / "templates").glob("*.html")
    assert [one.name for one in templates if re.search(r'(type|kind)="date', one.read_text("utf-8"))] == []


@pytest.mark.parametrize(("language", "shown"), [("en", "5 Nov 2026"), ("ja", "2026/11/05")])
def test_a_date_is_read_as_it_is_shown(language: str, shown: str):
    say = renderer.get_translator(language)
    assert say.day(DAY) == say.cell("2026-11-05") == shown
    assert parse_day(shown) == DAY
    found = parse_search_line(f"7203 {shown} F1", date(2028, 1, 1))
    assert (found.traded, found.words) == (DateRange(DAY, DAY), ("7203", "f1"))


@pytest.mark.parametrize(
    "typed", ["2026-11-05", "20261105", " ２０２６／１１／５ ", "2026年11月5日", "Nov 5, 2026"]
)
def test_a_date_field_reads_other_clear_formats(typed: str):
    assert parse_day(typed) == DAY


@pytest.mark.parametrize("typed", ["", "11/05", "5 Nov", "05/11/2026", "2026/02/30", "today", "5 Nov 2026 x"])
def test_a_date_field_does_not_guess(typed: str):
    with pytest.raises(ValueError, match=r"not a date|out of range|must be in range"):
        parse_day(typed)


def test_references_and_quoted_values_are_no_dates():
    sentence = 'A-2026-11-05 in 2026-11-05.csv has "2026/11/05", not 2026-11-06.'
    assert renderer.get_translator("en").with_days(sentence) == sentence.replace("2026-11-06", "6 Nov 2026")
