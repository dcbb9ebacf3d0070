"""The page's lists and reports, with their exports.

Modules:
    trades_view, rejected_search                  search trades and rejected messages
    counted_trades                                the search for the trades behind a cure or a figure
    cash_view, fund_export                        cash, and the export by fund
    compare_view                                  the comparison with a blotter
    reports_view, report_address, report_tables   reports, their URLs and their tables
    audit_view                                    who did and approved what
    api_exports                                   serves the exports to the API
"""
