"""Archive integrity checks: an audit replays the archive, and a scrub rereads it.

audit                     runs a whole audit, from the archive to the report
day_range                 audits the ledger of some days, without the others
replay, stores, tables    replay the archive into an empty store and compare the two stores
keys, grants, coverage    determine what the audit can decrypt, and so how far it can compare
scrub, nightly            the scrub, and the node's nightly run of it

A separate checker would drift from the node, so the audit replays through the node's own code. It therefore
shares that code's faults, which only other releases' attestations would show. It stops at an altered block,
since continuing would trust the audited store. Beyond a missing secret, only equal results count.
"""
