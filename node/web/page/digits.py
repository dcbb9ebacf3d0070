"""Highlight the digits in which two figures differ."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class FigureSegment:
    """A run of characters in a displayed figure, and whether to highlight it as different."""

    text: str
    differs: bool = False


Pieces = tuple[FigureSegment, ...]

_DIGITS = frozenset("0123456789.,-")  # characters of numbers and dates


def highlight_difference(one: str, other: str) -> tuple[Pieces, Pieces]:
    """Split two values into segments. In equally long numbers or dates only the differing span is marked."""
    if one == other:
        return _pieces(one, len(one), len(one)), _pieces(other, len(other), len(other))
    if len(one) != len(other) or not _DIGITS.issuperset(one + other):
        return _pieces(one, 0, len(one)), _pieces(other, 0, len(other))
    unlike = [place for place, pair in enumerate(zip(one, other, strict=True)) if pair[0] != pair[1]]
    return _pieces(one, unlike[0], unlike[-1] + 1), _pieces(other, unlike[0], unlike[-1] + 1)


def _pieces(text: str, first: int, end: int) -> Pieces:
    """Split a text into segments, marking text[first:end] as different."""
    parts = (
        FigureSegment(text[:first]),
        FigureSegment(text[first:end], differs=True),
        FigureSegment(text[end:]),
    )
    return tuple(part for part in parts if part.text)
