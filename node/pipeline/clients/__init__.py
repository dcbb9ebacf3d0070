"""Clients: their settings and mappings, parsing of their messages, read permissions and rejections.

client, canonical_client          a client with its format and mappings, or one that needs none
settings_files, exposed_clients   clients' configuration files; clients that strangers could log on as
links                             the transports that carry clients' bytes
message_parser                    bytes to messages
code_lookup, defaults             resolves parties, securities and accounts; fills in and cross-checks fields
trade_reader                      applies a mapping with master data; it uses the next four lines
security_lookup                   resolves a canonical security by its trade date
stated_codes                      collects a message's security codes for the resolver
trade_rules, market_dates         the signed rules, tax, cycle and clock that cover a trade
derived_amounts, derived_interest derives a missing net amount, unless amount_flags forbid it
native_fields                     finds the native field behind a canonical one
instruction_writer                writes and checks a message for a custodian
as_stated                         the sender's symbol, code and preliminary commissions, for copies
known_fields                      strips fields that older releases do not know
permissions                       who may read which data of an institution
trust_bank                        what a trust bank may send
direct_replies                    builds rejections
orders                            rejects orders
"""
