"""The reader of trade tables in a firm's own layout, for uploads on the page and for clients' links.

adapters.formats.delimited.table finds the header and the rows, and sheets joins several. layout and proposals
settle the meaning of each column, units its unit, and questions records what a person has confirmed. rows
reads the cells; drafts, rates and charges build the messages; totals checks sums. reader joins these steps.

What rows do to earlier trades is decided in verdicts, on the terms of a link's contract. For whole trades,
identity joins the versions in one file, and earlier_trades compares the last with sent_trades. For rows with
keys, row_keys groups them, row_history compares each with sent_blocks, and block_rows rebuilds the block.
Both ask outdated_versions whether a row is an old one.
"""
