"""Who may work for which firm, and where a notice may go: one row for each clause."""

import pytest
from pydantic import ValidationError
from scenes.nodes.network_setup import INVESTOR, RIVAL, lei
from scenes.page.page_users import let_in, person
from scenes.page.served_firms import desk_user

from canonical.guest_ids import derive_guest_prefix
from node.consortium.network.guest import Guest
from node.pipeline.clients.people_records import PeopleDecision, PeopleProposal, PeopleRecord, PeopleStep
from node.pipeline.clients.permissions import PageRole
from node.workflow.users import roster as roster_module
from node.workflow.users.files import PersonSettings
from node.workflow.users.publisher import _applies
from node.workflow.users.subscriptions import is_allowed_webhook, is_mail_address


def step(name):
    return PeopleStep(person=name, full_name=name, at=1)


def change(
    action="grant", channel="signature", firm=INVESTOR, name="kato", roles=("act",), full_name="Mei Kato"
):
    roles = tuple(map(PageRole, roles))
    return firm, PeopleProposal(
        by=step("ann"), channel=channel, action=action, name=name, full_name=full_name, roles=roles
    )


def approval(number, by="bob", firm=INVESTOR):
    return firm, PeopleDecision(by=step(by), about=str(number), approves=True)


def list_records(steps):
    return [
        PeopleRecord(id=str(number), institution=firm, position=number, content=content)
        for number, (firm, content) in enumerate(steps)
    ]


def build_roster(folder, *steps):
    roster = let_in(folder, desk_user("kato"), person("tanaka", RIVAL, "act")).roster
    roster.replace_records(list_records(steps))
    return roster


PAGE, API = change(channel="page"), change(channel="api")
ENDED = change("revoke", "api", roles=())
GRANTS = {
    "nothing": ([], {}),
    "a signature": ([change()], {INVESTOR: {"act"}}),
    "one administrator": ([PAGE], {}),
    "the same administrator twice": ([PAGE, approval(0, "ann")], {}),
    "two administrators": ([PAGE, approval(0)], {INVESTOR: {"act"}}),
    "another firm's administrator": ([PAGE, approval(0, firm=RIVAL)], {}),
    "a token and one administrator": ([API, approval(0)], {}),
    "the operator": ([change(channel="operator")], {}),
    "roles for each firm": (
        [change(), change(firm=RIVAL, roles=("look",))],
        {INVESTOR: {"act"}, RIVAL: {"look"}},
    ),
    "later roles replace": ([change(), change(roles=("approve",))], {INVESTOR: {"approve"}}),
    "no administrator or operator": ([change(roles=("act", "administer", "operate"))], {INVESTOR: {"act"}}),
    "ended": ([change(), ENDED], {}),
    "ended by the other firm": (
        [change(), change(firm=RIVAL), change("revoke", firm=RIVAL)],
        {INVESTOR: {"act"}},
    ),
    "an end overtakes a pending grant": ([change(), PAGE, ENDED, approval(1)], {}),
    "another firm's grant does not": (
        [PAGE, change(firm=RIVAL), approval(0)],
        {INVESTOR: {"act"}, RIVAL: {"act"}},
    ),
    "granted again": ([change(), ENDED, change()], {INVESTOR: {"act"}}),
    "another person had the login": ([change(full_name="Ken Kato")], {}),
}


@pytest.mark.parametrize(("steps", "expected"), GRANTS.values(), ids=GRANTS)
def test_a_desk_user_has_the_roles_that_each_firm_has_granted(tmp_path, steps, expected):
    roster = build_roster(tmp_path, *steps)
    for firm in (INVESTOR, RIVAL):
        user = roster.find_user(f"kato serving {firm}")
        assert (user and (user.rights.institution, user.roles)) == (
            (firm, expected[firm]) if firm in expected else None
        )
    assert roster.find_user("kato").rights.institution == ""


def test_a_firms_employee_gets_no_grant(tmp_path):
    roster = build_roster(tmp_path, change(name="tanaka", full_name="Tanaka"))
    assert roster.list_desk_firms("tanaka") == {}


def test_no_firm_manages_a_desk_user(tmp_path):
    assert not build_roster(tmp_path).entries["kato"].is_managed_by("")


def test_a_grant_waits_for_the_whole_ledger_and_for_the_end_of_a_quarantine(tmp_path, monkeypatch):
    roster = build_roster(tmp_path, change(), change(firm=RIVAL))
    state = type("State", (), {"blocks_sign_in": lambda _, lei: lei == RIVAL})()
    monkeypatch.setattr(roster_module, "read_quarantine", lambda _: state)
    assert list(roster.list_desk_firms("kato")) == [INVESTOR]
    roster.forget_records()
    assert roster.list_desk_firms("kato") == {}


def test_the_grant_of_a_firm_that_has_left_the_provider_ends():
    assert [_applies(one, {RIVAL}) for one in list_records([change(), change(firm=RIVAL)])] == [False, True]


@pytest.mark.parametrize(("firm", "may"), [(INVESTOR, True), (RIVAL, False)])
def test_a_desk_user_acts_for_the_guests_of_the_firm_in_the_login(tmp_path, firm, may):
    roster = build_roster(tmp_path, change(), change(firm=RIVAL))
    guest = Guest(id=lei(derive_guest_prefix(INVESTOR)), sponsor=INVESTOR, name="G", bic="KAEDJPJT")
    roster.replace_guests({guest.id: guest})
    assert bool(roster.find_user(f"kato serving {firm} for {guest.id}")) is may


@pytest.mark.parametrize(
    "settings",
    [
        {"desk": True, "institution": INVESTOR},
        {"desk": True, "client": "bank"},
        {"desk": True, "roles": ["act"]},
        {"institution": INVESTOR, "token_sha256": ["0" * 64]},
    ],
)
def test_a_users_file_cannot_give_a_desk_user_a_firm_or_an_employee_a_token(settings):
    with pytest.raises(ValidationError, match="desk"):
        PersonSettings.model_validate({"full_name": "Mei Kato", **settings})


@pytest.mark.parametrize(
    ("url", "is_allowed"),
    [
        ("https://chat.example/hooks/T1", True),
        ("https://CHAT.example/hooks/T1/B2?key=a%2Fb", True),
        ("https://relay.example/in?room=1", True),
        ("https://relay.example/in?room=2", False),
        ("http://chat.example/hooks/T1", False),
        ("https://chat.example:8443/hooks/T1", False),
        ("https://chat.example.other.example/hooks/T1", False),
        ("https://chat.example@other.example/hooks/T1", False),
        ("https://chat.example/hooks/T10", False),
        ("https://chat.example/hooks/T1/../T2", False),
        ("https://chat.example/hooks/T1/%2e%2e/T2", False),
        ("https://chat.example/hooks/T1/%5cT2", False),
        ("https://chat.example/hooks/T1/a b", False),
        ("https://[chat.example/hooks/T1", False),
    ],
)
def test_a_webhook_lies_at_or_below_an_allowed_address(url, is_allowed):
    allowed = ("https://chat.example/hooks/T1/", "https://relay.example/in?room=1")
    assert is_allowed_webhook(url, allowed) is is_allowed
    assert not is_allowed_webhook(url, ())


@pytest.mark.parametrize(
    ("text", "is_one"),
    [
        ("o'neil+t1@am.example", True),
        ("a,b@am.example", False),
        ("a@b.example\n", False),
        ("A <a@b.c>", False),
    ],
)
def test_a_mail_address_is_one_plain_address(text, is_one):
    assert is_mail_address(text) is is_one
