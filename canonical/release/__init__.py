"""The release check: no settlement instruction leaves unless the parties' own messages prove it.

It shares no logic with the matching or with the builder of the agreed record, so that it finds their errors.
"""
