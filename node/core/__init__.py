"""Building blocks: ledger formats, keys, the store and rules documents.

Each part imports only the parts above it.

base     logging, tasks, private files and exit codes; knows nothing of trades or ledgers
ledger   the byte formats of entries, blocks and checkpoints, and the Merkle tree
keys     private keys and identities, and the protection of their files
store    the node's SQLite file: schema, migrations and the writer thread
rules    the matching rules that a broker and an asset manager agree on
"""
