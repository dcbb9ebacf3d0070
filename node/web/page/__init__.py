"""The web page for users, served by its own process beside the node.

Each `*_view` module is one screen. templates/ has the HTML, words/ the text in each language, and static/ the
styles and script.

In the order of a request:
    child, server                                 the node's supervisor of the process, and the process
    site, views                                   build the routes from the declared views
    access, sign_in_view, guest_routes            guard every route; sign users in; limit guests
    desk_routes                                   copy the routes for each firm of a desk user
    form_replies                                  act once on a double click; keep a result for Back
    multipart, day_fields                         parse forms and typed dates
    sources, change_watcher                       read the store and the index, and notice changes
    node_client, previews                         send users' requests to the node, and fetch previews
    renderer, digits                              render HTML, and mark the digits that differ
    export, workbook, api_exports                 stream CSV files and workbooks, also to the API

Sending trades:
    upload_view, upload_preview,                  upload, preview and approve a table
    proposed_uploads_view
    rejected_view                                 a rejected message, and its correction on Send
    layouts_view, questions_view                  saved layouts; questions about a link's files

Today:
    today_view, queue_table                       the work queue, with its tabs and filters
    queue_columns, requested_changes              the columns Yours, Theirs and Difference
    affirm_view, approvals_view                   trades to affirm; proposals to approve
    proposals_view                                a user's own proposals, and how each has ended
    desk_view                                     one queue and one search for all firms of a desk user
    bulk_view, item_actions_view                  act on, dismiss or assign many items

One trade:
    trade_view, trade_timeline, notes_view        its screen, history and notes
    fund_pairs, stated_parts, fund_figures,       pair, compare and show both sides' figures for each fund
    fund_table
    actions_view, correct_view                    the action buttons, and the form for a correction
    change_tables, draft_tables,                  what an action or both firms' drafts change, and whether
    amendment_warnings                            that would settle
    confirmations_view, confirmation_layout       trade confirmations

Lists and reports:
    trades_view, trade_lists, rejected_search     search trades and rejected messages
    cash_view, fund_export, compare_view          cash, the export for reconciliation, and the comparison with
                                                  a blotter
    counted_trades                                the search for the trades behind a cure or a figure
    reports_view, report_address, report_tables   reports, their URLs and their tables
    audit_view                                    who did and approved what

Settings:
    funds_view, fund_form, ssi_view, people_view  funds, SSIs and users
    guests_view, guest_rows                       guests, from a form or a spreadsheet

Notices to people:
    notices_view                                  where a user or a firm chooses them
    notice_sender, notice_digest                  when one is sent, and what it says to whom

Rules and tariffs:
    rule_changes_view, rule_versions              pending changes and signed versions
    tariffs_view, tariff_editor, tariff_form      the tariff editor
    tariff_table, tariff_cells, tariff_sheet      tariffs as rows, cells and spreadsheets
    recurring_view                                a cure that changes the rules
    rule_review, rule_labels                      the review of a change, with its differences in words
    rule_trial, rule_effects                      try it on recent trades, and show the effects
    rule_signing                                  the form for signing under a mandate

Other readers:
    guest_mail, guest_receipts                    mail and receipts for guests
    third_party_view                              the home screen of a trust bank or another third party
    operator_view, touches_view                   the provider's screens
"""
