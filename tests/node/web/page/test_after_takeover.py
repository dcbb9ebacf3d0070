"""Work that users began on the active host is finished on the host that takes over."""

import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from approval_scene import PAGE, PEOPLE, opened, proposed
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, founded
from scenes.nodes.scene import in_folder, until
from scenes.nodes.standby_hosts import Host, TwoHosts, enabled, take_over, two_hosts
from scenes.page.page_browser import Page, served_page
from scenes.page.page_forms import asking_of, pressed, previewed, signed_in
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from node.pipeline.replica.assembly import business_date
from node.workflow.uploads import storage
from node.workflow.uploads.saved_layouts import LayoutFolder
from node.workflow.users.roster import Roster

SERVED = {"sp1": (INVESTOR, RIVAL), "sp2": (BROKER,), "sp3": ()}
STAFF_MESSAGES = "SELECT 1 FROM raw WHERE client LIKE 'staff of %'"
MISMATCH_REPORTED = "SELECT 1 FROM delivery WHERE status = 'funds_mismatched' AND delivered IS NOT NULL"


@asynccontextmanager
async def investor_on_two_hosts(root: Path) -> AsyncIterator[TwoHosts]:
    scene = in_folder(root, MemoryLedger(), {"sp1": ["investor"], "sp2": ["broker"]}, SERVED)
    for node in scene.nodes.values():
        node.network = founded(SERVED)
        node.today = business_date(node.network)
    async with two_hosts(root, scene, {"page": PAGE}) as hosts:
        await enabled(hosts)
        yield hosts


@asynccontextmanager
async def page_of(host: Host) -> AsyncIterator[Page]:
    let_in(host.folder, *PEOPLE)
    async with (
        sources_of(host) as (sources, changes),
        served_page(host.folder, sources, changes, asking_of(host.desk)) as page,
    ):
        yield page


def statuses(hosts: TwoHosts) -> list[str]:
    """The results that the broker's member has come to."""
    query = "SELECT status FROM outcome WHERE kind = 'result' ORDER BY position"
    return [status for (status,) in hosts.scene.sp2.rows(query)]


def uploads(host: Host) -> dict[str, int]:
    files = (host.folder / storage.FOLDER / INVESTOR).glob("[!.]*")
    return {path.name: path.stat().st_mtime_ns for path in files}


@pytest.mark.parametrize("is_approved_before", [False, True])
async def test_a_proposal_is_approved_and_sent_once(tmp_path: Path, *, is_approved_before: bool):
    async with investor_on_two_hosts(tmp_path) as hosts:
        await hosts.scene.sp2.arrives("broker", report("B1", order="T1"))
        await hosts.a.arrives("investor", file(block("A1", order="T1", commission="50000")))
        await until(lambda: hosts.a.rows(MISMATCH_REPORTED))  # actions are offered once a result is final

        async def approve(page: Page) -> None:
            colleague, _ = await opened(page, "suzuki", "A1")
            reply = await colleague.post(f"/trades/{name.split(':')[1]}/answer", proposal=name, approves="Y")
            assert reply.to.endswith("answered=done")

        async with page_of(hosts.a) as page:
            name = await proposed(page, "A1")
            if is_approved_before:
                await approve(page)
        await take_over(hosts, hosts.a, hosts.b)
        async with page_of(hosts.b) as page:
            if not is_approved_before:
                _, text = await opened(page, "suzuki", "A1")
                assert (name in text, hosts.b.rows(STAFF_MESSAGES)) == (True, [])
            await approve(page)
        await until(lambda: statuses(hosts)[-1] == "MAGR")
        assert len(hosts.b.rows(STAFF_MESSAGES)) == 1


async def test_an_upload_and_its_confirmed_layout_are_there(tmp_path: Path):
    def in_own_layout(number: int) -> bytes:
        text = file(block(f"A{number}", order=f"T{number}")).decode("cp932")
        return re.sub(r"(?m)^(?=.)", "メモ,", text).encode("cp932")

    async with investor_on_two_hosts(tmp_path) as hosts:
        async with page_of(hosts.a) as page:
            browser = await signed_in(page, "tanaka")
            place = (await browser.drop("/send", "first.csv", in_own_layout(1))).to
            assert 'id="answers"' in (await browser.get(place)).text
            await previewed(browser, place)
        layouts, copies = (LayoutFolder(host.folder, INVESTOR) for host in (hosts.a, hosts.b))
        assert len(layouts.list()) == 1
        await until(lambda: copies.list() == layouts.list() and uploads(hosts.b) == uploads(hosts.a))
        await take_over(hosts, hosts.a, hosts.b)

        async with page_of(hosts.b) as page:
            browser = await signed_in(page, "tanaka")
            second = (await browser.drop("/send", "second.csv", in_own_layout(2))).to
            assert 'id="answers"' not in (await browser.get(second)).text
            await pressed(browser, (await browser.get(place)).text)
        await hosts.scene.sp2.arrives("broker", report("B1", order="T1"))
        await until(lambda: "MAGR" in statuses(hosts))


async def test_a_leaver_stays_removed_although_the_file_remains(tmp_path: Path):
    ann, bob, leaver = (person(name, INVESTOR, "administer") for name in ("ann", "bob", "leaver"))
    async with investor_on_two_hosts(tmp_path) as hosts:
        let_in(hosts.a.folder, ann, bob, leaver)
        await until(lambda: Roster(hosts.a.folder).is_complete)
        _, more = await hosts.a.desk.handle_as(ann, "propose people", {"action": "remove", "name": "leaver"})
        await hosts.a.desk.handle_as(bob, "answer people", {"change": more["change"], "approves": "Y"})
        await take_over(hosts, hosts.a, hosts.b)
        roster = let_in(hosts.b.folder, ann, bob, leaver).roster
        await until(lambda: roster.entries)
        assert set(roster.entries) == {"ann", "bob"}
