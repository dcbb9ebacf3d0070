"""The book of standing details: one person proposes, another approves, and instructions have the details."""

import shutil
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from scenes.ledger.forged_blocks import act, publish_entries
from scenes.ledger.governance_acts import delegate, signed
from scenes.messages.messages import block, file, report
from scenes.messages.native_messages import split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded, keys_of
from scenes.nodes.scene import Scene, in_folder, running
from scenes.settlement.custodians import custodian_settings
from ssi_proposals import JONES, OF_BROKER, SMITH, SUZUKI, TANAKA, WITH_BACKUP, asked, proposed

from node.consortium.encryption import document_store
from node.core.keys.keyring import KeyRing
from node.core.store.store import STORE_FILE
from node.operations.governance.key_grants import document_grants, find_sp_keys
from node.operations.recovery.restore import restore_store
from node.reporting.audit.audit import audit
from node.reporting.audit.keys import AuditKeys
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import ActionStatus

OF_F1 = {"account": "F1", "own": {"agent": "CUSTJPJT", "account": "12345"}}
BOOK = "SELECT institution, account, detail FROM standing_detail"


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    """The investor has a custodian and a backup SP."""
    made = in_folder(
        tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]}, WITH_BACKUP, has_ssis=False
    )
    for node in made.nodes.values():
        node.network = founded(WITH_BACKUP)
        node.desk = ActionDispatcher(node.settings, node.network)
    custodian = custodian_settings("mt", {}, institution=client("iso").institution)
    made.sp2.clients = (*made.sp2.clients, custodian)
    return made


@pytest.mark.smoke
async def test_an_allocation_that_names_only_accounts_settles_by_the_book(scene: Scene):
    """An unapproved SSI has no effect, and all SPs of the institution have the same SSIs."""
    async with running(scene):
        await scene.settled()
        change = await proposed(scene.sp2, TANAKA, **OF_F1)
        wrong = await proposed(scene.sp2, TANAKA, account="F2", own={"agent": "EVILJPJT"})
        own_approval = await asked(scene.sp2, TANAKA, "answer details", change=change, approves="Y")
        assert own_approval is ActionStatus.FORBIDDEN
        assert scene.sp2.rows(BOOK) == []
        await scene.settled()
        assert (
            await asked(scene.sp3, SUZUKI, "answer details", change=change, approves="Y") is ActionStatus.DONE
        )
        assert (
            await asked(scene.sp3, SUZUKI, "answer details", change=wrong, approves="") is ActionStatus.DONE
        )
        change = await proposed(scene.sp1, SMITH, **OF_BROKER)
        assert (
            await asked(scene.sp1, JONES, "answer details", change=change, approves="Y") is ActionStatus.DONE
        )
        await scene.settled()
        ((lei, account, _),) = known = scene.sp2.rows(BOOK)
        assert (lei, account) == (INVESTOR, "F1")
        assert scene.sp3.rows(BOOK) == known
        assert [lei for lei, *_ in scene.sp1.rows(BOOK)] == [BROKER]

        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        query = "SELECT bytes FROM delivery WHERE client = 'custodian' ORDER BY number"
        [first] = (raw.decode() for (raw,) in scene.sp2.rows(query))  # F2 has no approved SSI, and is held
        assert "{2:I541CUSTJPJTXXXXN}" in first
        assert ":97A::SAFE//12345" in first
        assert ":95P::PSET//JJSDJPJT" in first
        assert ":95P::DEAG//AGNTJPJT" in first
        assert ":95P::SELL//BRKAJPJT\r\n:97A::SAFE//67890" in first
        assert "EVILJPJT" not in str(scene.sp2.rows("SELECT instruction FROM instruction"))

        keys = AuditKeys("of sp2", "sp2", KeyRing(keys_of("sp2", WITH_BACKUP["sp2"])), is_own=True)
        found = await audit(scene.sp2.folder / STORE_FILE, scene.sp2.network, keys)
        assert found.findings == ()
        assert found.checked["standing details"] == 1
        await scene.sp2.stop()
        shutil.rmtree(scene.sp2.folder)
        restore_store(scene.sp2.folder)
        await scene.sp2.start()
        await scene.settled()
        assert scene.sp2.rows(BOOK) == known


@pytest.mark.parametrize("typed", ["hanako tanaka", "Ｔａｎａｋａ,　Ｈａｎａｋｏ", "HanakoTanaka", "TANAKA"])
async def test_nobody_approves_own_details_under_another_spelling(scene: Scene, typed: str):
    """`yakujo propose details --person` takes the name as it is typed."""
    author = TANAKA.model_copy(update={"name": typed, "full_name": typed})
    same = TANAKA.model_copy(update={"full_name": "Hanako Tanaka"})
    async with running(scene):
        await scene.settled()
        change = await proposed(scene.sp2, author, **OF_F1)
        assert (
            await asked(scene.sp2, same, "answer details", change=change, approves="Y")
            is ActionStatus.FORBIDDEN
        )
        assert (
            await asked(scene.sp2, SUZUKI, "answer details", change=change, approves="Y") is ActionStatus.DONE
        )


async def test_a_later_sp_and_an_upgraded_one_get_the_whole_book(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    """A node of an earlier release skips the SSIs. If two SSIs fit equally, the rejection names both."""
    made = in_folder(tmp_path, MemoryLedger(), {"sp2": ["investor"]}, has_ssis=False)
    for node in made.nodes.values():
        node.network = founded(SERVED)
    made.sp3.keys = keys_of("sp3", (INVESTOR,))
    made.sp2.desk = ActionDispatcher(made.sp2.settings, made.sp2.network)

    async def approved(**detail: Any) -> None:
        change = await proposed(made.sp2, TANAKA, **detail)
        assert (
            await asked(made.sp2, SUZUKI, "answer details", change=change, approves="Y") is ActionStatus.DONE
        )
        await made.settled()

    async with running(made):
        await made.settled()
        await approved(**OF_F1)
        statement = signed(delegate(INVESTOR, "sp3", 1), network=made.sp2.network)
        await publish_entries(made, made.sp2, act(statement))
        assert made.sp3.rows(BOOK) == []
        with closing(made.sp2.reading()) as connection:
            view = StoreReader(made.sp2.settings, made.sp2.network, connection)
            later, ring = find_sp_keys(view, INVESTOR, "sp3").lasting, KeyRing(keys_of("sp2"))
            assert document_grants(view, ring, INVESTOR, later, is_sp=False) == []
            granted = document_grants(view, ring, INVESTOR, later, is_sp=True)
        await publish_entries(made, made.sp2, *granted)
        assert made.sp3.rows(BOOK) == made.sp2.rows(BOOK) != []

        await made.sp3.stop()
        await approved(currency="JPY", own={"agent": "AGNTJPJT"})
        monkeypatch.setattr(document_store, "is_internal_document", lambda _: False)
        await made.sp3.start()
        await made.settled()
        assert len(made.sp3.rows(BOOK)) == 1
        made.sp3.change("DELETE FROM setting WHERE name = 'passed over'")  # a released store has none
        await made.sp3.stop()
        monkeypatch.undo()
        await made.sp3.start()
        await made.settled()
        assert sorted(made.sp3.rows(BOOK)) == sorted(made.sp2.rows(BOOK))
        assert len(made.sp3.rows(BOOK)) == 2

        await made.sp2.arrives("investor", file(block("A1")))
        await made.settled()
        ((problems,),) = made.sp2.rows("SELECT problems FROM refused")
        assert "account F1 since 2020-01-01, and currency JPY since 2020-01-01" in problems


async def test_an_instruction_that_was_held_back_leaves_once_the_book_has_what_it_lacks(scene: Scene):
    """A later change of the SSIs does not alter an instruction that has been sent."""
    async with running(scene):
        await scene.settled()
        change = await proposed(scene.sp1, SMITH, **OF_BROKER, place=None)
        assert (
            await asked(scene.sp1, JONES, "answer details", change=change, approves="Y") is ActionStatus.DONE
        )
        await scene.settled()
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        query = "SELECT bytes FROM delivery WHERE client = 'custodian' ORDER BY number"
        assert scene.sp2.rows(query) == []
        for place in ("JJSDJPJT", "OTHRJPJT"):
            change = await proposed(scene.sp2, TANAKA, account="F1", place=place, own={"agent": "CUSTJPJT"})
            assert (
                await asked(scene.sp2, SUZUKI, "answer details", change=change, approves="Y")
                is ActionStatus.DONE
            )
            await scene.settled()
            [(told,)] = scene.sp2.rows(query)
            assert b":95P::PSET//JJSDJPJT" in told
