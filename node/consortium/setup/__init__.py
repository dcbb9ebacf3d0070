"""Everything that a node needs before it starts: settings, secrets, a network file and a data folder.

The node's settings:
    settings                                      node.toml and one file for each client
    monitoring_settings, page_settings,           sections of node.toml
    standby_settings
    user_files, toml_folder                       read the users' files; list a folder's TOML files
    addresses, relative_paths                     mail and web addresses, and paths, in settings
    key_protection                                the passphrase or token that protects the private keys

A client's settings:
    reading_settings, blotter_settings            the tables [reading] and [blotter]
    dialect_settings                              a client's own codes and statuses in answers and copies
    profiles                                      what a custodian expects at each place of settlement
    cut_offs, security_list                       a custodian's deadlines, and the securities that it settles
                                                  by face amount

Founding a network:
    cards, genesis                                a card from each provider, and one file that all sign
    shipped_markets, market_clocks, package_data  the shipped markets, their UTC offsets, and the shipped
                                                  folders
    market_drift                                  how a running network has come to differ from them
    node_folder, trial                            writing a node's folder; a one-member trial network
    lone_network                                  a production network that one provider founds

The installed node:
    service                                       installs it under systemd
    data_folder                                   the node's data folder: locked, and tied to one network
    ledger_section                                edits [ledger] in node.toml
    server_access                                 a command's requests to the running nats-server

Each of these questions has one mechanism. Extend it, and add no second one.

What does a depository need of an instruction?
    Its profile (`profiles`), which a custodian's file can override.
    node.pipeline.settlement.checks.profile_needs holds the instruction, and
    node.pipeline.settlement.details.ssi_gaps tells the SSI's owner once.
Have a market's rules moved on?
    `market_drift`, for `check`, `status`, `propose master-data`, `rules try` and the work queue alike.
"""
