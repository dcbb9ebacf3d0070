"""The ordering service, NATS JetStream, which gives all nodes the ledger's blocks in one order.

jetstream, stream_settings   the stream of blocks, and the settings that keep it from losing any
feed, open_local_feed        reading the stream, from this node's own server if that has a copy
server, process, config      the nats-server that a node runs itself
route_certificates           TLS certificates for connections between members' servers
redundancy                   how many host failures the ledger survives
route_errors                 diagnosis of failed connections between servers
monitoring, health           fetching and interpreting a server's monitoring data
"""
