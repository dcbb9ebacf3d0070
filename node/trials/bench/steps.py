"""CPU profiling of each step of a message's path, by wrapping the functions that the node calls.

The node is unchanged: `profile_steps` wraps the functions in `TIMED`. A step's time is its thread's CPU
time less that of nested steps, so that neither waiting nor other threads count.
"""

import threading
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any, TypeVar
from unittest.mock import patch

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

# A message's processing steps, in order, and what each includes.
STEPS = {
    "raw_store": "raw message stored and read back",
    "decode": "FIX text to fields, checked",
    "mapping": "fields to canonical messages, validated",
    "canonical_bytes": "names looked up in master data; canonical bytes",
    "outbox": "message and origin written to the store",
    "seal": "encrypted for both firms; entry encoded",
    "block_sign": "ledger block filled from the outbox and signed",
    "block_verify": "ledger block's signature and digest checked",
    "archive": "ledger block archived",
    "tree": "Merkle tree extended; its root computed",
    "state_digest": "public network state hashed",
    "open": "entry decoded and decrypted; its message stored",
    "validate": "message validated again; byte form checked",
    "contract": "pairing, comparison, results",
    "state_store": "matching state, references and outcomes written",
    "attest": "decision hashed, stored and attested",
    "compare": "attestations checked and compared",
    "release": "results read again and turned into answers",
    "rendering": "answers mapped and written as FIX",
    "delivery": "answers queued, sent and marked as delivered",
    "checkpoint": "checkpoints signed and compared",
    "commit": "transactions: begin, savepoints, commit",
    "other": "event loop, NATS client, threads",
}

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
    with ExitStack() as stack:
        for owner, names in TIMED:
            for name, step in names.items():
                stack.enter_context(patch.object(owner, name, steps.wrap(step, getattr(owner, name))))
        stack.enter_context(patch.object(Publisher, "_publish", _waits(steps)))
        stack.enter_context(patch.object(Store, "write", _jobs(steps)))
        yield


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
