"""People are notified once of each alarm, and once of its end, by webhook and by mail."""

import asyncio
import json
import os
import socket
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from email import message_from_bytes, policy
from ipaddress import ip_address
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from aiohttp import web
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from scenes.nodes.running_node import free_ports, yakujo
from scenes.nodes.scene import until
from scenes.peers.mail_server import mail_server

from node.consortium.setup.monitoring_settings import AlarmSettings, MailSettings, WebhookSettings
from node.operations.monitoring import notifier
from node.operations.monitoring.notices import NoticeQueue, build_notice, mark_delivered, queue_notices
from node.operations.monitoring.notifier import AlarmNotifier
from node.operations.monitoring.receivers import (
    NoticeDeliveryError,
    build_mail,
    build_recipient_senders,
    build_senders,
    send_mail,
)
from node.reporting.inspection.failed_notices import find_failed_notices
from node.reporting.inspection.status import StatusAlarm

AT = datetime(2026, 11, 20, 6, 0, tzinfo=UTC)
AWAY = StatusAlarm(about="member silent/sp3", text="sp3 has not signed", raised=AT)
DISK = StatusAlarm(about="disk", text="make room", raised=AT)


class WebhookReceiver:
    """A web server that records its requests, and answers with `status`."""

    def __init__(self) -> None:
        self.status = 200
        self.calls = 0
        self.notices: list[dict[str, Any]] = []
        self.tokens: set[str] = set()

    async def take(self, request: web.Request) -> web.Response:
        """A notice."""
        self.calls += 1
        self.tokens.add(request.headers.get("Authorization", ""))
        if self.status == 200:
            self.notices.append(await request.json())
        return web.Response(status=self.status, text="understood\n", headers={"Location": "/elsewhere"})

    @property
    def told(self) -> list[tuple[str, str]]:
        """List the received notices, in order."""
        return [(notice["state"], notice["about"]) for notice in self.notices]


@asynccontextmanager
async def web_server(port: int) -> AsyncIterator[WebhookReceiver]:
    heard, application = WebhookReceiver(), web.Application()
    application.router.add_post("/alarms", heard.take)
    runner = web.AppRunner(application)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", port).start()
    try:
        yield heard
    finally:
        await runner.cleanup()


def mail(port: int, *recipients: str) -> MailSettings:
    return MailSettings(
        host="127.0.0.1", port=port, security="none", sender="yakujo@sp1.example", recipients=recipients
    )


def waiting_by_mail(folder: Path) -> int:
    """A node that ends before it has noted an answer sends the notice again."""
    book = NoticeQueue.model_validate_json((folder / "notices.json").read_bytes())
    return len(book.waiting["mail"])


async def test_each_alarm_and_its_end_are_notified_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Also where the receiver was away meanwhile, and the node was started again."""
    alarms, letters, port = [AWAY], [], free_ports(1)
    monkeypatch.setattr(notifier, "list_current_alarms", lambda _: tuple(alarms))

    async def status() -> SimpleNamespace:
        return SimpleNamespace(pid=os.getpid())

    @asynccontextmanager
    async def node() -> AsyncIterator[None]:
        sampler: Any = SimpleNamespace(now=status)
        receivers = build_senders(settings, "Asia/Tokyo")
        made = AlarmNotifier("sp1", tmp_path / "notices.json", receivers, sampler, look=0.01, pause=0.01)
        task = asyncio.create_task(made.run())
        try:
            yield
        finally:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)

    with mail_server(letters) as mail_port:
        webhook = WebhookSettings(url=f"http://127.0.0.1:{port}/alarms")
        settings = AlarmSettings(webhook=webhook, mail=mail(mail_port, "desk@sp1.example"))
        with socket.socket() as held:  # the address is ours, and nobody listens there yet
            held.bind(("127.0.0.1", port))
            async with node():
                await until(lambda: len(letters) == 1)
                alarms.append(DISK)
                await until(lambda: len(letters) == 2 and waiting_by_mail(tmp_path) == 0)
        async with web_server(port) as heard, node():
            await until(lambda: len(heard.told) == 2)
            alarms.remove(AWAY)
            await until(lambda: len(heard.told) == 3 and len(letters) == 3)
            heard.status = 500
            alarms.clear()
            await until(lambda: heard.calls > 5)
            heard.status = 200
            await until(lambda: len(heard.told) == 4 and len(letters) == 4)
            await asyncio.sleep(0.1)
    told = [("raised", AWAY.about), ("raised", "disk"), ("over", AWAY.about), ("over", "disk")]
    assert heard.told == told
    assert heard.notices[0]["text"] == "Yakujo sp1: alarm: sp3 has not signed"
    read = [message_from_bytes(raw, policy=policy.default) for raw in letters]
    assert [letter["Subject"] for letter in read] == [
        "Yakujo sp1: alarm: member silent",
        "Yakujo sp1: alarm: disk",
        "Yakujo sp1: over: member silent",
        "Yakujo sp1: over: disk",
    ]
    assert "sp3 has not signed\r\n\r\nSince: 2026-11-20 15:00:00 Asia/Tokyo" in read[0].get_content()


def test_a_recipient_added_later_gets_the_active_alarms():
    """No recipient gets the end of an alarm whose start it did not get."""
    book = queue_notices(NoticeQueue(), [AWAY, DISK], ["mail"], "sp1", AT)
    book = mark_delivered(book, "mail", book.waiting["mail"][0])
    book = queue_notices(book, [DISK], ["mail", "webhook"], "sp1", AT)
    assert [(one.state, one.kind) for one in book.waiting["webhook"]] == [("raised", "disk")]
    assert [(one.state, one.kind) for one in book.waiting["mail"]] == [
        ("raised", "disk"),
        ("over", "member silent"),
    ]
    assert queue_notices(book, [DISK], ["mail", "webhook"], "sp1", AT) == book


async def test_a_test_notice_shows_what_was_answered(tmp_path: Path):
    """A secret goes to its receiver alone, and a redirection is not followed."""
    port, letters = free_ports(1), []
    (tmp_path / "token").write_text("a-secret\n")
    (tmp_path / "token").chmod(0o600)
    ledger = 'kind = "external"\nservers = ["-"]\nuser = "-"\npassword_file = "-"'
    with mail_server(letters) as mail_port:
        (tmp_path / "node.toml").write_text(f"""
            sp = "sp1"
            [ledger]
            {ledger}
            [alarms.webhook]
            url = "http://127.0.0.1:{port}/alarms"
            token_file = "token"
            [alarms.mail]
            host = "127.0.0.1"
            port = {mail_port}
            security = "none"
            sender = "yakujo@sp1.example"
            recipients = ["desk@sp1.example", "nobody@sp1.example"]
            """)
        async with web_server(port) as heard:
            done = await asyncio.to_thread(yakujo, "node", "test-alarm", tmp_path)
            assert (done.returncode, done.stderr) == (0, "")
            assert "webhook: taken: 200 OK understood\n" in done.stdout
            assert (
                "accepted the message for 1 recipient, but not for nobody@sp1.example: 550 no such user"
                in done.stdout
            )
            assert heard.tokens == {"Bearer a-secret"}
            assert "a-secret" not in done.stdout + json.dumps(heard.notices)
            heard.status = 302
            done = await asyncio.to_thread(yakujo, "node", "test-alarm", tmp_path, "--json")
            assert done.returncode == 1
            [webhook, _] = json.loads(done.stdout)
            assert webhook["answer"] == "the webhook answered: 302 Found understood"
    (tmp_path / "node.toml").write_text(f'sp = "sp1"\n[ledger]\n{ledger}')
    done = await asyncio.to_thread(yakujo, "node", "test-alarm", tmp_path)
    assert done.returncode == 2
    assert "has no alarm recipients" in done.stderr


@pytest.mark.parametrize(
    ("names", "count"), [("late", 1), ("nobody", 0), ("late nobody", 1), ("desk late nobody", 2)]
)
async def test_mail_is_retried_after_451_and_reported_after_550(tmp_path: Path, monkeypatch, names, count):
    monkeypatch.setattr(notifier, "list_current_alarms", lambda _: (DISK,))
    letters, path = [], tmp_path / "notices.json"
    sampler: Any = SimpleNamespace(now=lambda: asyncio.sleep(0, SimpleNamespace(pid=os.getpid())))
    with mail_server(letters) as port:
        settings = AlarmSettings(mail=mail(port, *(f"{one}@sp1.example" for one in names.split())))
        senders, single = build_senders(settings, "UTC"), build_recipient_senders(settings, "UTC")
        made = AlarmNotifier("sp1", path, senders, sampler, recipients=single, look=0.01, pause=0.01)
        task = asyncio.create_task(made.run())
        await until(lambda: path.exists() and not any(json.loads(path.read_bytes())["waiting"].values()))
        task.cancel()
    assert len(letters) == count
    assert ["550 no such user" in one for one in find_failed_notices(tmp_path)] == [True] * (
        "nobody" in names
    )


@pytest.mark.parametrize(
    ("step", "reply", "is_final"),
    [
        (b"greeting", b"554 5.7.1 this host is not allowed", False),
        (b"STAR", b"554 5.7.3 no TLS", False),
        (b"AUTH", b"550 5.7.30 no basic authentication", False),
        (b"AUTH", b"504 5.7.4 unknown mechanism", False),
        (b"MAIL", b"553 5.7.1 not your address", False),
        (b"RCPT", b"530 5.7.0 log in first", False),
        (b"RCPT", b"550 5.1.1 no such user", True),
        (b"DATA", b"451 4.3.0 later", False),
        (b"DATA", b"554 5.6.0 content refused", True),
    ],
)
async def test_only_a_reply_to_recipient_or_content_is_final(tmp_path: Path, step, reply, is_final):
    password = tmp_path / "password"
    password.write_text("secret")
    password.chmod(0o600)
    with mail_server(
        [], refusals={b"EHLO": b"250-fine\r\n250-STARTTLS\r\n250 AUTH PLAIN", step: reply}
    ) as port:
        login = {
            "user": "sp1",
            "password_file": password,
            "security": "starttls" if step == b"STAR" else "none",
        }
        server = mail(port, "desk@sp1.example").model_copy(update=login)
        with pytest.raises(NoticeDeliveryError, match=reply.decode()) as caught:
            await send_mail(server, build_mail(server, "1", AT, "Subject", "text"))
    assert caught.value.is_permanent == is_final


async def test_mail_over_tls(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """The password goes only to a server whose certificate is known."""
    letters, password, files = [], tmp_path / "password", self_signed(tmp_path)
    password.write_text("secret\n")
    password.chmod(0o600)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(*files)
    with mail_server(letters, context) as port:
        secured = mail(port, "desk@sp1.example").model_copy(
            update={"security": "tls", "user": "sp1", "password_file": password}
        )
        send = build_senders(AlarmSettings(mail=secured), "Asia/Tokyo")["mail"]
        notice = build_notice("sp1", "test", "test", "nothing is wrong", AT)
        with pytest.raises(NoticeDeliveryError, match=r"(?i)certificate"):
            await send(notice)
        monkeypatch.setenv("SSL_CERT_FILE", str(files[0]))
        assert await send(notice) == "the mail server accepted the message for 1 recipient"
        password.write_text("other")
        with pytest.raises(NoticeDeliveryError, match="the mail server answered: 535 wrong password"):
            await send(notice)
    assert len(letters) == 1
    with mail_server(letters) as port:
        send = build_senders(AlarmSettings(mail=secured.model_copy(update={"port": port})), "Asia/Tokyo")[
            "mail"
        ]
        with pytest.raises(NoticeDeliveryError, match=f"port {port} needs a security setting"):
            await send(notice)


def self_signed(folder: Path) -> tuple[Path, Path]:
    """A certificate for this machine, and its key."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "mail")])
    day = timedelta(days=1)
    made = x509.CertificateBuilder(name, name, key.public_key(), 1, now - day, now + day).add_extension(
        x509.SubjectAlternativeName([x509.IPAddress(ip_address("127.0.0.1"))]), critical=False
    )
    certificate, private = folder / "mail.pem", folder / "mail.key"
    certificate.write_bytes(made.sign(key, SHA256()).public_bytes(Encoding.PEM))
    private.write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    return certificate, private


def test_an_invalid_address_is_rejected_with_an_example():
    """Not with a pattern."""
    with pytest.raises(ValueError, match=r"such as https://chat\.example"):
        WebhookSettings(url="chat.example/hooks")
    with pytest.raises(ValueError, match=r"only an email address, such as operations@sp1\.example"):
        mail(25, "Desk <desk@sp1.example>")


def test_secrets_go_only_where_nobody_listens():
    """Over TLS, or on this machine."""
    with pytest.raises(ValueError, match="use an address with https"):
        WebhookSettings(url="http://alarms.example/x", token_file=Path("token"))
    with pytest.raises(ValueError, match='use "starttls" or "tls"'):
        MailSettings(
            host="mail.example",
            security="none",
            user="sp1",
            password_file=Path("password"),
            sender="yakujo@sp1.example",
            recipients=("desk@sp1.example",),
        )
