"""The base class of all errors with an external cause, and their exit codes.

    YakujoError                         its text says what to do; exit_code: what the running node ends with
        2   a person must mend it first: settings, keys, mappings, the network file, a damaged store
        70  the node must not go on, and a person must look: a gap or a strange block on the ledger
        75  something beside the node is missing, and a restart may help: no quorum, no room

A command that meets one prints its text and ends with 2. Any other exception is a fault of Yakujo itself.
"""

from typing import ClassVar


class YakujoError(Exception):
    """Base class of errors caused outside Yakujo. The message states the cause and the remedy."""

    exit_code: ClassVar[int] = 2
