"""No block that a member signs with its real key stops a node, or changes other firms' data."""

import datetime
from collections.abc import Callable
from pathlib import Path

import pytest
from scenes.ledger.forged_blocks import (
    NOTHING,
    act,
    applied,
    day_secret,
    entries,
    fault_of,
    for_both,
    forged,
    found_on,
    public_state,
    publish_entries,
)
from scenes.messages.messages import report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, keys_of, network
from scenes.nodes.scene import DAY, FROM_ACTS, Node, Scene, first_answers, in_folder, running
from scenes.tooling.fixed_date import TRADE_DAY

from canonical.contracts import NEWEST
from canonical.encoding import canonical_bytes
from canonical.identifiers import Party
from canonical.message import TrustBankAffirmation
from canonical.submission import Submission
from node.consortium.encryption.cipher import DaySecret, encrypt_entry
from node.consortium.network.act import RemoveMember
from node.consortium.network.network_file import delegation_id
from node.core.ledger.block import INTEGER_MAX
from node.core.ledger.checkpoint import Checkpoint, network_origin, sign_checkpoint
from node.core.ledger.entry import (
    CheckpointEntry,
    DayKeysEntry,
    Entry,
    EntryKind,
    GrantEntry,
    KeyEntry,
    RetireEntry,
    decode_entry,
)
from node.pipeline.contracts.attestation import build_attestation
from node.pipeline.contracts.identity import contract_id

CONTRACT = contract_id(NEWEST)


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    """sp1 and sp3: sp2 is the malicious one, played by the test with its true key."""
    made = in_folder(tmp_path, MemoryLedger())
    del made.nodes["sp2"]
    return made


async def assert_goes_on(scene: Scene) -> None:
    """Also after a restart, which reads what was kept: what a client sends is ordered and answered."""
    for node in scene.nodes.values():
        await node.stop()
        await node.start()
    await scene.sp1.arrives("broker", report("B-1"))
    await scene.settled()
    assert sum(first_answers(scene.sp1).values()) == 1
    assert public_state(scene.sp1) == public_state(scene.sp3)


def days_from(first: datetime.date, *keys: bytes, lei: str = INVESTOR) -> DayKeysEntry:
    (own,) = [d for d in network().by_lei[lei].delegations if d.sp == "sp2"]
    return DayKeysEntry(delegation_id(lei, own), first, keys)


def checkpoint(size: int, root: bytes = bytes(32), origin: str | None = None) -> CheckpointEntry:
    said = Checkpoint(origin or network_origin(network().name, network().id), size, root, bytes(32))
    return CheckpointEntry(sign_checkpoint(said, "sp2", keys_of("sp2").signing, 1))


A_KEY = keys_of("sp2").institutions[INVESTOR].days.key(DAY).public_bytes
WORDS: dict[str, Callable[[], tuple[Entry, ...]]] = {
    "keys that are none": lambda: (days_from(DAY, b"no key"),),
    "keys that are almost some": lambda: (days_from(DAY, b"\xff" * len(A_KEY)),),
    "keys for days after the last": lambda: (days_from(datetime.date.max, A_KEY, A_KEY),),
    "keys for days before the first": lambda: (days_from(datetime.date.min, A_KEY, A_KEY),),
    "a secret for a day before the first": lambda: (for_both(day_secret(day=datetime.date(1969, 1, 1))),),
    "a secret for a day after the last": lambda: (for_both(day_secret(day=datetime.date(2200, 1, 1))),),
    "boxes that hold nothing": lambda: (KeyEntry(1, bytes(32), DAY, (bytes(1392),) * 64),),
    "a suite of tomorrow": lambda: (
        KeyEntry(9, bytes(32), DAY, (b"x",)),
        GrantEntry(9, bytes(32), DAY, b"x"),
    ),
    "a grant of nothing": lambda: (GrantEntry(1, bytes(32), DAY, bytes(1392)),),
    "an end of what was never": lambda: (RetireEntry(bytes(32)),),
    "a checkpoint of what is no text": lambda: (CheckpointEntry(b"\xff\xfe"),),
    "a checkpoint of another network": lambda: (checkpoint(1, origin="elsewhere"),),
}


@pytest.mark.starts_at(TRADE_DAY)  # day secrets are checked only while the clocks show the business day
@pytest.mark.parametrize("name", WORDS)
async def test_words_that_make_no_sense_stop_nobody(scene: Scene, name: str):
    async with running(scene):
        await applied(scene, forged("sp2", 1, *WORDS[name]()))
        await assert_goes_on(scene)
        assert scene.sp1.alarms() == {}
        assert scene.sp3.alarms() == {}
        [(newest,)] = scene.sp1.rows("SELECT entry FROM day_key ORDER BY position DESC LIMIT 1")
        assert decode_entry(newest).day == datetime.date(2026, 11, 20), "a chain that is ahead is rewound"


@pytest.mark.usefixtures("earlier_intake")
async def test_a_kind_that_the_matching_version_does_not_know_stops_nobody(scene: Scene, monkeypatch):
    """Nodes of earlier releases cannot read it: the others skip it alike."""
    found_on("matching/1", scene, monkeypatch)
    parties = {"broker": Party(lei=BROKER), "investor": Party(lei=INVESTOR)}
    said = TrustBankAffirmation(reference="T-1", answers="B-1", affirmed=True, **parties)
    raw = canonical_bytes(Submission(sender=INVESTOR, source="0" * 64, messages=(said,)))
    secret = day_secret()
    async with running(scene):
        await applied(
            scene, forged("sp2", 1, for_both(secret)), forged("sp2", 2, encrypt_entry(secret, "sp2", raw))
        )
        assert scene.sp1.rows("SELECT fault FROM said") == [("not a submission in canonical form",)]
        await assert_goes_on(scene)


async def test_a_block_from_the_end_of_time_stops_nobody(scene: Scene):
    """A clock may say anything."""
    async with running(scene):
        late = forged("sp2", 1, NOTHING, time=INTEGER_MAX)
        await applied(scene, late, forged("sp2", 2, NOTHING, time=0))
        assert len(fault_of(scene.sp1, late)) == 1
        await assert_goes_on(scene)


async def test_a_members_entries_after_its_own_removal_are_ignored(scene: Scene):
    """In one block, the member's vote completes its own removal, and more entries follow."""
    leave, others = act(RemoveMember(sp="sp2")), act(RemoveMember(sp="sp3"))
    async with running(scene):
        await publish_entries(scene, scene.sp3, others)
        await publish_entries(scene, scene.sp1, leave)
        await applied(scene, forged("sp2", 1, leave, others, checkpoint(1), for_both(day_secret())))
        faults = [fault for (fault,) in scene.sp3.rows(f"SELECT fault {FROM_ACTS} ORDER BY position")]
        assert faults == [None, None, None, "sp2 is not a member"]
        assert scene.sp1.rows("SELECT * FROM day_key") == []
        await assert_goes_on(scene)


def attested(secret: DaySecret, lei: str, *positions: int) -> Entry:
    """Sealed with a secret, signed for an institution of sp2's: other results than anybody comes to."""
    items = [(position, "0" * 64) for position in positions]
    own = keys_of("sp2").institutions[lei].signing
    said = build_attestation(CONTRACT, items, secret, "sp2", {lei: own})
    return encrypt_entry(secret, "sp2", said, EntryKind.ATTESTATION)


async def test_nobody_disputes_what_does_not_concern_him(scene: Scene):
    """A party of one relationship attests positions of another, before and after they are there."""
    own = day_secret(RIVAL)
    async with running(scene):
        size = scene.sp1.head().size
        await applied(scene, forged("sp2", 1, for_both(own)))
        await applied(scene, forged("sp2", 2, attested(own, RIVAL, *range(size, size + 200))))
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.settled()
        (position,) = said_at(scene.sp1)
        assert position < size + 200
        await applied(scene, forged("sp2", 3, attested(own, RIVAL, position)))
        assert scene.sp1.rows("SELECT finality FROM decided") == [("open",)]
        assert scene.sp1.alarms() == {}


def said_at(node: Node) -> list[int]:
    return [position for (position,) in node.rows("SELECT position FROM said ORDER BY position")]


async def test_nobody_attests_before_there_is_anything(scene: Scene):
    """An attestation of a future ledger position is ignored."""
    secret = day_secret()
    async with running(scene):
        await applied(scene, forged("sp2", 1, for_both(secret)))
        size = scene.sp1.head().size
        await applied(scene, forged("sp2", 2, attested(secret, INVESTOR, *range(size, size + 200))))
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.settled()
        assert said_at(scene.sp1)[0] in range(size, size + 200)
        assert scene.sp1.rows("SELECT finality FROM decided") == [("open",)]
        assert scene.sp1.alarms() == {}


async def test_nobody_attests_for_an_institution_that_he_does_not_act_for(scene: Scene):
    """One SP alone makes no result final for both sides."""
    secret = day_secret()
    async with running(scene):
        await applied(scene, forged("sp2", 1, for_both(secret)))
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.settled()
        ((position, digest),) = scene.sp1.rows("SELECT position, digest FROM decided")
        stolen = {INVESTOR: keys_of("sp2").institutions[INVESTOR].signing, BROKER: keys_of("sp2").signing}
        said = build_attestation(CONTRACT, [(position, digest)], secret, "sp2", stolen)
        await applied(scene, forged("sp2", 2, encrypt_entry(secret, "sp2", said, EntryKind.ATTESTATION)))
        assert scene.sp1.rows("SELECT sp FROM attested WHERE position = ?", position) == [("sp1",)]
        assert scene.sp1.rows("SELECT finality FROM decided") == [("open",)]
        assert len(entries(scene.sp1)) == scene.sp1.head().size
