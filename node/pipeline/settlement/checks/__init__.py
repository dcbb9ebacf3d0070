"""The checks that can hold an instruction.

The list:
    checks, facts                    the one list of checks, and the facts that it needs; start here
    trade_side                       the facts that all funds of one side share

Proof of the trade:
    release_gate, party_check        the parties' own messages must prove figures, parties and conditions
    conflicts                        a firm's own message contradicts the trade
    inherited_instructions           an instruction from before 0.5.0 is unlike the agreed record

Instructing twice:
    position_check, rebookings,      the position rule, and the instructions that a trade may rebook or may
    contested_trades, order_budget   double
    advance_answers                  "is this a further trade?", as answered with the affirmation
    late_releases                    the firm may have instructed by hand

Details and dates:
    missing_details, profile_needs   the details that a trade lacks; the depository needs one
    outdated_details                 either firm's SSI has changed since its message
    closed_days                      the market is closed
"""
