"""Load a trade's state, as one party sees it, from the store."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import chain
from typing import NamedTuple

from adapters.clock import current_time
from canonical.agreed.record import AgreedTrade
from canonical.calculation.calculation import Calculation
from canonical.contracts.facade import account_key
from canonical.identifiers import Party
from canonical.message import CalculationRequest, Kind, Message, Role
from canonical.result import Partner, Result, TradeStatus, parting
from canonical.rules import Rules
from canonical.settlement.agreed import AgreedFund, add_settlement_details
from node.consortium.network_state.rules_history import LATEST, RulesUnavailableError
from node.core.store.archive_table import count_entries
from node.pipeline.history.agreed_trades import find_agreed, load_last_revision, states_agreement
from node.pipeline.history.cancelled_trades import load_statements
from node.pipeline.history.trade_results import iter_results
from node.pipeline.settlement.checks.facts import load_detail_inputs
from node.pipeline.settlement.checks.missing_details import load_guest_sides
from node.pipeline.settlement.details.provisional_ssis import without_provisional_ssis
from node.pipeline.terms.tariff_amounts import awaits_brokers_terms, calculate_alone, find_signed_tariff
from node.pipeline.trade_notes.clearance import list_possible_duplicates
from node.pipeline.trade_view.drafts import Draft, find_reopener
from node.pipeline.trade_view.dry_run import build_consent, try_messages
from node.pipeline.trade_view.own_terms import find_record
from node.pipeline.trade_view.pairing import find_near_match
from node.pipeline.trade_view.sides import TradeSide, is_withheld, read_side
from node.pipeline.trade_view.trade_summary import TradeSummary, read_trade
from node.reporting.breaks.agreed_trades.due_revisions import find_due_revision
from node.reporting.breaks.base.open_trade import OTHER
from node.reporting.breaks.open_trades.overruled_trades import OverruledFinder
from node.reporting.breaks.open_trades.signed_tariff import (
    calculate_by_tariff,
)
from node.reporting.breaks.queue.ssi_items import list_unkept
from node.reporting.inspection.released_state import ReleasedState, read_released_state
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.decisions import list_decisions
from node.workflow.trade_actions.offers import DEFAULT_RULES, LikelyPartner, OwnResponse, PartyTradeState
from node.workflow.trade_actions.replaced_funds import find_single_funds
from node.workflow.trade_actions.restatement import Calculated, Group, Stating

_DISPUTING = (Kind.BLOCK_RESPONSE, Kind.ALLOCATION_RESPONSE)
_OPEN = (
    TradeStatus.UNMATCHED,
    TradeStatus.PENDING,
    TradeStatus.MISMATCHED,
    TradeStatus.DISQUALIFIED,
    TradeStatus.UNKNOWN,
)


def load_party_state(view: StoreReader, institution: str, trade: str) -> PartyTradeState | None:
    """Load a trade's state as one party sees it; None if it is no party, or the result is not yet final."""
    half = read_side(view.connection, trade)
    stored, final = read_trade(view.connection, trade), read_released_state(view, trade)
    if stored is None or institution not in (stored.summary.broker, stored.summary.investor):
        return None
    # Nobody may act on a result that is not final.
    if final.awaited:
        return None
    role = Role.BROKER if institution == stored.summary.broker else Role.INVESTOR
    state = PartyTradeState(trade, final.last.position if final.last else 0, role)
    # The matching keeps no side of a cancelled trade.
    if half is None:
        return _load_cancelled(view, institution, state)

    pairing = _read_pairing(view, half, role, stored.summary.status)
    state = _add_statements(view, state, pairing, stored.summary, final)
    state = _add_remedies(view, institution, state, pairing, stored.summary)
    if pairing.is_unagreed:
        return _add_earlier_answers(view, state, stored.summary)
    if pairing.their_draft:
        return _add_their_draft(view, state, half, pairing.their_draft)
    return state


class _Pairing(NamedTuple):
    """The sides of a trade, and their pending changes.

    half: the side with the trade's id, which may be either firm's. paired: its partner.
    compared: its partner, or else the side of its near match.
    is_unagreed: the trade is open, no change is pending, and it has no equally good candidates.
    """

    half: TradeSide
    paired: TradeSide | None
    near_match: Partner | None
    compared: TradeSide | None
    their_draft: Draft | None
    own_draft: Draft | None
    is_unagreed: bool

    @property
    def sides(self) -> tuple[TradeSide, ...]:
        """The sides of this very trade. A near match is another trade."""
        return (self.half,) if self.paired is None else (self.half, self.paired)


def _read_pairing(view: StoreReader, half: TradeSide, role: Role, status: TradeStatus) -> _Pairing:
    paired = read_side(view.connection, half.other)
    is_alone = paired is None and status is TradeStatus.UNMATCHED
    # A side without a partner is compared with the trade that it was probably meant for.
    near_match = find_near_match(view.connection, half.id) if is_alone else None
    compared = paired if near_match is None else read_side(view.connection, near_match.trade)

    their_draft, own_draft = half.find_draft(OTHER[role]), half.find_draft(role)
    has_pending_change = their_draft is not None or own_draft is not None
    is_unagreed = status in _OPEN and not has_pending_change and not half.candidates
    return _Pairing(half, paired, near_match, compared, their_draft, own_draft, is_unagreed)


def _add_statements(
    view: StoreReader, state: PartyTradeState, pairing: _Pairing, summary: TradeSummary, final: ReleasedState
) -> PartyTradeState:
    """Add what each firm has stated, and how far the two agree."""
    half, role = pairing.half, state.role
    messages = _read_sides(view, role, filter(None, (half, pairing.compared)))
    agreed = find_record(view.connection, summary)

    is_own_half = half.role is role
    own_side = half if is_own_half else pairing.paired
    their_side = next((side for side in pairing.sides if side.role is not role), None)
    has_near_match = pairing.near_match is not None
    # Without a result or a near match, the party's own side has nothing to be agreed with.
    is_only_own = is_own_half and final.last is None and not has_near_match
    # A fund in several parts is agreed only if all of them are.
    matched = (key for key, parts in final.funds.items() if all(part.status.is_matched for part in parts))

    return replace(
        state,
        own_draft=pairing.own_draft,
        requested=pairing.own_draft.messages if pairing.own_draft else (),
        position=max(messages.position, state.position),
        own_groups=messages.own,
        superseded=_load_superseded(view, state.trade, own_side, messages.own),
        their_messages=messages.theirs,
        waits=messages.waits,
        matched=frozenset(matched),
        is_open=pairing.is_unagreed and not is_only_own,
        block_differs=has_near_match or bool(parting(final.block_differences)),
        parties=(Party(lei=half.broker), Party(lei=half.investor)),
        is_agreed=half.agreed,
        rules=_load_rules(view, half, agreed),
        is_near_match=has_near_match and not is_own_half,
        alleged=their_side.sources if their_side is not None else (),
        responses=_list_responses(their_side) if their_side is not None else (),
        partners=_list_partners(view, role, half, pairing.near_match),
        agreed=agreed,
        has_trust_bank=any(map(_has_trust_bank, pairing.sides)),
    )


def _add_remedies(
    view: StoreReader, lei: str, state: PartyTradeState, pairing: _Pairing, summary: TradeSummary
) -> PartyTradeState:
    """Add what the party may put right or decide. Each is loaded only at the stage where it applies."""
    trade, agreed = state.trade, state.agreed
    # Corrected rules or calendars revise an agreed record.
    revision = find_due_revision(view, summary, current_time()) if agreed else None
    # Until agreement, the party may correct its own amounts to the signed tariff.
    tariff = _load_tariff(view, summary, state.own_groups, pairing.paired) if pairing.is_unagreed else ()
    # After agreement, a changed SSI may have outdated the instructions.
    outdated = list_unkept(view.connection, lei, trade) if state.is_agreed else ()
    decisions = tuple(list_decisions(view, lei, trade, agreed))
    # A later trade may take the place of funds that the party has sent singly.
    successors: tuple[tuple[str, AgreedTrade], ...] = ()
    if agreed and find_single_funds(state.own_groups):
        successors = _load_successors(view, trade, agreed)
    return replace(
        state, revision=revision, tariff=tariff, outdated=outdated, decisions=decisions, successors=successors
    )


def _add_earlier_answers(view: StoreReader, state: PartyTradeState, trade: TradeSummary) -> PartyTradeState:
    """Add what an answer to a conflict, or a consent, has left to do about an open trade."""
    if (overruling := OverruledFinder().of(view, [trade]).get(trade.id)) is None:
        trades = (trade.id, *(one.trade for one in state.partners))
        has_asked = any(find_reopener(view.connection, one) is state.role for one in trades)
        return replace(state, is_counterpartys_turn=has_asked)
    if not state.has_sent:
        return replace(state, is_counterpartys_turn=True)
    if (record := find_agreed(view.connection, overruling.trade)) is None:
        return state
    partner = LikelyPartner(overruling.trade, overruling.references, record.terms, (), frozenset())
    return replace(state, overruling=(partner, record))


def _add_their_draft(
    view: StoreReader, state: PartyTradeState, half: TradeSide, draft: Draft
) -> PartyTradeState:
    return replace(
        state,
        their_draft=draft,
        asked=draft.messages,
        cancels=draft.cancels,
        adopted=_try_adoption(view, half, draft),
        agreed_details=_load_details(view, half, state.role),
    )


def _load_cancelled(view: StoreReader, lei: str, state: PartyTradeState) -> PartyTradeState | None:
    """Complete the state of a cancelled trade whose instructions may still be live; else return None."""
    decisions = tuple(list_decisions(view, lei, state.trade, None))
    return replace(state, is_open=False, decisions=decisions) if decisions else None


def _load_successors(
    view: StoreReader, trade: str, agreed: AgreedTrade
) -> tuple[tuple[str, AgreedTrade], ...]:
    """Load the trades that were held as possible duplicates of an agreed one."""
    end = count_entries(view.connection)
    later = list_possible_duplicates(view.connection, trade, agreed.terms.trade_date)
    return tuple((one, record) for one in later if (record := load_last_revision(view.connection, one, end)))


def _load_tariff(
    view: StoreReader, trade: TradeSummary, groups: Sequence[Group], paired: TradeSide | None
) -> tuple[Calculation, ...]:
    """Calculate an open trade by the signed tariff, if the party states amounts that may depart from it."""
    own = [one for one in chain(*groups) if isinstance(one, Calculated)]
    rules = find_signed_tariff(view.network_state, (trade.broker, trade.investor), trade.trade_date)
    if rules is None or not own:
        return ()
    if paired is None and any(awaits_brokers_terms(rules, one) for one in own):
        return ()
    if (whole := calculate_by_tariff(view, trade)) is not None:
        return (whole,)
    # Single confirmations have no block until the counterparty sends one.
    return () if paired else tuple(filter(None, (calculate_alone(view.network_state, one) for one in own)))


def _try_adoption(view: StoreReader, half: TradeSide, change: Draft) -> AgreedTrade | None:
    """Return the record that consent to an adoption would give. The request itself has no figures."""
    if not all(isinstance(one, CalculationRequest) for one in change.messages):
        return None
    consent = build_consent(half.broker if change.by is Role.BROKER else half.investor, change.messages[0])
    results = try_messages(view.connection, view.network_state, consent.sender, [consent.messages]).results
    return results[-1].agreed if results else None


def _load_details(view: StoreReader, first: TradeSide, role: Role) -> tuple[AgreedFund, ...]:
    """Load the agreed funds with the settlement details from which they are instructed."""
    results = map(Result.model_validate_json, iter_results(view.connection, first.id))
    result = next(filter(states_agreement, results), None)
    inputs = load_detail_inputs(view.connection, result, first.other) if result else None
    if result is None or inputs is None:
        return ()
    instructed, funds = load_guest_sides(view.connection, result), list[AgreedFund]()
    for one in add_settlement_details(*inputs):
        own = one.last_known.get(role) or getattr(instructed.get(account_key(one.account)), role.value, None)
        funds.append(replace(one, last_known=one.last_known | {role: own}))
    return tuple(funds)


def _load_superseded(
    view: StoreReader, trade: str, own: TradeSide | None, own_groups: Sequence[Group]
) -> tuple[Group, ...]:
    """Load the party's last agreed statements, if only its consent to an amendment is in force."""
    if (
        own is None
        or not own.agreed
        or any(isinstance(one, Stating) for together in own_groups for one in together)
    ):
        return ()
    if not own.can_replace_consent():
        return ()
    groups = defaultdict[str, list[Message]](list)
    for result in filter(
        states_agreement, map(Result.model_validate_json, iter_results(view.connection, trade))
    ):
        sources = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
        for one in load_statements(
            view.connection, result, (one for one in sources if one.author is own.role)
        ):
            groups[one.source.raw].append(without_provisional_ssis(one.message))
        if groups:
            break
    return tuple(map(tuple, groups.values()))


def _has_trust_bank(half: TradeSide) -> bool:
    return any(one.source.kind is Kind.TRUST_BANK_AFFIRMATION for one in half.responses)


class _Sides(NamedTuple):
    """Both sides' messages in force, as in PartyTradeState. position: of the last."""

    position: int
    own: tuple[tuple[Message, ...], ...]
    theirs: tuple[Message, ...]
    waits: bool


def _read_sides(view: StoreReader, role: Role, halves: Iterable[TradeSide]) -> _Sides:
    own, theirs, waiting, last = list[tuple[Message, ...]](), list[Message](), list[Message](), 0
    for one in halves:
        for position, messages in one.list_messages():
            last = max(last, position)
            if one.role is role:
                own.append(tuple(map(without_provisional_ssis, messages)))  # intake chooses anew
            else:
                for message in messages:
                    (waiting if is_withheld(view.connection, message) else theirs).append(message)
    return _Sides(last, tuple(own), tuple(theirs), bool(waiting))


def _load_rules(view: StoreReader, half: TradeSide, agreed: AgreedTrade | None) -> Rules:
    """Return the trade's rules. A reader without the signed documents gets the defaults."""
    try:
        return view.network_state.rules_for(
            half.broker, half.investor, half.terms.trade_date, agreed.rules_as_of if agreed else LATEST
        )
    except RulesUnavailableError:
        return DEFAULT_RULES


def _list_responses(theirs: TradeSide) -> tuple[OwnResponse, ...]:
    """List the party's responses to the counterparty's statements. Its trust bank's are not its own."""
    return tuple(
        OwnResponse(one.source.reference, one.agreed, not one.agreed and one.source.kind in _DISPUTING)
        for one in theirs.responses
        if one.source.kind is not Kind.TRUST_BANK_AFFIRMATION
    )


def _list_partners(
    view: StoreReader, role: Role, half: TradeSide, meant: Partner | None
) -> tuple[LikelyPartner, ...]:
    """List the counterparty's near match, or the trades that fit the party's own equally well."""
    if meant is not None:
        names: tuple[str, ...] = (meant.trade if half.role is role else half.id,)
    else:
        names = half.candidates if half.role is role and half.other is None else ()
    apart = frozenset(one.field for one in meant.apart) if meant is not None else frozenset[str]()
    return tuple(
        LikelyPartner(
            trade=one.id,
            references=tuple(dict.fromkeys(each.reference for each in one.sources)),
            terms=one.terms,
            links=one.list_links(),
            apart=apart,
        )
        for name in names
        if (one := read_side(view.connection, name)) is not None and one.other is None
    )
