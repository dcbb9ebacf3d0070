"""A custodian's answer is planned for and indexed only if it changes something."""

from pathlib import Path
from unittest.mock import patch

from scenes.nodes.busy_provider import answer, build_provider, list_instructions, side
from scenes.nodes.scene import running
from scenes.settlement.instructed_custodians import settled
from scenes.stores.store_reader import open_reader

from node.pipeline.settlement.dispatch import instructor
from node.pipeline.trade_view.store_snapshot import StoreSnapshot

LIFE = (  # the status, the state that follows, whether the fund is planned, and whether it is indexed
    ("IPRC//PACK", "accepted", False, False),
    ("MTCH//MACH", "matched", False, False),
    ("SETT//PENF", "pending", False, True),
    ("MTCH//MACH", "matched", False, True),  # it ends the exception
    ("IPRC//REJT", "rejected", True, True),
    ("IPRC//PACK", "accepted", True, True),  # repaired
    (None, "settled", False, True),
)


async def test_only_an_answer_that_changes_something_costs_more_than_its_row(tmp_path: Path):
    async with running(build_provider(tmp_path)) as scene:
        node = scene.sp1
        for name in ("broker", "fix"):
            await node.arrives(name, side(name, 1))
        await scene.settled()
        for code, *expected in LIFE:
            with open_reader(node) as view, patch.object(instructor, "plan", wraps=instructor.plan) as plan:
                marks = StoreSnapshot(view.connection).known
                await node.arrives("custodian", answer(dict(list_instructions(node))["custodian"], code))
                await scene.settled()
                is_indexed = bool(StoreSnapshot(view.connection).instructed_since(marks))
            assert [settled(node)[0].state, plan.called, is_indexed] == expected, code
