"""The ledger's byte formats: entries in signed blocks, a Merkle tree over all entries, and checkpoints.

entry                      the kinds of entries and their encoding
block, block_header        the entries that one service provider publishes at once; their signed header
tree                       the Merkle tree and its storage
checkpoint                 a member's signed statement of the tree's root, and its text format
ledger                     the interface of the ordering service

Blocks are deterministic CBOR and not JSON, because base64 would add a third to their ciphertext.
"""
