"""The work queue on the page. node.reporting.breaks.queue builds its items.

Modules:
    queue_table                        its tabs, filters and rows; start here
    queue_columns, requested_changes   the columns Yours, Theirs and Difference
    affirm_view                        the table of trades to affirm
    bulk_view, item_actions_view       act on, dismiss or assign many items
"""
