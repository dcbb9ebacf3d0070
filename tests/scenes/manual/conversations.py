"""Plays the conversations that the integrators' pages show, with a trial node and clients of conf/clients.

A page shows in blocks what a client sends and receives. A block begins with the client's name and, where it
exchanges files, the file. Bars stand for FIX's separators, and lines are broken for reading:

    broker-fix sends                      manager-cp932 sends in/allocations.csv
    8=FIX.4.4|9=422|35=AS|…               取引参照番号,処理区分,…

Where a client publishes its messages, the topic stands in place of the file.

    manager-cp932 sends in/again.csv, which is in/allocations.csv with
    F9 → F2

`played` sends the same again, in the same order, and gives the page with what went over the wire this time.
"""

import asyncio
import json
import os
import re
import textwrap
import tomllib
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from itertools import takewhile
from pathlib import Path
from typing import Any

from aiomqtt import Client, MqttError
from lxml import etree

from node.consortium.setup.package_data import shared_folder
from scenes.messages.outside_standards import list_violations
from scenes.nodes.running_node import Daemon, as_data, free_ports, yakujo
from scenes.peers.fix_peers import fix_text
from scenes.tooling.waits import StallDetector, until

PAGES = [
    Path(__file__).parents[3] / "docs" / "appendix" / "conversations" / name
    for name in ("fix.md", "iso20022.md", "files.md", "mqtt.md")
]
LINE_CHARACTERS = 110
ANSWER_SECONDS = 20.0
SESSION_TAGS = ("8", "9", "10", "34", "49", "52", "56")
BLOCK = re.compile(
    r"^```text\n(?P<head>(?P<client>[\w-]+) (?P<does>sends|receives)(?: (?P<file>[\w./-]+))?"
    r"(?:, which is (?P<earlier>[\w./-]+)(?: with)?)?\n)(?P<text>.*?)^```\n",
    re.DOTALL | re.MULTILINE,
)
CHANGING = re.compile(
    r"\d{8}-[\d:]{8}\.\d{3}|\d{4}-\d\d-\d\dT[\d:.]+Z|\d{4}/\d\d/\d\d[\d:]{8}"  # times
    r"|[A-Z0-9]{18}\d\d[A-Z0-9]{32}"  # identifiers of funds' trades
    r"|[0-9a-f]{16,}"  # ids of trades and answers
    r"|(?<=\|)(9|10)=\d+"  # length and checksum of a FIX message
)
"""What differs from one run to the next, in a text without spaces."""


@dataclass
class FixParty:
    """A client's scripted FIX engine. heard: the messages that it has received."""

    name: str
    port: int
    number: int = 0
    heard: list[str] = field(default_factory=list)

    async def send(self, text: str, _file: str | None) -> str:
        """Send a message, the first on a new connection. Return it as it went over the wire."""
        if not self.number:
            self.reader, self.writer = await asyncio.open_connection("127.0.0.1", self.port)
            self.listening = asyncio.create_task(self._listen())
        self.number += 1
        now = f"{datetime.now(UTC):%Y%m%d-%H:%M:%S.%f}"[:-3]
        raw = framed(text, (49, self.name), (56, "YAKUJO"), (34, str(self.number)), (52, now))
        self.writer.write(raw)
        return shown_fix(raw)

    async def close(self) -> None:
        """Hang up."""
        self.listening.cancel()
        self.writer.close()
        await asyncio.gather(self.listening, return_exceptions=True)

    async def _listen(self) -> None:
        while True:
            raw = await self.reader.readuntil(b"\x0110=") + await self.reader.readuntil(b"\x01")
            self.heard.append("\n".join([shown_fix(raw), *list_violations([raw])]))  # no page shows one


@dataclass
class FolderParty:
    """A client that exchanges files."""

    folder: Path

    async def send(self, text: str, file: str | None) -> str:
        """Write a file beside its place and move it in. Return its content."""
        assert file is not None, "a file needs a name"
        beside = self.folder / "file.tmp"
        if file.endswith(".fix"):
            header = (49, "BROKER"), (56, "YAKUJO"), (34, "1"), (52, "20261120-06:31:00.000")
            raw = framed(text, *header)
            text = shown_fix(raw)
        else:
            newline = "\r\n" if file.endswith(".csv") else "\n"
            raw = text.replace("\n", newline).encode(encoding_of(file))
        beside.write_bytes(raw)
        beside.rename(self.folder / file)
        return text

    async def close(self) -> None:
        """Nothing is open."""

    @property
    def heard(self) -> list[str]:
        """List the received files with their names, oldest first."""
        entries = [entry for box in ("out", "error") for entry in os.scandir(self.folder / box)]
        whole = [entry for entry in entries if not entry.name.startswith(".")]
        return [
            self._shown(Path(entry)) for entry in sorted(whole, key=lambda entry: entry.stat().st_mtime_ns)
        ]

    def _shown(self, path: Path) -> str:
        raw = path.read_bytes()
        violations = list_violations([raw]) if path.parent.name == "out" else []
        text = shown_xml(raw) if path.suffix == ".xml" else raw.decode(encoding_of(path.name))
        return "\n".join([str(path.relative_to(self.folder)), *text.splitlines(), *violations])


@dataclass
class MqttParty:
    """A client at the MQTT broker of the node in `folder`. heard: the received messages with topics."""

    name: str
    folder: Path
    port: int
    topic: str
    heard: list[str] = field(default_factory=list)

    async def open(self) -> None:
        """Subscribe once the node accepts the client, and collect incoming messages."""
        password = self.folder / "data" / "mqtt" / "broker" / f"{self.name}.password"
        await until(password.exists)
        while True:
            self.connection = Client(
                "127.0.0.1", self.port, username=self.name, password=password.read_text()
            )
            with suppress(MqttError):
                await self.connection.__aenter__()
                break
            await asyncio.sleep(0.05)
        await self.connection.subscribe(self.topic, qos=1)
        self.listening = asyncio.create_task(self._listen())

    async def send(self, text: str, topic: str | None) -> str:
        """Publish a message. Return its content."""
        assert topic is not None, "a message needs a topic"
        await self.connection.publish(topic, text, qos=1)
        return text

    async def close(self) -> None:
        """Disconnect."""
        self.listening.cancel()
        await self.connection.__aexit__(None, None, None)

    async def _listen(self) -> None:
        async for message in self.connection.messages:
            self.heard.append(f"{message.topic}\n{shown_json(json.loads(message.payload))}")


Parties = dict[str, FixParty | FolderParty | MqttParty]


def encoding_of(file: str) -> str:
    """The character set of the shipped clients' files."""
    return "cp932" if file.endswith(".csv") else "utf-8"


def framed(text: str, *header: tuple[int, str]) -> bytes:
    """A FIX message with the fields that a page shows, and these of the session."""
    pairs = (pair.partition("=") for pair in text.replace("\n", "").strip("|").split("|"))
    kind, *body = [(int(tag), value) for tag, _, value in pairs if tag not in SESSION_TAGS]
    return fix_text(kind, *header, *body)


def shown_fix(raw: bytes) -> str:
    """A FIX message in lines: the body, accounts and texts each begin one, and none is too long."""
    lines, in_header = [""], True
    for piece in re.split(r"(?<=\|)|(?= )", raw.decode().replace("\x01", "|")):
        tag = piece.partition("=")[0]
        begins_body = in_header and tag not in (*SESSION_TAGS, "35")
        in_header = in_header and not begins_body
        too_long = len(lines[-1]) + len(piece) > LINE_CHARACTERS
        if begins_body or too_long or tag in ("78", "79", "58", "355"):
            lines.append("")
        lines[-1] += piece
    return "\n".join(lines)


def shown_json(members: dict[str, Any]) -> str:
    """A JSON object with a line for each member that says something."""
    told = (
        f'"{name}": {json.dumps(_drop_empty(value), ensure_ascii=False)}'
        for name, value in members.items()
        if value
    )
    lines = (textwrap.fill(line, LINE_CHARACTERS - 2, break_long_words=False) for line in told)
    return "{\n" + textwrap.indent(",\n".join(lines), "  ") + "\n}"


def _drop_empty(value: Any) -> Any:
    """Without the members that are empty."""
    if isinstance(value, dict):
        return {name: _drop_empty(part) for name, part in value.items() if part or part is False}
    return [_drop_empty(part) for part in value] if isinstance(value, list) else value


def shown_xml(raw: bytes) -> str:
    """An XML file, indented; what has a single text in it stands on one line."""
    tree = etree.fromstring(raw, etree.XMLParser(remove_blank_text=True))
    indent(tree, "\n")
    return etree.tostring(tree, encoding="unicode")


def indent(element: Any, margin: str) -> None:
    """Put an element's parts on lines of their own. margin: a line feed, and the spaces before it."""
    if len(element) == 0 or sum(len(part) == 0 for part in element.iter()) == 1:
        return
    element.text = f"{margin}  "
    for part in element:
        indent(part, f"{margin}  ")
        part.tail = f"{margin}  "
    element[-1].tail = margin


async def played(page: str, folder: Path) -> str:
    """The page after its conversation with a node in `folder`.

    It stays as it is if each block is alike. Otherwise all are from this run: times and numbers only go up.
    """
    blocks = list(BLOCK.finditer(page))
    differs = False
    showing = sorted({block["client"] for block in blocks if block["does"] == "receives"})
    parties = trial_with(folder, {block["client"] for block in blocks})
    written, end = [], 0
    files: dict[str, str] = {}
    news: dict[str, str] = {}
    with Daemon(folder):
        for party in parties.values():
            if isinstance(party, MqttParty):
                await party.open()
        for block in blocks:
            if block["does"] == "sends":
                differs = differs or bool(news)
                written += missing_blocks(news)
                before = {name: len(parties[name].heard) for name in showing}
                text = text_of(block, files)
                answered = receivers_after(block, blocks)
                now = await sent(folder, parties, block["client"], text, block["file"], answered)
                files[block["file"]] = now
                heard = {name: parties[name].heard[count:] for name, count in before.items()}
                news = {name: "\n\n".join(texts) for name, texts in heard.items() if texts}
            else:
                now = news.pop(block["client"], "")
            written.append(page[end : block.start()])
            end = block.end()
            if block["earlier"]:
                written.append(block[0])
                continue
            differs = differs or not is_alike(block["text"], now)
            if now:
                written.append(f"```text\n{block['head']}{now.rstrip()}\n```\n")
        for party in parties.values():
            await party.close()
    return "".join([*written, *missing_blocks(news), page[end:]]) if differs or news else page


def receivers_after(sending: re.Match[str], blocks: Sequence[re.Match[str]]) -> set[str]:
    """The clients that receive something before the next message is sent, as the page shows it."""
    following = blocks[blocks.index(sending) + 1 :]
    return {block["client"] for block in takewhile(lambda block: block["does"] == "receives", following)}


def missing_blocks(news: dict[str, str]) -> Iterator[str]:
    """Format the received messages that the page does not show yet."""
    for name, text in news.items():
        yield f"\n```text\n{name} receives\n{text.rstrip()}\n```\n"


def text_of(block: re.Match[str], files: dict[str, str]) -> str:
    """Return the text that a client sends: the block's own, or an earlier file with changes."""
    if not block["earlier"]:
        return block["text"]
    text = files[block["earlier"]]
    for line in block["text"].splitlines():
        old, _, new = line.partition(" → ")
        assert old in text, f"{block['earlier']} has no {old}"
        text = text.replace(old, new)
    return text


def is_alike(shown: str, now: str) -> bool:
    """Whether two texts differ in nothing but times, ids and line breaks."""
    one, other = (CHANGING.sub("*", re.sub(r"\s+", "", text)) for text in (shown, now))
    return one == other


async def sent(
    node: Path, parties: Parties, name: str, text: str, file: str | None, answered: Collection[str]
) -> str:
    """Send a message, and wait until all that follows from it has come.

    answered: who receives something, as the page shows it; a page that is behind is waited for in vain.
    """
    before, heard = taken(node, parties), {one: len(parties[one].heard) for one in answered}
    now = await parties[name].send(text, file)
    detector = StallDetector(ANSWER_SECONDS)
    while not detector.is_stalled() and any(len(parties[one].heard) == heard[one] for one in answered):  # noqa: ASYNC110 - a file tells nobody that it is there
        await asyncio.sleep(0.05)
    await until(lambda: taken(node, parties) not in (before, None))
    return now


def taken(node: Path, parties: Parties) -> int | None:
    """How many messages the node has taken, and clients have received. None while something is under way."""
    status = status_at_rest(node)
    if status is None:
        return None
    heard = {name: party.heard for name, party in parties.items()}
    for queue in status["deliveries"]:
        answers = [text for text in heard.get(queue["client"], ()) if "|35=A|" not in text]
        if len(answers) < queue["delivered"]:
            return None  # it is on its way from the node's engine to the client's
    return sum((*status["arrivals"].values(), *map(len, heard.values())))


def status_at_rest(node: Path) -> dict[str, Any] | None:
    """A node's status, once all that was sent is read, ordered, released and delivered. None until then.

    Clients of the API fetch their answers.
    """
    if any((node / "exchange").glob("*/in/*")):  # looked for first: what is gone from there is in the store
        return None
    status: dict[str, Any] = as_data("status", node)
    under_way = status["outbox"], status["in_flight"], status["arrivals"].get("stored")
    waiting = (queue["waiting"] for queue in status["deliveries"] if not queue["client"].endswith("-api"))
    return None if any((*under_way, status["results"].get("open"), *waiting)) else status


def trial_with(folder: Path, clients: set[str], own: Path | None = None) -> Parties:
    """Make a trial node that has the named clients of `own` or of conf/clients, and the clients."""
    made = yakujo("init", folder, "--port", str(free_ports(3)))
    assert made.returncode == 0, made.stderr
    for path in (folder / "clients").iterdir():
        path.unlink()
    port, parties = free_ports(1), Parties()
    for name in clients:
        folders = (own, shared_folder("conf") / "clients")
        text = next(path for one in folders if one and (path := one / f"{name}.toml").exists()).read_text(
            "utf-8"
        )
        (folder / "clients" / f"{name}.toml").write_text(
            re.sub("9876|1883", str(port), text), encoding="utf-8"
        )
        link = tomllib.loads(text)["link"]
        if link["kind"] == "fix":
            parties[name] = FixParty(link["target_comp_id"], port)
            continue
        if link["kind"] == "mqtt":
            parties[name] = MqttParty(name, folder, port, link["out_topic"])
            continue
        parties[name] = FolderParty(folder / "exchange" / name)
        for box in ("in", "out", "error"):
            (folder / "exchange" / name / box).mkdir(mode=0o700, parents=True, exist_ok=True)
    return parties
