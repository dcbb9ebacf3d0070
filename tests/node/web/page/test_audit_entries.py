"""The audit trail's entries for a bond's price and for a signed rule change."""

from contextlib import closing
from pathlib import Path

import pytest
import rule_change_scene
from bond_trades import BOND, EX_DIVIDEND, IN_YEN, SALE, SECURITIES, send
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, SERVED, founded
from scenes.nodes.scene import in_folder, running
from scenes.page.page_tables import audit, changes, plain
from scenes.page.page_users import person

from node.pipeline.trade_notes.user_action import UserActionKind
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.trades import load_trade_details
from node.workflow.action_handlers.action_messages import find_accepted
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.audit_trail.changes import compare_messages
from node.workflow.uploads.approval import WHOLE_UPLOAD

sides = rule_change_scene.sides


async def test_the_trail_names_who_uploaded_a_signed_rule_change(sides: rule_change_scene.Sides):
    await rule_change_scene.propose(sides)
    [entry] = audit(sides.scene.sp2)["entries"]
    assert (entry["action"], entry["outcome"], entry["by"]["login"]) == ("rules", "done", "tanaka")
    since = rule_change_scene.SINCE.isoformat()
    assert changes(entry) == [("", "rules_version", "1", "2"), ("", "rules_since", "", since)]
    manager = await rule_change_scene.sign_in(sides.manager, "tanaka")
    text = plain((await manager.get("/audit")).text)
    assert f"Upload of a signed rule change {entry['counterparty']}" in text
    assert "Version of the rules" in text
    assert "Each fund / Net amountequalthe broker&#39;s figure at most 1 below and 1 above" in text
    assert (await manager.get("/")).status == 200


@pytest.mark.parametrize(
    ("trade", "fund", "expected"),
    [(BOND, EX_DIVIDEND, ("unit_price", "0.9731")), (SALE, IN_YEN, ("price", "231.4"))],
)
async def test_a_price_is_a_bonds_by_the_securitys_kind_although_the_message_does_not_say_so(
    tmp_path: Path, trade: str, fund: str, expected: tuple[str, str]
):
    scene, user = (
        in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]}),
        person("a", INVESTOR),
    )
    for node in scene.nodes.values():
        node.network = founded(SERVED, plan={"securities": SECURITIES})
    async with running(scene):
        await send(scene, trade, fund, fund)
        with closing(scene.sp2.reading()) as connection:
            view = StoreReader(scene.sp2.settings, scene.sp2.network, connection)
            sent = find_accepted(connection, INVESTOR, "J1")[0].messages[0]
            silent = sent.model_copy(update={"terms": sent.terms.model_copy(update={"bond": None})})
            for name in (load_trade_details(view, user.rights, "J1").trade.trade, WHOLE_UPLOAD):
                action = build_user_action(
                    user, UserActionKind.ACTED, id="1", trade=name, position=0, offer=""
                )
                found = compare_messages(view, action, [silent])
                assert ("", *expected) in [(one.fund, one.field, one.after) for one in found]
