"""Utilities that know nothing of trades or ledgers: exit codes, logs, tasks, small files, encodings."""
