"""The screen of one trade.

What it shows:
    trade_view, trade_timeline, notes_view    the screen, its history and notes; start here
    fund_pairs, stated_parts, fund_figures,   pair, compare and show both sides' figures for each fund
    fund_table
    confirmations_view, confirmation_layout   trade confirmations

What a user does:
    actions_view, correct_view                the action buttons, and the form for a correction
    change_tables, draft_tables,              what an action or both firms' drafts change, and whether that
    amendment_warnings                        would settle
    approvals_view, proposals_view            proposals to approve; a user's own, and how each has ended
"""
