"""Random trades in random layouts: what is sent equals the trades, or nothing is sent."""

import os
from pathlib import Path
from typing import Any

import pytest
from random_uploads import RandomUpload, trade_of
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, SERVED, founded
from scenes.nodes.scene import in_folder, running
from uploading import answered, sent

from canonical.submission import SUBMISSION
from node.pipeline.clients.staff import staff_name
from node.pipeline.replica.assembly import business_date
from node.workflow.action_handlers.dispatcher import ActionDispatcher

SEEDS = range(5_000 if os.environ.get("YAKUJO_TESTS_SEARCH") else 300)


@pytest.mark.heavy
@pytest.mark.parametrize("accepts_defaults", [False, True])
def test_uploads_equal_their_trades_and_nearly_all_sound_files_are_sent(
    record_property: Any, *, accepts_defaults: bool
):
    sound, refused = 0, []
    for seed in SEEDS:
        upload = RandomUpload(seed)
        if accepts_defaults and upload.currency != "JPY" and upload.currency_at == "nowhere":
            continue  # yen is preselected for a Japanese share, and nothing in this file contradicts it
        preview = answered(upload.file, upload.accept_default if accepts_defaults else upload.answer)
        sound += not upload.is_damaged
        if preview.can_be_sent:
            assert sorted(map(trade_of, sent(preview))) == sorted(upload.trades), seed
        elif not upload.is_damaged:
            refused.append(seed)
    record_property("sound files that are sent", f"{sound - len(refused)} of {sound}")
    assert len(refused) <= 0.05 * sound, refused


async def test_the_brokers_node_reads_the_same_trades_from_the_ledger(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger())
    for node in scene.nodes.values():
        node.network = founded(SERVED, also=("F3",))
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    expected = []
    async with running(scene):
        for upload in map(RandomUpload, range(25)):
            preview = answered(upload.file, upload.answer)
            if preview.can_be_sent:
                await scene.sp2.arrives(staff_name(INVESTOR), preview.raw)
                await scene.settled()
                expected += upload.trades
        rows = scene.sp1.rows("SELECT submission FROM said WHERE fault IS NULL")
    said = [list(SUBMISSION.validate_json(text).messages) for (text,) in rows]
    assert len(expected) > 50
    assert sorted(trade_of(messages) for messages in said if hasattr(messages[0], "terms")) == sorted(
        expected
    )
