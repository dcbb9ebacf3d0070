"""The daemon and its commands.

Each package imports only the packages above it.

core         building blocks: ledger formats, keys, the store and rules documents
consortium   the network of members: ordering service, membership, settings and encryption
pipeline     the route of a message: from a client to the ledger, through matching, and back
reporting    read-only views of the store: audit, status, trade search, breaks and statistics
onboarding   tools for connecting a new client: FIX, mappings and parallel runs
operations   operating a node: monitoring, governance, proofs, recovery and backup
web          the HTTP API and the web page, with their users and actions
daemon       the running node: startup checks, composition, reload and shutdown
trials       the demo, a practice counterparty, benchmarks and fault drills; a running node uses none of them
cli          the command line, one module for each command
"""
