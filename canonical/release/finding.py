"""A reason why the release check holds an instruction."""

from typing import Final

from canonical.base import Canonical, Term

_MANUAL: Final = (
    "overdue",
    "price_currency",
    "own_condition",
    "condition",
    "chain",
    "unread_party",
    "unread_details",
)


class Supplier(Term):
    """The party that can supply what a held instruction lacks."""

    BROKER = "broker"
    INVESTOR = "investor"
    BOTH = "both"
    OPERATOR = "operator"  # of the node that holds the instruction


class Finding(Canonical):
    """One fact that an instruction needs and that is not proven.

    code: selects two texts of the message catalogue, `release_CODE` for what is missing and
    `release_CODE_remedy` for what ends the hold. values: their parameters, by name.
    """

    code: str
    supplier: Supplier
    values: tuple[tuple[str, str], ...] = ()

    @property
    def is_manual(self) -> bool:
        """Whether the trade may be right as it is, and is then instructed by other means."""
        return self.code in _MANUAL


def build_finding(code: str, supplier: Supplier, /, **values: str) -> Finding:
    """Build a finding with the parameters of its texts."""
    return Finding(code=code, supplier=supplier, values=tuple(values.items()))
