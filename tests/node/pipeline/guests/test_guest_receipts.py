"""A guest is mailed one receipt for each confirmation, with figures only if its sponsor has chosen that."""

import re
from contextlib import asynccontextmanager
from dataclasses import replace
from email import message_from_bytes, policy

from guest_desk import ADDRESS, GuestDesk, guest_desk
from scenes.messages import messages
from scenes.messages.native_messages import affirmed
from scenes.nodes.guest_scene import BIC, add_guests
from scenes.nodes.scene import until
from scenes.page.page_browser import served_page
from scenes.peers.mail_server import mail_server

from node.consortium.setup.monitoring_settings import AlarmSettings, MailSettings
from node.consortium.setup.page_settings import PageSettings
from node.operations.monitoring.guest_mail_alarm import check_guest_mail
from node.pipeline.guests.updates import GuestUpdate
from node.web.page.notices.guest_mail import GuestMail
from node.workflow.users.roster import RECEIPTS_FILE, SIGN_INS


@asynccontextmanager
async def mailing(folder, refusals=None):
    """Yield a desk, and a function that returns the receipts of one round; by default after a restart."""
    async with guest_desk(folder) as desk:
        with mail_server(letters := [], refusals=refusals) as port:
            server = MailSettings(
                host="127.0.0.1", port=port, security="none", sender="a@b", recipients=("c@d",)
            )
            (password := folder / "password").write_text("secret")
            password.chmod(0o600)
            server = server.model_copy(update={"user": "sp1", "password_file": password})
            page = PageSettings(port=1, guest_mail_from="trades@sp1.example")
            desk.sources.settings = desk.sources.settings.model_copy(
                update={"alarms": AlarmSettings(mail=server), "page": page}
            )

            async def send(mail: GuestMail | None = None):
                letters.clear()
                await (mail or GuestMail(desk.sources, desk.page.sign_ins)).send_receipts()
                return [message_from_bytes(one, policy=policy.default) for one in letters]

            yield desk, send


async def agree(desk: GuestDesk, *names: str) -> None:
    for name in names:
        await desk.host.send(broker=messages.report(name, investor=BIC), fix=affirmed(name))


async def change(desk: GuestDesk, **fields) -> None:
    host = desk.host
    before, host.guest = host.guest, replace(host.guest, **fields)
    await add_guests(host.scene, host.node, GuestUpdate(guest=host.guest, before=before))
    await until(lambda: desk.page.sign_ins.roster.guests.get(before.id) != before)


def list_lines(letter) -> list[tuple[str, str, str]]:
    return re.findall(r"(?m)^(C\S+): ([a-z].*?) \| (\w+)", letter.get_body().get_content())


async def test_receipts_are_batched_and_survive_a_restart_or_a_lost_record(tmp_path):
    async with mailing(tmp_path) as (desk, send):
        mail = GuestMail(desk.sources, desk.page.sign_ins)
        await desk.host.send(broker=messages.report("OPEN", investor=BIC))
        assert await send(mail) == []
        await agree(desk, "A1", "A2")
        [first] = await send(mail)
        assert [one[1:] for one in list_lines(first)] == [("new", "A1"), ("new", "A2")]
        assert not re.search("56,?972|G-700|JP3633|Toyota", first.get_content())
        async with served_page(desk.host.node.folder, desk.sources, mail=mail) as page:
            link, known, forwarded = (
                re.findall(r"/guest\?\S+", first.get_content())[0],
                page.browser(),
                page.browser(),
            )
            await known.sign_in(page.sign_ins, f"{ADDRESS} at {desk.host.guest.id}")
            await forwarded.get("/guest")
            assert (await forwarded.post(link)).status == 403
            await known.get(link)
            assert (await known.post(link)).to == "/confirmations?day=2026-11-20&to=2026-11-20"
        await desk.press(desk.sponsor, "A1", "Ask to cancel")
        await desk.press(desk.guest, "A1", "Consent to cancel")
        assert await send(mail) == []
        [second] = await send()
        assert [one[1:] for one in list_lines(second)] == [(f"cancels {list_lines(first)[0][0]}", "A1")]
        assert await send() == []
        (desk.host.node.folder / SIGN_INS / RECEIPTS_FILE).unlink()
        [again] = await send()
        assert sorted(list_lines(again)) == sorted(list_lines(first) + list_lines(second))


async def test_a_refused_login_raises_the_alarm_and_loses_no_receipt(tmp_path):
    refusals = {b"AUTH": b"550 5.7.30 no basic authentication"}
    async with mailing(tmp_path, refusals) as (desk, send):
        await agree(desk, "A1")
        assert await send() == []
        [alarm] = check_guest_mail(desk.page.sign_ins.data_folder).values()
        assert "550 5.7.30 no basic authentication. It refuses the login" in alarm
        refusals.clear()
        [receipt] = await send()
        assert [one[1:] for one in list_lines(receipt)] == [("new", "A1")]
        assert await send() == []


async def test_a_deferred_attachment_is_retried_and_a_removed_address_gets_nothing(tmp_path):
    async with mailing(tmp_path) as (desk, send):
        await change(desk, addresses=("late@hinoki.example", ADDRESS), receipt_figures=True)
        await agree(desk, "A1")
        mail = GuestMail(desk.sources, desk.page.sign_ins)
        [first], [second] = await send(mail), await send(mail)
        assert (first["To"], second["To"]) == (ADDRESS, "late@hinoki.example")
        [file] = second.iter_attachments()
        assert re.search("F1.*56972601.*G-700", file.get_content())
        await agree(desk, "A2")
        assert await send(mail) == []
        await change(desk, addresses=(ADDRESS,), receipt_figures=None)
        [last] = await send()
        assert (last["To"], last.is_multipart()) == (ADDRESS, False)
