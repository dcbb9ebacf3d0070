"""The lifetime of each table of the store, and of each name in the table `setting`.

A row is *derived* if a replay of the ledger makes it again, and *local* if only this host has it. A local row
reaches the standby and is salvaged from a damaged store, unless its declaration says why not. Salvage,
replication, archiving, destruction, the renaming of clients and the audit take their lists from here.
tests/project/test_lifetimes.py fails for a table or setting that is not declared.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import Enum, auto
from importlib import import_module
from types import ModuleType
from typing import Final


class Rows(Enum):
    """How the rows of a local table behave, which tells a salvage whether any are missing."""

    APPEND_ONLY = auto()  # never deleted, so a missing number is a lost row
    TRANSIENT = auto()  # they come and go
    BUNDLE_INDEX = auto()  # needed only to read the archived trades


class Destruction(Enum):
    """How rows are deleted when an institution has a day destroyed."""

    BY_MESSAGE = auto()  # by the owner's `delete_destroyed`, with the day's messages
    SEPARATELY = auto()  # by another step of node.pipeline.replica.day_shredder


class Audit(Enum):
    """What `yakujo ledger audit` needs to compute a table again."""

    PUBLIC = auto()  # no keys
    LEARNED = auto()  # the node's own keys
    READ = auto()  # any keys that decrypt the submissions


@dataclass(frozen=True, slots=True)
class StoreTable:
    """A table's lifetime. owner: the module in `node` that alone writes it. rows: None if it is derived.

    not_replicated, not_salvaged: why a local row need not reach the standby, or outlast a salvage.
    archive_key: its key, if its rows leave the store with their closed trade. has_client: it has a column
    `client`, and its owner a function `rename_client`.
    """

    owner: str
    rows: Rows | None = None
    not_replicated: str = ""
    not_salvaged: str = ""
    archive_key: tuple[str, ...] = ()
    destroyed: Destruction | None = None
    has_client: bool = False
    audit: Audit | None = None

    @property
    def is_replicated(self) -> bool:
        """Whether the active host copies its rows to the standby."""
        return self.rows is not None and not self.not_replicated

    @property
    def is_salvaged(self) -> bool:
        """Whether a restore copies its rows out of a damaged store."""
        return self.rows is not None and not self.not_salvaged


@dataclass(frozen=True, slots=True)
class Setting:
    """A setting's lifetime; see `StoreTable`. None is replicated: a local one describes its own store."""

    owner: str
    is_local: bool = False
    not_salvaged: str = ""
    destroyed: Destruction | None = None
    is_audited: bool = False

    @property
    def is_salvaged(self) -> bool:
        """Whether a restore copies it out of a damaged store."""
        return self.is_local and not self.not_salvaged


_BY_MESSAGE, _SEPARATELY = Destruction.BY_MESSAGE, Destruction.SEPARATELY
_OWN_FILES: Final = "each host archives its own days"
_OWN_BLOCKS: Final = "a takeover voids the former host's blocks; the standby reads their arrivals again"
_RAISED_AGAIN: Final = "it is raised again if its cause is on the ledger, or persists"

# A table stands after those that its rows refer to: rows are inserted in this order, and deleted in reverse.
TABLES: Final = {
    "setting": StoreTable("core.store.store", audit=Audit.PUBLIC),  # see SETTINGS
    "raw": StoreTable(
        "core.store.raw_table",
        Rows.APPEND_ONLY,
        archive_key=("id",),
        destroyed=_SEPARATELY,  # with its last submission, or the day of its arrival
        has_client=True,
    ),
    "submission": StoreTable(
        "pipeline.history.message_state",
        Rows.APPEND_ONLY,
        archive_key=("rowid",),
        destroyed=_BY_MESSAGE,
        has_client=True,
    ),
    "delivery": StoreTable(
        "core.store.delivery_table",
        Rows.APPEND_ONLY,
        archive_key=("number",),
        destroyed=_BY_MESSAGE,
        has_client=True,
    ),
    "unwritten": StoreTable(
        "core.store.delivery_table",
        Rows.APPEND_ONLY,
        not_replicated="only releases without a standby have written it",
        destroyed=_BY_MESSAGE,
        has_client=True,
    ),
    "refused": StoreTable(
        "pipeline.clients.rejection_log", Rows.APPEND_ONLY, destroyed=_BY_MESSAGE, has_client=True
    ),
    "sealed_day": StoreTable("operations.backup.day_archiving", Rows.APPEND_ONLY, not_replicated=_OWN_FILES),
    "part": StoreTable(
        "core.store.part_table",
        Rows.TRANSIENT,
        destroyed=_SEPARATELY,
        has_client=True,
    ),
    "outbox": StoreTable(
        "pipeline.publishing.outbox",
        Rows.TRANSIENT,
        not_replicated="it carries the copies; a client is acknowledged only once they are on the ledger",
        destroyed=_SEPARATELY,
    ),
    "flight": StoreTable(
        "pipeline.publishing.unconfirmed_blocks", Rows.TRANSIENT, not_replicated=_OWN_BLOCKS
    ),
    "second_flight": StoreTable(
        "pipeline.publishing.unconfirmed_blocks", Rows.TRANSIENT, not_replicated=_OWN_BLOCKS
    ),
    "set_aside": StoreTable(
        "core.store.set_aside",
        Rows.TRANSIENT,
        not_replicated="the standby attempts the work itself, and sets aside what fails there",
        destroyed=_SEPARATELY,
        has_client=True,
    ),
    "lapsed_approval": StoreTable("workflow.action_handlers.lapses", Rows.TRANSIENT),
    "swift_message": StoreTable(
        "core.store.swift_table", Rows.TRANSIENT, destroyed=_BY_MESSAGE, has_client=True
    ),
    "waiting_message": StoreTable(
        "pipeline.history.waiting_messages", Rows.TRANSIENT, destroyed=_SEPARATELY, has_client=True
    ),
    "delivery_attempt": StoreTable(
        "core.store.attempt_table",
        Rows.TRANSIENT,
        not_salvaged="after a restore every waiting delivery is in doubt, and an earlier approval is void",
        has_client=True,
    ),
    "alarm": StoreTable(
        "core.store.alarms", Rows.TRANSIENT, not_replicated=_RAISED_AGAIN, not_salvaged=_RAISED_AGAIN
    ),
    "bundle_file": StoreTable("core.store.bundle_files", Rows.BUNDLE_INDEX, not_replicated=_OWN_FILES),
    "bundle_group": StoreTable(
        "core.store.bundle_files", Rows.BUNDLE_INDEX, not_replicated=_OWN_FILES, destroyed=_SEPARATELY
    ),
    "recalled_bundle": StoreTable("core.store.bundle_files", Rows.BUNDLE_INDEX, not_replicated=_OWN_FILES),
    "archived_count": StoreTable(
        "core.store.bundle_counts",
        Rows.BUNDLE_INDEX,
        not_replicated=_OWN_FILES,
        not_salvaged="a restore brings the archived trades back into the store",
    ),
    "slice_count": StoreTable("core.store.slice_counts"),  # counted again from the other tables
    # The ledger, and what is public on it.
    "archive": StoreTable("core.store.archive_table"),
    "tile": StoreTable("core.ledger.tree", audit=Audit.PUBLIC),
    "checkpoint": StoreTable("pipeline.replica.checkpoints", audit=Audit.PUBLIC),
    "act": StoreTable("pipeline.replica.governance", audit=Audit.PUBLIC),
    "announced": StoreTable("pipeline.replica.governance", audit=Audit.PUBLIC),
    # Secrets and documents.
    "day_key": StoreTable("consortium.encryption.day_secrets", destroyed=_SEPARATELY, audit=Audit.LEARNED),
    "chain": StoreTable("consortium.encryption.day_secrets", audit=Audit.LEARNED),
    "known_key": StoreTable("consortium.encryption.day_secrets"),
    "destroyed_key": StoreTable("consortium.encryption.day_secrets"),
    "own_key": StoreTable(
        "consortium.encryption.institution_secrets", destroyed=_SEPARATELY, audit=Audit.LEARNED
    ),
    "document": StoreTable("consortium.encryption.document_store", audit=Audit.LEARNED),
    "standing_change": StoreTable("pipeline.ssis.ssi", audit=Audit.LEARNED),
    "standing_detail": StoreTable("pipeline.ssis.ssi", audit=Audit.LEARNED),
    "standing_index": StoreTable("pipeline.ssis.ssi"),
    "fund": StoreTable("pipeline.funds.table", audit=Audit.LEARNED),
    "fund_key": StoreTable("pipeline.funds.table"),
    # Matching.
    "said": StoreTable(
        "core.store.decrypted_table", archive_key=("position",), destroyed=_BY_MESSAGE, audit=Audit.READ
    ),
    "decided": StoreTable("core.store.decided_table", archive_key=("position",), audit=Audit.READ),
    "attested": StoreTable("core.store.decided_table", archive_key=("position", "sp"), audit=Audit.READ),
    "reference": StoreTable(
        "core.store.decrypted_table",
        archive_key=("reference", "position", "kind"),
        destroyed=_BY_MESSAGE,
        audit=Audit.READ,
    ),
    # It is destroyed after `outcome`, whose deleted records it follows.
    "journal": StoreTable(
        "core.store.journal_table", archive_key=("deal", "position"), destroyed=_BY_MESSAGE
    ),
    "outcome": StoreTable(
        "core.store.outcome_table", archive_key=("rowid",), destroyed=_BY_MESSAGE, audit=Audit.READ
    ),
    "state": StoreTable(
        "pipeline.contracts.records", archive_key=("key",), destroyed=_SEPARATELY, audit=Audit.READ
    ),
    "shared_id": StoreTable("core.store.shared_ids"),
    "deferred": StoreTable("pipeline.contracts.deferral"),
    "spoke": StoreTable("core.store.decrypted_table", audit=Audit.LEARNED),
    "clearance": StoreTable("pipeline.trade_notes.clearance", destroyed=_SEPARATELY, audit=Audit.READ),
    "word": StoreTable("pipeline.trade_notes.recorder", destroyed=_SEPARATELY, audit=Audit.READ),
    "deed": StoreTable("pipeline.trade_notes.recorder", destroyed=_SEPARATELY, audit=Audit.LEARNED),
    # Settlement.
    "instruction": StoreTable("core.store.instruction_table", archive_key=("rowid",), destroyed=_BY_MESSAGE),
    "manual_fund": StoreTable("pipeline.settlement.records.manual_funds", destroyed=_BY_MESSAGE),
    "hold": StoreTable("pipeline.settlement.records.holds", destroyed=_BY_MESSAGE),
    "due_message": StoreTable("pipeline.settlement.records.due_messages"),
    "inherited_instruction": StoreTable("pipeline.settlement.checks.inherited_instructions"),
    "instructing": StoreTable("pipeline.settlement.records.instructing_range", audit=Audit.LEARNED),
    "custodian_answer": StoreTable(
        "pipeline.settlement.status.custodian_responses", destroyed=_SEPARATELY, audit=Audit.LEARNED
    ),
}

_SET_AT_START: Final = "each start of the node sets it"
_SET_BY_RESTORE: Final = "the restore sets it anew"
_COPIED_AGAIN: Final = "replication starts afresh after a restore"


def _unsalvaged(owner: str, reason: str) -> Setting:
    return Setting(owner, is_local=True, not_salvaged=reason)


# A name that ends in a slash is the prefix of many.
SETTINGS: Final = {
    "network": Setting("consortium.setup.data_folder", is_local=True),
    "sealed_days_folder": Setting("core.store.bundle_files", is_local=True),
    "renamed clients": Setting("core.store.bundle_files", is_local=True),
    "client starts": Setting("pipeline.history.client_starts", is_local=True),
    "copy scope/": Setting("pipeline.outbound.copy_scopes", is_local=True),
    "kept copies/": Setting("pipeline.outbound.kept_copies", is_local=True),
    "abandoned messages": Setting("pipeline.history.message_state", is_local=True),
    "waited/": Setting("pipeline.history.waiting_messages", is_local=True),
    "destroyed message/": Setting("pipeline.history.destroyed_messages", is_local=True),
    "cleaned days/": _unsalvaged("pipeline.replica.destroyed_arrivals", "the days are cleaned again"),
    "destroyed/": Setting("core.store.destroyed_rows", is_local=True),
    "sealed_days_data_folder": _unsalvaged("core.store.bundle_files", _SET_AT_START),
    "client/": _unsalvaged("pipeline.inbound.client_changes", _SET_AT_START),
    "unapproved details": Setting("pipeline.inbound.steps.unapproved_details", is_local=True),
    "quarantine": _unsalvaged("pipeline.settlement.records.quarantine", _SET_AT_START),
    "file rest/": _unsalvaged(
        "pipeline.clients.unapplied_messages", "it only shows the progress of a long file"
    ),
    "file/": _unsalvaged("pipeline.clients.unapplied_messages", "it only shows the progress of a large file"),
    "restoring": _unsalvaged("pipeline.publishing.host_state", _SET_BY_RESTORE),
    "following": _unsalvaged("pipeline.publishing.host_state", "the ledger says which host is active"),
    "deliveries count since": _unsalvaged("pipeline.settlement.dispatch.silent_custodians", _SET_BY_RESTORE),
    "replaced instructions reviewed": _unsalvaged(
        "pipeline.settlement.recovery.upgrade_review", _SET_BY_RESTORE
    ),
    "told before": _unsalvaged("pipeline.history.after_restore", _SET_BY_RESTORE),
    "queue review": _unsalvaged("pipeline.history.after_restore", _SET_BY_RESTORE),
    "told again": _unsalvaged("core.store.delivery_table", _SET_BY_RESTORE),
    "recovery": Setting("pipeline.publishing.recovery_state", is_local=True),
    "verdicts lost before": Setting("pipeline.publishing.recovery_state", is_local=True),
    "recovered except": _unsalvaged("pipeline.publishing.recovery_state", _SET_BY_RESTORE),
    "replication complete": _unsalvaged("pipeline.publishing.recovery_state", _COPIED_AGAIN),
    "uncertain arrivals": _unsalvaged("pipeline.publishing.standby_updates", "it expires after a takeover"),
    "replicated after backup": _unsalvaged("pipeline.publishing.replication", _COPIED_AGAIN),
    "replicated epoch": _unsalvaged("pipeline.publishing.replication", _COPIED_AGAIN),
    "replicated file/": _unsalvaged("pipeline.publishing.replicated_files", _COPIED_AGAIN),
    "replicated clients": _unsalvaged("pipeline.publishing.standby_updates", _COPIED_AGAIN),
    "replication record/": _unsalvaged("pipeline.publishing.standby_updates", _COPIED_AGAIN),
    "replication released": _unsalvaged("pipeline.publishing.standby_updates", _COPIED_AGAIN),
    "replication restart": _unsalvaged("pipeline.publishing.standby_updates", _COPIED_AGAIN),
    # The ledger.
    "head": Setting("pipeline.replica.replica", is_audited=True),
    "traffic": Setting("pipeline.replica.checkpoints", is_audited=True),
    "seq/": Setting("pipeline.replica.replica", is_audited=True),
    "time/": Setting("consortium.network_state.ledger_time", is_audited=True),
    "host/": Setting("pipeline.publishing.host_state"),
    "capabilities/": Setting("pipeline.publishing.capabilities"),
    "upgrade/": Setting("pipeline.publishing.upgrade_state"),
    "upgrade awaits": _unsalvaged("reporting.inspection.upgrade_status", "the hosts are asked again"),
    "kept unread": Setting("pipeline.publishing.suspended_backlog", is_local=True),
    "suspended backlog": _unsalvaged(
        "pipeline.publishing.suspended_backlog", "intake sets it while it applies"
    ),
    "skipped later": Setting("pipeline.publishing.later_entries"),
    "salt/": Setting("pipeline.history.generations"),
    "under way/": Setting("pipeline.replica.invalid_blocks"),
    "malformed blocks": Setting("pipeline.replica.invalid_blocks"),
    "bytes of passed over blocks": Setting("pipeline.replica.invalid_blocks"),
    "catch-ups": Setting("pipeline.history.catch_ups"),
    "passed over": Setting("pipeline.replica.skipped_entries"),
    # Firms' records.
    "people/": Setting("pipeline.clients.people_records"),
    "guest/": Setting("consortium.network_state.guests"),
    "guest change/": Setting("pipeline.guests.records"),
    "guest keys/": Setting("pipeline.guests.records"),
    "guests changed": Setting("consortium.network_state.guests"),
    "fund grant/": Setting("pipeline.funds.shared_lists"),
    "funds shared/": Setting("pipeline.funds.shared_lists"),
    "delayed correction/": Setting("pipeline.trade_notes.earlier_holds", destroyed=_SEPARATELY),
    "doubt/": Setting("pipeline.trade_notes.doubt_records", destroyed=_SEPARATELY),
    # Settlement.
    "allegement/": Setting("pipeline.settlement.status.allegements", destroyed=_SEPARATELY),
    "due/": Setting("core.store.due_marks"),
    "held/": Setting("pipeline.settlement.records.holds"),
    "contradicted/": Setting("pipeline.settlement.details.contradictions"),
    "markets without ssi/": Setting("pipeline.ssis.ssi_market", is_local=True),
    "cycle departures": Setting("reporting.inspection.market_notices", is_local=True),
    "in transit/": Setting("core.store.instruction_table"),
    "withdrawals used": Setting("pipeline.settlement.records.withdrawals", is_local=True),
    "withdrawing/": Setting("core.store.instruction_table", is_local=True),
    "instructs until/": Setting("pipeline.settlement.records.instructing_range"),
    "records dispatches/": Setting("pipeline.settlement.records.due_messages"),
}


def list_tables(is_wanted: Callable[[StoreTable], object]) -> tuple[str, ...]:
    """List the names of the tables whose declaration meets a condition, in order."""
    return tuple(name for name, table in TABLES.items() if is_wanted(table))


def find_setting(name: str) -> Setting | None:
    """Return the declaration that covers a setting's name."""
    prefix, slash, _ = name.partition("/")
    return SETTINGS.get(prefix + slash)


def import_owners(declarations: Iterable[StoreTable | Setting]) -> list[ModuleType]:
    """Return the owners of these tables or settings, each once, in order."""
    return [import_module(f"node.{owner}") for owner in dict.fromkeys(one.owner for one in declarations)]
