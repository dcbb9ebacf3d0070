"""The node's store: one SQLite file that holds all of its data.

store                                   the writer: one thread, one transaction per batch of jobs
file, connections, reader_pool, errors  opening and closing the file; no other code may open it
schema.sql, migrations                   the tables, and upgrades from earlier releases
lifetimes                               what each table and setting survives, and who writes it
*_table                                  the writes and queries of one table or a few
agreed_encoding, journal_rows           the stored form of agreed trades, and of the journal of each deal
compression, compression_dictionary     the codec of the large columns
replicated_rows                         copies of the rows that a standby cannot make from the ledger
write_lock                              the lock that lets one process write at a time
archived_days                           archived days in separate files, read as part of the store
archived_keys                           old day secrets and announced keys, read from those files
history                                 closed trades in those files, used as if still in the store
statements                              how a statement declares the archived tables and keys that it uses
bundles, bundle_*, locator              their rows, files, totals and keys, and the index that finds them
trade_query                             which trades a store has, for all lists and counts
slice_counts                            the counts of `yakujo status`, kept up to date in slices
destroyed_rows                          which rows were destroyed on purpose rather than lost
seal, integrity                         integrity checks after a clean shutdown and after a crash
sqlite_log, sqlite_pages, sqlite_rows   reading a possibly damaged file without SQLite
internal_errors, set_aside              alarms for bugs; failed work that waits for a retry
awaited_days                            work that waits for an archived day's file
alarms, disk_space                      alarms for operators; handling of a full disk
"""
