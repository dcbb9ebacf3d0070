"""Clients: their settings and mappings, parsing of their messages, read permissions and rejections.

The clients of a node:
    client, canonical_client          a client with its format and mappings, or one that needs none
    table_client                      a client that sends tables in its own layout
    staff, action_origins             a firm's staff as a virtual client, and the origins of their messages
    served_clients                    all clients, in a form for worker processes
    links                             the transports that carry clients' bytes
    settings_files                    clients' configuration files
    settings_digests, header_bics,    compare two hosts' settings; check written BICs; load OpenPGP keys
    keyrings

Reading a message:
    network_reports                   authenticates files from SWIFT Alliance, and picks out the network's
                                      reports
    message_parser                    bytes to messages
    statement_lines, open_orders      the lines of a custodian's statement; the report of an unfinished order
    control_values                    stated values without a canonical field, which are compared later
    fingerprints                      identify a message as it was sent, to recognise its resend
    unapplied_messages                what a firm has sent that the matching has not seen, and the wait for it

Rejecting a message:
    own_parties, departed_firms       a message for another firm; a counterparty that has left
    trust_bank                        what a trust bank may send
    orders                            rejects orders
    direct_replies                    builds rejections
    native_fields                     finds the native field behind a canonical one
    stated_objections                 reads what a rejected message says against an earlier one
    rejected_outlines, rejection_log  record a rejected message's readable values, and the rejection

A firm's files and users:
    stored_upload, table_answers,     its uploads, its answers about its link's files, and its blotters
    blotter_folder
    people_records, people_changes    the ledger's records about its users, and the state of each change
    permissions                       who may read which data of an institution

This question has one mechanism. Extend it, and add no second one.

Has a firm sent something that the matching has not seen?
    `unapplied_messages`, for instructions, breaks and reminders.
    node.workflow.action_handlers.earlier_messages says which actions of users wait for it.
"""
