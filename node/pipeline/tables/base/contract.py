"""The contract of a link's table: what identifies a row, what a file means, and what is not read."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from adapters.mapping.rules.table_rule import TableRule

ANY_VALUE_IS_NEW: Final = "…"
"""In `constants`: the sample's value is too long to keep, or is not known."""
ASK_FOR_FIELD: Final = "?"
"""In `constants`: the column needs an answer, whatever its heading suggests."""


class RowKey(StrEnum):
    """The means by which a later row names what it changes."""

    ALLOCATION_ID = "allocation_id"  # each row has a key, and changes alone
    REFERENCE = "reference"  # each trade has a number, and changes as a whole
    NONE = "none"  # rows only add trades
    FIGURES = "figures"  # a cancellation repeats its trade's figures; no mapping can declare this


@dataclass(frozen=True, slots=True)
class TableContract:
    """The terms on which a link reads a firm's files. The defaults are those of an upload on the page.

    holds_state: a row without an action replaces the earlier one.
    ignored_titles: the titles that were declared irrelevant.
    is_blotter: the rows are only compared, so they need no settlement date, fund or known counterparty.
    constants: as in `TableRule`; None for an upload, which has no sample. sampled: the sample's headings.
    """

    key: RowKey = RowKey.FIGURES
    holds_state: bool = False
    ignored_titles: tuple[str, ...] = ()
    is_blotter: bool = False
    constants: Mapping[str, str] | None = None
    sampled: Sequence[str] = ()

    @property
    def is_declared(self) -> bool:
        """Whether a mapping names the key."""
        return self.key is not RowKey.FIGURES

    @property
    def knows_sample(self) -> bool:
        """Whether the sample has shown which unread columns only describe a trade."""
        return self.constants is not None

    def is_new_value(self, heading: str, text: str) -> bool:
        """Tell whether a column that was constant, empty or absent in the sample now has another value."""
        usual = (self.constants or {}).get(heading, None if heading in self.sampled else "")
        return usual is not None and text.casefold() != usual.casefold()


def load_contract(rule: TableRule) -> TableContract:
    """Return a mapping's contract. A sample is first read without a key, to find one."""
    titles = {name: answer for name, answer in rule.answers.items() if name.startswith("title_text")}
    # If any title matters, a changed one may be its successor.
    are_irrelevant = set(titles.values()) == {"irrelevant"}
    return TableContract(
        key=RowKey(rule.key or RowKey.FIGURES),
        holds_state=rule.files == "state",
        constants=rule.constants,
        ignored_titles=tuple(name.partition(":")[2] for name in titles if are_irrelevant),
    )
