"""The FIX link: client sessions served by quickfix in a child process.

Brokers certify against engines, so we use quickfix. But an exception in a callback ends or hangs its process,
some stored messages crash it, and it neither limits input nor binds to one address. So it runs behind a
proxy, and its callbacks only wait until the daemon has stored the bytes. The proxy wraps each body in one
field, because the engine's dictionary rejects clients' own tags in an account. Bodies kept beside the engine
could diverge from its sequence numbers.

quickfix takes minutes to compile, so the bootstrap keeps its wheel in the user's cache. A wheel in the
repository would be an unreviewable binary for one platform.

In the daemon:
    link                                     the entry point
    settings, access_settings, schedule      a session's settings, access rules and opening hours
    child, frames                            supervise an engine's process; the protocol between it and the
                                             daemon
    session_commands                         runs the commands of operators and schedules on a session

The proxy, in the order of a connection:
    proxy, initiated_connections, streams    accept or open connections, with or without TLS
    logon, admission, certificates           find the Logon's session, and authenticate the client
    rejected_logons, logon_diagnosis         record and explain a rejected logon
    relay, field_scanner                     pass messages on; the one scanner of their fields
    envelope                                 wraps each incoming body in one field
    characters                               writes Encoded fields in the client's character set

The engine:
    engine, engine_session, quickfix_config  the quickfix process, its settings, and the files made from them
    engine_port                              admits only the proxy
    callbacks, incoming_buffer, handover     take received messages to the daemon without loss
    crash_exit                               ends the process after a bug, and reports no content

Sequence numbers:
    store, store_size                        read and correct quickfix's store; notice when it is overgrown
    sent_record, possible_resends            the deliveries that have a number; those to send again under a
                                             new one
    resend_requests, sequence_gaps           ask for missing messages; record those that never arrive
    unannounced_resets, reset_record         follow a reset without 141=Y, or lock the session; its alarms
"""
