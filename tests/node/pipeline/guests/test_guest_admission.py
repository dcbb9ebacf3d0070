"""Two people add a guest, members consent to it, and the node finishes the admission by itself."""

import asyncio
from dataclasses import replace

import pytest
from guest_trades import build_scene
from scenes.ledger.governance_acts import DAY, enact, key, signed
from scenes.nodes.guest_scene import BIC, CHECKER, MAKER, NAME, add_guests, load_state, new_guest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, keys_of, lei, network
from scenes.nodes.scene import in_folder, running, until
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts

from canonical.identifiers import Party
from node.consortium.network.act import ReplaceIdentity
from node.consortium.network.guest import Successor, build_admission, new_guest_id
from node.consortium.network.network_file import Relationship
from node.consortium.network_state.list_index import check_admission
from node.consortium.network_state.master_data import apply_master_data
from node.consortium.network_state.state import ActRejectedError, NetworkState
from node.consortium.setup.settings import GuestSettings
from node.core.keys.keyring import KeyRing
from node.core.store.store import STORE_FILE
from node.operations.recovery.restore import restore_store
from node.pipeline.guests import admission
from node.pipeline.guests.checks import check_updates
from node.pipeline.terms.code_lookup import MasterDataIndex

SPONSORING = GuestSettings(sponsors=(BROKER,))


async def allow_votes(scene) -> None:
    await scene.sp2.stop()
    scene.sp2.guests = GuestSettings(vote=True)
    await scene.sp2.start()
    await until(lambda: load_state(scene.sp2).public.sponsors)


async def test_an_admission_needs_two_people_and_consent_and_survives_a_lost_store(tmp_path):
    (scene, node), update = build_scene(tmp_path), new_guest()
    scene.sp2.guests = GuestSettings()
    async with running(scene):
        await add_guests(scene, node, update, approvers=(MAKER,))
        await add_guests(scene, node, update, approvers=(CHECKER, CHECKER), channel="api")
        assert load_state(node).guests.of_sponsor(BROKER) == ()
        await add_guests(scene, node, update)
        await add_guests(scene, node, new_guest())  # the same codes again
        assert [voters for _, voters in load_state(node).pending.values()] == [("sp1",)]
        await node.stop()
        for file in node.folder.glob(f"{STORE_FILE}*"):
            file.unlink()
        await asyncio.to_thread(restore_store, node.folder)
        await allow_votes(scene)
        await node.start()
        await until(lambda: update.guest.id in load_state(node).served_by("sp1"))
        state = load_state(node)
        assert state.guests.of_sponsor(BROKER) == (update.guest,)
        assert node.rows("SELECT code FROM fund ORDER BY code") == [("F1",), ("F2",)]
        index = MasterDataIndex(state)
        assert index.for_firm(BROKER).institution(Party(bic=BIC)).name == NAME
        assert index.for_firm(RIVAL).institution(Party(bic=BIC)) is None
        assert state.guests.reveal(update.guest.id, RIVAL) == update.guest.id


async def test_a_standby_finishes_an_admission(tmp_path):
    scene, update = in_folder(tmp_path, MemoryLedger()), new_guest()
    scene.sp2.guests = scene.sp3.guests = GuestSettings()
    async with two_hosts(tmp_path, scene, {"guests": SPONSORING}) as hosts:
        await enabled(hosts)
        await add_guests(scene, hosts.a, update)
        await hosts.a.stop()
        await allow_votes(scene)
        await take_over(hosts, hosts.a, hosts.b)
        await until(lambda: update.guest.id in load_state(hosts.b).served_by("sp1"))
        assert load_state(hosts.b).now.by_lei[update.guest.id].name == NAME


def propose(number: int, sp: str = "sp1", **changes):
    act = build_admission(new_guest_id(BROKER), network().by_lei[BROKER], sp, key(number))
    return replace(act, institution=replace(act.institution, **changes))


def test_a_node_votes_only_for_the_usual_form_from_the_sponsors_provider_up_to_the_limit(monkeypatch):
    monkeypatch.setattr(admission, "GUESTS_MAX", 2)
    state, usual = NetworkState(network()), [propose(number) for number in (1, 2, 3)]
    state.apply("sp3", propose(4, "sp3"), 0, DAY)
    state.apply("sp3", propose(5), 1, DAY)
    for position, act in enumerate((propose(6, bic=BIC), propose(7, name="Investor"), *usual), 2):
        state.apply("sp1", act, position, DAY)
    voter = admission.GuestAdmission("sp2", state, KeyRing(keys_of("sp2")))
    assert list(voter._list_votes()) == []
    voter.settings = GuestSettings(vote=True)
    assert list(voter._list_votes()) == usual[:2]


@pytest.mark.parametrize("has_shared_identity", [False, True])
def test_an_admission_is_decided_as_by_the_whole_check_of_earlier_releases(*, has_shared_identity: bool):
    state, firms, usual = NetworkState(network()), network().by_lei, propose(1)
    if has_shared_identity:
        enact(
            state,
            signed(ReplaceIdentity(institution=RIVAL, number=1, identity_key=firms[INVESTOR].identity_key)),
        )
    taken = ((name, getattr(firm, name)) for firm in firms.values() for name in vars(firm))
    changed = [replace(usual.institution, **dict([one])) for one in (*taken, ("identity_key", "x"))]
    pairs = [
        (Relationship(broker=one, investor=usual.institution.lei),) for one in (BROKER, RIVAL, lei("NOBODY"))
    ]
    for firm in changed:
        for relationships in ((), *pairs, pairs[0] * 2):
            act = replace(usual, institution=firm, relationships=relationships)
            assert decide(check_admission, state, act) == decide(apply_master_data, state, act)


def decide(apply, state, act):
    try:
        apply(state.public, act)
    except ActRejectedError as error:
        return str(error)
    return None


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"bic": "ASMGJPJTXXX"}, "bic"),
        ({"lei": BROKER}, "lei"),
        ({"id": lei("GUESTOFANOTHER")}, ""),
        ({"successor": Successor(lei=lei("NOBODY"), from_trade_date=DAY)}, "successor"),
        (
            {
                "successor": Successor(
                    lei=RIVAL, from_trade_date=DAY, identity_key=network().by_lei[RIVAL].identity_key
                )
            },
            "successor",
        ),
    ],
)
def test_a_guest_cannot_take_another_firms_place(fields, field):
    faults = check_updates(NetworkState(network()), BROKER, [new_guest(**fields)])
    assert [one[:2] for one in faults] == [(0, field)]
