"""Approvals and reviews show what would leave, and ask again if that changes. One node serves both firms."""

from datetime import timedelta
from itertools import count
from urllib.parse import urlencode

import pytest
import pytest_asyncio
from lxml import html
from scenes.ledger.managed_funds import list_pending
from scenes.ledger.new_codes import approve_private_fund
from scenes.messages.messages import block, file, fix, report
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client, founded
from scenes.nodes.scene import in_folder, running, until
from scenes.page.acting_firms import Desk
from scenes.page.page_browser import served_page
from scenes.page.page_forms import asking_of, previewed
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of
from scenes.settlement.complete_ssis import OWN_SIDES
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to, status
from scenes.settlement.settlement_views import confirmation

from adapters.links.http.call import HttpError
from canonical.contracts import NEWEST
from node.pipeline.preview import dry_run, previewer
from node.pipeline.replica.assembly import business_date
from node.workflow.action_handlers import approvals
from node.workflow.action_handlers.dispatcher import ActionDispatcher

SERVED = {"sp1": (BROKER, INVESTOR, RIVAL)}
SSI = {"since": "2020-01-01", "place": "JJSDJPJT", "agent": "CUSTJPJT", "safekeeping": "SAFE-77"}
BLIND = {"agreeing": {"own_figures_first": True}}
TARIFF = {"commission": {"tariffs": [{"bands": [{"rate": "0.001"}]}]}}


@pytest_asyncio.fixture
async def firm(tmp_path, request):
    scene = in_folder(tmp_path, MemoryLedger(), {}, SERVED)
    node, rules = scene.sp1, {"agreeing": {"own_figures_first": False}} | getattr(request, "param", {})
    node.network = founded(SERVED, NEWEST, (), {"replicas": 1}, **rules)
    node.clients = (
        *(
            client(one).model_copy(update={"unknown_code_wait_seconds": 86_400})
            for one in ("broker", "investor")
        ),
        custodian_settings("mt", {"MT545": "MT545", "MT548": "MT548"}, institution=INVESTOR),
        custodian_settings("mt", {}, institution=BROKER, name="theirs"),
    )
    node.desk, node.today = ActionDispatcher(node.settings, node.network), business_date(node.network)
    async with running(scene):
        let_in(node.folder, person("tanaka", INVESTOR, "act"), person("suzuki", INVESTOR, "approve"))
        async with (
            sources_of(node) as sources,
            served_page(node.folder, *sources, asking_of(node.desk)) as page,
        ):
            found = Desk(INVESTOR, scene, node, page, page.browser(), page.browser())
            for browser, name in ((found.clerk, "tanaka"), (found.approver, "suzuki")):
                await browser.sign_in(page.sign_ins, name)
                await browser.get("/trades")
            yield found


async def confirm(firm, *changes, **stated):
    """Send the broker's report B1 on shares, with some texts replaced."""
    text = report("B1", order="T1", **stated).decode()
    later = ("64=20261125", f"64={firm.node.today + timedelta(2):%Y%m%d}")
    for old, new in (later, ("22=4", "22=4\x01167=CS"), *changes):
        text = text.replace(old, new)
    await firm.node.arrives("broker", fix(*(tuple(one.split("=", 1)) for one in text.split("\x01")[2:-2])))
    await firm.scene.settled()


def write_file(firm, **stated):
    rows = block("A1", order="T1", **stated).replace(
        "2026/11/25", f"{firm.node.today + timedelta(2):%Y/%m/%d}"
    )
    return file(rows)


async def allocate(firm, **stated):
    await firm.node.arrives("investor", write_file(firm, **stated))
    await firm.scene.settled()


def read_form(response, ending):
    """Return text, address and values of the first form whose address ends so."""
    form = next(one for one in html.fromstring(response.text).forms if (one.action or "").endswith(ending))
    return " ".join(form.text_content().split()), form.action, dict(form.form_values())


def instructed(firm):
    return b"".join(raw for (raw,) in firm.node.rows("SELECT bytes FROM delivery WHERE client = 'custodian'"))


async def change_ssi(firm, **values):
    await firm.clerk.post("/settlement", **SSI | values)
    text, path, form = read_form(await firm.approver.get("/settlement"), "/answer")
    assert (await firm.approver.post(path, **form, approves="Y")).to.endswith("done")
    await firm.scene.settled()
    return text


@pytest.mark.parametrize("firm", [BLIND], indirect=True)
async def test_the_approver_of_a_fund_sees_the_waiting_messages_and_their_instructions(firm):
    approve_private_fund(firm.node, "OTHER")
    await allocate(firm, fund="KW-ESG")
    wanted = {"account": {"code": "KW-ESG"}, "is_new": True, "dry_run": True}
    effect = await call_operation(firm.node, "propose_fund", person("system", INVESTOR).rights, body=wanted)
    assert [one["amounts"] for one in effect["on_approval"]["messages"]] == [{"JPY": "85458901"}]
    ssi = {f"ssi_{name}": value for name, value in SSI.items()}
    await firm.clerk.post("/settings/funds", is_new="Y", code="KW-ESG", scheme="proprietary", **ssi)
    place = f"/settings/funds/change?id={list_pending(firm.node)[0]}"
    text, path, form = read_form(await firm.approver.get(place), "/answer")
    assert "Goes to matching: A1 85,458,901 yen" in text
    assert "Instructions to be sent" not in text

    await confirm(firm, ("79=F1", "79=KW-ESG"))
    await change_ssi(firm, safekeeping="SAFE-88")  # for all funds, so the new one's data has changed
    again = await firm.approver.get((await firm.approver.post(path, **form, approves="Y")).to)
    assert "Nothing was approved" in again.text
    text, path, form = read_form(again, "/answer")
    assert "Instructions to be sent: 2 · 85,458,901 yen" in text
    assert "KW-ESG: receive 20,000 JP3633400001 against 56,972,601 yen" in text
    assert "account SAFE-77" in text
    assert not any(theirs in text for theirs in ("B1", "deliver"))
    assert "B-100" in text, "the other end of the firm's own instruction"
    await firm.scene.settled()
    assert (instructed(firm), len(firm.node.rows("SELECT 1 FROM waiting_message"))) == (b"", 2)

    await firm.approver.post(path, **form, approves="Y")
    await until(lambda: b"SAFE//SAFE-77" in instructed(firm))
    assert b"SETT//JPY56972601," in instructed(firm)
    assert b"SAFE//B-100" in instructed(firm)


async def test_the_approver_of_an_ssi_sees_the_held_instructions_that_it_sends(firm):
    assert "no instruction is sent" in await change_ssi(firm, agent="")
    await confirm(firm)
    assert "Instructions to be held: 2" in (await firm.open("B1"))[0]
    await allocate(firm)
    assert not instructed(firm)
    wanted = {"ssis": [SSI], "preview": True}
    review = await call_operation(firm.node, "propose_ssis", person("system", INVESTOR).rights, body=wanted)
    assert [one["step"] for one in review["on_approval"]["instructions"]] == ["new", "new"]
    assert "Instructions to be sent: 2 · 85,458,901 yen" in await change_ssi(firm)
    assert instructed(firm).count(b":23G:NEWM") == 2


@pytest.mark.parametrize("way", ["/act", "/answer", "/bulk/send"])
async def test_a_click_is_asked_again_if_the_account_has_changed(firm, way):
    await confirm(firm)
    browser = firm.approver if way == "/answer" else firm.clerk
    if way == "/answer":
        _, path, form = read_form(await firm.clerk.get("/trades/B1"), "/act")
        with firm.requiring("affirm"):
            await firm.clerk.post(path, **form)

    async def look():
        shown = (
            browser.post("/bulk", action="accept", trade="B1") if "bulk" in way else browser.get("/trades/B1")
        )
        return read_form(await shown, way)

    text, path, form = await look()
    assert "Trades to be agreed: 1 · 85,458,901 yen" in text
    await change_ssi(firm)
    assert ("skipped=1" if "bulk" in way else "=changed") in (
        await browser.post(path, **form, approves="Y")
    ).to
    await firm.scene.settled()
    assert not instructed(firm)
    text, path, form = await look()
    assert "account SAFE-77" in text
    for _ in range(2):  # as after a lost connection
        assert ("sent=1" if "bulk" in way else "=done") in (await browser.post(path, **form, approves="Y")).to
        await firm.scene.settled()
    assert instructed(firm).count(b":23G:NEWM") == 2


@pytest.mark.parametrize("firm", [TARIFF], indirect=True)
@pytest.mark.parametrize(
    ("theirs", "ours"), [("57010", "56910"), ("57010", None), ("56910", "57010"), ("56910", None)]
)
async def test_a_commission_that_breaks_the_rules_is_not_ticked(firm, theirs, ours):
    await confirm(firm, commission=theirs)
    if ours:
        await allocate(firm, commission=ours)
    text, _, form = read_form(await firm.clerk.post("/bulk", action="accept", trade="B1"), "/bulk/send")
    is_wrong = theirs != "56910"  # 0.1 % of 20,000 shares at 2,845.50
    assert ("Commission: their figure does not follow the agreed rules" in text) is is_wrong
    assert ("chosen" in form) is not is_wrong
    [row] = (await firm.bulk_api("review", {"action": "accept", "trades": ["B1"]}))["included"]
    assert ("commission" in row["rule_breaches"]) is is_wrong


async def test_audit_has_only_what_was_typed_over_the_agreed_figures(firm):
    await confirm(firm, ("139=9", "139=2"))
    await allocate(firm)
    _, path, form = read_form(await firm.clerk.get("/trades/A1"), firm.trade("A1").trade)
    [field] = [name for name in form if "F1" in name and name.endswith("/commission")]
    text, _, form = read_form(await firm.clerk.post(f"{path}/check", **form | {field: "56,810"}), path)
    assert "If they consent · Instructions to be cancelled: 1 · 56,972,601 yen" in text
    assert "Once the custodian has cancelled · Instructions to be sent: 1 · 56,972,501 yen" in text
    assert (await firm.clerk.post(path, **form)).to.endswith("done")
    await firm.scene.settled()
    audit = await call_operation(firm.node, "get_audit", person("suzuki", INVESTOR, "approve").rights)
    changes = [(one["fund"], one["field"], one["after"]) for one in audit["entries"][0]["changes"]]
    assert changes == [("F1", "commission", "56810"), ("F1", "net", "56972501")]


@pytest.mark.parametrize(("firm", "is_shown"), [({}, True), (BLIND, False)], indirect=["firm"])
async def test_an_upload_cannot_probe_withheld_figures(firm, is_shown):
    await confirm(firm)
    text = await previewed(firm.clerk, (await firm.clerk.drop("/send", "day.csv", write_file(firm))).to)
    assert ("Instructions to be sent: 2" in text) is is_shown
    assert ("withheld until you send yours" in text) is not is_shown


async def list_acts(firm, name, lei=INVESTOR):
    return await call_operation(firm.node, "get_acts", person("system", lei).rights, name, preview="true")


async def act_as_broker(firm, act):
    found = await list_acts(firm, "B1", BROKER)
    [name] = [one["name"] for one in found["acts"] + found["further_acts"] if one["act"] == act]
    await call_operation(firm.node, "act", person("system", BROKER).rights, "B1", {"act": name})
    await firm.scene.settled()


async def test_a_click_without_a_result_is_checked_too(firm, monkeypatch):
    await confirm(firm)
    with monkeypatch.context() as patch:
        patch.setattr(dry_run, "has_more_than", lambda *_: True)
        text, path, busy = read_form(await firm.clerk.get("/trades/B1"), "/act")
        assert "cannot be worked out now" in text
        assert "=later" in (await firm.clerk.post(path, **busy)).to
    monkeypatch.setattr(previewer, "ALLOCATIONS_MAX", 1)
    text, _, large = read_form(await firm.clerk.get("/trades/B1"), "/act")
    assert "too many to preview" in text
    monkeypatch.setattr(previewer, "ALLOCATIONS_MAX", 2)
    for form in (busy, large):
        assert "=changed" in (await firm.clerk.post(path, **form)).to
    assert not instructed(firm)
    monkeypatch.setattr(previewer, "ALLOCATIONS_MAX", 1)
    assert "=done" in (await firm.clerk.post(path, **large)).to


@pytest.mark.parametrize("change", [{"name": "other"}, {"confirms_cancellations": False}, {}])
async def test_a_click_is_asked_again_if_the_custodian_has_changed(firm, change):
    await confirm(firm)
    _, path, form = read_form(await firm.clerk.get("/trades/B1"), "/act")
    await firm.node.stop()
    firm.node.clients = tuple(
        one.model_copy(update=change) if one.name == "custodian" else one for one in firm.node.clients
    )
    await firm.node.start()
    await firm.scene.settled()
    assert ("=changed" if change else "=done") in (await firm.clerk.post(path, **form)).to


@pytest.fixture
def broker_as_own_agent(monkeypatch):
    monkeypatch.setitem(OWN_SIDES, BROKER, OWN_SIDES[BROKER].model_copy(update={"agent": "BRKAJPJT"}))


@pytest.mark.usefixtures("broker_as_own_agent")
async def test_the_outcome_names_the_custodian_that_got_the_instruction(firm):
    await firm.node.stop()
    firm.node.clients = tuple(
        one.model_copy(update={"bic": "BBNKJPJT"}) if one.name == "theirs" else one
        for one in firm.node.clients
    )
    await firm.node.start()
    await confirm(firm, ("139=9", "139=2"))
    await allocate(firm)
    trade = await call_operation(firm.node, "get_trade", person("system", BROKER).rights, "B1")
    assert {one["custodian"] for one in trade["outcome"]["settlement"]["live"]} == {"BBNKJPJT"}


async def test_the_api_previews_an_action_and_its_approval(firm):
    await confirm(firm)
    assert "preview" not in (await firm.api("GET", "B1"))["acts"][0]
    [offer] = (await list_acts(firm, "B1"))["acts"]
    assert [one["amount"] for one in offer["preview"]["instructions"]] == ["56972601", "28486300"]
    await change_ssi(firm)
    wanted = {"act": offer["name"]}
    with pytest.raises(HttpError, match="409"):
        await firm.api("POST", "B1", wanted | {"previewed": offer["preview"]["digest"]})
    preview = (await firm.api("POST", "B1", wanted | {"preview": True}))["preview"]
    assert {one["account"] for one in preview["instructions"]} == {"SAFE-77"}
    with firm.requiring("affirm"):
        assert (await firm.api("POST", "B1", wanted | {"previewed": preview["digest"]}))["waits"]
    await firm.scene.settled()
    assert list((await list_acts(firm, "B1"))["on_approval"].values()) == [preview]
    assert not instructed(firm)


@pytest.mark.parametrize(
    ("days", "amount", "live", "rest"),
    [(2, "71,215,751", 1, "14,243,150"), (1, "85,458,901", 2, "85,458,901")],
)
async def test_a_consent_to_cancel_shows_what_has_settled(firm, days, amount, live, rest):
    """A confirmation before the settlement date is a discrepancy, so the whole instruction is in doubt."""
    await confirm(firm)
    await allocate(firm)
    first, second = list_sent_to(firm.node, "custodian", r"SEME//(\w+)")
    day = f"{firm.node.today + timedelta(days):%Y%m%d}".encode()
    for raw in (confirmation(first, 20_000, 56_972_601), confirmation(second, 5_000, 14_243_150, "F2")):
        await firm.node.arrives("custodian", raw.replace(b"20261125", day))
    await act_as_broker(firm, "withdraw")
    text, path, form = read_form(await firm.clerk.get("/trades/A1"), "/act")
    assert f"Already settled, and not reversed by this: 2 · {amount} yen" in text
    assert f"Instructions to be cancelled: {live} · {rest} yen" in text
    await firm.clerk.post(path, **form)
    await firm.scene.settled()
    assert list_sent_to(firm.node, "custodian") == ["NEWM", "NEWM"] + ["CANC"] * live


async def amend_commission(firm):
    await change_ssi(firm)
    await confirm(firm, ("139=9", "139=2"))
    await allocate(firm)
    found = await firm.api("GET", "A1")
    [field] = [one["field"] for one in found["amendable"] if one["field"].endswith("F1/0/commission")]
    await firm.api("POST", "A1", {"seen": found["seen"], "figures": {field: "56810"}})
    await firm.scene.settled()
    await act_as_broker(firm, "consent")


async def test_a_request_of_a_firm_that_had_only_consented_shows_its_net_effect(firm):
    await amend_commission(firm)
    found = await list_acts(firm, "B1", BROKER)
    [field] = [one["field"] for one in found["amendable"] if one["field"].endswith("F1/0/commission")]
    wanted = {"seen": found["seen"], "figures": {field: "56840"}}
    await call_operation(firm.node, "act", person("system", BROKER).rights, "B1", wanted)
    await firm.scene.settled()
    text, _, _ = read_form(await firm.clerk.get("/trades/A1"), "/act")
    assert f"· {56_840 - 56_810} yen more than now" in text


async def confirm_cancellation(firm):
    reference = list_sent_to(firm.node, "custodian", r"SEME//(\w+)")[-1]
    await firm.node.arrives("custodian", status(reference, "CPRC//CAND"))
    await firm.scene.settled()


async def test_a_replacement_that_leaves_anyway_is_not_listed_and_does_not_void_the_click(firm):
    await amend_commission(firm)
    await firm.clerk.post("/settlement", **SSI | {"currency": "USD", "safekeeping": "SAFE-88"})
    text, path, form = read_form(await firm.approver.get("/settlement"), "/answer")
    assert "no instruction is sent" in text
    await confirm_cancellation(firm)
    assert list_sent_to(firm.node, "custodian") == ["NEWM", "NEWM", "CANC", "NEWM"]
    assert (await firm.approver.post(path, **form, approves="Y")).to.endswith("done")


async def reallocate(firm, fund):
    """Ask to move F1's part of the agreed trade to another fund."""
    text = write_file(firm, fund=fund).decode("cp932")
    text = text.replace("処理区分,", "処理区分,元参照番号,").replace("A1,新規,", "A2,訂正,A1,")
    await firm.node.arrives("investor", text.encode("cp932"))
    await firm.scene.settled()


async def test_no_hold_is_promised_that_the_counterpartys_consent_can_end(firm):
    approve_private_fund(firm.node, "OTHER")
    await confirm(firm, ("139=9", "139=2"))
    await allocate(firm)
    await reallocate(firm, "KW-ESG")
    ssi = {f"ssi_{name}": value for name, value in SSI.items()}
    await firm.clerk.post("/settings/funds", is_new="Y", code="KW-ESG", scheme="proprietary", **ssi)
    place = f"/settings/funds/change?id={list_pending(firm.node)[0]}"
    text, path, form = read_form(await firm.approver.get(place), "/answer")
    assert "If they consent · Instructions that may be sent: 1 · 56,972,601 yen" in text
    assert "to be held" not in text
    await firm.approver.post(path, **form, approves="Y")
    await until(lambda: not firm.node.rows("SELECT 1 FROM waiting_message"))
    await firm.scene.settled()
    await act_as_broker(firm, "consent")
    await confirm_cancellation(firm)
    await until(lambda: b"SAFE//SAFE-77" in instructed(firm))


async def test_an_instruction_that_its_own_trade_waits_for_is_listed_once(firm):
    approve_private_fund(firm.node, "OTHER")
    await confirm(firm, ("139=9", "139=2"))
    await allocate(firm)
    await reallocate(firm, "OTHER")
    await act_as_broker(firm, "consent")
    forms = html.fromstring((await firm.open("A2"))[0]).forms
    [text] = [one.text_content() for one in forms if "has cancelled them" in one.text_content()]
    assert text.count(list_sent_to(firm.node, "custodian", r"SEME//(\w+)")[0]) == 1


async def test_the_approver_of_an_ssi_sees_the_waiting_replacement_that_it_holds(firm):
    await amend_commission(firm)
    text = await change_ssi(firm, safekeeping="SAFE-88")
    assert "Once the custodian has cancelled · Instructions to be held: 1 · 56,972,501 yen" in text
    await confirm_cancellation(firm)
    assert list_sent_to(firm.node, "custodian") == ["NEWM", "NEWM", "CANC"]
    assert len(firm.node.rows("SELECT 1 FROM instruction WHERE institution = ?", INVESTOR)) == 3


async def test_the_approver_of_an_ssi_sees_the_pending_reallocation_that_it_holds(firm):
    approve_private_fund(firm.node, "OTHER")
    await change_ssi(firm)
    await confirm(firm, ("139=9", "139=2"))
    await allocate(firm)
    await reallocate(firm, "OTHER")
    assert "No trade becomes agreed" in await change_ssi(firm, currency="USD", safekeeping="SAFE-99")
    text = await change_ssi(firm, account="OTHER", safekeeping="SAFE-88")
    assert "Instructions to be held: 1 · 56,972,601 yen" in text
    assert "SSI has changed since your message" in text
    await act_as_broker(firm, "consent")
    await confirm_cancellation(firm)
    assert list_sent_to(firm.node, "custodian") == ["NEWM", "NEWM", "CANC"]


async def post_pairs(browser, path, pairs):
    return await browser._ask("POST", path, urlencode(pairs).encode(), {"Origin": browser.origin})


async def review_both(browser, action):
    pairs = [("token", browser.token), ("action", action), ("trade", "B1"), ("trade", "B2")]
    return await post_pairs(browser, "/bulk", pairs)


async def send_bulk(browser, page):
    [form] = html.fromstring(page.text).xpath("//form[@action='/bulk/send']")
    return (await post_pairs(browser, form.action, form.form_values())).to


async def test_bulk_approvals_take_effect_in_the_previewed_order(firm, monkeypatch):
    await confirm(firm)
    await confirm(firm, ("=B1", "=B2"))
    assert "Needs a colleague" not in (await review_both(firm.clerk, "accept")).text
    with firm.requiring("affirm"):
        review = await review_both(firm.clerk, "accept")
        assert review.text.count("Needs a colleague") == 2
        assert "proposed=2" in await send_bulk(firm.clerk, review)
    await firm.scene.settled()
    page = await review_both(firm.approver, "approve")
    assert page.text.index("to be sent: 2") < page.text.index("to be held: 2")
    first, polls, release = firm.trade("B1").trade, count(), approvals._release

    def delay_first(view, approval):
        return None if approval.trade == first and next(polls) < 4 else release(view, approval)

    monkeypatch.setattr(approvals, "_release", delay_first)
    assert "sent=2" in await send_bulk(firm.approver, page)
    await firm.scene.settled()
    query = "SELECT trade FROM instruction WHERE reference = ?"
    sent = [firm.node.rows(query, one) for one in list_sent_to(firm.node, "custodian", r"SEME//(\w+)")]
    assert sent == [[(first,)]] * 2


async def test_bulk_rows_are_previewed_together(firm):
    await confirm(firm)
    await confirm(firm, ("=B1", "=B2"))
    wanted = {"action": "accept", "trades": ["B1", "B2"], "preview": True}
    review = await firm.bulk_api("review", wanted)
    acts = {one["trade"]: one["name"] for one in review["included"]}
    steps = [[one["step"] for one in review["previews"][trade]["instructions"]] for trade in acts]
    assert steps == [["new", "new"], ["held", "held"]]
    seen, (_, second) = {trade: one["digest"] for trade, one in review["previews"].items()}, acts
    alone = await firm.bulk_api("send", {"acts": {second: acts[second]}, "previewed": seen})
    assert (alone["sent"], alone["changed"]) == ([], [second])  # it would not be held

    page = await review_both(firm.clerk, "accept")
    assert "Instructions to be held: 2" in page.text
    assert "sent=2" in await send_bulk(firm.clerk, page)
    await firm.scene.settled()
    assert list_sent_to(firm.node, "custodian") == ["NEWM", "NEWM"]
