"""Read, translate and compare post-trade messages with Yakujo's mappings and matching, without a node.

A rejected message is among a result's `problems`. Input that cannot be read at all raises `YakujoError`.
"""

from typing import Literal

from adapters.errors import YakujoError
from canonical.message import Role
from node.operations.translation.results import (
    FieldDifference,
    MatchReport,
    ParsedInput,
    Statement,
    TradeMatch,
    Translation,
    TranslationNote,
)

__all__ = [
    "FieldDifference",
    "MatchReport",
    "ParsedInput",
    "Statement",
    "TradeMatch",
    "Translation",
    "TranslationNote",
    "YakujoError",
    "compare",
    "read",
    "write",
]

# ruff: noqa: PLC0415 - `python -m yakujo` imports this module for every command, and few need the pipeline


def read(
    data: bytes | str, *, mapping: str = "", sender: Literal["broker", "investor"] | None = None
) -> ParsedInput:
    """Read a file's content, or pasted text, into canonical messages.

    mapping: a file or a shipped name; by default it is recognised. sender: for a table or a message that
    either side may send.
    """
    from node.operations.translation.reader import read_messages

    return read_messages(data, mapping, Role(sender) if sender else None)


def write(source: ParsedInput | bytes | str, to: str) -> Translation:
    """Write messages as "canonical", "fix", "fix42", "fix50sp2", "mt", "iso20022" or "csv"."""
    from node.operations.translation.writer import write_messages

    return write_messages(source if isinstance(source, ParsedInput) else read(source), to)


def compare(first: ParsedInput | bytes | str, second: ParsedInput | bytes | str) -> MatchReport:
    """Match a broker's and an asset manager's messages, in either order, and explain each difference."""
    from node.operations.translation.comparison import compare_readings, read_sides

    return compare_readings(*read_sides(first, second))
