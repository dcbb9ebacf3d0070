"""Preview an action by running the real intake, matching and settlement planner, and rolling back.

models      a preview: one firm's messages, trades and instructions
effects     collects what a dry run does, and selects what one firm may see; see also guest_deliveries
dry_run     runs the pipeline without a ledger
previewer   makes dry runs on the store of a running node
"""
