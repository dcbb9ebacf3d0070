"""Real daemons upgrade from the previous release, go back to it, and upgrade again."""

import hashlib
import json
import re
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace
from http.client import HTTPException
from pathlib import Path

import pytest
from api_firms import NAMES, RULES, Firms, build_earlier_program
from consortium import BROKER, MANAGER, SERVED, Consortium, done, level
from scenes.nodes.guest_scene import CHECKER, LEI, MAKER, new_guest
from scenes.nodes.running_node import YAKUJO, as_data, until, yakujo
from scenes.nodes.scene import running
from scenes.settlement.instructed_custodians import status
from scenes.stores.archiving import Archiver, count_live
from scenes.trading.contradicted_trades import (
    CANCELLED_FIRST,
    MISCORRECTED,
    SOUND,
    TwoProviders,
    list_quantities,
)
from two_nodes import NEW, NODES, OLD, TwoNodes, edit

from adapters.clock import epoch_microseconds
from canonical.identifiers import FundAccount
from node.core.base.version import PREVIOUS_MATCHING
from node.core.store import raw_table
from node.core.store.file import StoreDowngradedError, open_store
from node.operations.recovery.restore import restore_store
from node.operations.upgrade.rollback import roll_back
from node.pipeline.clients.staff import staff_name
from node.pipeline.funds.records import Fund
from node.pipeline.guests.records import GuestDecision, GuestProposal, build_guest_entry
from node.pipeline.publishing.outbox import queue_public

pytestmark = [pytest.mark.timeout(900), pytest.mark.process]
HELD = 1
RECALL = """
import sys
from pathlib import Path
from node.core.store import decrypted_table, file
path = Path(sys.argv[1])
store = file.open_store(path)
assert list(decrypted_table.submissions_of(store, sys.argv[2]))
file.close_store(store, path)
"""
LEAVE_STUB = """
import sys
from pathlib import Path
from node.operations.recovery.downgrade import downgrade
downgrade(Path(sys.argv[1]))
"""
REVERT = """
import sys
from pathlib import Path
from node.core.store import file, reversal
path = Path(sys.argv[1])
store = file.open_store(path)
reversal.revert_tables(store)
file.close_store(store, path)
"""


@pytest.fixture(scope="module")
def earlier() -> str:
    return build_earlier_program()


def start(network: Consortium, sp: str, program: str) -> None:
    daemon = network.daemons[sp]
    daemon.program = (program,)
    daemon.start()
    daemon.wait_until_it_runs()


def refuse(folder: Path, *options: str) -> str:
    result = yakujo("node", "downgrade", folder, *options)
    print(result.stderr)
    assert result.returncode != 0
    return " ".join(result.stderr.split())


class Traffic:
    """Trades of the broker with the manager and with a guest, and the custodians' acknowledgements."""

    def __init__(self, firms: Firms) -> None:
        self.firms, self.guest = firms, admit_guest(firms)
        self.with_manager, self.with_guest, self._answered = list[int](), list[int](), set[str]()
        self._numbers = iter(range(HELD + 1, 1000))

    @contextmanager
    def flowing(self) -> Iterator[None]:
        """Trade throughout the block, and once more after it."""
        enough = threading.Event()

        def run() -> None:
            while not enough.wait(0.5):
                self._trade()

        with ThreadPoolExecutor(1) as pool:
            sending = pool.submit(run)
            try:
                yield
            finally:
                enough.set()
            sending.result()
        self._trade()

    def _trade(self) -> None:
        self.with_manager.append(number := next(self._numbers))
        for step in SOUND.split():
            self._submit(*self.firms.messages.write(number, step))
        self.answer_instructions()

    def trade_with_guest(self) -> None:
        """Have the guest allocate and affirm. Only later traffic wakes the node for its messages."""
        self.with_guest.append(number := next(self._numbers))
        for step in SOUND.split():
            sender, message = replace(self.firms.messages, investor=self.guest).write(number, step)
            if sender == BROKER:
                self._submit(sender, message | {"investor": {"lei": LEI}})
                continue
            raw = json.dumps({"messages": [message]}).encode()
            arrival = (staff_name(sender), f"{step} {number}", epoch_microseconds())
            with closing(self.firms.open_store("sp1")) as store, store:
                raw_table.insert(store, *arrival, hashlib.sha256(raw).hexdigest(), raw, state="stored")

    def _submit(self, lei: str, message: dict) -> None:
        """Repeat a message until its node takes it, and wait until that node has it from the ledger."""

        def is_taken() -> bool:
            with suppress(OSError, HTTPException):
                return self.firms.reach(lei).submit(message).status == 202
            return False

        until(is_taken)
        query = "SELECT 1 FROM reference WHERE reference = ?"
        until(lambda: self.firms.rows(self.firms.at[lei], query, message["reference"]))

    def answer_instructions(self) -> None:
        """Have each custodian acknowledge its new instructions in one file."""
        for lei, sp in self.firms.at.items():
            network, name = self.firms.network, f"{NAMES[lei]}-custodian"
            files = network.folder(sp).glob(f"exchange/{name}/out/[!.]*.fin")
            new = {one for file in files for one in re.findall(r"SEME//(\w+)", file.read_text())}
            if new := new - self._answered:
                self._answered |= new
                answers = b"\r\n$".join(status(one, "IPRC//PACK") for one in new)
                network._drop(sp, name, f"{min(new)}.fin", answers)

    def expect(self, *further: int) -> None:
        """Wait until each custodian has each fund of each trade, exactly once."""
        for lei, own in ((BROKER, self.with_guest), (MANAGER, ())):
            expected = list_quantities(*self.with_manager, *own, *further)
            with suppress(AssertionError):  # the comparison below says more
                until(
                    lambda lei=lei, expected=expected: len(self.firms.list_instructed(lei)) >= len(expected)
                )
            assert self.firms.list_instructed(lei) == expected


def admit_guest(firms: Firms) -> str:
    update, where = new_guest(BROKER), (firms.load_state("sp1"), "sp1", BROKER)
    funds = tuple(Fund(investor=update.guest.id, account=FundAccount(code=code)) for code in ("F1", "F2"))
    proposal = GuestProposal(by=MAKER, channel="page", updates=(update.model_copy(update={"funds": funds}),))
    entry = build_guest_entry(*where, proposal)
    approval = GuestDecision(by=CHECKER, about=entry.document_id.hex(), approves=True)
    with closing(firms.open_store("sp1")) as store, store:
        queue_public(store, entry)
        queue_public(store, build_guest_entry(*where, approval))
    until(lambda: update.guest.id in firms.load_state("sp1").served_by("sp1"))
    return update.guest.id


def start_members(root: Path, stack: ExitStack, program: str, contract: str = PREVIOUS_MATCHING) -> Firms:
    network = Consortium(root)
    relationships = [{"broker": BROKER, "investor": MANAGER, "rules": RULES}]
    network.found(relationships=relationships, contract=contract)
    (root / "sp2/clients/manager-cp932.toml").unlink()
    firms = Firms(network, {BROKER: "sp1", MANAGER: "sp2"})
    for lei in firms.at:
        firms.connect(lei)
    for sp, served in SERVED.items():
        edit(root / sp / "node.toml", guests={"sponsors": served, "vote": True})
        network.daemons[sp].program = (program,)
        network.daemons[sp].start()
        stack.callback(network.daemons[sp].end)
    for sp in SERVED:
        network.daemons[sp].wait_until_it_runs()
    firms.approve_ssis()
    return firms


def test_three_members_with_a_guest_lose_nothing_and_send_nothing_twice(tmp_path: Path, earlier: str):
    with ExitStack() as stack:
        firms = start_members(tmp_path, stack, earlier)
        network, traffic, folder = firms.network, Traffic(firms), tmp_path / "sp1"

        def upgrade(sp: str) -> list[str]:
            with traffic.flowing():
                traffic.trade_with_guest()
                checks = as_data("check", network.folder(sp))  # beside the running earlier release
                network.daemons[sp].end()
                start(network, sp, YAKUJO)
            assert [one for one in checks if one["verdict"] == "error"] == []
            return [one["verdict"] for one in checks if one["subject"] == "recent work"]

        assert upgrade("sp1") == upgrade("sp2") == ["ok"]
        firms.play(HELD, CANCELLED_FIRST)  # which both releases hold
        until(lambda: len(firms.rows("sp1", "SELECT 1 FROM hold WHERE instr(hold, 'conflict')")) == 2)
        traffic.expect()

        with traffic.flowing():
            network.daemons["sp1"].end()
            done("node", "downgrade", folder, "--to", earlier)
            start(network, "sp1", earlier)
            traffic.trade_with_guest()
        firms.answer(HELD)
        traffic.expect(HELD)
        firms.get(BROKER, "/v1/queue")
        subprocess.run([earlier, "ledger", "audit", folder], check=True)

        upgrade("sp1")
        upgrade("sp3")
        level(network, *SERVED)
        with traffic.flowing():
            traffic.trade_with_guest()
        traffic.expect(HELD)
        traffic.answer_instructions()
        for lei, sp in firms.at.items():
            count = len(firms.list_instructed(lei))
            until(lambda sp=sp, count=count: len(firms.rows(sp, "SELECT 1 FROM custodian_answer")) == count)
            assert len(list(tmp_path.glob(f"{sp}/exchange/*-custodian/out/*.fin"))) == count, "a marked copy"
            assert firms.rows(sp, "SELECT 1 FROM set_aside UNION ALL SELECT 1 FROM hold") == []
        level(network, *SERVED)
        done("ledger", "audit", folder)
        print(
            f"trades: {len(traffic.with_manager)} with the manager, {len(traffic.with_guest)} with the guest"
        )


def test_members_that_upgrade_beside_release_0_9_0_wait_for_it_and_lose_nothing(tmp_path: Path, earlier: str):
    """sp1 skips 0.10.0, sp2 takes it on the way, and sp3 is last."""
    with ExitStack() as stack:
        firms = start_members(tmp_path, stack, build_earlier_program("0.9.0"), contract="matching/8")
        network = firms.network

        def upgrade(sp: str, program: str) -> None:
            network.daemons[sp].end()
            start(network, sp, program)

        def list_outdated() -> str:
            checked = yakujo("check", tmp_path / "sp1", "--json")
            errors = " ".join(one["text"] for one in json.loads(checked.stdout) if one["verdict"] == "error")
            assert bool(checked.returncode) == bool(errors)
            return "".join(re.findall(r"final: (.*?)\.", errors))

        firms.play(1, SOUND)
        firms.play(2, "allocate")
        assert list_outdated() == "sp2, sp3"
        upgrade("sp1", YAKUJO)
        firms.reach(BROKER).submit(firms.messages.write(2, "confirm")[1])
        upgrade("sp2", earlier)
        upgrade("sp3", YAKUJO)
        until(lambda: list_outdated() == "sp2")
        until(lambda: "final: sp2." in str(as_data("status", tmp_path / "sp1")["alarms"]))
        assert firms.rows("sp1", "SELECT client FROM raw WHERE state = 'stored'") == [("broker-desk",)]

        subprocess.run([earlier, "node", "finalize", tmp_path / "sp2"], check=True)
        until(lambda: firms.rows("sp2", "SELECT 1 FROM reference WHERE reference = 'CONFIRM-2'"))
        firms.play(2, "affirm")
        firms.expect({}, 1, 2)
        assert list_outdated() == ""
        until(lambda: "suspended" not in str(as_data("status", tmp_path / "sp1")["alarms"]))
        done("ledger", "audit", tmp_path / "sp1")


def test_a_grown_provider_and_its_added_node_go_back(tmp_path: Path, earlier: str):
    with ExitStack() as stack:
        network = TwoNodes(tmp_path, stack)
        network.version = PREVIOUS_MATCHING
        network.set_up()
        network.daemons[OLD].end()
        folder = network.folder(OLD)
        assert "--to" in refuse(folder)
        assert "is not release 0.10.0" in refuse(folder, "--to", YAKUJO)

        for sp in NODES:
            network.daemons[sp].end()
            done("node", "downgrade", network.folder(sp), "--to", earlier)
            start(network, sp, earlier)
        network.report(network.next_trade)
        network.allocate(OLD, network.next_trade)
        network.next_trade += 1
        network.await_instructions()
        for sp in (NEW, OLD):
            network.daemons[sp].end()
            start(network, sp, YAKUJO)
        network.trade()
        network.await_instructions()
        level(network, *NODES)


async def test_the_earlier_release_recalls_a_trade_that_this_one_has_archived(tmp_path: Path, earlier: str):
    firms = TwoProviders(tmp_path, instructs=False, contract=PREVIOUS_MATCHING)
    node = firms.scene.sp1
    archiver = Archiver(node)
    async with running(firms.scene):
        await firms.play(1, SOUND)
        [(source,), *_] = node.rows("SELECT source FROM said")
        await firms.play(2, "allocate")  # the last rows always stay
        await archiver.archive()
        await node.stop()
        assert count_live(node, "said") == 1
        roll_back(node.settings, node.network, list)
        command = [Path(earlier).with_name("python"), "-I", "-c", RECALL, node.folder / "yakujo.db", source]
        subprocess.run(command, check=True)  # noqa: ASYNC221 - the other nodes are idle
        await node.start()
        assert (count_live(node, "said"), count_live(node, "journal")) == (4, 4)


async def test_a_store_that_0_10_0_has_converted_for_0_9_0_gets_its_objections_back(tmp_path: Path):
    firms = TwoProviders(tmp_path, contract=PREVIOUS_MATCHING)
    python = Path(build_earlier_program("0.10.0")).with_name("python")
    node = firms.scene.sp2
    async with running(firms.scene):
        await firms.play(1, MISCORRECTED)
        await node.stop()
        journal = node.rows("SELECT * FROM journal ORDER BY position")
        subprocess.run([python, "-I", "-c", REVERT, node.folder / "yakujo.db"], check=True)  # noqa: ASYNC221 - as above
        assert node.rows("SELECT DISTINCT json_array_length(entry) FROM journal") == [(8,)]
        await node.start()
        assert node.rows("SELECT * FROM journal ORDER BY position") == journal
        await firms.expect({1: "held"})


async def test_a_store_that_0_10_0_has_converted_for_any_release_is_restored(tmp_path: Path):
    firms = TwoProviders(tmp_path, contract=PREVIOUS_MATCHING)
    python = Path(build_earlier_program("0.10.0")).with_name("python")
    node, query = firms.scene.sp2, "SELECT origin, bytes FROM raw ORDER BY id"
    async with running(firms.scene):
        await firms.play(1, SOUND)
        await node.stop()
        received = node.rows(query)
        subprocess.run([python, "-I", "-c", LEAVE_STUB, node.folder], check=True)  # noqa: ASYNC221 - as above
        with pytest.raises(StoreDowngradedError, match="node replace-store"):
            open_store(node.folder / "yakujo.db")
        restore_store(node.folder)
        await node.start()
        await firms.expect({}, 1)
        assert node.rows(query) == received
