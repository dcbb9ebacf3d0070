"""Encryption of messages and documents, so that only the two sides of a relationship can read them.

day_secrets                this node's secrets, one per relationship and business day
chain_repair               finds chains of day secrets that are ahead or have parted
cipher                     encryption of secrets for their readers, and of messages under a secret
document, document_store   encrypted agreements between two sides; those that this node can read
institution_secrets        secrets shared only by the SPs of one institution
self_encryption            data that a node encrypts for itself

Key ids are public. Without them, a node would try all its secrets on every message. The price is that members
can count a relationship's daily messages, which only dummy traffic would hide. A proof's disclosure holds one
message's key, as the secret would open the whole day.

Secrets stay on the ledger, because a separate store could lose one before the others have fetched it. They
are sealed to a key that each provider announces for each firm and day, so destroying that key destroys the
day. These keys derive from a tree of seeds (node.core.keys.day_keys), which saves backing up thousands of
files. A provider that is offline beyond its announced keys gets secrets under its long-lived key, and cannot
destroy those days.
"""
