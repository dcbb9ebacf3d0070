"""Trade notes and user actions: ledger entries that take no part in matching.

trade_note    notes, assignments and reminders, which both parties to a trade read
user_action   actions of an institution's users, which only its own providers can read
endings       how a proposal of any kind has ended, by whom and why
case          a trade's assignee and open reminder, derived from its notes
objections    a firm's objection in a rejected message, for the journal
doubt_records the messages that are not applied, which only their firm's providers can read
earlier_holds turns an earlier release's holds for waiting corrections into doubts
recorder      stores all kinds from the ledger
"""
