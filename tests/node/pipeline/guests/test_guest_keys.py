"""Guests use their sponsor's keys, follow its rotations and providers, and are added again after a loss."""

import asyncio
import sqlite3
from contextlib import closing
from dataclasses import replace
from datetime import date

import pytest
from guest_trades import Hosting, allocation, hosting, report, rewrite
from scenes.ledger.governance_acts import card, delegate, key, revoke, signed
from scenes.nodes.guest_scene import (
    CHECKER,
    MAKER,
    add_guests,
    build_ssi,
    load_state,
    new_guest,
)
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client, keys_of
from scenes.nodes.scene import PACE, until

from node.consortium.network.act import Delegate, ReplaceIdentity, encode_act
from node.consortium.setup.cards import SetupError
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import ActEntry
from node.core.store.store import STORE_FILE
from node.operations.governance.custodian_notes import build_handover
from node.operations.governance.key_grants import build_retirements
from node.operations.recovery.restore import restore_store
from node.pipeline.guests.records import (
    GrantedChange,
    GuestChange,
    GuestDecision,
    GuestProposal,
    build_guest_entry,
)
from node.pipeline.guests.updates import GuestUpdate
from node.pipeline.publishing.outbox import queue_public
from node.reporting.inspection.store_reader import StoreReader


async def publish(scene, node, *entries) -> None:
    with closing(sqlite3.connect(node.folder / STORE_FILE)) as connection, connection:
        for one in entries:
            queue_public(connection, one)
    await asyncio.sleep(2 * PACE.look)
    await scene.settled()


def sign(node, statement) -> ActEntry:
    return ActEntry(encode_act(signed(statement, network=node.network)))


async def test_an_open_trade_survives_new_day_keys_a_new_delegation_and_a_new_identity(tmp_path):
    async with hosting(tmp_path) as host:
        node, last_day = host.node, date(2099, 1, 1)
        await host.send(broker=report())
        with closing(node.reading()) as connection:
            retirements = build_retirements(StoreReader(node.settings, node.network, connection), BROKER)
        await publish(host.scene, node, *retirements)
        assert node.rows("SELECT retired FROM chain WHERE investor = ?", host.guest.id) == [(1,)]
        identity = ReplaceIdentity(institution=BROKER, number=2, identity_key=key(9))
        renewal = delegate(BROKER, "sp1", 1, until=last_day)
        await publish(host.scene, node, sign(node, renewal), sign(node, identity))
        firms = load_state(host.scene.sp2).public.by_lei
        assert (firms[BROKER].identity_key, firms[host.guest.id].delegations[0].until) == (key(9), last_day)
        await host.send(fix=allocation())
        assert "G-700" in host.instructed()
        assert node.alarms() == {}


async def test_new_keys_raise_an_alarm_until_the_sponsor_adds_its_guest_again(tmp_path):
    async with hosting(tmp_path) as host:
        node, scene = host.node, host.scene
        await host.send(broker=report(head="755=OLD|71=0"))
        await node.stop()
        node.keys = replace(node.keys, institutions=keys_of("new", (BROKER,)).institutions)
        node.clients = node.clients[:-1]
        delegation = card("new", BROKER).model_copy(update={"sp": "sp1"})
        await publish(
            scene, scene.sp2, sign(node, Delegate(institution=BROKER, number=1, delegation=delegation))
        )
        for file in node.folder.glob(f"{STORE_FILE}*"):
            file.unlink()
        await asyncio.to_thread(restore_store, node.folder)
        await node.start()
        await until(lambda: "add its guests again" in "".join(node.alarms().values()))
        await node.arrives("broker", report())
        await add_guests(scene, node, update := new_guest())
        await node.stop()
        node.clients += (client("fix", institution=update.guest.id),)
        await node.start()
        await host.send(fix=allocation())
        [(instruction,)] = node.rows("SELECT instruction FROM instruction")  # it awaits the sponsor's own SSI
        assert "G-700" in instruction
        assert node.alarms() == {}


async def add_second_provider(host: Hosting) -> None:
    """Let the broker delegate to sp2 as well."""
    new = host.scene.sp2
    await new.stop()
    new.keys, new.clients, new.guests = keys_of("sp2", (INVESTOR, RIVAL, BROKER)), (), host.node.guests
    await new.start()
    await publish(host.scene, new, sign(new, delegate(BROKER, "sp2", 1)))


def grant(node, sp: str) -> list:
    with closing(node.reading()) as connection:
        view = StoreReader(node.settings, node.network, connection)
        return build_handover(view, KeyRing(node.keys), BROKER, sp)


def list_providers(node, guest) -> list[str]:
    return [one.sp for one in load_state(node).public.by_lei[guest.id].delegations]


async def test_a_guest_and_its_open_trade_follow_the_sponsor_to_another_provider_and_back(tmp_path):
    async with hosting(tmp_path) as host:
        scene, old, new, guest = host.scene, host.node, host.scene.sp2, host.guest
        changed = GuestUpdate(guest=guest, before=guest, details=(build_ssi(account="G-800"),))
        await add_guests(scene, old, changed)
        await add_guests(scene, old, new_guest(lei=None, bic="KAEDJPJT"), approvers=())
        await host.send(broker=report())
        first_key = load_state(old).public.by_lei[guest.id].identity_key
        await add_second_provider(host)
        for _ in range(2):
            await publish(scene, old, *grant(old, "sp2"))
        assert load_state(new).public.by_lei[guest.id].identity_key == first_key
        assert list_providers(new, guest) == ["sp1", "sp2"]

        await old.stop()
        await publish(scene, new, sign(new, revoke(BROKER, "sp1", 2)))
        assert list_providers(new, guest) == ["sp2"]
        assert load_state(new).public.by_lei[guest.id].identity_key != first_key
        await new.stop()
        new.clients = old.clients
        await new.start()
        moved = Hosting(scene, new, guest)
        await moved.send(broker=rewrite(report(head="755=NEXT|71=0"), "JP3633400001", "JP3435000009"))
        await moved.send(fix=allocation())
        [(instruction,)] = new.rows("SELECT expand(instruction) FROM instruction")
        assert "G-800" in instruction
        assert "G-800" in moved.instructed()
        assert load_state(new).guests.of_sponsor(BROKER) == (guest,)
        assert len(new.rows("SELECT 1 FROM setting WHERE name GLOB 'guest change/*'")) == 2
        assert new.alarms() == {}

        old.clients = ()
        await old.start()
        await publish(scene, new, sign(new, delegate(BROKER, "sp1", 3)))
        await publish(scene, new, *grant(new, "sp1"))
        assert list_providers(new, guest) == ["sp1", "sp2"]
        await publish(scene, new, sign(new, revoke(BROKER, "sp2", 4)))
        assert list_providers(old, guest) == ["sp1"]


@pytest.mark.parametrize("lacking", ["sp1", "sp2"])
async def test_guests_are_granted_only_after_both_upgrades_are_final(tmp_path, lacking):
    async with hosting(tmp_path) as host:
        await add_second_provider(host)
        edit = "UPDATE setting SET value = replace(value, 'guest-handover', 'other') WHERE name = ?"
        host.node.change(edit, f"capabilities/{lacking}")
        with pytest.raises(SetupError, match=f"once {lacking} has upgraded"):
            grant(host.node, "sp2")


async def test_another_provider_can_only_grant_new_changes_of_the_sponsors_own_guests(tmp_path):
    async with hosting(tmp_path) as host:
        await add_second_provider(host)
        node, query = host.node, "SELECT name, value FROM setting WHERE name GLOB 'guest*' ORDER BY name"
        await add_guests(host.scene, node, new_guest(lei=None, bic="KAEDJPJT"), approvers=())
        before = node.rows(query)
        ids = {
            GuestChange.model_validate_json(text).state: name.rpartition("/")[2]
            for name, text in before
            if name.startswith("guest change/")
        }

        def granted(name: str, **fields) -> GrantedChange:
            proposal = GuestProposal(
                by=MAKER,
                channel="page",
                updates=(GuestUpdate(guest=replace(host.guest, name="Other", **fields)),),
            )
            decisions = (GuestDecision(by=CHECKER, about=name, approves=True),)
            return GrantedChange(
                change=GuestChange(
                    id=name,
                    sponsor=BROKER,
                    position=0,
                    proposal=proposal,
                    decisions=decisions,
                    state="approved",
                )
            )

        steps = (
            granted("a", sponsor=INVESTOR),
            granted("b", id=INVESTOR),
            granted(ids["approved"]),
            granted("c").change.proposal,
            GuestDecision(by=CHECKER, about=ids["pending"], approves=True),
        )
        entries = [build_guest_entry(load_state(node), "sp1", BROKER, one) for one in steps]
        await publish(host.scene, host.scene.sp2, *entries)
        assert node.rows(query) == before
