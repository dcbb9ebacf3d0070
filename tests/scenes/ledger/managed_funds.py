"""An asset manager that lets its staff manage funds, and their changes."""

from contextlib import closing

from node.core.keys.identity import sign_statement
from node.core.ledger.entry import Entry, encode_entry
from node.operations.governance.fund_grants import build_grant_entry
from node.pipeline.funds.records import FundGrant
from node.pipeline.ssis.ssi import list_pending_changes
from node.reporting.inspection.store_reader import StoreReader
from scenes.nodes.network_setup import INVESTOR, identity_of
from scenes.nodes.scene import Node, Scene
from scenes.page.page_users import person


def sign_grant(node: Node, at: int = 1, *, allows: bool = True, by: str = INVESTOR) -> FundGrant:
    """The asset manager's grant. by: whose key signs it."""
    grant = FundGrant(institution=INVESTOR, allows=allows, at=at)
    signature = sign_statement(identity_of(by).signing, grant.bytes_to_sign(node.network.id))
    return grant.model_copy(update={"signature": signature})


async def publish(scene: Scene, *entries: Entry) -> None:
    """Have the asset manager's node publish entries, as a command does."""
    for entry in entries:
        scene.sp2.change(
            "INSERT INTO outbox (kind, body, sender) VALUES ('public', ?, '')", encode_entry(entry)
        )
    await scene.settled()


async def submit_grant(scene: Scene, grant: FundGrant | None = None) -> None:
    """Put a grant on the ledger."""
    node = scene.sp2
    await scene.settled()
    with closing(node.reading()) as connection:
        entry = build_grant_entry(
            StoreReader(node.settings, node.network, connection), grant or sign_grant(node)
        )
    await publish(scene, entry)


def list_pending(node: Node, firm: str = INVESTOR) -> list[str]:
    """The ids of a firm's changes that await approval."""
    with closing(node.reading()) as connection:
        return [one.id for one in list_pending_changes(connection, firm)]


async def change_fund(scene: Scene, code: str, **request: object) -> str:
    """Propose a change at the asset manager's node, and approve it; return the last status."""
    desk, what = scene.sp2.desk, {"request": {"account": {"code": code}, **request}}
    status, _ = await desk.handle_as(person("tanaka", INVESTOR, "act"), "propose fund", what)
    if status == "proposed":
        answer = {"change": list_pending(scene.sp2)[-1], "approves": "Y"}
        status, _ = await desk.handle_as(person("suzuki", INVESTOR, "approve"), "answer details", answer)
        await scene.settled()
    return status
