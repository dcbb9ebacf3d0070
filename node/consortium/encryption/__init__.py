"""Encryption of messages and documents, so that only the two sides of a relationship can read them.

day_secrets                this node's secrets, one per relationship and business day
chain_repair               finds chains of day secrets that are ahead or have parted
cipher                     encryption of secrets for their readers, and of messages under a secret
document, document_store   encrypted agreements between two sides; those that this node can read
institution_secrets        secrets shared only by the SPs of one institution
self_encryption            data that a node encrypts for itself
"""
