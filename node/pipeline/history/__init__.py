"""Queries on earlier messages and their results.

A message and its state:
    message_state           each client message's sender and state: pending, on the ledger, or answered
                            locally
    received_messages,      recognise a resend by its fingerprint, also after its day was destroyed
    destroyed_messages
    waiting_messages        messages that wait for an unknown code
    trade_outline           the readable values of a message, by which its trade is recognised
    same_trade              whether a later message states the trade of a rejected or waiting one
    pending_submissions     submissions that wait in the outbox, by reference or link
    earlier_responses       a firm's earlier responses to a message, through any provider

References:
    dated_names             the name on the ledger of a reference that recurs
    references              resolves such a name to the state and the successor of its message
    by_reference, versions  a firm's earlier submissions by reference; the versions of one trade
    own_references          a party's own reference for a trade
    short_references        resolves short aliases of long references
    withdrawal_copies       the references of the cancellations with which copies of replacements begin
    held_copies             the records of which copies a client holds
    generated_references    the references of confirmations that a node writes for a trust bank

Trades:
    sides                   the matching state of each side of a trade
    partial_messages        messages that cover only some funds of a trade
    earlier_fund_messages   earlier messages that already cover a fund
    trade_results           a trade's results, and the one that gives its current state
    agreed_trades, drafts   the agreed records, and the firms' pending changes to them
    trade_names             the reference by which a text cites an agreed trade
    cancelled_trades        a cancelled trade's last statements

After a restore:
    catch_ups               the relationships whose past the node is still matching
    after_restore           which deliveries a restored node repeats
    client_starts           the ledger position at which each client was added
    generations             UTIs and instruction references after the ledger was rebuilt

Each of these questions has one mechanism. Extend it, and add no second one.

What has become of the message with a name?
    `references` says so, and the table in node.pipeline.inbound.decisions says what follows.
Is a response without a reference a resend?
    node.pipeline.inbound.steps.resent_responses compares it with the `earlier_responses`.
Has a rejected or waiting trade been sent again?
    `same_trade` compares its outline (`trade_outline`) with a later message.
    node.reporting.breaks.rejections.resubmissions ends one queue item for each resend, and
    node.pipeline.inbound.unknown_codes.restatements keeps a new code from booking both.
"""
