"""How a node is and how a trade went: read from the node's store, beside the running node.

view                   the store, opened for questions
status                 `yakujo status`, with members (and their clocks) and heartbeat (the process)
trade_summary          the one reader of trades, for commands, API, page and index; with half_outline
released               a trade's block and funds, as its released results tell them
trades, trade_trace    `yakujo trades` and `yakujo trace`
key_view               `yakujo keys list`
"""
