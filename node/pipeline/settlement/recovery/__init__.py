"""Settlement after a restore, a firm's move or an upgrade.

Modules:
    recovery         decides which messages go out again after a restore or takeover
    moved_firms      passes the sending from one node to another
    upgrade_review   compares instructions from before 0.5.0 with the agreed records
"""
