"""Single sign-on in a browser, through a reverse proxy that is set up as the manual says."""

from contextlib import asynccontextmanager

from aiohttp import ClientSession, DummyCookieJar, web
from playwright.async_api import expect
from scenes.nodes.running_node import free_ports
from scenes.page.chromium import chromium
from scenes.page.page_browser import served_page
from scenes.page.page_users import let_in

SECRET, NAME, SEAL = "a long random text that only the proxy knows", "X-Email", "X-Yakujo-Proxy"


@asynccontextmanager
async def reverse_proxy(port, page_port):
    """Serve a proxy whose identity provider, on another site, signs in whoever is typed in."""

    async def ask(_):
        action = f"http://127.0.0.1:{port}/oauth2/callback"
        return web.Response(text=f'<form action="{action}"><input name="name">', content_type="text/html")

    async def call_back(request):
        reply = web.Response(status=302, headers={"Location": "/"})
        reply.set_cookie("proxy", request.query["name"], samesite="Lax")
        return reply

    async def forward(request):
        if "proxy" not in request.cookies:
            raise web.HTTPFound(f"http://localhost:{port}/oauth2/sign_in")
        headers = {**request.headers, NAME: request.cookies["proxy"], SEAL: SECRET}
        address = f"http://127.0.0.1:{page_port}{request.raw_path}"
        async with session.get(address, headers=headers, allow_redirects=False) as reply:
            return web.Response(status=reply.status, headers=reply.headers, body=await reply.read())

    app = web.Application()
    app.add_routes([web.get("/oauth2/sign_in", ask), web.get("/oauth2/callback", call_back)])
    app.add_routes([web.get("/{path:.*}", forward)])
    runner = web.AppRunner(app)
    await runner.setup()
    async with ClientSession(cookie_jar=DummyCookieJar(), auto_decompress=False) as session:
        await web.TCPSite(runner, "127.0.0.1", port).start()
        try:
            yield
        finally:
            await runner.cleanup()


async def test_a_user_comes_back_from_the_identity_provider_signed_in(tmp_path):
    let_in(tmp_path)
    (file := tmp_path / "proxy.secret").write_text(SECRET)
    file.chmod(0o600)
    address = f"http://127.0.0.1:{(port := free_ports(1))}"
    settings = {"proxy": {"name_header": NAME, "secret_file": file}, "addresses": [address]}
    async with (
        served_page(tmp_path, **settings) as page,
        reverse_proxy(port, page.port),
        chromium() as browser,
    ):
        for name, text in (("tanaka", "Tanaka"), ("mori", "not yet a user")):
            tab = await (await browser.new_context(locale="en-GB")).new_page()
            await tab.goto(address)
            await tab.locator("input").fill(name)
            await tab.keyboard.press("Enter")
            await expect(tab.locator("body")).to_contain_text(text)
