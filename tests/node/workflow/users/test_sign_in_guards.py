"""Passwords, codes, proxies and origins, with a row for each clause. Nothing listens or connects."""

import base64

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.page.page_users import let_in, person
from scenes.tooling import virtual_time
from scenes.tooling.named_rows import table

from node.consortium.network.guest import Guest, new_guest_id
from node.consortium.setup.page_settings import PageSettings, ProxySettings
from node.workflow.users import login_throttle
from node.workflow.users.login_throttle import LoginThrottledError, PasswordLogin, TotpNotEnrolledError
from node.workflow.users.origins import list_origins
from node.workflow.users.passwords import HASHED, ScryptCost, hash_password, verify_password
from node.workflow.users.proxy import AuthProxy
from node.workflow.users.second_factor import TotpStore
from node.workflow.users.sessions import PageSessions, Way, session_lifetime

CHEAP = ScryptCost(ln=1, r=1, p=1)
HASH = hash_password("right", CHEAP)
# The secret of RFC 4226, appendix D, and its codes for the counters 1 to 5.
SECRET = base64.b32encode(b"12345678901234567890").decode()
CODES = {1: "287082", 2: "359152", 3: "969429", 4: "338314", 5: "254676"}


@pytest.mark.parametrize(("step", "is_accepted"), [(1, False), (2, True), (3, True), (4, True), (5, False)])
def test_a_code_counts_once_and_within_one_step_of_the_clock(tmp_path, step, is_accepted):
    codes = TotpStore(tmp_path, lambda: 3 * 30)
    assert not codes.enrol(person("ann"), "?", CODES[step])
    assert codes.enrol(person("ann"), SECRET, CODES[step]) is codes.has("ann") is is_accepted
    assert not codes.verify("ann", CODES[step])


@table(
    "attempts, expected",
    {
        "the password": (["ann right here"], "in"),
        "another": (["ann wrong here"], "out"),
        "an unknown user": (["nobody right here"], "out"),
        "a user without one": (["dan right here"], "out"),
        "a code": ([f"bob right here {CODES[3]}"], "in"),
        "a used code": ([f"bob right here {CODES[2]}"], "out"),
        "no app": (["cy right here"], "enrol"),
        "success is not counted": (["ann right here"] * 2, "in in"),
        "an address's limit": (["bob wrong here", "ann right here", "ann right there"], "out wait in"),
        "a user's limit spares a known browser": (
            ["ann wrong here", "ann wrong there", "ann right far", "ann right known"],
            "out out wait in",
        ),
        "which has its own": (["ann wrong known", "ann right known"], "out wait"),
    },
)
def test_signing_in_with_a_password(tmp_path, monkeypatch, attempts, expected):
    for name, limit in {"TRIES": 1, "TRIES_FOR_PERSON": 2, "WAITING_MAX": 1}.items():
        monkeypatch.setattr(login_throttle, name, limit)
    users = ("ann", "bob", "cy", "dan")
    sessions = let_in(
        tmp_path, *map(person, users), passwords=dict.fromkeys(users[:3], HASH), with_codes="bob cy"
    )
    codes, browsers = TotpStore(tmp_path, lambda: 3 * 30), {"known": sessions.remember_browser("ann")}
    codes.enrol(person("bob"), SECRET, CODES[2])
    login = PasswordLogin(sessions, codes, lambda: 0, CHEAP)

    async def attempt(name: str, password: str, peer: str, code: str = "") -> str:
        try:
            return "in" if await login.sign_in(name, password, peer, browsers.get(peer, ""), code) else "out"
        except LoginThrottledError:
            return "wait"
        except TotpNotEnrolledError:
            return "enrol"

    assert [virtual_time.run(attempt(*words.split())) for words in attempts] == expected.split()


@pytest.mark.parametrize("cost", ["ln=1,r=1,p=1", "ln=20,r=1,p=16", "ln=17,r=15,p=1"])
def test_a_hash_within_the_limits_is_accepted(cost):
    assert cost in HASHED.func(HASH.replace("ln=1,r=1,p=1", cost))


@pytest.mark.parametrize(
    "cost", ["", "ln=0,r=1,p=1", "ln=1,r=0,p=1", "ln=1,r=1,p=0", "ln=1,r=1,p=17", "ln=17,r=16,p=1"]
)
def test_a_hash_beyond_them_is_refused(cost):
    with pytest.raises(ValueError, match="not a password hash"):
        HASHED.func(HASH.replace("ln=1,r=1,p=1", cost))


@pytest.mark.parametrize(("length", "is_accepted"), [(256, True), (257, False)])
def test_the_longest_password(length, is_accepted):
    password = "x" * length
    assert verify_password(password, hash_password(password, CHEAP)) is is_accepted
    assert not verify_password(password, password)


@table(
    "peer, secret, is_trusted",
    {
        "the proxy": ("127.0.0.1", "s" * 32, True),
        "on a socket for both families": ("::ffff:127.0.0.1", "s" * 32, True),
        "another secret": ("127.0.0.1", "other", False),
        "another address": ("192.0.2.1", "s" * 32, False),
    },
)
def test_a_proxy_needs_its_address_and_its_secret(tmp_path, peer, secret, is_trusted):
    (file := tmp_path / "secret").touch(mode=0o600)
    file.write_text("s" * 32)
    proxy = AuthProxy(ProxySettings(name_header="Name", secret_file=file))
    headers = {"Name": "ann", "X-Yakujo-Proxy": secret, "X-Forwarded-For": "192.0.2.8, 192.0.2.9"}
    found = proxy.user_name(headers, peer), proxy.client_address(headers, peer)
    assert found == (("ann", "192.0.2.9") if is_trusted else ("", peer))


LOOPBACK = "http://127.0.0.1 http://localhost http://[::1]"


@table(
    "settings, origins",
    {
        "loopback": ({}, LOOPBACK),
        "all interfaces": (
            {"host": "::", "addresses": ["https://Page.example:443"]},
            f"https://page.example {LOOPBACK}",
        ),
        "one address": ({"host": "2001:db8::1", "certificate_file": "page.pem"}, "https://[2001:db8::1]:80"),
    },
)
def test_the_origins_of_a_page(settings, origins):
    found = [(str(origin), origin.is_encrypted) for origin in list_origins(PageSettings(port=80, **settings))]
    assert found == [(origin, origin.startswith("https")) for origin in origins.split()]


@pytest.mark.parametrize(("seconds", "is_valid"), [(3_599, True), (3_600, False)])
@pytest.mark.parametrize("limit", ["idle_hours", "hours_max"])
def test_a_session_ends_at_either_limit(tmp_path, limit, seconds, is_valid):
    let_in(tmp_path, person("ann"))
    cookie = PageSessions(tmp_path, clock=lambda: 1).begin("ann", Way.PASSWORD)
    later = PageSessions(tmp_path, session_lifetime(PageSettings(port=80, **{limit: 1})), lambda: 1 + seconds)
    assert bool(later.find_user(cookie)) is is_valid


def test_a_notice_is_used_once_and_an_expired_one_is_deleted(tmp_path):
    let_in(tmp_path, person("ann"))
    first, later = (PageSessions(tmp_path, clock=lambda days=days: days * 86_400) for days in (10, 18))
    expired, fresh = first.create_notice("ann"), later.create_notice("ann")
    later.delete_expired_notices()
    assert [later.delete_notice(secret) for secret in (expired, fresh, fresh)] == [False, True, False]


GUEST = Guest(
    id=new_guest_id(INVESTOR),
    sponsor=INVESTOR,
    name="Kaede",
    bic="KAEDJPJT",
    addresses=("ops@kaede.example",),
)
GUESTS_USER = f"ops@kaede.example at {GUEST.id}"


def admit_guest(folder) -> PageSessions:
    sessions = let_in(folder, person("ann"))
    sessions.roster.replace_records([])
    sessions.roster.replace_guests({GUEST.id: GUEST})
    return sessions


@table(
    "login, firm",
    {
        "the guest's user": (GUESTS_USER, GUEST.id),
        "the sponsor's user": (f"ann for {GUEST.id}", GUEST.id),
        "as the guest's own": (f"ann at {GUEST.id}", None),
        "an unknown user": (f"bob for {GUEST.id}", None),
        "an unknown guest": (f"ann for {new_guest_id(BROKER)}", None),
    },
)
def test_the_firm_of_a_login(tmp_path, login, firm):
    user = admit_guest(tmp_path).roster.find_user(login)
    assert (user and user.rights.institution) == firm


@pytest.mark.parametrize("are_guests_known", [True, False])
def test_a_removal_ends_a_session_for_good_unless_the_guests_are_only_unknown(tmp_path, are_guests_known):
    sessions = admit_guest(tmp_path)
    cookies = [sessions.begin(login, Way.ADDRESS) for login in ("ann", GUESTS_USER)]
    sessions.roster.forget_records()
    if are_guests_known:
        sessions.roster.replace_records([])
    sessions.remove_except([])
    sessions = admit_guest(tmp_path)
    assert [bool(sessions.find_user(cookie)) for cookie in cookies] == [False, not are_guests_known]
