"""The network of members: ordering service, membership, settings and encryption.

Each part imports only the parts above it.

nats            NATS JetStream, which orders the blocks, and the nats-server that a node runs
network         the network file, and the governance acts that change it
watchdog        checks the nats-server, so that no damaged copy of the ledger is served
securities      voted securities and the provider's own cross-reference
network_state   members, delegations, master data, rules and ledger time as of any entry
setup           the settings, secrets and folders that a node needs before it starts
encryption      encrypts messages and documents for the two sides of a relationship
"""
