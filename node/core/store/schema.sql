-- The store of one node: the archive of the ledger, what the node could read of it, and what waits to be done.
-- Positions and times: positions count entries from 0; times are microseconds since 1970, UTC.
-- One module writes each table: tests/style/test_table_owners.py names it.
-- The columns of type ANY, which hold JSON, and delivery.bytes may be compressed: see node.core.store.compression.

CREATE TABLE IF NOT EXISTS setting (name TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT;

-- What arrived, as it arrived. state: stored, held (a part of a message not yet whole), answered, ordered.
-- sealed_key: opens the bytes in the file of a sealed day; they are empty here then.
CREATE TABLE IF NOT EXISTS raw (
    id INTEGER PRIMARY KEY,
    client TEXT NOT NULL,
    origin TEXT NOT NULL,
    received INTEGER NOT NULL,
    digest TEXT NOT NULL,
    bytes BLOB NOT NULL,
    state TEXT NOT NULL,
    sealed_key BLOB DEFAULT NULL,
    UNIQUE (client, origin)
) STRICT;
CREATE INDEX IF NOT EXISTS raw_waiting ON raw (id) WHERE state = 'stored'; -- used only where a query says +client
CREATE INDEX IF NOT EXISTS raw_unread ON raw (client, state) WHERE state = 'stored';
CREATE INDEX IF NOT EXISTS raw_held ON raw (id) WHERE state = 'held';

-- Parts of messages that are said by several. reference: what a part calls itself. awaits_head: the message about the
-- block was refused, so that the others are no trade without it.
CREATE TABLE IF NOT EXISTS part (
    client TEXT NOT NULL,
    mapping TEXT NOT NULL,
    key TEXT NOT NULL,
    number INTEGER NOT NULL,
    total INTEGER NOT NULL,
    raw INTEGER NOT NULL REFERENCES raw (id),
    item INTEGER NOT NULL,
    reference TEXT NOT NULL DEFAULT '',
    awaits_head INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (client, mapping, key, number)
) STRICT;
CREATE INDEX IF NOT EXISTS part_raw ON part (raw);

-- Messages that wait for an unknown code, or behind one that does. names: their references and links, each on a line.
-- detail: JSON (node.pipeline.history.waiting_messages).
CREATE TABLE IF NOT EXISTS waiting_message (
    client TEXT NOT NULL,
    source TEXT NOT NULL,
    raw INTEGER NOT NULL REFERENCES raw (id),
    institution TEXT NOT NULL,
    turn INTEGER NOT NULL,
    deadline INTEGER NOT NULL,
    names TEXT NOT NULL,
    detail TEXT NOT NULL,
    PRIMARY KEY (client, source)
) STRICT;
CREATE INDEX IF NOT EXISTS waiting_message_raw ON waiting_message (raw);
CREATE INDEX IF NOT EXISTS waiting_message_names ON waiting_message (institution, turn, names);

-- The messages of this node's own clients, with their processing state. `said` has their contents. source: digest of
-- the raw bytes. echo: JSON, the fields that answers repeat. fate: the state (node.pipeline.history.message_state). reference: the
-- message's own, where this node answered it without the ledger.
CREATE TABLE IF NOT EXISTS submission (
    source TEXT NOT NULL,
    client TEXT NOT NULL,
    mapping TEXT NOT NULL,
    echo TEXT NOT NULL,
    raw INTEGER NOT NULL REFERENCES raw (id),
    fate TEXT NOT NULL DEFAULT '',
    reference TEXT NOT NULL DEFAULT '',
    PRIMARY KEY (source, client)
) STRICT;
CREATE INDEX IF NOT EXISTS submission_raw ON submission (raw);
CREATE INDEX IF NOT EXISTS submission_part ON submission (json_extract(echo, '$."@whole"')) WHERE fate = 'part';
CREATE INDEX IF NOT EXISTS submission_change ON submission (json_extract(echo, '$."@change"')) WHERE fate = 'recorded';
CREATE INDEX IF NOT EXISTS submission_reference ON submission (reference) WHERE reference <> '';

-- What waits for its place in the ledger, in order; it is sealed when its block is made. kind: public and act (body is the
-- entry), submission (sealed with the secret of the day), attestation and standing (sealed with that of key_id),
-- word (sealed as a submission), deed (sealed with a secret of the sender's SPs), dispatch (likewise, in batches, for the day of key_id).
-- sender: the institution that speaks, empty for what the node says.
-- arrivals: of a record for the standby, those that it copies or changes, as a JSON list of client and origin.
CREATE TABLE IF NOT EXISTS outbox (
    id INTEGER PRIMARY KEY,
    kind TEXT NOT NULL,
    body BLOB NOT NULL,
    sender TEXT NOT NULL,
    broker TEXT,
    investor TEXT,
    key_id BLOB,
    arrivals TEXT DEFAULT NULL
) STRICT;
CREATE INDEX IF NOT EXISTS outbox_attestation ON outbox (id) WHERE kind = 'attestation';
CREATE INDEX IF NOT EXISTS outbox_sender ON outbox (sender, kind);

-- This node's blocks that are published and not yet read back from the ledger: at most two, one in each table
-- (node.pipeline.publishing.unconfirmed_blocks). ids: a JSON list of the block's outbox rows.
CREATE TABLE IF NOT EXISTS flight (
    one INTEGER PRIMARY KEY CHECK (one = 1),
    seq INTEGER NOT NULL,
    ids TEXT NOT NULL,
    block BLOB NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS second_flight (
    one INTEGER PRIMARY KEY CHECK (one = 1),
    seq INTEGER NOT NULL,
    ids TEXT NOT NULL,
    block BLOB NOT NULL
) STRICT;

-- Every block of the ledger. digest: SHA-256 of the block. first: the position of its first entry. fault: why it was
-- passed over. state: the digest of all that is public, after it (node.pipeline.replica). time: ledger time, after it
-- (node.consortium.network_state.ledger_time): the one that its entries have. The block is empty where it lies in the file of a sealed day.
CREATE TABLE IF NOT EXISTS archive (
    sequence INTEGER PRIMARY KEY,
    block BLOB NOT NULL,
    digest BLOB NOT NULL,
    sp TEXT,
    seq INTEGER,
    first INTEGER NOT NULL,
    entries INTEGER NOT NULL,
    fault TEXT,
    state BLOB NOT NULL,
    time INTEGER NOT NULL
) STRICT;
CREATE INDEX IF NOT EXISTS archive_position ON archive (first, entries);
CREATE INDEX IF NOT EXISTS archive_fault ON archive (sequence) WHERE fault IS NOT NULL;
CREATE INDEX IF NOT EXISTS archive_author ON archive (sp, seq);

-- The Merkle tree over all entries (node.core.ledger.tree).
CREATE TABLE IF NOT EXISTS tile (
    level INTEGER NOT NULL,
    number INTEGER NOT NULL,
    hashes BLOB NOT NULL,
    PRIMARY KEY (level, number)
) STRICT, WITHOUT ROWID;

-- What the nodes have signed about the ledger's size, and whether this node comes to the same.
CREATE TABLE IF NOT EXISTS checkpoint (
    position INTEGER PRIMARY KEY,
    sp TEXT NOT NULL,
    size INTEGER NOT NULL,
    signed INTEGER NOT NULL,
    agrees INTEGER NOT NULL
) STRICT;
CREATE INDEX IF NOT EXISTS checkpoint_size ON checkpoint (size, sp);
CREATE INDEX IF NOT EXISTS checkpoint_sp ON checkpoint (sp, size);

-- Governance acts, in ledger order: members, delegations, master data, rules. day: of their block. fault: why one does
-- not count.
CREATE TABLE IF NOT EXISTS act (
    position INTEGER PRIMARY KEY,
    sp TEXT NOT NULL,
    day TEXT NOT NULL,
    act TEXT NOT NULL,
    in_effect INTEGER NOT NULL,
    fault TEXT
) STRICT;
-- The public keys that SPs have announced for the coming days of an institution. position: of the ledger entry, unless an
-- earlier release stored the key. Old keys here and in day_key are empty (node.core.store.archived_keys).
CREATE TABLE IF NOT EXISTS announced (
    sp TEXT NOT NULL,
    delegation BLOB NOT NULL,
    day TEXT NOT NULL,
    key BLOB NOT NULL,
    position INTEGER,
    PRIMARY KEY (delegation, day)
) STRICT, WITHOUT ROWID;

-- Day secrets that this node's keys can open, still sealed, and the one in force of each relationship.
CREATE TABLE IF NOT EXISTS day_key (
    key_id BLOB PRIMARY KEY,
    entry BLOB NOT NULL,
    position INTEGER NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS chain (
    broker TEXT NOT NULL,
    investor TEXT NOT NULL,
    last BLOB NOT NULL,
    day TEXT NOT NULL,
    retired INTEGER NOT NULL,
    complete INTEGER NOT NULL,
    granted INTEGER NOT NULL,
    PRIMARY KEY (broker, investor)
) STRICT, WITHOUT ROWID;
-- All key entries of the ledger: a grant counts only for one of them.
CREATE TABLE IF NOT EXISTS known_key (
    key_id BLOB PRIMARY KEY,
    day TEXT NOT NULL DEFAULT ''
) STRICT, WITHOUT ROWID;
-- Key entries of days that were destroyed here before this store was made: they may have been for this node.
CREATE TABLE IF NOT EXISTS destroyed_key (
    key_id BLOB PRIMARY KEY,
    position INTEGER NOT NULL,
    day TEXT NOT NULL DEFAULT ''
) STRICT;

-- The state of the contracts.
CREATE TABLE IF NOT EXISTS state (key TEXT PRIMARY KEY, class TEXT NOT NULL, value TEXT NOT NULL) STRICT;

-- Halves whose id another relationship had first. All tables have them under their qualified id (canonical/trade_ids.py).
CREATE TABLE IF NOT EXISTS shared_id (
    id TEXT NOT NULL,
    broker TEXT NOT NULL,
    investor TEXT NOT NULL,
    PRIMARY KEY (id, broker, investor)
) STRICT, WITHOUT ROWID;

-- The submissions that this node has decrypted from the ledger, from both sides of a trade. sender: the institution.
-- source: digest of the client's message. fault: why it does not count. sp: whose block carried it.
CREATE TABLE IF NOT EXISTS said (
    position INTEGER PRIMARY KEY,
    sender TEXT NOT NULL,
    source TEXT NOT NULL,
    fault TEXT,
    submission ANY NOT NULL,
    sp TEXT NOT NULL,
    key_id BLOB NOT NULL
) STRICT;
CREATE INDEX IF NOT EXISTS said_source ON said (source);
CREATE INDEX IF NOT EXISTS said_key ON said (key_id);

-- The matching's decision on each submission, as a digest, and its finality: open, provisional, final, disputed, or
-- unknown (it depends on a destroyed day). due: this node has yet to attest it. contract: the id of the matching
-- version.
CREATE TABLE IF NOT EXISTS decided (
    position INTEGER PRIMARY KEY,
    key_id BLOB NOT NULL,
    digest TEXT NOT NULL,
    finality TEXT NOT NULL,
    due INTEGER NOT NULL,
    contract TEXT NOT NULL
) STRICT;
CREATE INDEX IF NOT EXISTS decided_due ON decided (position) WHERE due = 1;
CREATE INDEX IF NOT EXISTS decided_open ON decided (position) WHERE finality IN ('open', 'provisional');
CREATE INDEX IF NOT EXISTS decided_disputed ON decided (position) WHERE finality = 'disputed';
-- The digest that each SP has attested for a decision. sides: the institutions that it signed for. at: the position of
-- the attestation.
CREATE TABLE IF NOT EXISTS attested (
    position INTEGER NOT NULL,
    sp TEXT NOT NULL,
    digest TEXT NOT NULL,
    contract TEXT NOT NULL,
    sides TEXT NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (position, sp)
) STRICT, WITHOUT ROWID;

-- What waits until this node has the contract that judges it, or contracts are not stopped any more: submissions,
-- with the secret that opens them, and days that institutions have destroyed.
CREATE TABLE IF NOT EXISTS deferred (
    position INTEGER PRIMARY KEY,
    key_id BLOB,
    late INTEGER NOT NULL,
    institution TEXT,
    day TEXT
) STRICT;

-- The SP through which each institution last submitted, and since which position: its other SPs act as backups.
CREATE TABLE IF NOT EXISTS spoke (institution TEXT PRIMARY KEY, sp TEXT NOT NULL, since INTEGER NOT NULL) STRICT;

-- What a person must look at. key: what it is about, once; cleared: when it was over. text: in English.
-- code, parameters (JSON): of the text in the message catalogue; no code where an earlier release raised it.
CREATE TABLE IF NOT EXISTS alarm (
    key TEXT PRIMARY KEY,
    text TEXT NOT NULL,
    raised INTEGER NOT NULL,
    cleared INTEGER,
    code TEXT,
    parameters TEXT NOT NULL DEFAULT '{}'
) STRICT;

-- An index of `said` by the references in its messages. short: a digest, for formats that shorten long references.
CREATE TABLE IF NOT EXISTS reference (
    reference TEXT NOT NULL,
    position INTEGER NOT NULL,
    sender TEXT NOT NULL,
    kind TEXT NOT NULL,
    counterparty TEXT NOT NULL,
    short TEXT,
    PRIMARY KEY (reference, position, kind)
) STRICT, WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS reference_in_short ON reference (short) WHERE short IS NOT NULL;
-- The matching's output for each submission, as JSON. kind: receipt, rejection or result. Only a result has a trade and
-- a status. agreed: the record of the revision that a result starts (node.core.store.agreed_encoding); empty if it
-- starts none, 'null' if the figures are not available, NULL if a release before 0.5.0 stored the result.
CREATE TABLE IF NOT EXISTS outcome (
    id TEXT PRIMARY KEY,
    position INTEGER NOT NULL,
    kind TEXT NOT NULL,
    trade TEXT,
    status TEXT,
    outcome TEXT NOT NULL,
    agreed ANY DEFAULT NULL
) STRICT;
CREATE INDEX IF NOT EXISTS outcome_position ON outcome (position);
CREATE INDEX IF NOT EXISTS outcome_trade ON outcome (trade, position);

-- Each firm's own lines, and the revisions of agreed trades, by deal. entry: JSON (canonical.journal.entry). The other
-- columns sum up the deal so far: see DealSummary in node.core.store.journal_table.
CREATE TABLE IF NOT EXISTS journal (
    deal TEXT NOT NULL,
    position INTEGER NOT NULL,
    traits INTEGER NOT NULL,
    doubted INTEGER NOT NULL,
    due TEXT NOT NULL,
    watchers TEXT NOT NULL,
    entry TEXT NOT NULL,
    PRIMARY KEY (deal, position)
) STRICT;
CREATE INDEX IF NOT EXISTS journal_position ON journal (position);
CREATE INDEX IF NOT EXISTS journal_watched ON journal (deal, watchers, due, position) WHERE watchers <> '';

-- The durable queue to clients. delivered: NULL while it waits. sealed_key: as in `raw`.
CREATE TABLE IF NOT EXISTS delivery (
    number INTEGER PRIMARY KEY,
    id TEXT NOT NULL UNIQUE,
    client TEXT NOT NULL,
    kind TEXT NOT NULL,
    outcome TEXT NOT NULL,
    status TEXT NOT NULL,
    source TEXT NOT NULL,
    bytes BLOB NOT NULL,
    queued INTEGER NOT NULL,
    delivered INTEGER,
    sealed_key BLOB DEFAULT NULL
) STRICT;
CREATE INDEX IF NOT EXISTS delivery_waiting ON delivery (client, number) WHERE delivered IS NULL;
CREATE INDEX IF NOT EXISTS delivery_source ON delivery (source);
-- Small partial indexes for operators' queries (node.reporting.inspection).
CREATE INDEX IF NOT EXISTS outcome_requested ON outcome (trade) WHERE status = 'CREQ';
CREATE INDEX IF NOT EXISTS outcome_cancelled ON outcome (trade, position) WHERE status IN ('CANC', 'CANA');
CREATE INDEX IF NOT EXISTS delivery_refusal ON delivery (number) WHERE kind = 'refusal';
CREATE INDEX IF NOT EXISTS raw_unordered ON raw (id) WHERE state IN ('answered', 'held');

-- Waiting deliveries that the client may already have (node.core.store.attempt_table). copies: how many may have arrived.
-- cancellation: the reference of the message that must not overtake it.
CREATE TABLE IF NOT EXISTS delivery_attempt (
    id TEXT PRIMARY KEY,
    client TEXT NOT NULL,
    copies INTEGER NOT NULL,
    state TEXT NOT NULL,
    cancellation TEXT NOT NULL
) STRICT;

-- Answers and copies that an earlier release failed to write in a client's format. Such failures now go to `set_aside`.
CREATE TABLE IF NOT EXISTS unwritten (
    id TEXT PRIMARY KEY,
    client TEXT NOT NULL,
    kind TEXT NOT NULL,
    source TEXT NOT NULL,
    reason TEXT NOT NULL,
    noted INTEGER NOT NULL
) STRICT;

-- Rejected client messages. reference: of the message. problems: JSON. text: the reason that the client was sent.
-- codes: JSON, for each problem the code and parameters of its text in the message catalogue, if it has any.
CREATE TABLE IF NOT EXISTS refused (
    id TEXT PRIMARY KEY,
    client TEXT NOT NULL,
    source TEXT NOT NULL,
    reference TEXT NOT NULL,
    problems TEXT NOT NULL,
    text TEXT NOT NULL,
    at INTEGER NOT NULL,
    codes TEXT NOT NULL DEFAULT '[]'
) STRICT;
CREATE INDEX IF NOT EXISTS refused_at ON refused (at);
CREATE INDEX IF NOT EXISTS refused_reference ON refused (reference);

-- Instructions to custodians, one for each fund of an agreed trade and each side. number: from 1, for each fund.
-- position: of the result that it follows from. standing: see canonical/settlement/next_step.py. taken_back: the reference
-- of the message that takes it back, sent or not. latest: the position of the last result by which its custodian was told
-- anything of it. sender, recipients (JSON), dispatched: see DispatchState in node.core.store.instruction_table.
-- price, settlement_date: copies for the indexes; empty if unknown. has_changed: its trade has had a result since that is no
-- agreement, such as a request to cancel.
CREATE TABLE IF NOT EXISTS instruction (
    reference TEXT PRIMARY KEY,
    institution TEXT NOT NULL,
    trade TEXT NOT NULL,
    account TEXT NOT NULL,
    number INTEGER NOT NULL,
    position INTEGER NOT NULL,
    instruction ANY NOT NULL,
    standing TEXT NOT NULL,
    taken_back TEXT NOT NULL,
    latest INTEGER NOT NULL,
    sender TEXT NOT NULL DEFAULT '',
    recipients TEXT NOT NULL DEFAULT '',
    dispatched TEXT NOT NULL DEFAULT '',
    position_key TEXT NOT NULL DEFAULT '',
    exposure TEXT NOT NULL DEFAULT '',
    orders TEXT NOT NULL DEFAULT '',
    price TEXT NOT NULL DEFAULT '',
    settlement_date TEXT NOT NULL DEFAULT '',
    has_changed INTEGER NOT NULL DEFAULT 0
) STRICT;
CREATE INDEX IF NOT EXISTS instruction_position ON instruction (position_key, exposure, orders, trade, account);
CREATE INDEX IF NOT EXISTS instruction_changed ON instruction (institution, exposure, price) WHERE standing <> 'cancelled' AND has_changed + (standing IN ('cancelling', 'kept'));
CREATE INDEX IF NOT EXISTS instruction_due ON instruction (institution, recipients, settlement_date) WHERE standing = 'instructed' AND recipients <> '';
CREATE INDEX IF NOT EXISTS instruction_trade ON instruction (institution, trade, account, number);
CREATE INDEX IF NOT EXISTS instruction_taken_back ON instruction (taken_back);
CREATE INDEX IF NOT EXISTS instruction_cancelling ON instruction (institution) WHERE standing = 'cancelling';
CREATE INDEX IF NOT EXISTS instruction_uncancelled ON instruction (institution, trade) WHERE standing IN ('cancelling', 'kept');
CREATE INDEX IF NOT EXISTS instruction_incomplete ON instruction (institution, trade) WHERE standing = 'incomplete';
-- Agreed funds that a firm instructs by other means (node.pipeline.settlement.records.manual_funds). position: of the result.
CREATE TABLE IF NOT EXISTS manual_fund (
    position_key TEXT NOT NULL,
    trade TEXT NOT NULL,
    account TEXT NOT NULL,
    position INTEGER NOT NULL,
    PRIMARY KEY (position_key, account, trade)
) STRICT;
-- Messages to custodians that are held back (node.pipeline.settlement.records.holds). awaits_release: by this node, whose
-- firm is `institution`; otherwise the hold is final, or another provider's. basis: the facts that it was decided on.
CREATE TABLE IF NOT EXISTS hold (
    reference TEXT PRIMARY KEY,
    institution TEXT NOT NULL,
    hold TEXT NOT NULL,
    awaits_release INTEGER NOT NULL,
    basis TEXT DEFAULT NULL
) STRICT;
-- Messages to custodians that await their dispatch record (node.pipeline.settlement.records.due_messages).
CREATE TABLE IF NOT EXISTS due_message (
    reference TEXT PRIMARY KEY,
    instruction TEXT NOT NULL,
    institution TEXT NOT NULL,
    sp TEXT NOT NULL,
    may_be_known INTEGER NOT NULL
) STRICT;
-- Each fund's last instruction from a release before 0.5.0 (node.pipeline.settlement.checks.inherited_instructions). upto: the position of the last
-- result on which that release acted. changes: the fields that differ from the agreed record. kept: by a person's decision.
CREATE TABLE IF NOT EXISTS inherited_instruction (
    reference TEXT PRIMARY KEY,
    upto INTEGER NOT NULL,
    reviewed INTEGER NOT NULL DEFAULT 0,
    changes TEXT NOT NULL DEFAULT '',
    kept INTEGER NOT NULL DEFAULT 0
) STRICT;
CREATE INDEX IF NOT EXISTS inherited_unreviewed ON inherited_instruction (upto) WHERE NOT reviewed;
CREATE INDEX IF NOT EXISTS inherited_differing ON inherited_instruction (reference) WHERE changes <> '';
-- The institutions that instruct custodians. since: the position from which on trades must be agreed for that.
CREATE TABLE IF NOT EXISTS instructing (
    institution TEXT PRIMARY KEY,
    since INTEGER NOT NULL
) STRICT;
-- What custodians have answered. about: the reference of the instruction, or of the message that takes it back.
-- is_manual: see StoredResponse in node.pipeline.settlement.records.records; NULL in rows of releases up to 0.6.0.
-- part: the answer's place in a pack (node.pipeline.publishing.answer_pack); 0 also if it has its own entry.
CREATE TABLE IF NOT EXISTS custodian_answer (
    position INTEGER NOT NULL,
    institution TEXT NOT NULL,
    day TEXT NOT NULL,
    about TEXT NOT NULL,
    reference TEXT NOT NULL,
    answer TEXT NOT NULL,
    is_manual INTEGER DEFAULT NULL,
    part INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (position, part),
    UNIQUE (institution, about, reference)
) STRICT;

-- What institutions have written into their books of standing details (node.pipeline.ssis.ssi), by the id of its
-- document; and what holds by that. account: empty where a detail is for all.
CREATE TABLE IF NOT EXISTS standing_change (
    id BLOB PRIMARY KEY,
    institution TEXT NOT NULL,
    position INTEGER NOT NULL,
    content TEXT NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS standing_detail (
    institution TEXT NOT NULL,
    account TEXT NOT NULL,
    detail TEXT NOT NULL,
    PRIMARY KEY (institution, account, detail)
) STRICT;

-- The rows of standing_change by the proposal that they are about, in hex; empty for rows of other kinds.
-- number: of a decision, else 0. is_pending: a proposal without a decision.
CREATE TABLE IF NOT EXISTS standing_index (
    id BLOB PRIMARY KEY,
    institution TEXT NOT NULL,
    proposal TEXT NOT NULL,
    number INTEGER NOT NULL,
    is_pending INTEGER NOT NULL
) STRICT;
CREATE INDEX IF NOT EXISTS standing_by_proposal ON standing_index (institution, proposal);
CREATE INDEX IF NOT EXISTS standing_by_number ON standing_index (institution, number);
CREATE INDEX IF NOT EXISTS standing_pending ON standing_index (institution, is_pending);

-- Private fund records (node.pipeline.funds.table). owner: the investor, or a broker with aliases of its own.
-- keys: the lookup keys of its codes and name, on separate lines. number: of its approval.
CREATE TABLE IF NOT EXISTS fund (
    id INTEGER PRIMARY KEY,
    owner TEXT NOT NULL,
    investor TEXT NOT NULL,
    code TEXT NOT NULL,
    scheme TEXT NOT NULL,
    keys TEXT NOT NULL,
    record TEXT NOT NULL,
    position INTEGER NOT NULL,
    number INTEGER NOT NULL,
    UNIQUE (owner, investor, code, scheme)
) STRICT;
CREATE INDEX IF NOT EXISTS fund_by_position ON fund (position);
CREATE INDEX IF NOT EXISTS fund_by_number ON fund (owner, number);
CREATE TABLE IF NOT EXISTS fund_key (
    key TEXT NOT NULL,
    fund INTEGER NOT NULL,
    PRIMARY KEY (key, fund)
) STRICT;

-- Documents of relationships that this node's keys can open, still sealed (node.consortium.encryption.document_store).
CREATE TABLE IF NOT EXISTS document (
    id BLOB PRIMARY KEY,
    entry BLOB NOT NULL,
    position INTEGER NOT NULL
) STRICT;

-- Old days whose messages and ledger blocks lie in files (node.core.store.archived_days). digest: SHA-256 of the file, of so many
-- bytes. key: of its blocks. messages_key: gives the keys of its messages until each has its own. raws, deliveries, blocks:
-- the last number of each that belongs to the day. entries, root: the ledger's checkpoint after the day.
CREATE TABLE IF NOT EXISTS sealed_day (
    day TEXT PRIMARY KEY,
    file TEXT NOT NULL,
    digest BLOB NOT NULL,
    size INTEGER NOT NULL,
    key BLOB NOT NULL,
    messages_key BLOB,
    raws INTEGER NOT NULL,
    deliveries INTEGER NOT NULL,
    blocks INTEGER NOT NULL,
    entries INTEGER NOT NULL,
    root TEXT NOT NULL
) STRICT;

-- Closed trades in those files (node.core.store.bundle_files): the range of bundles in each file, of which those up to
-- `moved` have left this store; the keys of their groups; the bundles that have returned; totals of what has left.
CREATE TABLE IF NOT EXISTS bundle_file (
    first INTEGER PRIMARY KEY,
    last INTEGER NOT NULL,
    moved INTEGER NOT NULL,
    day TEXT NOT NULL UNIQUE
) STRICT;
CREATE TABLE IF NOT EXISTS bundle_group (
    first INTEGER PRIMARY KEY,
    last INTEGER NOT NULL,
    parties TEXT NOT NULL,
    secrets TEXT NOT NULL,
    key BLOB NOT NULL,
    day TEXT NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS recalled_bundle (number INTEGER PRIMARY KEY) STRICT;
CREATE TABLE IF NOT EXISTS archived_count (
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    total INTEGER NOT NULL,
    PRIMARY KEY (kind, name)
) STRICT;

-- Notes, assignments and reminders that users write on a trade, which both sides read (node.pipeline.trade_notes). saying: which of
-- these it is. word: JSON. key_id: of the day secret that seals it.
CREATE TABLE IF NOT EXISTS word (
    position INTEGER PRIMARY KEY,
    institution TEXT NOT NULL,
    id TEXT NOT NULL,
    broker TEXT NOT NULL,
    investor TEXT NOT NULL,
    key_id BLOB NOT NULL,
    trade TEXT NOT NULL,
    saying TEXT NOT NULL,
    sp TEXT NOT NULL,
    word TEXT NOT NULL,
    UNIQUE (institution, id)
) STRICT;
CREATE INDEX IF NOT EXISTS word_trade ON word (trade);
CREATE INDEX IF NOT EXISTS word_key ON word (key_id);
CREATE INDEX IF NOT EXISTS word_hand ON word (trade, position) WHERE saying IN ('taken', 'reminder');

-- Questions that hold a trade's instructions, and their answers (node.pipeline.trade_notes.clearance). note: JSON.
CREATE TABLE IF NOT EXISTS clearance (
    position INTEGER PRIMARY KEY,
    key_id BLOB NOT NULL,
    topic TEXT NOT NULL,
    name TEXT NOT NULL,
    is_answer INTEGER NOT NULL,
    upto INTEGER NOT NULL,
    trade TEXT NOT NULL,
    addressee TEXT NOT NULL,
    due TEXT NOT NULL,
    note TEXT NOT NULL,
    UNIQUE (topic, name, is_answer)
) STRICT;
CREATE INDEX IF NOT EXISTS clearance_trade ON clearance (trade);
CREATE INDEX IF NOT EXISTS clearance_due ON clearance (due);

-- The audit trail of user actions, such as proposals and approvals, which only the institution's own SPs can read
-- (node.pipeline.trade_notes). deed: JSON. day: of the secret that seals it.
CREATE TABLE IF NOT EXISTS deed (
    position INTEGER PRIMARY KEY,
    institution TEXT NOT NULL,
    id TEXT NOT NULL,
    day TEXT NOT NULL,
    trade TEXT NOT NULL,
    sp TEXT NOT NULL,
    deed TEXT NOT NULL,
    UNIQUE (institution, id)
) STRICT;
CREATE INDEX IF NOT EXISTS deed_trade ON deed (trade);
CREATE INDEX IF NOT EXISTS deed_day ON deed (institution, day);
-- The secrets that seal an institution's user actions, still sealed.
CREATE TABLE IF NOT EXISTS own_key (
    key_id BLOB PRIMARY KEY,
    entry BLOB NOT NULL,
    position INTEGER NOT NULL,
    institution TEXT NOT NULL,
    day TEXT NOT NULL
) STRICT;

-- Work that an exception has set aside (node.core.store.set_aside). state: waiting, queued (a message that is read again),
-- dismissed.
CREATE TABLE IF NOT EXISTS set_aside (
    id TEXT PRIMARY KEY,
    kind TEXT NOT NULL,
    key TEXT NOT NULL,
    subject TEXT NOT NULL,
    institution TEXT NOT NULL,
    trade TEXT NOT NULL,
    client TEXT NOT NULL,
    source TEXT NOT NULL,
    position INTEGER,
    detail TEXT NOT NULL,
    error TEXT NOT NULL,
    reason TEXT NOT NULL,
    noted INTEGER NOT NULL,
    state TEXT NOT NULL
) STRICT;

-- Approvals that this node took and did not carry out, because the trade had changed (node.workflow.action_handlers.lapses).
CREATE TABLE IF NOT EXISTS lapsed_approval (
    institution TEXT NOT NULL,
    proposal TEXT NOT NULL,
    UNIQUE (institution, proposal)
) STRICT;

-- Messages handed to SWIFT, and its reports about them (node.core.store.swift_table). source: as in delivery, or the digest
-- of the report if only that names the message. network_reference: SWIFT's own name for it.
CREATE TABLE IF NOT EXISTS swift_message (
    client TEXT NOT NULL,
    reference TEXT NOT NULL,
    source TEXT NOT NULL,
    changed INTEGER NOT NULL,
    identifier TEXT NOT NULL DEFAULT '',
    attempts INTEGER NOT NULL DEFAULT 0,
    status TEXT NOT NULL DEFAULT '',
    code TEXT NOT NULL DEFAULT '',
    network_reference TEXT NOT NULL DEFAULT '',
    input_reference TEXT NOT NULL DEFAULT '',
    UNIQUE (client, reference)
) STRICT;
CREATE INDEX IF NOT EXISTS swift_message_fault ON swift_message (changed) WHERE status NOT IN ('', 'acknowledged', 'delivered');
CREATE INDEX IF NOT EXISTS swift_message_unreported ON swift_message (client, changed) WHERE status = '';
CREATE INDEX IF NOT EXISTS swift_message_input ON swift_message (input_reference) WHERE input_reference <> '';
CREATE INDEX IF NOT EXISTS swift_message_network ON swift_message (network_reference) WHERE network_reference <> '';
