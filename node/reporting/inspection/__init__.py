"""Read-only queries on a node's store, for its status and its trades. The node may be running.

store_reader           a read-only snapshot of the store
status                 `yakujo status`, with members (and their clocks) and heartbeat (the process)
replicas               the ledger's replica count, by this node's files
released_state         a trade's block and funds according to its released results
trades, trade_trace    `yakujo trade list` and `yakujo trade history`; see also typed_names
confirmations          the confirmations of an agreed trade, for the page and guests' receipts
securities             `yakujo data securities`
key_list               `yakujo keys list`
"""
