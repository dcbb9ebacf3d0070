"""A command queues acts in a node's outbox without losing any, or making the store look damaged."""

import sqlite3
from collections.abc import Iterator
from contextlib import closing, nullcontext
from pathlib import Path
from typing import Any

import pytest
from scenes.ledger.governance_acts import admit, delegate, revoke
from scenes.nodes.added_nodes import admit_node
from scenes.nodes.network_setup import BROKER, INVESTOR, identity_of, network

from node.consortium.network.act import AdmitMember, RemoveMember, encode_act
from node.consortium.network.act_moves import MoveFirm, MoveStep
from node.consortium.setup.cards import SetupError
from node.consortium.setup.data_folder import lock_data_folder
from node.consortium.setup.node_folder import write_toml
from node.consortium.setup.settings import ExternalLedger, NodeSettings
from node.core.ledger.entry import ActEntry, RetireEntry, decode_entry
from node.core.store.seal import seal_path
from node.core.store.store import STORE_FILE, StoreError, close_store, open_store
from node.operations.governance.act_submission import (
    ActOutcome,
    ActSubmissionError,
    IneffectiveActError,
    NoMemberError,
    combine_outcomes,
    describe_list_outcome,
    submit_act,
    submit_acts,
    submit_entries,
)
from node.operations.governance.statements import sign_identity_change

NOTHING = RetireEntry(bytes(32))


@pytest.fixture
def settings(tmp_path: Path) -> NodeSettings:
    """Of a node that has run, and ended in order."""
    write_toml(tmp_path / "network.toml", network())
    (tmp_path / "data").mkdir()
    close_store(open_store(tmp_path / "data" / STORE_FILE), tmp_path / "data" / STORE_FILE)
    nowhere = ExternalLedger(kind="external", servers=("-",), user="-", password_file=tmp_path)
    return NodeSettings(
        sp="sp1", network_file=tmp_path / "network.toml", data_folder=tmp_path / "data", ledger=nowhere
    )


@pytest.fixture
def running(settings: NodeSettings) -> Iterator[sqlite3.Connection]:
    """The store of a node that runs."""
    path = settings.data_folder / STORE_FILE
    with lock_data_folder(settings.data_folder):
        connection = open_store(path)
        yield connection
        close_store(connection, path)


def outbox(settings: NodeSettings) -> list[object]:
    path = settings.data_folder / STORE_FILE
    with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as connection:
        rows = connection.execute("SELECT body FROM outbox ORDER BY id").fetchall()
    return [decode_entry(body) for (body,) in rows]


def test_a_node_that_does_not_run_finds_it_later(settings: NodeSettings):
    """The act is queued once however often it is submitted, and the store stays sealed."""
    for _ in range(2):
        told = submit_act(settings, admit("sp4", 1), wait_seconds=5.0)
        assert (told.position, told.in_effect, told.fault) == (None, False, None)
    assert outbox(settings) == [ActEntry(encode_act(admit("sp4", 1)))]
    path = settings.data_folder / STORE_FILE
    assert seal_path(path).exists()
    close_store(open_store(path), path)


def test_an_act_is_queued_beside_a_running_node(settings: NodeSettings, running: sqlite3.Connection):
    assert submit_act(settings, revoke(BROKER, "sp1", 1), wait_seconds=0).position is None
    assert not submit_entries(settings, [NOTHING, NOTHING], wait_seconds=0)
    (count,) = running.execute("SELECT COUNT(*) FROM outbox").fetchone()
    assert count == 3


def test_an_ineffective_act_is_not_queued(settings: NodeSettings, running: sqlite3.Connection):
    """As far as the node knows: here it has voted so before."""
    act = encode_act(RemoveMember(sp="sp3")).decode()
    running.execute("INSERT INTO act VALUES (0, 'sp1', '2026-11-20', ?, 0, NULL)", (act,))
    with pytest.raises(
        IneffectiveActError, match="this change would have no effect: sp1 has already approved this proposal"
    ):
        submit_act(settings, RemoveMember(sp="sp3"), wait_seconds=0)
    assert outbox(settings) == []


def test_a_former_member_is_advised_how_to_come_back(settings: NodeSettings, running: sqlite3.Connection):
    """The member's old card can never be admitted again."""
    [former] = [one for one in network().members if one.sp == "sp3"]
    for position, sp in enumerate(("sp1", "sp2")):
        act = encode_act(RemoveMember(sp="sp3")).decode()
        running.execute(
            "INSERT INTO act VALUES (?, ?, '2026-11-20', ?, ?, NULL)", (position, sp, act, position)
        )
    with pytest.raises(IneffectiveActError, match="Have sp3 create a new key with `yakujo keys renew`"):
        submit_act(settings, AdmitMember(member=former), wait_seconds=0)
    assert outbox(settings) == []


def test_a_member_with_another_key_is_advised_how_to_replace_it(settings: NodeSettings):
    with pytest.raises(IneffectiveActError, match=r"sp3 is already a member.*`yakujo network replace-key`"):
        submit_act(settings, admit("sp3", 1), wait_seconds=0)


def test_an_ineffective_statement_is_rejected_with_what_to_sign(settings: NodeSettings):
    """The number and the identity that count may have changed since it was signed."""
    with pytest.raises(IneffectiveActError, match=r"sign it again with --number 1$"):
        submit_act(settings, revoke(BROKER, "sp1", 2), wait_seconds=0)
    altered = revoke(BROKER, "sp1", 1).model_copy(update={"sp": "sp2"})
    with pytest.raises(IneffectiveActError, match=r"the identity that `yakujo network members` shows$"):
        submit_act(settings, altered, wait_seconds=0)


def test_an_identity_is_not_replaced_by_itself():
    own = identity_of(BROKER)
    with pytest.raises(SetupError, match="make a new one with `yakujo firm identity`"):
        sign_identity_change(own, own, network(), 1)


def test_a_store_that_is_being_closed_is_left_alone(settings: NodeSettings):
    """The store's seal is being written, and a write now would make it look damaged."""
    path = settings.data_folder / STORE_FILE
    with lock_data_folder(settings.data_folder), pytest.raises(StoreError, match="try again in a moment"):
        submit_act(settings, admit("sp4", 1), wait_seconds=0)
    assert outbox(settings) == []
    close_store(open_store(path), path)


def test_only_a_member_can_submit(settings: NodeSettings):
    stranger = settings.model_copy(update={"sp": "sp9"})
    with pytest.raises(NoMemberError, match="sp9 is not a member"):
        submit_act(stranger, admit("sp4", 1), wait_seconds=0)
    with pytest.raises(NoMemberError, match="sp9 is not a member"):
        submit_entries(stranger, [NOTHING], wait_seconds=0)
    assert outbox(settings) == []


def test_a_node_that_never_ran_has_no_outbox(settings: NodeSettings):
    (settings.data_folder / STORE_FILE).unlink()
    with pytest.raises(StoreError, match="start the node once"):
        submit_act(settings, admit("sp4", 1), wait_seconds=0)
    assert not (settings.data_folder / STORE_FILE).exists()


def part(position: int | None, **fields: Any) -> ActOutcome:
    return ActOutcome(act="list JP3435000009", position=position, **fields)


def test_the_outcome_of_a_list_in_parts_shows_what_is_left_to_do():
    waits = {"proposal": "ab" * 32, "voted": ("sp1",), "needed": 3}
    pending = combine_outcomes([part(4, **waits), part(5, **waits)])
    assert (pending.position, pending.in_effect, pending.needed, len(pending.parts)) == (5, False, 3, 2)
    assert describe_list_outcome(pending) == (
        "the list has 2 parts, entries 4 to 5; so far from sp1, each needs 2 more votes. Other members"
        " propose the same list, or approve each part by its id in `yakujo network decisions`"
    )
    assert "entries 4 to 5, in force" in describe_list_outcome(
        combine_outcomes([part(4, in_effect=True), part(5, in_effect=True)])
    )
    assert "they wait in the outbox" in describe_list_outcome(
        combine_outcomes([part(4, in_effect=True), part(None)])
    )
    failed = combine_outcomes([part(4, fault="no"), part(5, in_effect=True)])
    assert (failed.in_effect, failed.fault) == (False, "no")
    assert describe_list_outcome(failed) == "list JP3435000009: entry 4, rejected: no"


def test_of_several_acts_all_are_submitted_or_none(settings: NodeSettings):
    acts = [revoke(BROKER, "sp1", 1), revoke(BROKER, "sp1", 2)]
    with pytest.raises(IneffectiveActError):
        submit_acts(settings, acts, wait_seconds=0)
    assert outbox(settings) == []
    both = [admit("sp4", 1), admit("sp5", 2)]
    assert [one.position for one in submit_acts(settings, both, wait_seconds=0)] == [None, None]
    assert outbox(settings) == [ActEntry(encode_act(act)) for act in both]


def move(step: str) -> MoveFirm:
    return MoveFirm(institution=INVESTOR, source="sp2", target="sp2-b", step=MoveStep(step))


@pytest.mark.parametrize(
    ("steps", "sp", "act", "refusal"),
    [
        ("prepare", "sp2", revoke(INVESTOR, "sp2", 2), "would be lost.* at sp2-b, or end it with --cancel$"),
        ("prepare pause", "sp2-b", revoke(INVESTOR, "sp2", 2), "--cancel$"),
        ("prepare pause switch", "sp2", revoke(INVESTOR, "sp2-b", 2), "at sp2-b$"),
        ("prepare pause switch", "sp2", RemoveMember(sp="sp2-b"), "at sp2-b$"),
        ("prepare pause", "sp2", move("cancel"), None),
        ("prepare pause", "sp2", delegate(INVESTOR, "sp3", 2), None),
        ("prepare pause cancel", "sp2", RemoveMember(sp="sp2-b"), None),
        ("prepare pause switch", "sp1", revoke(INVESTOR, "sp2", 2), None),
    ],
)
def test_a_provider_cannot_cut_off_a_node_during_a_move(settings, running, steps, sp, act, refusal):
    acts = [("sp2", admit_node("sp2-b")), ("sp2", delegate(INVESTOR, "sp2-b", 1))]
    acts += [("sp2-b", move(step)) for step in steps.split()]
    for position, (by, one) in enumerate(acts):
        row = (position, by, encode_act(one).decode())
        running.execute("INSERT INTO act VALUES (?, ?, '2026-11-20', ?, 1, NULL)", row)
    with pytest.raises(ActSubmissionError, match=refusal) if refusal else nullcontext():
        submit_act(settings.model_copy(update={"sp": sp}), act, wait_seconds=0)
    assert outbox(settings) == ([] if refusal else [ActEntry(encode_act(act))])
