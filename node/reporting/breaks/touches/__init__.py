"""Touches, the steps that needed a person, and their cures.

Modules:
    touches                            lists a firm's touches; start here
    message_touches, trade_touches,    find them in messages, results, instructions and open settlement
    settlement_touches, open_touches   items
    cures, cure_advice                 the cure of each cause, and the advice that applies
    rule_offers                        the rule changes that would end a cause
"""
