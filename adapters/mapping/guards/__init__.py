"""Reject a message in which something would be lost or misread.

Modules:
    field_readers, rule_coverage          find the fields that the rules read
    material_fields, descriptive_fields   decide whether a standard's unread field may pass
    unread_content, cancel_signals        an unread cancellation, record or fund in a client's own layout
    unread_values                         an unread term, amount or status in such a layout
    contradictions                        two values where only one can count
"""
