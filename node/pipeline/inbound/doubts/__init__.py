"""Doubts: a message that is not applied holds whatever it may mean.

keeper            raises a doubt, applies it to the firm's later messages, and ends it; start here
unapplied_trades  what can be read of a message that is rejected, waits or is set aside
partial_messages  incomplete sets, and files that are rejected as a whole
citations         the messages that it cites
scope             the messages that it may mean, if it cites none
rejections        the rejection of a message that may mean several trades

The record (node.pipeline.trade_notes.doubt_records) is for the firm's own providers. Each trade in its scope
gets an objection (node.pipeline.trade_notes.objections), which holds it at both firms, and names only a
message that the counterparty has already.
"""
