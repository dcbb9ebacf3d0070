"""Inbound client messages: received, assembled, parsed, rewritten, and then submitted or rejected.

Receiving:
    decrypting_intake                 decrypts and verifies OpenPGP files, and unpacks zip files
    shared_link                       routes the messages of a custodian that serves several firms
    large_files                       files with very many rows, a section at a time
    intake                            takes stored bytes to the outbox or to a rejection
    client_changes                    adds, changes and removes clients while the node runs

Parsing:
    turns, low_disk                   whose messages are read next; input waits while the disk is low
    awaited_grants                    says whose messages stay unread until a new node has the firm's SSIs
    parse_worker, parse_worker_proxy  the process that parses, and its caller
    fast_path                         messages that reach the ledger unchanged
    long_arrivals                     arrivals with many messages, a slice in each turn

Deciding and storing:
    processor                         the route of a parsed message: read, resolve, place, and queue or answer
    item_records                      records a message in the history
    arrival_progress                  an arrival's state, and which of its messages are still to be processed
    register                          gives each reference its one name on the ledger, before all else
    resends                           recognises and answers resent messages
    replayed_messages                 holds what a link replays after a recovery, if its first verdict is lost
    destroyed_resends                 holds a resend whose first verdict was destroyed with its day
    decisions                         what a new message, resend, replacement or cancellation does in each
                                      state
    part_assembly, multipart          assemble trades that arrive as several messages, and track their parts
    part_records, part_replies        the assembly's records, and its replies to single parts
    single_funds                      parts that replace or add one fund
    stored_sources                    gives a table's trades the sources under which the store knows them
    keyed_changes, stopped_rows       apply rows that have keys, or say which of them are stopped
    doubts                            holds whatever a message that is not applied may mean
    steps                             rewrites that interpret a message in the light of earlier ones

Messages that have stopped:
    unknown_codes                     messages that wait for an unknown fund or security
    failed_messages                   sets aside those that raise an exception, and reads stopped ones again
    restated_deals                    what the firm has stated since, which a second reading could double
    corrected_trades                  stops a system's possible repeat of a trade that a user has corrected

Each of these questions has one mechanism. Extend it, and add no second one.

Which firm is a shared custodian's message for?
    One file loads as a client for each firm. `shared_link` routes each message before it is stored, and the
    link keeps the rest.
Which of a firm's messages does a reference mean, if it has used it on several days?
    `register`. No later stage asks again.
What does a message hold that is rejected, waits, is early or is set aside?
    `doubts`. The journal (canonical.journal) then decides when each hold ends.
Whose work comes next?
    `turns` chooses the arrivals and node.pipeline.publishing.block_shares the outbox's rows, by the estimates
    in node.pipeline.publishing.workload.
"""
