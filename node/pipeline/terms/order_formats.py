"""Put the order formats that a client states in codes or words into its mapped trade.

They are read only where the relationship's tariffs name a format. Elsewhere they change no amount, and two
firms that describe one order differently would get a break.
"""

from collections.abc import Sequence
from collections.abc import Set as AbstractSet
from datetime import date
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from adapters.mapping.rules.rules import MappingFile
from adapters.mapping.standards.order_formats import STANDARDS, WORD, parse_order_format, read_standard_codes
from adapters.messages import CodedText
from canonical.contracts.facade import Stating
from canonical.problems import Problem, Rule
from canonical.trade import OrderFormat
from node.consortium.network_state.rules_history import RulesUnavailableError
from node.pipeline.terms.code_lookup import MasterDataIndex

_FIELD: Final = "order_format"
_SPLITS: Final = ("allocations", "funds")
_HANDLING: Final = (OrderFormat.BASIC, OrderFormat.DISCRETIONARY)


def find_priced_formats(directory: MasterDataIndex, trade: Tree | Stating) -> AbstractSet[OrderFormat]:
    """Return the formats that a trade's tariffs name; all of them while the rules cannot be read."""
    if isinstance(trade, dict):
        sides, day = directory.find_relationship(trade), trade.get("terms", {}).get("trade_date")
    else:
        sides, day = (trade.broker.lei or "", trade.investor.lei or ""), trade.terms.trade_date
    if sides is None or not isinstance(day, date):  # the message is rejected for that
        return frozenset()
    try:
        commission = directory.state.rules_for(*sides, day).commission
    except RulesUnavailableError:
        return frozenset(OrderFormat)
    return {one.order_format for one in (commission.tariffs if commission else ()) if one.order_format}


def choose_format(stated: Sequence[OrderFormat], priced: AbstractSet[OrderFormat]) -> OrderFormat | None:
    """Choose among the formats that one order's codes state.

    A principal or program trade is also handled in some way, so it is a format only if it has a tariff. An
    algorithmic order usually has a handling instruction too, which says less.
    """
    special = [one for one in (OrderFormat.PRINCIPAL, OrderFormat.PROGRAM) if one in priced]
    ranked = (*special, OrderFormat.ALGORITHMIC, *(one for one in stated if one in _HANDLING))
    return next((one for one in ranked if one in stated), None)


def overrides(own: str | None, found: OrderFormat, priced: AbstractSet[OrderFormat]) -> bool:
    """Return whether codes override the mapped format. 528=P without a tariff is only a capacity."""
    return own is None or (own == OrderFormat.PRINCIPAL and own not in priced and found in priced)


def read_format_codes(
    directory: MasterDataIndex, mapping: MappingFile, parts: Sequence[NativeMessage], document: Tree
) -> None:
    """Add the formats in a standard's codes, after any mapping. One that the mapping has read prevails."""
    if mapping.format not in STANDARDS or (terms := document.get("terms")) is None:
        return
    funds = max(len(document.get(name, ())) for name in _SPLITS)
    fields, side = [one.fields for one in parts], terms.get("side", "")
    block, of_funds = read_standard_codes(mapping.format, fields, side, funds, mapping.ignores)
    if not (block or any(of_funds)) or not (priced := find_priced_formats(directory, document)):
        return
    levels, own = [(terms, block)], terms.get(_FIELD) or terms.get(WORD)
    for name in _SPLITS:
        levels += zip(document.get(name, ()), of_funds, strict=False)
    for level, stated in levels:
        if (found := choose_format(stated, priced)) and overrides(level.get(_FIELD, own), found, priced):
            level.setdefault(WORD, found.value)


def read_format_words(directory: MasterDataIndex, document: Tree) -> list[Problem]:
    """Replace a document's words by formats. A format that all its funds share becomes the block's."""
    terms = document.get("terms", {})
    funds = [one for name in _SPLITS for one in document.get(name, ())]
    if WORD not in terms and not any(WORD in one for one in funds):
        return []
    levels = {f"{name}/{n}": one for name in _SPLITS for n, one in enumerate(document.get(name, ()))}
    priced, problems = find_priced_formats(directory, document), list[Problem]()
    for place, level in {"terms": terms, **levels}.items():
        if not (word := level.pop(WORD, "")) or not priced:
            continue
        if (found := parse_order_format(word)) is not None:
            level[_FIELD] = found.value
        else:
            text, path = CodedText("order_format_unknown"), f"{place}/{_FIELD}".replace("/", ".")
            problems.append(
                build_problem(field=f"{place}/{WORD}", rule=Rule.UNKNOWN_CODE, text=text, path=path)
            )
    shared = {one.get(_FIELD, terms.get(_FIELD)) for one in funds}
    if len(shared) == 1 and None not in shared:
        terms[_FIELD] = shared.pop()
        for one in funds:
            one.pop(_FIELD, None)
    return problems
