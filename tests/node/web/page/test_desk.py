"""A desk user works for the firms that have granted it, and for no other."""

import json
import re
from collections.abc import AsyncIterator

import pytest
from scenes.nodes.api_routes import call_operation, registered
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, identity_of
from scenes.page.page_users import let_in, person
from scenes.page.served_firms import PEOPLE, SONY, Provider, desk_user, provider

from adapters.links.http.call import HttpRequest, HttpResponse
from node.consortium.setup.cards import SetupError
from node.pipeline.publishing.capabilities import forget_capabilities
from node.workflow.action_handlers.protocol import ActionRequest

PEOPLE_PATH, ACCEPT = "/settings/people", "Accept these figures"
SECRETS = ("Sony", "SECRET", SONY["isin"])  # of the trades that a user must not see


@pytest.fixture
async def sp(tmp_path) -> AsyncIterator[Provider]:
    async with provider(tmp_path) as found:
        yield found


async def audit(sp: Provider, firm: str) -> list[dict]:
    """List a firm's audit trail, without the SSIs of the set-up."""
    found = await call_operation(sp.node, "get_audit", person("system", firm).rights)
    return [one for one in found["entries"] if one["action"] != "ssi"]


async def test_two_administrators_grant_and_one_ends_it(sp: Provider):
    ann, bob, kato = [await sp.user(name) for name in ("ann.i", "bob.i", "kato")]
    home = f"/firms/{INVESTOR}/"
    assert "No firm has granted you access" in (await kato.get((await kato.get("/")).to)).text
    assert (await ann.post(PEOPLE_PATH, action="grant", name="kato", act="Y")).to.endswith("=proposed")
    [change] = sp.roster.list_changes(INVESTOR)
    assert (
        "already proposed" in (await ann.post(f"{PEOPLE_PATH}/answer", change=change.id, approves="Y")).text
    )
    assert (await kato.get(home)).status == 403

    await bob.post(f"{PEOPLE_PATH}/answer", change=change.id, approves="Y")
    assert "You are acting for Investor." in (await kato.get(home)).text
    assert "Mei Kato" in (await (await sp.user("tanaka.i")).get(PEOPLE_PATH)).text
    listed = await call_operation(sp.node, "list_people", person("system", INVESTOR).rights)
    assert listed["desk"] == [{"name": "kato", "full_name": "Mei Kato", "roles": ["act"]}]

    await sp.revoke(INVESTOR)
    assert (await kato.get(home)).status == 403
    assert [(one["action"], one["outcome"], one["by"]["login"]) for one in await audit(sp, INVESTOR)] == [
        ("person_revoke", "done", "ann.i"),
        ("person_grant", "done", "ann.i"),
    ]


async def test_a_firms_system_ends_a_grant_and_its_pending_proposals(sp: Provider):
    await sp.grant(INVESTOR)
    await sp.trade(INVESTOR, "T1")
    sp.require_approval(INVESTOR)
    assert await sp.press("kato", (await sp.buttons("kato", INVESTOR, "T1-M"))[ACCEPT]) == "proposed"
    rights = person("system", INVESTOR).rights
    found = await call_operation(sp.node, "propose_person", rights, body={"action": "revoke", "name": "kato"})
    await sp.settled()
    assert (found["desk"], sp.roster.list_desk_firms("kato")) == ([], {})
    assert [one["cause"] for one in (await call_operation(sp.node, "get_queue", rights))["items"]] == [
        "charges"
    ]


async def test_the_provider_cannot_give_itself_access(sp: Provider):
    used = sp.sign(INVESTOR, "act")
    await sp.submit(used)
    kept = sp.sign(INVESTOR, "act", "approve")
    for path in (PEOPLE_PATH, f"/firms/{INVESTOR}{PEOPLE_PATH}"):
        assert (await (await sp.user("kato")).post(path, action="grant", name="lee", act="Y")).status == 403
    wanted = json.dumps({"action": "grant", "name": "lee", "roles": ["act"]}).encode()
    status, text = await sp.api("kato", "POST", "/firms/{firm}/v1/people", wanted, names={"firm": INVESTOR})
    assert (status, "Only an administrator" in text) == (409, True)
    refusals = {
        "used already": [used],
        "not signed": [
            kept.model_copy(update={"users": {"lee": "Sam Lee"}}),
            kept.model_copy(update={"institution": RIVAL}),
            kept.sign(identity_of(BROKER), sp.node.network.id),
            kept.sign(identity_of(INVESTOR), bytes(32)),
        ],
        "this is for sp2": [sp.sign(INVESTOR, "act", provider="sp2")],
        "no desk user": [_named(sp, "kato", "Somebody Else")],
        "in the future": [sp.sign(RIVAL, "act", at=kept.at + 3_600_000_000)],
        "granted nothing": [sp.sign(RIVAL)],
    }
    for text, statements in refusals.items():
        for statement in statements:
            with pytest.raises(SetupError, match=text):
                await sp.submit(statement)
    await sp.revoke(INVESTOR)
    with pytest.raises(SetupError, match="has changed the access of kato since it signed"):
        await sp.submit(kept)
    assert sp.roster.list_desk_firms("kato") == sp.roster.list_desk_firms("lee") == {}


def _named(sp: Provider, login: str, full_name: str):
    statement = sp.sign(INVESTOR, "act").model_copy(update={"users": {login: full_name}})
    return statement.sign(identity_of(INVESTOR), sp.node.network.id)


async def test_a_grant_is_refused_with_its_cause(sp: Provider):
    ann = await sp.user("ann.i")
    for form, cause in (
        ({"name": "kato", "administer": "Y"}, "cannot be administrators"),
        ({"name": "tanaka.r", "act": "Y"}, "no such user"),
        ({"name": "kato"}, "Choose at least one role"),
    ):
        assert cause in (await ann.post(PEOPLE_PATH, action="grant", **form)).text
    assert "does not manage" in (await ann.post(PEOPLE_PATH, action="reset", name="kato")).text
    await sp.node.desk._tools.store.write(lambda connection: forget_capabilities(connection, "sp1"))
    assert "finish its upgrade" in (await ann.post(PEOPLE_PATH, action="grant", name="kato", act="Y")).text
    with pytest.raises(SetupError, match="upgrade to be final"):
        await sp.grant(INVESTOR)


async def test_a_login_that_goes_to_another_person_has_no_grant(sp: Provider):
    await sp.grant(INVESTOR)
    let_in(sp.node.folder, *PEOPLE[1:], desk_user("kato", "Ken Kato"))
    assert (await (await sp.user("kato")).get(f"/firms/{INVESTOR}/")).status == 403


async def test_each_firms_roles_and_approval_rules_apply(sp: Provider):
    await sp.grant(INVESTOR, users="kato lee")
    await sp.grant(RIVAL, roles="look")
    await sp.trade(INVESTOR, "T1")
    await sp.trade(RIVAL, "R1")
    sp.require_approval(INVESTOR)
    assert await sp.buttons("kato", RIVAL, "R1-M") == {}
    [item] = (await call_operation(sp.node, "get_queue", person("system", RIVAL).rights))["items"]
    shown = await (await sp.user("kato")).post("/desk/assign", item=f"{RIVAL} {item['key']}")
    assert "R1-M" not in shown.text
    theirs, kato = (await sp.buttons("tanaka.r", RIVAL, "R1-M"))[ACCEPT], await sp.user("kato")
    assert (await kato.post(f"/firms/{RIVAL}{theirs[0]}", offer=theirs[1])).status == 403
    assert await sp.press("kato", theirs, INVESTOR) == "changed", "it is no trade of the firm in the path"

    button = (await sp.buttons("kato", INVESTOR, "T1-M"))[ACCEPT]
    assert await sp.press("kato", button) == "proposed"
    answer, lee = button[0].replace("/act", "/answer"), await sp.user("lee")
    [proposal] = re.findall(r'name="proposal" value="([^"]+)"', (await lee.get(answer[:-7])).text)
    assert "answered=forbidden" in (await kato.post(answer, proposal=proposal, approves="Y")).to
    assert "answered=done" in (await lee.post(answer, proposal=proposal, approves="Y")).to
    await sp.settled()
    entry = (await audit(sp, INVESTOR))[0]
    assert (entry["action"], entry["by"]["name"], entry["approved"]["name"]) == (
        "accept",
        "Mei Kato",
        "Sam Lee",
    )
    assert [one["action"] for one in await audit(sp, RIVAL)] == ["person_grant"]


async def test_one_queue_has_all_firms_with_a_filter_a_search_and_assignments(sp: Provider):
    await sp.grant(INVESTOR, RIVAL, users="kato lee")
    await sp.trade(INVESTOR, "T1", "T2")
    await sp.trade(RIVAL, "R1", day="19")
    kato, lee = await sp.user("kato"), await sp.user("lee")

    async def rows(browser, query=""):
        text = (await browser.get(f"/desk{query}")).text
        return re.findall(
            r'class="firm" title="(\w+)".*?href="/firms/(\w+)/trades/.*?<bdi>(\w+)', text, re.DOTALL
        )

    every = [("Rival", RIVAL, "R1"), ("Investor", INVESTOR, "T1"), ("Investor", INVESTOR, "T2")]
    assert await rows(kato) == every, "the earlier trade date is due first"
    assert await rows(kato, f"?firm={INVESTOR}") == every[1:]
    text = (await kato.get("/desk")).text
    assert re.findall(r">(Investor|Rival) \((\d)\)</option>", text) == [("Investor", "2"), ("Rival", "1")]

    first, second, _ = re.findall(r'name="trade" value="([^"]+)"', text)
    form = {"trade": first, "item": second, "assignee": "lee", "confirmed": "Y"}
    assert "Nothing was" in (await kato.post("/desk/assign", **form | {"assignee": "tanaka.i"})).text
    assert (await kato.post("/desk/assign", **form)).to == "/desk"
    await sp.settled()
    assert (await rows(lee, "?mine=1"), await rows(kato, "?mine=1")) == (every[:2], [])

    found = (await kato.get("/desk/trades?words=7203")).text
    assert re.findall(r'href="/firms/(\w+)/trades/', found) == [INVESTOR, INVESTOR, RIVAL]


async def test_the_api_has_the_same_queue_search_and_actions(sp: Provider):
    await sp.grant(INVESTOR, users="kato lee")
    await sp.grant(RIVAL, roles="look")
    await sp.trade(INVESTOR, "T1")
    await sp.trade(RIVAL, "R1", day="19")

    async def call(method, path, body=None, **request):
        status, text = await sp.api("kato", method, path, json.dumps(body).encode(), **request)
        return status, json.loads(text)

    _, queue = await call("GET", "/v1/desk/queue")
    assert [(one["firm"], one["item"]["reference"]) for one in queue["items"]] == [
        (RIVAL, "R1-M"),
        (INVESTOR, "T1-M"),
    ]
    assert {one["name"]: (one["count"], one["roles"]) for one in queue["firms"]} == {
        "Investor": (1, ["act", "approve"]),
        "Rival": (1, ["look"]),
    }
    assert (await call("GET", "/v1/desk/queue", query={"firm": RIVAL}))[1]["count"] == 1
    _, found = await call("GET", "/v1/desk/trades", query={"words": "R1-M"})
    assert [(one["lei"], len(one["trades"])) for one in found["firms"]] == [(RIVAL, 1)]

    key, names = queue["items"][1]["item"]["key"], {"firm": INVESTOR, "name": "T1-M"}
    wanted = {"items": [key, "old"], "assignee": "lee"}
    assigned = await call("POST", "/firms/{firm}/v1/assignments", wanted, names=names)
    assert assigned == (202, {"assigned": [key], "gone": ["old"]})
    assert (await call("POST", "/firms/{firm}/v1/assignments", wanted, names={"firm": RIVAL}))[0] == 403
    acts = "/firms/{firm}/v1/trades/{name:.+}/acts"
    [offer] = (await call("GET", acts, names=names))[1]["acts"]
    assert (await call("POST", acts, {"act": offer["name"]}, names=names))[0] == 202
    await sp.settled()
    entry = (await audit(sp, INVESTOR))[0]
    assert (entry["action"], entry["channel"], entry["by"]["name"]) == ("accept", "api", "Mei Kato")


async def find_leaks(sp: Provider, firm: str, granted: str, routes) -> list[str]:
    """Try every page, download and route against a firm: under its path, a granted firm's, and none."""
    kato, leaks = await sp.user("kato"), []
    trade = (await call_operation(sp.node, "list_trades", person("system", firm).rights))["trades"][0][
        "trade"
    ]
    for route in sp.page.site.routes():
        if route.is_open or route.path.endswith(("/changes", "/sign-out")):
            continue
        for named in (firm, granted) if "{firm}" in route.path else ("",):
            path = re.sub(r"\{\w+(:[^}]*)?\}", trade, route.path.replace("{firm}", named))
            if route.method == "GET":
                shown = await kato.get(f"{path}?firm={firm}" if route.path == "/desk" else path)
            else:
                shown = await kato.post(path, trade=trade, item=f"{firm} {trade}")
            if any(one in shown.text for one in SECRETS) or (named == firm and shown.status != 403):
                leaks.append(f"{route.method} {path}")
    leaks += ["search"] if "/trades/" in (await kato.get("/desk/trades?words=6758")).text else []
    for route in (one for one in routes if "/v1/" in one.path and not one.is_open):
        if route.path in ("/v1/submissions", "/v1/answers"):  # the link's own; see test_desk_daemon
            continue
        for named in (firm, granted) if "{firm}" in route.path else ("",):
            names = {"name": trade} | ({"firm": named} if named else {})
            query = {"words": "6758"} if route.path == "/v1/desk/trades" else {}
            status, text = await sp.api("kato", route.method, route.path, b"{}", names=names, query=query)
            is_refusal_due = named == firm or not (named or "/desk/" in route.path)
            is_master_data = route.path.endswith("/v1/securities")
            if (not is_master_data and any(one in text for one in SECRETS)) or (
                is_refusal_due and status != 403
            ):
                leaks.append(f"{route.method} {route.path} {named}")
    return leaks


async def test_nothing_shows_a_firm_that_has_granted_nothing_or_has_ended_its_grant(sp: Provider, tmp_path):
    routes = registered(tmp_path)
    await sp.trade(INVESTOR, "T1")
    await sp.trade(RIVAL, "SECRET", **SONY)
    await sp.grant(INVESTOR)
    await sp.grant(RIVAL, users="lee")
    assert await find_leaks(sp, RIVAL, INVESTOR, routes) == []

    await sp.grant(RIVAL)
    kato = await sp.user("kato")
    for path in ("/desk", "/desk/trades?words=6758", f"/firms/{RIVAL}/trades.csv"):
        assert "SECRET" in (await kato.get(path)).text
    await sp.revoke(RIVAL)
    assert await find_leaks(sp, RIVAL, INVESTOR, routes) == []
    assert "T1-M" in (await kato.get("/desk")).text, "the session and the other firm's grant remain"
    assert (await sp.node.desk.answer(_request(f"kato serving {RIVAL}"))).status == "forbidden"


def _request(login: str):
    return ActionRequest(number=1, person=login, about="assign", what={"items": [], "assignee": ""})


async def test_every_link_and_form_of_a_firms_pages_names_the_firm(sp: Provider):
    await sp.grant(INVESTOR)
    await sp.trade(INVESTOR, "T1")
    kato, prefix = await sp.user("kato"), f"/firms/{INVESTOR}"
    for view in sp.page.site.views:
        if view.path == "/changes" or view.path.startswith("/desk"):
            continue
        shown = await kato.get(prefix + re.sub(r"\{\w+\}", "T1-M", view.path))
        assert shown.status < 500, view.path
        assert shown.to.startswith(prefix) or not shown.to, view.path
        links = re.findall(r'(?:href|action|data-check)="(?:/language/\w+\?to=)?(/[^"]*)"', shown.text)
        others = {one for one in links if not one.startswith((prefix, "/static/"))}
        assert shown.status != 200 or others <= {"/desk", "/sign-out"}, view.path


async def test_a_firms_own_user_has_no_other_firms_routes(sp: Provider):
    await sp.grant(INVESTOR)
    tanaka = await sp.user("tanaka.i")
    for path in ("/desk", "/desk/trades", f"/firms/{INVESTOR}/", f"/firms/{RIVAL}/"):
        assert (await tanaka.get(path)).status == 403


async def test_a_download_stops_when_its_firm_ends_the_grant(sp: Provider):
    async def rows():
        yield b"first"
        await sp.revoke(INVESTOR)
        yield b"second"

    await sp.grant(INVESTOR)
    cookies = "; ".join(f"{name}={value}" for name, value in (await sp.user("kato")).cookies.items())
    call = HttpRequest(f"kato serving {INVESTOR}", headers={"Cookie": cookies})
    stream = sp.page.site._guard.while_signed_in(
        HttpResponse(200, b"", "text/csv", events=rows()), call
    ).events
    assert await anext(stream) == b"first"
    with pytest.raises(ConnectionAbortedError):
        await anext(stream)
