"""A firm's rejected messages, from the rejection until it is resolved.

Modules:
    rejections                         those that belong to an open trade
    unresolved_rejections              tracks each until it is resent, cancelled or dismissed; start here
    resubmissions, rejected_changes,   resolve one by a resend, an accepted change, or an answer on the page
    continued_rejections
    answered_objections                those for which a conflict stands
    earlier_rejections                 outlines those that have no stored outline
    problem_texts, japanese_problems   word a rejected message's problems
"""
