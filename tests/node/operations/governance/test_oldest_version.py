"""Nobody votes for, or signs rules under, a matching version that takes no new messages."""

from datetime import date
from pathlib import Path

import pytest
from scenes.ledger.forged_blocks import act
from scenes.ledger.versions import BY_NAME, activate, vote
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import Node, in_folder, running
from scenes.stores.store_reader import open_reader

from canonical.contracts import NEWEST
from canonical.encoding import canonical_bytes
from canonical.rules import Rules
from node.consortium.encryption.document import DocumentKind
from node.consortium.network.act import ActivateContract, StopContract
from node.core.rules.document import RulesDocument
from node.operations.governance.act_submission import ActSubmissionError, build_act_entries
from node.operations.governance.documents import find_signing_problem
from node.operations.governance.statements import build_document


async def test_nobody_proposes_or_approves_an_earlier_version(tmp_path: Path):
    earlier, oldest = (ActivateContract(contract=BY_NAME[f"matching/{one}"].id) for one in (7, 8))
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        await scene.settled()
        for proposers in ((), ("sp2",)):  # a member on the previous release may propose it
            await vote(scene, activate(BY_NAME["matching/7"]), *proposers)
            with open_reader(scene.sp1) as view:
                assert build_act_entries(view, [oldest], None)
                with pytest.raises(ActSubmissionError, match=f"not matching/7: vote for {NEWEST} instead"):
                    build_act_entries(view, [earlier], None)


def try_signing(node: Node) -> str | None:
    rules = RulesDocument(
        broker=BROKER, investor=INVESTOR, version=2, rules=Rules(), from_trade_date=date(2027, 1, 4)
    )
    document = build_document(node.network, BROKER, INVESTOR, DocumentKind.RULES, canonical_bytes(rules))
    with open_reader(node) as view:
        return find_signing_problem(view, document)


@pytest.mark.parametrize("is_stopped", [False, True])
async def test_rules_are_signed_only_once_the_vote_is_in_force(tmp_path: Path, *, is_stopped: bool):
    stop = act(StopContract())
    async with running(in_folder(tmp_path, MemoryLedger(), contract="matching/7")) as scene:
        await scene.settled()
        await vote(scene, *((stop, "sp1") if is_stopped else (activate(notice=1000), "sp1", "sp2")))
        assert f"sign rules once the members have voted for {NEWEST}" in try_signing(scene.sp1)
        await vote(scene, activate(), "sp1", "sp2")
        assert try_signing(scene.sp1) is None
        await vote(scene, stop, "sp1")
        assert try_signing(scene.sp1) is None
