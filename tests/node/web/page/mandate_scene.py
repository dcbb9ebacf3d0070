"""Two firms with a rounding break, whose staff sign rules under mandates."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest_asyncio
from rule_change_scene import Sides, serve_sides
from scenes.ledger.forged_blocks import act, publish_entries
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL, client, identity_of
from scenes.nodes.scene import in_folder
from scenes.page.page_users import let_in, person
from scenes.settlement.custodians import custodian_settings
from scenes.stores.audits import own
from scenes.trading.calculated_trades import send

from node.consortium.network.act_mandates import GrantMandate
from node.core.rules.mandate import parse_bounds
from node.core.store.store import STORE_FILE
from node.operations.governance.statements import build_statement
from node.reporting.audit.audit import audit

BROKERS = {"sato": person("sato", BROKER, "act", "approve"), "kato": person("kato", BROKER, "approve")}
MANAGERS = {
    "tanaka": person("tanaka", INVESTOR, "act", "approve"),
    "suzuki": person("suzuki", INVESTOR, "approve"),
    "clerk": person("clerk", INVESTOR, "act"),
    "reader": person("reader", INVESTOR),
    "rival": person("rival", RIVAL, "act", "approve"),
}


@pytest_asyncio.fixture
async def sides(tmp_path: Path) -> AsyncIterator[Sides]:
    """Two firms with a trade that differs by one yen, and one that differs by fifty."""
    scene = in_folder(tmp_path, MemoryLedger(), agreeing=OPEN_FIGURES)
    scene.sp2.clients = (client("investor"), custodian_settings("mt", {}))
    async with serve_sides(scene) as found:
        let_in(scene.sp1.folder, *BROKERS.values())
        let_in(scene.sp2.folder, *MANAGERS.values())
        await send(scene, "broker", report("T1", commission="56911"), report("T2", commission="56960"))
        await send(scene, "investor", file(block("T1"), block("T2")))
        yield found


async def grant(sides: Sides, *tolerances: str, number: int = 1, future_tariffs: bool = False) -> None:
    node, bounds = sides.scene.sp3, parse_bounds(tolerances, future_tariffs=future_tariffs)
    for lei in (BROKER, INVESTOR):
        statement = build_statement(GrantMandate, identity_of(lei), node.network, number, bounds=bounds)
        await publish_entries(sides.scene, node, act(statement))


async def ask(sides: Sides, name: str, about: str, **what):
    node = sides.scene.sp1 if name in BROKERS else sides.scene.sp2
    response = await node.desk.handle_as((BROKERS | MANAGERS)[name], about, what)
    await sides.scene.settled()
    return response


async def sign_at_both(sides: Sides, document: str) -> list[str]:
    """Have both firms begin with the same rules before either has seen the other's."""
    ids = [
        (await ask(sides, name, "sign rules", document=document)).more["id"] for name in ("tanaka", "sato")
    ]
    return [
        (await ask(sides, name, "answer rules", id=one, approve=True)).status
        for name, one in zip(("suzuki", "kato"), ids, strict=True)
    ]


async def audit_all(sides: Sides) -> None:
    for node in sides.scene.nodes.values():
        assert (await audit(node.folder / STORE_FILE, node.network, own(node.sp))).findings == ()
