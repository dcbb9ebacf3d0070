"""Show a trade without a currency, which a node would take from its securities, in the placeholder XXX.

The canonical layout accepts only real currencies. So the message is read in one that no shipped market uses,
and its prices are then relabelled. An amount cannot be checked or rounded without its currency.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, Final

from canonical.message import Message
from canonical.problems import Problem, Rule
from node.operations.translation.results import Statement, TranslationNote
from node.pipeline.terms.security_kind import iter_prices

NO_CURRENCY: Final = "XXX"
READING_CURRENCY: Final = "BTN"
CURRENCY_NOTE: Final = TranslationNote(
    "placeholder", f"currency {NO_CURRENCY}: none is stated, and a node looks it up in its securities"
)
_IN_CHECKED_OUTPUT: Final = re.compile(
    rf'(//ACTU/|:11A::\w{{4}}//|"currency": ?"){READING_CURRENCY}'.encode()
)
_IN_OUTPUT: Final = re.compile(rf'(\x0115=|ACTU/|:11A::\w{{4}}//|Ccy="|,){NO_CURRENCY}(?![A-Z])')


def is_missing_currency(problem: Problem) -> bool:
    """Return whether a problem asks for FIX's Currency (15)."""
    return (problem.field, problem.path, problem.rule) == ("15", "block.price.currency", Rule.REQUIRED)


def has_amounts(statement: Statement) -> bool:
    """Return whether a message has any money besides its prices."""
    last = statement.messages[-1]
    gross = getattr(getattr(last, "block", None), "gross", None)
    commissions = getattr(getattr(last, "as_stated", None), "commissions", None)
    return bool(hasattr(last, "funds") or gross or commissions or statement.amounts)


def lacks_currency(messages: Sequence[Message]) -> bool:
    """Return whether a price has the placeholder."""
    return any(price.currency == NO_CURRENCY for price in iter_prices(messages))


def make_readable(text: str) -> str:
    """Replace the placeholder in a translation, so that it can be read back."""
    return _IN_OUTPUT.sub(rf"\g<1>{READING_CURRENCY}", text)


def write_with_placeholder(statement: Statement, write: Callable[[Statement], list[bytes]]) -> list[bytes]:
    """Call a writer of MT or of the canonical layout, both of which reject the placeholder."""
    if not lacks_currency(statement.messages):
        return write(statement)
    files = write(relabel_prices(statement, NO_CURRENCY, READING_CURRENCY))
    return [_IN_CHECKED_OUTPUT.sub(rf"\g<1>{NO_CURRENCY}".encode(), file) for file in files]


def relabel_prices(statement: Statement, old: str = READING_CURRENCY, new: str = NO_CURRENCY) -> Statement:
    """Give the currency `new` to the prices in `old`."""
    messages = []
    for message in statement.messages:
        changes = dict[str, Any]()
        if block := getattr(message, "block", None):
            changes["block"] = _relabel(block, old, new)
        if allocations := getattr(message, "allocations", ()):
            changes["allocations"] = tuple(_relabel(part, old, new) for part in allocations)
        messages.append(message.model_copy(update=changes))
    return replace(statement, messages=tuple(messages))


def _relabel(part: Any, old: str, new: str) -> Any:
    if part.price is None or part.price.currency != old:
        return part
    return part.model_copy(update={"price": part.price.model_copy(update={"currency": new})})
