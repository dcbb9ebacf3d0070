"""Read-only queries on a node's store, for its status and its trades. The node may be running.

Start here:
    store_reader                       a read-only snapshot of the store

The node's status:
    status                             collects `yakujo status`
    liveness                           the test of life for systemd, the container and the status
    heartbeat, processes, host_status  the running node, its processes and its two hosts
    members, replicas, mirror_status   the members and their clocks; the ledger's replicas and mirror
    upgrade_status                     an upgrade that is not final, and what waits for it
    market_notices                     how markets, calendars and signed cycles have drifted apart
    client_traffic, config_errors,     clients' message counts, faulty files and waiting messages
    unknown_codes
    archive_status, disk_forecast      archived days, and the disks' growth
    failed_backups, failed_notices,    failed backups and alarm notices; messages that may be lost
    possible_loss

Trades:
    released_state                     a trade's block and funds according to its released results
    trades, typed_names                `yakujo trade list`; the name of a trade as a person types it
    trade_trace, trace_models          `yakujo trade history`
    message_state, entry_times,        a message's state, an entry's time, and users' actions
    user_activity
    ignored_fields, lost_fields        fields that the node ignored, or that a client's format cannot carry
    confirmations                      the confirmations of an agreed trade, for the page and guests' receipts

Other lists:
    rejections, rule_proposals         rejected messages; rule changes that wait for a signature
    securities, security_names         `yakujo data securities`; names and kinds for display
    key_list                           `yakujo keys list`

This question has one mechanism. Extend it, and add no second one.

What was confirmed?
    `confirmations` derives each trade confirmation from the agreed record and the sent instruction, for
    page, spreadsheet and guests' receipts (node.web.page.notices.guest_receipts).
"""
