"""The finding about a FIX session that is never reset."""

import os
from pathlib import Path

from adapters.links.fix.settings import FixLinkSettings


def test_an_overgrown_store_asks_for_a_reset(tmp_path: Path):
    link = FixLinkSettings(role="acceptor", port=9878, sender_comp_id="US", target_comp_id="THEM")
    (index := tmp_path / "FIX.4.4-US-THEM.header").write_text("1,0,80 ")
    assert link.list_state_findings("desk", tmp_path) == ()
    os.truncate(index, 19_000_000)  # a year's heartbeats
    [finding] = link.list_state_findings("desk", tmp_path)
    assert "`yakujo fix reset desk`" in finding
