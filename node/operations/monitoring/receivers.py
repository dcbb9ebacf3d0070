"""Send alarm notices to the webhook and mail server configured in node.toml.

Each sender returns the receiver's response, and raises NoticeDeliveryError if the notice was not accepted.
"""

import asyncio
import smtplib
import ssl
from collections.abc import Awaitable, Callable
from contextlib import closing, suppress
from datetime import datetime
from email.message import EmailMessage
from email.utils import format_datetime
from functools import partial
from zoneinfo import ZoneInfo

import aiohttp

from adapters.errors import YakujoError
from adapters.secret_files import SecretFileError, read_secret_text
from node.consortium.setup.monitoring_settings import AlarmSettings, MailSettings, WebhookSettings
from node.operations.monitoring.notices import WORDS, AlarmNotice

ANSWER_SECONDS = 15.0
ANSWER_CHARACTERS_MAX = 200

_ENCRYPTION = (ssl.SSLError, smtplib.SMTPNotSupportedError, smtplib.SMTPServerDisconnected)
"""Errors which suggest that the mail server expects another kind of encryption."""

_PERMANENT_MIN = 500  # RFC 5321, 4.2.1
_NOT_SIGNED_IN = (530, 534, 535, 538)
"""Replies about the node's login (RFC 4954), which some servers give only when they see a recipient."""
_STEPS: dict[type[Exception], str] = {
    smtplib.SMTPAuthenticationError: "the login",
    smtplib.SMTPSenderRefused: "the sender",
}

Send = Callable[[AlarmNotice], Awaitable[str]]


class NoticeDeliveryError(YakujoError):
    """Raised when a receiver does not accept an alarm notice. The text says why, without secrets.

    code: a mail server's reply to RCPT or DATA, the only steps that judge this mail. A failure of greeting,
    encryption, login or sender concerns every mail, so the mail waits for a repair, whatever the reply.
    """

    def __init__(self, text: str, code: int = 0) -> None:
        super().__init__(text)
        self.is_permanent = code >= _PERMANENT_MIN and code not in _NOT_SIGNED_IN


class RecipientsRefusedError(NoticeDeliveryError):
    """The mail server has treated a mail's recipients differently. refused: the errors, by address."""

    def __init__(self, text: str, replies: dict[str, tuple[int, bytes]], accepted: int) -> None:
        super().__init__(text)
        self.accepted = accepted
        self.refused = {address: _build_reply_error(*reply) for address, reply in replies.items()}


def build_senders(alarms: AlarmSettings, time_zone: str) -> dict[str, Send]:
    """Return a send function for each configured receiver, by section name. time_zone: for mail."""
    found: dict[str, Send] = {}
    if alarms.webhook is not None:
        found["webhook"] = partial(_post, alarms.webhook)
    if alarms.mail is not None:
        found["mail"] = partial(_mail, alarms.mail, ZoneInfo(time_zone))
    return found


def build_recipient_senders(alarms: AlarmSettings, time_zone: str) -> dict[str, Send]:
    """Return a send function for each single mail recipient, by address."""
    if (mail := alarms.mail) is None:
        return {}
    return {
        one: partial(_mail, mail.model_copy(update={"recipients": (one,)}), ZoneInfo(time_zone))
        for one in mail.recipients
    }


async def _post(webhook: WebhookSettings, notice: AlarmNotice) -> str:
    return await post_json(webhook, notice.model_dump_json(), "[alarms.webhook] in node.toml")


async def post_json(webhook: WebhookSettings, body: str, setting: str) -> str:
    """POST a notice. Redirects are not followed, and the URL, possibly a secret, is never reported.

    setting: names where the URL is set. Raises NoticeDeliveryError.
    """
    headers = {"Content-Type": "application/json"}
    if webhook.token_file is not None:
        headers["Authorization"] = f"Bearer {_secret(webhook.token_file)}"
    within = aiohttp.ClientTimeout(total=ANSWER_SECONDS)
    try:
        async with (
            aiohttp.ClientSession(timeout=within) as session,
            session.post(webhook.url, data=body, headers=headers, allow_redirects=False) as answer,
        ):
            response_body = await answer.content.read(ANSWER_CHARACTERS_MAX)
    except TimeoutError as error:
        raise NoticeDeliveryError(
            f"no answer within {ANSWER_SECONDS:.0f} seconds: check {setting}"
        ) from error
    except (aiohttp.ClientError, OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or type(error).__name__
        raise NoticeDeliveryError(f"the webhook cannot be reached: {reason}. Check {setting}") from error
    summary = _line(f"{answer.status} {answer.reason or ''} {response_body.decode(errors='replace')}")
    if not answer.ok or answer.status >= 300:  # noqa: PLR2004 - a redirection
        raise NoticeDeliveryError(f"the webhook answered: {summary}")
    return summary


async def _mail(mail: MailSettings, zone: ZoneInfo, notice: AlarmNotice) -> str:
    since, subject = notice.at.astimezone(zone), f"Yakujo {notice.sp}: {WORDS[notice.state]}: {notice.kind}"
    text = f"{notice.text}\n\nSince: {since:%Y-%m-%d %H:%M:%S} {zone}\n"
    return await send_mail(mail, build_mail(mail, notice.id, since, subject, text))


async def send_mail(mail: MailSettings, letter: EmailMessage) -> str:
    """Hand a mail to the server, and return its response. Raises NoticeDeliveryError."""
    password = _secret(mail.password_file) if mail.password_file is not None else ""
    try:
        refused = await asyncio.to_thread(_hand_over, mail, password, letter)
    except smtplib.SMTPRecipientsRefused as error:
        text = f"the mail server rejected all recipients: {_refusals(error.recipients)}"
        text += ". Check [alarms.mail] in node.toml"
        codes = {code for code, _ in error.recipients.values()}
        if len(codes) > 1 and error.recipients.keys() == set(mail.recipients):  # a 421 ends the list early
            raise RecipientsRefusedError(text, error.recipients, accepted=0) from error
        raise NoticeDeliveryError(text, min(codes)) from error
    except smtplib.SMTPDataError as error:
        raise _build_reply_error(error.smtp_code, error.smtp_error) from error
    except smtplib.SMTPResponseException as error:
        step = _STEPS.get(type(error), "the connection")
        raise NoticeDeliveryError(
            f"the mail server answered: {_answer(error.smtp_code, error.smtp_error).removesuffix('.')}."
            f" It refuses {step}: check [alarms.mail] in node.toml"
        ) from error
    except TimeoutError as error:
        raise NoticeDeliveryError(
            f"no answer from the mail server within {ANSWER_SECONDS:.0f} seconds:"
            " check [alarms.mail] in node.toml"
        ) from error
    except (smtplib.SMTPException, OSError) as error:
        reason = getattr(error, "strerror", None) or str(error)
        text = f"the mail server cannot be used: {_line(reason).removesuffix('.')}"
        if isinstance(error, _ENCRYPTION) and not isinstance(error, ssl.SSLCertVerificationError):
            text += (
                f". Perhaps port {mail.port} needs a security setting in node.toml other than"
                f' "{mail.security}"'
            )
        raise NoticeDeliveryError(text) from error
    count = len(mail.recipients) - len(refused)
    text = f"the mail server accepted the message for {count} recipient{'s' if count > 1 else ''}"
    if refused:
        raise RecipientsRefusedError(f"{text}, but not for {_refusals(refused)}", refused, count)
    return text


def _build_reply_error(code: int, text: bytes | str) -> NoticeDeliveryError:
    return NoticeDeliveryError(f"the mail server answered: {_answer(code, text)}", code)


def _hand_over(mail: MailSettings, password: str, letter: EmailMessage) -> dict[str, tuple[int, bytes]]:
    """Send the mail, and return the rejected recipients with the reasons."""
    context = ssl.create_default_context()
    if mail.security == "tls":
        server: smtplib.SMTP = smtplib.SMTP_SSL(mail.host, mail.port, timeout=ANSWER_SECONDS, context=context)
    else:
        server = smtplib.SMTP(mail.host, mail.port, timeout=ANSWER_SECONDS)
    with closing(server):
        if mail.security == "starttls":
            server.starttls(context=context)
        if mail.user:
            server.login(mail.user, password)
        refused = server.send_message(letter, mail.sender, mail.recipients)
        with suppress(smtplib.SMTPException, OSError):  # the mail is accepted even if QUIT fails
            server.quit()
        return refused


def build_mail(mail: MailSettings, name: str, at: datetime, subject: str, text: str) -> EmailMessage:
    """Build an automatic mail to the settings' recipients. name: unique to this mail."""
    letter = EmailMessage()
    letter["Subject"] = subject
    letter["From"], letter["To"] = mail.sender, ", ".join(mail.recipients)
    letter["Date"] = format_datetime(at)
    letter["Message-ID"] = f"<{name}@{mail.sender.rpartition('@')[2]}>"
    letter["Auto-Submitted"] = "auto-generated"
    letter.set_content(text, cte=None if text.isascii() else "base64")
    return letter


def _secret(source: object) -> str:
    try:
        return read_secret_text(str(source))
    except SecretFileError as error:
        raise NoticeDeliveryError(str(error)) from error


def _refusals(recipients: dict[str, tuple[int, bytes]]) -> str:
    return "; ".join(f"{name}: {_answer(*why)}" for name, why in recipients.items())


def _answer(code: int, text: bytes | str) -> str:
    return _line(f"{code} {text.decode(errors='replace') if isinstance(text, bytes) else text}")


def _line(text: str) -> str:
    """Reduce a receiver's response to one short printable line."""
    shown = "".join(letter if letter.isprintable() else " " for letter in text)
    return " ".join(shown.split())[:ANSWER_CHARACTERS_MAX]
