"""A plain QuickFIX client lives through midnights and a weekend, in each way of resetting its numbers."""

import asyncio
import os
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from quickfix_client import QuickfixClient
from scenes.peers.fix_peers import BareClient, Inbox, deliver, free_port, report, running, session, value
from scenes.tooling.waits import until

from adapters.links.fix.link import FixLink
from adapters.links.fix.settings import FixSession
from adapters.links.fix.store import read_epoch, read_next_numbers
from adapters.origin_marks import RENUMBERED

pytestmark = pytest.mark.process
ROLES = pytest.mark.parametrize("role", ["acceptor", "initiator"])
FOLLOWS = {"reset_on": ["client_reset"]}
LOCKED, UNREAD = "broker/sequence numbers", "broker/unread messages"


class Days:
    """A session in which the node has `role`. Both ends are stopped overnight, and keep their stores."""

    def __init__(self, root: Path, role: str) -> None:
        self.state, self.role, self.port = root / "node", role, free_port()
        self.inbox, self.client = Inbox(), QuickfixClient(root / "client", "BROKER")
        self.link_settings, self.engine_settings = {}, ()
        self.start, self.end = (f"{datetime.now(UTC) + timedelta(hours=h):%H:%M:%S}" for h in (-6, 6))
        self.engine_hours = ("NonStopSession=N", f"StartTime={self.start}", f"EndTime={self.end}")

    @property
    def session(self) -> FixSession:
        """The node's settings."""
        names = {"client": "broker", "sender_comp_id": "YAKUJO", "target_comp_id": "BROKER"}
        return FixSession(role=self.role, port=self.port, reconnect_seconds=1, **names, **self.link_settings)

    @asynccontextmanager
    async def day(self, *queued: str) -> AsyncIterator[FixLink]:
        """Run both ends. The client's engine has stored `queued` before it can log on."""
        accepting = ("ConnectionType=acceptor", f"SocketAcceptPort={self.port}")
        self.client.start(self.port, *accepting * (self.role == "initiator"), *self.engine_settings)
        await self.queue(*queued)
        async with running([self.session], self.state, self.inbox) as link:
            yield link
            await link.release(["broker"])
        self.client.stop()

    async def queue(self, *names: str) -> None:
        """Have the client's engine store these messages."""
        for name in names:
            self.client.send(report(name))
        if names:
            last, folder = f"755={names[-1]}\x01".encode(), self.client.folder
            await until(lambda: any(last in one.read_bytes() for one in folder.glob("*.body")))

    async def exchange(self, link: FixLink, name: str) -> None:
        """Send one message in each direction."""
        await deliver(link, "broker", name, report(name))
        await until(lambda: name in self.client.list_values(755))
        self.client.send(report(name))
        await until(lambda: name in self.inbox.references())

    async def first_day(self) -> None:
        """Exchange A, B and C."""
        async with self.day() as link:
            for name in "ABC":
                await self.exchange(link, name)
            for _ in range(8):  # in place of a day's heartbeats
                await link.order("broker", "test")

    def pass_days(self, days: int) -> None:
        """Make the node's store this much older, and the client's too if it has hours."""
        old = read_epoch(self.state, self.session.name)
        age = days * 86_400 * 10**9
        for file in self.state.glob(f"{self.session.name}.*"):
            modified = file.stat().st_mtime_ns - age
            file.write_bytes(file.read_bytes().replace(old.encode(), b"%x" % (int(old, 16) - age)))
            os.utime(file, ns=(modified, modified))
        has_hours = "NonStopSession=N" in self.engine_settings
        for file in (
            *self.state.glob("*.session"),
            *(self.client.folder.glob("*.session") if has_hours else ()),
        ):
            times = (file.stat().st_mtime_ns,) * 2
            file.write_text(f"{datetime.now(UTC) - timedelta(days=days):%Y%m%d-%H:%M:%S}")
            os.utime(file, ns=times)

    def read_client_numbers(self) -> tuple[int, int]:
        """Read the numbers that the client sends and expects next."""
        return read_next_numbers(self.client.folder, "FIX.4.4-BROKER-YAKUJO")

    def set_client_numbers(self, sending: int, receiving: int) -> None:
        """Set them, as an operator or a restored backup does."""
        (self.client.folder / "FIX.4.4-BROKER-YAKUJO.seqnums").write_text(f"{sending:020} : {receiving:020}")

    def list_read(self) -> list[str]:
        """List the client's messages, without the replays that the node knows for old ones."""
        return [value(one.raw, 755) for one in self.inbox.arrivals if not one.origin.endswith(RENUMBERED)]


@pytest.fixture
def days(tmp_path: Path, role: str) -> Iterator[Days]:
    yield (found := Days(tmp_path, role))
    found.client.stop()


@ROLES
@pytest.mark.parametrize("way", ["by flag", "by schedule", "silently", "never", "store lost"])
async def test_each_message_is_read_once_over_two_midnights_and_a_weekend(days: Days, way: str):
    days.link_settings, days.engine_settings = {
        "by flag": ({"reset_on": ["logon"] * (days.role == "initiator")}, ("ResetOnLogon=Y",)),
        "by schedule": ({"start_time": days.start, "end_time": days.end}, days.engine_hours),
        "silently": (FOLLOWS, days.engine_hours),
        "never": (FOLLOWS, ()),
        "store lost": (FOLLOWS, ()),
    }[way]
    await days.first_day()
    sent = ["A", "B", "C"]
    for name, nights in (("Thursday", 1), ("Friday", 1), ("Monday", 3)):
        days.pass_days(nights)
        if way == "store lost":
            days.client.reset_numbers()
        queued = [] if way == "by flag" else [f"queued on {name}"]  # 141=Y empties the engine's own queue
        async with days.day(*queued) as link:
            await days.exchange(link, name)
            assert not link.faults()
        sent += [*queued, name]

    assert days.inbox.references() == days.list_read() == sent
    assert days.client.list_values(755) == ["A", "B", "C", "Thursday", "Friday", "Monday"]
    assert (days.read_client_numbers()[0] > len(sent)) is (way == "never")


@ROLES
@pytest.mark.parametrize("queued", [1, 20], ids=["counting up", "beyond the expected number at once"])
async def test_a_reset_without_a_rule_raises_an_alarm_until_the_operator_follows_it(days: Days, queued: int):
    await days.first_day()
    days.pass_days(1)
    expected, _ = days.read_client_numbers()
    days.client.reset_numbers()
    async with days.day(*(names := [f"Q{one}" for one in range(queued)])) as link:
        await until(link.has_new_faults)
        assert "`yakujo fix reset broker`" in link.faults()[LOCKED]
        await until(lambda: days.read_client_numbers()[0] > max(expected, queued) + 3)
        assert days.inbox.references() == days.client.list_values(755) == ["A", "B", "C"]
    async with days.day() as link:  # neither end's restart lifts the lock
        await until(lambda: link.refused_logons() or link.has_new_faults())
        assert [*link.faults()] == [LOCKED]
        await link.order("broker", "reset")
        await days.exchange(link, "D")
        assert not link.faults()

    assert days.list_read() == ["A", "B", "C", *names, "D"]
    assert days.client.list_values(755) == ["A", "B", "C", "D"]


@ROLES
async def test_a_client_that_has_repaired_its_number_is_accepted_and_asked_about_the_gap(days: Days):
    await days.first_day()
    days.set_client_numbers(1, (numbers := days.read_client_numbers())[1])
    async with days.day() as link:
        await until(lambda: LOCKED in link.faults())
    days.set_client_numbers(numbers[0] + 10, days.read_client_numbers()[1])
    async with days.day() as link:
        await days.exchange(link, "D")
        assert [*link.faults()] == [UNREAD]
    assert days.inbox.references() == days.client.list_values(755) == ["A", "B", "C", "D"]


@ROLES
@pytest.mark.parametrize("rule", [FOLLOWS, {}], ids=["followed", "reset by the operator"])
async def test_a_client_that_has_only_fallen_behind_loses_and_doubles_nothing(days: Days, rule: dict):
    days.link_settings = rule
    await days.first_day()
    await asyncio.sleep(1)  # a message of the last second in which the client was heard counts as an old one
    behind = int(value(days.inbox.arrivals[-1].raw, 34))
    days.set_client_numbers(behind, days.read_client_numbers()[1])  # it still has A and B to replay
    async with days.day("queued") as link:
        if not rule:
            await until(lambda: LOCKED in link.faults())
            await link.order("broker", "reset")
        await days.exchange(link, "D")
        assert not link.faults()

    assert days.inbox.references() == ["A", "B", "C", "A", "B", "queued", "D"]
    assert days.list_read() == ["A", "B", "C", "queued", "D"]
    assert days.client.list_values(755) == ["A", "B", "C", "D"]


@ROLES
async def test_a_client_that_misses_the_opening_goes_on_until_it_resets(days: Days):
    days.link_settings = {"start_time": days.start, "end_time": days.end}
    await days.first_day()
    days.pass_days(1)
    async with days.day("before its reset") as link:
        await days.exchange(link, "D")
    await asyncio.sleep(1)  # a message of the last second in which the client was heard counts as an old one
    days.client.reset_numbers()
    async with days.day("after it") as link:
        await days.exchange(link, "E")
        assert not link.faults()
    sent = ["A", "B", "C", "before its reset", "D", "after it", "E"]
    assert days.inbox.references() == days.list_read() == sent
    assert days.client.list_values(755) == ["A", "B", "C", "D", "E"]


@ROLES
async def test_a_client_whose_clock_is_ahead_gets_in_at_the_opening(days: Days):
    days.link_settings = {"start_time": days.start, "end_time": days.start, "time_zone": "UTC"}
    await days.first_day()
    await asyncio.sleep(1)  # the hours and the record have whole seconds
    days.client.reset_numbers()
    async with days.day("queued") as link:
        await until(lambda: LOCKED in link.faults() and days.read_client_numbers()[1] > 1)
    now = f"{datetime.now(UTC):%H:%M:%S}"
    days.link_settings |= {"start_time": now, "end_time": now}
    async with days.day() as link:
        await days.exchange(link, "D")
        assert not link.faults()
    assert days.list_read() == ["A", "B", "C", "queued", "D"]


@pytest.mark.parametrize("role", ["initiator"])
async def test_an_operators_141_is_followed_by_an_alarm_because_it_empties_the_clients_queue(days: Days):
    async with days.day() as link:
        await days.exchange(link, "A")
        await link.order("broker", "reset")
        await days.exchange(link, "B")
        assert [*link.faults()] == [UNREAD]
    assert value(days.inbox.arrivals[-1].raw, 34) == "2"


@pytest.mark.parametrize("waits", [True, False], ids=["waits for the response", "hangs up"])
async def test_only_a_logout_whose_sender_waits_confirms_what_was_on_its_way(tmp_path: Path, *, waits: bool):
    port, first, second = free_port(), BareClient("BRK"), BareClient("BRK")
    async with running([session("BRK", "acceptor", port, **FOLLOWS)], tmp_path, Inbox()) as link:
        await first.connect(port)
        await deliver(link, "BRK", "A", report("A"))
        await until(lambda: len(first.heard) == 2)
        first.write(first.framed("5"))
        if waits:
            await until(lambda: first.closed)
        await first.close()
        await until(lambda: not link.connected("BRK"))
        await second.connect(port)
        await deliver(link, "BRK", "B", report("B"))
        await until(lambda: value(second.heard[-1], 755) == "B")
        await second.close()
    assert [(value(one, 755), value(one, 97)) for one in second.heard[1:]] == [("A", "Y")] * (not waits) + [
        ("B", "")
    ]


@pytest.mark.parametrize("is_closed_first", [False, True], ids=["resets at each logon", "opens late"])
async def test_an_acceptor_that_answers_with_1_again_is_read_or_alarmed(
    tmp_path: Path, *, is_closed_first: bool
):
    connections = Counter()

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(asyncio.IncompleteReadError, OSError):
            await reader.readuntil(b"\x0110=")
            connections.update(["all"])
            peer, count = BareClient("BRK"), connections["all"]
            if is_closed_first and count == 1:
                writer.write(peer.framed("5"))
                return
            writer.write(peer.framed("A", (98, "0"), (108, "30")) + peer.framed("8", (755, f"E{count}")))
            await until(lambda: f"E{count}" in inbox.references() or reader.at_eof())

    port, inbox = free_port(), Inbox()
    words = {"role": "initiator", "port": port, "reconnect_seconds": 1, "sender_comp_id": "SP"}
    ours = FixSession(client="BRK", target_comp_id="BRK", **words, **({} if is_closed_first else FOLLOWS))
    async with (
        await asyncio.start_server(answer, "127.0.0.1", port),
        running([ours], tmp_path, inbox) as link,
    ):
        read = ["E2"] if is_closed_first else ["E1", "E3"]  # to follow a reset, the node has to hang up
        await until(lambda: inbox.references()[:2] == read)
        assert [*link.faults()] == ([] if is_closed_first else ["BRK/unread messages"])


@pytest.mark.parametrize("way", ["141=Y", "operator", "logout", "disconnect"])
async def test_a_gap_outlasts_a_logout_and_a_restart_and_is_reported_at_the_reset(tmp_path: Path, way: str):
    port, first, second = free_port(), BareClient("BRK"), BareClient("BRK")
    is_at_once = way in ("logout", "disconnect")
    ours = session("BRK", "acceptor", port, reset_on=[way] * is_at_once)
    async with running([ours], tmp_path, Inbox()) as link:
        await first.connect(port)
        first.framed("8", (17, "BUST"))
        first.write(first.framed("5"))
        await until(lambda: first.closed and not link.connected("BRK"))
        await first.close()
        assert is_at_once or not link.faults()
    async with running([ours], tmp_path, Inbox()) as link:
        if way == "operator":
            await until(lambda: link.child_pid is not None)
            await link.order("BRK", "reset")
        elif way == "141=Y":
            await second.connect(port, (141, "Y"))
            await second.close()
        await until(lambda: "its message 2 never arrived" in str(link.faults()))


@pytest.mark.parametrize("words", [{789: "9"}, {58: "bad number"}], ids=["789", "no number"])
async def test_a_logout_in_other_words_is_followed_or_shown(tmp_path: Path, words: dict[int, str]):
    port, client = free_port(), BareClient("BRK")
    async with running([session("BRK", "acceptor", port)], tmp_path, Inbox()) as link:
        client.framed("0")
        await client.connect(port)
        client.write(client.framed("5", *words.items()))
        await until(lambda: client.closed and not link.connected("BRK"))
        await client.close()
        [status], refused = link.status(), [one.reason for one in link.refused_logons()]
    if 789 in words:
        assert (status.next_sent >= 9, refused) == (True, [])
    else:
        assert "first logon after a reset" in refused[0]


async def test_many_initiated_sessions_each_reconnect_after_every_logout(tmp_path: Path):
    logons = Counter()

    async def log_out(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(asyncio.IncompleteReadError, OSError):
            name = value(await reader.readuntil(b"\x0110="), 56)
            logons[name] += 1
            writer.write(peers[name].framed("A", (98, "0"), (108, "30")))
            await asyncio.sleep(0.13 * ((int(name[1:]) + logons[name]) % 8))
            writer.write(peers[name].framed("5"))
            await reader.readuntil(b"\x0135=5\x01")

    peers, port = {f"C{one}": BareClient(f"C{one}") for one in range(12)}, free_port()
    words = {"role": "initiator", "port": port, "reconnect_seconds": 1, "sender_comp_id": "SP"}
    sessions = [FixSession(client=name, target_comp_id=name, **words) for name in peers]
    async with await asyncio.start_server(log_out, "127.0.0.1", port), running(sessions, tmp_path, Inbox()):
        await until(lambda: all(logons[name] >= 6 for name in peers))


@ROLES
@pytest.mark.parametrize("has_reset", [False, True], ids=["relies on midnight", "has reset at the opening"])
async def test_an_upgrade_resets_no_session_that_has_run_past_its_opening(days: Days, *, has_reset: bool):
    await days.first_day()
    days.pass_days(1)
    os.utime(days.state / f"{days.session.name}.stored", (datetime.now(UTC).timestamp() - 60,) * 2)
    epoch = read_epoch(days.state, days.session.name)
    opening = days.start if days.start != "00:00:00" else "00:00:01"
    days.link_settings = {"start_time": opening, "end_time": opening}
    if has_reset:
        days.client.reset_numbers()
    async with days.day("queued") as link:
        await days.exchange(link, "D")
        assert not link.faults()
    assert (read_epoch(days.state, days.session.name) != epoch) is has_reset
    assert days.list_read() == ["A", "B", "C", "queued", "D"]
