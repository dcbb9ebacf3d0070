"""Messages that a node rejected under an earlier release can be replaced and cancelled like today's."""

import sqlite3
from collections.abc import Iterator
from contextlib import closing

import pytest
from scenes.messages.iso_messages import NOTED, own, trade
from scenes.messages.mt_messages import cancelled, execution
from scenes.messages.native_messages import instruction
from scenes.nodes.network_setup import client, network
from scenes.nodes.scene import digest
from scenes.releases.released_nodes import RELEASED, unpacked

from canonical.answer import AnswerStatus
from node.core.store.seal import seal_path
from node.core.store.store import STORE_FILE, open_store
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission, UnresolvedMessage
from node.pipeline.inbound.part_records import extract_cancellation
from node.pipeline.inbound.steps.correction import cancel_answered, without_rejected_references
from node.pipeline.terms.code_lookup import MasterDataIndex

FILL = execution("E-1", "10000", ordered="30000", left="20000")
PARSER = MessageParser(MasterDataIndex(network()))


@pytest.fixture(scope="module", params=sorted(path.parent.name for path in RELEASED.glob("*/node.tar.xz")))
def released(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[sqlite3.Connection]:
    """A store of that release, opened with today's code: it had answered three messages by itself."""
    folder = unpacked(RELEASED / request.param / "node.tar.xz", tmp_path_factory.mktemp("released"))
    store = folder / "node" / "data" / STORE_FILE
    seal_path(store).unlink()  # as after a power cut: who changes a store that is sealed damages it
    with closing(sqlite3.connect(store)) as connection, connection:
        recorded(connection, "iso", own(NOTED["copy"], "C-1", 0).encode(), "C-1")
        recorded(connection, "mt-broker", FILL, "E-1")
        answered(connection, "fix", instruction("J-1"), "engine", "refusal")
    with closing(open_store(store)) as connection:
        yield connection


def recorded(connection: sqlite3.Connection, name: str, raw: bytes, reference: str) -> None:
    """Leave a message as a release did that had recorded it alone."""
    number = answered(connection, name, raw, "file", "answer")
    columns = len(connection.execute("PRAGMA table_info(submission)").fetchall())  # later releases have more
    row = (digest(raw), name, "", "{}", number, "recorded", reference)[:columns]
    connection.execute(f"INSERT INTO submission VALUES ({', '.join('?' * columns)})", row)  # noqa: S608 - placeholders


def answered(connection: sqlite3.Connection, name: str, raw: bytes, origin: str, kind: str) -> int | None:
    """Store a raw message and the answer that its client received."""
    number = connection.execute(
        "INSERT INTO raw (client, origin, received, digest, bytes, state) VALUES (?, ?, 1, ?, ?, 'answered')",
        (name, f"{origin}:1:{digest(raw)}", digest(raw), raw),
    ).lastrowid
    connection.execute(
        "INSERT INTO delivery (id, client, kind, outcome, status, source, bytes, queued, delivered)"
        " VALUES (?, ?, ?, '', 'received', ?, X'00', 1, 1)",
        (f"{origin}-{number}", name, kind, digest(raw)),
    )
    return number


def ready(name: str, raw: bytes) -> tuple[Client, ParsedSubmission]:
    """Parse a client's new message."""
    sender = Client(client(name), network(), "YKJOJPJT")
    [found] = PARSER.items(sender, digest(raw), raw)
    if isinstance(found, UnresolvedMessage):
        [found] = PARSER.read(sender, found.name, (found.decoded,), found.source, None)
    assert isinstance(found, ParsedSubmission)
    return sender, found


@pytest.mark.parametrize(
    ("name", "raw", "earlier"),
    [("iso", own(trade(), "C-2", 0).encode(), "C-1"), ("fix", instruction("J-2"), "J-1")],
)
def test_the_replacement_of_a_rejected_message_is_new(
    released: sqlite3.Connection, name: str, raw: bytes, earlier: str
):
    """A reference that nobody has used is left to the ledger, which rejects it."""
    sender, found = ready(name, raw)
    for replaces, left in ((earlier, None), ("another", "another")):
        messages = tuple(one.model_copy(update={"replaces": replaces}) for one in found.submission.messages)
        said = found.submission.model_copy(update={"messages": messages})
        said = without_rejected_references(released, sender, said, PARSER, is_cumulative=False)
        assert {message.replaces for message in said.messages} == {left}


def test_a_fill_is_cancelled(released: sqlite3.Connection):
    sender, found = ready("mt-broker", cancelled(execution("E-2", "10000"), "E-1"))
    asked = extract_cancellation(found, sender.institution.role)
    assert asked is not None
    told = cancel_answered(released, sender, asked, PARSER, lambda _: None)
    assert isinstance(told, DirectReply)
    assert told.answer.status is AnswerStatus.CANCELLED
