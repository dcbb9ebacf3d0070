"""From the ledger to the store: every node checks, archives and applies each block in the same way.

replica                         blocks in their order
application                     their entries, each handed to the handler of its kind
acts, checkpoints, shredding    three handlers: governance acts, signed roots, destroyed days
destroyed_days                  what members say of trades that leaned on a destroyed day
passed_over, late_reading       blocks that do not count; entries that could not be judged when they came
failed_entries                  entries that are set aside after an exception
looking_ahead                   what judges can decide before anything of a batch is stored
assembly                        puts all of this together, for a node and for audits
divergence                      where another node's ledger begins to differ
reminders                       what is due when a deadline has passed
"""
