"""Users who propose and approve standing settlement instructions."""

from typing import Any

from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import Node
from scenes.page.page_users import person

from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.users.user import User

WITH_BACKUP = {"sp1": (BROKER,), "sp2": (INVESTOR, RIVAL), "sp3": (INVESTOR,)}
TANAKA, SUZUKI = person("tanaka", INVESTOR, "act", "approve"), person("suzuki", INVESTOR, "approve")
SMITH, JONES = person("smith", BROKER, "act"), person("jones", BROKER, "approve")
OF_BROKER = {"market": "JP", "own": {"agent": "AGNTJPJT", "account": "67890"}}


async def asked(node: Node, who: User, about: str, **what: Any) -> ActionStatus:
    assert node.desk is not None
    return (await node.desk.handle_as(who, about, what)).status


async def proposed(node: Node, who: User, **detail: Any) -> str:
    """Have somebody propose a detail; the change's id."""
    detail = {"since": "2020-01-01", "place": "JJSDJPJT", **detail}
    for _ in range(2):  # pressed twice, it is proposed once
        assert await asked(node, who, "propose details", details=[detail]) is ActionStatus.PROPOSED
    return node.rows("SELECT id FROM standing_change ORDER BY position")[-1][0].hex()
