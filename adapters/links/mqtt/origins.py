"""Assigns each incoming MQTT message an origin, an id that stays the same on redelivery.

A broker sends again what was not acknowledged, after a lost connection or a restart of either side, and marks
it as repeated. One that was killed may have lost the last acknowledgements, and the marks too. The origins of
the last messages are kept in a file, so that a repetition has the same one.

An origin also holds where its sender wants the answer: "9f…:17:3c…?topic=funds/replies&correlation=42".
"""

import hashlib
import json
import secrets
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final
from urllib.parse import parse_qs, urlencode

from adapters.durable_files import replace_durably

_DOUBT_SECONDS: Final = 10.0
KEPT: Final = 1_100  # a nats-server has up to 1,024 messages in flight, other brokers fewer


@dataclass(frozen=True, slots=True)
class MqttMessage:
    """A message received from an MQTT broker. number: its packet id. quality: its QoS level.

    is_repeated, is_retained: the DUP and RETAIN flags. reply_topic, correlation: the response topic and
    correlation data of MQTT 5.
    """

    raw: bytes
    number: int = 0
    quality: int = 1
    is_repeated: bool = False
    is_retained: bool = False
    reply_topic: str = ""
    correlation: bytes = b""


@dataclass(frozen=True, slots=True)
class ReplyAddress:
    """The MQTT 5 response topic and correlation data with which to answer a message."""

    topic: str = ""
    correlation: bytes = b""


class MqttOrigins:
    """Assigns redelivery-proof ids (origins) to one client's MQTT messages, persisted in `file`."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._known = _read(file)  # origin -> time, newest last
        self._doubtful: set[str] = set()

    def connected(self) -> None:
        """Flag the latest messages as possible redeliveries: their acknowledgements may have been lost."""
        last = max(self._known.values(), default=0.0)
        self._doubtful = {
            origin for origin, time in self._known.items() if time and time > last - _DOUBT_SECONDS
        }

    def on_clean_disconnect(self) -> None:
        """Record that the broker has received all acknowledgements."""
        self._known = dict.fromkeys(self._known, 0.0)
        self._write()

    def of(self, lot: Iterable[MqttMessage], now: float) -> list[str]:
        """Return the origin id of each message in a batch, after saving the ids to disk."""
        found = [self._of(message) for message in lot]
        for origin in found:
            self._known.pop(origin, None)
            self._known[origin] = now
        for origin in list(self._known)[:-KEPT]:
            del self._known[origin]
        self._write()
        return found

    def _write(self) -> None:
        written = self._file.with_suffix(".new")
        written.write_text(json.dumps(self._known), encoding="ascii")
        replace_durably(written, self._file)

    def reply(self, origin: str) -> ReplyAddress:
        """Return the reply address for an answer, taken from the latest copy of the message answered.

        origin: of that message; empty for an unsolicited delivery.
        """
        if not origin:
            return ReplyAddress()
        content = origin.partition("?")[0].rpartition(":")[2]
        latest = self._latest(f":{content}") or origin
        asked = parse_qs(latest.partition("?")[2], encoding="latin-1")
        [topic], [correlation] = asked.get("topic", [""]), asked.get("correlation", [""])
        return ReplyAddress(topic.encode("latin-1").decode(), correlation.encode("latin-1"))

    def _of(self, message: MqttMessage) -> str:
        content = hashlib.sha256(message.raw).hexdigest()
        name = f":{message.number}:{content}"
        wanted = {"topic": message.reply_topic, "correlation": message.correlation}
        asked = "?" + urlencode({key: value for key, value in wanted.items() if value})
        fresh = f"{secrets.token_hex(8)}{name}{asked}".rstrip("?")
        if message.is_retained:  # redelivered on every subscription, even if received long ago
            return self._latest(f":{content}") or f"retained:{content}{asked}".rstrip("?")
        if message.is_repeated:  # a nats-server assigns new packet ids after a restart
            return self._latest(name) or self._latest(f":{content}") or fresh
        again = (origin for origin in self._doubtful if origin.endswith(f":{content}{asked}".rstrip("?")))
        doubtful = next(again, "")
        self._doubtful.discard(doubtful)
        return doubtful or fresh

    def _latest(self, name: str) -> str:
        return next((origin for origin in reversed(self._known) if name in origin), "")


def _read(file: Path) -> dict[str, float]:
    """Load the saved origins; empty if the file is missing or was cut short by a crash."""
    try:
        found: Any = json.loads(file.read_text(encoding="ascii"))
    except (FileNotFoundError, ValueError):
        return {}
    is_whole = isinstance(found, dict) and all(isinstance(time, float) for time in found.values())
    return found if is_whole else {}
