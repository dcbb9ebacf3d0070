"""Qualified trade ids, which tell apart two relationships' trades that have the same 64-bit id.

A node stores and shows the later of two such trades under its qualified id. Attested results, answers to
clients and UTIs always use the plain id, which is the same at every node.
"""

from typing import Final

_SEPARATOR: Final = "_"  # sorts after "/" and "0", so a plain id's range of keys holds no qualified one


def qualify_id(trade: str, broker: str, investor: str) -> str:
    """Return the id of a trade or half, followed by the LEIs of its relationship."""
    return _SEPARATOR.join((plain_id(trade), broker, investor))


def plain_id(trade: str) -> str:
    """Return the id that the matching gave a trade or half, without any qualification."""
    return trade.partition(_SEPARATOR)[0]
