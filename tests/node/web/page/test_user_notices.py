"""People and firms hear of what needs them, through a real mail server and a real webhook."""

import email
import email.policy
import json
import re
import shutil
from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.page.page_users import let_in
from scenes.page.served_firms import DESK, PEOPLE, SONY, Provider, provider
from scenes.peers.mail_server import mail_server

from adapters.links.http.call import http_error
from node.consortium.setup.monitoring_settings import AlarmSettings, MailSettings
from node.consortium.setup.page_settings import PageSettings
from node.operations.monitoring.notice_alarm import check_user_notices
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem, WorkQueue
from node.web.page.notices import notice_sender
from node.web.page.notices.notice_digest import NoticeDigest, NoticeTask, write_post
from node.web.page.notices.notice_sender import NoticeSender
from node.web.page.queue.queue_table import load_firm_queue
from node.web.page.shell.renderer import get_translator

AFTERNOON = datetime(2026, 11, 20, 6, 36, tzinfo=UTC)  # the trades are due at 23:59:59 in Tokyo, 14:59:59 UTC
PATH, DOWN = "/settings/notices", {b"greeting": b"421 down"}


@dataclass
class Outside:
    """The provider, the clock of its page, and what its mail server and a chat have received."""

    sp: Provider
    letters: list[bytes]
    refusals: dict[bytes, bytes]
    chat: str
    posts: list[dict]
    now: datetime = AFTERNOON
    sender: NoticeSender = field(init=False)

    def restart(self) -> None:
        """Begin as a new process of the page does."""
        self.sender = NoticeSender(self.sp.sources, self.sp.roster)

    async def wait(self, minutes: int, step: int = 1) -> dict[str, list[email.message.EmailMessage]]:
        """Let time pass, and return the new mail by the first part of its address."""
        for _ in range(0, minutes, step):
            await self.sender.notify()
            self.now += timedelta(minutes=step)
        found = dict[str, list]()
        while self.letters:
            letter = email.message_from_bytes(self.letters.pop(0), policy=email.policy.default)
            found.setdefault(letter["To"].partition("@")[0], []).append(letter)
        return found

    async def count(self, minutes: int, step: int = 1) -> dict[str, int]:
        """Let time pass, and count each person's new mail."""
        return {name: len(some) for name, some in (await self.wait(minutes, step)).items()}

    async def subscribe(self, *names: str, deputy: str = "") -> None:
        """Have users save their address on the page."""
        for name in names:
            path, browser = "/desk/notices" if name in DESK else PATH, await self.sp.user(name)
            assert (
                await browser.post(path, address=f"{name}@firm.example", deputy=deputy)
            ).to == f"{path}?done=1"


@pytest.fixture
async def outside(tmp_path) -> AsyncIterator[Outside]:
    letters, refusals, posts = [], {}, []

    async def receive(request: web.Request) -> web.Response:
        posts.append(await request.json())
        return web.Response(text="ok")

    (application := web.Application()).router.add_post("/hooks/{name}", receive)
    with mail_server(letters, refusals=refusals) as port:
        async with TestServer(application, host="127.0.0.1") as chat, provider(tmp_path) as sp:
            found = Outside(sp, letters, refusals, str(chat.make_url("/hooks")), posts)
            addresses = {"sender": "yakujo@sp1.example", "recipients": ("operations@sp1.example",)}
            mail = MailSettings(host="127.0.0.1", port=port, security="none", **addresses)
            page = PageSettings(port=sp.page.port, webhooks=(found.chat,))
            sp.sources.settings = sp.node.settings.model_copy(
                update={"page": page, "alarms": AlarmSettings(mail=mail)}
            )
            sp.sources.now = lambda: found.now
            found.restart()
            yield found


async def test_500_breaks_in_a_burst_give_each_person_one_mail(outside: Outside):
    sp = outside.sp
    await sp.grant(INVESTOR, RIVAL)
    await outside.subscribe("kato", "tanaka.i", "tanaka.b", "ann.i", "lee")
    for part in range(5):
        await sp.trade(RIVAL if part == 0 else INVESTOR, *(f"T{part}X{number}" for number in range(100)))
        assert await outside.count(1) == {}
    mail = await outside.wait(60, step=10)
    assert {name: [one["Subject"] for one in some] for name, some in mail.items()} == {
        "kato": ["Yakujo: items that need you: 500"],
        "tanaka.i": ["Yakujo: items that need you: 400"],
        "tanaka.b": ["Yakujo: items that need you: 500"],
    }
    assert mail["kato"][0].get_content().splitlines()[:-2] == [
        "Open items: 500. New: 500. Due soon or overdue: 0.",
        "",
        *("Investor", "  Charges and amounts: 400, first due 20 Nov 2026 23:59", ""),
        *("Rival", "  Charges and amounts: 100, first due 20 Nov 2026 23:59", ""),
        "Times are in Tokyo.",
        f"http://127.0.0.1:{sp.page.port}/",
    ]


async def test_an_outage_a_restart_and_a_takeover_lose_nothing_and_flood_nobody(outside: Outside):
    sp = outside.sp
    await outside.subscribe("tanaka.i")
    outside.refusals.update(DOWN)
    await sp.trade(INVESTOR, "T1")
    assert await outside.count(30) == {}
    await sp.trade(INVESTOR, "T2")
    outside.restart()
    await outside.wait(1)
    assert check_user_notices(sp.node.folder), "a restart has delivered nothing"
    assert await outside.count(29) == {}
    assert "421 down" in str(check_user_notices(sp.node.folder)["user notice/failed"])
    assert "could not be delivered" in (await (await sp.user("tanaka.i")).get(PATH)).text

    outside.refusals.clear()
    [letter] = (await outside.wait(20))["tanaka.i"]
    assert ("New: 2." in letter.get_content(), check_user_notices(sp.node.folder)) == (True, {})
    outside.restart()
    assert await outside.count(20) == {}
    shutil.rmtree(sp.node.folder / "sign-ins" / "notified")  # a standby has no copy
    outside.restart()
    assert await outside.count(20) == {"tanaka.i": 1}


async def test_an_open_item_comes_again_before_its_deadline_and_then_also_to_the_deputy(outside: Outside):
    sp = outside.sp
    await sp.grant(INVESTOR, RIVAL)
    await sp.grant(INVESTOR, roles="look", users="lee")
    await outside.subscribe("lee", "ann.i")
    await outside.subscribe("kato", deputy="lee")
    await sp.trade(INVESTOR, "T1", "T2")
    await sp.trade(RIVAL, "R1")
    assert await outside.count(5) == {"kato": 1}
    await sp.press("kato", (await sp.buttons("kato", INVESTOR, "T2-M"))["Accept these figures"])
    outside.now = AFTERNOON.replace(hour=13, minute=50)
    assert await outside.count(9) == {}
    mail = await outside.wait(120, step=2)
    assert {name: [one["Subject"] for one in some] for name, some in mail.items()} == {
        "kato": ["Yakujo: due soon or overdue: 2 of 2"],
        "lee": ["Yakujo: due soon or overdue: 1 of 1"],
    }
    text = mail["lee"][0].get_content()
    assert ("reminders of Mei Kato" in text, "Rival" in text) == (True, False), (
        "Rival has granted lee nothing"
    )


async def test_an_approval_and_an_assignment_reach_the_person_who_must_act(outside: Outside):
    sp = outside.sp
    await sp.grant(INVESTOR, users="kato lee")
    await outside.subscribe("kato", "lee", "tanaka.i")
    await sp.trade(INVESTOR, "T1")
    assert await outside.count(10) == {"kato": 1, "lee": 1, "tanaka.i": 1}
    kato = await sp.user("kato")
    [item] = re.findall(r'name="trade" value="([^"]+)"', (await kato.get("/desk")).text)
    await kato.post("/desk/assign", trade=item, assignee="lee", confirmed="Y")
    await sp.settled()
    assert await outside.count(10) == {"lee": 1}
    sp.require_approval(INVESTOR)
    await sp.press("lee", (await sp.buttons("lee", INVESTOR, "T1-M"))["Accept these figures"])
    mail = await outside.wait(10)
    assert Counter(mail.keys()) == {"kato": 1, "tanaka.i": 1}
    assert "Approvals: 1" in mail["kato"][0].get_content()


async def test_nobody_hears_of_a_firm_without_its_grant(outside: Outside):
    sp = outside.sp
    await sp.grant(INVESTOR, RIVAL, users="kato lee")
    await outside.subscribe("kato", "lee", "tanaka.i")
    outside.refusals.update(DOWN)
    await sp.trade(INVESTOR, "T1")
    await sp.trade(RIVAL, "R1", **SONY)
    await outside.wait(5)
    await sp.revoke(RIVAL)
    reused = (
        one.model_copy(update={"full_name": "Another"}) for one in PEOPLE if one.name in ("lee", "tanaka.i")
    )
    let_in(sp.node.folder, *PEOPLE, *reused)
    outside.refusals.clear()
    mail = await outside.wait(5)
    assert list(mail) == ["kato"]
    assert re.findall("Investor|Rival|Broker", mail["kato"][0].get_content()) == ["Investor"]


async def test_a_firms_webhook_needs_an_administrator_and_the_operators_consent(outside: Outside):
    sp, url = outside.sp, f"{outside.chat}/secret-room"
    ann, tanaka = await sp.user("ann.b"), await sp.user("tanaka.b")
    assert (await tanaka.post(f"{PATH}/webhook", url=url)).status == 403
    assert "has not allowed" in (await ann.post(f"{PATH}/webhook", url=f"{outside.chat}/../admin")).text
    assert (await ann.post(f"{PATH}/webhook", url=url)).status == 303
    assert "secret-room" not in (await tanaka.get(PATH)).text
    await sp.trade(INVESTOR, "T1", "T2")
    await outside.wait(20)
    [post] = outside.posts
    deadline = "2026-11-20T14:59:59+00:00"
    assert (post["lei"], post["firm"], post["new"]) == (BROKER, "Broker", 2)
    assert post["causes"] == [{"cause": "charges", "count": 2, "deadline": deadline}]
    assert post["text"].startswith("Yakujo, Broker: Open items: 2. New: 2.")
    assert not re.search("Investor|Toyota|7203|JP36|T1-|50,?000|56,?910", json.dumps(post))

    sp.sources.settings = sp.sources.settings.model_copy(update={"page": PageSettings(port=sp.page.port)})
    outside.restart()
    await sp.trade(INVESTOR, "T3")
    await outside.wait(5)
    assert len(outside.posts) == 1
    assert "no longer allows" in str(check_user_notices(sp.node.folder))


async def test_users_text_stays_out_of_the_headers(outside: Outside):
    sp, name = outside.sp, "Kato\r\nBcc: x@elsewhere.example <!channel>"
    tanaka = await sp.user("tanaka.i")
    for form in (
        {"address": "a@b.example\r\nBcc: x@elsewhere.example"},
        {"address": "a@b.example, c@d.example"},
    ):
        assert "Enter one email address" in (await tanaka.post(PATH, **form)).text
    await outside.subscribe("ann.i", "ann.r")
    assert "Choose another deputy" in (await tanaka.post(PATH, address="a@b.example", deputy="ann.r")).text
    renamed = (
        one.model_copy(update={"full_name": name}) if one.name == "tanaka.i" else one for one in PEOPLE
    )
    let_in(sp.node.folder, *renamed)
    await outside.subscribe("tanaka.i", deputy="ann.i")
    await sp.trade(INVESTOR, "T1", day="19")
    [letter] = (await outside.wait(5))["ann.i"]
    assert not any("elsewhere" in value for value in letter.values())
    assert "reminders of Kato Bcc: x@elsewhere.example <!channel>, whose" in letter.get_content()

    assert (await tanaka.post(PATH, end="Y")).status == 303
    await sp.trade(INVESTOR, "T2", day="19")
    assert await outside.count(20) == {}


def test_a_firms_name_is_no_markup_in_a_chat():
    item = QueueItem.model_construct(firm=BROKER, key="1", cause=QueueCause.PRICE, deadline=AFTERNOON)
    name, digest = "<!channel> @all *A&B* [x](http://y)", NoticeDigest()
    digest.add(WorkQueue.model_construct(institution=name), [NoticeTask(item, "topic", "")])
    post = json.loads(write_post(digest, (), get_translator("en"), ZoneInfo("Asia/Tokyo"), "http://page/"))
    assert (post["text"].partition(":")[0], post["firm"]) == ("Yakujo, channel all A B x http y", name)


async def test_one_unreadable_queue_keeps_no_other_firms_notice_back(outside: Outside, monkeypatch):
    async def load(sources, firm, language):
        if firm == RIVAL:
            raise http_error(503, "try again")
        return await load_firm_queue(sources, firm, language)

    await outside.sp.grant(INVESTOR, RIVAL)
    await outside.subscribe("kato")
    await outside.sp.trade(INVESTOR, "T1")
    monkeypatch.setattr(notice_sender, "load_firm_queue", load)
    assert await outside.count(5) == {"kato": 1}
    assert f"queue of {RIVAL} cannot be read" in str(check_user_notices(outside.sp.node.folder))
