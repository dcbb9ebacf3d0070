"""A provider on release 0.4.0 skips SSIs with a fund or a chain, so it must not get a firm that has them."""

from contextlib import closing
from pathlib import Path

import pytest
from scenes.ledger.governance_acts import delegate, signed
from scenes.ledger.managed_funds import change_fund, publish, submit_grant
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, keys_of
from scenes.nodes.scene import Scene, in_folder, running

from node.consortium.network.act import InstalledContracts, encode_act
from node.core.ledger.entry import ActEntry, encode_entry
from node.operations.governance.act_submission import ActSubmissionError, build_act_entries
from node.pipeline.contracts.identity import contract_id
from node.pipeline.ssis.ssi_readers import list_ssi_findings, supports_chains
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher

SSI = {
    "account": "N1",
    "since": "2020-01-01",
    "place": "JJSDJPJT",
    "own": {"agent": "CUSTJPJT", "account": "7"},
}


async def announce(scene: Scene, version: str) -> None:
    """Have sp3 announce a release whose newest matching version is this."""
    entry = ActEntry(encode_act(InstalledContracts(contracts=(contract_id(version),))))
    scene.sp3.change("INSERT INTO outbox (kind, body, sender) VALUES ('public', ?, '')", encode_entry(entry))
    await scene.settled()


async def test_an_older_provider_is_refused_or_reported_until_it_upgrades(tmp_path: Path):
    scene, act = in_folder(tmp_path, MemoryLedger()), signed(delegate(INVESTOR, "sp3", 1))
    node, scene.sp3.keys = scene.sp2, keys_of("sp3", (INVESTOR,))
    node.desk = ActionDispatcher(node.settings, node.network)

    def check_delegation() -> None:
        with closing(node.reading()) as connection:
            build_act_entries(StoreReader(node.settings, node.network, connection), [act], None)

    def read_state() -> tuple[int, list[str]]:
        """The number of findings, and the firms that may have chains."""
        with closing(node.reading()) as connection:
            state = StoreReader(node.settings, node.network, connection).network_state
            firms = [one for one in (BROKER, INVESTOR) if supports_chains(connection, state, one)]
            return len(list(list_ssi_findings(connection, state, "sp2"))), firms

    async with running(scene):
        await submit_grant(scene)
        await announce(scene, "matching/5")
        check_delegation()
        assert await change_fund(scene, "N1", is_new=True, ssis=[SSI]) == "done"
        with pytest.raises(ActSubmissionError, match="sp3 runs a release that cannot read some SSIs"):
            check_delegation()

        await publish(scene, ActEntry(encode_act(act)))  # the older release has no such check
        assert read_state() == (1, [BROKER])
        assert await change_fund(scene, "N2", is_new=True) == "changed"

        await announce(scene, "matching/6")
        assert read_state() == (0, [BROKER, INVESTOR])
        assert scene.sp3.rows("SELECT code FROM fund") == [("N1",)]
