"""What is wrong with a message, in Japanese: by the rule that was broken, and by what stands where."""

import re
from typing import Final

from adapters.messages import render
from canonical.problems import Problem, Rule
from node.clients.minor_units import minor_unit_in
from node.clients.scale import cause_of
from node.clients.security_kind import ASK_FOR_PRICE_TYPE

NO_FIELDS: Final = ("file", "row", "message")
"""What a problem names as its field where it stands at none."""
_DAYS: Final = frozenset(("trade_date", "settlement_date"))
_NUMBERS: Final = frozenset(
    ("quantity", "price", "gross", "commission", "consumption_tax", "charge", "accrued", "net")
)
_POWER: Final = re.compile(r"\d[Ee][+-]?\d+$")  # as spreadsheets shorten long numbers


def mistake(problem: Problem) -> str:
    """What is wrong, and what to do where that does not go without saying."""
    return of_units(problem) or render("ja", f"problem_{_fault_of(problem)}")


def _fault_of(problem: Problem) -> str:
    """Name the fault of a problem without a code: its rule, or a more exact name."""
    if problem.rule is Rule.MALFORMED:
        return _malformed(problem)
    if parts_of(problem) & {"net"} and problem.rule is Rule.SUM:
        return "net_sum"
    if parts_of(problem) & {"instrument"} and problem.rule is Rule.UNKNOWN_CODE:
        return Rule.UNKNOWN_INSTRUMENT
    return problem.rule


def of_units(problem: Problem) -> str:
    """Translate a problem with the unit of a price or an amount; empty for other problems."""
    if (cause := cause_of(problem)) is not None:
        return cause.japanese
    if (unit := minor_unit_in(problem)) is not None:
        return (
            f"{unit.minor_ja}建ては使えません。通貨を{unit.currency}とし、単価を100で割って、"
            f"金額も{unit.major_ja}建てにしてください。"
        )
    if problem.text.endswith(ASK_FOR_PRICE_TYPE):
        return "債券の単価の単位が不明です。額面に対する%なら423=1、1単位あたりなら423=2を指定してください。"
    return ""


def _malformed(problem: Problem) -> str:
    """Of a value that is none of its kind."""
    if problem.value.startswith("#"):
        return "spreadsheet_error"
    if _POWER.search(problem.value):
        return "exponent"
    if parts_of(problem) & _DAYS:
        return "not_a_date"
    if parts_of(problem) & _NUMBERS or not problem.path:  # without one, its size is in doubt
        return "not_a_number"
    return Rule.MALFORMED


def parts_of(problem: Problem) -> set[str]:
    """The names in the canonical place."""
    return set(problem.path.split("."))
