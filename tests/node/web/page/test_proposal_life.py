"""Every proposal ends in a way that its author sees, and none undoes a change that its author never saw."""

import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import pytest
from lxml import html
from scenes.ledger.managed_funds import submit_grant
from scenes.nodes.guest_scene import add_guests, let_sponsor, new_guest
from scenes.nodes.ledger_connection import LedgerConnection
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import Scene, in_folder, running, until
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_browser import Browser, Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from node.pipeline.clients.table_answers import TABLE_ANSWERS, AnswerChange, TableAnswer
from node.pipeline.guests.records import list_guest_changes
from node.pipeline.replica.proposal_closer import ProposalCloser
from node.pipeline.ssis.ssi import list_pending_changes, list_ssis
from node.pipeline.tables.base.questions import Option
from node.pipeline.trade_notes.user_action import UserActionKind, queue_proposal
from node.workflow.action_handlers import ssi_changes
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.dispatcher import ActionDispatcher

SSI = {"account": "F2", "market": "JP", "since": "2030-12-02", "place": "JJSDJPJT", "agent": "CUSTJPJT"}
PEOPLE = {
    **{name: person(name, INVESTOR, "act") for name in ("tanaka", "mori")},
    "suzuki": person("suzuki", INVESTOR, "approve"),
    **{name: person(name, INVESTOR, "administer") for name in ("ann", "bob")},
}


@dataclass
class ProposingFirm:
    """The investor's page, with a browser for each user."""

    scene: Scene
    page: Page
    users: dict[str, Browser]

    async def post(self, by: str, path: str, **form: str) -> str:
        """Send a form; return the status in the next address."""
        address = (await self.users[by].post(path, **form)).to
        await self.scene.settled()
        return address.rpartition("=")[2]

    async def propose(self, by: str, safekeeping: str, **fields: str) -> str:
        """Propose an SSI; return the proposal's id."""
        assert await self.post(by, "/settlement", **SSI | fields, safekeeping=safekeeping) == "proposed"
        return self.list_pending()[-1]

    async def approve(self, change: str) -> str:
        """Approve a change of SSIs or funds; return the status."""
        return await self.post("suzuki", "/settlement/answer", change=change, approves="Y")

    async def queue(self, by: str, name: str, trade: str, **fields: str) -> None:
        """Put a proposed action on the ledger."""
        about = {"id": f"propose:{trade}:0:{name}", "trade": trade, "position": 0, "offer": "link"}
        tools = self.scene.sp2.desk._tools
        action = build_user_action(PEOPLE[by], UserActionKind.PROPOSED, **about, **fields)
        await tools.store.write(partial(queue_proposal, action=action))
        tools.queued.set()
        await self.scene.settled()

    def list_pending(self) -> list[str]:
        """List the ids of the pending changes of SSIs and funds."""
        with closing(self.scene.sp2.reading()) as connection:
            return [one.id for one in list_pending_changes(connection, INVESTOR)]

    def list_in_force(self) -> list[tuple[str, str, str]]:
        """List the place, agent and account of each SSI of the fund."""
        with closing(self.scene.sp2.reading()) as connection:
            found = (one for one in list_ssis(connection, INVESTOR) if one.account == "F2")
            return sorted((one.place, one.own.agent, one.own.account) for one in found)

    async def read(self, by: str, path: str, part: str) -> list[str]:
        """Return the texts of a page's parts."""
        await self.page.look()
        tree = html.fromstring((await self.users[by].get(path)).text)
        return [" ".join(one.text_content().split()) for one in tree.xpath(part)]

    async def list_states(self, by: str) -> list[str]:
        """List the first sentence about each of a user's proposals, the latest first."""
        return [
            one.split(". ")[0].rstrip(".") for one in await self.read(by, "/proposals", "//tbody/tr/td[2]")
        ]

    async def list_news(self, by: str) -> list[str]:
        """List the ended proposals on a user's Today."""
        return await self.read(by, "/", "//section[@data-key='ended-proposals']//li")

    async def list_outcomes(self) -> list[str]:
        """List the audit trail's outcomes other than "done", the latest first."""
        return await self.read("ann", "/audit", "//p[@class='outcome']")


@asynccontextmanager
async def open_firm(folder: Path) -> AsyncIterator[ProposingFirm]:
    node = (scene := in_folder(folder, MemoryLedger())).sp2
    let_sponsor(node, INVESTOR)
    node.ledger = LedgerConnection(node.ledger)
    node.desk = ActionDispatcher(node.settings, node.network)
    async with running(scene):
        await submit_grant(scene)
        roster = let_in(node.folder, *PEOPLE.values()).roster
        await until(lambda: roster.is_complete)
        async with (
            sources_of(node) as (sources, changes),
            served_page(node.folder, sources, changes, asking_of(node.desk)) as page,
        ):
            users = {name: page.browser() for name in PEOPLE}
            for name, browser in users.items():
                await browser.sign_in(page.sign_ins, name)
                await browser.get("/settlement")
            yield ProposingFirm(scene, page, users)


@pytest.mark.parametrize("is_closed", [True, False], ids=["ended on the ledger", "not ended yet"])
@pytest.mark.parametrize(
    ("second", "since", "end"),
    [
        ("tanaka", "2030-12-02", "Replaced by a later proposal of Tanaka"),
        ("mori", "2030-12-02", "Lapsed: Suzuki approved another change of the same data"),
        ("tanaka", "2030-11-29", "Lapsed: Suzuki approved another change of the same data"),
    ],
)
async def test_a_typo_never_overwrites_its_fix(tmp_path, monkeypatch, second, since, end, is_closed):
    if not is_closed:  # the approval comes before the node has written the end
        monkeypatch.setattr(ProposalCloser, "end_proposals", lambda *_: None)
    async with open_firm(tmp_path) as firm:
        typo, right = await firm.propose("tanaka", "1243"), await firm.propose(second, "1234", since=since)
        assert [await firm.approve(one) for one in (right, typo)] == ["done", "changed"]
        assert firm.list_in_force() == [("JJSDJPJT", "CUSTJPJT", "1234")]
        if is_closed:
            assert (firm.list_pending(), (await firm.list_states("tanaka"))[-1]) == ([], end)
            assert (await firm.list_states(second))[0] == "Approved by Suzuki"
            assert [one.split()[0] for one in await firm.list_outcomes()] == [end.split()[0]]


async def test_of_two_approvals_while_the_ledger_is_away_only_the_first_counts(tmp_path, monkeypatch):
    async with open_firm(tmp_path) as firm:
        typo, right = await firm.propose("tanaka", "1243"), await firm.propose("mori", "1234")
        with monkeypatch.context() as patch:
            patch.setattr(ssi_changes, "ON_LEDGER_SECONDS", 0.2)
            firm.scene.sp2.ledger.is_cut = True
            for one in (right, typo):
                answer = await firm.users["suzuki"].post("/settlement/answer", change=one, approves="Y")
                assert answer.to.endswith("later")
        firm.scene.sp2.ledger.is_cut = False
        await until(lambda: firm.list_pending() == [])
        assert firm.list_in_force() == [("JJSDJPJT", "CUSTJPJT", "1234")]
        assert (await firm.list_states("tanaka"))[0].startswith("Lapsed")


async def test_other_changes_leave_a_proposal_pending(tmp_path):
    async with open_firm(tmp_path) as firm:
        earlier, own = await firm.propose("mori", "1"), await firm.propose("mori", "2", market="US")
        assert await firm.approve(earlier) == "done"
        later, rejected = await firm.propose("tanaka", "3"), await firm.propose("tanaka", "4", market="US")
        assert await firm.post("suzuki", "/settlement/answer", change=rejected) == "done"
        assert ["F2 US 4 Rejected by Suzuki" in one for one in await firm.list_news("tanaka")] == [True]
        await firm.propose("tanaka", "4", market="US")
        assert await firm.list_news("tanaka") == []
        assert [await firm.approve(one) for one in (own, later)] == ["done", "done"]
        assert [one[2] for one in firm.list_in_force()] == ["2", "3"]


async def test_a_funds_change_is_replaced_only_by_one_of_the_same_fields(tmp_path):
    async with open_firm(tmp_path) as firm:
        for typed in ({"name": "Grwoth"}, {"last_trade_date": "2030-12-02"}, {"name": "Growth"}):
            assert (
                await firm.post("tanaka", "/settings/funds", code="F2", step="confirm", **typed) == "proposed"
            )
        _, naming = firm.list_pending()
        assert await firm.approve(naming) == "done"
        assert [one.split()[0] for one in await firm.list_states("tanaka")] == [
            "Approved",
            "Lapsed:",
            "Replaced",
        ]


async def test_only_its_author_withdraws_a_proposal_of_any_kind(tmp_path):
    async with open_firm(tmp_path) as firm:
        ssi = await firm.propose("tanaka", "1243")
        await firm.queue("tanaka", "a", "-", words="trades.csv")
        await firm.users["ann"].post("/settings/people", action="add", name="cy", full_name="Cy", act="Y")
        [user] = re.findall(
            'name="proposal" value="([^"]+)', (await firm.users["ann"].get("/proposals")).text
        )
        for by, name in (("tanaka", ssi), ("tanaka", "propose:-:0:a"), ("ann", user)):
            statuses = [
                await firm.post(one, "/proposals/withdraw", proposal=name) for one in ("mori", by, by)
            ]
            assert statuses == ["forbidden", "done", "done"]
        assert await firm.list_states("tanaka") == ["Withdrawn by Tanaka"] * 2
        assert await firm.list_outcomes() == ["Withdrawn: nothing changed"] * 3
        assert (await firm.approve(ssi), firm.list_in_force()) == ("changed", [])
        assert not any(one.is_open(0) for one in firm.page.sign_ins.roster.list_changes(INVESTOR))

        assert await firm.approve(approved := await firm.propose("tanaka", "1234")) == "done"
        assert await firm.post("tanaka", "/proposals/withdraw", proposal=approved) == "changed"
        assert firm.list_in_force() == [("JJSDJPJT", "CUSTJPJT", "1234")]


async def test_a_leavers_proposals_lapse_and_colleagues_are_told(tmp_path):
    async with open_firm(tmp_path) as firm:
        await firm.propose("tanaka", "1234")
        await firm.queue("tanaka", "a", "-", words="trades.csv")
        await firm.post("ann", "/settings/people", action="remove", name="tanaka")
        [removal] = firm.page.sign_ins.roster.list_changes(INVESTOR)
        await firm.post("bob", "/settings/people/answer", change=removal.id, approves="Y")
        news = await firm.list_news("mori")
        assert ["Tanaka Lapsed: Bob removed the user" in one for one in news] == [True]
        assert await firm.list_outcomes() == ["Lapsed: its author was removed"] * 2
        [item] = await firm.read("mori", "/", "//table[contains(@class, 'queue')]/tbody/tr")
        assert ("Bob removed" in item, "rejected" in item, "Tanaka" in item) == (True, False, False)


async def test_one_of_two_administrators_cannot_propose_a_change_of_the_other(tmp_path):
    async with open_firm(tmp_path) as firm:
        answer = await firm.users["ann"].post("/settings/people", action="remove", name="bob")
        assert "Nobody could approve this" in answer.text
        assert firm.page.sign_ins.roster.list_changes(INVESTOR) == []


async def test_of_two_answers_to_a_links_question_the_second_lapses(tmp_path):
    async with open_firm(tmp_path) as firm:
        for by, value in (("tanaka", "point"), ("mori", "comma")):
            answer = TableAnswer(topic="decimal_mark", subject="", option=Option(value, f"answer_{value}"))
            change = AnswerChange(layout="a", answers={"decimal_mark": answer})
            await firm.queue(by, by, TABLE_ANSWERS, act=TABLE_ANSWERS, messages=change.model_dump_json())
        for by, status in (("mori", "done"), ("tanaka", "changed")):
            name = f"propose:{TABLE_ANSWERS}:0:{by}"
            assert await firm.post("suzuki", "/questions/answer", proposal=name, approves="Y") == status
        assert await firm.list_states("tanaka") == ["Lapsed: Suzuki approved another change of the same data"]


@pytest.mark.parametrize("is_closed", [True, False], ids=["ended on the ledger", "not ended yet"])
@pytest.mark.parametrize("field", ["ssis", "name"])
async def test_a_guests_typo_never_overwrites_its_fix(tmp_path, monkeypatch, field, is_closed):
    if not is_closed:
        monkeypatch.setattr(ProposalCloser, "end_proposals", lambda *_: None)
    async with open_firm(tmp_path) as firm:
        node = firm.scene.sp2
        await add_guests(firm.scene, node, update := new_guest(INVESTOR))
        for by, text in (("tanaka", "1243"), ("mori", "1234"), ("mori", "12345")):
            ssi = {"since": "2020-01-01", "place": "JJSDJPJT", "own": {"agent": "GCUSJPJT", "account": text}}
            request = {"id": update.guest.id, field: [ssi] if field == "ssis" else f"Hinoki {text}"}
            await node.desk.handle_as(PEOPLE[by], "propose guests", {"guests": [request]})
        with closing(node.reading()) as connection:
            _, typo, replaced, right = (one.id for one in list_guest_changes(connection, INVESTOR))
        approve = partial(firm.post, "suzuki", "/settings/guests/answer", approves="Y")
        assert [await approve(change=one) for one in (replaced, right, typo)] == [
            "changed",
            "done",
            "changed",
        ]
        if is_closed:
            assert await firm.list_states("mori") == [
                "Approved by Suzuki",
                "Replaced by a later proposal of Mori",
            ]
            [news] = await firm.list_news("tanaka")
            assert "Lapsed: Suzuki approved another change" in news


async def test_a_funds_form_keeps_the_values_of_its_ssi_that_are_left_empty(tmp_path):
    async with open_firm(tmp_path) as firm:
        await firm.approve(await firm.propose("tanaka", "1243"))
        typed = {"code": "F2", "ssi_market": "JP", "ssi_since": SSI["since"], "ssi_safekeeping": "1234"}
        assert await firm.post("tanaka", "/settings/funds", **typed, step="confirm") == "proposed"
        assert await firm.approve(*firm.list_pending()) == "done"
        assert firm.list_in_force() == [("JJSDJPJT", "CUSTJPJT", "1234")]


async def test_a_rejection_with_its_reason_and_a_withdrawal_in_a_browser(tmp_path):
    async with open_firm(tmp_path) as firm, chromium() as browser:
        await firm.post("tanaka", "/settings/funds", code="F2", name="Growth", step="confirm")
        [fund] = firm.list_pending()
        await firm.propose("tanaka", "1243")
        async with signed_in(browser, firm.page, "suzuki", locale="en") as tab:
            await tab.goto(tab.url.rstrip("/") + "/settlement")
            await tab.screenshot(path=tmp_path / "ssis.png")
            await tab.goto(tab.url.replace("/settlement", f"/settings/funds/change?id={fund}"))
            await tab.get_by_label("Reason").fill("<b>Wrong</b> name")
            await tab.screenshot(path=tmp_path / "fund.png")
            await tab.keyboard.press("Enter")  # it must not press Approve
            await tab.get_by_role("button", name="Reject").click()
            await tab.wait_for_url("**/settings/funds?told=done")
        await firm.scene.settled()
        await firm.page.look()
        async with signed_in(browser, firm.page, "tanaka", locale="en") as tab:
            news = await tab.locator("[data-key=ended-proposals] li").inner_text()
            assert "F2 Rejected by Suzuki. Reason: <b>Wrong</b> name" in " ".join(news.split())
            await tab.screenshot(path=tmp_path / "today.png")
            await tab.get_by_role("link", name="Your proposals").click()
            await tab.get_by_role("button", name="Withdraw").wait_for()
            await tab.screenshot(path=tmp_path / "proposals.png")
            assert await barriers(tab) == []
            await tab.get_by_role("button", name="Withdraw").click()
            await tab.get_by_text("Withdrawn by Tanaka.").wait_for()
        assert (firm.list_pending(), firm.list_in_force()) == ([], [])
