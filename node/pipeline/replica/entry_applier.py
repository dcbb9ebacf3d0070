"""Apply ledger entries to the store by dispatching each kind to its handler.

A node applies what its keys can decrypt and skips the rest. All nodes that can read an entry reach the same
outcomes.
"""

import datetime
import sqlite3
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

import structlog

from node.consortium.encryption.cipher import (
    FIRST,
    DaySecret,
    EncryptionError,
    UnreadableRecordError,
    decrypt_entry,
)
from node.consortium.encryption.day_secrets import DaySecrets, PartyPair, secret_parties
from node.consortium.encryption.document_store import DocumentStore, is_internal_document
from node.consortium.network_state.ledger_time import get_block_day, to_local_time
from node.consortium.network_state.rules_history import rules_alarm_key
from node.consortium.network_state.state import NetworkState
from node.core.base.log_throttle import ThrottledLog
from node.core.ledger.block import Block
from node.core.ledger.entry import (
    ActEntry,
    CapabilitiesEntry,
    CheckpointEntry,
    DayKeysEntry,
    DocumentEntry,
    EntryInvalidError,
    EntryKind,
    GrantEntry,
    HostEntry,
    KeyEntry,
    OriginEntry,
    RecordingEntry,
    RetireEntry,
    SaltEntry,
    SealedEntry,
    TimeEntry,
    UnknownEntry,
    decode_entry,
)
from node.core.store.alarms import clear_alarm, is_alarm_active
from node.core.store.archive_table import count_entries
from node.core.store.set_aside import WorkItem
from node.pipeline.contracts.attestation import AttestationInvalidError
from node.pipeline.contracts.attester import Attester
from node.pipeline.contracts.deferral import DeferralQueue, DeferredEntry
from node.pipeline.contracts.finality import FinalityTracker
from node.pipeline.contracts.matcher import DecryptedEntry
from node.pipeline.contracts.submissions import SubmissionProcessor
from node.pipeline.contracts.versions import MatchingVersion
from node.pipeline.history.catch_ups import CatchUp
from node.pipeline.match_workers.batch import NOTHING, store_rows
from node.pipeline.match_workers.recording_connection import LeftToWriterError, Statement
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing import workload
from node.pipeline.publishing.later_entries import record_unreadable
from node.pipeline.replica.announcements import forget_announcements
from node.pipeline.replica.catch_up_queue import CatchUpQueue
from node.pipeline.replica.checkpoints import CheckpointHandler
from node.pipeline.replica.destroyed_days import DestroyedDayJudgements
from node.pipeline.replica.failed_entries import apply_or_set_aside, locate_entry
from node.pipeline.replica.governance import GovernanceHandler
from node.pipeline.replica.own_documents import OwnDocumentHandler
from node.pipeline.replica.skipped_entries import (
    ArchivedSealedEntry,
    iter_rescan_blocks,
    load_entry,
    load_rescan_range,
    store_rescan_range,
)
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor
from node.pipeline.settlement.records.decisions import is_decision
from node.pipeline.settlement.status.custodian_responses import CustodianResponseHandler
from node.pipeline.trade_notes.clearance import may_concern_ssis
from node.pipeline.trade_notes.objections import may_be_objection
from node.pipeline.trade_notes.recorder import CaseworkRecorder

EVERYTHING = 2**63 - 1
_RENEWAL_LAG_MAX = 30_000_000  # microseconds that ledger time may trail the renewal of a lease
_ANSWERS = (EntryKind.CUSTODIAN, EntryKind.ANSWER_PACK)
_BESIDE = (EntryKind.WORD, EntryKind.DEED, EntryKind.DOUBT, EntryKind.DISPATCH, *_ANSWERS)

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class EntryHandlers:
    """The components that handle the different kinds of ledger entry."""

    network_state: NetworkState
    secrets: DaySecrets
    documents: DocumentStore
    deferral: DeferralQueue
    governance: GovernanceHandler
    checkpoints: CheckpointHandler
    submissions: SubmissionProcessor
    results: FinalityTracker
    attesting: Attester
    casework: CaseworkRecorder
    custodians: CustodianResponseHandler
    instructing: SettlementInstructor
    own: OwnDocumentHandler
    deliveries: DeliveryRouter


@dataclass(frozen=True, slots=True)
class EntryPlace:
    """Location of a ledger entry: provider, position, and its block's first position and day.

    time: ledger time (node.consortium.network_state.ledger_time), in microseconds.
    """

    sp: str
    position: int
    block_first: int
    day: datetime.date
    time: int


class EntryApplier:
    """Applies ledger entries to the store. Writer thread only.

    is_live: it has caught up. judged: the match workers' rows for the current batch. looks_ahead: entries
    that depend on an unreadable destroyed day wait until all other members' judgements are read.
    """

    def __init__(self, handlers: EntryHandlers, *, looks_ahead: bool = False) -> None:
        self._handlers = handlers
        self._looks_ahead = looks_ahead
        self._destroyed_days = DestroyedDayJudgements(handlers.network_state, handlers.secrets)
        self._has_gaps: dict[PartyPair, bool] = {}
        self._zone = handlers.network_state.genesis.time_zone
        self._lines = ThrottledLog(log)
        self._size = 0
        self._is_destroying = False  # a large day, or the entries that were deferred behind it
        self._catch_ups = CatchUpQueue(
            handlers.secrets, handlers.submissions, self._destroyed_days, self._open_late, self._end_catch_up
        )
        handlers.governance.before_destruction = self._catch_ups.finish_all
        self.secrets = handlers.secrets
        self.is_live = False
        self.judged = NOTHING

    @property
    def network_state(self) -> NetworkState:
        """The current network state."""
        return self._handlers.network_state

    def load_stored(self, connection: sqlite3.Connection) -> None:
        """Load every handler's state from the store. Raises SecretsUnreadableError."""
        self._handlers.governance.load_stored(connection)
        self._handlers.secrets.load(connection)
        self._handlers.documents.load(connection)
        self._handlers.own.load_stored(connection)
        self._handlers.checkpoints.load_stored(connection)
        self._handlers.deferral.load_stored(connection)
        self._size = count_entries(connection)
        self._handlers.deferral.update_alarms(connection, self._size)
        self._catch_ups.load_stored(connection)
        self._judge_again(connection)

    def apply_block(self, connection: sqlite3.Connection, first: int, block: Block, time: int) -> None:
        """Apply a block's entries. first: the position of its first entry. time: ledger time."""
        day = get_block_day(block, self._zone)
        judged, opened = list[Statement](), list[DecryptedEntry]()  # for a run of consecutive entries
        for position, raw in enumerate(block.entries, first):
            place = EntryPlace(block.sp, position, first, day, time)
            if (rows := self.judged.of_entries.get(position)) is not None:
                judged += rows
            elif not self.judged.of_entries and (one := self._submission(place, raw)) is not None:
                opened.append(one)
            else:
                self._keep(connection, judged, opened)
                self._apply_or_pass(connection, place, raw)
                continue
            self._handlers.checkpoints.seen(position)
        self._keep(connection, judged, opened)
        self._size = first + len(block.entries)
        if block.time - time > _RENEWAL_LAG_MAX and block.entries[-1][1:2] == bytes([EntryKind.HOST]):
            self._handlers.checkpoints.seen(self._size - 1)  # else an idle ledger's time would seem stalled

    @property
    def is_catching_up(self) -> bool:
        """Whether a relationship's past or a day's destruction is unfinished. The next block must wait."""
        return bool(self._catch_ups.pending) or self._is_destroying

    def take_portion(self, connection: sqlite3.Connection) -> None:
        """Do the next portion of that work."""
        if self._is_destroying:
            self._is_destroying = bool(self.apply_deferred(connection, workload.CATCH_UP_PORTION))
        else:
            self._catch_ups.take_portion(connection, self._size)
        self._handlers.submissions.finish(connection)
        self._handlers.instructing.due_work.begin_portion()

    def apply_deferred(self, connection: sqlite3.Connection, count: int = EVERYTHING) -> int:
        """Apply up to `count` deferred entries that are now ready, and return how many."""
        done = 0
        for waiting, contract in self._handlers.deferral.pop_ready(connection, count):
            done += 1
            if waiting.institution is not None and waiting.day is not None:
                shredded = (waiting.position, waiting.institution, waiting.day)
                if not self._handlers.governance.shred_now(connection, *shredded, contract):
                    self._is_destroying = True
                    break
            else:
                self._open_waiting(connection, waiting, contract)
        if done:
            log.info("deferred_entries_decided", entries=done)
            self._handlers.submissions.finish(connection)
            self._handlers.deferral.update_alarms(connection, self._size)
        return done

    def retry_entry(self, connection: sqlite3.Connection, item: WorkItem) -> None:
        """Apply an entry that was set aside."""
        position, part = locate_entry(item)
        block, time, raw = load_entry(connection, position)
        entry, day = decode_entry(raw), get_block_day(block, self._zone)
        assert isinstance(entry, SealedEntry), "no other entry is set aside"
        if part is None:
            self._take_sealed(connection, EntryPlace(block.sp, position, position, day, time), entry)
        elif answers := self._handlers.custodians.open_pack(connection, position, block.sp, entry):
            answers[part]()

    def apply_skipped(self, connection: sqlite3.Connection, count: int) -> bool:
        """Apply entries that an older release skipped, in `count` blocks; return whether more remain.

        Members upgrade one by one, so the archive may hold notes from those that upgraded first.
        """
        left = load_rescan_range(connection)
        if left is None:
            return False
        upto = min(left.after + count, left.upto)
        for block, first, time in iter_rescan_blocks(connection, left._replace(upto=upto)):
            day = get_block_day(block, self._zone)
            for position, raw in enumerate(block.entries, first):
                if raw[1:2] < bytes([left.first_kind]):
                    continue
                with suppress(EntryInvalidError, EncryptionError):
                    entry = decode_entry(raw)
                    if isinstance(entry, KeyEntry) and entry.kind is EntryKind.OWN_KEY:
                        self._handlers.secrets.own.apply_key_entry(connection, entry, position, block.sp)
                    elif isinstance(entry, DocumentEntry):
                        own = self._handlers.documents.take(
                            connection, position, block.sp, entry, is_internal_document
                        )
                        if own is not None:
                            self._handlers.own.apply(connection, block.sp, position, own)
                    elif isinstance(entry, SealedEntry) and entry.kind >= EntryKind.WORD:
                        place = EntryPlace(block.sp, position, first, day, time)
                        self._take_sealed(connection, place, entry)
        store_rescan_range(connection, left._replace(after=upto))
        return upto < left.upto

    def select_for_worker(
        self, connection: sqlite3.Connection, sp: str, position: int, raw: bytes
    ) -> tuple[SealedEntry, DaySecret] | None:
        """Return an entry and its secret if a match worker can apply it, otherwise None.

        Raises LeftToWriterError if the writer has to apply the entry's whole batch.
        """
        handlers = self._handlers
        try:
            entry = decode_entry(raw)
        except EntryInvalidError:
            return None
        if isinstance(entry, CheckpointEntry | TimeEntry | OriginEntry | HostEntry | UnknownEntry):
            return None
        if not isinstance(entry, SealedEntry) or entry.kind is EntryKind.STANDING:
            raise LeftToWriterError(type(entry).__name__)
        if entry.kind is EntryKind.DISPATCH and handlers.custodians.may_change_instructions(sp, entry):
            raise LeftToWriterError("dispatches that change instructions")
        if entry.kind in _ANSWERS and handlers.custodians.is_notable(connection, sp, entry):
            raise LeftToWriterError("a custodian's answer")
        if entry.kind is EntryKind.WORD and self._concerns_instructions(sp, entry):
            raise LeftToWriterError("an objection, a request for SSIs, or its answer")
        if entry.kind in _BESIDE or (secret := handlers.secrets.for_entry(entry)) is None:
            return None
        sides = (secret.broker, secret.investor)
        if not self._is_readable(sides):
            return None
        waits = handlers.deferral.is_held(*sides) or handlers.deferral.contract(position) is None
        if waits or handlers.secrets.has_gaps(*sides):
            raise LeftToWriterError("it needs data that match workers do not have")
        return entry, secret

    def _concerns_instructions(self, sp: str, entry: SealedEntry) -> bool:
        secret = self._handlers.secrets.for_entry(entry)
        with suppress(EncryptionError):
            raw = decrypt_entry(entry, secret, sp) if secret is not None else b""
            return may_concern_ssis(raw) or may_be_objection(raw)
        return False

    def state_token(self) -> object:
        """Return a token that changes when the writer alters, off the ledger, state that workers use."""
        # A worker that has not seen a released instruction would not cancel it.
        return self._handlers.results.state_token, self._handlers.instructing.due_work.revision

    def begin_live(self, connection: sqlite3.Connection) -> None:
        """Mark the node as caught up, and match the entries that had to wait for that."""
        waited = self._looks_ahead and not self.is_live
        self.is_live = True
        if waited:
            for sides in sorted(self._readable()):
                if self._handlers.secrets.has_gaps(*sides):
                    self._catch_up_on(connection, self._size, sides, were_read=True)
            self._handlers.submissions.finish(connection)

    def finish(self, connection: sqlite3.Connection) -> None:
        """Write the state after a batch of entries, in the transaction that archives them."""
        if self.judged.of_entries:
            store_rows(connection, self.judged.state)
            self._handlers.submissions.forget_records()
            self.judged = NOTHING
        self._handlers.submissions.finish(connection)
        self._handlers.instructing.due_work.begin_portion()
        self._handlers.checkpoints.finish(connection)
        self._handlers.deferral.update_alarms(connection, self._size)
        if self.is_live:
            self._handlers.attesting.attest(connection)
            self._handlers.own.funds.share(connection, self._size)
            self._handlers.own.announcements.announce(connection)
            self._handlers.own.guests.queue_acts(connection)
            self._handlers.own.proposals.end_proposals(connection)
            if self._handlers.checkpoints.is_overdue(connection):
                self._handlers.checkpoints.sign(connection)

    def state(self) -> bytes:
        """Return the 32-byte digest of the network state."""
        return self._handlers.network_state.digest()

    def _submission(self, place: EntryPlace, raw: bytes) -> DecryptedEntry | None:
        """Decrypt an entry if it is a submission that can be matched now; else return None."""
        with suppress(EntryInvalidError, EncryptionError):
            entry, contract = decode_entry(raw), self._handlers.deferral.contract(place.position)
            if not isinstance(entry, SealedEntry) or entry.kind is not EntryKind.SEALED:
                return None
            secret = self._handlers.secrets.for_entry(entry)
            if contract and secret and self._is_readable((secret.broker, secret.investor)):
                at, plaintext = to_local_time(place.time, self._zone), decrypt_entry(entry, secret, place.sp)
                return DecryptedEntry(place.sp, place.position, at, plaintext, secret, contract)
        return None

    def _keep(
        self, connection: sqlite3.Connection, judged: list[Statement], opened: list[DecryptedEntry]
    ) -> None:
        """Flush and clear both lists. A batch has either match workers' rows or submissions."""
        store_rows(connection, judged)
        self._handlers.submissions.take(connection, self._handlers.deferral, opened)
        judged.clear()
        opened.clear()

    def _apply_or_pass(self, connection: sqlite3.Connection, place: EntryPlace, raw: bytes) -> None:
        try:
            self._apply(connection, place, raw)
        except (AttestationInvalidError, EntryInvalidError, EncryptionError) as error:
            self._note_skipped(connection, place, error)

    def _note_skipped(
        self, connection: sqlite3.Connection, place: EntryPlace, error: Exception, part: str = ""
    ) -> None:
        reason = f"{part}{error}"
        self._lines.warning("ledger_entry_skipped", position=place.position, sp=place.sp, reason=reason)
        if isinstance(error, UnreadableRecordError):
            record_unreadable(connection, self._handlers.deliveries.sp, place.sp, place.position)

    def _note_unknown(self, connection: sqlite3.Connection, place: EntryPlace, entry: UnknownEntry) -> None:
        """Record an entry of an unknown kind if it is this member's own, or names one of its secrets."""
        sp, secrets = self._handlers.deliveries.sp, self._handlers.secrets
        is_own = (key_id := entry.key_id) is not None and (
            secrets.by_id(key_id) or secrets.own.find(connection, key_id)
        )
        if place.sp == sp or is_own:
            record_unreadable(connection, sp, place.sp, place.position)

    def _apply(self, connection: sqlite3.Connection, place: EntryPlace, raw: bytes) -> None:  # noqa: C901 - one case for each class
        handlers = self._handlers
        entry = decode_entry(raw)
        if isinstance(entry, CheckpointEntry):
            handlers.checkpoints.take(connection, place.sp, place.position, place.block_first, entry)
            return
        if not isinstance(entry, HostEntry):  # else all would sign a checkpoint for each renewal of a lease
            handlers.checkpoints.seen(place.position)
        match entry:
            case SealedEntry():
                take = partial(self._take_sealed, connection, place, entry)
                apply_or_set_aside(connection, entry.kind, place.position, take)
            case KeyEntry(kind=EntryKind.OWN_KEY):
                handlers.secrets.own.apply_key_entry(connection, entry, place.position, place.sp)
            case KeyEntry() | GrantEntry() | DocumentEntry():
                self._learn(connection, place, entry)
            case ActEntry():
                self._apply_act(connection, place, entry)
            case RecordingEntry() | CapabilitiesEntry() | SaltEntry():
                handlers.own.announcements.apply(connection, place.sp, place.position, entry)
            case DayKeysEntry():
                handlers.governance.store_day_keys(connection, place.sp, place.position, entry)
            case RetireEntry():
                self._retire(connection, place.sp, entry.key_id)
            case UnknownEntry():
                self._note_unknown(connection, place, entry)

    def _apply_act(self, connection: sqlite3.Connection, place: EntryPlace, entry: ActEntry) -> None:
        installed = self.network_state.installed.get(place.sp)
        self._handlers.governance.take(connection, place.sp, place.position, place.day, entry.act)
        if installed not in (None, self.network_state.installed.get(place.sp)):
            forget_announcements(connection, place.sp)
        self._handlers.own.funds.is_due = self._handlers.own.announcements.is_due = True
        self._has_gaps.clear()
        if self._handlers.deferral.is_waiting:
            self.apply_deferred(connection)

    def _take_sealed(self, connection: sqlite3.Connection, place: EntryPlace, entry: SealedEntry) -> None:
        if entry.kind is EntryKind.DEED:
            action = self._handlers.casework.store_action(connection, place.sp, place.position, entry)
            if action is not None:
                self._handlers.own.proposals.note_action(action, place.position)
                if is_decision(action):
                    self._handlers.instructing.apply_decision(connection, action)
            return
        if entry.kind is EntryKind.DOUBT:
            self._handlers.casework.store_doubt(connection, place.sp, place.position, entry)
            return
        if entry.kind is EntryKind.ANSWER_PACK:
            self._take_pack(connection, place, entry)
            return
        if entry.kind in (EntryKind.CUSTODIAN, EntryKind.DISPATCH):
            self._handlers.custodians.take(connection, place.position, place.sp, entry)
            return
        secret = self._handlers.secrets.for_entry(entry)
        if secret is not None and self._is_readable((secret.broker, secret.investor)):
            self._open(connection, place, entry, secret)

    def _take_pack(self, connection: sqlite3.Connection, place: EntryPlace, entry: SealedEntry) -> None:
        """Apply a pack's answers in order. Each is skipped or set aside alone, like an entry of its own."""
        answers = self._handlers.custodians.open_pack(connection, place.position, place.sp, entry)
        for part, apply in enumerate(answers):
            try:
                apply_or_set_aside(connection, EntryKind.CUSTODIAN, place.position, apply, part)
            except EncryptionError as error:
                self._note_skipped(connection, place, error, f"answer {part + 1} of the pack: ")

    def _open(
        self,
        connection: sqlite3.Connection,
        place: EntryPlace,
        entry: SealedEntry,
        secret: DaySecret,
        *,
        late: bool = False,
    ) -> None:
        plaintext = decrypt_entry(entry, secret, place.sp)
        where = (place.sp, place.position)
        if entry.kind is EntryKind.ATTESTATION:
            self._handlers.results.record_attestation(connection, *where, plaintext, secret)
            return
        if entry.kind is EntryKind.WORD:
            note = self._handlers.casework.store_note(connection, *where, plaintext, secret)
            self._handlers.instructing.apply_question(connection, note)
            return
        if entry.kind is EntryKind.STANDING:
            self._destroyed_days.check(connection, *where, plaintext, secret)
            return
        contract = self._handlers.deferral.contract(place.position)
        if contract is None:
            self._handlers.deferral.defer(connection, place.position, secret.key_id, late=late)
        else:
            at = to_local_time(place.time, self._zone)
            opened = DecryptedEntry(*where, at, plaintext, secret, contract)
            self._handlers.submissions.take(connection, self._handlers.deferral, [opened], late=late)

    def _open_waiting(
        self, connection: sqlite3.Connection, waiting: DeferredEntry, contract: MatchingVersion
    ) -> None:
        """Process a deferred submission that was decryptable when it arrived."""
        block, time, raw = load_entry(connection, waiting.position)
        entry = decode_entry(raw)
        assert isinstance(entry, SealedEntry), "nothing else waits to be opened"
        secret = self._handlers.secrets.for_entry(entry)
        assert secret is not None, "a day is forgotten only after what waits of it"
        plaintext = decrypt_entry(entry, secret, block.sp)
        where = (block.sp, waiting.position, to_local_time(time, self._zone))
        opened = DecryptedEntry(*where, plaintext, secret, contract)
        self._handlers.submissions.take(connection, self._handlers.deferral, [opened], late=waiting.late)

    def _retire(self, connection: sqlite3.Connection, sp: str, key_id: bytes) -> None:
        secret = self._handlers.secrets.by_id(key_id)
        if secret is not None and self._handlers.network_state.served_by(sp) & {
            secret.broker,
            secret.investor,
        }:
            self._handlers.secrets.retire(connection, key_id)

    def _learn(
        self, connection: sqlite3.Connection, place: EntryPlace, entry: KeyEntry | GrantEntry | DocumentEntry
    ) -> None:
        """Apply a key, grant or document; catch up on a relationship that it makes readable."""
        before = self._readable()
        self._has_gaps.clear()
        where = (place.position, place.sp)
        match entry:
            case DocumentEntry():
                document = self._handlers.documents.take(connection, *where, entry)
                if document is not None and is_internal_document(document):
                    self._handlers.own.apply(connection, place.sp, place.position, document)
                    return
                learned = (document.broker, document.investor) if document is not None else None
            case KeyEntry():
                secret = self._handlers.secrets.apply_key_entry(connection, entry, *where, place.time)
                if secret is not None and secret.previous == FIRST:
                    return  # no earlier entries can exist
                learned = secret_parties(secret)
            case GrantEntry():
                learned = secret_parties(self._handlers.secrets.apply_grant(connection, entry, *where))
        if learned is not None and learned not in before and self._is_readable(learned):
            self._catch_up_on(connection, place.position, learned)

    def _is_readable(self, relationship: PartyPair) -> bool:
        """Return whether this node has all the secrets and rules to match a relationship."""
        secrets, agreed = self._handlers.secrets, self._handlers.network_state.agreed
        if any(one.sides == relationship for one in self._catch_ups.pending):
            return False
        if self._looks_ahead and not self.is_live:
            if relationship not in self._has_gaps:  # cached: needed for every entry
                self._has_gaps[relationship] = secrets.has_gaps(*relationship)
            if self._has_gaps[relationship]:
                return False
        return secrets.is_complete(*relationship) and not agreed.missing(*relationship)

    def _readable(self) -> frozenset[PartyPair]:
        return frozenset(filter(self._is_readable, self._handlers.secrets.complete()))

    def _catch_up_on(
        self, connection: sqlite3.Connection, position: int, sides: PartyPair, *, were_read: bool = False
    ) -> None:
        """Apply a relationship's entries from the time when this node could not match them.

        This does one portion at most, and leaves the rest to `take_portion`.
        were_read: this node could decrypt them when they arrived.
        """
        log.info("relationship_ready_for_matching", position=position)
        self._catch_ups.add(connection, CatchUp(*sides, position, were_read), waits=self._is_destroying)

    def _end_catch_up(self, connection: sqlite3.Connection, sides: PartyPair) -> None:
        clear_alarm(connection, rules_alarm_key(*sides))
        self._handlers.governance.shred_again(connection, *sides)
        if self._handlers.deferral.is_waiting:
            self.apply_deferred(connection)

    def _judge_again(self, connection: sqlite3.Connection) -> None:
        """Catch up on relationships whose rules only an earlier release could not read."""
        for sides in sorted(self._readable()):
            if is_alarm_active(connection, rules_alarm_key(*sides)):
                self._catch_up_on(connection, self._size, sides)

    def _open_late(self, connection: sqlite3.Connection, one: ArchivedSealedEntry, *, late: bool) -> None:
        secret = self._handlers.secrets.for_entry(one.entry)
        assert secret is not None, "it is held"
        day = to_local_time(one.time, self._zone).date()
        then = EntryPlace(one.sp, one.position, one.block_first, day, one.time)
        with suppress(EncryptionError, AttestationInvalidError):  # skipped then, and now
            self._open(connection, then, one.entry, secret, late=late)
