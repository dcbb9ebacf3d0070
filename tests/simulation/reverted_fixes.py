"""Defects of earlier releases, put back by patches, each with a plan whose simulation must find it."""

from collections.abc import Mapping
from contextlib import nullcontext
from dataclasses import replace
from typing import NamedTuple

from simulation_plan import SimulationPlan

from canonical.settlement.instruction import SettlementInstruction
from node.pipeline.replica.assembly import business_date
from node.pipeline.settlement.dispatch.dispatch_reader import DispatchReader

_READER = "node.pipeline.settlement.dispatch.dispatch_reader.DispatchReader"
_REVIEW = "node.pipeline.settlement.dispatch.queued_instructions.QueueReview"


class RevertedFix(NamedTuple):
    """A defect. patches: replacements by dotted name. checks: those that may report it."""

    patches: Mapping[str, object]
    plan: SimulationPlan
    checks: tuple[str, ...]


def _queue_by_present_files(reader, connection, record, queue=DispatchReader._queue) -> None:
    if reader._deliveries.is_restoring() and record.function == "new":
        instruction = SettlementInstruction.model_validate_json(record.row.content)
        custodians = reader._deliveries.find_recipients(connection, instruction)
        addressees = tuple(record.addressees[0]._replace(client=one.name) for one in custodians)
        record = replace(record, addressees=addressees)
    queue(reader, connection, record)


def _read_own_day(_connection, network_state, _sp):
    return business_date(network_state.genesis)


REVERTED_FIXES = {
    "a standby drops holds": RevertedFix(
        {f"{_READER}._adopt_hold": lambda *_: None},
        SimulationPlan(1, ((), ("takeover",)), standby="sp2"),
        ("neither instructed nor held",),
    ),
    "a banner follows the matching status": RevertedFix(
        {
            "node.reporting.breaks.day_summary._failing": lambda *_: None,
            "node.reporting.breaks.day_summary.list_trade_items": lambda *_: {},
        },
        SimulationPlan(1, ((),)),
        ("nobody has to act",),
    ),
    "a replay derives the recipient": RevertedFix(
        {f"{_READER}._queue": _queue_by_present_files},
        SimulationPlan(3, ((), ("change-custodian", "restore"))),
        ("sent to two custodians",),
    ),
    "a restore repeats without a mark": RevertedFix(
        {
            "node.pipeline.settlement.recovery.recovery.is_answered": lambda *_: False,
            "node.pipeline.publishing.publisher.mark_repeated_so_far": lambda _: None,
        },
        SimulationPlan(2, ((), ("restore",))),
        ("unmarked repetition",),
    ),
    "a queued instruction leaves unchecked": RevertedFix(
        {f"{_REVIEW}.select_leaving": lambda _review, _connection, _client, references: set(references)},
        SimulationPlan(1, ((),), has_outages=True),
        ("contradicted instruction",),
    ),
    "a rejected objection holds nothing": RevertedFix(
        {"canonical.journal.objections.ObjectionCheck.run": lambda *_: ()},
        SimulationPlan(2, ((),), has_outages=True),
        ("contradicted instruction",),
    ),
    "one clock decides the day": RevertedFix(
        {"node.consortium.network_state.shared_day.read_shared_day": _read_own_day},
        SimulationPlan(7, (("clock-step",),)),
        ("no answer", "neither instructed nor held", "not agreed after the faults"),
    ),
    "an entry needs its day's file": RevertedFix(
        {
            "node.pipeline.replica.failed_entries.defer_if_unreadable": lambda *_: nullcontext(),
            "node.daemon.host_roles.run_when_readable": lambda _store, _path, role: role(),
        },
        SimulationPlan(15, ((), ("lose-files",)), topology=1),
        ("node stops",),
    ),
}
