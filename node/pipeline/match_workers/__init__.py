"""Match workers: processes that match ledger entries, each for a share of the broker-investor pairs.

recording_connection   a connection that sees its own writes and records them for the store's writer
batch                  the messages between writer and worker: entries out, rows back
match_worker           one worker: decrypts, validates, matches and writes answers, as the writer would
pool                   the pool: routes each relationship to its worker and merges the rows

The writer stores all workers' rows in ledger order, in the transaction that archives the block. If a batch
holds anything unusual, the writer applies the whole batch itself.
"""
