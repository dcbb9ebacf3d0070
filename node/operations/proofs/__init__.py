"""Proofs for outsiders that an entry is on the ledger, and of its content.

subjects, attestation_lookup    find the entries that an operator wants to prove
export                          builds a proof from a node's store
proof                           the proof's file format
check, keys                     verify a proof without a node, and decide whose signatures count
disclosure                      reveals the content of the proven entry
terms, terms_export             prove a trade's agreed terms
"""
