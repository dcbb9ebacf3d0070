"""The named users of the demo's pages, the broker's approval rule, and their actions on earlier days."""

import asyncio
from collections.abc import Iterable, Mapping
from contextlib import suppress
from http import HTTPStatus
from typing import Final, NamedTuple
from urllib.parse import parse_qsl, urlsplit

from aiohttp import ClientConnectionError, ClientSession, CookieJar
from lxml import html

from adapters.messages import render
from node.consortium.setup.node_folder import write_toml_data
from node.pipeline.preview.models import UNKNOWN
from node.trials.demo.earlier_days import PageCorrection
from node.trials.demo.errors import DemoError
from node.trials.demo.market import (
    BROKER,
    MANAGER_A,
    MANAGER_B,
    MANAGER_C,
    MANAGER_D,
    MANAGER_E,
    MANAGER_F,
    DemoFirm,
)
from node.trials.demo.providers import DemoProvider
from node.trials.demo.stall_watch import ProgressProbe, StallWatch
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.users.files import user_file
from node.workflow.users.sessions import SIGN_IN_PATH, PageSessions

LOOK_SECONDS: Final = 0.25
_BUSY: Final = (HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.TOO_MANY_REQUESTS)
_STATUS_TEXTS: Final = {
    "acted_proposed": ActionStatus.PROPOSED,
    "acted_later": ActionStatus.LATER,
    "acted_backlog": ActionStatus.BACKLOG,
    "details_told_later": ActionStatus.LATER,
}
"""The codes of the texts with which the page states a result when it shows the form again."""


class Colleague(NamedTuple):
    """A user of a firm's page. name: for signing in."""

    name: str
    full_name: str
    job: str
    firm: DemoFirm
    roles: tuple[str, ...]


_STAFF: Final = {
    BROKER: ("Hanako Tanaka", "Ken Sato"),
    MANAGER_A: ("Akira Mori", "Naomi Kato"),
    MANAGER_B: ("Emi Suzuki", "Taro Hayashi"),
    MANAGER_C: ("Jun Ono", "Mika Endo"),
    MANAGER_D: ("Rin Kimura", "Sho Yamada"),
    MANAGER_E: ("Aya Inoue", "Koji Ueda"),
    MANAGER_F: ("Yuta Goto", "Nao Ishii"),
}
"""Each firm's clerk and team lead: signing rules under a mandate takes two people."""
CLERKS: Final = {
    firm: Colleague(firm.client, name, "clerk", firm, ("look", "act")) for firm, (name, _) in _STAFF.items()
}
TEAM_LEADS: Final = {
    firm: Colleague(name.split()[1].lower(), name, "team lead", firm, ("look", "act", "approve"))
    for firm, (_, name) in _STAFF.items()
}
CLERK, TEAM_LEAD = CLERKS[BROKER], TEAM_LEADS[BROKER]
COLLEAGUES: Final = (
    *(one for firm in _STAFF for one in (CLERKS[firm], TEAM_LEADS[firm])),
    Colleague("ito", "Yumi Ito", "compliance officer", BROKER, ("look",)),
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


async def correct_on_page(provider: DemoProvider, probe: ProgressProbe, correction: PageCorrection) -> None:
    """Have the clerk type the counterparty's figures over the broker's, and the team lead approve that."""
    reference = correction.block.expected[0].reference
    async with PageVisit(provider, probe, CLERK) as clerk:
        link = await clerk.find(f"/trades?reference={reference}", "//main//a[starts-with(@href, '/trades/')]")
        trade = link.attrib["href"]
        form = await clerk.find(trade, "//form[@data-check]")
        rows = form.xpath("table//tr[.//input]")  # the figures that differ, with theirs in the last cell
        typed = {
            row.xpath("string(.//input/@name)"): row.xpath("normalize-space(td[last()])") for row in rows
        }
        await clerk.submit(form, typed)
    if correction.is_approved:
        await approve_on_page(provider, probe, trade)


async def approve_on_page(provider: DemoProvider, probe: ProgressProbe, path: str) -> None:
    """Have the team lead approve the proposal in a view."""
    async with PageVisit(provider, probe, TEAM_LEAD) as lead:
        await lead.submit(await lead.find(path, "//form[.//*[@name='approves']]"), {"approves": "Y"})


class PageVisit:
    """A colleague's signed-in visit to the page, for use with `async with`. Raises DemoError."""

    def __init__(self, provider: DemoProvider, probe: ProgressProbe, colleague: Colleague) -> None:
        self._provider, self._probe, self._colleague = provider, probe, colleague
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
        """Open a view, again and again until it has an element.

        A form does not count while the node is too busy for its preview: the page would never accept it.
        """
        watch = StallWatch(self._probe)
        while True:
            with suppress(ClientConnectionError):  # the page's process is still starting
                async with self._session.get(path) as response:
                    found: list[html.HtmlElement] = html.fromstring(await response.text()).xpath(xpath)
                if found and UNKNOWN.digest not in _read_fields(found[0]).values():
                    return found[0]
            await self._pause(watch, f"shows {xpath}")

    async def submit(self, form: html.HtmlElement, typed: Mapping[str, str], path: str = "") -> None:
        """Send a form with some of its fields typed over, and again while the page says "later"."""
        action, fields = path or form.attrib["action"], _read_fields(form) | dict(typed)
        watch, accepted = StallWatch(self._probe), {ActionStatus.DONE, ActionStatus.PROPOSED}
        while (result := await self._post(action, fields)) in (ActionStatus.LATER, ActionStatus.BACKLOG):
            if "change" in fields:
                # An approval of guests may take effect after "later", and its repetition is then outdated.
                # The caller waits for the admission.
                accepted.add(ActionStatus.CHANGED)
            await self._pause(watch, f'no longer says "later" to the form {action}')
        if result not in accepted:
            sp, log = self._provider.sp, self._provider.log
            raise DemoError(f"the page of {sp} rejected the form {action}: {result} (see {log})")

    async def _post(self, action: str, fields: Mapping[str, str]) -> str:
        """Post a form once. Return its ActionStatus, or else a description of the response."""
        # The next view may time out on a busy machine, although the form was accepted.
        try:
            async with self._session.post(
                action, data=fields, headers={"Origin": self._origin}, allow_redirects=False
            ) as response:
                if response.status in _BUSY:
                    return ActionStatus.LATER
                if response.status == HTTPStatus.SEE_OTHER:
                    return _read_redirect(response.headers["Location"])
                return _read_view(response.status, await response.text())
        except ClientConnectionError as error:
            return f"the connection failed: {error}"

    async def _pause(self, watch: StallWatch, awaited: str) -> None:
        watch.check(f"the page of {self._provider.sp} {awaited}: see {self._provider.log}")
        await asyncio.sleep(LOOK_SECONDS)


def _read_fields(form: html.HtmlElement) -> dict[str, str]:
    return {one.attrib["name"]: one.get("value", "") for one in form.iter("input") if one.get("name")}


def _read_redirect(location: str) -> str:
    """Return the status in a redirect's address. A sign-in states none, and leads to the first view."""
    if location == "/":
        return ActionStatus.DONE
    query = dict(parse_qsl(urlsplit(location).query))
    return query.get("told") or query.get("answered") or f"a redirect to {location}"


def _read_view(http_status: int, text: str) -> str:
    """Return the status that a view states, or else its heading and its messages."""
    messages = "//h1 | //main//*[@role='status' or @role='alert' or @class='sub' or @class='turn']"
    parts = html.fromstring(text).xpath(messages) if text else ()
    shown = " / ".join(one.xpath("normalize-space()") for one in parts)
    stated = (status for code, status in _STATUS_TEXTS.items() if render("en", code) in shown)
    return next(stated, f"HTTP {http_status}: {shown or text[:200]}")
