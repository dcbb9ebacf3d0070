"""Queries on earlier messages and their results.

fate              each client message's sender and state: pending, on the ledger, or answered locally
after_restore     which deliveries a restored node repeats
by_reference      an institution's earlier submissions, by reference
on_its_way        submissions that wait in the outbox, by reference or link
sides             the matching state of each side of a trade
trade_results     a trade's results, and the one that gives its current state
short_references  resolves short aliases of long references
parts             messages that cover only some funds of a trade
said_elsewhere    earlier messages that already cover a fund
"""
