"""Match workers: processes that match ledger entries, each for a share of the broker-investor pairs.

recording_connection   a connection that sees its own writes and records them for the store's writer
batch                  the messages between writer and worker: entries out, rows back
match_worker           one worker: decrypts, validates, matches and writes answers, as the writer would
pool                   the pool: routes each relationship to its worker and merges the rows

The writer stores all workers' rows in ledger order, in the transaction that archives the block. If a batch
holds anything unusual, the writer applies the whole batch itself.

Workers are processes that write nothing, because Python runs one thread at a time, and SQLite one writer. A
relationship's trades depend on one another, so even the busiest has only one worker. Governance acts and day
secrets concern all, and are left to the writer.

A batch runs step by step, so that each step's code fits the processor's caches. That saves a worker a quarter
of its time, and the reading process a seventh.
"""
