"""Inbound client messages: received, assembled, parsed, rewritten, and then submitted or rejected.

intake           takes stored bytes to the outbox or to a rejection
processor        stores parsed messages; failed_messages sets aside those that raise an exception
parse_worker     parses in a separate process; parse_worker_proxy calls it; plain is its fast path
large_files      files with very many rows, a section at a time
part_assembly    assembles trades that arrive as several messages; multipart tracks their parts
unknown_codes    messages that wait for an unknown fund or security
steps            rewrites that interpret a message in the light of earlier ones
client_changes   adds, changes and removes clients while the node runs
"""
