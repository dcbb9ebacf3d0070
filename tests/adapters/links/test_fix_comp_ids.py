"""CompIDs as firms have them: with hyphens, dots and underscores."""

from pathlib import Path

import pytest
from scenes.peers.fix_peers import BareClient, Inbox, free_port, running, session, value
from scenes.tooling.waits import until

from adapters.links.fix.settings import FixSession
from adapters.links.fix.store import read_next_numbers


def copied_files(one: FixSession, state: Path) -> set[Path]:
    folder, patterns, _ = one.replicated_files(one.client, state)
    return {path for pattern in patterns for path in folder.glob(pattern)}


def read_expected_numbers(sessions: list[FixSession], state: Path) -> list[int]:
    """The next incoming number of each session, from the files that a standby copies."""
    paths = [path for one in sessions for path in copied_files(one, state) if path.suffix == ".seqnums"]
    return [read_next_numbers(path.parent, path.stem)[1] for path in paths]


@pytest.mark.process
async def test_sessions_whose_joined_comp_ids_are_equal_keep_their_own_numbers(tmp_path: Path) -> None:
    """Also over a restart, and on a standby. A session without a hyphen has its files where they were."""
    pytest.importorskip("quickfix")
    port, inbox = free_port(), Inbox()
    pairs = [("A-B", "C"), ("A", "B-C"), ("SP_1", "OMS.NY")]
    sessions = [session(theirs, "acceptor", port, sender_comp_id=ours) for ours, theirs in pairs]
    clients = [BareClient(theirs, target=ours) for ours, theirs in pairs]
    for start in (1, 2):
        async with running(sessions, tmp_path, inbox):
            for count, client in enumerate(clients, 1):
                client.heard.clear()
                await client.connect(port)
                for _ in range(count):
                    client.write(client.framed("8", (17, "E")))
            await until(lambda: len(inbox.arrivals) == 6 * start)  # noqa: B023 - awaited at once
            for client in clients:
                assert [(value(raw, 35), value(raw, 34)) for raw in client.heard] == [("A", str(start))]
                await client.close()
            # A session counts a message only once the node has stored it, which is after its arrival.
            await until(lambda due=3 + 9 * start: sum(read_expected_numbers(sessions, tmp_path)) == due)
    assert read_next_numbers(tmp_path, "FIX.4.4-SP_1-OMS.NY")[1] == 9
    assert read_expected_numbers(sessions, tmp_path) == [5, 7, 9]
    assert not copied_files(sessions[0], tmp_path) & copied_files(sessions[1], tmp_path)
