"""Converts between AMQP messages and the bytes of a client's format."""

import hashlib
from collections.abc import Sequence
from contextlib import suppress
from itertools import islice
from typing import Final

import structlog
from proton import Message, MessageException

from adapters.bounded_problem import build_problem
from adapters.link import Delivery
from adapters.links.amqp.origins import AmqpMessage, MessageId
from adapters.links.amqp.sections import AmqpSection, split_sections
from adapters.links.amqp.settings import AmqpLinkSettings
from adapters.messages import CodedText
from canonical.problems import Rule

ENVELOPE_BYTES_MAX: Final = 256 * 1024  # what a message may have beside its body
SECTIONS_MAX: Final = 10_000
_HEAD_BYTES_MAX: Final = 8 * 1024  # of header and properties; larger ones are not decoded
_BODIES: Final = ("data", "amqp-sequence", "amqp-value")
_NULL: Final = 0x40
_BINARY: Final = (0xA0, 0xB0)
_TEXT: Final = (0xA1, 0xB1, 0xA3, 0xB3)  # strings and symbols
_TYPE_NAMES: Final = {0x45: "list", 0xC0: "list", 0xD0: "list", 0xC1: "map", 0xD1: "map"}
_COMPRESSIONS: Final = (
    "gzip",
    "x-gzip",
    "deflate",
    "compress",
    "br",
    "zstd",
    "zip",
    "bzip2",
    "lz4",
    "snappy",
)

_log = structlog.get_logger(__name__)


class _UnusableBodyError(Exception):
    """A message's body cannot be given to the client's format."""

    def __init__(self, rule: Rule, text: CodedText) -> None:
        super().__init__(text)
        self.problem = build_problem(field="body", rule=rule, text=text)


def read_message(encoded: bytes, size: int, settings: AmqpLinkSettings) -> AmqpMessage:
    """Unwrap a message from the broker; never raises for bad input.

    encoded: only the start of the message if it is oversized. size: its whole length.
    """
    sections, fault = _split(encoded)
    head, ids = _read_head(encoded, sections)
    bodies = [section for section in sections if section.name in _BODIES]
    start = bodies[0].start if bodies else 0  # brokers change what precedes the body when they redeliver
    raw, problem = b"", None
    if size > len(encoded):
        size -= bodies[0].content if bodies and size - bodies[0].content > settings.bytes_max else 0
    else:
        try:
            raw = _read_body(encoded, bodies, head, settings.charset, fault)
        except _UnusableBodyError as error:
            raw, problem = encoded, error.problem
        size = len(raw)
    content = encoded[start : start + settings.bytes_max] if problem or size > len(raw) else raw
    digest = hashlib.sha256(content).hexdigest()
    # Classic queues of RabbitMQ do not count deliveries. Other brokers never set first-acquirer.
    is_redelivered = head.delivery_count > 0 or (settings.broker == "rabbitmq" and not head.first_acquirer)
    return AmqpMessage(raw, size, digest, *ids, is_redelivered=is_redelivered, problem=problem)


def _split(encoded: bytes) -> tuple[list[AmqpSection], str]:
    """Return the sections that can be read, and what is wrong with the rest."""
    sections: list[AmqpSection] = []
    try:
        for section in islice(split_sections(encoded), SECTIONS_MAX + 1):
            sections.append(section)
    except ValueError as error:
        return sections, str(error)
    if len(sections) > SECTIONS_MAX:
        return sections, f"it has more than {SECTIONS_MAX} sections"
    return sections, "a section is cut short" if sections and sections[-1].end > len(encoded) else ""


def _read_head(
    encoded: bytes, sections: Sequence[AmqpSection]
) -> tuple[Message, tuple[MessageId | None, MessageId | None]]:
    """Decode header and properties, with message id and correlation id. Unreadable ones count as absent."""
    wanted = (each for each in sections if each.name in ("header", "properties") and each.end <= len(encoded))
    raw, head = b"".join(encoded[each.start : each.end] for each in wanted), Message()
    if 0 < len(raw) <= _HEAD_BYTES_MAX:
        with suppress(MessageException, UnicodeDecodeError):
            head.decode(raw)
            return head, (_copy_id(head.id), _copy_id(head.correlation_id))
    return head, (None, None)


def _copy_id(value: MessageId | memoryview | None) -> MessageId | None:
    """Copy a binary id out of proton's memory, which is freed with the message."""
    return (bytes(value) or None) if isinstance(value, memoryview) else None if value == "" else value


def _read_body(
    encoded: bytes, bodies: Sequence[AmqpSection], head: Message, charset: str, fault: str
) -> bytes:
    """Return the body in the bytes of the client's format. Raises _UnusableBodyError."""
    if not fault and len(bodies) > 1 and any(section.name != "data" for section in bodies):
        fault = "it has several bodies"
    if fault:
        raise _UnusableBodyError(Rule.UNDECODABLE, CodedText("amqp_body_malformed", reason=fault))
    with suppress(UnicodeDecodeError):  # many senders put a character set here, which changes nothing
        if (encoding := head.content_encoding.lower().partition(":")[0]) in _COMPRESSIONS:
            raise _UnusableBodyError(Rule.UNSUPPORTED, CodedText("amqp_body_compressed", encoding=encoding))
    for section in bodies:
        if section.type_code not in (_NULL, *_BINARY, *_TEXT):
            found = _TYPE_NAMES.get(section.type_code, "value")
            raise _UnusableBodyError(Rule.UNSUPPORTED, CodedText("amqp_body_unsupported", found=found))
    raw = b"".join(encoded[section.content : section.end] for section in bodies)
    if not bodies or bodies[0].type_code not in _TEXT:
        return raw
    try:
        return raw.decode().encode(charset)
    except UnicodeError as error:
        raise _UnusableBodyError(Rule.UNDECODABLE, CodedText("amqp_body_charset", charset=charset)) from error


def write_answer(delivery: Delivery, correlation_id: MessageId | None, settings: AmqpLinkSettings) -> bytes:
    """Encode a durable message whose id is the delivery's. It has no annotations: IBM MQ rejects them."""
    properties = {"id": delivery.id, "kind": delivery.kind}  # some brokers replace the message id
    if delivery.is_marked:
        properties["possible_duplicate"] = "true"
    message = Message(delivery.raw, inferred=True, durable=True, id=delivery.id, properties=properties)
    if settings.answer_body == "text" and (text := _decode_answer(delivery, settings)) is not None:
        message.body, message.inferred = text, False
    if settings.broker == "ibm-mq" and not isinstance(correlation_id, str | bytes | None):
        correlation_id = str(correlation_id)  # IBM MQ rejects ids that are UUIDs or numbers
    message.correlation_id = correlation_id
    if settings.content_type:
        message.content_type = settings.content_type
    return bytes(message.encode())


def _decode_answer(delivery: Delivery, settings: AmqpLinkSettings) -> str | None:
    """Decode an answer by `charset` if that is set, else as its format wrote it; None if it is no text."""
    stated = (settings.charset,) if "charset" in settings.model_fields_set else ()
    for charset in (*stated, *delivery.charsets):
        with suppress(UnicodeDecodeError):
            return delivery.raw.decode(charset)
    _log.warning("amqp_answer_not_text", client=delivery.client, delivery=delivery.id)
    return None
