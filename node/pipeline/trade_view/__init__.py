"""The trade view: the only way in which `reporting` and `web` read the matching's storage records.

trade_summary   `read_trade` returns a TradeView: summary and sides; with half_outline and own_terms
trade_ids       the trade that a side or a message belongs to
listing         the trades of a range of positions, or among some halves
store_snapshot  which trades have changed since a reader last looked; with outcome_batch
sides           each side's messages and responses, and the pending change, for actions
statements      each side's figures as a reader may see them
stated_funds    the funds' net amounts of many sides at once, for cash and search
shares          how far the sides' funds cover the block
pairing         why a side is unpaired: near matches, corrections and duplicates
waiting_corrections  the unknown codes that delay a trade's corrections
dry_run         runs the matching on the state, and stores nothing

This question has one mechanism. Extend it, and add no second one.

What is a trade's state?
    `trade_summary` reads it. node.reporting.breaks.outcome adds its verdict, and which instructions are live.
"""
