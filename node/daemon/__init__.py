"""The running node: its checks, assembly, start, periodic tasks, reload and shutdown.

Before the start:
    preflight                                  `yakujo check`, with the other modules of this group
    ports, link_checks, outside_folders        free ports, clients' peers and keys, and their folders
    example_values, profile_checks             leftover example values, and profiles that can hold
    trial_checks                               what this release would do with recent work
    interpreter                                detects a slow build of Python

The start:
    process                                    signals and the exit code; start here
    startup, own_membership                    check keys, versions and membership, and open the ledger
    compose, workers                           wire the parts together, and create the worker processes
    startup_replay, serving_tasks, readiness   read the ledger to its head, then serve clients, and tell the
                                               load balancer

While the node runs:
    periodic_tasks                             checkpoints, day keys, overdue results and reminders
    operator_commands, retries                 operators' commands; work that was set aside
    reload, settings_diff                      load changed settings, all or none, and describe the changes
    book_updates, due_backups, day_cleanup     compare blotters, take backups, and delete a destroyed day's
                                               files
    upgrade_finalizer                          makes an upgrade final, on command or after five business days
    usage_records                              keeps the counts for `yakujo status`
    link_alarms, port_alarms, replica_alarms   alarms about links, ports and other members' replicas

The ledger's servers:
    ledger_growth                              makes the nats-server and the replicas follow the membership
    route_tls, added_routes                    TLS between servers; routes between a provider's added nodes
    mirrored_ledger                            makes each block durable on the mirror first

A member's two hosts:
    host_roles, lease_renewal, host_monitor    run as active host or standby, renew the lease, and compare the
                                               hosts
    replication_setup, settings_transfer,      keep the standby's state, settings and securities current
    securities_transfer
    standby, standby_commands, takeover_hooks  decide on a takeover, and resume links and users

A firm's move:
    move_service, move_context                 the tasks and parts that both nodes use
    move_target, move_source                   the new node's steps, and the old node's responses

A stopped node:
    recovery, stream_search                    `yakujo node recover`, and its search for the ledger
    catch_up                                   applies the whole ledger without clients
"""
