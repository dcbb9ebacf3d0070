"""The ordering service, NATS JetStream, which gives all nodes the ledger's blocks in one order.

jetstream, stream_settings   the stream of blocks, and the settings that keep it from losing any
feed, open_local_feed        reading the stream, from this node's own server if that has a copy
server, process, config      the nats-server that a node runs itself
route_certificates           TLS certificates for connections between members' servers
redundancy                   how many host failures the ledger survives
route_errors                 diagnosis of failed connections between servers
monitoring, health           fetching and interpreting a server's monitoring data

A database has an owner, and a Raft of our own would take years to harden. So JetStream orders the blocks, but
is trusted for nothing else: one flipped bit can hide thousands of acknowledged messages on a server that
reports itself healthy. Each node checks every block, keeps its own archive, and stops at a gap. An entry
leaves the outbox only once it is read back and archived.

Raft tolerates crashes, not malice: any server can delete the stream. The others then fill a new one from
their archives, without that member, which can take an hour. Against accidents, an embedded server denies
deletion to its own node and operator.

Trials with three servers of version 2.15.1 found no better defence. Route `permissions` do not check incoming
requests, `deny_delete` and `deny_purge` do not cover the stream itself, and quotas limit streams, not
publishers. Hiding JetStream's API lets only the leader's node read.
"""
