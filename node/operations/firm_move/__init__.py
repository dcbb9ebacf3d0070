"""Moving a firm between two nodes of one provider. node.daemon.move_target has the order of the steps.

channel         encrypted requests from the new node to the old one
inventory       what prevents a move, and what the new node must know before it
firm_settings   the firm's clients, mappings, users and approval rules
state_files     its saved layouts, uploads, second factors and mailboxes
"""
