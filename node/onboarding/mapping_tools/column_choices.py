"""Assign the columns of a sample of trades: by the operator's `--column FIELD=HEADING`, or else by guess."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from adapters.formats.delimited.column_names import NAMES
from adapters.formats.delimited.recogniser import ColumnGuess, locate_choices
from adapters.layout import SampleColumn
from node.pipeline.tables.column_guess import (
    FUND,
    SIDE,
    guess_columns,
)
from node.pipeline.tables.meanings import name_field

BROKER_SIDE, MINOR_PRICE, MAJOR_PRICE, PERCENT_PRICE = (
    "broker_side",
    "minor_price",
    "major_price",
    "percent_price",
)
PRICE_UNITS: Final = (MINOR_PRICE, MAJOR_PRICE, PERCENT_PRICE)


@dataclass(frozen=True, slots=True)
class ColumnChoices:
    """The assigned columns. meanings: by place. fields: as typed; some also say how a column is read."""

    meanings: Mapping[str, str]
    fields: frozenset[str]


def locate_trade_choices(
    choices: Sequence[tuple[str, str]], columns: Sequence[SampleColumn]
) -> ColumnChoices:
    """Locate pairs such as ("side", "Way"). Raises ColumnChoiceError."""
    variants = {BROKER_SIDE: name_field(SIDE), **dict.fromkeys(PRICE_UNITS, "price")}
    meanings = {name_field(to): to for to in NAMES}
    plain = [(variants.get(name, name), heading) for name, heading in choices]
    located = locate_choices(plain, columns, (*meanings, *variants))
    return ColumnChoices(
        {place: meanings.get(name, name) for place, name in located.items()},
        frozenset(name for name, _ in choices),
    )


def assign_columns(columns: Sequence[SampleColumn], chosen: Mapping[str, str]) -> dict[str, ColumnGuess]:
    """Guess the columns' meanings. If there is a repeating group, only its columns describe funds."""
    groups = Counter(column.group for column in columns if column.group)
    inside = [column for column in columns if groups and column.group == max(groups, key=groups.__getitem__)]
    found = {
        guess.to: guess for guess in guess_columns([column for column in columns if not column.group], chosen)
    }
    if not inside:
        return found
    if FUND + "quantity" in found:
        found.setdefault("block/quantity", found[FUND + "quantity"])
    above = {to: guess for to, guess in found.items() if not to.startswith(FUND)}
    of_funds = {guess.to: guess for guess in guess_columns(inside, chosen)}
    own = {to: guess for to, guess in of_funds.items() if to.startswith(FUND)}
    return {**above, **own}
