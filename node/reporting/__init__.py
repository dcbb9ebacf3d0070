"""Read-only views of the store: audit, status, trade search, breaks and statistics.

Each part imports only the parts above it.

audit         replays the archive and compares the result with the store
inspection    the status of a node, and the trace of a trade
trade_index   an index of trades in its own file, for lists, searches and cash totals
breaks        open trades: the cause of each break, and who must act
books         the comparison of a firm's blotters with its trades
stats         confirmation statistics
"""
