"""Why a trade is open, and who must act.

One trade:
    open_trade_reader                   reads the facts about open trades
    reasons                             classifies why a trade is open; start here
    corrections, duplicates,            corrections sent as new trades, duplicates, and funds that a side
    rejected_funds                      has rejected
    overruled_trades                    messages that stay open after their firm has confirmed other figures
    mismatch_cause, net_remainder,      a mismatch's cause, what it leaves unexplained, and departures from
    signed_tariff                       the tariff
    rounding                            whether a break is only rounding, and the tolerance that ends it
    counterparty_timing, backlog,       waits for the counterparty, for unread messages, and after an
    delays                              internal error

Breaks and their words:
    causes, break_groups                group open trades into breaks
    break_texts                         says why they are open, and what to do
    correction_terms, correction_rows   a correction in the firm's own words and file format
"""
