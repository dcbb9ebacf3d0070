"""Trade confirmation statistics, computed from the ledger alone.

report            the models of the report
report_builder    builds a report by day, relationship, fund and cause
outcome_counter   reads all outcomes once; the other modules define how each is counted
period_trades     counts a firm's trades of a period one by one, from a `store_extract` of each batch
period_figures    adds these up for the page's reports
tables            exports a report as CSV
replay_check      verifies a report by recounting from an audit's replay
"""
