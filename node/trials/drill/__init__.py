"""Drills: inject faults into a local network, and check that its invariants hold.

    report = run_drill(DrillOptions("kills", seed=7))

Each drill starts three service providers as the demo does, with real daemons, nats-servers and FIX engines.

The frame:
    network, trade_lifecycle                  the providers, and firms that agree, amend and cancel trades
    nats_access, namespaces, rabbitmq         direct access to a nats-server; simulated hosts; a local AMQP
                                              broker
    invariants, custodian_files               check the stores and the custodians' files afterwards
    phases, report                            latencies by phase, and the report

Processes and connections fail:
    kills, pauses, partitions                 processes are killed or paused, or hosts are cut off
    custodians                                each instruction must arrive once despite kills
    catch_up, waits, two_providers            a node is down: it catches up, results become provisional, or a
                                              firm changes provider
    failover, failover_hosts, failover_peers  a standby takes over from a destroyed host
    failover_incidents                        the link that is down and the objections at its takeovers

Storage fails:
    bit_flip, disk_space, stores              a flipped bit, a full disk, and a damaged or lost store
    recoveries, recovery_network, incidents   one disaster recovery after another

A member misbehaves:
    clock, contracts, malice                  a wrong clock, a differing result, and malicious blocks
    secret                                    a provider that serves neither side must have none of a trade's
                                              data

Upgrades under load:
    upgrade                                   to the next matching version
    program_upgrade, release_setup            from the previous release, and back
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

from node.trials.demo import run_in_folder
from node.trials.demo.errors import DemoError
from node.trials.drill.bit_flip import run_bit_flip_drill
from node.trials.drill.catch_up import run_catch_up_drill
from node.trials.drill.clock import run_clock_drill
from node.trials.drill.contracts import run_contracts_drill
from node.trials.drill.custodians import run_custodians_drill
from node.trials.drill.disk_space import run_full_disk_drill
from node.trials.drill.failover import run_host_failover_drill
from node.trials.drill.kills import run_kills_drill
from node.trials.drill.malice import run_malice_drill
from node.trials.drill.partitions import run_partitions_drill
from node.trials.drill.pauses import run_pauses_drill
from node.trials.drill.recoveries import run_recoveries_drill
from node.trials.drill.report import DrillCheck, DrillLog, DrillParameters, DrillReport, DrillUnsupportedError
from node.trials.drill.secret import run_secrecy_drill
from node.trials.drill.stores import run_damaged_store_drill, run_lost_directory_drill
from node.trials.drill.two_providers import run_failover_drill
from node.trials.drill.upgrade import run_upgrade_drill
from node.trials.drill.waits import run_waits_drill

__all__ = ["DRILLS", "DemoError", "Drill", "DrillCheck", "DrillOptions", "DrillReport", "run_drill"]

START_AND_CHECK_SECONDS: Final = 30


@dataclass(frozen=True, slots=True)
class Drill:
    """The definition of one fault drill. brings: a description of the fault. seconds, count: defaults.

    counts: the unit of `count`; empty if the drill ignores it. lasts: estimates the seconds between
    the start and the final checks, from `seconds` and `count`.
    """

    play: Callable[[DrillParameters, DrillLog], Awaitable[None]]
    brings: str
    seconds: float = 0
    count: int = 0
    counts: str = ""
    lasts: Callable[[float, int], float] = lambda seconds, _: seconds

    def estimate_seconds(self, seconds: float | None, count: int | None) -> float:
        """Estimate the duration of a run on an idle machine with two cores. None stands for the default."""
        return START_AND_CHECK_SECONDS + self.lasts(seconds or self.seconds, count or self.count)


DRILLS: Final[dict[str, Drill]] = {
    "kills": Drill(
        run_kills_drill,
        "kill -9 of one, two or all servers and daemons, repeatedly under load",
        seconds=60,
        count=25,
        counts="kills",
        lasts=lambda seconds, count: seconds + 2 * count,
    ),
    "custodians": Drill(
        run_custodians_drill,
        "the same kills while custodians get instructions and cancellations",
        seconds=10,
        count=10,
        counts="kills",
        lasts=lambda seconds, count: seconds + 8 * count,
    ),
    "two-providers": Drill(
        run_failover_drill,
        "a broker's provider is killed; the broker switches to its second; the first returns",
        seconds=12,
    ),
    "failover": Drill(
        run_host_failover_drill,
        "a member's active host and its disk are destroyed under load; its standby takes over",
        seconds=2,
        count=20,
        counts="kills",
        lasts=lambda seconds, count: count * (seconds + 45),
    ),
    "pauses": Drill(
        run_pauses_drill,
        "SIGSTOP of the server that leads the ledger, then of a daemon, under load",
        seconds=30,
        lasts=lambda seconds, _: 2 * seconds,
    ),
    "partitions": Drill(
        run_partitions_drill,
        "the lines between three hosts are cut, lose packets or are slow, under load",
        seconds=20,
        count=7,
        counts="faults",
        lasts=lambda seconds, count: count * (seconds + 25),
    ),
    "malice": Drill(
        run_malice_drill,
        "a member publishes invalid ledger blocks, and the others vote it out",
        seconds=6,
    ),
    "contracts": Drill(
        run_contracts_drill,
        "one node's altered matching code disagrees with the counterparty's node",
        seconds=4,
    ),
    "upgrade": Drill(
        run_upgrade_drill,
        "the members activate a new matching version under load; one node installs it late",
        seconds=18,
        lasts=lambda seconds, _: seconds + 45,
    ),
    "waits": Drill(
        run_waits_drill,
        "the counterparty's node is down; results become provisional after the agreed wait",
        seconds=3,
    ),
    "secret": Drill(
        run_secrecy_drill,
        "one provider serves neither side: none of the trade's data may appear in its files",
        seconds=3,
    ),
    "bit": Drill(
        run_bit_flip_drill,
        "one bit flips in a member's copy of the ledger while its server is stopped",
        seconds=10,
    ),
    "store": Drill(
        run_damaged_store_drill,
        "the end of a node's store is cut off; later one bit of it is flipped",
        seconds=6,
        count=2**20,
        counts="bytes",
    ),
    "lost": Drill(
        run_lost_directory_drill,
        "a node's data folder is lost; its keys are kept",
        seconds=6,
    ),
    "recoveries": Drill(
        run_recoveries_drill,
        "a series of data losses, each repaired as the manual describes, under load",
        seconds=300,
        count=1_000,
        counts="rounds",
        lasts=lambda seconds, count: min(seconds, 45 * count),
    ),
    "full": Drill(
        run_full_disk_drill,
        "one node's disk runs low, fills up, and is freed",
        seconds=5,
        lasts=lambda seconds, _: 2 * seconds,
    ),
    "behind": Drill(
        run_catch_up_drill,
        "a node is down while the ledger grows, and catches up",
        count=100_000,
        counts="entries",
        lasts=lambda _, count: count / 250,
    ),
    "clock": Drill(
        run_clock_drill,
        "the clock of one node's daemon is an hour ahead, then an hour behind",
        seconds=10,
    ),
}


@dataclass(frozen=True, slots=True)
class DrillOptions:
    """Options of a drill run.

    folder: where to keep the nodes' and clients' files; None for a temporary folder. seconds, count: None for
    the drill's defaults. program: the folder of another release to upgrade from. processes: per node.
    watcher: called with each line of progress.
    """

    name: str
    seed: int = 1
    folder: Path | None = None
    seconds: float | None = None
    count: int | None = None
    program: Path | None = None
    watcher: Callable[[str], None] = lambda _: None
    processes: int = 1


def run_drill(options: DrillOptions) -> DrillReport:
    """Run a drill and return its report. Raises DemoError for an unknown name or a non-empty folder."""
    if options.name not in DRILLS:
        raise DemoError(f"there is no drill {options.name}: `yakujo node drill --list` names them")
    return run_in_folder(options.folder, "drill", partial(_run, options))


async def _run(options: DrillOptions, folder: Path) -> DrillReport:
    drill, account = DRILLS[options.name], DrillLog(options.watcher)
    asked = DrillParameters(
        folder=folder,
        seed=options.seed,
        seconds=drill.seconds if options.seconds is None else options.seconds,
        count=drill.count if options.count is None else options.count,
        program=options.program,
        processes=options.processes,
    )
    skipped = None
    try:
        await drill.play(asked, account)
    except DrillUnsupportedError as error:
        skipped = str(error)
    except (DemoError, ExceptionGroup) as error:
        account.check("the drill runs to its end", _reasons(error))
    return DrillReport(
        drill=options.name,
        seed=options.seed,
        held=account.all_held,
        skipped=skipped,
        events=tuple(account.events),
        promises=tuple(account.promises),
        seconds=account.seconds,
        folder=str(folder) if options.folder is not None else None,
    )


def _reasons(error: Exception) -> list[str]:
    """List the distinct reasons why a drill aborted. Re-raises a group with errors other than DemoError."""
    if not isinstance(error, ExceptionGroup):
        return [str(error)]
    expected, others = error.split(DemoError)
    if expected is None or others is not None:
        raise error
    return list(dict.fromkeys(reason for one in expected.exceptions for reason in _reasons(one)))
