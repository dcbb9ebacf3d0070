"""A firm adds, changes and closes its funds on the page and through the API."""

import re

import pytest
import pytest_asyncio
from lxml import html
from scenes.ledger.managed_funds import change_fund, list_pending, submit_grant
from scenes.messages.messages import block, file, fix, report
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, SERVED, founded
from scenes.nodes.scene import Scene, running, two_nodes, until
from scenes.page.acting_firms import Desk, firms
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings

from adapters.links.http.call import HttpError
from canonical.contracts import NEWEST
from node.pipeline.replica.assembly import business_date
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["firms"]
PATH = "/settings/funds"


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory: pytest.TempPathFactory):
    found = two_nodes(tmp_path_factory.mktemp("funds"), MemoryLedger())
    for name, fund in (("first", "F1"), ("second", "F2")):
        found.sp2.clients += (custodian_settings("mt", {}, institution=INVESTOR, name=name, funds=(fund,)),)
    for node in found.nodes.values():
        node.network = founded(SERVED, NEWEST)
        node.clients = tuple(
            one.model_copy(update={"unknown_code_wait_seconds": 86_400}) for one in node.clients
        )
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    async with running(found):
        await submit_grant(found)
        yield found


def confirm(name: str, fund: str, **stated: str) -> bytes:
    """The broker's report on shares, with another fund in the place of F1."""
    text = report(name, **stated).decode().replace("79=F1", f"79={fund}").replace("22=4", "22=4\x01167=CS")
    return fix(*(tuple(one.split("=", 1)) for one in text.split("\x01")[2:-2]))


def read_form(text: str) -> dict[str, str]:
    [form] = html.fromstring(text).xpath("//form[@class='fund']")
    return dict(form.form_values())


async def approve(firm: Desk, change: str = "", approves: str = "Y") -> str:
    change = change or list_pending(firm.node, firm.lei)[-1]
    response = await firm.approver.post(f"{PATH}/answer", change=change, approves=approves)
    await firm.scene.settled()
    return response.to.partition("=")[2]


async def call_api(firm: Desk, body: object = None, lei: str = "") -> dict:
    operation = "propose_fund" if body else "list_funds"
    return await call_operation(firm.node, operation, person("system", lei or firm.lei).rights, body=body)


async def test_one_form_and_one_approval_instruct_a_waiting_trade(scene: Scene, firms: dict[str, Desk]):
    firm, isin = firms[INVESTOR], "JP3902900004"
    answers = len(scene.sp2.link.to("investor"))
    await scene.sp1.arrives("broker", confirm("W1", "NEW1", isin=isin))
    await scene.sp2.arrives(
        "investor",
        file(block("W1", fund="NEW1", security=isin)).replace("銘柄コード".encode("cp932"), b"ISIN"),
    )
    await until(lambda: len(scene.sp2.link.to("investor")) > answers)
    await scene.settled()
    ssi = {"Settles from": "2020-01-01", "Place of settlement": "JJSDJPJT", "Agent": "CUSTJPJT"}
    async with chromium() as browser:
        await firm.page.look()
        async with signed_in(browser, firm.page, "tanaka") as tab:
            await tab.locator(f'a[href^="{PATH}/new"]').first.click()
            assert await tab.get_by_label("Code", exact=True).input_value() == "NEW1"
            for label, text in {"Name": "Asia Growth", "Safekeeping account": "SAFE-77", **ssi}.items():
                await tab.get_by_label(label, exact=True).fill(text)
            await tab.get_by_label("Custodian", exact=True).select_option("first")
            assert not await barriers(tab)
            await tab.get_by_role("button", name="Submit for approval").click()
            await tab.wait_for_url(re.compile("told=proposed"))
        await firm.page.look()
        async with signed_in(browser, firm.page, "suzuki") as tab:
            await tab.locator(f'a[href^="{PATH}/change"]').first.click()
            await tab.get_by_role("button", name="Approve").click()
            await tab.wait_for_url(re.compile("told=done"))
    query = "SELECT client, bytes FROM delivery WHERE instr(CAST(expand(bytes) AS TEXT), 'SAFE//SAFE-77')"
    await until(lambda: scene.sp2.rows(query))
    await scene.settled()
    [(custodian, instruction)] = scene.sp2.rows(query)
    assert custodian == "first"
    assert re.search(f"I541CUSTJPJT.*ISIN {isin}.*UNIT/20000,.*JPY56972601,", instruction.decode(), re.DOTALL)
    assert firm.status("W1") == firms[BROKER].status("W1") == "MAGR"


async def test_a_closed_fund_completes_its_open_trade_under_the_brokers_alias(
    scene: Scene, firms: dict[str, Desk]
):
    firm, broker = firms[INVESTOR], firms[BROKER]
    await change_fund(
        scene, "C1", is_new=True, name="Old Pension", custodian="first", aliases=[{"code": "KEPT"}]
    )
    await scene.sp2.arrives("investor", file(block("OPEN1", fund="KEPT")))
    await scene.settled()
    assert "OPEN1" in (await firm.clerk.get("/trades?fund=pension")).text
    form = read_form((await firm.clerk.get(f"{PATH}/edit?code=C1")).text)
    review = (await firm.clerk.post(PATH, **form | {"last_trade_date": "2026/11/20"})).text
    assert "OPEN1" in review
    await firm.clerk.post(PATH, **read_form(review), step="confirm")
    assert await approve(firm) == "done"
    assert "Last trade date" in (await firm.clerk.get("/audit")).text

    choices = html.fromstring((await broker.clerk.get(f"{PATH}/new?code=OURS&investor={INVESTOR}")).text)
    [link] = choices.xpath("//tr[contains(., 'Old Pension')]//a/@href")
    await broker.clerk.post(PATH, **read_form((await broker.clerk.get(link)).text), step="confirm")
    assert await approve(broker) == "done"
    await scene.sp1.arrives("broker", confirm("OPEN1", "OURS"))
    await scene.sp2.arrives("investor", file(block("LATE1", fund="KEPT").replace("11/20", "11/24")))
    await scene.settled()
    assert "2026-11-20" in firm.last_answer("LATE1")[1].decode("cp932")
    effect = await call_api(firm, {"account": {"code": "C1"}, "reopen": True, "dry_run": True})
    assert (effect["open_trades"], len(effect["instructions"]), effect["waits"]) == ([], 1, False)
    assert not scene.sp2.rows("SELECT 1 FROM fund WHERE instr(record, 'OURS')")
    assert not scene.sp1.rows("SELECT 1 FROM fund WHERE instr(record, 'custodian')")


async def test_only_a_second_person_of_the_firm_approves(scene: Scene, firms: dict[str, Desk]):
    """test_every_route tries each route with a lower role and an ended sign-in."""
    firm, new = firms[INVESTOR], {"is_new": True, "custodian": "first", "aliases": [{"code": "HIDDEN"}]}
    for code in ("P1", "P1", "P2"):
        assert (await call_api(firm, {"account": {"code": code}, **new}))["waits"]
    pending = {one["fund"]["account"]["code"]: one["id"] for one in (await call_api(firm))["pending"]}
    assert len(list_pending(firm.node)) == 2
    answer = {"change": pending["P1"], "approves": "Y"}
    for who, status in (
        (person("system", INVESTOR, "approve").model_copy(update={"name": "client "}), "forbidden"),
        (person("x", RIVAL, "approve"), "changed"),
    ):
        assert (await firm.node.desk.handle_as(who, "answer details", answer)).status == status
    assert (await firm.clerk.post(f"{PATH}/answer", **answer)).status == 403
    assert (await firm.approver.post(PATH, code="P3", is_new="Y")).status == 403
    assert [await approve(firm, pending["P1"]) for _ in range(2)] == ["proposed", "forbidden"]
    assert "First approver" in (await firm.clerk.get(f"{PATH}/change?id={pending['P1']}")).text
    second = person("sato", INVESTOR, "approve")
    assert (await firm.node.desk.handle_as(second, "answer details", answer)).status == "done"
    assert await approve(firm, pending["P2"]) == "changed"
    assert "already identifies fund P1" in (await firm.approver.get(f"{PATH}/change?id={pending['P2']}")).text

    rival = firm.page.browser()
    await rival.sign_in(firm.page.sign_ins, "rival")
    for path in ("", "/new", "/edit", "/change"):
        shown = await rival.get(f"{PATH}{path}?investor={INVESTOR}&code=P1&id={pending['P2']}")
        assert (shown.status, "HIDDEN" in shown.text) == (200, False)
    assert (await rival.post(PATH, investor=INVESTOR, code="P1", aliases="X", step="confirm")).status == 200
    assert "HIDDEN" not in str(await call_api(firm, lei=RIVAL))
    for desk, lei in ((firm, RIVAL), (firms[BROKER], BROKER)):
        with pytest.raises(HttpError):
            await call_api(desk, {"investor": INVESTOR, "account": {"code": "P1"}, "name": "Theirs"}, lei)
    assert await approve(firm, pending["P2"], "") == "done"
    assert not list_pending(scene.sp2) + list_pending(scene.sp2, RIVAL)


@pytest.mark.parametrize(
    ("field", "text"),
    [
        ("code", "F1"),
        ("code", "f2"),
        ("code", "X" * 35),
        ("aliases", "1"),
        ("custodian", ""),
        ("ssi_place", "Tokyo"),
    ],
)
async def test_the_form_marks_a_wrong_field(firms: dict[str, Desk], field: str, text: str):
    form = {"is_new": "Y", "code": "X1", "custodian": "first", "ssi_since": "2026-01-01", field: text}
    shown = await firms[INVESTOR].clerk.post(PATH, **form)
    assert re.findall(r'id="(\w+)-wrong"', shown.text) == [field]


async def test_settings_opens_the_first_section(firms: dict[str, Desk]):
    assert f"{PATH}/new" in (await firms[INVESTOR].clerk.get("/settings")).text


async def test_the_effect_names_the_receivers_of_drop_copies(firms: dict[str, Desk], monkeypatch):
    firm, new = firms[INVESTOR], {"is_new": True, "custodian": "first", "dry_run": True}
    update = {"name": "bank", "result": "MT509", "funds": ("D1",)}
    bank = next(one for one in firm.node.clients if one.name == "first").model_copy(update=update)
    monkeypatch.setattr(firm.node, "clients", (*firm.node.clients, bank))
    for code, expected in (("D1", ["bank"]), ("D2", [])):
        assert (await call_api(firm, {"account": {"code": code}, **new}))["drop_copies"] == expected


async def test_a_new_fund_is_instructed_to_its_custodian_once_it_is_approved(scene, firms: dict[str, Desk]):
    firm, isin = firms[INVESTOR], "JP3756600007"
    allocation = file(block("W2", fund="NEW2", security=isin)).replace("銘柄コード".encode("cp932"), b"ISIN")
    await scene.sp1.arrives("broker", confirm("W2", "NEW2", isin=isin))
    await scene.sp2.arrives("investor", allocation)
    await scene.settled()
    form = read_form((await firm.clerk.get(f"{PATH}/new")).text) | {"code": "NEW2", "custodian": "second"}
    ssi = {"since": "2020-01-01", "place": "JJSDJPJT", "agent": "CUSTJPJT", "safekeeping": "SAFE-88"}
    form |= {f"ssi_{name}": value for name, value in ssi.items()}
    assert (await firm.clerk.post(PATH, **form, step="confirm")).to.endswith("=proposed")
    await scene.settled()
    query = "SELECT client FROM delivery WHERE instr(CAST(expand(bytes) AS TEXT), 'SAFE//SAFE-88')"
    assert scene.sp2.rows(query) == []
    assert await approve(firm) == "done"
    await __import__("asyncio").sleep(5)
    print(
        form,
        scene.sp2.rows("select * from hold"),
        scene.sp2.rows("select account,standing from instruction"),
        [x.raw[-300:] for n in (scene.sp1, scene.sp2) for x in n.link.sent[:2]],
    )
    await until(lambda: scene.sp2.rows(query))
    assert scene.sp2.rows(query) == [("second",)]
