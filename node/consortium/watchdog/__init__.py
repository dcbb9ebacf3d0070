"""The nats-server's watchdog, which keeps a damaged copy of the ledger from being served.

own_server                     the watchdog of the nats-server that this node runs
start_check                    checks of that server's store and peers before each start
lone_cluster                   turns a lone founder's server into a cluster that others can join
verified_files                 checksums of finished block files in batches, which shorten a start
server_snapshot, block_files   checks while the server runs
external_server                the watchdog of an externally managed nats-server
disk                           free space checks that pause client input
state                          the watchdog's state for `yakujo status`

Before a start it checks Raft's files, all checksums of the newest 128 MB, and the size of the rest. An
isolated second server checks each further 128 MB. Version, settings, health, missing blocks and progress are
polled every 10 seconds. All finished files are read daily, at 8 MB a second; until then, only a reader
notices a damaged old block, by its signature.
"""
