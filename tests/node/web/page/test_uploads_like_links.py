"""The same files leave the same instructions at the custodian, as uploads and on a link."""

import re
from typing import NamedTuple

import pytest
from lxml import html
from rejected_scene import open_firms, text_of
from scenes.nodes.network_setup import BROKER, INVESTOR, client
from scenes.page.page_forms import confirmed, pressed
from scenes.tooling.fixed_date import TRADE_DAY

from adapters.clock import epoch_microseconds
from node.pipeline.inbound.register.upload_namer import UploadNamer

pytestmark = pytest.mark.starts_at(TRADE_DAY)
HOUR = 3_600_000_000
DATES = {"Thu": "2026-11-19,2026-11-24", "Fri": "2026-11-20,2026-11-25"}
SECURITIES = {"Toyota": "JP3633400001", "Sony": "JP3435000009"}
COLUMNS = "Action,Trade Date,Settlement Date,Counterparty,Side,ISIN,Fund,Quantity,Price,Currency,"
COLUMNS += "Commission,Consumption Tax"
KEYS = {"reference": "Ref", "allocation_id": "Alloc ID"}
NIGHT = "night"


class Story(NamedTuple):
    """files: each has rows of number, action, day, security and quantity. live: day, security, quantity.

    choice: what the person answers, in addition to confirming a marked change.
    """

    files: tuple[str, ...]
    live: tuple[str, ...]
    key: str = "reference"
    choice: str = ""


THURSDAY, FRIDAY, BOTH = (
    "T1 New Thu Toyota 700",
    "T1 New Fri Toyota 300",
    ("Thu Toyota 700", "Fri Toyota 300"),
)
TWO_DAYS = (THURSDAY, NIGHT, FRIDAY)
STORIES = {
    "a number restarts": Story(TWO_DAYS, BOTH),
    "with another security": Story((THURSDAY, "T1 New Fri Sony 300"), (BOTH[0], "Fri Sony 300")),
    "both days are sent again": Story((*TWO_DAYS, THURSDAY, FRIDAY, f"{THURSDAY}; {FRIDAY}"), BOTH),
    "two days in one file": Story((f"{THURSDAY}; {FRIDAY}",) * 2, BOTH),
    "a file grows by a day": Story((THURSDAY, f"{THURSDAY}; {FRIDAY}"), BOTH),
    "today's is corrected": Story((*TWO_DAYS, "T1 Amend Fri Toyota 400"), (BOTH[0], "Fri Toyota 400")),
    "yesterday's is corrected": Story((*TWO_DAYS, "T1 Amend Thu Toyota 800"), ("Thu Toyota 800", BOTH[1])),
    "today's is corrected in its file": Story(
        (THURSDAY, NIGHT, f"{FRIDAY}; T1 Amend Fri Toyota 400"), (BOTH[0], "Fri Toyota 400"), choice="skip"
    ),
    "today's is cancelled": Story((*TWO_DAYS, *["T1 Cancel Fri Toyota 300"] * 2), BOTH[:1]),
    "yesterday's is cancelled": Story((*TWO_DAYS, "T1 Cancel Thu Toyota 700"), BOTH[1:]),
    "today's is rebooked": Story(
        (*TWO_DAYS, "T1 Cancel Fri Toyota 300; T1 New Fri Toyota 400"), (BOTH[0], "Fri Toyota 400")
    ),
    "a dated name is cited": Story((*TWO_DAYS, "T1(20261119) Cancel Thu Toyota 700"), BOTH[1:]),
    "an equal trade on the next day": Story(
        (THURSDAY, NIGHT, "T1 New Fri Toyota 700", "T1 Amend Fri Toyota 400"),
        (BOTH[0], "Fri Toyota 400"),
        choice="new",
    ),
    "an allocation ID restarts": Story((*TWO_DAYS, FRIDAY), BOTH, "allocation_id"),
    "today's allocation is corrected": Story(
        (*TWO_DAYS, "T1 Amend Fri Toyota 400"), (BOTH[0], "Fri Toyota 400"), "allocation_id"
    ),
    "today's allocation is cancelled": Story(
        (*TWO_DAYS, "T1 Cancel Fri Toyota 300"), BOTH[:1], "allocation_id"
    ),
}


def open_link(folder, lei, key):
    (folder := folder / lei).mkdir()
    (folder / "trades.toml").write_text(f"""
        format = "delimited"
        message = "trades"
        answer = ["result"]
        refusal = ["refusal"]
        layout.columns = {[KEYS[key], *COLUMNS.split(",")]}
        table.key = "{key}"
        table.columns = {{ "{KEYS[key]}" = "{key}", Action = "action" }}
    """)
    for name in ("result", "refusal"):
        (folder / f"{name}.toml").write_text(f'extends = "delimited/{name}"\n')
    return client("investor", institution=lei, mappings=str(folder), reads={"trades": "trades"}, copies={})


def write(rows, counterparty, key="reference"):
    lines = [f"{KEYS[key]},{COLUMNS}"]
    for number, action, day, security, quantity in map(str.split, rows.split(";")):
        deal = f"{DATES[day]},{counterparty},Buy,{SECURITIES[security]}"
        fund = "F2" if counterparty == "RIVLJPJT" else "F1"
        lines.append(f"{number},{action},{deal},{fund},{quantity},2860,JPY,2000,200")
    return "\n".join((*lines, "")).encode()


async def preview(firm, file):
    await firm.clerk.get("/send")
    return await confirmed(firm.clerk, (await firm.clerk.drop("/send", "day.csv", file)).to)


async def upload(firm, file, choice=""):
    """Send a file. A person confirms what its rows are marked as, and has to decide nothing but `choice`."""
    text = await preview(firm, file)
    actions = tuple(re.findall(r",(New|Amend|Cancel),", file.decode()))
    answer = {("Amend",): "replace", ("Cancel", "New"): "replace", ("Cancel",): "cancel"}.get(actions, choice)
    while forms := html.fromstring(text).xpath("//*[contains(@class, 'is-undecided')]/form"):
        keys = forms[0].xpath("button[@value=$one]/@name", one=answer)
        assert keys, text_of(forms[0])
        text = (await firm.clerk.get((await firm.clerk.post(forms[0].action, **{keys[0]: answer})).to)).text
    if "there is nothing to send" not in text:
        assert (await pressed(firm.clerk, text)).endswith("=done")
        await firm.scene.settled()


def list_live(messages):
    """Describe the instructions that no later message has cancelled."""
    cancelled = {one for text in messages if ":23G:CANC" in text for one in re.findall(r"PREV//(\S+)", text)}
    days = {dates[:10].replace("-", ""): day for day, dates in DATES.items()}
    names = {isin: name for name, isin in SECURITIES.items()}
    pattern = r"SEME//(\S+).*:23G:NEWM.*TRAD//(\d{8}).*ISIN (\w+).*SETT//UNIT/(\d+)"
    found = (one for text in messages for one in re.findall(pattern, text, re.DOTALL))
    return sorted(
        f"{days[day]} {names[isin]} {size}" for own, day, isin, size in found if own not in cancelled
    )


def open_thursday(folder, *links):
    """Run both firms on the evening before the tests' day, which is the time on their pages."""
    return open_firms(folder, *links, clock=lambda: epoch_microseconds() - 20 * HOUR)


def pass_night(firms):
    for node in firms.scene.nodes.values():
        node.clock = epoch_microseconds


@pytest.mark.parametrize("ways", [["upload"], ["link", "upload"]], ids="-".join)
@pytest.mark.parametrize("story", STORIES.values(), ids=STORIES)
async def test_files_leave_the_same_instructions_by_any_way(tmp_path, story, ways):
    """The manager's files take the ways in turn. The broker's all come on its link."""
    links = (open_link(tmp_path, lei, story.key) for lei in (BROKER, INVESTOR))
    async with open_thursday(tmp_path, *links) as firms:
        count = 0
        for rows in story.files:
            if rows == NIGHT:
                pass_night(firms)
                continue
            file, count = write(rows, BROKER, story.key), count + 1
            if ways[(count - 1) % len(ways)] == "link":
                await firms.manager.arrives(file)
            else:
                await upload(firms.manager, file, story.choice)
            await firms.broker.arrives(write(rows, INVESTOR, story.key))
        assert [list_live(one) for one in await firms.sent()] == [sorted(story.live)] * 2


@pytest.mark.parametrize(
    ("start", "row", "choices"),
    [
        (open_firms, "T1 New Fri Toyota 700", ["replace", "new", "skip"]),
        (open_firms, FRIDAY, ["replace", "new", "skip"]),
        (open_thursday, "T1 Amend Fri Toyota 300", ["replace", "new", "skip"]),
        (open_thursday, "T1 Cancel Fri Toyota 300", []),
    ],
)
async def test_a_row_that_may_mean_another_days_trade_is_not_sent_unasked(tmp_path, start, row, choices):
    async with start(tmp_path) as firms:
        await upload(firms.manager, write(THURSDAY, BROKER))
        pass_night(firms)
        text = await preview(firms.manager, write(row, BROKER))
        assert ('/now"' in text, list_choices(text)) == (False, choices)
        if choices:
            await upload(firms.manager, write(row, BROKER), "replace")
            assert "there is nothing to send" in await preview(firms.manager, write(row, BROKER))
            trades = (await firms.manager.screen("/trades?words=7203")).xpath(".//tbody/tr")
            assert sum("Toyota" in text_of(one) for one in trades) == 1


async def test_a_change_that_fits_two_days_is_an_error_that_names_both(tmp_path):
    async with open_thursday(tmp_path) as firms:
        await upload(firms.manager, write(THURSDAY, BROKER))
        pass_night(firms)
        await upload(firms.manager, write("T1 New Fri Toyota 700", BROKER), "new")
        text = await preview(firms.manager, write("T1 Cancel Fri Toyota 700", BROKER))
        assert ('/now"' in text, "T1(20261119)" in text, "T1(20261120)" in text) == (False, True, True)


@pytest.mark.parametrize("thursdays", [INVESTOR, "RIVLJPJT"])
async def test_a_recurring_number_does_not_hide_a_corrected_counterparty(tmp_path, thursdays):
    async with open_thursday(tmp_path, open_link(tmp_path, BROKER, "reference")) as firms:
        await firms.broker.arrives(write("T1 New Thu Sony 700", thursdays))
        pass_night(firms)
        await firms.broker.arrives(write(FRIDAY, INVESTOR), moved := write(FRIDAY, "RIVLJPJT"))
        assert "in force with another counterparty" in firms.broker.answers()[-1]
        assert list_choices(await preview(firms.broker, moved)) == ["skip", "new"]


@pytest.mark.parametrize("first", ["9001", "1"], ids=["read as numbers", "read as row counters"])
async def test_counters_that_restart_are_corrected_on_their_own_day(tmp_path, first):
    """The layout of the first file is saved. A first file that only counts its rows has no trade numbers."""

    def write_friday(quantity, second):
        rows = write(f"1 New Fri Toyota {quantity}; 3 New Fri Toyota 50", INVESTOR).replace(
            b"50,2860", b"50,2900"
        )
        return rows + write("2 New Fri Sony 500", second).partition(b"\n")[2]

    async with open_thursday(tmp_path) as firms:
        broker = firms.broker
        await upload(broker, write(f"{first} New Thu Sony 100", INVESTOR))
        await upload(broker, write("1 New Thu Toyota 700; 2 New Thu Sony 200", INVESTOR), "new")
        pass_night(firms)
        await upload(broker, write_friday(800, INVESTOR))
        page = html.fromstring(await preview(broker, write_friday(900, "RIVLJPJT")))
        changed, moved = page.xpath("//*[contains(@class, 'is-undecided')]")
        assert [one.xpath("form/button/@value") for one in (changed, moved)] == [
            ["replace", "new", "skip"],
            ["skip", "new"],
        ]
        before = [text_of(one.xpath("*[@class='version']")[0]) for one in (changed, moved)]
        assert ("800" in before[0], "500" in before[1]) == (True, True)


async def test_a_trade_that_an_earlier_release_set_apart_is_not_sent_again(tmp_path, monkeypatch):
    async with open_thursday(tmp_path) as firms:
        with monkeypatch.context() as patch:  # 0.10.0 gave a recurring number's trade a generated reference
            patch.setattr(UploadNamer, "name", lambda _namer, draft, _rows: draft)
            await upload(firms.manager, write(THURSDAY, BROKER))
            pass_night(firms)
            await upload(firms.manager, write(FRIDAY, BROKER), "new")
        for rows in (FRIDAY, f"{THURSDAY}; {FRIDAY}"):
            assert "there is nothing to send" in await preview(firms.manager, write(rows, BROKER))


def list_choices(text):
    return html.fromstring(text).xpath("//form[@class='decide']/button/@value")


@pytest.mark.parametrize(("saved", "is_shown"), [("cp932", True), ("utf-8", False)])
async def test_a_preview_shows_names_as_they_were_read_unless_the_file_is_unicode(tmp_path, saved, is_shown):
    header, row = write(FRIDAY, BROKER).decode().splitlines()
    async with open_firms(tmp_path) as firms:
        text = await preview(firms.manager, f"{header},Remarks\n{row},至急\n".encode(saved))
    assert bool(re.search(r"is read as cp932\..*<bdi>至急</bdi>", text)) is is_shown
