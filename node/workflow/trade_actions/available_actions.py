"""The actions that a user may take on a trade now, and those already taken."""

from collections.abc import Callable
from typing import NamedTuple

from node.consortium.setup.page_settings import Act
from node.core.store import raw_table
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.clients.staff import staff_name
from node.pipeline.settlement.records.decisions import DECISIONS
from node.pipeline.trade_view.dry_run import MatchRun, PredictedResult, try_messages
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.amendments import build_own_requests
from node.workflow.trade_actions.amounts import WrongAmount, list_wrong_amounts
from node.workflow.trade_actions.cancellations import build_cancellations
from node.workflow.trade_actions.offers import ACCEPTING, PartyTradeState, TradeAction, build_actions
from node.workflow.trade_actions.pairing import build_pairings
from node.workflow.trade_actions.party_state import load_party_state
from node.workflow.trade_actions.recalculation import build_recalculations
from node.workflow.trade_actions.reinstruction import build_reinstructions, keeps_agreed_figures
from node.workflow.trade_actions.replaced_funds import build_fund_withdrawals, find_single_funds
from node.workflow.trade_actions.tariff_correction import build_tariff_corrections

_WITHOUT_DRY_RUN = (Act.CONSENT, Act.CANCEL, Act.REFUSE, *DECISIONS)


class TakenAction(NamedTuple):
    """An action taken on a trade. position: the ledger position that the user saw. offer: its name.

    asked: the key by which a repeated request is recognised.
    """

    position: int
    offer: str
    asked: str
    is_refused: bool


class AvailableActions(NamedTuple):
    """The actions open to a user on a trade. is_under_way: an earlier action is still pending.

    standing: the trade's state; None if the user is no party. falls_short: accepting the counterparty's
    figures would not resolve the break, so it is not offered. wrong_amounts: the counterparty's that do not
    add up, and so cannot be agreed to.
    """

    offers: tuple[TradeAction, ...] = ()
    standing: PartyTradeState | None = None
    is_under_way: bool = False
    falls_short: bool = False
    wrong_amounts: tuple[WrongAmount, ...] = ()


def may_act(rights: AccessRights) -> bool:
    """Return whether these rights allow acting for a party to a trade. Third parties may not."""
    return Permission.ACT in rights.allowed and rights.copy_scope is None


def list_taken_actions(view: StoreReader, institution: str, trade: str) -> list[TakenAction]:
    """List the actions that an institution's users have taken on a trade."""
    begin = f"page:{trade}:"
    rows = raw_table.rejections_by_origin(view.connection, staff_name(institution), begin, f"page:{trade};")
    origins = ((origin.removeprefix(begin).split(":"), is_refused) for origin, is_refused in rows)
    return [TakenAction(int(words[0]), words[1], words[3], bool(is_refused)) for words, is_refused in origins]


def find_available_actions(
    view: StoreReader,
    rights: AccessRights,
    trade: str,
    is_wanted: Callable[[TradeAction], bool] = lambda one: not (one.is_by_books or one.successor),
) -> AvailableActions:
    """Return the actions that a user may take on a trade; none while an earlier one is pending.

    is_wanted: limits the actions that are tried, as each costs a dry run of the matching.
    """
    if not may_act(rights) or not is_served_here(view, rights.institution):
        return AvailableActions()
    standing = load_party_state(view, rights.institution, trade)
    if standing is None:
        return AvailableActions()
    done = list_taken_actions(view, rights.institution, trade)
    if any(one.position == standing.position and not one.is_refused for one in done):
        return AvailableActions(standing=standing, is_under_way=True)
    found, failing, wrong = list[TradeAction](), set[Act](), dict[WrongAmount, None]()
    for one in filter(is_wanted, build_all_actions(standing)):
        if one.act is Act.RECALCULATE and any(each.act is one.act for each in found):
            continue  # the first request that works is enough
        if one.act in (Act.REINSTRUCT, Act.RECALCULATE):
            found += [one] if keeps_agreed_figures(view, rights.institution, standing, one) else []
        elif one.act is Act.REPLACE_EARLIER:
            found += [one] if find_withdrawal(view, rights, one.earlier, trade) else []
        elif amounts := dict.fromkeys(list_wrong_amounts(standing, one)):
            wrong |= amounts
        elif one.act in _WITHOUT_DRY_RUN or _does_its_job(
            standing, one, try_messages(view.connection, view.network_state, rights.institution, one.groups)
        ):
            found.append(one)
        else:
            failing.add(one.act)
    return AvailableActions(
        tuple(found), standing, falls_short=not failing.isdisjoint(ACCEPTING), wrong_amounts=tuple(wrong)
    )


def find_withdrawal(view: StoreReader, rights: AccessRights, trade: str, later: str) -> TradeAction | None:
    """Return the action by which a user can now withdraw what a later trade replaces of a trade, if any."""
    found = find_available_actions(
        view, rights, trade, lambda one: one.act is Act.WITHDRAW and one.successor in ("", later)
    )
    is_by_fund = found.standing is not None and bool(find_single_funds(found.standing.own_groups))
    return next((one for one in found.offers if bool(one.successor) is is_by_fund), None)


def would_reopen(view: StoreReader, lei: str, offer: TradeAction) -> bool:
    """Return whether an action is a consent that would turn the agreed trade into a break."""
    return (
        offer.act is Act.CONSENT
        and try_messages(view.connection, view.network_state, lei, offer.groups).is_break
    )


def build_all_actions(standing: PartyTradeState) -> tuple[TradeAction, ...]:
    """Build every action that a trade's state allows, except the corrections that need typed figures."""
    if not standing.parties:  # it is cancelled
        return standing.decisions
    return (
        *build_pairings(standing),
        *build_tariff_corrections(standing),
        *build_actions(standing),
        *build_own_requests(standing),
        *standing.decisions,
        *build_reinstructions(standing),
        *build_recalculations(standing),
        *build_cancellations(standing),
        *build_fund_withdrawals(standing),
    )


def _does_its_job(standing: PartyTradeState, offer: TradeAction, result: MatchRun) -> bool:
    """Return whether a dry run of an action has the effect that the action's name promises."""
    if offer.act in ACCEPTING:
        return result.predicted in (PredictedResult.AGREES, PredictedResult.FITS)
    if result.predicted in (None, PredictedResult.REFUSED):
        return False
    if offer.partner is not None:
        return any(half.other == offer.partner.trade for half in result.sides)
    if offer.act is Act.WITHDRAW and standing.is_agreed:
        # Withdrawn affirmations reopen the trade, which cancels its instructions too.
        is_partial = bool(offer.successor) or not standing.has_sent
        return result.change is not None and (result.change.cancels or is_partial)
    if offer.is_as_stated:
        return result.change is not None and not result.change.cancels
    if offer.is_by_tariff or (offer.act is Act.RETRACT and standing.is_agreed):
        return True
    return not result.agrees  # a trade must not become agreed by a cancellation


def is_served_here(view: StoreReader, institution: str) -> bool:
    """Return whether this SP submits messages for an institution now. A shadow node submits none."""
    return not view.network.shadow and institution in view.network_state.now.served_by(view.settings.sp)
