"""The page of a sponsor's node, with a user of the sponsor and one of its guest."""

import re
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from urllib.parse import urlencode

from guest_trades import Hosting, hosting
from scenes.nodes.guest_scene import add_guests, build_ssi, new_guest
from scenes.nodes.scene import until
from scenes.page.page_browser import Browser, Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of
from scenes.settlement.instructed_custodians import status
from scenes.stores.archiving import Archiver

from node.pipeline.guests.updates import GuestUpdate
from node.web.page.shell.sources import PageData
from node.workflow.action_handlers.dispatcher import ActionDispatcher

ADDRESS = "ops@hinoki.example"


@dataclass
class GuestDesk:
    """Both firms' browsers at a running node."""

    host: Hosting
    page: Page
    sources: PageData
    sponsor: Browser
    guest: Browser
    archiver: Archiver

    async def read(self, user: Browser, path: str) -> str:
        """Return a view once the node is at rest."""
        await self.host.scene.settled()
        await self.page.look()
        return (await user.get(path)).text

    async def post(self, user: Browser, path: str, *fields: tuple[str, str]):
        """Send a form, whose fields may repeat."""
        body = urlencode([("token", user.token), *fields])
        response = await user._ask("POST", path, body, {"Origin": user.origin})
        await self.host.scene.settled()
        return response

    async def submit(self, user: Browser, text: str, button: str, *more: tuple[str, str]):
        """Press a button of a view."""
        forms = re.findall("<form.*?</form>", text, re.DOTALL)
        [form] = (one for one in forms if re.search(f"<button[^>]*>{button}", one))
        fields = re.findall(r'<input type="\w+" name="(?!token)([^"]+)" value="([^"]*)', form)
        return await self.post(user, re.findall('action="([^"]+)', form)[0], *fields, *more)

    async def press(self, user: Browser, trade: str, button: str):
        """Press a button of a trade."""
        return await self.submit(user, await self.read(user, f"/trades/{trade}"), button)

    async def change_account(self, account: str, **options) -> None:
        """Change the safekeeping account of the guest's fund F1."""
        host, ssi = self.host, replace(build_ssi(account=account), account="F1")
        update = GuestUpdate(guest=host.guest, before=host.guest, details=(ssi,))
        await add_guests(host.scene, host.node, update, **options)

    async def confirm_cancellations(self) -> None:
        """Have the custodian confirm all cancellations so far."""
        for reference in self.host.instructed(r"PREV//(\S+)"):
            await self.host.send(custodian=status(reference, "IPRC//CAND"))


@asynccontextmanager
async def guest_desk(folder: Path, **fields):
    """Run a sponsor's node and page. fields: of the guest's record."""
    async with hosting(folder, new_guest(addresses=(ADDRESS,), **fields)) as host:
        node = host.node
        await node.stop()
        node.desk = ActionDispatcher(node.settings, node.network)
        let_in(node.folder, person("tanaka", host.guest.sponsor, "act", "approve"))
        archiver = Archiver(node)
        await node.start()
        async with (
            sources_of(node) as (sources, changes),
            served_page(node.folder, sources, changes, asking_of(node.desk)) as page,
        ):
            await until(lambda: page.sign_ins.roster.guests)
            desk = GuestDesk(host, page, sources, page.browser(), page.browser(), archiver)
            await desk.sponsor.sign_in(page.sign_ins, "tanaka")
            await desk.guest.sign_in(page.sign_ins, f"{ADDRESS} at {host.guest.id}")
            yield desk
