"""Describe a message's problems in Japanese: by code, or else by rule and field."""

import re
from typing import Final

from adapters.messages import CodedText, render
from canonical.fund_amounts import SINGLE_AMOUNTS
from canonical.problems import Problem, Rule

NO_FIELDS: Final = ("file", "row", "message")
"""The values of a problem's field that mean it concerns no particular field."""
_NO_HEADER: Final = "The first line names no known column"  # a stored problem has its text, but no code
_DAYS: Final = frozenset(("trade_date", "settlement_date"))
_NUMBERS: Final = frozenset(("quantity", "price", "charge", *SINGLE_AMOUNTS))
_POWER: Final = re.compile(r"\d[Ee][+-]?\d+$")  # as spreadsheets shorten long numbers


def translate_problem(problem: Problem) -> str:
    """Describe a message's problem in Japanese, with the remedy if that is not obvious."""
    return translate_coded(problem) or render("ja", f"problem_{_fault_of(problem)}")


def _fault_of(problem: Problem) -> str:
    """Name the fault of a problem without a code: its rule, or a more exact name."""
    if problem.rule is Rule.MALFORMED:
        return _malformed(problem)
    if problem.rule is Rule.STRUCTURE and problem.text.startswith(_NO_HEADER):
        return "no_header"
    if path_segments(problem) & {"net"} and problem.rule is Rule.SUM:
        return "net_sum"
    if path_segments(problem) & {"instrument"} and problem.rule is Rule.UNKNOWN_CODE:
        return Rule.UNKNOWN_INSTRUMENT
    return problem.rule


def translate_coded(problem: Problem) -> str:
    """Translate a problem that has a code, as those with units do; empty for other problems."""
    text = problem.text
    return render("ja", text.code, **text.parameters) if isinstance(text, CodedText) else ""


def _malformed(problem: Problem) -> str:
    """Return the text key that best explains a malformed value."""
    if problem.value.startswith("#"):
        return "spreadsheet_error"
    if _POWER.search(problem.value):
        return "exponent"
    if path_segments(problem) & _DAYS:
        return "not_a_date"
    if path_segments(problem) & _NUMBERS or not problem.path:  # no path: its magnitude is in doubt
        return "not_a_number"
    return Rule.MALFORMED


def path_segments(problem: Problem) -> set[str]:
    """Return the segments of a problem's dotted canonical path."""
    return set(problem.path.split("."))
