"""Two sponsors at one provider add guests and enter their sides, and guests sign in by mail."""

import asyncio
import re
from dataclasses import replace
from itertools import product

import pytest
from guest_provider import ADDRESS, SETTINGS, STAFF, Provider, first_form, provider  # noqa: F401 - a fixture
from playwright.async_api import expect
from scenes.messages.messages import block, file, report
from scenes.nodes.api_routes import call_operation, serve_operation
from scenes.nodes.guest_scene import BIC, add_guests, build_ssi, new_guest
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, lei
from scenes.nodes.scene import until
from scenes.page.chromium import barriers, browser, signed_in  # noqa: F401 - a fixture
from scenes.page.page_forms import asking_of, pressed, previewed
from scenes.page.page_users import person
from scenes.settlement.instructed_custodians import list_sent_to
from scenes.trading.touch_lists import read_touches

from adapters.links.http.call import HttpError
from node.operations.monitoring import guest_mail_alarm
from node.web.api.query_runner import QueryRunner
from node.web.api.routes import OPERATIONS

# ruff: noqa: F811 - fixtures
pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.real_time]
COUNTS = "SELECT (SELECT COUNT(*) FROM raw), (SELECT COUNT(*) FROM deed), (SELECT COUNT(*) FROM document)"
SHEET = (
    "Reference,Trade Date,Settle Date,Side,ISIN,Quantity,Price,Currency,Fund,Commission,Tax,Net Amount\n"
    "{0},2026-11-20,2026-11-25,Buy,JP3633400001,20000,2845.5,JPY,F1,56910,5691,56972601\n"
    "{0},2026-11-20,2026-11-25,Buy,JP3633400001,10000,2845.5,JPY,F2,28455,2845,28486300\n"
)


@pytest.mark.parametrize("sponsor", [BROKER, INVESTOR])
async def test_an_unknown_counterparty_takes_one_form_and_one_spreadsheet(
    provider: Provider,
    browser,
    sponsor,
):
    node, is_broker = provider.scene.sp1, sponsor == BROKER
    name, bic = ("Keyaki Asset", "KEYAJPJT") if is_broker else ("Kusu Securities", "KUSUJPJT")
    sent = (
        ("broker", report("NEW1", investor=bic))
        if is_broker
        else ("investor", file(block("NEW1", broker="17777")))
    )
    await node.arrives(*sent)
    await provider.settle()
    maker, checker, *_ = STAFF[sponsor]
    async with (
        signed_in(browser, provider.page, maker) as tab,
        signed_in(browser, provider.page, checker) as lead,
    ):
        await tab.get_by_role("link", name="NEW1").click()
        await expect(tab.locator("#bic" if is_broker else "#codes")).to_have_value(
            re.compile(f"{bic}|:17777")
        )
        await fill_in(tab, name, bic, has_funds=is_broker)
        await provider.settle()
        await lead.goto("/")
        await lead.get_by_role("link", name=name).click()
        await expect(lead.locator("table")).to_contain_text("K-1")
        await lead.get_by_role("button", name="Approve").click()
        await expect(lead.locator("main")).to_contain_text("Your answer was recorded")
        await provider.settle()
        await provider.resume()
        await drop_for(tab, name)
        await provider.settle()
        await lead.goto("/")
        await lead.get_by_role("link", name="mailed.csv").click()
        await lead.get_by_role("button", name="Approve and send").click()
        await until(lambda: list_sent_to(node, sponsor.lower(), r"SAFE//(K-1)") == ["K-1"] * 2)
        await tab.goto("/trades/NEW1")
        await expect(tab.locator("#guest")).to_contain_text(f"{maker.title()}, approved by {checker.title()}")
    assert [one.raw for one in node.link.sent if b"GUEST" in one.raw] == []


async def fill_in(tab, name: str, bic: str, *, has_funds: bool) -> None:
    """Propose a guest with one SSI."""
    typed = {"name": name, "bic": bic, "place-1": "JJSDJPJT", "agent-1": "GCUSJPJT", "safekeeping-1": "K-1"}
    if has_funds:  # the waiting F1 and F2 are filled in; row 1 becomes the SSI for both
        await tab.get_by_role("button", name="Add a row").click()
        typed = {"account-3": "F1", "account-1": ""} | typed
    for field, text in typed.items():
        await tab.fill(f"#{field}", text)
    assert await barriers(tab) == []
    await tab.get_by_role("button", name="Submit for approval").click()
    await expect(tab.locator("main")).to_contain_text("A colleague has to approve")


async def drop_for(tab, guest: str) -> None:
    """Choose a guest on Send, and propose its spreadsheet."""
    await tab.goto("/send")
    await tab.select_option("#guest", label=guest)
    await tab.wait_for_url("/guests/*/send")
    await tab.set_input_files(
        "#file", {"name": "mailed.csv", "mimeType": "text/csv", "buffer": SHEET.format("M1").encode()}
    )
    await tab.get_by_role("button", name="Confirm and preview").click()
    await expect(tab.locator(".preview")).to_contain_text(re.compile("F1.*56,972,601"))
    await tab.locator("form[action$='/now'] button.main").click()
    await tab.wait_for_url(re.compile("sent=proposed"))


async def test_an_entered_affirmation_needs_a_reason_and_a_colleague(provider: Provider):
    await provider.report("E1", investor="SUGIJPJT")
    clerk, lead = await provider.visit("tanaka"), await provider.visit("sato")
    place = f"/guests/{provider.guest('Sugi').id}/trades/E1"
    path, form = first_form((await clerk.get(place)).text, "offer")
    assert (await clerk.post(path, **form)).to.endswith("bad_reason")
    assert (await (await provider.visit("reader")).post(path, offer=form["offer"], reason="x")).status == 403
    assert (await clerk.post(path, **form, reason="Abe by phone")).to.endswith("proposed")
    await provider.settle()
    assert "For Sugi: Tanaka" in (await lead.get("/")).text
    path, form = first_form(shown := (await lead.get(place)).text, "proposal")
    assert shown.count(f"({BROKER.lower()})</bdi>") == 2  # the sponsor's custodian, for each fund
    assert (await clerk.post(path, proposal=form["proposal"], approves="Y")).to.endswith("forbidden")
    assert (await lead.post(path, **form, approves="Y")).to.endswith("done")
    await provider.settle()
    assert list_sent_to(provider.scene.sp1, BROKER.lower(), "BUYR//(SUGI)") == ["SUGI"] * 2
    for path in ("/trades/E1", "/trades.csv", "/funds.csv"):
        text = (await lead.get(path)).text
        assert "Entered by the sponsor: Tanaka, approved by Sato. The provider sp1 signs for both" in text, (
            path
        )
    audit = (await lead.get("/audit.csv?trade=E1")).text
    assert re.search("Tanaka,tanaka,Abe by phone,.*Sato,sato,.*Sugi,Entered by the sponsor", audit)
    shown = await call_operation(provider.scene.sp1, "get_trade", person("system", BROKER).rights, "E1")
    assert shown["guest_side"] == [{"origin": "entered", "person": "Tanaka", "approver": "Sato"}]
    touches = read_touches(provider.scene.sp1, BROKER)
    assert [one.cause for one in touches if one.reference == "E1"] == ["unaffirmed"]


async def test_the_approver_of_an_ssi_sees_the_instructions_that_it_releases(provider: Provider):
    node, added = (
        provider.scene.sp1,
        new_guest(name="Momi", lei=None, bic="MOMIJPJT", addresses=("a@momi.example",)),
    )
    await add_guests(provider.scene, node, replace(added, details=()))
    await provider.report("S1", investor="MOMIJPJT")
    user = await provider.visit(f"a@momi.example at {added.guest.id}")
    change = replace(added, before=added.guest, funds=(), details=(build_ssi(account="N-9"),))
    await add_guests(provider.scene, node, change, approvers=())
    lead = await provider.visit("sato")
    [review] = re.findall(r'href="([^"]+change\?id=\w+)', (await lead.get(SETTINGS)).text)
    answer, stale = first_form((await lead.get(review)).text, "change")

    path, form = first_form((await user.get("/trades/S1")).text, "offer")
    assert (await user.post(path, **form)).to.endswith("done")
    await provider.settle()
    assert (await lead.post(answer, **stale | {"previewed": "other"}, approves="Y")).to.endswith("changed")
    shown = (await lead.get(review)).text
    assert ("56,972,601" in shown, "28,486,300" in shown) == (True, True)
    assert list_sent_to(node, BROKER.lower(), "SAFE//(N-9)") == []
    # The trade that was agreed while the approver read is an ordinary one.
    assert (await lead.post(answer, **stale, approves="Y")).to.endswith("done")
    await provider.settle()
    assert list_sent_to(node, BROKER.lower(), "SAFE//(N-9)") == ["N-9"] * 2


async def test_a_guest_signs_in_by_mail_until_its_address_is_replaced(provider: Provider):
    await provider.report("L1", investor=BIC)
    for _ in range(2):
        await provider.mail.notify()
    [notice] = provider.mailbox(ADDRESS)
    assert not re.search(r"\d|sign-in/", re.sub(r"http://127.0.0.1:1/guest\S+", "", notice))
    user = provider.page.browser()
    await user.get("/guest")
    answers = [
        await user.post("/guest", address=one) for one in ("who@else.example", *[ADDRESS.upper()] * 10)
    ]
    assert [one.status for one in answers] == [200] * 10 + [429]
    assert answers[0].text == answers[1].text == answers[9].text
    await until(lambda: len(provider.mailbox(ADDRESS)) == 4)
    link = re.findall(r"/sign-in/\S+", provider.mailbox(ADDRESS)[1])[0]
    assert "data-sends-itself" not in (await user.get(link)).text
    assert [(await user.post(link)).status, (await provider.page.browser().get(link)).status] == [303, 410]
    today = (await user.get("/")).text
    assert re.findall('href="([^"]+)', today.partition("<nav")[2].partition("</nav")[0]) == [
        "/",
        "/trades",
        "/send",
    ]
    assert "L1" in (await user.get("/trades")).text
    path, form = first_form(shown := (await user.get("/trades/L1")).text, "offer")
    assert "settlement instructions are then sent" in shown
    assert BROKER.lower() not in shown
    assert (await user.post(path, **form)).to.endswith("done")
    await provider.settle()
    assert list_sent_to(provider.scene.sp1, BROKER.lower(), f"BUYR//({BIC})") == [BIC] * 2
    clerk = await provider.visit("tanaka")
    assert f"Sent by the guest on the page: {ADDRESS}." in (await clerk.get("/trades/L1")).text

    assert ADDRESS in (stale := (await clerk.get(f"{SETTINGS}/edit?id={provider.guest().id}")).text)
    await clerk.post(SETTINGS, id=provider.guest().id, addresses="new@hinoki.example")
    assert [await provider.approve(one) for one in ("tanaka", "sato")] == ["forbidden", "done"]
    for _ in range(2):
        await provider.mail.notify()
    assert ["has changed the mail addresses" in one for one in provider.mailbox(ADDRESS)] == [False] * 4 + [
        True
    ]
    assert (
        "has changed since"
        in (await clerk.post(SETTINGS, **first_form(stale, "seen")[1], addresses=ADDRESS)).text
    )
    assert provider.mailbox("who@else.example") == []
    assert (await user.get("/")).to == "/guest?ended=1"


async def test_every_route_as_another_guest_and_another_sponsor(provider: Provider):
    own, node = provider.guest("Matsu"), provider.scene.sp1
    await provider.report("SECRET", investor="MATSJPJT", isin="JP3435000009")
    user = await provider.visit(f"ops@matsu.example at {own.id}")
    upload = (await user.drop("/send", "Matsu.csv", SHEET.format("SECRET2").encode())).to
    assert (await pressed(user, await previewed(user, upload))).endswith("done")
    await provider.settle()
    path, form = first_form((await user.get("/trades/SECRET")).text, "offer")
    form = {"offer": form["offer"], "id": own.id, "addresses": "x@y.example", "trade": path.split("/")[2]}
    before, login = node.rows(COUNTS), f"ops@kaede.example at {provider.guest('Kaede').id}"
    routes = [one for one in provider.page.site.routes() if not one.is_open]
    for name in (login, "mori"):
        other, opened = await provider.visit(name), set()
        for route in (one for one in routes if one.path not in ("/changes", "/sign-out")):
            value = upload.rpartition("/")[2] if "/send/" in route.path else form["trade"]
            place = re.sub(r"\{.*?\}", value, route.path.replace("{guest}", own.id))
            place += f"?id={own.id}" * place.startswith(SETTINGS)
            shown = await (other.get(place) if route.method == "GET" else other.post(place, **form))
            await asyncio.sleep(0.02)  # below the limit of requests
            assert shown.status in (200, 303, 400, 403, 404), place
            assert not re.search("Matsu|MATSJP|SECRET|G-700", shown.text), place
            opened |= {route.path.split("/")[1]} if shown.status != 403 else set()
        assert "guests" not in opened
        if name == login:
            assert opened == {
                "",
                "ended",
                *("trades", "trades.csv", "funds.csv", "funds.xlsx"),
                *("confirmations", "confirmations.csv"),
                "send",
                "template.xlsx",
                "layouts",
                *("affirm", "bulk"),
                "assign",
                *("dismiss", "rejected", "replies"),
            }
    for handler in ("propose details", "propose fund", "propose guests", "propose people", "answer details"):
        for name in (login, f"tanaka for {own.id}"):
            assert (await asking_of(node.desk).ask(name, handler, {})).status == "forbidden"
    await provider.settle()
    assert node.rows(COUNTS) == before


async def test_every_api_route_names_the_real_firm_and_only_to_its_sponsor(provider: Provider, monkeypatch):
    monkeypatch.setattr(QueryRunner, "ask_long", QueryRunner.ask)  # no new process for each report
    node, update = provider.scene.sp1, new_guest(name="Nara", lei=lei("TESTNARA"), bic="NARAJPJT")
    await add_guests(provider.scene, node, update)
    await provider.report("HIDDEN", investor="NARAJPJT")
    guest, clerk = update.guest, await provider.visit("tanaka")
    path, form = first_form((await clerk.get(f"/guests/{guest.id}/trades/HIDDEN")).text, "offer")
    await clerk.post(path, **form, reason="Abe by phone")
    await provider.settle()
    trade = path.split("/")[4]
    bodies = {
        "act": {"act": form["offer"]},
        "assign_items": {"items": [trade], "assignee": ""},
        "act_on_many": {"acts": {trade: form["offer"]}},
        "review_acts": {"action": "accept", "trades": [trade]},
        "write_note": {"saying": "note", "person": "A", "text": "B"},
        "propose_fund": {"investor": guest.lei, "account": {"code": "F1"}, "aliases": [{"code": "X"}]},
        "propose_guests": {"guests": [{"id": guest.id, "name": "Other"}]},
        "propose_ssis": {"ssis": [{"counterparty": guest.id, "agent": "CUSTJPJT"}]},
        "propose_person": {"action": "remove", "name": "tanaka"},
    }

    async def call(firm: str, name: str, **query: str) -> str:
        rights, target = person("system", firm, "act").rights, guest.lei if name == "get_rules" else trade
        try:
            return (
                await serve_operation(node, name, rights, target, bodies.get(name), **query)
            ).body.decode()
        except HttpError as error:
            return str(error)

    routes = [one for one in OPERATIONS if one.handler and not one.events]
    assert {one.name for one in routes if one.body} == bodies.keys()
    before = node.rows(COUNTS)
    for firm, route in product((provider.guest("Kaede").id, INVESTOR), routes):
        assert not re.search("Nara|NARAJP|HIDDEN|Abe by", await call(firm, route.name)), (firm, route.name)
    await provider.settle()
    assert node.rows(COUNTS) == before
    assert await call(guest.id, "propose_person") == "status 409"
    shown = {one.name: await call(BROKER, one.name) for one in routes if not one.body}
    assert [name for name, text in shown.items() if re.search(f"(?<![/=]){guest.id}", text)] == [
        "list_guests"
    ]
    assert all(guest.lei in shown[name] for name in ("list_funds", "get_rules", "get_trade"))
    assert "HIDDEN" in await call(BROKER, "get_queue", counterparty=guest.lei, waiting="true")
    bodies["propose_fund"]["dry_run"] = True
    assert '"changes"' in await call(BROKER, "propose_fund")


async def test_a_failed_mail_raises_an_alarm_for_a_while(provider: Provider, monkeypatch):
    node, address = provider.scene.sp1, "nobody@yuzu.example"
    guest = new_guest(name="Yuzu", lei=None, bic="YUZUJPJT", addresses=(address,))
    await add_guests(provider.scene, node, guest)
    await provider.settle()
    provider.mail.request_link(address, "another peer")
    await until(lambda: re.search("Yuzu.*no such user", node.alarms().get("guest mail/failed", "")))
    monkeypatch.setattr(guest_mail_alarm, "ALARM_SECONDS", 0)
    await until(lambda: "guest mail/failed" not in node.alarms())


async def test_a_deferred_link_is_sent_again(provider: Provider, monkeypatch):
    monkeypatch.setattr("node.web.page.notices.guest_mail.LINK_PAUSES", (0.01,))
    guest = new_guest(name="Momo", lei=None, bic="MOMOJPJT", addresses=("late@momo.example",))
    await add_guests(provider.scene, provider.scene.sp1, guest)
    await provider.settle()
    provider.mail.request_link("late@momo.example", "another peer")
    await until(lambda: provider.mailbox("late@momo.example"))
    await until(lambda: "guest mail/failed" in provider.scene.sp1.alarms())
    (provider.page.sign_ins.data_folder / guest_mail_alarm._FILE).unlink()  # an alarm keeps its first text
    await until(lambda: "guest mail/failed" not in provider.scene.sp1.alarms())


async def test_a_spreadsheet_adds_all_its_guests_or_none(provider: Provider):
    clerk = await provider.visit("tanaka")
    rows = (
        "Client Name,BIC,Email,Fund,PSET,Agent BIC,Safekeeping Account\n"
        "桜投信,SAKUJPJT,a@saku.example; b@saku.example,S1,JJSDJPJT,GCUSJPJT,001\n"
        ",SAKUJPJT,,S2,JJSDJPJT,GCUSJPJT,002\nUme,UMEEJPJT,,U1,,,\n"
    )
    for old, new, cause in (
        ("UMEEJPJT", "UME", "Line 4, bic"),
        ("UMEEJPJT", "", "Line 4, codes"),
        ("UMEEJPJT", "ASMGJPJT", "Line 4, bic"),
        ("\n,SAKU", "\nOther,SAKU", "Line 3, name"),
        ("S2", "", "line 3: the fund is empty"),
        ("S2", "S1", "Two SSIs"),
        ("002", "n/a", "is no value"),
        ("Email", "Desk", "Desk"),
    ):
        assert cause in (await clerk.drop(SETTINGS, "a.csv", rows.replace(old, new).encode())).text, cause
    for _ in range(2):
        assert (await clerk.drop(SETTINGS, "a.csv", rows.encode("cp932"))).to.endswith("proposed")
    assert await provider.approve("sato") == "done"
    assert provider.guest("桜投信").addresses == ("a@saku.example", "b@saku.example")
    assert "changes no guest" in (await clerk.drop(SETTINGS, "a.csv", rows.encode())).text
    await clerk.drop(SETTINGS, "a.csv", rows.replace("002", "77").encode())
    assert await provider.approve("sato", "") == "done"
    assert re.search(r"桜投信,.*,S2,.*002.*,77,", (await clerk.get("/audit.csv")).text)
    await clerk.post(SETTINGS, id=provider.guest("Ume").id, successor=RIVAL, successor_date="1 Dec 2026")
    assert await provider.approve("sato") == "done"
    assert "Member from 1 Dec 2026" in (await clerk.get(SETTINGS)).text


async def test_a_proposal_from_the_api_needs_two_approvers(provider: Provider):
    async def propose(firm: str, **guest: object) -> dict:
        rights = person("system", firm).rights
        return await call_operation(provider.scene.sp1, "propose_guests", rights, body={"guests": [guest]})

    assert (await propose(BROKER, name="Take", lei=lei("TESTTAKE")))["pending"][0]["names"] == ["Take"]
    assert [await provider.approve(one) for one in ("sato", "sato", "ito")] == [
        "proposed",
        "forbidden",
        "done",
    ]
    guest = provider.guest("Take").id
    for firm in (INVESTOR, guest):
        with pytest.raises(HttpError, match="400"):
            await propose(firm, id=guest, addresses=["x@y.example"])
    await propose(BROKER, id=lei("TESTTAKE"), name="Take Two")
    assert await provider.approve("sato", "") == "done"


async def test_an_unknown_fund_of_a_guest_opens_its_form(provider: Provider):
    update = new_guest(name="Kiri", lei=None, bic="KIRIJPJT")
    await add_guests(
        provider.scene, provider.scene.sp1, update.model_copy(update={"funds": update.funds[:1]})
    )
    await provider.report("W1", investor="KIRIJPJT")
    clerk = await provider.visit("tanaka")
    [link] = set(re.findall(f'href="({SETTINGS}/edit[^"]+)', (await clerk.get("/")).text))
    text = (await clerk.get(link.replace("&amp;", "&"))).text
    await clerk.post(SETTINGS, **dict(re.findall(r'name="((?!remove)[\w-]+(?<!more))" value="([^"]*)', text)))
    assert await provider.approve("sato") == "done"
    await provider.resume()
    assert (await clerk.get("/trades/W1")).status == 200
