"""Changing a node's release: the trial before an upgrade, and the way back.

recent_work          chooses the messages and instructions to try, in batches with the trades behind them
store_extract        copies those rows and the standing data out of a store of any release
trial_report         the counts and causes that a trial finds
message_trial        reads stored messages again
message_comparison   compares a new reading with the ledger's
instruction_trial    checks and writes sent instructions again
trial                runs both for `yakujo check`
previous_check       has the previous release check the node's settings
rollback             converts the store in place for `yakujo node downgrade`
"""
