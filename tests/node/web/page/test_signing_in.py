"""Access to the page, by user, address and method, as docs/operators/users.md promises it."""

import os
import re
from base64 import b32decode
from collections.abc import Mapping
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP
from scenes.page.page_browser import QUICK, served_page
from scenes.page.page_users import let_in
from structlog.testing import capture_logs

from adapters.clock import epoch_seconds
from node.workflow.users.login_throttle import TRIES
from node.workflow.users.passwords import hash_password
from node.workflow.users.second_factor import build_provisioning_uri, render_qr_code

PASSWORD, SECRET = "correct horse battery", "what the proxy knows"


async def test_a_one_time_address_signs_in_once(tmp_path: Path):
    """Opening it is not enough: programs that look at the addresses in a chat do not use it up."""
    sign_ins = let_in(tmp_path)
    async with served_page(tmp_path) as page:
        secret = sign_ins.create_link("tanaka")
        for _ in range(2):
            assert "Welcome, Tanaka" in (await page.browser().get(f"/sign-in/{secret}")).text
        browser = page.browser()
        await browser.get(f"/sign-in/{secret}")
        shown = await browser.post(f"/sign-in/{secret}")
        assert (shown.status, shown.to) == (303, "/")
        assert (await browser.get("/")).status == 200
        second = page.browser()
        assert (await second.get(f"/sign-in/{secret}")).status == 410
        assert (await second.post(f"/sign-in/{secret}")).status == 410


async def test_a_password_signs_in_and_leads_on(tmp_path: Path):
    let_in(tmp_path, passwords={"tanaka": hash_password(PASSWORD, QUICK)})
    async with served_page(tmp_path) as page:
        browser = page.browser()
        asked = await browser.get("/?day=2026-11-20")
        assert (asked.status, asked.to) == (303, "/sign-in?to=%2F%3Fday%3D2026-11-20")
        assert 'value="/?day=2026-11-20"' in (await browser.get(asked.to)).text
        before = dict(browser.cookies)
        wrong = await browser.post("/sign-in", name="tanaka", password="incorrect horse", to="/")
        assert "Name or password is wrong" in wrong.text
        assert (await browser.get("/")).status == 303
        right = await browser.post("/sign-in", name=" Tanaka", password=PASSWORD, to="/?day=2026-11-20")
        assert (right.status, right.to) == (303, "/?day=2026-11-20")
        assert before.items().isdisjoint(browser.cookies.items())  # new at each sign-in
        assert (await browser.get(right.to)).status == 200


async def test_a_password_needs_a_code_where_the_persons_file_asks_for_one(tmp_path: Path):
    """The app is set up by who comes by a one-time address, and each of its codes counts once."""
    sign_ins = let_in(tmp_path, passwords={"tanaka": hash_password(PASSWORD, QUICK)}, with_codes="tanaka")
    async with served_page(tmp_path) as page:
        browser, typed = page.browser(), {"name": "tanaka", "password": PASSWORD, "to": "/"}
        await browser.get("/sign-in")
        assert "You need an authenticator app" in (await browser.post("/sign-in", **typed)).text
        await browser.sign_in(sign_ins, "tanaka")
        shown = await browser.get("/second-factor")
        secret = re.search(r'name="secret" value="(\w+)"', shown.text)[1]
        assert render_qr_code(build_provisioning_uri(secret, "tanaka", "Yakujo")) in shown.text
        wrong = await browser.post("/second-factor", secret=secret, code="000")
        assert "The code is wrong" in wrong.text
        app = TOTP(b32decode(secret), 6, SHA1(), 30)  # noqa: S303 - as all apps do
        first, then = (app.generate(int(epoch_seconds()) + later).decode() for later in (0, 30))
        assert (await browser.post("/second-factor", secret=secret, code=first)).to == "/"
        other = page.browser()
        await other.get("/sign-in")
        for code in ("", first):
            assert "code is wrong" in (await other.post("/sign-in", **typed, code=code)).text
        assert (await other.post("/sign-in", **typed, code=f"{then[:3]} {then[3:]}")).to == "/"
        assert (await other.get("/second-factor")).to == "/"  # a password alone never changes the app


async def test_a_wrong_name_is_rejected_like_a_wrong_password(tmp_path: Path):
    """Nobody learns who may sign in; an operator without a password is no exception."""
    let_in(tmp_path, passwords={"tanaka": hash_password(PASSWORD, QUICK)})
    async with served_page(tmp_path) as page:
        told = set()
        for name in ("tanaka", "nobody", "operator"):
            browser = page.browser()
            await browser.get("/sign-in")
            shown = await browser.post("/sign-in", name=name, password="", to="/")
            told.add((shown.status, shown.text.replace(browser.token, "")))
        assert len(told) == 1


@pytest.mark.parametrize(
    "to", ["//elsewhere.example", "https://elsewhere.example", "/\\elsewhere.example", "/\t/x", ""]
)
async def test_signing_in_leads_to_this_page_alone(tmp_path: Path, to: str):
    let_in(tmp_path, passwords={"tanaka": hash_password(PASSWORD, QUICK)})
    async with served_page(tmp_path) as page:
        browser = page.browser()
        await browser.get("/sign-in")
        assert (await browser.post("/sign-in", name="tanaka", password=PASSWORD, to=to)).to == "/"


async def test_signing_out_ends_it(tmp_path: Path):
    sign_ins = let_in(tmp_path)
    async with served_page(tmp_path) as page:
        browser = page.browser()
        await browser.sign_in(sign_ins, "tanaka")
        kept = dict(browser.cookies)
        await browser.get("/")
        assert (await browser.post("/sign-out")).to == "/sign-in"
        browser.cookies = kept
        assert (await browser.get("/")).status == 303


async def test_strangers_lock_nobody_out(tmp_path: Path):
    """Strangers use up their tries. The user signs in from a known browser, others from other addresses."""
    hashes = dict.fromkeys(("tanaka", "sato"), hash_password(PASSWORD, QUICK))
    let_in(tmp_path, passwords=hashes)
    async with served_page(tmp_path) as page:
        known, stranger, other = page.browser(), page.browser(), page.browser()
        await known.get("/sign-in")
        assert (await known.post("/sign-in", name="tanaka", password=PASSWORD)).status == 303
        await known.get("/")
        await known.post("/sign-out")
        await stranger.get("/sign-in")
        found = [(await stranger.post("/sign-in", name="tanaka", password="x")).status for _ in range(TRIES)]
        assert found == [403] * TRIES
        closed = await stranger.post("/sign-in", name="tanaka", password=PASSWORD)
        assert closed.status == 429
        assert int(closed.headers["Retry-After"]) > 0
        await known.get("/sign-in")
        assert (await known.post("/sign-in", name="tanaka", password=PASSWORD)).status == 303
        secret = page.sign_ins.create_link("sato")  # a one-time address is always there
        await other.get(f"/sign-in/{secret}")
        assert (await other.post(f"/sign-in/{secret}")).status == 303


async def test_cookies_are_for_this_page_alone(tmp_path: Path):
    """By TLS, also at a proxy, they go nowhere in clear, and no other site of the domain can set them."""
    sign_ins = let_in(tmp_path)
    async with served_page(tmp_path, addresses=["https://page.sp1.example"]) as page:
        browser = page.browser()
        await browser.sign_in(sign_ins, "tanaka")
        assert len(browser.set_cookies) == 2
        for cookie in browser.set_cookies:
            assert {"Path=/", "HttpOnly", "SameSite=Strict"} <= set(cookie.split("; "))
            assert "Secure" not in cookie
        by_tls = page.browser(Host="page.sp1.example")
        by_tls.origin = "https://page.sp1.example"
        await by_tls.sign_in(sign_ins, "tanaka")
        for cookie in by_tls.set_cookies:
            assert cookie.startswith("__Host-")
            assert {"Path=/", "HttpOnly", "SameSite=Strict", "Secure"} <= set(cookie.split("; "))
        shown = await by_tls.get("/")
        assert shown.status == 200
        assert "max-age" in shown.headers["Strict-Transport-Security"]


async def test_the_page_has_one_name(tmp_path: Path):
    """Another site whose name leads to this machine gets nothing, not even the look of the page."""
    let_in(tmp_path)
    async with served_page(tmp_path) as page:
        for path in ("/", "/sign-in", "/static/page.css", "/none"):
            assert (await page.browser(Host="elsewhere.example").get(path)).status == 421
        assert (await page.browser(Host=f"localhost:{page.port}").get("/sign-in")).status == 200


@pytest.mark.parametrize(
    "headers", [{"Origin": "https://elsewhere.example"}, {"Origin": "null"}, {"Origin": ""}]
)
async def test_other_sites_send_no_forms(tmp_path: Path, headers: Mapping[str, str]):
    sign_ins = let_in(tmp_path)
    async with served_page(tmp_path) as page:
        browser = page.browser()
        await browser.sign_in(sign_ins, "tanaka")
        assert (await browser.post("/sign-out", headers)).status == 403
        assert (await browser.get("/")).status == 200


async def test_a_form_belongs_to_its_browser(tmp_path: Path):
    sign_ins = let_in(tmp_path)
    async with served_page(tmp_path) as page:
        mine, others = page.browser(), page.browser()
        await mine.sign_in(sign_ins, "tanaka")
        await others.get("/sign-in")
        for token in ("", others.token):
            mine.token = token
            assert (await mine.post("/sign-out")).status == 403
        assert (await mine.get("/")).status == 200


async def test_a_link_from_elsewhere_finds_who_has_signed_in(tmp_path: Path):
    """Browsers keep strict cookies back there; the page leads on by itself, and then they show them."""
    let_in(tmp_path)
    async with served_page(tmp_path) as page:
        shown = await page.browser().get("/?day=2026-11-20", **{"Sec-Fetch-Site": "cross-site"})
        assert shown.status == 200
        assert 'content="0; url=/?day=2026-11-20"' in shown.text
        assert (await page.browser().get("/", **{"Sec-Fetch-Site": "same-origin"})).status == 303


class Proxied:
    """The headers that a proxy sends."""

    def __init__(self, folder: Path) -> None:
        self.file = folder / "proxy.secret"
        self.file.write_text(f"{SECRET}\n")
        self.file.chmod(0o600)
        self.settings = {"name_header": "X-Email", "secret_file": self.file}

    def of(self, name: str, secret: str = SECRET) -> dict[str, str]:
        """For somebody whom it has signed in."""
        return {"X-Email": name, "X-Yakujo-Proxy": secret}


async def test_a_proxy_signs_people_in(tmp_path: Path):
    let_in(tmp_path)
    proxy = Proxied(tmp_path)
    async with served_page(tmp_path, proxy=proxy.settings) as page:
        browser = page.browser(**proxy.of("Tanaka"))
        asked = await browser.get("/?day=2026-11-20")
        led = await browser.get(asked.to)
        assert 'content="0; url=/?day=2026-11-20"' in led.text
        assert (await browser.get("/?day=2026-11-20")).status == 200
        browser.headers = proxy.of("sato")  # somebody else sits there now
        assert (await browser.get("/")).status == 303
        browser.headers = {}
        assert (await browser.get("/")).status == 303
        unknown = await page.browser(**proxy.of("mori")).get("/sign-in")
        assert (unknown.status, "not yet a user" in unknown.text) == (403, True)


@pytest.mark.parametrize(("secret", "addresses"), [("", None), ("guess", None), (SECRET, ["192.0.2.0/24"])])
async def test_nobody_else_can_pose_as_the_proxy(tmp_path: Path, secret: str, addresses: list[str] | None):
    let_in(tmp_path)
    proxy = Proxied(tmp_path)
    settings = {**proxy.settings, **({"addresses": addresses} if addresses else {})}
    async with served_page(tmp_path, proxy=settings) as page:
        browser = page.browser(**proxy.of("tanaka", secret))
        assert "autocomplete" in (await browser.get("/sign-in")).text
        assert (await browser.get("/")).status == 303


@pytest.mark.parametrize("name", ["tana\u212aa", "tanaka\u00a0", "\u3000tanaka"])
async def test_a_proxys_name_outside_ascii_is_nobodys(tmp_path: Path, name: str):
    let_in(tmp_path)
    proxy = Proxied(tmp_path)
    async with served_page(tmp_path, proxy=proxy.settings) as page:
        assert (await page.browser(**proxy.of(name)).get("/sign-in")).status == 403


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("/oauth2/sign_out", 'content="0; url=/oauth2/sign_out"'),
        ("https://sso.example/out?rd=%2F", 'content="0; url=https://sso.example/out?rd=%2F"'),
        (None, "single sign-on is still active"),
    ],
)
async def test_signing_out_behind_a_proxy_does_not_sign_in_again(
    tmp_path: Path, url: str | None, expected: str
):
    let_in(tmp_path)
    proxy = Proxied(tmp_path)
    async with served_page(tmp_path, proxy={**proxy.settings, "sign_out_url": url}) as page:
        browser = page.browser(**proxy.of("tanaka"))
        await browser.get("/sign-in")
        await browser.get("/")
        left = await browser.post("/sign-out")
        assert (left.status, expected in left.text) == (200, True)
        assert (await browser.get("/")).status == 303


async def test_the_proxys_session_does_not_renew_a_sign_in(tmp_path: Path):
    let_in(tmp_path)
    proxy = Proxied(tmp_path)
    async with served_page(tmp_path, proxy={**proxy.settings, "sign_out_url": "/oauth2/sign_out"}) as page:
        browser = page.browser(**proxy.of("tanaka"))
        await browser.get("/sign-in")
        [begun] = (tmp_path / "sign-ins" / "begun").iterdir()
        await browser.get("/sign-in")
        assert list(begun.parent.iterdir()) == [begun]
        os.utime(begun, (0, epoch_seconds() - 5 * 3_600))
        assert "url=/oauth2/sign_out" in (await browser.get((await browser.get("/")).to)).text
        assert list(begun.parent.iterdir()) == []
        await browser.get("/sign-in")  # back from the identity provider
        assert (await browser.get("/")).status == 200


async def test_the_log_says_who_has_done_what(tmp_path: Path):
    """By person and without contents; what strangers type into the name may be a password."""
    sign_ins = let_in(tmp_path, passwords={"tanaka": hash_password(PASSWORD, QUICK)})
    with capture_logs() as lines:
        async with served_page(tmp_path) as page:
            browser = page.browser()
            await browser.get("/sign-in")
            await browser.post("/sign-in", name="tanaka", password="wrong secret")
            await browser.post("/sign-in", name="typed-secret", password="")
            await browser.sign_in(sign_ins, "tanaka")
            await browser.get("/?day=2026-11-20")
            await browser.post("/sign-out")
    told = [(line["event"], line.get("person")) for line in lines]
    assert ("page_sign_in_refused", "tanaka") in told
    assert ("page_sign_in_refused", None) in told
    assert ("page_signed_in", "tanaka") in told
    assert ("page_signed_out", "tanaka") in told
    reads = [line for line in lines if line["event"] == "page_request" and line["person"] == "tanaka"]
    assert {(line["route"], line["status"]) for line in reads} == {("/", 200), ("/sign-out", 303)}
    assert not any(word in str(lines) for word in ("secret,", "typed-secret", "wrong secret", "2026-11-20"))
