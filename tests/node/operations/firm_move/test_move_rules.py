"""The parties that may take each step of a move, and the new node's resulting files."""

import asyncio
import tomllib
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest
from scenes.ledger.governance_acts import delegate, revoke
from scenes.nodes.added_nodes import admit_node
from scenes.nodes.network_setup import INVESTOR, RIVAL, keys_of, network
from scenes.nodes.scene import DAY
from scenes.tooling.waits import until

from node.consortium.network.act_moves import MoveFirm, MoveStep
from node.consortium.network_state.state import ActRejectedError, NetworkState
from node.consortium.setup.settings import load_settings
from node.core.store import internal_errors
from node.daemon.move_context import list_state_files
from node.daemon.move_service import MoveService
from node.daemon.own_membership import find_membership_problems
from node.operations.backup.settings_copy import read_settings_files
from node.operations.firm_move.channel import MoveError, list_siblings
from node.operations.firm_move.firm_settings import FirmSettings, SettingsImport, read_rules
from node.operations.firm_move.inventory import list_missing, measure_dispatch
from node.operations.firm_move.outdated_backup import list_missing_firms
from node.operations.firm_move.state_files import read_pieces
from node.pipeline.clients.blotter_folder import READ, BlotterFolder
from node.pipeline.publishing.block_builder import BlockKey

NODE = """sp = "sp2" # the operator's comment
ledger = { kind = "external", servers = ["-"], user = "-", password_file = "unused" }
[page]
port = 8080
[[page.approvals]]
institution = "%s"
above = { JPY = 500, USD = "0.5" }
"""
CLIENT = """name = "%s"
institution = "%s"
format = "delimited"
mappings = "../own"
reads = { allocations = "allocations" }
[link]
kind = "folder"
in_folder = "in"
out_folder = "out"
error_folder = "error"
archive_folder = "archive"
pattern = "*.csv"
extension = "csv"
"""


@pytest.fixture
def state() -> NetworkState:
    state = NetworkState(network())
    for act in (admit_node("sp2-b"), delegate(INVESTOR, "sp2-b", 1), delegate(INVESTOR, "sp3", 2)):
        state.apply("sp2", act, 0, DAY, is_stored=True)
    return state


def take(state: NetworkState, steps: str, by: str = "sp2-b", **changes: str) -> None:
    for step in steps.split():
        act = MoveFirm(institution=INVESTOR, source="sp2", target="sp2-b", step=MoveStep(step))
        state.apply(by, replace(act, **changes), 1, DAY)


def list_open(state: NetworkState) -> list[str]:
    return [sp for sp in ("sp2", "sp2-b") if not state.moves.is_closed(INVESTOR, sp)]


def test_at_most_one_node_serves_and_the_old_delegation_ends_without_a_signature(state: NetworkState):
    for step, serving in (("prepare", ["sp2"]), ("pause", []), ("switch", []), ("finish", ["sp2-b"])):
        take(state, step)
        assert list_open(state) == serving
    assert [one.sp for one in state.now.by_lei[INVESTOR].delegations] == ["sp2-b", "sp3"]
    assert state.next_number(INVESTOR) == 3


@pytest.mark.parametrize(
    ("steps", "changes", "cause"),
    [
        ("prepare", {"by": "sp3", "target": "sp3"}, "not two nodes of one provider"),
        ("prepare", {"by": "sp3"}, "only sp2-b"),
        ("prepare", {"institution": RIVAL}, "must have delegated"),
        ("prepare finish", {}, "out of order"),
        ("prepare pause switch cancel", {}, "out of order"),
    ],
)
def test_a_step_is_rejected(state: NetworkState, steps: str, changes: dict, cause: str):
    with pytest.raises(ActRejectedError, match=cause):
        take(state, steps, **changes)
    assert INVESTOR in state.served_by("sp2")


def test_another_provider_of_the_firm_is_no_peer(state: NetworkState):
    assert [one.sp for one in list_siblings(state, INVESTOR, "sp2")] == ["sp2-b"]


def test_the_old_node_serves_again_after_a_cancellation_or_a_revocation(state: NetworkState):
    take(state, "prepare pause")
    take(state, "cancel", by="sp2")
    assert list_open(state) == ["sp2"]
    take(state, "prepare pause")
    state.apply("sp1", revoke(INVESTOR, "sp2-b", 3), 2, DAY)
    assert list_open(state) == ["sp2"]


def test_files_from_before_a_move_are_reported_at_both_nodes(state: NetworkState, tmp_path: Path):
    for name in ("clients", "keys"):
        (tmp_path / name).mkdir()
    (tmp_path / "node.toml").write_text(NODE % INVESTOR)
    new = load_settings(tmp_path / "node.toml").model_copy(update={"sp": "sp2-b"})
    take(state, "prepare pause")
    assert not list(list_missing_firms(new, state))
    take(state, "switch finish")
    [line] = list_missing_firms(new, state)
    assert line.endswith("from sp2, but this node lacks its keys and client files.")

    (tmp_path / "clients/own.toml").write_text(CLIENT % ("own", INVESTOR))
    (tmp_path / f"keys/{INVESTOR}.key").touch()
    old, keys = load_settings(tmp_path / "node.toml"), keys_of("sp2")
    assert not list(list_missing_firms(old.model_copy(update={"sp": "sp2-b"}), state))
    problems = find_membership_problems(old, state, keys, BlockKey("sp2", state, [keys.signing]))
    assert f"yakujo firm move {INVESTOR}" in problems["client/own"]


async def test_an_error_in_following_a_move_is_reported_and_retried(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(internal_errors, "RESTART_SECONDS", 0)
    node = AsyncMock(settings=Mock(data_folder=tmp_path))
    node.reloader.follow_moves.side_effect = [OSError("address already in use"), None]
    task = asyncio.create_task(MoveService(node, asyncio.Event()).run())
    await until(lambda: task.done() or node.reloader.follow_moves.await_count == 2)
    assert task.cancel(), "it still runs"
    await asyncio.wait({task})
    assert len(list((tmp_path / "errors").iterdir())) == 1


def test_rules_are_added_and_another_firms_mapping_is_never_overwritten(tmp_path: Path):
    for name, lei in (("old", INVESTOR), ("new", RIVAL)):
        files = {"node": NODE % lei, f"clients/{name}": CLIENT % (name, lei), "own/allocations": f"# {name}"}
        for file, text in files.items():
            (path := tmp_path / name / f"{file}.toml").parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
    old, new = (load_settings(tmp_path / name / "node.toml") for name in ("old", "new"))
    firm = FirmSettings(
        lei=INVESTOR,
        clients={"old": read_settings_files(old)["client old"]},
        users={},
        logins=[],
        rules=read_rules(old, INVESTOR, "instruct"),
        provider_bic=None,
        has_securities=False,
        addresses={},
    )
    with pytest.raises(MoveError, match=r"in use here with other contents.*old\.moved"):
        SettingsImport(new, firm, "hold")
    draft = tmp_path / "new/clients/old.moved"
    draft.write_text(draft.read_text().replace("../own", "../theirs"))
    for _ in range(2):
        SettingsImport(load_settings(new.file), firm, "hold").write()
    mappings = [(tmp_path / "new" / one / "allocations.toml").read_text() for one in ("own", "theirs")]
    assert mappings == ["# new", "# old"]
    assert load_settings(new.file).page.approvals == (*new.page.approvals, *old.page.approvals)
    assert tomllib.loads(new.file.read_text())["unapproved_details"] == {INVESTOR: "instruct"}
    assert "the operator's comment" in new.file.read_text()


@pytest.mark.parametrize(
    ("old_node", "new_node", "is_missing"),
    [
        ("new cancel", "new", True),
        ("new vouched", "new", False),
        ("new cancel", "new vouched", True),
        ("new cancel", "withdrawn", False),
    ],
)
def test_the_new_node_must_know_each_step_of_an_instruction(
    old_node: str, new_node: str, *, is_missing: bool
):
    own, theirs = ({"instruction": measure_dispatch(one.split())} for one in (new_node, old_node))
    assert bool(list_missing(own, theirs)) == is_missing


def test_a_firms_blotters_move_with_it(tmp_path: Path):
    (tmp_path / "clients").mkdir()
    (tmp_path / "node.toml").write_text(NODE % INVESTOR)
    settings = load_settings(tmp_path / "node.toml")
    settings.data_folder.mkdir()
    for lei in (INVESTOR, RIVAL):
        BlotterFolder(settings.data_folder, lei).write("books", READ, lei.encode())
    pieces = read_pieces(list_state_files(settings, INVESTOR, [])[""], "", 0)
    assert [one.content for one in pieces] == [INVESTOR.encode()]
