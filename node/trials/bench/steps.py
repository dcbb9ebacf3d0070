"""CPU profiling of each step of a message's path, by wrapping the functions that the node calls.

The node is unchanged: within `timed`, the functions in `TIMED` are wrapped. A step's time is its thread's CPU
time less that of nested steps, so that neither waiting nor other threads count.
"""

import threading
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any, TypeVar

from node.core.store import outcome_table
from node.core.store.store import Job, Store
from node.pipeline.clients.client import Client
from node.pipeline.contracts import attester, submissions
from node.pipeline.contracts.attester import Attester
from node.pipeline.contracts.finality import FinalityTracker
from node.pipeline.contracts.matcher import SubmissionMatcher
from node.pipeline.contracts.outcome_reporter import OutcomeReporter
from node.pipeline.contracts.records import MatchStateCache
from node.pipeline.contracts.submissions import SubmissionProcessor
from node.pipeline.inbound.intake import MessageIntake
from node.pipeline.inbound.processor import MessageProcessor
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing.block_builder import BlockBuilder, UnconfirmedBlock
from node.pipeline.publishing.outbox import Outbox
from node.pipeline.publishing.publisher import Publisher
from node.pipeline.replica import replica
from node.pipeline.replica.checkpoints import CheckpointHandler
from node.pipeline.replica.entry_applier import EntryApplier
from node.pipeline.replica.replica import Replica

Result = TypeVar("Result")

# The timed functions of each class or module, and the step that each counts towards.
TIMED: tuple[tuple[Any, dict[str, str]], ...] = (
    (Client, {"decode": "decode", "read": "mapping", "answer": "rendering"}),
    (MessageIntake, {"_read": "canonical_bytes"}),
    (MessageProcessor, {"process_batch": "outbox"}),
    (Outbox, {"next_entries": "block_sign", "_sealed": "seal"}),
    (BlockBuilder, {"load_or_build": "block_sign", "build_next": "block_sign"}),
    (Replica, {"_apply": "archive", "_checked": "block_verify", "_state": "state_digest"}),
    (replica, {"entry_leaf": "tree", "append": "tree", "root": "tree"}),
    (EntryApplier, {"apply_block": "open"}),
    (SubmissionProcessor, {"take": "open", "_keep_decided": "contract"}),
    (SubmissionMatcher, {"decide": "state_store", "_read": "validate", "_fault": "validate"}),
    (SubmissionMatcher, {"_entry": "contract", "_decision": "contract", "_decided": "attest"}),
    (submissions, {"_store_references": "state_store"}),
    (MatchStateCache, {"get": "state_store", "change": "state_store", "write": "state_store"}),
    (outcome_table, {"insert": "state_store", "results_at": "release"}),
    (attester, {"build_attestation": "attest"}),
    (Attester, {"attest": "attest"}),
    (FinalityTracker, {"record_decision": "attest"}),
    (OutcomeReporter, {"queue": "release"}),
    (FinalityTracker, {"record_attestation": "compare", "_judge": "compare"}),
    (CheckpointHandler, {"sign": "checkpoint", "take": "checkpoint", "finish": "checkpoint"}),
    (DeliveryRouter, {"queue_answer": "delivery", "note_route": "delivery"}),
    (Store, {"_commit": "commit"}),
)
# Jobs of the store that are not among the functions above, by the module that they come from.
JOBS = {
    "node.pipeline.inbound.intake": "raw_store",
    "node.core.store.store": "raw_store",
    "node.pipeline.outbound.sender": "delivery",
    "node.pipeline.publishing.block_builder": "block_sign",
}


class StepProfiler:
    """A collector of CPU seconds by processing step, and of each block's seconds in flight."""

    def __init__(self) -> None:
        self._own = threading.local()
        self._totals: list[defaultdict[str, float]] = []
        self.waits: list[float] = []

    def wrap(self, step: str, call: Callable[..., Result]) -> Callable[..., Result]:
        """Wrap `call` so that its CPU time counts towards `step`."""

        def timed(*arguments: Any, **named: Any) -> Result:
            inner, totals = self._of_thread()
            inner.append(0.0)
            began = time.thread_time()
            try:
                return call(*arguments, **named)
            finally:
                took = time.thread_time() - began
                totals[step] += took - inner.pop()
                if inner:
                    inner[-1] += took

        return timed

    def totals(self) -> dict[str, float]:
        """Return the CPU seconds of each step so far, summed over all threads."""
        steps = dict.fromkeys(step for totals in self._totals for step in totals)
        return {step: sum(totals[step] for totals in self._totals) for step in steps}

    def _of_thread(self) -> tuple[list[float], "defaultdict[str, float]"]:
        """Return this thread's stack of nested-step times, and its totals."""
        if not hasattr(self._own, "inner"):
            self._own.inner, self._own.totals = [], defaultdict(float)
            self._totals.append(self._own.totals)
        return self._own.inner, self._own.totals


@contextmanager
def profile_steps(steps: StepProfiler) -> Iterator[None]:
    """Record the step times of all nodes in this process into `steps`, within the context."""
    before = [(owner, name, getattr(owner, name)) for owner, names in TIMED for name in names]
    before += [(Publisher, "_publish", Publisher._publish), (Store, "write", Store.write)]
    try:
        for owner, names in TIMED:
            for name, step in names.items():
                setattr(owner, name, steps.wrap(step, getattr(owner, name)))
        setattr(Publisher, "_publish", _waits(steps))  # noqa: B010 - type checkers reject assigning a method
        setattr(Store, "write", _jobs(steps))  # noqa: B010 - the same
        yield
    finally:
        for owner, name, value in before:
            setattr(owner, name, value)


def _waits(
    steps: StepProfiler,
) -> Callable[[Publisher, tuple[UnconfirmedBlock, ...]], Awaitable[tuple[UnconfirmedBlock, ...]]]:
    """Wrap `Publisher._publish` to record its wall-clock time."""
    publish = Publisher._publish

    async def timed_wait(
        publisher: Publisher, flights: tuple[UnconfirmedBlock, ...]
    ) -> tuple[UnconfirmedBlock, ...]:
        began = time.perf_counter()
        left = await publish(publisher, flights)
        steps.waits.append(time.perf_counter() - began)
        return left

    return timed_wait


def _jobs(steps: StepProfiler) -> Callable[[Store, Job[Result]], Awaitable[Result]]:
    """Wrap `Store.write` to time the jobs listed in `JOBS`."""
    write = Store.write

    def timed_write(store: Store, job: Job[Result]) -> Awaitable[Result]:
        function = job.func if isinstance(job, partial) else job
        step = JOBS.get(function.__module__)
        return write(store, steps.wrap(step, job) if step else job)

    return timed_write
