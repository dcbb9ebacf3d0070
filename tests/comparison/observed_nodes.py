"""Record what in-process nodes receive, publish, deliver and show.

This code runs on both commits of a comparison, so it uses the links, the command line and the API's
operations. Its only reads of the inside are the `alarm` table and the plaintext that goes to encryption.
"""

import io
import json
import sys
import zlib
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

import cbor2
from scenes.nodes.api_routes import _backend
from scenes.nodes.running_node import yakujo
from scenes.nodes.scene import Node

from adapters.clock import SYSTEM_CLOCK, use_clock
from adapters.links.http.call import HttpError, HttpRequest
from node.consortium.encryption.cipher import encrypt_entry
from node.core.ledger.entry import EntryKind
from node.pipeline.clients.permissions import AccessRights, Permission
from node.web.api.query_runner import QueryRunner
from node.web.api.routes import OPERATIONS

READING = frozenset({Permission.OWN, Permission.TRADES, Permission.INSTITUTION, Permission.CASH})
ALL = "100000"
FIRM_PATHS = ("/v1/today", "/v1/ssis", "/v1/funds", "/v1/audit")


class Recorder:
    """The recording of one case. streams: lists of texts; a name begins with the kind of its texts."""

    def __init__(self) -> None:
        self.streams: defaultdict[str, list[str]] = defaultdict(list)
        self._delivered: defaultdict[str, int] = defaultdict(int)

    def add(self, stream: str, value: object) -> None:
        """Append bytes, a text or JSON data to a stream."""
        if not isinstance(value, str | bytes):
            value = json.dumps(value, ensure_ascii=False, default=_decode)
        self.streams[stream].append(_decode(value) if isinstance(value, bytes) else value)

    @contextmanager
    def listening(self) -> Iterator[None]:
        """Record the inputs of all nodes, and all that they encrypt for the ledger."""
        arrives = Node.arrives

        async def record_input(node: Node, client: str, raw: bytes, origin: str = "") -> None:
            self.add(f"inputs {_name(node)} {client}", raw)
            await arrives(node, client, raw, origin)

        def record_plaintext(secret, sp, plaintext, kind=EntryKind.SEALED):
            if kind is EntryKind.DISPATCH:  # how they are batched depends on timing
                for record in map(cbor2.loads, cbor2.loads(zlib.decompress(plaintext))):
                    self.add(f"dispatches {sp} {record['reference']}", record)
            elif kind.name == "ANSWER_PACK":  # likewise; earlier releases lack the kind
                for note in cbor2.loads(zlib.decompress(plaintext)):
                    self.add(f"entries {sp} custodian", _unpack(note))
            elif kind is EntryKind.SEALED:
                self.add(f"submissions {sp}", plaintext)
            else:
                self.add(f"entries {sp} {kind.name.lower()}", _unpack(plaintext))
            return encrypt_entry(secret, sp, plaintext, kind)

        with ExitStack() as stack:
            stack.enter_context(patch.object(Node, "arrives", record_input))
            for name, module in [*sys.modules.items()]:
                if name.startswith("node.") and vars(module).get("encrypt_entry") is encrypt_entry:
                    stack.enter_context(patch.object(module, "encrypt_entry", record_plaintext))
            yield

    async def observe_step(self, node: Node, step: str) -> None:
        """Record a node's new deliveries, its alarms and its firms' work queues, which list the holds."""
        name = _name(node)
        for one in node.link.sent[self._delivered[name] :]:
            head = f"{step}: {one.kind} {one.id} {one.answers} {one.may_be_known} {one.is_marked}\n"
            self.add(f"deliveries {name} {one.client}", head.encode() + one.raw)
        self._delivered[name] = len(node.link.sent)
        for key, text in sorted(node.alarms().items()):
            self.add(f"alarms {name}", f"{step}: {key}: {text}")
        for firm in _list_firms(node):
            await self.get(node, firm, "/v1/queue")

    async def observe_all(self, node: Node, home: Path) -> None:
        """Record all that the commands and the API show. home: the folder of node.toml."""
        if not _list_firms(node):
            return
        for command in (
            ["client", "rejections", "--limit", "1000"],
            ["network", "members"],
            ["network", "decisions"],
            ["trade", "stats"],
            ["trade", "breaks"],
        ):
            self._run(node, home, *command)
        for trade in self._run(node, home, "trade", "list", "--limit", ALL) or ():
            self.add(f"trades {_name(node)}", trade["status"])
            for fund in (self._run(node, home, "trade", "history", trade["trade"]) or {}).get("settling", ()):
                if fund["state"] == "held":
                    self.add(f"holds {_name(node)}", fund)
        for firm in _list_firms(node):
            for path in FIRM_PATHS:
                await self.get(node, firm, path)
            query = {}
            while query is not None:
                page = await self.get(node, firm, "/v1/trades", **query)
                for trade in page["trades"]:
                    await self.get(node, firm, "/v1/trades/{name:.+}", trade["trade"])
                query = {"before": str(page["before"])} if page.get("before") else None

    def _run(self, node: Node, home: Path, *arguments: str):
        now = node._now()

        def run():
            with use_clock(replace(SYSTEM_CLOCK, microseconds=lambda: now)):
                return yakujo(*arguments, home, "--json")

        with ThreadPoolExecutor(1) as pool:  # a command may start an event loop; ours stands still
            done = pool.submit(run).result()
        shown = json.loads(done.stdout) if done.stdout else None
        self.add(f"commands {_name(node)} {arguments[1]}", [done.returncode, done.stderr, shown])
        return shown

    async def get(self, node: Node, firm: str, path: str, name: str = "", /, **query: str):
        """Record and return the API's response to a GET request of a firm, without HTTP."""
        [operation] = (one for one in OPERATIONS if (one.method, one.path) == ("GET", path))
        rights, request = {"": AccessRights("", firm, READING)}, HttpRequest("", {"name": name}, query)
        with node._own_context(), QueryRunner(node.settings, node.network, 1, 600.0) as queries:
            try:
                shown = json.loads((await operation.serve(_backend(queries, rights, None), request)).body)
            except HttpError as error:
                shown = {"error": str(error)}
        self.add(f"responses {_name(node)} {firm} {path}", shown)
        return shown


def _name(node: Node) -> str:
    return getattr(node, "name", node.sp)


def _list_firms(node: Node) -> list[str]:
    return sorted(node.network.served_by(node.sp))


def _unpack(plaintext: bytes) -> object:
    """Undo compression and CBOR, where an entry has them."""
    with suppress(zlib.error):
        plaintext = zlib.decompress(plaintext)
    with suppress(cbor2.CBORDecodeError):
        stream = io.BytesIO(plaintext)
        if isinstance(value := cbor2.load(stream), list | dict) and not stream.read():
            return value
    return plaintext


def _decode(raw: bytes) -> str:
    """Return bytes as text, without loss: those that are not UTF-8 become surrogates."""
    return raw.decode("utf-8", "surrogateescape")
