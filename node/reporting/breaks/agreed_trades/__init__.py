"""What is wrong with an agreed trade, mostly with its settlement.

Modules:
    trade_settlement                 a trade's settlement state
    settlement_exceptions            what is wrong with an instruction, and who acts
    settlement_fails, fail_texts     trades that would fail, and the reason in words
    ssi_holds, unproven_trades       holds for SSIs; trades that fail the release check
    uninstructed_money               money without an instruction
    unknown_answers                  custodians' answers about no known instruction
    allegement_funds                 the funds that fit a custodian's allegement
    recalculations, due_revisions    what corrected rules or calendars ask of a trade
"""
