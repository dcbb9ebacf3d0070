"""The record of what both sides of a trade agreed (`record`), and how it is built (`builder`).

This question has one mechanism. Extend it, and add no second one.

What was agreed?
    One `record`, stored with the result. Instructions, trust banks, page and API read only that.
"""
