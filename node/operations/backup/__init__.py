"""Incremental encrypted backups of a node, and the archiving of past days into encrypted files.

A backup goes into a `vault`, a folder of deduplicated encrypted chunks that only the holder of one private
key can restore from. node.core.store.archived_days reads the files of archived days.

This question has one mechanism. Extend it, and add no second one.

Is the last backup still fit for a recovery?
    Its `basis` says so. Commands and the running node (node.daemon.due_backups) then take a follow-up
    (`follow_up`).
"""
