"""Trade confirmation statistics, computed from the ledger alone.

report            the models of the report
report_builder    builds a report by day, relationship, fund and cause
outcome_counter   reads all outcomes once; the other modules define how each is counted
tables            exports a report as CSV
replay_check      verifies a report by recounting from an audit's replay
"""
