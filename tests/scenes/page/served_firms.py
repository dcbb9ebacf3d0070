"""One provider that serves a broker and several asset managers, with its page and its desk.

The desk's users are kato and lee. Each firm has the administrators ann and bob, and the clerk tanaka, whose
logins end in the firm's letter: b for BROKER, i for INVESTOR, r for RIVAL.
"""

import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from adapters.clock import current_time, epoch_microseconds
from adapters.links.http.access import PERSON
from adapters.links.http.call import HttpError, HttpRequest
from canonical.contracts import NEWEST
from node.consortium.setup.cards import build_card
from node.consortium.setup.genesis import create_signed_network
from node.consortium.setup.page_settings import ApprovalSettings, PageSettings
from node.operations.governance.desk_statements import DeskStatement, build_desk_entries
from node.pipeline.clients.permissions import PageRole, StaffMember, get_access_rights
from node.pipeline.publishing.outbox import queue_public
from node.web.api.query_runner import QueryRunner
from node.web.api.service import build_routes
from node.web.page.shell.sources import PageData
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.users.roster import Roster
from node.workflow.users.user import User
from scenes.messages.messages import block, file, report
from scenes.nodes.api_routes import _backend
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, PLAN, RIVAL, client, identity_of, keys_of, lei
from scenes.nodes.scene import Node, Scene, running, until
from scenes.page.page_browser import Browser, Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of
from scenes.settlement.custodians import custodian_settings

LETTERS = {BROKER: "b", INVESTOR: "i", RIVAL: "r"}
DESK = {"kato": "Mei Kato", "lee": "Sam Lee"}
SONY = {"isin": "JP3435000009", "security": "6758"}
_FORM = re.compile(r'action="([^"]+/act)".*?name="offer" value="(\w+)".*?<button[^>]*>([^<]+)', re.DOTALL)


def desk_user(name: str, full_name: str = "") -> User:
    roles = frozenset({PageRole.LOOK})
    rights = get_access_rights(StaffMember(roles, is_desk=True))
    return User(name=name, full_name=full_name or DESK[name], rights=rights, roles=roles)


PEOPLE = (
    *map(desk_user, DESK),
    *(
        person(f"{name}.{end}", firm, "administer")
        for firm, end in LETTERS.items()
        for name in ("ann", "bob")
    ),
    *(person(f"tanaka.{end}", firm, "act", "approve") for firm, end in LETTERS.items()),
)


@dataclass
class Provider:
    """The running provider. firms: the LEIs of all that it serves."""

    scene: Scene
    page: Page
    sources: PageData
    firms: tuple[str, ...]
    browsers: dict[str, Browser] = field(default_factory=dict)

    @property
    def node(self) -> Node:
        """The provider's only node."""
        return self.scene.sp1

    @property
    def roster(self) -> Roster:
        """The users who may sign in."""
        return self.page.sign_ins.roster

    async def user(self, name: str) -> Browser:
        """Return a user's browser, which signs in once."""
        if name not in self.browsers:
            browser = self.browsers[name] = self.page.browser()
            await browser.sign_in(self.page.sign_ins, name)
            await browser.get("/desk" if name in DESK else "/trades")
        return self.browsers[name]

    def sign(
        self, firm: str, *roles: str, users: tuple[str, ...] = ("kato",), **changes: Any
    ) -> DeskStatement:
        """Sign a firm's grant; without roles, its end."""
        fields = {"institution": firm, "provider": "sp1", "at": epoch_microseconds(), "roles": roles}
        statement = DeskStatement.model_validate(
            {**fields, "users": {one: DESK[one] for one in users}} | changes
        )
        return statement.sign(identity_of(firm), self.node.network.id)

    async def submit(self, *statements: DeskStatement) -> None:
        """Do what `yakujo firm submit` does."""
        tools = self.node.desk._tools
        with tools.view() as view:
            entries = [entry for one in statements for entry in build_desk_entries(view, one, DESK)]
        for entry in entries:
            await tools.store.write(partial(queue_public, entry=entry))
        tools.queued.set()
        await until(lambda: all(self.roster.has_record(one.document_id.hex()) for one in entries))
        await self.settled()

    async def grant(self, *firms: str, roles: str = "act approve", users: str = "kato") -> None:
        """Have firms grant roles by their signatures."""
        await self.submit(*(self.sign(one, *roles.split(), users=tuple(users.split())) for one in firms))

    async def revoke(self, firm: str, name: str = "kato") -> None:
        """End a grant as one of the firm's administrators."""
        browser = await self.user(f"ann.{LETTERS[firm]}")
        assert (await browser.post("/settings/people", action="revoke", name=name)).to.endswith("=done")

    async def trade(self, manager: str, *names: str, commission: str = "50000", **changes: str) -> None:
        """Have both sides send trades, by default with a break. Their references end in -B and -M."""
        bic, client_name = ("ASMGJPJT", "investor") if manager == INVESTOR else ("RIVLJPJT", "rival")
        for name in names:
            await self.node.arrives("broker", report(f"{name}-B", order=name, investor=bic, **changes))
        rows = (block(f"{name}-M", order=name, commission=commission, **changes) for name in names)
        await self.node.arrives(client_name, file(*rows))
        await self.settled()

    async def settled(self) -> None:
        """Wait until the node is at rest, and the page knows."""
        await self.scene.settled()
        await self.page.look()

    async def buttons(self, name: str, firm: str, reference: str) -> dict[str, tuple[str, str]]:
        """Open a trade for a firm, and return path and offer of each button by its label."""
        shown = await (await self.user(name)).get(f"{self.prefix(name, firm)}/trades/{reference}")
        assert shown.status == 200
        return {label: (path, offer) for path, offer, label in _FORM.findall(shown.text)}

    async def press(self, name: str, button: tuple[str, str], firm: str = "") -> str:
        """Press a button, also one that another user was shown; return the status."""
        path = re.sub(r"^/firms/\w+", "", button[0])
        path = f"{self.prefix(name, firm)}{path}" if firm else button[0]
        to = (await (await self.user(name)).post(path, offer=button[1])).to
        await self.settled()
        return to.rpartition("told=")[2]

    def prefix(self, name: str, firm: str) -> str:
        """Return the path below which a user acts for a firm."""
        return f"/firms/{firm}" if name in DESK else ""

    def require_approval(self, *firms: str) -> None:
        """Require a second person for all actions of some firms."""
        page = PageSettings(port=1, approvals=tuple(ApprovalSettings(institution=one) for one in firms))
        self.node.desk.apply_settings(self.node.settings.model_copy(update={"page": page}))

    async def api(
        self, name: str, method: str, path: str, body: bytes = b"", **request: Any
    ) -> tuple[int, str]:
        """Call the route with this path pattern by a desk user's token; return status and body."""
        with QueryRunner(self.node.settings, self.node.network, 1, 30.0, self.node.desk.get_rules) as queries:
            routes = build_routes(_backend(queries, {}, self.node.desk), 30.0)
            [route] = (one for one in routes if (one.method, one.path) == (method, path))
            try:
                reply = await route.handler(HttpRequest(PERSON + name, body=body, **request))
            except HttpError as error:
                reply = error.reply
            parts = [reply.body] if reply.events is None else [part async for part in reply.events]
        return reply.status, b"".join(parts).decode()


@asynccontextmanager
async def provider(folder: Path, managers: int = 2, **rules: Any) -> AsyncIterator[Provider]:
    """Run the provider. The managers beyond INVESTOR and RIVAL have no trades, and RIVAL has a custodian."""
    further = [
        {"lei": lei(f"TESTMANAGER{number:02}X"), "name": f"Manager {number}", "role": "investor"}
        for number in range(managers - 2)
    ]
    codes = [{"code": "19999", "issuer": "TSE"}]
    institutions = [{**PLAN["institutions"][0], "codes": codes}, *PLAN["institutions"][1:], *further]
    firms = tuple(one["lei"] for one in institutions)
    relationships = [{**one, "rules": rules} for one in PLAN["relationships"]]
    plan = {
        **PLAN,
        "replicas": 1,
        "contract": NEWEST,
        "institutions": institutions,
        "relationships": relationships,
    }
    keys = keys_of("sp1", firms)
    network = create_signed_network(
        plan, [build_card("sp1", keys, None)], map(identity_of, firms), {"sp1": keys.signing}
    )
    clients = (*map(client, ("broker", "investor", "rival")), custodian_settings("mt", {}, institution=RIVAL))
    ledger = MemoryLedger()
    node = Node("sp1", folder / "sp1", ledger, clients, network, keys)
    node.desk = ActionDispatcher(node.settings, network)
    async with running(Scene(ledger, {"sp1": node})) as scene:
        await scene.settled()
        roster = let_in(node.folder, *PEOPLE).roster
        await until(lambda: roster.is_complete)
        async with (
            sources_of(node, current_time) as (sources, changes),
            served_page(node.folder, sources, changes, asking_of(node.desk)) as page,
        ):
            yield Provider(scene, page, sources, firms)
