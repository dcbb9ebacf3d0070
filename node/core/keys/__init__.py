"""Private keys of nodes, institutions and auditors, and the protection of their files.

node_keys, day_keys    a node's keys, including one per day so that a day can be destroyed
files, keyring         those keys on disk, and in the running node
identity, grantee      keys that no node holds: an institution's own, an auditor's
wrapping, pkcs11       protection by a passphrase or a hardware token
"""
