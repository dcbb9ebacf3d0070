"""Recognise an MT514 that states too few amounts to compare. An omitted charge must not count as zero."""

from contextlib import suppress
from decimal import Decimal, localcontext
from typing import Final

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree, find, parse_path
from adapters.mapping.mapping import MappingResult
from adapters.mapping.rules.inheritance import WITHOUT_AMOUNTS
from adapters.mapping.rules.rules import MappingFile
from canonical.problems import Rule
from canonical.release.arithmetic import CONTEXT
from canonical.trade import Figure
from node.pipeline.terms.bonds import read_factor
from node.pipeline.terms.mapped_figures import MappedFigures

LONE_NETS: Final = "@lone_nets"
"""In the document of an allocation with partial amounts: each fund's stated net amount, or None."""


def has_partial_amounts(mapping: MappingFile, result: MappingResult) -> bool:
    """Return whether amounts are optional, and some fund's do not add up to a stated net amount."""
    if not any(WITHOUT_AMOUNTS in rule.unless and rule.kind in result.kinds for rule in mapping.says):
        return False
    if any(
        one.path.startswith("funds") and one.rule not in (Rule.SUM, Rule.REQUIRED) for one in result.problems
    ):
        return False  # a malformed amount is still rejected
    document = result.document
    side, factor = document.get("terms", {}).get("side", ""), read_factor(document)
    return any(_is_partial(MappedFigures(fund, side, factor)) for fund in document.get("funds", ()))


def list_stated_nets(document: Tree) -> list[Tree | None]:
    """List each fund's net amount; None if the node has derived it, or if it is a filler of zero."""
    nets = (None if Figure.NET in one.get("derived", ()) else one.get("net") for one in document["funds"])
    return [one if one and one["amount"] else None for one in nets]


def _is_partial(figures: MappedFigures) -> bool:
    if Figure.NET in figures.part.get("derived", ()):
        return True
    with localcontext(CONTEXT):
        return figures.is_usable and abs(figures.gross_from_net - figures.gross) >= figures.unit


def read_lone_commission(part: NativeMessage, currency: str) -> Decimal | None:
    """Read an MT514's only commission, if it is in a currency."""
    found = [one for _, one in find(part.fields, parse_path("SETDET/AMT/19EXEC")) if isinstance(one, dict)]
    if len(found) != 1 or found[0].get("currency") != currency:
        return None
    with suppress(ArithmeticError):
        return Decimal(str(found[0].get("amount")))
    return None
