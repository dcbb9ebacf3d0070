"""Run users' dry runs on a live node's store, without starving its trades."""

import asyncio
import hashlib
import sqlite3
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import date
from functools import partial
from typing import Final, NamedTuple

import structlog

from adapters.link import Arrival
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network_state.state import NetworkState
from node.core.store.store import Store, StoreError
from node.pipeline.clients.staff import staff_name
from node.pipeline.funds.records import FundChange
from node.pipeline.history.sides import load_side
from node.pipeline.inbound.failed_messages import RejectedSource
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.preview.dry_run import DryRun, TooLargeError, open_dry_run
from node.pipeline.preview.models import TOO_LARGE, UNKNOWN, WITHHELD, ActionPreview, subtract_baseline
from node.pipeline.preview.standing_approval import StandingChange, bind_to_data, describe_data
from node.pipeline.trade_notes.user_action import UserAction

ALLOCATIONS_MAX: Final = 250  # in one dry run, during which the writer does nothing else
GUESTS_MAX: Final = 25  # likewise

log = structlog.get_logger(__name__)


class PlannedChange(NamedTuple):
    """The input that an action gives the pipeline: messages of staff, its record, or standing data.

    is_proposed: the ledger has this change of standing data, so its approver sees all that it sets off.
    partner: the id of the trade that it pairs with. files, rereads: what a link has sent, and goes on now.
    answers: the approved answers about that link's tables, with which its files are read.
    """

    messages: tuple[bytes, ...] = ()
    record: UserAction | None = None
    ssis: tuple[StandingDetail, ...] = ()
    funds: tuple[FundChange, ...] = ()
    of_guests: tuple[StandingChange, ...] = ()
    is_proposed: bool = False
    partner: str = ""
    needs_approval: bool = False
    files: tuple[Arrival, ...] = ()
    rereads: tuple[RejectedSource, ...] = ()
    answers: str = ""

    @property
    def trade(self) -> str:
        """The id of the trade that the action is about, if any."""
        return self.record.trade if self.record else ""

    def list_standing(self, lei: str) -> tuple[StandingChange, ...]:
        """Return the new SSIs and funds of the firm that acts, and of its guests."""
        return StandingChange(lei, self.ssis, self.funds), *self.of_guests


class Previewer:
    """Makes one dry run at a time. After one that has kept other jobs waiting, they get as long."""

    def __init__(
        self, store: Store, state: NetworkState, deliveries: DeliveryRouter, today: Callable[[], date]
    ) -> None:
        self._store, self._state, self._deliveries, self._today = store, state, deliveries, today
        self._turn = asyncio.Lock()
        self._owed = 0.0

    async def preview(
        self, lei: str, changes: Mapping[str, PlannedChange], *, as_sponsor: bool = False
    ) -> dict[str, ActionPreview]:
        """Return what each of a firm's changes would do if all were made now, in this order.

        Trades affect each other only within a position, so each security gets its own dry run.
        as_sponsor: the firm is a guest, and its sponsor asks, who sees its own instructions.
        """
        owner = self._state.public.sponsors[lei] if as_sponsor else lei
        groups, found = dict[str | None, dict[str, PlannedChange]](), dict[str, ActionPreview]()
        for key, one in changes.items():
            isin = self._store.read(partial(_find_isin, change=one)) if len(changes) > 1 else None
            groups.setdefault(isin, {})[key] = one
            await asyncio.sleep(0)
        for group in groups.values():
            found.update(zip(group, await self._take_turn(lei, owner, list(group.values())), strict=True))
        held = (
            key
            for key, one in changes.items()
            if one.needs_approval and found[key] not in (UNKNOWN, WITHHELD)
        )
        return found | {key: found[key].model_copy(update={"needs_approval": True}) for key in held}

    async def _take_turn(self, lei: str, owner: str, changes: Sequence[PlannedChange]) -> list[ActionPreview]:
        await self._turn.acquire()
        self._owed = 0.0
        try:
            return await self._store.rehearse(partial(self._run_and_bind, lei, owner, changes))
        except StoreError as error:
            log.warning("preview_unavailable", reason=str(error))
            return [UNKNOWN] * len(changes)
        finally:
            asyncio.get_running_loop().call_later(self._owed, self._turn.release)

    def _run_and_bind(
        self, lei: str, owner: str, changes: Sequence[PlannedChange], connection: sqlite3.Connection
    ) -> list[ActionPreview]:
        """Make the dry run. The data that an approval is bound to is read first, since the run changes it."""
        clients = [one for one in self._deliveries.served.clients if one.institution.lei == owner]
        data = {
            at: [one.answers, *describe_data(connection, self._state, one.list_standing(lei), clients)]
            for at, one in enumerate(changes)
            if one.is_proposed
        }
        found = self._run(connection, lei, owner, changes)
        return [bind_to_data(one, data[at]) if at in data else one for at, one in enumerate(found)]

    def _run(
        self, connection: sqlite3.Connection, lei: str, owner: str, changes: Sequence[PlannedChange]
    ) -> list[ActionPreview]:
        began = time.thread_time()
        ssis = [ssi for one in changes for ssi in one.ssis]
        funds = [fund for one in changes for fund in one.funds]
        of_guests = [each for one in changes for each in one.of_guests]
        if len(of_guests) > GUESTS_MAX:
            return [TOO_LARGE] * len(changes)
        standing = (StandingChange(lei, ssis, funds), *of_guests)
        codes = {code for one in standing for code in one.codes}
        try:
            connection.execute("SAVEPOINT preview")
            with self._open(connection, lei, owner, changes) as run:
                pending = run.list_requests(lei, codes)
                run.record_actions([one.record for one in changes if one.record])
                for change in standing:
                    run.change_standing_data(*change)
                run.receive(staff_name(lei), *(raw for one in changes for raw in one.messages))
                for file in (each for one in changes for each in one.files):
                    run.receive(file.client, file.raw)
                run.read_again([each for one in changes for each in one.rereads])
                # Otherwise a user could try figures until they match.
                if run.has_disclosed(lei) and not all(one.is_proposed for one in changes):
                    return [WITHHELD] * len(changes)
                earlier = run.assume_answers(lei, codes, pending)
                found = run.describe_each(lei, [_list_keys(one) for one in changes])
            if not earlier and not pending:
                return found  # nothing happens without the changes
            connection.execute("ROLLBACK TO preview")
            with self._open(connection, lei, owner, changes) as baseline:
                baseline.assume_answers(lei, (), pending)
                baseline.assume_cancelled(earlier)
                return list(subtract_baseline(found, baseline.describe(lei)))
        except TooLargeError:
            return [TOO_LARGE] * len(changes)
        finally:
            self._owed = time.thread_time() - began if self._store.has_waiting_jobs else 0.0

    @contextmanager
    def _open(
        self, connection: sqlite3.Connection, lei: str, owner: str, changes: Sequence[PlannedChange]
    ) -> Iterator[DryRun]:
        sp, clients = self._deliveries.sp, {one.name: one for one in self._deliveries.served.clients}
        with open_dry_run(connection, self._state, sp, clients, self._today(), limit=ALLOCATIONS_MAX) as run:
            run.catch_up(lei, owner, _list_isins(connection, changes))
            yield run


def _find_isin(connection: sqlite3.Connection, change: PlannedChange) -> str | None:
    side = load_side(connection, change.partner or change.trade)
    return side.terms.instrument.isin if side else None


def _list_isins(connection: sqlite3.Connection, changes: Sequence[PlannedChange]) -> set[str]:
    """Return the securities of the changes' trades; none if a change may concern any."""
    sides = (load_side(connection, name) for one in changes for name in {one.trade, one.partner or one.trade})
    isins = {(side.terms.instrument.isin if side else None) or "" for side in sides}
    return set() if "" in isins else isins


def _list_keys(change: PlannedChange) -> list[str]:
    return [change.trade, change.partner, *(hashlib.sha256(raw).hexdigest() for raw in change.messages)]
