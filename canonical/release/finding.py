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
OWN_REQUEST: Final = "correction_requested"  # the instruction's own trade has a pending request
CHANGING: Final = "rebooked"  # so has another trade in its position, or that is no longer agreed
UNCANCELLED: Final = "merged"  # the custodian has not cancelled another instruction in its position
DUPLICATE: Final = "possible_duplicate"
UNAPPROVED: Final = "unapproved_details"  # a message contradicts its sender's SSI
CLOSED_DAY: Final = "closed_day"  # the market is closed on the settlement date
LATE_RELEASE: Final = "late_release"  # its owner may have instructed the trade by hand already
CONFLICT: Final = "conflict"  # a firm's own message contradicts the trade: see canonical.journal
OWN_TERMS: Final = "own_terms"  # a variant: an affirmation has overruled the firm's own side or security
THEIR_OUTDATED_SSI: Final = "their_outdated_ssi"  # a variant: the counterparty's SSI has changed


class Supplier(Term):
    """The party that can supply what a held instruction lacks."""

    BROKER = "broker"
    INVESTOR = "investor"
    BOTH = "both"
    OPERATOR = "operator"  # of the node that holds the instruction


class Finding(Canonical):
    """One fact that an instruction needs and that is not proven.

    code: selects two texts of the message catalogue, `release_CODE` for what is missing and
    `release_CODE_remedy` for what ends the hold. values: their parameters, by name. A value "text" or
    "variant" selects other texts. The firm's other providers read holds from the ledger, so a new code waits
    for a capability.
    """

    code: str
    supplier: Supplier
    values: tuple[tuple[str, str], ...] = ()

    @property
    def text_code(self) -> str:
        """The code of the finding's text in the message catalogue."""
        values = dict(self.values)
        return f"release_{values.get('variant') or values.get('text', self.code)}"

    @property
    def is_manual(self) -> bool:
        """Whether the trade may be right as it is, and is then instructed by other means."""
        return self.code in _MANUAL

    @property
    def is_contradiction(self) -> bool:
        """Whether the trade's own figures do not fit together, whoever instructs it."""
        return self.code in ("terms", "amount", "sum", "average")

    @property
    def is_of_position(self) -> bool:
        """Whether it names another instruction in the same position, by `trade` and `reference`."""
        return self.code in (CHANGING, UNCANCELLED, DUPLICATE)

    @property
    def needs_clearance(self) -> bool:
        """Whether an answer of its supplier ends it."""
        return self.code in (DUPLICATE, UNAPPROVED, CLOSED_DAY, LATE_RELEASE, CONFLICT)

    @property
    def rests_on_notes(self) -> bool:
        """Whether a note on the ledger can end it."""
        return self.needs_clearance or ("variant", THEIR_OUTDATED_SSI) in self.values

    @property
    def is_wait(self) -> bool:
        """Whether it is part of the firms' daily work, and so needs no alarm."""
        return self.is_of_position or self.rests_on_notes or self.code == OWN_REQUEST


def build_finding(code: str, supplier: Supplier, /, **values: str) -> Finding:
    """Build a finding with the parameters of its texts."""
    return Finding(code=code, supplier=supplier, values=tuple(values.items()))
