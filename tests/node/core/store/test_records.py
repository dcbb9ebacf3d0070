from collections.abc import Iterator
from pathlib import Path
from sqlite3 import Connection

import pytest

from canonical.base import Canonical
from canonical.contracts.matching.v1.cards import Index
from canonical.contracts.matching.v1.messages import Mentions, messages_key
from canonical.contracts.matching.v1.records import link_key
from canonical.message import Role
from node.core.store.store import open_store
from node.pipeline.contracts import records
from node.pipeline.contracts.attestation import SerializedDecision, decision_digest
from node.pipeline.contracts.records import MatchStateCache


@pytest.fixture
def connection(tmp_path: Path) -> Iterator[Connection]:
    connection = open_store(tmp_path / "store.db")
    yield connection
    connection.close()


def stored(connection: Connection) -> list[str]:
    return [row[0] for row in connection.execute("SELECT key FROM state ORDER BY key")]


def test_a_change_is_seen_before_it_is_written(connection: Connection):
    """An entry builds on what the one before it in the same batch has changed."""
    found = MatchStateCache()
    found.change({"a": Mentions(keys=("1",))})
    assert found.get(connection, "a") == Mentions(keys=("1",))
    assert stored(connection) == []


def test_the_attested_bytes_of_a_change_are_the_stored_ones(connection: Connection):
    """Nodes attest the very bytes that they keep; the last change of a batch is the one that stays."""
    found = MatchStateCache()
    found.change({"a": Mentions(keys=("1",)), "b": Mentions(keys=("2",)), "c": None})
    told = found.change({"a": Mentions(keys=("3",)), "b": None})
    found.write(connection)
    assert told["b"] is None
    assert connection.execute("SELECT key, value FROM state").fetchall() == [("a", told["a"])]


def test_written_records_are_there_after_a_restart(connection: Connection):
    found = MatchStateCache()
    found.change({"a": Mentions(keys=("1",)), "b": Mentions(keys=("2",))})
    found.write(connection)
    found.change({"a": None, "b": Mentions(keys=("3",))})
    found.write(connection)
    assert stored(connection) == ["b"]
    assert MatchStateCache().get(connection, "b") == Mentions(keys=("3",))
    assert MatchStateCache().get(connection, "a") is None


def test_an_evicted_record_is_read_again(connection: Connection, monkeypatch: pytest.MonkeyPatch):
    """Memory stays bounded however many trades there are, also while changes wait to be written."""
    monkeypatch.setattr(records, "RECENT_MAX", 2)
    found, asked = MatchStateCache(), list[str]()
    for names in ("abc", "de", "fg"):
        found.change({name: Mentions(keys=(name,)) for name in names})
        assert found.get(connection, names[0]) == Mentions(keys=(names[0],))
        found.write(connection)
    connection.set_trace_callback(asked.append)
    for name in "gfedcba":
        assert found.get(connection, name) == Mentions(keys=(name,))
    assert [statement[-3:] for statement in asked if "FROM state" in statement] == [
        "'e'",
        "'d'",
        "'c'",
        "'b'",
        "'a'",
    ]


def test_a_requested_record_stays_in_the_cache(connection: Connection, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(records, "RECENT_MAX", 2)
    found = MatchStateCache()
    found.change({"a": Mentions(keys=("a",))})
    found.write(connection)
    for name in "bcdefg":
        assert found.get(connection, "a") == Mentions(keys=("a",))
        found.change({name: Mentions(keys=(name,))})
        found.write(connection)
    connection.execute("DELETE FROM state")
    assert found.get(connection, "a") == Mentions(keys=("a",))


LARGE = Mentions(keys=tuple(map(str, range(records.HELD_CHARACTERS_MAX // 4))))


def test_only_the_latest_large_records_are_cached(connection: Connection, monkeypatch: pytest.MonkeyPatch):
    """Memory stays bounded however many funds the blocks have."""
    monkeypatch.setattr(records, "LARGE_MAX", 2)
    found, asked = MatchStateCache(), list[str]()
    for name in "abc":
        found.change({name: LARGE})
        found.write(connection)
    found.write(connection)  # of the next batch
    connection.set_trace_callback(asked.append)
    assert [found.get(connection, name) for name in "cbabc"] == [LARGE] * 5
    assert [statement[-2] for statement in asked if "FROM state" in statement] == ["a", "c"]


@pytest.mark.parametrize("later", [Mentions(keys=("1",)), Mentions(keys=(*LARGE.keys, "a")), None])
@pytest.mark.parametrize("earlier", [Mentions(keys=("2",)), LARGE])
def test_a_read_gets_the_latest_value_whatever_its_size(
    connection: Connection, monkeypatch: pytest.MonkeyPatch, earlier: Mentions, later: Mentions | None
):
    monkeypatch.setattr(records, "RECENT_MAX", 1)
    found = MatchStateCache()
    for record in (earlier, later):
        found.change({"a": record})
        found.write(connection)
        for other in "bc":  # they displace a small record
            found.change({other: Mentions(keys=(other,))})
            found.write(connection)
        assert found.get(connection, "a") == record


def test_a_large_record_is_forgotten_with_the_others(connection: Connection):
    found = MatchStateCache()
    found.change({"a": LARGE})
    found.write(connection)
    connection.execute("DELETE FROM state")
    found.forget()
    assert found.get(connection, "a") is None


def test_index_records_are_stored_but_not_attested(connection: Connection):
    """A node that cannot read a destroyed day comes to the same about all trades beside those of that day."""
    found = MatchStateCache()
    listed = {link_key("B/I", "common/C1"): Index(cards=("1\nbroker\nalone\ncommon/C1",))}
    said: dict[str, Canonical | None] = {messages_key("B/I", Role.BROKER, "R1"): Mentions(keys=("1",))}
    alone, both = found.change(said), found.change({**said, **listed})
    assert decision_digest("c", SerializedDecision((), alone)) == decision_digest(
        "c", SerializedDecision((), both)
    )
    assert decision_digest("c", SerializedDecision((), alone)) != decision_digest(
        "c", SerializedDecision((), {})
    )
    found.write(connection)
    assert MatchStateCache().get(connection, *listed) == next(iter(listed.values()))
