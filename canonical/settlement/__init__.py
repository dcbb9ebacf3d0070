"""Settlement of agreed trades: instructions to custodians, and their responses.

Pure, like all of canonical.
"""
