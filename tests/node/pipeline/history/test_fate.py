"""What a node knows of a client's message when the ledger cannot tell."""

from contextlib import closing
from pathlib import Path

from node.core.store.store import STORE_FILE, open_store
from node.pipeline.history.message_state import list_unpublished


def test_what_only_this_store_has_is_named_as_its_client_knows_it(tmp_path: Path):
    """A host whose place another has taken says which files its operator must send again there."""
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        for number, (state, origin) in enumerate(
            (
                ("stored", f"a.csv:12.34:{'0' * 64}"),
                ("ordered", f"b.csv:12.35:{'1' * 64}"),
                ("stored", "key:7"),
            ),
            start=1,
        ):
            connection.execute(
                "INSERT INTO raw (id, client, origin, received, digest, bytes, state)"
                " VALUES (?, 'client', ?, 0, '', x'', ?)",
                (number, origin, state),
            )
        assert list_unpublished(connection) == ["client: a.csv", "client: key:7"]
