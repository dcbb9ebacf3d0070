"""Actions that a user can take on a trade, built as the messages that a client would send.

Finding the actions:
    party_state                       a trade as one party sees it
    offers, available_actions         the possible actions, and those that a user may take now; start here
    bulk                              one action for many trades

Building their messages:
    restatement, corrections          the counterparty's figures, or a user's edits
    tariff_correction, recalculation  the signed tariff's amounts, for an open or an agreed trade
    amendments, reinstruction         other figures or the present SSIs, for an agreed trade
    cancellations, replaced_funds     cancel or reject a trade, or withdraw some of its funds
    pairing                           a correction that pairs a trade with its likely partner
    decisions                         end the wait of instructions, without a message

Reviewing an action:
    preview                           the figures that it changes
    amounts, rule_breaches            figures that do not add up, or that break the agreed rules

The two-person rule:
    effect, withdrawals               the kinds of action that messages amount to, and their amount
    approval                          decides whether that needs a second user
"""
