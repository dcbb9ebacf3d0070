"""Choose the advice that Reports gives for a cause: no cure that is signed already, or that cannot apply."""

from collections.abc import Sequence
from datetime import date
from typing import NamedTuple

from canonical.guest_ids import is_guest_id
from node.reporting.breaks.agreed_trades.ssi_holds import is_held_for_ssi, list_held_trades
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import CureKind
from node.reporting.breaks.base.touch_causes import Touch, TouchCause
from node.reporting.breaks.touches.cures import CURES, RULE_CAUSES, describe_cure, describe_rule_advice
from node.reporting.breaks.touches.rule_offers import add_cure, find_cure, find_sides
from node.reporting.inspection.store_reader import StoreReader


class CureAdvice(NamedTuple):
    """The advice for one cause. kind: None if no setting is left to cure it."""

    text: Words
    kind: CureKind | None = None


def choose_advice(view: StoreReader, lei: str, touches: Sequence[Touch]) -> CureAdvice:
    """Advise a firm on its touches of one cause with one counterparty."""
    cause, other = touches[0].cause, touches[0].counterparty
    days = {one.trade: one.day for one in touches if one.trade}
    if cause is TouchCause.HELD:
        held = list_held_trades(view.connection, lei) & days.keys()
        if any(is_held_for_ssi(view.connection, lei, trade) for trade in held):
            return CureAdvice(words("cure_held_for_ssi"), CureKind.SSI)
    # An operator without access sees no counterparty, and must not learn what the firms have signed.
    if cause not in RULE_CAUSES or not other:
        return CureAdvice(describe_cure(cause), CURES[cause])

    without_rule = CureAdvice(describe_rule_advice(cause, None))
    # A guest signs no rules.
    if is_guest_id(lei) or is_guest_id(other):
        return without_rule
    # Signed rules are encrypted, so a command cannot tell what they cover.
    if (sides := find_sides(view, lei, other)) is None:
        return CureAdvice(words("cure_see_today"), CURES[cause])
    rules = view.network_state.rules_for(*sides, date.max)  # the last that the firms have signed
    if (cure := find_cure(view, cause, rules, (), days)) is None:
        return without_rule
    cured = add_cure(view, rules, cure, max(one.day for one in touches))
    if cured == rules:
        return CureAdvice(words("cure_signed_step" if cure.agreeing else "cure_signed_tolerance"))
    # The firms compare that amount in another way, such as by a percentage.
    if cured is None and cure.tolerances:
        return without_rule
    return CureAdvice(describe_rule_advice(cause, cure), CURES[cause])
