"""Queries on earlier messages and their results.

message_state               each client message's sender and state: pending, on the ledger, or answered
                            locally
references                  resolves a reference to the state and the successor of its message
trade_outline               the readable values of a message, by which its trade is recognised
same_trade                  whether a later message states the trade of a rejected or waiting one
after_restore               which deliveries a restored node repeats
index_by_reference          an institution's earlier submissions, by reference
pending_submissions         submissions that wait in the outbox, by reference or link
sides                       the matching state of each side of a trade
trade_results               a trade's results, and the one that gives its current state
cancelled_trades            a cancelled trade's last statements
delayed_corrections         corrections that an unknown code has delayed, until they are decided
generations                 UTIs and instruction references after the ledger was rebuilt
short_references            resolves short aliases of long references
withdrawal_copies           the references of the cancellations with which copies of replacements begin
partial_messages            messages that cover only some funds of a trade
find_earlier_fund_message   earlier messages that already cover a fund
"""
