"""Serve a node's web page without the node, with a test browser that keeps cookies and posts forms."""

import asyncio
import re
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from urllib.parse import urlencode

from aiohttp import ClientSession, DummyCookieJar

from adapters.links.http.access import TokenAuthenticator
from adapters.links.http.call import HttpRequest
from adapters.links.http.limits import HttpLimits
from adapters.links.http.server import HttpServer, ListenAddress
from node.consortium.setup.page_settings import PageSettings
from node.pipeline.clients.permissions import Permission
from node.web.page.notices.guest_mail import GuestMail
from node.web.page.shell import views
from node.web.page.shell.change_watcher import StoreChangeWatcher
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer
from node.web.page.sign_in_view import SignInPages
from node.web.page.site import PageSite
from node.workflow.users.passwords import ScryptCost
from node.workflow.users.sessions import PageSessions, session_lifetime
from scenes.nodes.http_scene import listening
from scenes.nodes.running_node import free_ports

QUICK = ScryptCost(ln=4, r=1, p=1)


@dataclass(frozen=True)
class PageResponse:
    """An HTTP response as the test browser receives it."""

    status: int
    text: str
    headers: Mapping[str, str]

    @property
    def to(self) -> str:
        """Where it is sent."""
        return self.headers.get("Location", "")


@dataclass
class Browser:
    """A test browser. at: the address that it connects to. headers: sent with every request."""

    session: ClientSession
    at: str
    origin: str
    headers: dict[str, str] = field(default_factory=dict)
    cookies: dict[str, str] = field(default_factory=dict)
    set_cookies: list[str] = field(default_factory=list)
    token: str = ""

    async def get(self, path: str, **headers: str) -> PageResponse:
        """Open an address."""
        return await self._ask("GET", path, None, headers)

    async def post(self, path: str, headers: Mapping[str, str] | None = None, **form: str) -> PageResponse:
        """Send a form, with the token of the last one that was shown."""
        return await self._ask(
            "POST", path, urlencode({"token": self.token, **form}), {"Origin": self.origin, **(headers or {})}
        )

    async def drop(self, path: str, name: str, file: bytes, **fields: str) -> PageResponse:
        """Send a form with a file."""
        part = 'Content-Disposition: form-data; name="{}"{}\r\n\r\n'
        texts = (
            (part.format(key, "") + one).encode() for key, one in ({"token": self.token} | fields).items()
        )
        dropped = part.format("file", f'; filename="{name}"').encode() + file
        body = b"".join(b"--drop\r\n%b\r\n" % one for one in (*texts, dropped)) + b"--drop--\r\n"
        kind = {"Content-Type": "multipart/form-data; boundary=drop"}
        return await self._ask("POST", path, body, {"Origin": self.origin, **kind})

    async def sign_in(self, sign_ins: PageSessions, name: str) -> None:
        """By a one-time address."""
        secret = sign_ins.create_link(name)
        assert (await self.get(f"/sign-in/{secret}")).status == 200
        assert (await self.post(f"/sign-in/{secret}")).status == 303

    async def _ask(
        self, method: str, path: str, body: str | bytes | None, headers: Mapping[str, str]
    ) -> PageResponse:
        sent = {**self.headers, "Cookie": "; ".join(f"{k}={v}" for k, v in self.cookies.items()), **headers}
        if body is not None:
            sent.setdefault("Content-Type", "application/x-www-form-urlencoded")
        async with self.session.request(
            method, f"{self.at}{path}", data=body, headers=sent, allow_redirects=False
        ) as reply:
            text = await reply.text(errors="replace")  # a workbook is no text
            self.set_cookies = reply.headers.getall("Set-Cookie", [])
            for cookie in self.set_cookies:
                name, _, value = cookie.partition(";")[0].partition("=")
                self.cookies[name] = value
            if found := re.search(r'name="token" value="(\w+)"', text):
                self.token = found[1]
            return PageResponse(reply.status, text, reply.headers)


@dataclass
class Page:
    """A node's web page, served on a local port."""

    site: PageSite
    sign_ins: PageSessions
    session: ClientSession
    port: int
    changes: StoreChangeWatcher | None = None

    async def look(self) -> None:
        """Have it notice at once what is new in the store, as it does by itself in a node."""
        assert self.changes is not None
        self.changes.tell()

    def browser(self, **headers: str) -> Browser:
        """A new one."""
        at = f"http://127.0.0.1:{self.port}"
        return Browser(self.session, at, at, headers)


async def _hello(_: HttpRequest, __: Viewer) -> views.ViewResult:
    return views.ViewResult("refusal.html", {"why": "other", "detail": "Hello"})


@asynccontextmanager
async def served_page(
    data_folder: Path,
    sources: PageData | None = None,
    changes: StoreChangeWatcher | None = None,
    asking: ActionClient | None = None,
    mail: GuestMail | None = None,
    **settings: Any,
) -> AsyncIterator[Page]:
    """The page of a node that works on this folder. settings: of [page].

    Without sources it has one view, "/", which says hello to whoever may see trades.
    """
    port = free_ports(1)
    page = PageSettings(port=port, **settings)
    sign_ins = PageSessions(data_folder, session_lifetime(page))
    site = PageSite(
        sources or SimpleNamespace(time_zone="Asia/Tokyo"),
        changes or SimpleNamespace(mark=0),
        SignInPages(page, sign_ins, QUICK, mail),
        asking,
    )
    if sources is None:
        site.views = (PageView("/", Permission.TRADES, _hello),)
    limits = HttpLimits(burst=10_000)  # on a fast machine, tests exceed the request rate of one user
    server = HttpServer(ListenAddress(page.host, port), TokenAuthenticator(()), site.routes(), limits, site)
    task = asyncio.create_task(server.run())
    try:
        await listening(port)
        async with ClientSession(cookie_jar=DummyCookieJar()) as session:
            yield Page(site, sign_ins, session, port, changes)
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
