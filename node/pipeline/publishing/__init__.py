"""Publish the outbox to the ledger, with at most two blocks unconfirmed (not yet read back).

outbox               the queue of entries, encrypted when their block is built
block_shares         divides a block among the firms, by the estimates of workload
answer_pack          packs custodians' answers into one entry
block_builder        builds and signs blocks from the outbox
unconfirmed_blocks   stores the unconfirmed blocks
publisher            publishes blocks until the ledger has them
capabilities         what each member's release supports
upgrade_state        which release a member runs, and whether its upgrade is final
suspension           whether an outdated member or matching version keeps the clients' input unread
suspended_backlog    the input that it has kept unread, which no attestation passes
later_entries        whether this host has skipped entries of a later release
origins              records in each block, for this node only, which clients sent its messages
replication          on the active host: copies arrivals, deliveries' state and files to the ledger
standby_updates      on the standby, and in a recovery: applies those copies
recovery_state       whether a recovery is in progress, and whether its records are complete
replicated_files     finds and writes the changes of files

Each of these questions has one mechanism. Extend it, and add no second one.

What had a lost host told its clients?
    `replication` records it on the ledger, and `standby_updates` applies it on a standby and in a recovery.
Do other members understand a record?
    They announce `capabilities`, once their upgrades are final (`upgrade_state`).
"""
