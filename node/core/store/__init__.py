"""The node's store: one SQLite file that holds all of its data.

Opening and writing:
    store                                   the writer: one thread, one transaction per batch of jobs
    file, connections, reader_pool, errors  opening and closing the file; no other code may open it
    write_lock                              the lock that lets one process write at a time
    sqlite_version                          the oldest SQLite that runs the queries
    migrations                              upgrade an earlier store to the tables of schema.sql
    position_migration, answer_migration    those of instructions, and of custodians' answers
    reversal                                undoes the migrations since the previous release
    lifetimes                               what each table and setting survives, and who writes it

The writes and queries of each table, in the order of a message:
    raw_table, part_table                   clients' bytes; parts that wait for the rest of their message
    outbox_table                            entries that wait for the ledger; `publishing.outbox` writes them
    archive_table, decrypted_table          the ledger's blocks; the decrypted submissions
    outcome_table, decided_table            the matching's outcomes, and how final they are
    reference_uses                          each use of a reference that recurs
    shared_ids                              sides that are stored under a qualified id
    journal_table, journal_rows             the journal of each deal
    instruction_table                       settlement instructions
    delivery_table, attempt_table           the queue to clients, and the deliveries that they may already
                                            have
    swift_table, rejected_deliveries        SWIFT's reports, and clients' rejects

Stored forms and shared queries:
    agreed_encoding, position_key           the stored form of an agreed trade, and the key of a position
    compression, compression_dictionary     the codec of the large columns
    trade_query                             which trades a store has, for all lists and counts
    position_reader, unsettled_reader       the instructions of a position; those that are due
    slice_counts                            the counts of `yakujo status`, kept up to date in slices
    replicated_rows                         copies of the rows that a standby cannot make from the ledger
    moved_rows                              the same for a firm that moves to another node

Archived days:
    archived_days                           archived days in separate files, read as part of the store
    archived_keys                           old day secrets and announced keys, read from those files
    history                                 closed trades in those files, used as if still in the store
    statements                              how a statement declares the archived tables and keys that it uses
    bundles, bundle_files, bundle_counts    a closed trade's rows, their files and their totals
    locator, bundle_names, bundle_finder    the index that finds bundles, its keys, and the search
    awaited_days                            work that waits for an archived day's file
    day_rotation                            chooses the days for each night's checks

Faults:
    seal, integrity                         integrity checks after a clean shutdown and after a crash
    sqlite_log, sqlite_pages, sqlite_rows   reading a possibly damaged file without SQLite
    destroyed_rows                          which rows were destroyed on purpose rather than lost
    due_marks, job_times                    work that awaits its turn; the writer's longest job
    internal_errors, set_aside              alarms for bugs; failed work that waits for a retry
    alarms, disk_space                      alarms for operators; handling of a full disk

This question has one mechanism. Extend it, and add no second one.

Does a table or setting of the store survive a replay, a takeover or archiving?
    `lifetimes` declares it, with its one writer.
"""
