"""Clients: their settings and mappings, parsing of their messages, read permissions and rejections.

client, canonical_client          a client with its format and mappings, or one that needs none
table_client                      a client that sends tables in its own layout
settings_files, exposed_clients   clients' configuration files; clients that strangers could log on as
links                             the transports that carry clients' bytes
message_parser                    bytes to messages
native_fields                     finds the native field behind a canonical one
permissions                       who may read which data of an institution
trust_bank                        what a trust bank may send
direct_replies                    builds rejections
orders                            rejects orders
"""
