"""Operating a node: monitoring, governance, proofs, recovery and backup.

Each part imports only the parts above it.

monitoring   metrics for Prometheus, and alarm notifications
governance   proposals that operators and institutions sign and submit
enrolment    brings a client's institution into the network with one signature
rehearsal    tries a firm's samples before it goes live, and writes its readiness report
translation  reads, writes and compares messages without a node
securities   imports lists into the provider's cross-reference
proofs       proofs for outsiders that an entry is on the ledger
recovery     restores a lost store, and rebuilds a lost stream
backup       encrypted backups, restores from them, and archive files of old days
firm_move    moves a firm between two nodes of one provider
upgrade      tries a release on recent work, and goes back to the previous one
"""
