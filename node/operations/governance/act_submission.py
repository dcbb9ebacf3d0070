"""Queue governance acts and other public entries in the outbox from a command, and await their outcome.

A running node publishes them within a second; a stopped node does so at its next start.
"""

import sqlite3
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import cache, partial
from pathlib import Path
from typing import TypeVar

from adapters.clock import current_time
from adapters.errors import YakujoError
from canonical.contracts import NEWEST
from node.consortium.encryption.document import PrivateDocument
from node.consortium.network.act import (
    ActivateContract,
    AdmitInstitution,
    AdmitMember,
    DestroyDay,
    GovernanceAct,
    InstitutionStatement,
    SetCalendar,
    decode_act,
    encode_act,
    proposal_id,
)
from node.consortium.network.act_descriptions import (
    SHORT_DIGITS,
    describe_act,
    short_contract,
    shorten_description,
)
from node.consortium.network.act_moves import MoveFirm, MoveStep
from node.consortium.network.faults import find_version_problem
from node.consortium.network.network_file import Member
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.shared_day import read_shared_day
from node.consortium.network_state.state import ActRejectedError, NetworkState
from node.consortium.setup.data_folder import is_running, lock_data_folder
from node.consortium.setup.settings import NodeSettings, SettingsError
from node.core.base.output_model import OutputModel
from node.core.keys.identity import verify_statement
from node.core.ledger.entry import ActEntry, Entry, decode_entry
from node.core.store import outbox_table
from node.core.store.connections import connect, make_durable
from node.core.store.seal import seal_path
from node.core.store.store import STORE_FILE, StoreError, close_store, fetch_all, open_store
from node.core.store.write_lock import WriteLock
from node.operations.governance.admissions import find_admission_problem
from node.operations.governance.documents import document_entries
from node.pipeline.publishing.host_state import check_active
from node.pipeline.publishing.outbox import is_queued, queue_public
from node.pipeline.publishing.upgrade_state import is_pending
from node.pipeline.replica.ledger_head import read_ledger_head
from node.reporting.inspection.store_reader import StoreReader, open_reader
from node.reporting.inspection.upgrade_status import suggest_finalizing

ATTEMPTS = 3
BUSY_SECONDS = 10.0
LOOK_SECONDS = 0.1

Found = TypeVar("Found")


class ActSubmissionError(YakujoError):
    """Raised when a governance act or entry was not submitted; the message says why."""


class NoMemberError(ActSubmissionError):
    """Raised when this node's service provider is not a member, and so cannot submit."""


class IneffectiveActError(ActSubmissionError):
    """Raised when a governance act would have no effect, as far as this node knows."""


class ActOutcome(OutputModel):
    """The outcome of a submitted governance act.

    position: on the ledger; None while in the outbox. in_effect: it applies from there on. proposal, voted,
    needed: an open vote's id, its voters and the number required. fault: why the act has no effect.
    """

    act: str
    position: int | None = None
    in_effect: bool = False
    proposal: str | None = None
    voted: tuple[str, ...] = ()
    needed: int | None = None
    fault: str | None = None


class ActListOutcome(ActOutcome):
    """The outcome of a list submitted as several acts. Position and votes are those of the last part.

    in_effect: all parts apply. fault: the first of any part. parts: the outcome of each.
    """

    parts: tuple[ActOutcome, ...]


def submit_act(
    settings: NodeSettings, act: GovernanceAct, wait_seconds: float, document: PrivateDocument | None = None
) -> ActOutcome:
    """Submit a governance act, after the document that it names, and wait for it if the node runs.

    Raises ActSubmissionError, DocumentSubmissionError, StoreError.
    """
    [found] = submit_acts(settings, [act], wait_seconds, document)
    return found


def submit_acts(
    settings: NodeSettings,
    acts: Sequence[GovernanceAct],
    wait_seconds: float,
    document: PrivateDocument | None = None,
) -> list[ActOutcome]:
    """Submit governance acts in order and return their outcomes. If one would fail, submit none."""
    with open_reader(settings) as view:
        entries = build_act_entries(view, acts, document)
        (after,) = view.connection.execute("SELECT COALESCE(MAX(position), -1) FROM act").fetchone()
    if entries:
        _queue(settings, entries)
    found: list[ActOutcome] = []

    def landed() -> bool | None:
        with open_reader(settings) as view:
            network_state = cache(partial(load_network_state, view.connection, view.network))
            while len(found) < len(acts) and (one := _landed(view, network_state, acts[len(found)], after)):
                found.append(one)
        return len(found) == len(acts) or None

    _awaited(settings, landed, wait_seconds)
    return [*found, *(ActOutcome(act=describe_act(act)) for act in acts[len(found) :])]


def build_act_entries(
    view: StoreReader, acts: Sequence[GovernanceAct], document: PrivateDocument | None
) -> list[Entry]:
    """Check acts, and return the entries that submit them; none if the outbox has them all.

    Raises ActSubmissionError, DocumentSubmissionError.
    """
    _check(view, acts)
    before = [entry for act in acts for entry in document_entries(view, act, document)]
    entries = [ActEntry(encode_act(act)) for act in acts]
    new = [entry for entry in entries if not is_queued(view.connection, entry)]
    return [*before, *new] if new else []


def submit_entries(settings: NodeSettings, entries: Sequence[Entry], wait_seconds: float) -> bool:
    """Submit public entries; return whether they reached the ledger.

    Raises ActSubmissionError, StoreError.
    """
    with open_reader(settings) as view:
        _check_member(view, load_network_state(view.connection, view.network))
    _queue(settings, entries)

    def landed() -> bool | None:
        with open_reader(settings) as view:
            return not any(is_queued(view.connection, entry) for entry in entries) or None

    return bool(_awaited(settings, landed, wait_seconds))


def _check(view: StoreReader, acts: Sequence[GovernanceAct]) -> None:
    """Raise if an act would have no effect as far as this node knows, before it reaches the ledger."""
    network_state = load_network_state(view.connection, view.network)
    _check_member(view, network_state)
    today = current_time(view.zone).date()
    if any(isinstance(act, DestroyDay) for act in acts):  # one clock must not end the day
        today = min(today, read_shared_day(view.connection, network_state, view.settings.sp))
    for position, act in enumerate(acts, start=read_ledger_head(view.connection).size):
        if isinstance(act, ActivateContract) and (text := find_version_problem(act.contract)):
            raise ActSubmissionError(f"{text}: vote for {NEWEST} instead")
        _check_upgrade(view, act)
        moves = network_state.moves.list_open()
        try:
            network_state.apply(view.settings.sp, act, position, today)
        except ActRejectedError as error:
            remedy = _remedy(network_state, act) or suggest_finalizing(
                view.connection, network_state, str(error)
            )
            raise IneffectiveActError(f"this change would have no effect: {error}{remedy}") from error
        _check_moves_continue(view, network_state, act, moves)
        _check_consent(act)
        if isinstance(act, SetCalendar):
            _check_no_queued_calendar(view, act)


def _check_upgrade(view: StoreReader, act: GovernanceAct) -> None:
    """Raise if a vote is for a matching version that the release before a pending upgrade lacks."""
    if not isinstance(act, ActivateContract) or not is_pending(view.connection, view.settings.sp):
        return
    if act.contract not in view.network_state.installed.get(view.settings.sp, ()):
        raise ActSubmissionError(
            f"this member's upgrade is not final, and a vote for {short_contract(act.contract)} would close"
            " the way back: run `yakujo node finalize` first"
        )


def _check_moves_continue(
    view: StoreReader, after: NetworkState, act: GovernanceAct, moves: Sequence[MoveFirm]
) -> None:
    """Raise if an act ends a move between this provider's nodes, whose queues would then be dropped.

    Another provider's move prevents nothing: it could otherwise block its own revocation or removal.
    """
    providers = {one.sp: one.provider for one in view.network_state.now.nodes}
    for move in () if isinstance(act, MoveFirm) else moves:
        if providers[move.source] == providers[view.settings.sp] and not after.moves.find_open(
            move.institution
        ):
            cancel = "" if move.step is MoveStep.SWITCH else ", or end it with --cancel"
            raise ActSubmissionError(
                f"{view.name_of(move.institution)} is moving from {move.source} to {move.target}, and its"
                f" queued messages would be lost: first finish `yakujo firm move` at {move.target}{cancel}"
            )


def _check_consent(act: GovernanceAct) -> None:
    """Raise if a vote could bind firms to something that they have not agreed."""
    if isinstance(act, AdmitInstitution) and (text := find_admission_problem(act)):
        raise ActSubmissionError(text)


def _check_no_queued_calendar(view: StoreReader, act: SetCalendar) -> None:
    """Raise if the act would overwrite a change that it was not merged with, as that is still queued."""
    for body in outbox_table.list_acts(view.connection):
        entry = decode_entry(body)
        queued = decode_act(entry.act) if isinstance(entry, ActEntry) else None
        if isinstance(queued, SetCalendar) and queued.calendar.name == act.calendar.name and queued != act:
            text = f"another change of calendar {act.calendar.name} waits in the outbox"
            raise ActSubmissionError(f"{text}: repeat this command once that is on the ledger")


def _remedy(network_state: NetworkState, act: GovernanceAct) -> str:
    """Return advice on fixing a rejected member card or statement; empty if there is none."""
    if isinstance(act, AdmitMember):
        return _remedy_of_card(network_state, act.member)
    if (
        not isinstance(act, InstitutionStatement)
        or (institution := network_state.now.by_lei.get(act.institution)) is None
    ):
        return ""
    if act.number != (number := network_state.next_number(institution.lei)):
        return f". If it is not on the ledger yet, sign it again with --number {number}"
    if not verify_statement(
        institution.identity_key, act.bytes_to_sign(network_state.id.hex()), act.signature
    ):
        return ". Sign it with the identity that `yakujo network members` shows"
    return ""


def _remedy_of_card(network_state: NetworkState, member: Member) -> str:
    """Return advice for a member whose card has another key, or a former one that reuses a key."""
    used = network_state.past_keys(member.sp)
    if network_state.is_member(member.sp):
        return (
            "" if member.signing_key == used[-1] else ". To replace its key, use `yakujo network replace-key`"
        )
    if member.signing_key not in used:
        return ""
    return (
        f". Have {member.sp} create a new key with `yakujo keys renew`,"
        " and vote for the card that this writes"
    )


def _check_member(view: StoreReader, network_state: NetworkState) -> None:
    sp = view.settings.sp
    check_active(view.connection, sp)
    if not network_state.is_member(sp):
        raise NoMemberError(
            f"{sp} is not a member, as far as this node has read the ledger: ask a member to submit it"
        )


def _queue(settings: NodeSettings, entries: Sequence[Entry]) -> None:
    """Add entries to the outbox in one durable transaction."""
    folder = settings.data_folder
    for _ in range(ATTEMPTS):  # the node may start or stop meanwhile
        queue = _queue_beside if is_running(folder) else _queue_alone
        if queue(folder, entries):
            return
    raise StoreError(f"{folder / STORE_FILE} is being opened or closed: try again in a moment")


def _queue_beside(folder: Path, entries: Sequence[Entry]) -> bool:
    """Queue entries while the node runs; False if it has just sealed its store."""
    path = folder / STORE_FILE
    with WriteLock(folder, BUSY_SECONDS):
        if seal_path(path).exists():
            return False
        with closing(connect(path)) as connection, _transaction(connection):
            connection.execute("PRAGMA wal_autocheckpoint = 0")  # only the node checkpoints the log
            for entry in entries:
                queue_public(connection, entry)
    return True


def _queue_alone(folder: Path, entries: Sequence[Entry]) -> bool:
    """Queue entries while the node is stopped; False if it has just started."""
    path = folder / STORE_FILE
    with ExitStack() as stack:
        try:
            stack.enter_context(lock_data_folder(folder))
        except SettingsError:
            return False
        stack.enter_context(WriteLock(folder, BUSY_SECONDS))
        connection = open_store(path)
        stack.callback(close_store, connection, path)
        with _transaction(connection):
            for entry in entries:
                queue_public(connection, entry)
    return True


@contextmanager
def _transaction(connection: sqlite3.Connection) -> Iterator[None]:
    try:
        make_durable(connection)
        connection.execute("BEGIN IMMEDIATE")
        yield
        connection.execute("COMMIT")
    except sqlite3.Error as error:
        raise StoreError(f"the store cannot be written: {error}; try again in a moment") from error
    finally:
        if connection.in_transaction:
            connection.execute("ROLLBACK")


def _awaited(settings: NodeSettings, landed: Callable[[], Found | None], wait_seconds: float) -> Found | None:
    """Poll `landed` until it returns a value; None on timeout or if the node is not running."""
    deadline = time.monotonic() + wait_seconds
    while (found := landed()) is None:
        if time.monotonic() >= deadline or not is_running(settings.data_folder):
            return None
        time.sleep(LOOK_SECONDS)
    return found


def _landed(
    view: StoreReader, network_state: Callable[[], NetworkState], act: GovernanceAct, after: int
) -> ActOutcome | None:
    """Return the outcome of an act submitted after position `after`; None while it is pending."""
    rows = fetch_all(
        view.connection,
        "SELECT position, in_effect, fault FROM act WHERE sp = ? AND act = ? AND position > ?"
        " ORDER BY position LIMIT 1",
        view.settings.sp,
        encode_act(act).decode(),
        after,
    )
    if not rows:
        return None
    ((position, in_effect, fault),) = rows
    outcome = ActOutcome(act=describe_act(act), position=position, in_effect=bool(in_effect), fault=fault)
    name = proposal_id(act)
    if name is None or in_effect or fault:
        return outcome
    if name not in network_state().pending:
        return outcome
    proposed, voted = network_state().pending[name]
    return outcome.model_copy(
        update={"proposal": name, "voted": voted, "needed": network_state().needed_for(proposed)}
    )


def describe_outcome(found: ActOutcome) -> str:
    """Describe the outcome of a governance act for the operator, with any votes still needed."""
    act = shorten_description(found.act)
    if found.position is None:
        return f"{act}: it waits in the outbox; `yakujo network members` shows it once it is on the ledger"
    where = f"{act}: entry {found.position}"
    if found.fault:
        return f"{where}, rejected: {found.fault}"
    if found.in_effect:
        return f"{where}, in force from there on"
    missing = (found.needed or 0) - len(found.voted)
    votes = f"{missing} more {'votes are' if missing > 1 else 'vote is'} needed"
    how = f": `yakujo network approve {found.proposal[:SHORT_DIGITS]}`" if found.proposal else ""
    return f"{where}; so far from {', '.join(found.voted) or 'no member'}, {votes}{how}"


def combine_outcomes(parts: Sequence[ActOutcome]) -> ActListOutcome:
    """Combine the outcomes of a list's parts into one outcome."""
    last = parts[-1]
    return ActListOutcome(
        act=f"a list in {len(parts)} parts" if len(parts) > 1 else last.act,
        proposal=None if len(parts) > 1 else last.proposal,
        position=last.position,
        in_effect=all(one.in_effect for one in parts),
        voted=last.voted,
        needed=last.needed,
        fault=next((one.fault for one in parts if one.fault), None),
        parts=tuple(parts),
    )


def describe_list_outcome(found: ActListOutcome) -> str:
    """Describe for the operator the outcome of a list that was submitted as several acts."""
    if len(found.parts) == 1:
        return describe_outcome(found.parts[0])
    if lost := [one for one in found.parts if one.fault]:
        return "\n".join(map(describe_outcome, lost))
    parts = f"the list has {len(found.parts)} parts"
    if found.position is None:
        return (
            f"{parts}: they wait in the outbox; `yakujo network members` shows them once they are on the"
            " ledger"
        )
    where = f"{parts}, entries {found.parts[0].position} to {found.position}"
    if found.in_effect:
        return f"{where}, in force from there on"
    missing = (found.needed or 0) - len(found.voted)
    votes = f"each needs {missing} more {'votes' if missing > 1 else 'vote'}"
    how = "Other members propose the same list, or approve each part by its id in `yakujo network decisions`"
    return f"{where}; so far from {', '.join(found.voted)}, {votes}. {how}"
