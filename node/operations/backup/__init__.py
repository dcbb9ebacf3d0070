"""Incremental encrypted backups of a node, and the archiving of past days into encrypted files.

A backup goes into a `vault`, a folder of deduplicated encrypted chunks that only the holder of one private
key can restore from. node.core.store.archived_days reads the files of archived days.
"""
