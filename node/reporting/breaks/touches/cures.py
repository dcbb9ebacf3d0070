"""The table from the cause of a touch to its cure, for Today, Reports and the rehearsal.

A cure is data that firms can state already. A real difference has none: its row says who must change what.
The texts of a cause are `touch_CAUSE`, its name, and `cure_CAUSE`, its advice.
"""

from collections.abc import Mapping
from typing import Final

from canonical.rules import Rules
from node.core.rules.rule_cures import RuleCure
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import CureKind
from node.reporting.breaks.base.touch_causes import TouchCause

CURES: Final[Mapping[TouchCause, CureKind | None]] = {
    TouchCause.UNKNOWN_FUND: CureKind.ALIAS,
    TouchCause.UNKNOWN_SECURITY: CureKind.ALIAS,
    TouchCause.UNKNOWN_COUNTERPARTY: CureKind.ALIAS,
    TouchCause.UNDECLARED_CELL: CureKind.DECLARATION,
    TouchCause.NO_CALENDAR: CureKind.CALENDAR,
    TouchCause.REJECTED: None,
    TouchCause.ROUNDING: CureKind.TOLERANCE,
    TouchCause.CHARGES: None,
    TouchCause.QUANTITY: None,
    TouchCause.PRICE: None,
    TouchCause.FUNDS: None,
    TouchCause.DATES: None,
    TouchCause.OTHER_TERMS: None,
    TouchCause.PAIRING: None,
    TouchCause.REFUSED: None,
    TouchCause.MISSING_SSI: CureKind.SSI,
    TouchCause.HELD: None,  # but see ssi_holds for a field of the firm's own SSI
    TouchCause.CUSTODIAN: None,
    TouchCause.POSSIBLE_DUPLICATE: None,
    TouchCause.LATE_RELEASE: None,
    TouchCause.UNSENT: None,
    TouchCause.UNCONFIRMED: CureKind.AGREEING_RULE,
    TouchCause.UNAFFIRMED: CureKind.AGREEING_RULE,
    TouchCause.CONSENT: None,
    TouchCause.MANUAL_CHANGE: None,
}
RULE_CAUSES: Final = (TouchCause.ROUNDING, TouchCause.UNCONFIRMED, TouchCause.UNAFFIRMED)
"""The causes whose cure both firms sign. Whether it applies depends on their rules and messages."""


def name_cause(cause: TouchCause) -> Words:
    """Return the short name of a cause."""
    return words(f"touch_{cause}")


def describe_cure(cause: TouchCause) -> Words:
    """Say how a cause is cured, or else who must change what."""
    return words(f"cure_{cause}")


def choose_step(cause: TouchCause, rules: Rules, *, can_accept: bool) -> str | None:
    """Name the rule that would take a missing step; None if none may.

    can_accept: the broker's system sees the asset manager's amounts, and accepts them.
    """
    # The firms have signed that each states its amounts blind. An automatic step would end that unnoticed.
    if rules.agreeing.speaks_first:
        return None
    # Only a tariff can check the broker's amounts in the asset manager's stead.
    if cause is TouchCause.UNAFFIRMED:
        return "auto_affirm"
    # The acceptance can be the confirmation, unless the firms have chosen the tariff's stricter check.
    if can_accept and not rules.agreeing.confirm_by_calculation:
        return "confirm_by_acceptance"
    return "confirm_by_calculation"


def describe_rule_advice(cause: TouchCause, cure: RuleCure | None) -> Words:
    """Say what ends one of RULE_CAUSES in a relationship. cure: None if its firms can sign none."""
    if cure is None:
        return words(f"cure_without_rule_{cause}")
    return words(f"cure_advice_{cure.agreeing[0]}") if cure.agreeing else words("cure_advice_rounding")
