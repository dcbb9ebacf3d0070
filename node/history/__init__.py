"""What clients and institutions have said, and what became of it.

fate            who has sent a message; whether it is under way, on the ledger, or answered by the node
after_restore   what clients hear of the past while a restored node reads it anew
by_reference    what an institution has said already, under a reference
on_its_way      what waits for its place on the ledger, by the names in it
sides           how trades stand, one side at a time
trade_results   a trade's results, and which of them states how it stands
aliases         short names for long references
parts           which messages speak of a part of a trade
said_elsewhere  which earlier message speaks of a fund already
"""
