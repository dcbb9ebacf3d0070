"""The route of a message: from a client to the ledger, through matching, and back.

Each part imports only the parts above it.

history         looks up earlier messages and their state
publishing      turns the outbox into ledger blocks and publishes them
trade_notes     notes, assignments and user actions on trades, as ledger entries
funds           funds that firms manage themselves: private records, lookup and sharing
terms           resolves, completes and checks the terms of a mapped trade
executions      the book of execution reports: which order and day each one is about
writers         completes and checks instructions, answers and copies
tables          reads tables of trades in a firm's own layout
clients         a client's settings, mappings and rights; parses its messages
ssis            keeps firms' standing settlement instructions (SSIs)
outbound        writes, queues, delivers and resends answers and copies
settlement      instructs custodians, and tracks their answers
statements      turns the new lines of custodians' statements into answers
guests          counterparties that have not joined: private records and automatic admission
inbound         receives, validates and completes messages, then submits or rejects them
contracts       runs the matching versions, attests their results and releases them
match_workers   runs the matching in worker processes, each for a share of the relationships
replica         checks, archives and applies each ledger block to the store
trade_view      reads the matching's storage records for reports, API and page
preview         runs this route without a ledger and rolls it back, to show what an action would do
"""
