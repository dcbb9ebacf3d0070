"""Two administrators manage their firm's users, and neither can do anything alone."""

import re
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import pytest
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, RIVAL
from scenes.nodes.scene import Scene, in_folder, running, until
from scenes.page.page_browser import Browser, Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from adapters.clock import epoch_microseconds
from adapters.links.http.call import HttpError
from node.operations.recovery.restore import restore_store
from node.pipeline.clients.people_records import PeopleProposal, PeopleStep, build_people_entry
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.ssis.ssi import list_pending_changes
from node.pipeline.trade_notes.user_action import UserActionKind, queue_proposal
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.uploads.approval import list_upload_proposals
from node.workflow.users.invitations import Invitation, digest_code
from node.workflow.users.roster import Roster

PATH, PASSWORD = "/settings/people", "a long enough password"
CAROL = {"action": "add", "name": "carol", "full_name": "Carol King", "approve": "Y"}
PEOPLE = (
    *(person(name, INVESTOR, "administer") for name in ("ann", "bob", "cy")),
    person("clerk", INVESTOR, "act", "approve"),
    person("operator", INVESTOR, "look", "operate"),
    person("rival", RIVAL, "administer"),
)


@dataclass
class Firm:
    """The investor's page, with a browser for each user."""

    scene: Scene
    page: Page
    users: dict[str, Browser]

    @property
    def roster(self) -> Roster:
        """Return the users who may sign in."""
        return self.page.sign_ins.roster

    async def propose(self, by: str, **form: str) -> str:
        """Propose a change; return the page."""
        return (await self.users[by].post(PATH, **form)).text

    async def approve(self, by: str, number: int = -1) -> str:
        """Approve a change, by default the latest; return the page."""
        change = self.roster.list_changes(INVESTOR)[number].id
        return (await self.users[by].post(f"{PATH}/answer", change=change, approves="Y")).text

    async def remove_as_operator(self, name: str) -> None:
        """Put on the ledger what `yakujo user remove` does."""
        node, step = (
            self.scene.sp2,
            PeopleStep(person="operator sp2", full_name="sp2", at=epoch_microseconds()),
        )
        removal = PeopleProposal(by=step, channel="operator", action="remove", name=name, full_name=name)
        with node.desk._tools.view() as view:
            entry = build_people_entry(view.network_state, "sp2", INVESTOR, removal)
        await node.desk._tools.store.write(partial(queue_public, entry=entry))
        node.desk._tools.queued.set()
        await until(lambda: name not in self.roster.entries)

    async def enter(self, path: str, name: str, *pages: str) -> int:
        """Join with the codes on two pages, or sign in by password; return the status."""
        codes = [re.findall('class="invitation">([^<]+)', one)[0] for one in pages]
        await (browser := self.page.browser()).get(path)
        form = dict(zip(("first", "second"), codes, strict=False))
        return (await browser.post(path, name=name, password=PASSWORD, again=PASSWORD, **form)).status

    async def api(self, lei: str, **body: object) -> dict:
        """List people as a firm's system, or propose a change."""
        operation = "propose_person" if body else "list_people"
        return await call_operation(self.scene.sp2, operation, person("system", lei).rights, body=body)


@asynccontextmanager
async def opened(scene: Scene) -> AsyncIterator[Firm]:
    node = scene.sp2
    node.desk = ActionDispatcher(node.settings, node.network)
    async with running(scene):
        await scene.settled()
        roster = let_in(node.folder, *PEOPLE).roster
        await until(lambda: roster.is_complete)
        async with (
            sources_of(node) as (sources, changes),
            served_page(node.folder, sources, changes, asking_of(node.desk)) as page,
        ):
            users = {name: page.browser() for name in roster.entries}
            for name, browser in users.items():
                await browser.sign_in(page.sign_ins, name)
                await browser.get(PATH)
            yield Firm(scene, page, users)


async def test_joiners_and_leavers_outlast_the_loss_of_the_store(tmp_path: Path):
    async with opened(scene := in_folder(tmp_path, MemoryLedger())) as firm:
        first = await firm.propose("ann", **CAROL)
        assert "Add Carol King" in (await firm.users["bob"].get("/")).text
        assert "already proposed" in await firm.approve("ann")
        assert "no longer awaits" in await firm.approve("rival")
        assert "administer" in await firm.approve("clerk")
        assert "carol" not in firm.roster.entries
        second = await firm.approve("bob")
        tries = ((first, first), (second,), (second, first), (second, first))
        assert [await firm.enter("/join", "carol", *one) for one in tries] == [403, 403, 303, 403]

        again = await firm.propose("ann", action="reset", name="carol")
        assert await firm.enter("/sign-in", "carol") == 303
        other = await firm.approve("bob")
        assert await firm.enter("/sign-in", "carol") == 403
        assert [await firm.enter("/join", "carol", again, one) for one in (second, other)] == [403, 303]

        await firm.propose("ann", action="remove", name="clerk")
        assert (await firm.users["clerk"].get(f"{PATH}?name=clerk")).status == 200
        await firm.approve("bob")
        assert (await firm.users["clerk"].post(PATH)).status == 401
        for path in (PATH, "/audit"):
            assert "Carol" not in (await firm.users["rival"].get(path)).text
    firm.roster.forget_records()
    assert set(firm.roster.entries) == {"operator"}, "a leaver must not sign in during the replay"
    shutil.rmtree(scene.sp2.folder)
    restore_store(scene.sp2.folder)
    async with opened(scene) as firm:
        assert "clerk" not in firm.roster.entries
        assert await firm.enter("/sign-in", "carol") == 303
        audit = (await firm.users["ann"].get("/audit?person=bob")).text
        assert re.findall("<h3>([^<]+)", audit) == ["Removal of a user", "Reset of a sign-in", "New user"]


async def test_one_administrator_gains_nothing_by_a_token_or_a_removal(tmp_path: Path):
    async with opened(in_folder(tmp_path, MemoryLedger())) as firm:
        for form, cause in (
            (CAROL | {"full_name": "ＡＮＮ"}, "two logins"),
            (CAROL | {"name": "rival"}, "not available"),
            (CAROL | {"name": "../carol"}, "lowercase letters"),
            (CAROL | {"operate": "Y"}, "appoints operators"),
            ({"action": "reset", "name": "operator"}, "does not manage a user"),
            ({"action": "remove", "name": "rival"}, "does not manage a user"),
            ({"action": "roles", "name": "ann", "full_name": "Other", "act": "Y"}, "cannot be changed"),
        ):
            assert cause in await firm.propose("ann", **form)
        assert (await firm.users["clerk"].post(PATH, **CAROL)).status == 403
        wanted = {"action": "roles", "name": "clerk", "roles": ["look"]}
        with pytest.raises(HttpError):
            await firm.api(RIVAL, **wanted)
        for _ in range(2):
            assert len((await firm.api(INVESTOR, **wanted))["pending"]) == 1
            await firm.approve("ann")
        assert [one["name"] for one in (await firm.api(RIVAL))["people"]] == ["rival"]
        assert firm.roster.entries["clerk"].person.roles == {"act", "approve"}
        await firm.approve("bob")
        assert firm.roster.entries["clerk"].person.roles == {"look"}
        assert (await firm.users["clerk"].post("/settlement")).status == 401

        await firm.propose("cy", **CAROL)
        await firm.propose("ann", action="remove", name="cy")
        await firm.approve("bob")
        assert "no longer awaits" in await firm.approve("ann", 1)
        await firm.remove_as_operator("bob")
        await firm.propose("ann", **CAROL)
        assert "need two administrators" in await firm.approve("ann")
        assert set(firm.roster.entries) == {"ann", "clerk", "operator", "rival"}


async def test_nobody_decides_a_change_about_themselves(tmp_path: Path):
    async with opened(in_folder(tmp_path, MemoryLedger())) as firm:
        wanted = {"action": "roles", "name": "cy", "administer": "Y", "approve": "Y"}
        assert "is about you" in await firm.propose("cy", **wanted)
        await firm.api(INVESTOR, action="roles", name="cy", roles=["administer", "act"])  # cy has the token
        await firm.propose("ann", action="remove", name="cy")
        removal = firm.roster.list_changes(INVESTOR)[-1]
        assert removal.proposal.action == "remove"
        assert 'name="approves"' not in (await firm.users["cy"].get(PATH)).text
        for approves in ("", "Y"):
            answer = await firm.users["cy"].post(f"{PATH}/answer", change=removal.id, approves=approves)
            assert "is about you" in answer.text
        assert "cy" in firm.roster.entries
        await firm.approve("bob")
        assert "cy" not in firm.roster.entries
        assert (await firm.api(INVESTOR))["pending"] == []


@pytest.mark.parametrize("remover", ["bob", "operator sp2"])
async def test_a_removal_ends_the_users_proposals(tmp_path: Path, remover: str):
    async with opened(scene := in_folder(tmp_path, MemoryLedger())) as firm:
        node, clerk = scene.sp2, firm.roster.entries["clerk"].person
        colleague = person("colleague", INVESTOR, "act")

        async def propose(by, account: str) -> None:
            detail = {
                "account": "F2",
                "since": "2030-12-01",
                "place": "JJSDJPJT",
                "own": {"account": account},
            }
            await node.desk.handle_as(by, "propose details", {"details": [detail]})
            about = {"id": f"upload:-:{account}", "trade": "-", "position": 0, "offer": ""}
            action = build_user_action(by, UserActionKind.PROPOSED, **about)
            await node.desk._tools.store.write(partial(queue_proposal, action=action))
            node.desk._tools.queued.set()
            await scene.settled()

        def list_pending() -> tuple[list[str], list[str]]:
            with closing(node.reading()) as connection:
                view = StoreReader(node.settings, node.network, connection)
                ssis = list_pending_changes(connection, INVESTOR)
                uploads = list_upload_proposals(view, INVESTOR, node.today)
                return [one.proposed.details[0].own.account for one in ssis], [one.id[-1] for one in uploads]

        await propose(clerk, "1")
        await propose(colleague, "2")
        assert list_pending() == (["1", "2"], ["1", "2"])
        if remover == "bob":
            await firm.propose("ann", action="remove", name="clerk")
            await firm.approve("bob")
        else:
            await firm.remove_as_operator("clerk")
        await scene.settled()
        assert list_pending() == (["2"], ["2"])
        await propose(clerk, "3")  # a request that was under way
        assert list_pending() == (["2"], ["2"])
        query = "SELECT content ->> 'person' FROM standing_change WHERE content ->> 'said' = 'answered'"
        assert node.rows(query) == [("(node)",)] * 2
        query = "SELECT DISTINCT deed ->> 'person', deed ->> 'messages' FROM deed WHERE id LIKE 'answer:%'"
        assert node.rows(query) == [(remover, "author_removed")]

        await firm.propose("ann", action="add", name="clerk", full_name="Another Clerk", act="Y")
        await firm.approve("bob")
        await propose(firm.roster.entries["clerk"].person, "4")
        assert list_pending() == (["2", "4"], ["2", "4"])


def test_an_invitation_expires():
    invitation = Invitation(change="1", digests=(digest_code("AB-CD"), digest_code("EF-GO")), expires=10)
    assert [invitation.accepts(("efg0", "ab cd"), at) for at in (9, 10)] == [True, False]
