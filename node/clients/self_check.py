"""Checks a message against itself once it is read: for a node, an upload and `yakujo map try` alike."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from adapters.format import Decoded
from adapters.mapping.mapping import Read
from adapters.mapping.rules import MappingFile
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem
from node.clients.minor_units import QUOTED_IN_MINOR_UNITS, minor_unit_in, with_minor_unit_advice
from node.clients.scale import scale_problems
from node.clients.security_kind import missing_price_type, prices_in, stated_multipliers

Locate = Callable[[Sequence[Problem]], Sequence[Problem]]
"""Moves problems from canonical places to the client's own fields."""


def self_checked(mapping: MappingFile | None, parts: Sequence[Decoded], said: Read, locate: Locate) -> Read:
    """Return `said`, rejected if its figures contradict one another or its price has no clear unit.

    mapping: None for the canonical layout itself.
    """
    if said.problems:
        return replace(said, problems=tuple(map(with_minor_unit_advice, said.problems)))
    problems = list[Problem]()
    if mapping is not None:
        problems += missing_price_type(mapping, parts, said.messages)
        problems += _capitalised_minor_units(parts, said)
    if not problems:
        multipliers = stated_multipliers(mapping, parts[0]) if mapping is not None else {}
        found = list(dict.fromkeys(scale_problems(said.messages, multipliers)))
        problems += locate(found[:PROBLEMS_PER_MESSAGE_MAX]) if found else ()
    return (
        replace(said, messages=(), problems=tuple(problems[:PROBLEMS_PER_MESSAGE_MAX])) if problems else said
    )


def _capitalised_minor_units(parts: Sequence[Decoded], said: Read) -> list[Problem]:
    """Find codes such as GBp, which a lenient format has capitalised like any other code."""
    currencies = (price.currency for price in prices_in(said.messages))
    if QUOTED_IN_MINOR_UNITS.keys().isdisjoint(currencies):
        return []
    return [with_minor_unit_advice(one) for part in parts for one in part.objections if minor_unit_in(one)]
