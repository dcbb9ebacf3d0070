"""`status` names the instructions that cannot be archived, and its remedy lets them go."""

import io
import re
from datetime import datetime

from rich.console import Console
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import running
from scenes.settlement.instructed_custodians import agreed, answered, list_sent_to, status
from scenes.settlement.settlement_views import confirmation, with_custodian
from scenes.stores.archiving import Archiver
from scenes.stores.store_reader import open_reader

from node.cli.status import MarketClock, print_status
from node.consortium.setup.settings import ArchivedDaysSettings
from node.reporting.inspection import archive_status
from node.reporting.inspection.status import read_node_status
from node.reporting.inspection.store_reader import StoreReader


def show_status(node, monkeypatch, day):
    """Return what `status` prints on a day, at a node that archives after a week."""
    monkeypatch.setattr(archive_status, "current_time", lambda: datetime.fromisoformat(f"{day}T08:00+09:00"))
    weekly = {"old_days": ArchivedDaysSettings(folder=node.folder, after_days=7)}
    with open_reader(node) as view:
        reader = StoreReader(node.settings.model_copy(update=weekly), node.network, view.connection)
        found = read_node_status(reader, [])
    screen = io.StringIO()
    print_status(found, MarketClock("Asia/Tokyo"), Console(file=screen, width=80))
    return " ".join(screen.getvalue().split())


async def test_unconfirmed_instructions_are_named_until_the_custodian_confirms(tmp_path, monkeypatch):
    scene = with_custodian(tmp_path)
    node, archiver = scene.sp2, Archiver(scene.sp2)
    async with running(scene):
        await agreed(scene, "FIRST")  # two funds, due on 25 November
        references = list_sent_to(node, "custodian", r"SEME//(\S+)")
        instructions = list_sent_to(node, "custodian", r"(?s).+")
        await answered(scene, status(references[0], "MTCH//MACH"))
        await archiver.archive()
        assert "never confirmed" not in show_status(node, monkeypatch, "2026-12-02")
        shown = show_status(node, monkeypatch, "2026-12-03")
        assert (
            f"client custodian: 2 instructions of {INVESTOR} never confirmed, due since 2026-11-25" in shown
        )
        assert all(word in shown for word in (*references, "cannot be archived", "MT536"))

        for sent in instructions:
            fields = (r"SEME//(\S+)", r"UNIT/(\d+)", r"SETT//JPY(\d+)", r"SAFE//(\S+)")
            await answered(scene, confirmation(*(re.search(field, sent)[1] for field in fields)))
        assert "never confirmed" not in show_status(node, monkeypatch, "2026-12-03")

        await agreed(scene, "LATER")  # a table's last row always stays
        await archiver.archive()
        assert not {name for (name,) in node.rows("SELECT reference FROM instruction")} & set(references)
