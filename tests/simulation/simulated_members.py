"""Faults of whole members: growth, a lost ledger, a full disk, and the removal of a user."""

import asyncio
from collections.abc import Sequence
from contextlib import AsyncExitStack, closing
from datetime import date
from functools import partial
from random import Random
from unittest.mock import patch

from scenes.nodes.memory_ledger import LATE_SECONDS
from scenes.nodes.network_setup import BROKER, keys_of
from scenes.settlement.complete_ssis import OWN_SIDES, PLACE
from scenes.stores.plain_store import open_sqlite
from simulated_host import SimulatedHost
from simulated_network import SimulatedNetwork, wait_for
from simulated_trades import ConversationTrade, SimulatedTrade
from simulation_faults import FAULTS

from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.act import AdmitMember, encode_act
from node.consortium.network.network_file import Member
from node.consortium.network_state.replay import load_network_state
from node.core.keys.node_keys import format_signing_key
from node.core.ledger.entry import ActEntry
from node.core.store.store import STORE_FILE
from node.operations.recovery import rebuild
from node.pipeline.clients.people_records import PeopleProposal, PeopleStep, build_people_entry
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.ssis.ssi import SsiProposal, build_ssi_entry

MEMBERS_MAX = 4
_HAS_VOTED = "SELECT 1 FROM act WHERE sp = ? AND act = ?"
_IS_REMOVED = "SELECT 1 FROM setting WHERE name GLOB 'people/*' AND value ->> '$.content.name' = ?"
_IS_PENDING = """SELECT is_pending FROM standing_index JOIN standing_change USING (id)
    WHERE content ->> 'person' = ?"""


def queue_entries(host: SimulatedHost, *builders) -> None:
    """Queue entries as a command does. builders: each takes the network's state."""
    with closing(open_sqlite(host.folder / STORE_FILE)) as connection, connection:
        state = load_network_state(connection, host.network)
        for build in builders:
            queue_public(connection, build(state))


def _has_rows(network: SimulatedNetwork, query: str, *values: str) -> bool:
    return any(host.is_up and host.rows(query, *values) for host in network.hosts)


async def grow(network: SimulatedNetwork, _: Random) -> None:
    """Admit a member without clients, which then reads the ledger from its beginning."""
    async with network.locks["members"]:
        voters = sorted({host.sp for host in network.hosts})
        if len(voters) == MEMBERS_MAX:
            return
        sp = f"sp{len(voters) + 1}"
        key = format_signing_key(keys_of(sp, ()).signing.public_key())
        vote = encode_act(AdmitMember(member=Member(sp=sp, signing_key=key)))
        for voter in voters[: len(voters) // 2 + 1]:
            while not (has_voted := partial(_has_rows, network, _HAS_VOTED, voter, vote.decode()))():
                queue_entries(await network.await_active(voter), lambda _: ActEntry(vote))
                await wait_for(has_voted, 40)  # a restore or takeover may lose the vote
        network.story.add_fault("grow", f"{sp} joins {', '.join(voters)}")
        network.add_member(sp)
        await network.await_active(sp)


async def lose_ledger(network: SimulatedNetwork, _: Random) -> None:
    """Lose the data of all nats-servers, and rebuild the ledger from the members' archives."""
    if network.plan.standby is not None:
        return  # its operator would make the standby anew
    async with AsyncExitStack() as stack:
        for name in ("members", *(f"operator of {sp}" for sp in network.plan.served)):
            await stack.enter_async_context(network.locks[name])
        await wait_for(lambda: all(host.is_serving for host in network.hosts), float("inf"))
        async with AsyncExitStack() as outage:
            for host in network.hosts:
                await outage.enter_async_context(host.switched_off())
            await asyncio.sleep(LATE_SECONDS)
            lost = rebuild_ledger(network, network.hosts)
            network.story.add_fault("lose-ledger", f"{lost} blocks are in no archive")
            for host in network.hosts:
                end_quarantine(host)  # of a host that was restored just before
        for sp in network.backups:  # older ones lack the generation
            network.backups[sp] = (await network.await_active(sp)).back_up()
            network.story.add_fault("backup", sp)


def rebuild_ledger(network: SimulatedNetwork, hosts: Sequence[SimulatedHost]) -> int:
    """Do as `yakujo ledger rebuild` at all stopped hosts; return how many blocks the new generation lacks."""
    archives = {host.name: rebuild.inspect_archive(host.settings)[1] for host in hosts}
    first, *others = sorted(hosts, key=lambda host: -archives[host.name].sequence)
    file = first.home.with_name("statement.toml")
    with patch.object(rebuild, "load_keys", lambda folder, _: keys_of(folder.parent.name, ())):
        rebuild.propose_generation(first.settings, file, [archives[host.name].size for host in others])
        for host in others:
            rebuild.sign_generation(host.settings, file)
    for host in hosts:
        rebuild.adopt_generation(host.settings, file)
    file.unlink()
    return network.ledger.rebuild(archives[first.name].sequence)


def end_quarantine(host: SimulatedHost) -> None:
    """Confirm all steps of `yakujo node quarantine`, with custodians that have no unknown instruction."""
    # Imported here, because `scripts/compare` also runs this module on releases without a quarantine.
    from node.operations.recovery import quarantine_steps  # noqa: PLC0415 - see above
    from node.pipeline.settlement.records import quarantine  # noqa: PLC0415 - see above

    if (state := quarantine.read_quarantine(host.folder)) is not None and not state.has_ended:
        steps = {"ssis": state.ssis, "custodian": quarantine_steps.list_open_custodians(host.settings, state)}
        for step, names in steps.items():
            state = quarantine_steps.confirm_steps(host.settings, state, "Operator", step, names)
        quarantine.write_quarantine(host.folder, state)


async def fill_disk(network: SimulatedNetwork, chance: Random) -> None:
    """Keep a host's store from growing for some seconds."""
    host, seconds = chance.choice(network.hosts), chance.choice([2, 6, 25])
    async with network.locks[f"disk of {host.name}"]:
        network.story.add_fault("full-disk", f"{host.name}, for {seconds} s")
        host.is_disk_full = True
        await asyncio.sleep(seconds)
        host.is_disk_full = False


async def remove_user(network: SimulatedNetwork, chance: Random) -> None:
    """Remove a user of the broker just before or after their SSI proposal, which must then end everywhere."""
    providers = network.list_providers(BROKER)
    sp, name = chance.choice(providers), f"leaver-{chance.randrange(10**6)}"
    own = OWN_SIDES[BROKER].model_copy(update={"account": "B-0"})
    detail = StandingDetail(since=date(2020, 1, 1), place=PLACE, own=own)
    proposal = SsiProposal(person=name, full_name=name, at=0, details=(detail,))
    by = PeopleStep(person=f"operator {sp}", full_name=sp, at=0)
    removal = PeopleProposal(by=by, channel="operator", action="remove", name=name, full_name=name)
    steps = [
        (_IS_PENDING, lambda state: build_ssi_entry(state, BROKER, proposal)),
        (_IS_REMOVED, lambda state: build_people_entry(state, sp, BROKER, removal)),
    ]
    for query, build in chance.sample(steps, 2):
        while not _has_rows(network, query, name):
            queue_entries(await network.await_active(sp), build)
            await wait_for(partial(_has_rows, network, query, name), 40)
    network.story.add_fault("remove-user", f"{name} at {sp}")
    network.leavers[name] = sp


def check_leavers(network: SimulatedNetwork) -> None:
    """Check that no host has forgotten a removal, or would let anybody approve a leaver's proposal."""
    for name, sp in network.leavers.items():
        for host in (one for one in network.hosts if one.sp in network.list_providers(BROKER)):
            if host.sp == sp and not host.rows(_IS_REMOVED, name):
                network.story.fail("removed user is back", f"{name} at {host.name}")
            if set(host.rows(_IS_PENDING, name)) != {(0,)}:
                network.story.fail("removed user's proposal is pending", f"{name} at {host.name}")


async def lose_only_host(network: SimulatedNetwork, trades: list[SimulatedTrade]) -> None:
    """Lose a lone provider's host with a trade that its backup lacks, and recover it without a mirror.

    A new trade then takes the lost one's place on the ledger, and the parties resend the lost one.
    """
    [host], custodians = network.hosts, network.custodians
    backup, known, earlier = host.back_up(), set(custodians.books), set(network.messages)
    lost, new = (ConversationTrade(network, len(trades) + n, agrees_first=True, steps=0) for n in (0, 1))
    new.fund_number = lost.fund_number  # a UTI also depends on the fund
    trades += [lost, new]
    await lost.play()
    await network.come_to_rest()
    async with host.switched_off():
        network.story.add_fault("lose-host", f"{host.name} loses its disk, and with it the ledger")
        await asyncio.sleep(LATE_SECONDS)
        host.restore(backup, network.list_clients(host.sp))
        rebuild_ledger(network, [host])
    unknown, lost_utis = set(custodians.books) - known, set(lost.utis.values())
    resent = [one for name, one in network.messages.items() if name not in earlier and one.trade]
    await new.play()
    for message in resent:
        await network.send(message)
    await network.come_to_rest()
    if early := set(custodians.books) - known - unknown:
        network.story.fail("instructed in quarantine", ", ".join(sorted(early)))
    for reference in unknown:  # as `yakujo node quarantine` asks
        custodians.books[reference].state = "cancelled"
    end_quarantine(host)
    await asyncio.sleep(3)
    await network.come_to_rest()
    for trade in (lost, new):
        trade.trace(host.sp, trade.reference)
    if lost_utis & set(new.utis.values()):
        network.story.fail("one UTI, two trades", f"{lost.name} and {new.name}", new.name)


MEMBER_FAULTS = {"grow": grow, "lose-ledger": lose_ledger, "full-disk": fill_disk, "remove-user": remove_user}
ALL_FAULTS = FAULTS | MEMBER_FAULTS
