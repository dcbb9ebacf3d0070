"""The FIX link: client sessions served by quickfix in a child process.

Brokers certify against engines, so we use quickfix. But an exception in a callback ends or hangs its process,
some stored messages crash it, and it neither limits input nor binds to one address. So it runs behind a
proxy, and its callbacks only wait until the daemon has stored the bytes. The proxy wraps each body in one
field, because the engine's dictionary rejects clients' own tags in an account. Bodies kept beside the engine
could diverge from its sequence numbers.

quickfix takes minutes to compile, so the bootstrap keeps its wheel in the user's cache. A wheel in the
repository would be an unreviewable binary for one platform.
"""
