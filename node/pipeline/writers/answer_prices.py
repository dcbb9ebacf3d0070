"""Give the prices in an answer or a copy the client's own unit: percent, or a minor unit such as pence."""

from collections.abc import Mapping, Sequence
from decimal import Decimal, InvalidOperation
from typing import Any, Final

from adapters.mapping.base.currency import MINOR_PRICE_UNITS
from adapters.mapping.base.paths import Tree
from adapters.mapping.reader.price_units import MINOR_UNITS_WANTED, PERCENT, PERCENT_UNWANTED, PRICE_UNIT
from adapters.mapping.rules.rules import DIFFERENCES, ECHO
from canonical.amounts import plain
from canonical.difference_words import difference_text
from canonical.result import Difference

_TEXTS: Final = ("text", "text_ja", "summary", "summary_ja")
_VALUES: Final = ("broker", "investor", "holds")


def with_client_prices(tree: Tree, beside: Mapping[str, Any], usual: Sequence[str]) -> Tree:
    """Return a dumped answer or copy with the units that its mapping may quote prices in.

    Prices in an answer's texts are converted here. usual: the units in the client's settings; that of
    the client's own message comes first.
    """
    own = beside.get(ECHO, {}).get(PRICE_UNIT, "")
    if "bond" in tree.get("terms", ()) and PERCENT not in (own, *usual):
        tree = {**tree, PERCENT_UNWANTED: True}
    is_alleged_bond = "block" in tree and "status" in tree and "bond" in tree.get("terms", ())
    if not (own or usual or is_alleged_bond):
        return tree
    minor = tuple(code for code in (own, *usual) if code in MINOR_PRICE_UNITS)
    tree = {**tree, MINOR_UNITS_WANTED: minor}
    if "status" not in tree:
        return tree
    if "block" in tree:
        price = tree["block"]["price"]
        fitting = (code for code in minor if MINOR_PRICE_UNITS[code] == price["currency"])
        unit = PERCENT if is_alleged_bond else next(fitting, "")
        old = f" at {plain(price['value'])} {price['currency']}"
        return _replaced(tree, {old: f" at {plain(price['value'] * 100)} {unit}"}) if unit else tree
    return _restated(tree, own) if own else tree


def dump_differences(differences: Sequence[Difference], *, in_percent: bool) -> Tree:
    """Return the differences for the copy of a confirmation, whose prices are in percent if it is a bond."""
    dumped = [each.model_dump(exclude_none=True) for each in differences]
    return {DIFFERENCES: [_hundredfold(each) for each in dumped] if in_percent else dumped}


def _restated(answer: Tree, unit: str) -> Tree:
    """Convert the differences in price of an answer and its funds, in their fields and in all texts."""
    texts: dict[str, str] = {}
    for part in (answer, *answer.get("funds", ())):
        for each in (*part.get("differences", ()), *part.get("unaffirmed", ())):
            if (quoted := _hundredfold(each, f" {unit}")) is not each:
                texts[_figures(each)] = _figures(quoted)
    if not texts:
        return answer

    def restate(part: Tree) -> Tree:
        return {
            **_replaced(part, texts),
            "differences": tuple(map(_hundredfold, part.get("differences", ()))),
        }

    return {**restate(answer), "funds": tuple(map(restate, answer.get("funds", ())))}


def _figures(difference: Tree) -> str:
    """Format a difference up to its explanation."""
    return difference_text((Difference.model_validate({**difference, "explanation": ""}),))


def _hundredfold(difference: Tree, suffix: str = "") -> Tree:
    """Return a difference in price with its values times 100; any other difference as it is."""
    if difference["field"] != "price":
        return difference
    try:
        values = {name: Decimal(difference[name]) for name in _VALUES if difference.get(name)}
    except InvalidOperation:  # a fund at several prices
        return difference
    return {**difference, **{name: f"{plain(value * 100)}{suffix}" for name, value in values.items()}}


def _replaced(part: Tree, texts: Mapping[str, str]) -> Tree:
    changed: Tree = {name: part[name] for name in _TEXTS if name in part}
    for old, new in texts.items():
        changed = {name: text.replace(old, new) for name, text in changed.items()}
    return {**part, **changed}
