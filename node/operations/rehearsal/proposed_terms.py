"""Choose the terms of one relationship: what Today would offer for its samples, within both firms' limits.

The cures are those of node.reporting.breaks.touches.rule_offers. Because terms are signed before the first
trade, the rounding term comes before any break, and a price that one firm states with fewer decimals is
covered too.
"""

from collections.abc import Mapping, Set
from typing import NamedTuple

from canonical.rules import Rules
from node.core.rules.rounding_term import build_rounding_term
from node.core.rules.rule_cures import TARIFF_RULES, RoundingTolerance, RuleCure, merge_tolerances, read_cure
from node.core.rules.usual_tolerances import UsualTolerances, combine_tolerances, narrow_tolerances
from node.operations.enrolment.terms import read_received_terms
from node.operations.enrolment.tolerance_list import load_tolerances
from node.operations.rehearsal.assumptions import Assumptions
from node.operations.rehearsal.rounded_prices import build_price_term
from node.operations.rehearsal.sample_run import SampleRun
from node.pipeline.settlement.details.ssi_gaps import list_ssi_currencies
from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.touches.rule_offers import find_rounding_cure


class TermsChoice(NamedTuple):
    """A relationship's terms. basis: whose limits they follow. obstacle: why they have no tolerance."""

    cure: RuleCure = RuleCure()
    basis: str = ""
    obstacle: str = ""


def choose_terms(assumed: Assumptions, run: SampleRun, lei: str) -> TermsChoice:
    """Choose the terms with a counterparty. run: under the signed rules. Raises SetupError."""
    if not assumed.can_sign(lei):
        return TermsChoice()
    plan, lists = assumed.plan, _load_lists(assumed, lei)
    received = read_received_terms(plan, lei)
    cure = read_cure(received) if received else _find_cure(assumed, run, lei)
    holders = {one.holds for one in lists.values() if one.holds}
    # Either choice would settle one firm's trades at figures that it has refused.
    if len(holders) > 1:
        names = " and ".join(map(assumed.get_name, lists))
        obstacle = (
            f"the tolerances of {names} disagree on whose figure settles, so none is proposed:"
            " have one firm change its list"
        )
        return TermsChoice(cure._replace(tolerances=()), obstacle=obstacle)

    currencies = _list_currencies(assumed, run, lei) | {one.currency for one in cure.tolerances}
    currencies |= {currency for one in lists.values() for currency in one.currencies}
    # Only one document can be agreed, so another provider's stands unless it exceeds this firm's limits.
    if received:
        term = build_rounding_term(Rules(), currencies, with_fees=True)
        tolerances = narrow_tolerances(cure.tolerances, [*lists.values()], term)
    else:
        default = _list_default_tolerances(assumed, run, lei, cure, currencies)
        tolerances = combine_tolerances([*lists.values()], default, currencies)
    cure = cure._replace(tolerances=tolerances, holds=next(iter(holders), cure.holds))
    return TermsChoice(cure, _describe_basis(assumed, lists, is_received=received is not None))


def _load_lists(assumed: Assumptions, lei: str) -> dict[str, UsualTolerances]:
    """Return the two firms' usual tolerances, as far as this provider has them."""
    # Rules that two firms have signed for each other prevail over what either usually accepts.
    if lei not in assumed.plan.firms or assumed.rules.get(lei, Rules()) != Rules():
        return {}
    firms = sorted((assumed.plan.firm.lei, lei))
    return {firm: usual for firm in firms if (usual := load_tolerances(assumed.plan.folder, firm))}


def _find_cure(assumed: Assumptions, run: SampleRun, lei: str) -> RuleCure:
    """Return all that Today would offer for a relationship's samples."""
    rules, trades = assumed.get_planned_rules(lei), run.trades.get(lei, ())
    rounded = (one.result for one in trades if one.result and TouchCause.ROUNDING in one.causes)
    cure = find_rounding_cure(rules, rounded) or RuleCure()
    steps = (run.steps.get((lei, cause)) for cause in (TouchCause.UNCONFIRMED, TouchCause.UNAFFIRMED))
    agreeing = [name for one in steps if one for name in one.agreeing]
    has_tariff = rules.commission is not None
    return cure._replace(agreeing=tuple(one for one in agreeing if has_tariff or one not in TARIFF_RULES))


def _list_currencies(assumed: Assumptions, run: SampleRun, lei: str) -> set[str]:
    """List the currencies of both firms' samples and SSIs, so that both rehearsals propose the same term."""
    plan = assumed.plan
    own, theirs = (list_ssi_currencies(plan.list_ssis(firm), plan.today) for firm in (plan.firm.lei, lei))
    return own | theirs | run.currencies[lei]


def _list_default_tolerances(
    assumed: Assumptions, run: SampleRun, lei: str, seen: RuleCure, currencies: Set[str]
) -> tuple[RoundingTolerance, ...]:
    """Return the tolerances of two firms that state no limits."""
    rules, tolerances = assumed.get_planned_rules(lei), [*seen.tolerances]
    real = [
        (one.result, one.currency) for one in run.trades.get(lei, ()) if one.result and not one.is_made_up
    ]
    tolerances += build_price_term(real, run.largest[lei], currencies, rules)
    # Two calculations, by both firms or by one and the tariff, will round apart one day.
    if (run.may_state_amounts(lei) or rules.commission is not None) and lei in assumed.plan.firms:
        tolerances += build_rounding_term(rules, currencies, with_fees=True, seen=seen.tolerances)
    return merge_tolerances(tolerances)


def _describe_basis(assumed: Assumptions, lists: Mapping[str, UsualTolerances], *, is_received: bool) -> str:
    if is_received:
        within = ", within your own tolerances" if lists else ""
        return f"These are the terms from that firm's provider{within}."
    if len(lists) == 1:
        return f"The limits are those of {assumed.get_name(*lists)}: the provider has none of the other firm."
    return "Each limit is the stricter of the two firms'." if lists else ""
