"""The provider that a firm sends through does not depend on the order in which relationships catch up."""

from contextlib import closing

import pytest

from node.core.store import decrypted_table
from node.core.store.file import open_store


@pytest.mark.parametrize(
    ("between", "since"), [(("FIRM", "sp1"), 3), (("OTHER", "sp2"), 3), (("FIRM", "sp2"), 9)]
)
def test_a_route_begins_at_the_first_of_its_submissions(tmp_path, between, since):
    with closing(open_store(tmp_path / "store")) as store:
        sender, sp = between
        decrypted_table.insert(store, decrypted_table.DecryptedRow(5, sender, "", None, "{}", sp, b""))
        decrypted_table.set_last_provider(store, "FIRM", "sp1", 9)
        decrypted_table.backdate_route(store, "FIRM", 3)
        assert decrypted_table.read_route(store, "FIRM") == ("sp1", since)
