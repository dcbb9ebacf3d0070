"""The host that takes over knows which trades a firm has said that it did not instruct by hand."""

import itertools
from contextlib import closing

from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded
from scenes.nodes.scene import in_folder, until
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts
from scenes.page.acting_firms import Desk
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings
from scenes.trading.corrected_tariffs import AT_10, COUNTERS, Case
from scenes.trading.late_trades import YESTERDAY, agree_by_rules, expect, open_breaks

from canonical.contracts import NEWEST
from node.consortium.setup.page_settings import PageSettings
from node.core.store.store import STORE_FILE, open_store
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.late_answers import answer_in_advance


async def test_the_successor_sends_only_the_named_trade(tmp_path, monkeypatch):
    monkeypatch.setitem(COUNTERS, "trade", itertools.count())
    monkeypatch.setitem(COUNTERS, "version", itertools.count(2))
    scene, network = (
        in_folder(tmp_path, MemoryLedger(), {}),
        founded(SERVED, NEWEST, ("P0", "P1", "Q0", "Q1")),
    )
    for module in ("forged_blocks", "rule_agreements"):
        monkeypatch.setattr(f"scenes.ledger.{module}.network", lambda: network)
    for node in scene.nodes.values():
        node.network = network
    scene.sp1.clients = (client("broker"), custodian_settings("mt", {}, institution=BROKER))
    scene.sp2.clients = (client("investor"), custodian_settings("mt", {}, institution=INVESTOR))
    scene.sp2.desk = ActionDispatcher(scene.sp2.settings, network)
    async with two_hosts(tmp_path, scene, {"page": PageSettings(port=1)}) as hosts:
        await enabled(hosts)
        nodes = {BROKER: hosts.a, INVESTOR: scene.sp2}
        firms = {lei: Desk(lei, scene, node, None, None, None) for lei, node in nodes.items()}
        named, other = Case(scene, firms), Case(scene, firms)
        await open_breaks(named, other, **YESTERDAY)
        with closing(open_store(hosts.a.folder / STORE_FILE)) as connection:
            answer_in_advance(connection, person("suzuki", BROKER, "approve"), [named.name])
        await until(lambda: hosts.a.rows("SELECT 1 FROM deed"))
        await take_over(hosts, hosts.a, hosts.b)
        scene.nodes["sp1"] = firms[BROKER].node = scene.nodes.pop("b")
        await agree_by_rules(named, other)
        await expect(named, BROKER, AT_10)
