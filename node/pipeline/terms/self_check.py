"""Check a parsed message for internal consistency, for a node, an upload and `yakujo map try` alike."""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Final

from pydantic import ValidationError

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.mapping import MappingResult
from adapters.mapping.reader.price_units import stated_minor_unit
from adapters.mapping.rules.rules import MappingFile
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule
from canonical.trade import FundFigures, Side
from node.pipeline.terms.block_gross import check_block_gross
from node.pipeline.terms.bonds import WAS_PERCENT, read_factor
from node.pipeline.terms.fix_amounts import drop_unrelated_gross
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS, minor_unit_in, with_minor_unit_advice
from node.pipeline.terms.scale import describe_net_scale_error, find_scale_problems
from node.pipeline.terms.security_kind import check_price_type, iter_prices, read_multipliers, reads_percent

Locate = Callable[[Sequence[Problem]], Sequence[Problem]]
"""Moves problems from canonical places to the client's own fields."""

_EXECUTION_REPORT: Final = ("fix", "8")
_NET_OF_FUND: Final = re.compile(r"funds\.([0-9]+)\.net")


def check_consistency(
    mapping: MappingFile | None, parts: Sequence[NativeMessage], mapped: MappingResult, locate: Locate
) -> MappingResult:
    """Return the parsed message, rejected if its figures conflict or its price has no clear unit.

    mapping: None for the canonical layout itself.
    """
    if mapped.problems:
        advised = (_with_unit_cause(with_minor_unit_advice(one), mapped.document) for one in mapped.problems)
        return replace(mapped, problems=tuple(advised))
    problems = list[Problem]()
    if mapping is not None:
        head, in_percent = parts[0].fields, WAS_PERCENT in mapped.document
        if (mapping.format, mapping.message) == _EXECUTION_REPORT and "381" in head:
            mapped = drop_unrelated_gross(head, mapped, in_percent=in_percent or reads_percent(mapping, head))
        problems += () if in_percent else check_price_type(mapping, parts, mapped.messages)
        problems += () if stated_minor_unit(mapping, head) else _capitalised_minor_units(parts, mapped)
    if not problems:
        has_factor = mapping is not None and read_factor(mapped.document) != 1
        multipliers = {} if mapping is None or has_factor else read_multipliers(mapping, parts[0])
        found = list(dict.fromkeys(find_scale_problems(mapped.messages, multipliers)))
        if not found and mapping is not None:  # a wrong unit is the better explanation
            found += check_block_gross(mapped.messages)
        problems += locate(found[:PROBLEMS_PER_MESSAGE_MAX]) if found else ()
    return (
        replace(mapped, messages=(), problems=tuple(problems[:PROBLEMS_PER_MESSAGE_MAX]))
        if problems
        else mapped
    )


def _with_unit_cause(problem: Problem, document: Tree) -> Problem:
    """Reword a net amount mismatch as a unit error, if that explains it."""
    place = _NET_OF_FUND.fullmatch(problem.path) if problem.rule is Rule.SUM else None
    side = document.get("terms", {}).get("side")
    if place is None or side not in list(Side):
        return problem
    try:
        fund = FundFigures.model_validate(document.get("funds", ())[int(place[1])])
    except (IndexError, ValidationError):  # the other problems of the message say what the fund lacks
        return problem
    text = describe_net_scale_error(fund, Side(side))
    return problem.model_copy(update={"text": text}) if text else problem


def _capitalised_minor_units(parts: Sequence[NativeMessage], mapped: MappingResult) -> list[Problem]:
    """Find codes such as GBp, which a lenient format has capitalised like any other code."""
    currencies = (price.currency for price in iter_prices(mapped.messages))
    if QUOTED_IN_MINOR_UNITS.keys().isdisjoint(currencies):
        return []
    return [with_minor_unit_advice(one) for part in parts for one in part.objections if minor_unit_in(one)]
