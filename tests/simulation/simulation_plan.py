"""The plan of a simulation, drawn from one seed: the shape of the network, and its faults in each round."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from random import Random

from day_habits import DayHabits
from desk_truth import Habits, draw_habits
from scenes.nodes.memory_ledger import Faults
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL

from canonical.contracts import NEWEST

TOPOLOGIES: tuple[Mapping[str, tuple[str, ...]], ...] = (
    {"sp1": (BROKER,), "sp2": (INVESTOR, RIVAL), "sp3": ()},
    {"sp1": (BROKER,), "sp2": (INVESTOR, RIVAL), "sp3": (INVESTOR,)},  # one investor through two providers
    {"sp1": (BROKER, RIVAL), "sp2": (INVESTOR,), "sp3": (BROKER, INVESTOR)},  # sp1 has both sides of some
    {"sp1": (BROKER,), "sp2": (INVESTOR, RIVAL)},
    {"sp1": (BROKER, INVESTOR, RIVAL), "sp2": ()},
    {"sp1": (BROKER, INVESTOR, RIVAL), "sp2": (), "sp3": ()},  # a takeover needs three members
    {"sp1": (BROKER, INVESTOR, RIVAL)},
)
LONE = 6
DESK_FAULT_STEPS = 10
_DESK_NETWORKS = (
    (0, "sp2", True),
    (4, None, True),
    (3, None, True),
    (5, "sp1", False),
    (1, None, True),
    (4, None, True),
    (0, "sp1", False),
    (4, None, True),
)
"""Topology, member with a standby, and whether a host is restored. Each host and restore repeats the work."""


@dataclass(frozen=True)
class SimulationPlan:
    """The plan of one run. rounds: the names of the faults that overlap in each.

    standby: the member with two hosts, if any. takeover_after: its setting. wrong_clock: the one member whose
    clocks may step. wait: the seconds until a result is provisional. backup: the clients' setting.
    unmarked: the custodian whose format has no duplicate mark, if any. private_codes: the waiting trade's
    fund is added by staff, and the broker names its security by a SEDOL that is imported later.
    desks: conversations that play in the last round. has_only_desks: there is no other traffic, each round is
    a step of the desks, and no outcome of theirs is a finding. loses_host: in the end, a lone provider goes
    back to a backup. has_guests: the broker, whose only provider is sp1, sponsors guests.
    has_link_records: all members replicate their links' state, as with a mirror or three replicas.
    has_move: in the end, a firm moves to an added node and back. No seed draws it.
    has_outages: in each round, custodians' links go down and return while agreed trades are disputed.
    days: stories of three days, which are the only traffic. has_bursts: their messages are sent in bursts.
    """

    seed: int
    rounds: tuple[tuple[str, ...], ...]
    matching: str = NEWEST
    topology: int = 0
    standby: str | None = None
    takeover_after: int | None = None
    wrong_clock: str = "sp1"
    ledger_faults: Faults | None = None
    wait: int | None = None
    backup: bool = False
    unmarked: str | None = None
    private_codes: bool = False
    has_guests: bool = False
    desks: tuple[Habits, ...] = ()
    has_only_desks: bool = False
    has_blotters: bool = False  # the desks' day ends with each firm's true blotter
    loses_host: bool = False
    has_link_records: bool = False
    has_move: bool = False
    has_outages: bool = False
    days: tuple[DayHabits, ...] = ()
    has_bursts: bool = False

    @property
    def served(self) -> Mapping[str, tuple[str, ...]]:
        """The institutions of each member."""
        return TOPOLOGIES[self.topology]

    @property
    def faults(self) -> set[str]:
        """The faults of all rounds."""
        return set(chain(*self.rounds))

    def chance(self, of: str) -> Random:
        """Return the random numbers for one part of the run, which other parts do not disturb."""
        return Random(f"{self.seed} {of}")


def draw_plan(seed: int, faults: Sequence[str], matching: str = NEWEST) -> SimulationPlan:
    """Draw a plan. It uses only some of the faults, so that these meet each other often.

    If `grow` is among the faults to choose from, the network may begin with one or two members.
    """
    chance = Random(seed)
    chosen = chance.sample(faults, min(len(faults), chance.randint(3, 7)))
    rounds = tuple(
        tuple(chance.choices(chosen, k=chance.randint(2, 4))) for _ in range(chance.choice([2, 2, 3]))
    )
    rates = [chance.choice([0.0, 0.0, 0.1, 0.3]) for _ in range(4)]
    plan = SimulationPlan(
        seed=seed,
        matching=matching,
        rounds=rounds,
        topology=chance.choice([0, 0, 1, 1, 2]),
        standby=chance.choice(["sp1", "sp2", "sp2"])
        if {"takeover", "failback"} & set(chain(*rounds))
        else None,
        takeover_after=chance.choice([None, None, 15]),
        wrong_clock=chance.choice(["sp1", "sp1", "sp2", "sp3"]),
        ledger_faults=Faults(*rates[:3], delay=chance.choice([0.001, 0.2]), late=rates[3]),
        wait=chance.choice([None, 2, 20]),
        backup=chance.random() < 0.3,
        unmarked=chance.choice([None, "agent", "bank-a", "bank-b"]),
        private_codes=chance.random() < 0.5,
        desks=tuple(draw_habits(chance.randrange(1_000_000)) for _ in range(chance.choice([0, 4]))),
    )
    topology = plan.chance("members").choice([None, None, LONE, LONE, 3, 4])
    needs_three = plan.standby is not None or "clock-step" in plan.faults
    if topology is None or needs_three or "grow" not in faults:
        return replace(plan, has_link_records=seed % 3 > 0)
    loses_host = topology == LONE and len(rounds) == 2 and "grow" not in plan.faults
    return replace(plan, topology=topology, loses_host=loses_host)


def add_guests(plan: SimulationPlan) -> SimulationPlan:
    """Give the plan of an odd seed guests, if the broker has one provider that keeps its ledger."""
    has_one_provider = sum(BROKER in firms for firms in plan.served.values()) == 1
    return replace(plan, has_guests=plan.seed % 2 == 1 and has_one_provider and not plan.loses_host)


def add_outages(plan: SimulationPlan) -> SimulationPlan:
    """Give three plans in four outages, if their matching has the requests that the trades make."""
    return replace(plan, has_outages=plan.chance("outages").random() < 0.75 and plan.matching == NEWEST)


def draw_desk_plan(seed: int, desks: Sequence[Habits]) -> SimulationPlan:
    """Draw a plan for conversations of desks alone, with faults in the steps that follow the first trade."""
    chance = Random(f"desk plan {seed}")
    topology, standby, has_restore = _DESK_NETWORKS[seed % len(_DESK_NETWORKS)]
    faults = ["crash-on-send", "crash", *["restore"] * has_restore, *["takeover"] * 3 * bool(standby)]
    steps = dict(zip(chance.sample(range(DESK_FAULT_STEPS), len(faults)), faults, strict=True))
    return SimulationPlan(
        seed,
        tuple((steps[one],) if one in steps else () for one in range(DESK_FAULT_STEPS)),
        topology=topology,
        standby=standby,
        ledger_faults=Faults(delay=1.0),  # fewer and larger blocks cost less
        unmarked=(None, "agent", "bank-a", None, "bank-b")[seed % 5],
        desks=tuple(desks),
        has_only_desks=True,
    )
