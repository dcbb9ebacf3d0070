"""What a client sends: received, gathered, read, rewritten in steps, and submitted or refused.

intake          from the stored bytes to the outbox or to a refusal
processing      stores what messages say; failed_messages sets aside those that raise an exception
reader          reads in a process of its own; reading_beside asks it, and plain is what it mostly says
large_files     files of very many rows, a section at a time
gathering       trades that come as several messages; multipart keeps their parts
steps           what a message means beyond what it says
client_changes  clients are exchanged while the node runs
"""
