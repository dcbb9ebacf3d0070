"""Utilities that know nothing of trades or ledgers: exit codes, logs, tasks, small files, encodings.

Commands:
    exit_codes, output_model, version  exit codes, the base class of printed data, and `yakujo --version`
    served_commands, command_client,   which commands the command server runs, and how they are handed to it
    command_protocol
    requests                           a command's requests to the running node, through files

Files and values:
    toml_files, list_files             read TOML files and users' tables
    private_file                       files that only their owner may read
    cbor, box_cipher                   deterministic CBOR; encryption under a stored key
    identity                           compares users' names, for rules that need two people

Tasks and logs:
    named_tasks, cancellation,         named asyncio tasks, safe timeouts, and an event with several waiters
    event_fanout
    lockstep                           runs generators a step at a time, side by side
    logs, log_throttle                 the daemon's log, and a limit on the lines that outsiders can cause

Processes:
    worker_process, systemd            children that exit with the node; notifications to systemd
    cpu_quota, priority                the CPU quota, and a lower priority for queries
    garbage_collection, freed_memory   tune the collector, and return memory to the system
    core_dumps                         disables dumps, which would hold keys and messages
"""
