"""A clerk corrects a rejected message on the page, and custodians get its trade whole and once."""

import asyncio
import json
import re

import pytest
from rejected_scene import confirm, open_firms, table, table_client, text_of
from scenes.messages import iso_messages, mt_messages
from scenes.messages.json_client import calculation, speaking_json
from scenes.messages.messages import block, file, fragment
from scenes.nodes.network_setup import client
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.data_cures import approve
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.settlement.instructed_custodians import find_matches
from scenes.tooling.fixed_date import TRADE_DAY
from scenes.trading.corrected_tariffs import AT_10

from node.pipeline.clients.canonical_client import build_client
from node.workflow.uploads.correction_preview import read_request
from node.workflow.uploads.storage import load_upload, save_upload

pytestmark = pytest.mark.starts_at(TRADE_DAY)
BOTH, NOTHING = [AT_10, AT_10], [[], []]
BAD_DATE, DATE = ("64=20261125", "64=20261325"), {"20261325": "20261125"}


def swap(raw, old, new, count=-1):
    assert old.encode() in raw
    return raw.replace(old.encode(), new.encode(), count)


def cancel(name, target, *changes):
    return confirm(name, ("71=0", f"71=2|795={target}|796=1"), *changes, order="S1")


MT = [mt_messages.confirmation(f"C{n}", f"F{n}", links=f":99B::ALLO//00{n}\n:99B::TOAL//002") for n in (1, 2)]
ISO = [iso_messages.head(), iso_messages.fund(1), iso_messages.fund(2)]
CSV, API = file(block("S1")), calculation("A1", "S1")
OF_BROKER = {
    "fix": ("broker", [confirm("S1", BAD_DATE)], DATE),
    "fix, a sum": (
        "broker",
        [confirm("S1", ("53=30000", "53=31000"))],
        {"31000": "30000"},
    ),
    "fix, a missing field": (
        "broker",
        [confirm("S1", ("|75=20261120", ""), ("|60=20261120-06:31:00.000", ""))],
        {"75": "20261120"},
    ),
    "fix, an unknown fund": ("broker", [confirm("S1", ("79=F2", "79=F9"))], {"F9": "F2"}),
    "mt, one of two": ("mt-broker", [MT[0], swap(MT[1], "SETT//20261125", "SETT//20261325")], DATE),
    "mt, in one file": (
        "mt-broker",
        [b"$".join([swap(MT[0], "JPY2845,5", "JPY28X5,5"), MT[1]])],
        {"28X5,5": "2845.5"},
    ),
}
OF_MANAGER = {
    "iso": ("iso", [*ISO[:2], swap(ISO[2], ">28486300<", ">2848630O<")], {"2848630O": "28486300"}),
    "csv": ("investor", [swap(CSV, "F2,2,10000", "F2,2,1OOOO")], {"1OOOO": "10000"}),
    "api": ("api", [swap(API, "2026-11-25", "2026-13-25")], {"2026-13-25": "2026-11-25"}),
    "api, a missing field": ("api", [swap(API, '"side": "buy", ', "")], {"/messages/0/terms/side": "buy"}),
}


@pytest.mark.parametrize("case", [*OF_BROKER, *OF_MANAGER])
async def test_each_format_is_corrected_and_its_resend_books_nothing(tmp_path, case):
    name, messages, changes = (OF_BROKER | OF_MANAGER)[case]
    own = speaking_json("investor") if name == "api" else client(name)
    async with open_firms(tmp_path, **{"broker" if case in OF_BROKER else "manager": own}) as firms:
        firm, other = (firms.broker, firms.manager)[:: 1 if case in OF_BROKER else -1]
        await firm.arrives(*messages)
        [item] = await firm.queue("rejected")
        page = await firm.screen(item["link"])
        assert len(page.xpath(".//*[@class='odd']")) >= 1, text_of(page)
        assert (await other.clerk.get(item["link"])).status == 404
        assert await firm.correct(changes) == "done"
        await other.arrives(CSV if case in OF_BROKER else confirm("S1"))
        assert await firms.instructed() == BOTH
        assert await firm.queue() == []
        await firm.arrives(*messages)
        assert await firms.instructed() == NOTHING
        assert await firm.queue() == []


async def test_the_row_has_what_could_be_read(tmp_path):
    async with open_firms(tmp_path, manager=table_client(tmp_path)) as firms:
        await firms.broker.arrives(confirm("S1", BAD_DATE))
        await firms.manager.arrives(swap(table("S1"), "2026-11-25", "2026-13-25"))
        for firm in (firms.broker, firms.manager):
            [item] = await firm.queue()
            [row] = (await firm.screen("/")).xpath(".//tr[@data-key=$key]", key=item["key"])
            assert row.xpath(".//a[@class='go']/@href") == [item["link"]]
            assert all(one in text_of(row) for one in ("S1", "buy 7203", "85,365,000")), text_of(row)
            assert (
                item["rejected"]["counterparty_lei"]
                == ({firms.broker.lei, firms.manager.lei} - {firm.lei}).pop()
            )


async def test_custodians_get_what_a_sound_message_would_have_given(tmp_path):
    found = []
    for name, faults in (("sound", []), ("corrected", [BAD_DATE])):
        (tmp_path / name).mkdir()
        async with open_firms(tmp_path / name) as firms:
            await firms.broker.arrives(
                confirm("S1", *faults, remark="as agreed", venue="XNGO", investor_agent="CUSTJPJT")
            )
            if faults:
                await firms.broker.correct(DATE)
            await firms.manager.arrives(swap(CSV, "XTKS", "XNGO"))
            texts = "".join(one for side in await firms.sent() for one in side)
            copy = firms.manager.node.rows("SELECT bytes FROM delivery WHERE kind = 'copy'")
            found.append((re.sub(r":(20[CU]|98[CE])::.*|\{[123]:.*", "", texts), copy))
    assert "XNGO" in found[0][0]
    assert found[0] == found[1]


@pytest.mark.parametrize("key", ["reference", "row", "none"])
async def test_the_other_rows_of_a_file_are_neither_lost_nor_doubled(tmp_path, key):
    sound = table("S1", "S2", "S3", key=key)
    lines = sound.splitlines(keepends=True)
    faulty = b"".join([*lines[:4], swap(lines[4], ",10000,", ",1OOOO,"), *lines[5:]])
    async with open_firms(tmp_path, manager=table_client(tmp_path, key)) as firms:
        await firms.broker.arrives(*map(confirm, ("S1", "S2", "S3")))
        await firms.manager.arrives(faulty)
        assert await firms.instructed() == [sorted(AT_10 * 2, reverse=True)] * 2
        assert await firms.manager.correct({"1OOOO": "10000"}) == "done"
        assert await firms.instructed() == BOTH
        assert await firms.manager.queue() == []
        assert not (await firms.manager.screen("/questions")).xpath(".//select")  # no answer sends it again
        await firms.manager.arrives(faulty, sound)
        assert await firms.instructed() == NOTHING
        # Without a number or key, only a person can tell a resent row from a further trade.
        assert {one["cause"] for one in await firms.manager.queue()} == (
            {"rejected"} if key == "none" else set()
        )


async def test_the_system_resends_corrects_and_cancels_the_corrected_trade(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker, manager = firms.broker, firms.manager
        await broker.arrives(confirm("S1", BAD_DATE, commission="56900"))
        await broker.correct(DATE)
        await manager.arrives(CSV)
        for faults in ([BAD_DATE], []):
            count = len(broker.answers())
            await broker.arrives(confirm("S1", ("34=1", "34=7"), *faults, commission="56900"))
            [answer] = broker.answers()[count:]
            assert re.search(r"\|755=S1\|.*ommission", answer), answer
        assert (await firms.instructed(), await broker.queue("rejected")) == (NOTHING, [])
        await broker.arrives(confirm("S2", ("71=0", "71=1|795=S1|796=1"), order="S1"))
        assert await firms.instructed() == BOTH
        await broker.arrives(cancel("S3", "S2"))
        assert broker.status("S1") == "CREQ"


@pytest.mark.parametrize("fault", ["figure", "citation"])
async def test_a_rejected_correction_stays_one(tmp_path, fault):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await broker.arrives(confirm("S1", commission="56900"))
        cited, faults = ("S1", [BAD_DATE]) if fault == "figure" else ("SI", [])
        await broker.arrives(confirm("S2", ("71=0", f"71=1|795={cited}|796=1"), *faults, order="S1"))
        for text in ("", "S2", "S7") if fault == "citation" else ():
            assert "No accepted message" in text_of(await broker.screen(await broker.preview({"SI": text})))
        assert await broker.correct(DATE if faults else {"SI": "S1"}) == "done"
        await firms.manager.arrives(CSV)
        assert (await firms.instructed(), await broker.queue()) == (BOTH, [])


async def test_a_rejected_cancellation_cancels(tmp_path):
    async with open_firms(tmp_path) as firms:
        await firms.broker.arrives(confirm("S1"))
        await firms.manager.arrives(CSV)
        assert await firms.instructed() == BOTH
        await firms.broker.arrives(cancel("S2", "SI"))
        assert await firms.broker.correct({"SI": "S1"}) == "done"
        await firms.manager.press("S1", "Consent to cancel")
        assert [find_matches(r":23G:(\w+)", one) for one in await firms.sent()] == [["CANC"] * 2] * 2


async def test_two_clerks_and_a_double_click_send_once(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await broker.arrives(confirm("S1", BAD_DATE))
        paths = [await broker.preview(one) for one in (DATE, {"20261325": "20261126"})]
        forms = [await broker.fill(path) for path in paths]
        clicks = [await broker.clerk.post(f"{paths[0]}/now", **forms[0])]
        clicks += await asyncio.gather(*(broker.clerk.post(f"{paths[at]}/now", **forms[at]) for at in (0, 1)))
        assert [one.to.rpartition("=")[2] for one in clicks] == ["done", "done", "changed"]
        await firms.manager.arrives(CSV)
        assert (await firms.instructed(), await broker.queue()) == (BOTH, [])
        assert "Nothing was sent" in text_of(await broker.screen(paths[1]))


@pytest.mark.parametrize(
    "meanwhile", [None, confirm("S1"), cancel("S2", "S1")], ids=["", "resent", "cancelled"]
)
async def test_an_approval_sends_the_correction_unless_the_system_was_first(tmp_path, meanwhile):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await firms.manager.arrives(CSV)
        await broker.arrives(confirm("S1", BAD_DATE))
        with broker.requiring_all(above=80_000_000):
            assert await broker.correct(DATE) == "proposed"
            assert await firms.instructed() == NOTHING
            [proposal] = await broker.queue("approval")
            path = f"/lists/{proposal['proposal']['id']}"
            if meanwhile is None:
                assert "20261325 → 20261125" in await approve(broker, path)
            else:
                [form, *_] = (await broker.screen(path, broker.approver)).xpath(".//form")
                await broker.arrives(meanwhile)
                answer = await broker.approver.post(form.action, **dict(form.form_values()), approves="Y")
                assert answer.to.endswith("=changed")
        assert await firms.instructed() == (NOTHING if meanwhile and b"71=2" in meanwhile else BOTH)


FAULTY, UNDATED = confirm("S1", BAD_DATE), confirm("S1", ("75=20261120", "75=2026112"))

OTHER_FUNDS = ("79=F1", "79=F0"), ("79=F2", "79=F1"), ("79=F0", "79=F2")


def without_order(name, *changes, **stated):
    return confirm(name, (f"|73=1|11={name}", ""), *changes, **stated)


@pytest.mark.parametrize(
    ("messages", "named"),
    [
        ([FAULTY, without_order("S2", *OTHER_FUNDS)], ["S2"]),
        ([confirm("S0", order="S1"), FAULTY], ["S0"]),
        ([FAULTY, confirm("S2")], []),
        ([confirm("S0"), FAULTY], []),
        ([confirm("S0", order="S1"), cancel("X0", "S0"), FAULTY], []),
    ],
    ids=["sent since", "sent before", "another order since", "another order before", "a rebooking"],
)
async def test_a_possible_repeat_goes_to_a_person(tmp_path, messages, named):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await broker.arrives(*messages)
        page = await broker.screen(await broker.preview(DATE))
        links = page.xpath(".//p[@class='warning'][contains(., 'would book the trade twice')]/a")
        assert [text_of(one) for one in links] == named
        for link in links:
            assert (await broker.clerk.get(link.get("href"))).status == 200
            assert await broker.correct(DATE) == "changed"
        assert await broker.correct(DATE, **{"further": "Y"} if named else {}) == "done"


async def test_a_date_that_the_clerk_has_mistyped_hides_no_repeat(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await broker.arrives(UNDATED)
        assert await broker.correct({"2026112": "20261119"}) == "done"
        await broker.arrives(confirm("S2", ("64=20261125", "64=20261126"), order="S1"))
        assert "may be the same trade as S1" in broker.answers()[-1]


async def test_a_corrected_trade_is_rebooked_while_its_cancellation_waits(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await broker.arrives(FAULTY)
        await broker.correct(DATE)
        await firms.manager.arrives(CSV)
        assert await firms.instructed() == BOTH
        await broker.arrives(cancel("X1", "S1"), confirm("S2", order="S1", commission="56900"))
        assert (await broker.queue("rejected"), await firms.instructed()) == ([], NOTHING)


async def test_a_row_with_an_unreadable_price_has_no_value(tmp_path):
    async with open_firms(tmp_path) as firms:
        await firms.manager.arrives(swap(CSV, "2845.5", "28OO"))
        [item] = await firms.manager.queue()
        assert (item["rejected"]["quantity"], item.get("amount")) == ("30000", None)


async def test_a_repeat_names_the_closest_corrected_trade(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        for message in (without_order("S0", BAD_DATE), FAULTY, without_order("S2", BAD_DATE)):
            await broker.arrives(message)
            assert await broker.correct(DATE, further="Y") == "done"
        await broker.arrives(confirm("S3", order="S1"))
        assert "may be the same trade as S1" in broker.answers()[-1]


@pytest.mark.parametrize(
    ("between", "later", "is_stopped"),
    [
        ([], confirm("S2", order="S1"), True),
        ([], confirm("S2", order="S1", commission="56900"), True),
        ([], confirm("S2", order="O2"), False),
        ([], confirm("S2", ("75=20261120", "75=20261119"), order="S1"), False),
        ([cancel("X1", "S1")], confirm("S2", order="S1"), False),
    ],
    ids=["the same", "corrected otherwise", "another order", "another day", "a rebooking"],
)
async def test_the_systems_own_correction_under_a_new_reference_is_stopped(
    tmp_path, between, later, is_stopped
):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await broker.arrives(confirm("S1", BAD_DATE))
        await broker.correct(DATE)
        await broker.arrives(*between, later)
        assert ("may be the same trade as S1" in broker.answers()[-1]) == is_stopped
        assert len(await broker.queue("rejected")) == is_stopped


async def test_a_person_sends_a_stopped_repeat_as_a_further_trade(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await broker.arrives(confirm("S1", BAD_DATE))
        await broker.correct(DATE)
        await firms.manager.arrives(CSV)
        await broker.arrives(confirm("S2", order="S1"))
        await firms.manager.arrives(file(block("S2", order="S1")))
        assert await firms.instructed() == BOTH
        assert await broker.correct({}) == "changed"
        assert await broker.correct({}, further="Y") == "done"
        assert await firms.instructed() == BOTH


OBSTACLES = {
    "no reference": ([confirm("S1", ("755=S1|", ""))], "reference or kind is in doubt"),
    "an unknown kind": ([confirm("S1", ("71=0", "71=9"))], "reference or kind is in doubt"),
    "a wrong frame": ([confirm("S1")[:-4] + b"000\x01"], "one whole message"),
    "fragments": (
        [fragment("F1", 20000, is_last=False), fragment("F1", 20000, is_last=True)],
        "one whole message",
    ),
    "its reference is reused": (
        [confirm("S1", BAD_DATE), confirm("S1", ("75=20261120", "75=20261119"), order="O2")],
        "a later message",
    ),
    "a rejected cancellation": (
        [confirm("S1", BAD_DATE), cancel("S2", "S1", ("448=ASMGJPJT", "448=X"))],
        "a later message",
    ),
}


@pytest.mark.parametrize("case", OBSTACLES)
async def test_the_page_says_why_it_cannot_correct(tmp_path, case):
    messages, reason = OBSTACLES[case]
    async with open_firms(tmp_path) as firms:
        await firms.broker.arrives(*messages)
        item = min(await firms.broker.queue("rejected"), key=lambda one: one["reference"])
        page = await firms.broker.screen(item["link"])
        assert reason in text_of(page)
        assert not page.xpath(".//button")


async def test_another_days_trade_under_its_reference_is_no_obstacle(tmp_path):
    other_trade = ("75=20261120", "75=20261119"), ("48=JP3633400001", "48=JP3435000009")
    async with open_firms(tmp_path) as firms:
        await firms.broker.arrives(confirm("S1", BAD_DATE), confirm("S1", *other_trade, order="O2"))
        assert await firms.broker.correct(DATE) == "done"
        assert await firms.broker.queue("rejected") == []


async def test_a_reversing_row_never_becomes_a_new_trade(tmp_path):
    async with open_firms(tmp_path, manager=table_client(tmp_path)) as firms:
        manager = firms.manager
        await manager.arrives(swap(table("S1"), ",Buy,", ",Buy,-"))
        path = await manager.preview({"-20000": "20000", "-10000": "10000"})
        assert "another kind of message" in text_of(await manager.screen(path))


async def test_a_later_row_has_the_last_word_on_a_faulty_correction(tmp_path):
    async with open_firms(tmp_path, manager=table_client(tmp_path, "row")) as firms:
        manager, amended = firms.manager, table("S1", key="row", action="Amend")
        await manager.arrives(table("S1", key="row"), swap(amended, "2026-11-25", "2026-13-25"))
        [item, *_] = await manager.queue("rejected")
        path = await manager.preview({"2026-13-25": "2026-11-26"}, item)
        form = await manager.fill(path)
        await manager.arrives(amended)  # changes nothing, but says that the first date stands
        assert (await manager.clerk.post(f"{path}/now", **form)).to.endswith("=changed")
        await firms.broker.arrives(confirm("S1"))
        assert firms.broker.status("S1") == "MAGR"  # at the first date


async def test_a_user_with_one_clients_rights_cannot_read_anothers_message(tmp_path):
    async with open_firms(tmp_path) as firms:
        node = firms.broker.node
        await firms.broker.arrives(confirm("S1", BAD_DATE))
        [item] = await firms.broker.queue("rejected")
        async with viewing(node) as page:
            for name, may_read in (("broker", True), ("xml", False)):
                user = person("sato", "", "act", client=build_client(client(name), node.network, "YKJOJPJT"))
                assert ("56972601" in (await page.text(item["link"], user)).replace(",", "")) is may_read


async def test_a_correction_is_not_sent_once_its_warning_names_another_repeat(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await broker.arrives(FAULTY)
        form = await broker.fill(path := await broker.preview(DATE))
        await broker.arrives(without_order("S2", *OTHER_FUNDS))
        assert (await broker.clerk.post(f"{path}/now", **form, further="Y")).to.endswith("=changed")
        assert await broker.correct(DATE, further="Y") == "done"


async def test_a_saved_correction_cannot_change_a_cell_that_the_form_does_not_offer(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker, data = firms.broker, firms.broker.node.folder
        await broker.arrives(confirm("S1", BAD_DATE, ("|75=", "|58=note|75=")))
        upload = load_upload(data, broker.lei, (await broker.preview(DATE)).rpartition("/")[2])
        request = read_request(upload)
        request = request.model_copy(update={"texts": request.texts | {'["58"]': "edited"}})
        page = await broker.screen(f"/send/{save_upload(data, broker.lei, request.to_upload('S1'))}")
        assert "another kind of message" in text_of(page)
        assert not page.xpath(".//form[contains(@action, '/now')]")


async def test_only_the_form_makes_a_correction(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await broker.arrives(confirm("S1", BAD_DATE))
        head = {"corrections": [{'["64"]': "20261125"}], "original": "a"}
        await broker.arrives(
            b"\0yakujo answers\n" + json.dumps(head).encode() + b"\n" + confirm("S1", BAD_DATE)
        )
        await firms.manager.arrives(CSV)
        assert await firms.instructed() == NOTHING


@pytest.mark.parametrize(("language", "width"), [("en", 1280), ("ja", 390)])
async def test_a_message_and_a_row_are_corrected_in_chromium(tmp_path, language, width):
    window = {"locale": language, "viewport": {"width": width, "height": 800}}
    async with chromium() as browser, open_firms(tmp_path, manager=table_client(tmp_path)) as firms:
        cases = (
            ("fix", firms.broker, confirm("S1", BAD_DATE), "20261125"),
            ("row", firms.manager, swap(table("S1"), ",10000,", ",1OOOO,"), "10000"),
        )
        for name, firm, message, text in cases:
            await firm.arrives(message)
            async with signed_in(browser, firm.page, "tanaka", **window) as tab:
                for step, target in enumerate(("a.go[href^='/rejected']", *["main button.main"] * 3, None)):
                    if step == 2:
                        await tab.locator(".odd input").fill(text)
                    await tab.screenshot(path=tmp_path / f"{name}-{step}.png", full_page=True)
                    assert await tab.evaluate("document.documentElement.scrollWidth") <= width
                    assert step not in (1, 2, 3) or await barriers(tab) == []
                    if target:
                        async with tab.expect_navigation():
                            await tab.click(target)
            await firms.scene.settled()
        assert (await firms.instructed(), await firms.manager.queue()) == (BOTH, [])
