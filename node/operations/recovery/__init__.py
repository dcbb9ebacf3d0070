"""Recovery after damage or loss: restore a node's store, or rebuild the ledger's stream from archives.

`restore` and `salvage` replace a damaged store. `rebuild` has a majority of members sign a new stream, called
a generation, which nodes refill at start. `relocation` moves a replica to another member's server.
`rejoin` prepares a restore without the day secrets that a counterparty could not read.
`invitation` passes the network file and its current generation to a new member.
"""
