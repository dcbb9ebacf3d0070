"""Plan every fund again on nodes at rest. Whatever that changes is a retry that the node has missed."""

from unittest.mock import patch

from node.core.store.statements import declare
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor
from scenes.nodes.scene import Scene, until

_TRADES = """SELECT DISTINCT institution, trade FROM instructing JOIN outcome
    ON institution IN (outcome ->> 'broker', outcome ->> 'investor') WHERE kind = 'result'"""
_STATE = (
    "SELECT reference, instruction, standing, latest, dispatched FROM instruction ORDER BY reference",
    "SELECT reference, hold FROM hold ORDER BY reference",
    "SELECT COUNT(*) FROM delivery",
    "SELECT COUNT(*) FROM clearance",
)


async def assert_plans_at_rest(scene: Scene) -> None:
    """Assert that planning every trade again changes no instruction, hold or delivery."""
    await scene.settled()
    await scene.settled()  # a retry follows its cause in the next round of the periodic tasks
    nodes = [one for one in scene.nodes.values() if one.task is not None]
    before, planned = [[node.rows(query) for query in _STATE] for node in nodes], {}

    def plan_all(instructor, connection, sp, _today):
        if sp not in planned:
            planned[sp] = connection.execute(declare(_TRADES, "outcome")).fetchall()
            for lei, trade in planned[sp]:
                instructor.advance(connection, lei, trade)

    with patch.object(SettlementInstructor, "retry_held", plan_all):
        await until(lambda: len(planned) == len(nodes))
    await scene.settled()
    assert any(planned.values())
    assert [[node.rows(query) for query in _STATE] for node in nodes] == before
