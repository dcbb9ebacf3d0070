"""Apply the ledger to the store: every node checks, archives and applies each block in the same way.

replica                                 reads blocks in order; ledger_head says how far
entry_applier                           dispatches each entry to the handler of its kind
catch_up_queue                          matches the past of relationships that have become readable
governance, checkpoints, day_shredder   three handlers: governance acts, signed roots, destroyed days
own_documents                           the handler of an institution's SSIs and funds
announcements                           members' capabilities, and the salt of a rebuilt ledger
overtaken_proposals, proposal_closer    judge and end the proposals that can no longer be approved
destroyed_arrivals                      purges a destroyed day's messages that never reached matching
destroyed_days                          members' judgements of entries that depended on a destroyed day
invalid_blocks, skipped_entries         invalid blocks; entries that could not be matched on arrival
failed_entries                          entries that are set aside after an exception
lookahead                               selects entries for match workers before a batch is stored
recovery_end                            ends a recovery as a takeover
assembly                                wires these together, for a node and for audits
divergence                              finds where another node's ledger begins to differ
reminders                               submits reminders when a deadline has passed

Each of these questions has one mechanism. Extend it, and add no second one.

What if an entry causes more work than fits into one transaction?
    `entry_applier` does a first portion and records the rest. `replica` has it finished, one job for each
    portion, before it applies the next block.

What goes with a destroyed day?
    `day_shredder` purges its trades, `destroyed_arrivals` the firm's other messages, and
    node.daemon.day_cleanup its files.
"""
