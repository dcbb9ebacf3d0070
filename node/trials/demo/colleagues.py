"""The named users of the demo's pages, the broker's approval rule, and their actions on earlier days."""

import asyncio
from collections.abc import Iterable, Mapping
from contextlib import suppress
from http import HTTPStatus
from typing import Final, NamedTuple

from aiohttp import ClientConnectionError, ClientSession, CookieJar
from lxml import html

from node.consortium.setup.node_folder import write_toml_data
from node.trials.demo.earlier_days import PageCorrection
from node.trials.demo.errors import DemoError
from node.trials.demo.market import BROKER, MANAGER_A, DemoFirm
from node.trials.demo.providers import DemoProvider
from node.web.users.files import user_file
from node.web.users.sessions import SIGN_IN_PATH, PageSessions

PATIENCE_SECONDS: Final = 60.0
LOOK_SECONDS: Final = 0.1


class Colleague(NamedTuple):
    """A user of a firm's page. name: for signing in."""

    name: str
    full_name: str
    job: str
    firm: DemoFirm
    roles: tuple[str, ...]


CLERK: Final = Colleague(BROKER.client, "Hanako Tanaka", "clerk", BROKER, ("look", "act"))
TEAM_LEAD: Final = Colleague("sato", "Ken Sato", "team lead", BROKER, ("look", "act", "approve"))
COLLEAGUES: Final = (
    CLERK,
    TEAM_LEAD,
    Colleague("ito", "Yumi Ito", "compliance officer", BROKER, ("look",)),
    Colleague(MANAGER_A.client, "Akira Mori", "clerk", MANAGER_A, ("look", "act")),
)
_APPROVAL_RULE: Final = {"institution": BROKER.lei, "acts": ["correct", "cancel"]}


def add_pages(providers: Mapping[str, DemoProvider], firms: Iterable[DemoFirm]) -> None:
    """Set up the pages with a user for each firm, the named colleagues, and the broker's approval rule."""
    unnamed = (Colleague(firm.client, firm.name, "clerk", firm, CLERK.roles) for firm in firms)
    for one in (one for one in (*unnamed, *COLLEAGUES) if one.firm.sp in providers):
        file = user_file(providers[one.firm.sp].folder, one.name)
        file.parent.mkdir(mode=0o700, exist_ok=True)
        write_toml_data(file, {"full_name": one.full_name, "client": one.firm.client, "roles": one.roles})
    for sp, provider in providers.items():
        with provider.editing() as node:
            node["page"] = {"port": provider.page_port, "approvals": [_APPROVAL_RULE] * (sp == BROKER.sp)}


def create_sign_in_link(provider: DemoProvider, colleague: Colleague) -> str:
    """Create an address that signs a colleague in once."""
    secret = PageSessions(provider.data).create_link(colleague.name)
    if secret is None:
        raise DemoError(f"the page of {provider.sp} has no user {colleague.name}: see {provider.log}")
    return f"http://127.0.0.1:{provider.page_port}{SIGN_IN_PATH}/{secret}"


async def correct_on_page(provider: DemoProvider, correction: PageCorrection) -> None:
    """Have the clerk type the counterparty's figures over the broker's, and the team lead approve that."""
    reference = correction.block.expected[0].reference
    async with PageVisit(provider, CLERK) as clerk:
        link = await clerk.find(f"/trades?reference={reference}", "//main//a[starts-with(@href, '/trades/')]")
        trade = link.attrib["href"]
        form = await clerk.find(trade, "//form[@data-check]")
        rows = form.xpath("table//tr[.//input]")  # the figures that differ, with theirs in the last cell
        typed = {
            row.xpath("string(.//input/@name)"): row.xpath("normalize-space(td[last()])") for row in rows
        }
        await clerk.submit(form, typed)
    if correction.is_approved:
        await approve_on_page(provider, trade)


async def approve_on_page(provider: DemoProvider, path: str) -> None:
    """Have the team lead approve the proposal in a view."""
    async with PageVisit(provider, TEAM_LEAD) as lead:
        await lead.submit(await lead.find(path, "//form[.//*[@name='approves']]"), {"approves": "Y"})


class PageVisit:
    """A colleague's signed-in visit to the page, for use with `async with`. Raises DemoError."""

    def __init__(self, provider: DemoProvider, colleague: Colleague) -> None:
        self._provider, self._colleague = provider, colleague
        self._origin = f"http://127.0.0.1:{provider.page_port}"
        self._session = ClientSession(self._origin, cookie_jar=CookieJar(unsafe=True))  # cookies of 127.0.0.1

    async def __aenter__(self) -> "PageVisit":
        try:
            path = create_sign_in_link(self._provider, self._colleague).removeprefix(self._origin)
            await self.submit(await self.find(path, "//main//form"), {}, path)
        except BaseException:
            await self._session.close()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._session.close()

    async def find(self, path: str, xpath: str) -> html.HtmlElement:
        """Open a view, again and again until it has an element."""
        for _ in range(int(PATIENCE_SECONDS / LOOK_SECONDS)):
            with suppress(ClientConnectionError):  # the page's process is still starting
                async with self._session.get(path) as response:
                    found: list[html.HtmlElement] = html.fromstring(await response.text()).xpath(xpath)
                if found:
                    return found[0]
            await asyncio.sleep(LOOK_SECONDS)
        raise DemoError(f"the page of {self._provider.sp} does not show {xpath}: see {self._provider.log}")

    async def submit(self, form: html.HtmlElement, typed: Mapping[str, str], path: str = "") -> None:
        """Send a form, with some of its fields typed over."""
        fields = {one.attrib["name"]: one.get("value", "") for one in form.iter("input") if one.get("name")}
        action, headers = path or form.attrib["action"], {"Origin": self._origin}
        # The next view may time out on a busy machine, although the form was accepted.
        async with self._session.post(
            action, data=fields | dict(typed), headers=headers, allow_redirects=False
        ) as response:
            if response.status >= HTTPStatus.BAD_REQUEST:
                raise DemoError(f"the page of {self._provider.sp} rejected a form: HTTP {response.status}")
