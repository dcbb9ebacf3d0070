"""The running node: checked, put together, started, and ended with one clear line.

process           the node as a process: signals, exit code
compose           puts the node together
startup           opens the ledger and its watchdog
preflight         what `yakujo check` finds before a start
interpreter       whether the Python that runs it is a slow one
duties            what a node does by the clock
retrying          retries work that was set aside
own_membership    whether the ledger has the node as its settings say
catching_up       a node without clients, which `yakujo restore` runs
"""
