"""Each firm's own messages about a deal, and the rule that no agreed trade may contradict them.

A deal is all business of two firms in one security on one trade date. The matching compares only the messages
that it has paired, and lets an affirmation prevail. The journal has every message, paired or not.

    entry           what the journal keeps of a ledger entry
    stances         what a message says about an earlier one, even if it is rejected
    acceptance      whether an affirmation is a decision, as its sender's node has marked it
    deal            the replay of a deal's entries: the lines in force, and the trades' revisions
    assignment      which lines belong to which trade
    conflicts       the rule
    consents        its part about affirmed amendments and rebookings
    raises          its part about affirmed quantities above the firm's own
    withdrawals     its part about affirmed funds that the firm had cancelled or dropped
    reports         its part about execution reports
    working_orders  its part about the totals of orders that have no report yet
    objections      its part about negative responses, and rejected corrections and cancellations
    rebookings      the rebookings that a manager's earlier allocation stands for
    differences     the figure to show for a conflict
    citations       whether the message that a new one cites is still live

This question has one mechanism. Extend it, and add no second one.

Does a firm's own message contradict an agreed trade?
    One pure rule (`conflicts`) over the deal's journal (node.core.store.journal_table). The hold
    (node.pipeline.settlement.checks.conflicts), the answers (node.pipeline.contracts.conflict_answers) and
    Today (node.reporting.breaks.queue.conflict_items) read it. A message that is not applied reaches the
    journal as stances against what it may mean (node.pipeline.inbound.doubts).
"""
