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
    """Split two values into segments. In dates and similar numbers, only the differing span is marked."""
    if one == other:
        return split_figure(one), split_figure(other)
    left, right = _align_decimals(one, other)
    if left == right or len(left) != len(right) or not _DIGITS.issuperset(one + other):
        return split_figure(one, 0, len(one)), split_figure(other, 0, len(other))
    unlike = [place for place, pair in enumerate(zip(left, right, strict=True)) if pair[0] != pair[1]]
    return split_figure(one, unlike[0], unlike[-1] + 1), split_figure(other, unlike[0], unlike[-1] + 1)


def _align_decimals(*numbers: str) -> list[str]:
    """Give numbers equally many decimals, so that 10 is compared with 10.01 as 10.00."""
    parts = [number.partition(".") for number in numbers]
    decimals = max(len(fraction) for _, _, fraction in parts)
    return [f"{whole}.{fraction.ljust(decimals, '0')}" for whole, _, fraction in parts]


def split_figure(text: str, first: int = 0, end: int = 0) -> Pieces:
    """Split a text into segments, marking text[first:end] as different."""
    parts = (text[:first], False), (text[first:end], True), (text[end:], False)
    return tuple(FigureSegment(part, differs) for part, differs in parts if part)
