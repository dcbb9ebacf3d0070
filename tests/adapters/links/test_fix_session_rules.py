"""The session rules that QuickFIX's acceptance tests publish, played at our port by a client on bare bytes.

test_fix_link_input.py and test_fix_front.py have those that are not here: a wrong checksum, a known number
with PossDupFlag, a number too low at logon, names and versions that nobody knows.
"""

from collections.abc import AsyncIterator, Iterator

import pytest
import pytest_asyncio
from scenes.peers.fix_peers import BareClient, Inbox, fix_text, free_port, running, session, value
from scenes.tooling.waits import until

from adapters.links.fix.link import FixLink
from adapters.links.fix.resend_requests import build_placeholder

pytest.importorskip("quickfix")
pytestmark = pytest.mark.asyncio(loop_scope="module")

AGAIN = (43, "Y"), (122, "20261122-00:00:00")
GAP_FILL = (123, "Y")


class Port:
    """Where clients connect, with sessions that nobody has used yet."""

    def __init__(self, link: FixLink, number: int, inbox: Inbox, names: Iterator[str]) -> None:
        self.link, self.number, self.inbox, self.names = link, number, inbox, names


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def port(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Port]:
    number, inbox, names = free_port(), Inbox(), [f"C{count}" for count in range(26)]
    sessions = [session(name, "acceptor", number) for name in names]
    async with running(sessions, tmp_path_factory.mktemp("sp"), inbox) as link:
        yield Port(link, number, inbox, iter(names))


class Client(BareClient):
    """A client with a session of its own. changed: what its messages have in the place of a right field."""

    def __init__(self, port: Port) -> None:
        self.name, self.port = next(port.names), port
        self.changed: dict[int, bytes] = {}
        super().__init__(self.name)

    async def log_on(self, *logon: tuple[int, str]) -> None:
        """Connect, and wait for the answer to the Logon."""
        await self.connect(self.port.number, *logon)

    def write(self, raw: bytes) -> None:
        """Send a message as it is, or with what is changed, and the right length and checksum."""
        super().write(changed(raw, self.changed) if self.changed else raw)

    def says(self, name: str, *header: tuple[int, str], number: int | None = None) -> None:
        """Send an execution of this name."""
        self.write(self.framed("8", *header, (17, name), number=number))

    def stored(self) -> list[str]:
        """The executions that were handed over."""
        return [value(each.raw, 17) for each in self.port.inbox.arrivals if each.client == self.name]

    async def hears(self, kind: str) -> bytes:
        """The first message of this type, when it is there; it is forgotten."""
        await until(lambda: any(value(raw, 35) == kind for raw in self.heard))
        found = next(raw for raw in self.heard if value(raw, 35) == kind)
        self.heard.remove(found)
        return found


@pytest_asyncio.fixture(loop_scope="module")
async def client(port: Port) -> AsyncIterator[Client]:
    one = Client(port)
    yield one
    await one.close()


def changed(raw: bytes, fields: dict[int, bytes]) -> bytes:
    """The message with other fields, each whole; an empty one is left out."""
    parts = [fields.get(int(part.partition(b"=")[0]), part) for part in raw.split(b"\x01")[2:-2]]
    body = b"".join(part + b"\x01" for part in parts if part)
    whole = b"8=FIX.4.4\x019=%d\x01%b" % (len(body), body)
    return whole + b"10=%03d\x01" % (sum(whole) % 256)


@pytest.mark.process
@pytest.mark.parametrize(
    ("tag", "field", "cause"),
    [
        (34, b"", "no tag 34"),
        (52, b"52=yesterday", "a wrong tag 52"),
        (98, b"", "no tag 98"),
        (108, b"", "no tag 108"),
        (108, b"108=often", "a wrong tag 108"),
        (56, b"56=ELSE", "is addressed to ELSE"),
    ],
)
async def test_a_logon_that_the_engine_cannot_read(
    client: Client, tag: int, field: bytes, cause: str
) -> None:
    """The connection is closed at once without an answer, and an operator can read why."""
    client.changed[tag] = field
    await client.log_on()
    assert (client.closed, client.heard) == (True, [])
    refused = client.port.link.refused_logons()[0]
    assert refused.client == client.name
    assert cause in refused.reason


@pytest.mark.process
async def test_a_number_too_high_at_logon(client: Client) -> None:
    """The client is let in, and asked for what is missing; a gap fill is enough."""
    for _ in range(4):
        client.framed("0")
    await client.log_on()
    assert value(await client.hears("2"), 7) == "1"
    client.write(client.framed("4", *AGAIN, GAP_FILL, (36, "6"), number=1))
    client.says("A")
    await until(lambda: client.stored() == ["A"])


@pytest.mark.process
async def test_numbers_restart_where_the_client_asks_for_it(client: Client) -> None:
    """The answer to a logon with ResetSeqNumFlag has the flag, too, and number 1."""
    client.framed("0")
    client.changed[34] = b"34=1"
    await client.log_on((141, "Y"))
    answer = await client.hears("A")
    assert (value(answer, 34), value(answer, 141)) == ("1", "Y")


@pytest.mark.process
async def test_a_number_too_high(client: Client) -> None:
    """The engine requests the gap, and accepts messages and a gap fill. Nothing is lost or doubled."""
    await client.log_on()
    client.says("A")
    client.says("C", number=5)
    asked = await client.hears("2")
    assert (value(asked, 7), value(asked, 16)) == ("3", "4")
    await until(lambda: client.stored() == ["A"])
    client.says("B", *AGAIN, number=3)
    client.write(client.framed("4", *AGAIN, GAP_FILL, (36, "5"), number=4))
    client.says("C", *AGAIN, number=5)
    client.says("D", number=6)
    await until(lambda: "D" in client.stored())
    assert client.stored() == ["A", "B", "C", "D"]


@pytest.mark.process
async def test_a_gap_fill_takes_nothing_back(client: Client) -> None:
    """An engine that keeps no messages fills the gap alone: what has come behind it is read."""
    client.framed("8", (17, "LOST"))
    client.framed("8", (17, "LOST"))
    await client.log_on()
    client.says("A")
    asked = await client.hears("2")
    assert (value(asked, 7), value(asked, 16)) == ("1", "2")
    client.write(client.framed("4", *AGAIN, GAP_FILL, (36, "3"), number=1))
    client.says("B")
    await until(lambda: client.stored() == ["A", "B"])


@pytest.mark.process
async def test_both_sides_have_a_gap(client: Client) -> None:
    """As after a takeover: the client's ResendRequest comes behind its own gap, and counts as a number."""
    client.framed("8", (17, "LOST"))
    await client.log_on()
    client.write(client.framed("2", (7, "1"), (16, "0")))
    client.says("B")
    await client.hears("2")
    client.says("A", *AGAIN, number=1)
    await until(lambda: client.stored() == ["A", "B"])


@pytest.mark.process
async def test_a_gap_right_behind_the_logon(client: Client) -> None:
    """After failed logons, an engine stores a message without sending it while its Logon is unanswered."""
    client.framed("0"), client.framed("0")
    await client.log_on()
    client.framed("8", (17, "UNSENT"))
    client.write(client.framed("2", (7, "1"), (16, "0")))
    await client.hears("2")
    client.write(client.framed("4", *AGAIN, GAP_FILL, (36, "3"), number=1))
    client.says("B", number=6)
    assert value(await client.hears("2"), 7) == "4"
    client.says("A", *AGAIN, number=4)
    await until(lambda: client.stored() == ["A", "B"])


@pytest.mark.process
async def test_a_number_too_low(client: Client) -> None:
    """Without PossDupFlag it ends the session: one side has lost its numbers."""
    await client.log_on()
    client.says("A")
    client.says("B", number=2)
    assert "MsgSeqNum too low, expecting 3 but received 2" in value(await client.hears("5"), 58)
    await until(lambda: client.closed and client.stored() == ["A"])


@pytest.mark.process
async def test_sequence_reset(client: Client) -> None:
    """Numbers go on where the client says, but never back."""
    await client.log_on()
    client.write(client.framed("4", (36, "10")))
    client.says("A", number=10)
    client.write(client.framed("4", (36, "5"), number=11))
    reject = await client.hears("3")
    assert (value(reject, 45), value(reject, 372), value(reject, 373)) == ("11", "4", "5")
    client.says("B", number=11)
    await until(lambda: client.stored() == ["A", "B"])


@pytest.mark.process
async def test_a_test_request_is_answered(client: Client) -> None:
    """By a heartbeat with its text."""
    await client.log_on()
    client.write(client.framed("1", (112, "ARE YOU THERE")))
    assert value(await client.hears("0"), 112) == "ARE YOU THERE"


@pytest.mark.process
@pytest.mark.parametrize("off", [-5, 5])
async def test_a_wrong_body_length(client: Client, off: int) -> None:
    """The message is ignored, and asked for again when the next one comes."""
    await client.log_on()
    raw = client.framed("8", (17, "A"))
    length = int(value(raw, 9))
    client.write(raw.replace(b"\x019=%d" % length, b"\x019=%d" % (length + off)))
    client.says("B")
    client.says("C")
    assert value(await client.hears("2"), 7) == "2"
    for number, name in enumerate("ABC", 2):
        client.says(name, *AGAIN, number=number)
    await until(lambda: client.stored() == ["A", "B", "C"])


@pytest.mark.process
@pytest.mark.parametrize(
    ("tag", "field", "cause"), [(52, b"52=20200101-00:00:00", "10"), (49, b"49=OTHER", "9")]
)
async def test_a_header_that_cannot_be_right(client: Client, tag: int, field: bytes, cause: str) -> None:
    """A wrong SendingTime or CompID ends the session with its cause. The node keeps the message."""
    await client.log_on()
    client.changed[tag] = field
    client.says("A")
    reject = await client.hears("3")
    assert (value(reject, 45), value(reject, 373)) == ("2", cause)
    await client.hears("5")
    assert client.stored() == []
    assert [value(raw, 17) for name, raw, _ in client.port.inbox.rejects if name == client.name] == ["A"]


@pytest.mark.process
async def test_messages_that_a_client_skips_are_reported(client: Client) -> None:
    """An engine that keeps no messages skips what has not arrived: a person has to ask for it."""
    await client.log_on()
    client.says("A")
    client.framed("8", (17, "LOST"))
    lost = client.framed("8", (17, "GARBLED"))
    client.write(lost.replace(b"GARBLED", b"GARBLES"))
    client.says("B")
    asked = await client.hears("2")
    assert (value(asked, 7), value(asked, 16)) == ("3", "4")
    client.write(client.framed("4", *AGAIN, GAP_FILL, (36, "5"), number=3))
    await until(lambda: client.stored() == ["A", "B"])
    assert client.port.link.has_new_faults()
    [told] = [
        text for about, text in client.port.link.faults().items() if about.startswith(f"{client.name}/")
    ]
    assert "its messages 3 to 4 never arrived" in told
    assert not client.port.link.has_new_faults()


@pytest.mark.process
async def test_heartbeats_are_left_out_in_silence(client: Client) -> None:
    """An engine that sends messages again keeps them all: it skips only session messages."""
    await client.log_on()
    client.framed("0")
    client.framed("8", (17, "A"))
    client.says("B")
    await client.hears("2")
    client.write(client.framed("4", *AGAIN, GAP_FILL, (36, "3"), number=2))
    client.says("A", *AGAIN, number=3)
    await until(lambda: client.stored() == ["A", "B"])
    assert not [about for about in client.port.link.faults() if about.startswith(f"{client.name}/")]


@pytest.mark.process
async def test_a_dead_connection_keeps_nobody_out(client: Client) -> None:
    """Neither side notices a failed network, so the node asks the old connection for a sign of life."""
    await client.log_on()
    client.says("A")
    await until(lambda: client.stored() == ["A"])
    again = BareClient(client.name)
    again.framed("8"), again.framed("8")
    await again.connect(client.port.number)
    assert [value(raw, 35) for raw in again.heard] == ["A"]
    await until(lambda: client.closed)
    again.write(again.framed("8", (17, "B")))
    await until(lambda: client.stored() == ["A", "B"])
    await again.close()


@pytest.mark.process
async def test_a_placeholder_has_the_header_of_its_logon_and_no_password() -> None:
    """A client's dictionary may require SenderSubID in every message."""
    header = (49, "C"), (50, "DESK"), (56, "SP"), (34, "7"), (52, "20261122-00:00:00")
    made = build_placeholder(fix_text((35, "A"), *header, (98, "0"), (108, "30"), (554, "secret")))
    fields = made.decode().split("\x01")[2:-2]
    assert fields[0] == "35=0"
    assert sorted(fields[1:]) == sorted(f"{tag}={text}" for tag, text in (*header, *AGAIN))
