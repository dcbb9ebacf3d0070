"""The rights of each role, and the two administrators that a change of a firm's users needs. No node runs."""

import asyncio

import pytest
from offline_desk import desk as desk  # noqa: PLC0414 - a fixture
from offline_desk import shared_store as shared_store  # noqa: PLC0414 - a fixture
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, SERVED, client, founded
from scenes.page.page_users import let_in, person
from scenes.settlement.custodians import custodian_settings
from scenes.tooling import virtual_time
from scenes.tooling.named_rows import table

from adapters.clock import epoch_microseconds
from canonical.guest_ids import derive_guest_prefix
from node.consortium.network.guest import Guest
from node.consortium.setup.page_settings import PageSettings
from node.consortium.setup.settings import NodeSettings
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.people_changes import list_people_changes
from node.pipeline.clients.people_records import (
    AcceptedInvitation,
    PeopleDecision,
    PeopleProposal,
    PeopleRecord,
    PeopleStep,
)
from node.pipeline.settlement.records.quarantine import Quarantine, write_quarantine
from node.workflow.action_handlers import people_requests
from node.workflow.action_handlers.dispatcher import HANDLERS
from node.workflow.action_handlers.people_requests import handle_decision, handle_proposal
from node.workflow.action_handlers.protocol import HandlerContext
from node.workflow.users.checks import find_unserved_users
from node.workflow.users.guest_users import act_for_guest
from node.workflow.users.invitations import digest_code
from node.workflow.users.publisher import publish_people
from node.workflow.users.roster_entry import RosterEntry, apply_changes, digest_password
from node.workflow.users.sessions import PageSessions, Way

NETWORK = founded(SERVED)
TRUST_BANK = build_client(client("mt", reads={"MT517": "MT517"}, drop_copy="agreed"), NETWORK, "SPSPJPJT")
CUSTODIAN = build_client(custodian_settings("mt", {"MT548": "MT548"}), NETWORK, "SPSPJPJT")
USERS = {
    user.name: user
    for user in (
        *(person(name, INVESTOR, "administer") for name in ("ann", "bob", "cy")),
        person("clerk", INVESTOR, "act"),
        person("approver", INVESTOR, "approve"),
        person("reader", INVESTOR),
        person("broker", BROKER, "administer"),
        person("operator", INVESTOR, "operate"),
        person("trustee", INVESTOR, "act", client=TRUST_BANK),
        person("custodian", INVESTOR, "act", client=CUSTODIAN),
    )
}
FILES = {name: RosterEntry(person=user, password="old") for name, user in USERS.items()}
DAY = 86_400


def step(name: str, days_ago: int = 0) -> PeopleStep:
    at = epoch_microseconds() - days_ago * DAY * 1_000_000
    return PeopleStep(person=name, full_name=name.title(), at=at, code=digest_code(name))


def propose(action: str = "remove", name: str = "clerk", by: str = "ann", days_ago: int = 0, **fields):
    usual = {"channel": "page", "action": action, "name": name, "full_name": name.title()}
    return PeopleProposal.model_validate(usual | fields | {"by": step(by, days_ago)})


def decide(by: str, about: str = "0", *, approves: bool = True) -> PeopleDecision:
    return PeopleDecision(by=step(by), about=about, approves=approves)


def accept(password: str) -> AcceptedInvitation:
    return AcceptedInvitation(by=step("clerk"), about="0", password=password)


def number_records(*contents) -> list[PeopleRecord]:
    firms = [USERS[content.by.person].rights.institution for content in contents]
    return [
        PeopleRecord(id=str(number), institution=firms[number], position=number, content=content)
        for number, content in enumerate(contents)
    ]


@pytest.mark.parametrize(
    ("name", "rights"),
    [
        ("reader", "OWN TRADES INSTITUTION CASH"),
        ("clerk", "OWN TRADES INSTITUTION CASH ACT"),
        ("approver", "OWN TRADES INSTITUTION CASH APPROVE"),
        ("ann", "OWN TRADES INSTITUTION CASH ADMINISTER"),
        ("operator", "NODE"),
        ("trustee", "OWN TRADES CASH ACT"),
        ("custodian", "OWN TRADES"),
    ],
)
def test_the_rights_of_a_user(name, rights):
    assert {right.name for right in USERS[name].rights.allowed} == set(rights.split())


@pytest.mark.parametrize(
    ("name", "roles"),
    [("clerk", {"act"}), ("ann", set()), ("operator", set()), ("broker", None), ("trustee", None)],
)
def test_only_the_sponsors_own_staff_act_for_a_guest(name, roles):
    user = act_for_guest(FILES[name].person, Guest(id=RIVAL, sponsor=INVESTOR, name="Guest", bic="KAEDJPJT"))
    assert (user and user.roles) == roles


@pytest.mark.parametrize(
    ("contents", "state"),
    [
        ([propose()], "pending"),
        ([propose(), decide("bob")], "done"),
        ([propose(), decide("ann")], "pending"),
        ([propose(), decide("broker")], "pending"),
        ([propose(), decide("bob", "unknown"), decide("bob")], "done"),
        ([propose(), decide("bob", approves=False), decide("cy")], "rejected"),
        ([propose(), decide("bob"), decide("cy", approves=False)], "done"),
        # A token is no administrator, and the operator can only remove.
        ([propose(channel="api"), decide("bob")], "pending"),
        ([propose(channel="api"), decide("bob"), decide("cy")], "done"),
        ([propose(channel="operator")], "done"),
        ([propose("reset", channel="operator")], "pending"),
        # Another change comes first: to the same user, to the proposer, or to somebody else.
        ([propose(), propose("reset"), decide("bob", "1")], "lapsed"),
        ([propose(), propose("roles", "ann", "cy", roles=["act"]), decide("bob", "1")], "lapsed"),
        ([propose(), propose("reset", "ann", "cy", roles=["administer"]), decide("bob", "1")], "lapsed"),
        ([propose(), propose("roles", "ann", "cy", roles=["administer"]), decide("bob", "1")], "pending"),
        ([propose(channel="api"), propose("remove", "reader"), decide("bob", "1")], "pending"),
    ],
)
def test_the_state_of_a_change(contents, state):
    assert list_people_changes(number_records(*contents))[0].state == state


@pytest.mark.parametrize(
    ("proposal", "roles"),
    [
        (propose(), None),
        (propose("add", "new", roles=["act", "operate"]), {"act"}),
        (propose("add", roles=["approve"]), {"act"}),
        (propose("roles", "new", roles=["act"]), None),
        (propose("roles", roles_before=["act"], roles=["approve", "operate"]), {"approve"}),
        # The operator has since edited the roles, or given the login to somebody else.
        (propose("roles", roles_before=["approve"], roles=["approve", "look"]), {"act", "look"}),
        (propose("roles", roles_before=["act"], roles=["approve"], full_name="Former"), {"look"}),
        # These users are not the firm's to change.
        (propose(name="broker"), {"administer"}),
        (propose(name="operator"), {"operate"}),
        (propose(name="trustee"), {"act"}),
    ],
)
def test_the_roles_after_an_approved_change(proposal, roles):
    assert apply_changes(FILES, list_people_changes(number_records(proposal))) == FILES
    entries = apply_changes(FILES, list_people_changes(number_records(proposal, decide("bob"))))
    entry = entries.get(proposal.name)
    assert (entry and entry.person.roles) == roles


@pytest.mark.parametrize(
    ("fields", "steps", "password", "is_invited"),
    [
        ({}, [decide("bob")], None, True),
        ({}, [decide("bob"), decide("cy")], None, True),
        ({}, [decide("bob"), accept("new"), accept("again")], "new", False),
        ({}, [accept("early"), decide("bob")], None, True),
        (
            {},
            [decide("bob").model_copy(update={"by": step("bob").model_copy(update={"code": None})})],
            None,
            False,
        ),
        ({"full_name": "Former"}, [decide("bob")], "old", False),
        ({"file_password": "older"}, [decide("bob")], "old", False),
        ({"action": "add"}, [decide("bob")], "old", False),
    ],
)
def test_the_password_after_a_reset(fields, steps, password, is_invited):
    reset = propose(**{"action": "reset", "file_password": digest_password(FILES["clerk"])} | fields)
    entry = apply_changes(FILES, list_people_changes(number_records(reset, *steps)))["clerk"]
    assert (entry.password, entry.invitation is not None) == (password, is_invited)


def build_context(folder, *contents) -> HandlerContext:
    """Return a context without a store, so that only a refusal can succeed."""
    let_in(folder, *USERS.values()).roster.replace_records(number_records(*contents))
    return HandlerContext(NodeSettings.model_construct(data_folder=folder), NETWORK, None, None, None)


@pytest.mark.parametrize(
    ("proposal", "approver", "cause"),
    [
        ({}, "approver", "not_administrator"),
        ({}, "broker", "gone"),
        ({"days_ago": 8}, "bob", "gone"),
        ({}, "ann", "own"),
        ({"name": "bob"}, "bob", "subject"),
        ({"full_name": "Bob"}, "bob", "subject"),
        ({"by": "reader"}, "bob", "outdated"),
        ({"name": "ann", "roles_before": ["administer"]}, "bob", "outdated"),
        ({"roles_before": ["look"]}, "bob", "outdated"),
        ({"name": "trustee"}, "bob", "unknown"),
    ],
)
async def test_an_approval_is_refused(tmp_path, proposal, approver, cause):
    context = build_context(tmp_path, propose(**{"roles_before": ["act"]} | proposal))
    response = await handle_decision(context, USERS[approver], {"change": "0", "approves": "Y"})
    assert response.more["cause"] == f"people_refused_{cause}"


NEW = {"action": "add", "name": "new", "full_name": "New User", "roles": ["act"]}


@pytest.mark.parametrize(
    ("user", "wanted", "cause"),
    [
        (USERS["approver"], NEW, "not_administrator"),
        (person("removed", INVESTOR, "administer"), NEW, "not_administrator"),
        (person("broker", INVESTOR, "administer"), NEW, "not_administrator"),
        (USERS["ann"], NEW | {"roles": ["act", "operate"]}, "roles"),
        (USERS["ann"], NEW | {"roles": []}, "roles"),
        (USERS["ann"], NEW | {"name": "clerk for x"}, "name"),
        (USERS["ann"], NEW | {"full_name": "--"}, "full_name"),
        (USERS["ann"], NEW | {"full_name": "A\u202eB"}, "full_name"),
        (USERS["ann"], NEW | {"name": "clerk"}, "taken"),
        (USERS["ann"], NEW | {"name": "broker"}, "taken"),
        (USERS["ann"], NEW | {"full_name": "BOB"}, "namesake"),
        (USERS["ann"], NEW | {"action": "roles", "name": "bob"}, "malformed"),
        (USERS["ann"], {"action": "reset", "name": "clerk", "roles": ["approve"]}, "malformed"),
        (USERS["ann"], {"action": "roles", "name": "ann", "roles": ["approve"]}, "subject"),
        (USERS["ann"], {"action": "roles", "name": "clerk", "roles": ["act"]}, "unchanged"),
        (USERS["ann"], {"action": "reset", "name": "broker"}, "unknown"),
        (USERS["ann"], {"action": "reset", "name": "nobody"}, "unknown"),
        (USERS["ann"], {"action": "remove", "name": "reader"}, "pending"),
    ],
)
async def test_a_proposal_is_refused(tmp_path, user, wanted, cause):
    response = await handle_proposal(build_context(tmp_path, propose(name="reader")), user, wanted)
    assert response.more["cause"] == f"people_refused_{cause}"


def test_until_its_changes_are_known_nobody_of_a_firm_with_administrators_signs_in(tmp_path):
    assert set(let_in(tmp_path, *USERS.values()).roster.entries) == {"operator", "trustee", "custodian"}


@pytest.mark.parametrize(
    ("seconds", "valid"),
    [
        (-1, "session browser"),
        (0, "link session notice browser"),
        (599, "link session notice browser"),
        (600, "session notice browser"),
        (4 * 3_600, "notice browser"),
        (7 * DAY, "browser"),
        (90 * DAY, ""),
    ],
)
@pytest.mark.parametrize("has_new_role", [False, True])
def test_each_secret_ends_with_its_time_or_its_users_rights(tmp_path, seconds, valid, has_new_role):
    roster = let_in(tmp_path, USERS["clerk"], USERS["reader"]).roster
    first, later = (PageSessions(tmp_path, clock=lambda at=at: DAY + at) for at in (0, seconds))
    link, notice = first.create_link("clerk"), first.create_notice("clerk")
    cookie, browser = first.begin("clerk", Way.PASSWORD), first.remember_browser("clerk")
    assert first.find_notice_user(notice, first.remember_browser("reader")) is None
    assert not first.is_known_browser(browser, "clerk at GUEST1")
    if has_new_role:
        roster.replace_entries({"clerk": RosterEntry(person=person("clerk", INVESTOR, "approve"))})
    found = {
        "link": later.find_link_user(link),
        "session": later.find_user(cookie),
        "notice": later.find_notice_user(notice, browser),
        "browser": later.is_known_browser(browser, "clerk"),
    }
    assert [name for name, user in found.items() if user] == ([] if has_new_role else valid.split())


@pytest.mark.parametrize(
    ("firm", "unconfirmed", "is_blocked"),
    [
        (INVESTOR, (INVESTOR,), True),
        (INVESTOR, (BROKER, "sp1"), False),
        (INVESTOR, (), False),
        ("", ("sp1",), True),
        ("", (INVESTOR,), False),
        (derive_guest_prefix(BROKER), (INVESTOR, BROKER), True),
        (derive_guest_prefix(BROKER), (INVESTOR,), False),
    ],
)
def test_a_quarantine_ends_old_sessions_and_prevents_new_ones(tmp_path, firm, unconfirmed, is_blocked):
    sessions = let_in(tmp_path, person("sato", firm))
    cookie = sessions.begin("sato", Way.PASSWORD)
    write_quarantine(tmp_path, Quarantine(since=None, ssis=(), users=unconfirmed, sp="sp1"))
    assert (sessions.find_user(cookie) is None) is is_blocked
    assert (sessions.begin("sato", Way.PASSWORD) is None) is is_blocked


@pytest.mark.parametrize(("firm", "warnings"), [(INVESTOR, 0), (BROKER, 1), ("", 0)])
def test_a_user_of_a_firm_that_is_not_served_is_reported(firm, warnings):
    entries = {"sato": RosterEntry(person=person("sato", firm))}
    assert len(list(find_unserved_users(entries, {INVESTOR}))) == warnings


@pytest.mark.parametrize(
    ("codes", "days", "is_accepted"), [("bob ann", 2, True), ("bob ann", 3, False), ("ann ann", 0, False)]
)
def test_an_invitation_needs_both_codes_within_three_days_of_its_approval(codes, days, is_accepted):
    records = number_records(propose("add", "new", days_ago=2, roles=["act"]), approval := decide("bob"))
    invitation = apply_changes(FILES, list_people_changes(records))["new"].invitation
    assert invitation.accepts(codes.split(), approval.by.at + days * DAY * 1_000_000) is is_accepted


SYSTEM = person("client oms", INVESTOR, "act")
RESET = {"action": "reset", "name": "clerk"}


def ask_to_change(desk, user, handler: str, **arguments):
    """Handle a request while the node's publisher keeps the roster current."""

    async def run():
        context, caught_up = desk.context, asyncio.Event()
        caught_up.set()
        publishing = publish_people(desk.settings, desk.view.network_state, desk, caught_up, context.queued)
        publisher = asyncio.create_task(publishing)
        await asyncio.sleep(0)
        response = await HANDLERS[handler][0](context, user, arguments)
        publisher.cancel()
        return response

    return virtual_time.run(run())


# Each result is a status, and whether the user gets a code of the invitation.
@table(
    "proposer, wanted, answers, results",
    {
        "an addition": (USERS["ann"], NEW, {"bob": "Y"}, [("proposed", True), ("done", True)]),
        "its proposer rejects it": (
            USERS["ann"],
            NEW,
            {"ann": "", "bob": "Y"},
            [("proposed", True), ("done", False), ("changed", False)],
        ),
        "a removal": (
            USERS["ann"],
            RESET | {"action": "remove"},
            {"bob": "Y"},
            [("proposed", False), ("done", False)],
        ),
        "a system's reset": (
            SYSTEM,
            RESET,
            {"ann": "Y", "bob": "Y"},
            [("proposed", False), ("proposed", True), ("done", True)],
        ),
    },
)
def test_the_steps_of_a_change(desk, proposer, wanted, answers, results):
    let_in(desk.settings.data_folder, *USERS.values())
    responses = [ask_to_change(desk, proposer, "propose people", **wanted)]
    change = responses[0].more["change"]
    responses += [
        ask_to_change(desk, USERS[name], "answer people", change=change, approves=approves)
        for name, approves in answers.items()
    ]
    assert [(status, bool(more.get("code"))) for status, more in responses] == results


@table(
    "user, second, status",
    {
        "a system retries": (SYSTEM, RESET, "proposed"),
        "a person does": (USERS["ann"], RESET, "changed"),
        "another change of the user": (SYSTEM, RESET | {"action": "roles", "roles": ["look"]}, "changed"),
        "a removal goes ahead": (USERS["ann"], RESET | {"action": "remove"}, "proposed"),
        "one change too many": (USERS["ann"], NEW, "changed"),
    },
)
def test_a_proposal_beside_a_pending_one(desk, monkeypatch, user, second, status):
    monkeypatch.setattr(people_requests, "PENDING_MAX", 1)
    let_in(desk.settings.data_folder, *USERS.values())
    ask_to_change(desk, user, "propose people", **RESET)
    assert ask_to_change(desk, user, "propose people", **second).status == status


def test_an_invited_user_sets_a_password_once_and_inherits_the_need_for_a_code(desk):
    roster = let_in(desk.settings.data_folder, *USERS.values(), with_codes="ann").roster

    def set_password(*codes: str) -> str:
        return ask_to_change(desk, person("new"), "accept invitation", codes=codes, password="new").status

    first = ask_to_change(desk, USERS["ann"], "propose people", **NEW).more
    assert set_password(first["code"]) == "forbidden"
    second = ask_to_change(desk, USERS["bob"], "answer people", change=first["change"], approves="Y").more
    assert set_password(first["code"]) == "forbidden"
    assert [set_password(first["code"], second["code"]) for _ in range(2)] == ["done", "forbidden"]
    entry = roster.entries["new"]
    assert (entry.password, entry.second_factor, entry.person.roles) == ("new", True, {"act"})
    assert [roster.is_changed_by_firm(name) for name in ("new", "clerk")] == [True, False]


@pytest.mark.parametrize("proposal", [{"by": "reader", "roles_before": ["act"]}, {"name": "nobody"}])
def test_an_outdated_change_can_be_rejected(desk, proposal):
    build_context(desk.settings.data_folder, propose(**proposal))
    desk.has_ledger = False
    assert desk.ask(USERS["bob"], "answer people", change="0", approves="").status == "later"


def test_behind_a_proxy_nobody_is_invited_or_reset(desk):
    let_in(desk.settings.data_folder, *USERS.values())
    desk.configure(page=PageSettings(port=1, proxy={"name_header": "Name", "secret_file": "unused"}))
    assert desk.ask(USERS["ann"], "propose people", **NEW) == ("later", {}), "the roster is not complete"
    assert ask_to_change(desk, USERS["ann"], "propose people", **NEW).more["code"] == ""
    assert ask_to_change(desk, USERS["ann"], "propose people", **RESET).more == {
        "cause": "people_refused_proxy"
    }
    assert (
        ask_to_change(desk, USERS["ann"], "propose people", action="remove", name="clerk").status
        == "proposed"
    )
