"""A provider with two sponsors, their guests, its page and a mail server."""

import asyncio
import re
from contextlib import suppress
from dataclasses import dataclass, replace
from email import message_from_bytes, policy

import pytest_asyncio
from scenes.messages.messages import report
from scenes.nodes.guest_scene import NAME, add_guests, let_sponsor, load_state, new_guest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import Scene, running, two_nodes, until
from scenes.page.page_browser import Browser, Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of
from scenes.peers.mail_server import mail_server
from scenes.settlement.custodians import custodian_settings

from node.consortium.network.guest import Guest
from node.consortium.setup.monitoring_settings import AlarmSettings, MailSettings
from node.consortium.setup.page_settings import PageSettings
from node.pipeline.replica.assembly import business_date
from node.web.page.notices.guest_mail import GuestMail
from node.web.page.shell.sources import PageData
from node.workflow.action_handlers.dispatcher import ActionDispatcher

SETTINGS, SENDER, ADDRESS = "/settings/guests", "trades@sp1.example", "ops@hinoki.example"
STAFF = {BROKER: ("tanaka", "sato", "ito"), INVESTOR: ("mori", "kato")}


@dataclass
class Provider:
    """The node of both sponsors, with its page and the mail that it has sent."""

    scene: Scene
    page: Page
    mail: GuestMail
    letters: list[bytes]
    sources: PageData

    def guest(self, name: str = NAME) -> Guest:
        """Return an admitted guest."""
        return next(one for one in self.page.sign_ins.roster.guests.values() if one.name == name)

    async def visit(self, name: str) -> Browser:
        """Sign a user in."""
        await (found := self.page.browser()).sign_in(self.page.sign_ins, name)
        await found.get("/send")
        return found

    async def settle(self) -> None:
        """Wait until the page shows all that has happened."""
        await self.scene.settled()
        known = load_state(self.scene.sp1).guests
        guests = {one.id: one for sponsor in STAFF for one in known.of_sponsor(sponsor)}
        await until(lambda: self.page.sign_ins.roster.guests == guests)
        await self.scene.settled()
        await self.page.look()

    async def resume(self) -> None:
        """Wait until the waiting messages have continued."""
        await until(lambda: not self.scene.sp1.rows("SELECT 1 FROM waiting_message"))
        await self.settle()

    async def approve(self, name: str, approves: str = "Y") -> str:
        """Answer the one pending change of guests, and return the status."""
        user = await self.visit(name)
        [change] = re.findall(r"change\?id=(\w+)", (await user.get(SETTINGS)).text)
        answered = await user.post(f"{SETTINGS}/answer", change=change, approves=approves)
        await self.settle()
        return answered.to.partition("=")[2]

    async def report(self, reference: str, **said: str) -> None:
        """Have the broker report a trade."""
        await self.scene.sp1.arrives("broker", report(reference, **said))
        await self.settle()

    def mailbox(self, address: str) -> list[str]:
        """Return the texts of the mail to an address."""
        letters = (message_from_bytes(one, policy=policy.default) for one in self.letters)
        return [one.get_content() for one in letters if (one["From"], one["To"]) == (SENDER, address)]


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def provider(tmp_path_factory):
    served, letters = {"sp1": (BROKER, INVESTOR), "sp2": (RIVAL,), "sp3": ()}, []
    scene = two_nodes(
        tmp_path_factory.mktemp("guests"), MemoryLedger(), {"sp1": ["broker", "investor"]}, served
    )
    node = scene.sp1
    node.clients += tuple(custodian_settings("mt", {}, institution=one, name=one.lower()) for one in STAFF)
    let_sponsor(node, *STAFF)
    node.pace = replace(node.pace, watch=1.0)
    node.desk = ActionDispatcher(node.settings, node.network)
    node.today = scene.sp2.today = business_date(node.network)
    async with running(scene), sources_of(node) as (sources, changes):
        people = (person(name, firm, "act", "approve") for firm, names in STAFF.items() for name in names)
        sessions = let_in(
            node.folder, *people, person("reader", BROKER), person("checker", BROKER, "approve")
        )
        others = (
            new_guest(
                name=name, lei=None, bic=f"{name[:4].upper()}JPJT", addresses=(f"ops@{name.lower()}.example",)
            )
            for name in ("Kaede", "Sugi", "Matsu")
        )
        await add_guests(scene, node, new_guest(addresses=(ADDRESS,)), *others)
        with mail_server(letters) as port:
            server = MailSettings(
                host="127.0.0.1", port=port, security="none", sender="a@b", recipients=("c@d",)
            )
            settings = {
                "alarms": AlarmSettings(mail=server),
                "page": PageSettings(port=1, guest_mail_from=SENDER),
            }
            sources.settings = node.settings.model_copy(update=settings)
            mail = GuestMail(sources, sessions)
            async with served_page(node.folder, sources, changes, asking_of(node.desk), mail) as page:
                found = Provider(scene, page, mail, letters, sources)
                sending = asyncio.create_task(mail.send_links())
                await found.settle()
                yield found
                sending.cancel()
                with suppress(asyncio.CancelledError):
                    await sending


def first_form(text: str, name: str) -> tuple[str, dict[str, str]]:
    """Return the path and the hidden fields of the first form that has a field."""
    form = next(one for one in re.findall("<form.*?</form>", text, re.DOTALL) if f'name="{name}"' in one)
    return re.findall('action="([^"]+)', form)[0], dict(
        re.findall(r'"hidden" name="(\w+)" value="([^"]*)', form)
    )
