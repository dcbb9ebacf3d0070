"""Run a whole network from one plan: real nodes, parties and custodians, in virtual time."""

import asyncio
import traceback
from collections.abc import Callable, Coroutine, Iterator
from contextlib import ExitStack, contextmanager
from datetime import datetime
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from day_traffic import DayTraffic
from desk_traffic import DeskTraffic
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import DAY
from scenes.nodes.standby_hosts import active_host, vote_for_takeover
from scenes.settlement.complete_ssis import queue_ssis
from scenes.tooling import virtual_time
from scenes.trading.random_conversations import Conversation
from scenes.trading.trades import TOKYO
from simulated_changes import ChangedTrade
from simulated_custodians import CUSTODIANS
from simulated_members import ALL_FAULTS, check_leavers, lose_only_host
from simulated_network import FUNDS, NATIVE_CLIENTS, OPENING, SimulatedNetwork, wait_for
from simulated_ssis import queue_fund_ssis
from simulated_trades import ConversationTrade, NativeTrade, SimulatedTrade
from simulated_waiting import WaitingTrade
from simulation_checks import check_agreed_again, check_answered, check_instructed, check_outcomes
from simulation_faults import (
    ARCHIVE_POLL_SECONDS,
    NEED_OLD_DAYS,
    pass_week,
    repeat_outages,
    resolve_doubts,
    take_backup,
    update_clients,
)
from simulation_plan import SimulationPlan
from simulation_story import Story
from store_invariants import check_stores

from node.consortium.network_state.ledger_time import to_microseconds
from node.operations.backup.nightly_archiving import archive_nightly

CHANGED_PER_ROUND = 4
MEMORY = Path("/dev/shm")  # noqa: S108 - nothing here rests on a disk, and many disks are slow
LITTLE_TRAFFIC = {
    # Match workers and second blocks are used even for little traffic.
    "node.pipeline.replica.lookahead.WORTH_JUDGING": 1,
    "node.pipeline.publishing.block_builder.WORTH_A_SECOND": 1,
}
TUNING = {
    # No real sleep, less idle polling, and no parsing of unchanged mappings.
    "node.operations.backup.background_work.GENTLE_SHARE": 1,
    "node.core.base.requests.LOOK_SECONDS": 1.0,
    "node.core.store.internal_errors.POLL_SECONDS": 5.0,
    "node.daemon.link_alarms.NEWS_SECONDS": 5.0,
    "node.operations.monitoring.connectivity.PROBE_SECONDS": 10.0,
    "node.pipeline.inbound.intake.LOOK_SECONDS": 2.0,
    "node.pipeline.publishing.replication.FILES_SECONDS": 3.0,
    "node.reporting.inspection.heartbeat.HEARTBEAT_SECONDS": 60.0,
    "node.daemon.reload.clear_mapping_cache": lambda: None,
    # The simulated clients have no folders that a host could create or lose.
    "node.daemon.compose.prepare_folders": lambda *_, **__: None,
    "node.operations.recovery.backup_start._was_on_host": lambda *_: False,
}


def simulate(plan: SimulationPlan, keep: Path | None = None) -> Story:
    """Run a plan to its end or its first finding. keep: a new folder in which the hosts' files stay."""
    story = Story(f"seed {plan.seed}, {plan.matching}")
    with _tuned(plan), TemporaryDirectory(dir=MEMORY if MEMORY.is_dir() else None) as folder:
        virtual_time.run(_run(plan, keep or Path(folder), story))
    return story


@contextmanager
def _tuned(plan: SimulationPlan) -> Iterator[None]:
    with ExitStack() as stack:
        for name, value in (TUNING if plan.has_only_desks else TUNING | LITTLE_TRAFFIC).items():
            stack.enter_context(patch(name, value))
        stack.enter_context(patch.dict(archive_nightly.__kwdefaults__, minute=ARCHIVE_POLL_SECONDS))
        yield


class _RunEndedError(Exception):
    """Cancels all tasks of a run."""


async def _run(plan: SimulationPlan, folder: Path, story: Story) -> None:
    asyncio.get_running_loop().virtual_time.begin_at(to_microseconds(datetime.combine(DAY, OPENING, TOKYO)))
    try:
        async with asyncio.TaskGroup() as tasks:
            network = SimulatedNetwork(plan, folder, story, tasks)
            for host in network.hosts:
                tasks.create_task(host.supervise())
            tasks.create_task(resolve_doubts(network))
            play = _play_days if plan.days else _play_desks if plan.has_only_desks else _play
            ends = [tasks.create_task(play(network)), tasks.create_task(story.has_failed.wait())]
            await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
            raise _RunEndedError  # noqa: TRY301 - the way to end a task group
    except* _RunEndedError:
        pass
    except* Exception as errors:  # noqa: BLE001 - a search goes on
        error = errors.exceptions[0]
        story.fail(type(error).__name__, "".join(traceback.format_exception(error, limit=-3)).strip())


async def _play(network: SimulatedNetwork) -> None:
    for sp, firms in network.plan.served.items():
        network.story.add(f"{sp} serves {', '.join(NATIVE_CLIENTS[one] for one in firms) or 'nobody'}")
    guests = await _set_up(network)
    others = [waiting := WaitingTrade(network), *guests]
    trades: list[SimulatedTrade] = []
    for number, faults in enumerate(network.plan.rounds):
        if number and NEED_OLD_DAYS & set(faults):
            await pass_week(network)
        desks = (
            DeskTraffic(network) if network.plan.desks and number == len(network.plan.rounds) - 1 else None
        )
        if desks:
            await desks.open()
        _start_round(network, trades, number)
        for one in (waiting, *guests):
            network.start(one.play(), one.name)
        if network.plan.has_outages:
            others += _start_outages(network, number)
        if desks:
            await desks.play()
            network.story.traffic["conversations of desks"] += len(network.plan.desks)
        await _check_round(network, [*trades, *others])
    network.story.add("the faults have ended, and every fund gets a custodian")
    network.custody = {fund: custodian or "bank-a" for fund, custodian in network.custody.items()}
    await asyncio.gather(*(update_clients(network, host) for host in network.hosts))
    trades.append(ConversationTrade(network, len(trades), agrees_first=True, steps=0))
    network.start(trades[-1].play())
    network.start(waiting.add_fund(), waiting.name)
    await _check_round(network, [*trades, *others])
    check_agreed_again(network, trades[-1])
    if network.plan.loses_host:
        await lose_only_host(network, trades)
        await _check_round(network, [*trades, *others])
    if network.plan.has_move:
        await _move_and_return(network, trades, others)
    network.story.traffic.update(trades=len(trades), messages=len(network.messages))
    await check_stores(network)


async def _move_and_return(
    network: SimulatedNetwork, trades: list[SimulatedTrade], others: list[SimulatedTrade]
) -> None:
    from simulated_moves import SimulatedMove  # noqa: PLC0415 - a comparison's earlier tree has no moves

    move = SimulatedMove(network)
    await move.add_node()
    for number in range(len(network.plan.rounds), len(network.plan.rounds) + 2):
        network.start(move.play(), "move")
        if network.plan.has_outages:
            others += _start_outages(network, number)
        for steps in range(4):
            used = {one.fund_number for one in (*trades, *others) if isinstance(one, ConversationTrade)}
            trades.append(new := ConversationTrade(network, len(trades), agrees_first=True, steps=steps))
            new.fund_number = max(set(range(len(FUNDS) // 2)) - used)  # the network has no further funds
            new.talk = Conversation(new.fund_number, new.chance, contract=network.plan.matching)
        for trade in trades:
            if isinstance(trade, ConversationTrade) and trade.trade_date == network.trade_date:
                network.start(_run_later(move.chance.uniform(0, 15), trade.play), trade.name)
        await _check_round(network, [*trades, *others])
        move.check_deliveries()


async def _play_desks(network: SimulatedNetwork) -> None:
    def start_faults(step: int) -> None:
        for name in network.plan.rounds[step] if step < len(network.plan.rounds) else ():
            chance = network.plan.chance(f"fault {step} {name}")
            network.start(_run_later(chance.uniform(0, 3), partial(ALL_FAULTS[name], network, chance)), name)

    await _set_up(network)
    desks = DeskTraffic(network)
    await desks.open()
    await desks.play(start_faults)
    check_outcomes(network)
    network.story.verdicts = await desks.judge()
    await check_stores(network)


async def _play_days(network: SimulatedNetwork) -> None:
    await _set_up(network)
    network.story.verdicts = await DayTraffic(network).play()


async def _set_up(network: SimulatedNetwork) -> list[SimulatedTrade]:
    """Approve SSIs, enable takeover, and take the first backups. Return the trades with guests."""
    network.custodians.on_cancellation = partial(check_outcomes, network)
    assert await network.come_to_rest()
    for firm in (BROKER, INVESTOR, RIVAL):
        queue_ssis(network.scene.nodes[network.list_providers(firm)[0]], [firm])
    if network.plan.desks or network.plan.days:
        queue_fund_ssis(network)
    if network.plan.standby is not None:
        for host in network.hosts[:2]:
            vote_for_takeover(host)
        assert await wait_for(lambda: active_host(network.hosts[-1], network.plan.standby))
    assert await network.come_to_rest()
    guests = []
    if network.plan.has_guests:
        from simulated_guests import GuestTrade  # noqa: PLC0415 - a comparison's earlier tree has no guests

        guests.append(GuestTrade(network))
        await guests[0].set_up()
    if "restore" in network.plan.faults:
        for sp, firms in network.plan.served.items():
            if firms and sp != network.plan.standby:
                await take_backup(network, sp)
    return guests


def _start_round(network: SimulatedNetwork, trades: list[SimulatedTrade], number: int) -> None:
    """Start the faults, the week's conversation, and a plain trade that begins with the last listed fault."""
    is_new_week, delay = not trades or trades[-1].trade_date != network.trade_date, 0.0
    for count, name in enumerate(network.plan.rounds[number]):
        chance = network.plan.chance(f"fault {number}.{count}")
        delay = chance.choice([0.5, 3, 8]) * chance.random()
        network.start(_run_later(delay, partial(ALL_FAULTS[name], network, chance)), name)
    trades.append(plain := ConversationTrade(network, len(trades), agrees_first=True, steps=0))
    if is_new_week:
        trades.append(ConversationTrade(network, len(trades), agrees_first=plain.chance.random() < 0.7))
    if number == 0:
        trades.append(NativeTrade(network, len(trades)))
    for trade in trades:
        if trade.trade_date == network.trade_date:
            network.start(_run_later(delay * (trade is plain), trade.play), trade.name)


def _start_outages(network: SimulatedNetwork, number: int) -> list[SimulatedTrade]:
    """Start a round's outages, and the trades that are disputed meanwhile."""
    for name in CUSTODIANS:
        network.start(repeat_outages(network, name, network.plan.chance(f"outages {number} {name}")))
    changed = [ChangedTrade(network, number * CHANGED_PER_ROUND + one) for one in range(CHANGED_PER_ROUND)]
    for trade in changed:
        network.start(trade.play(), trade.name)
    return changed


async def _run_later(seconds: float, work: Callable[[], Coroutine]) -> None:
    await asyncio.sleep(seconds)
    await work()


async def _check_round(network: SimulatedNetwork, trades: list[SimulatedTrade]) -> None:
    is_at_rest = await network.come_to_rest()
    check_answered(network)
    if not network.work:
        check_instructed(network, trades)
        check_leavers(network)
        check_outcomes(network)
    if not is_at_rest:
        busy = [host.name for host in network.hosts if host.is_serving and not host.is_at_rest()]
        network.story.fail("work never ends", ", ".join([*busy, *(one.get_name() for one in network.work)]))
