"""Inbound client messages: received, assembled, parsed, rewritten, and then submitted or rejected.

intake           takes stored bytes to the outbox or to a rejection
turns            chooses whose messages are read next; backlog says whose are still unread
awaited_grants   says whose messages stay unread until a new node has the firm's SSIs
processor        stores parsed messages; failed_messages sets aside those that raise an exception
parse_worker     parses in a separate process; parse_worker_proxy calls it; see also fast_path
long_arrivals    arrivals with many messages, a slice in each turn
large_files      files with very many rows, a section at a time
decisions        what a new message, resend, replacement or cancellation does in each state
resends          recognises and answers resent messages, before all other steps
replayed_messages  holds what a link replays after a recovery, if its first verdict is lost
part_assembly    assembles trades that arrive as several messages; multipart tracks their parts
single_funds     parts that replace or add one fund; part_records and part_replies serve the assembly
unknown_codes    messages that wait for an unknown fund or security
steps            rewrites that interpret a message in the light of earlier ones
client_changes   adds, changes and removes clients while the node runs
"""
