"""The running node: its checks, assembly, start, periodic tasks, reload and shutdown.

`process` handles signals and the exit code, `compose` wires the parts together, `startup` opens the ledger,
and `preflight` is `yakujo check`.
"""
