"""What the rows of a table do to the trades that the firm has sent before.

For both kinds of table:
    verdicts                           the decision table; start here
    row_versions, fill_marks           order changes by a version column; tell a resend from a further fill
    trade_figures, outdated_versions   the figures to compare, and whether a row is an old one

Whole trades:
    identity                           joins the versions of each trade in a file
    earlier_trades, sent_trades        compare the last with what was sent

Rows with keys:
    keyed_rows                         carries them to the step that has the store
    row_history, sent_blocks,          compare each row with what was sent, and rebuild its block
    block_rows
"""
