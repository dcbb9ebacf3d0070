"""Build "cancel and instruct again": an amendment that gives an agreed trade's funds their present SSIs.

The counterparty's instruction names the same accounts, so it has to consent, and both are then replaced. The
amendment states the agreed figures, which may not be those that the firm first sent. A sponsor
states its guest's changed SSI in the same way.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain

from canonical.agreed.record import AgreedTrade
from canonical.contracts.facade import account_key
from canonical.message import CalculationRequest, Confirmation, Message, Role
from canonical.settlement.annotations import (
    AnnotationKind,
    annotate,
    list_parts,
    list_settlements,
    read_annotations,
    with_settlements,
)
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import Settlement
from node.consortium.setup.page_settings import Act
from node.pipeline.settlement.details.contradictions import OutdatedInstruction
from node.pipeline.trade_view.dry_run import PredictedResult, try_messages
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.offers import (
    PartyTradeState,
    TradeAction,
    assign_references,
    is_valid_message,
)
from node.workflow.trade_actions.restatement import UNNAMED, Group, Stating, restate_messages

_OF_PARTIES = (AnnotationKind.DETAIL, AnnotationKind.CHAIN, AnnotationKind.CUSTODIAN)


def build_reinstructions(state: PartyTradeState) -> Iterator[TradeAction]:
    """Yield an action for each of the firm's submissions that is the latest about an outdated fund."""
    # An SSI that was only removed leaves no details to instruct with.
    remaining = {fund.instruction.account.code: fund for fund in state.outdated if fund.replacements}
    if not remaining or state.agreed is None:
        return
    # The action is an amendment, so a pending change must be answered first.
    if state.asked or state.requested:
        return

    groups = list(_iter_statements(state))
    has_funds = any(map(list_parts, chain.from_iterable(groups)))
    for group in reversed(groups):
        if has_funds:
            # A submission can restate the details of the funds that it names.
            codes = {part.account.code for message in group for part in list_parts(message)}
        elif _share_new_ssi(remaining.values(), state.agreed):
            # The firm has sent only notices, and a notice has a single SSI for all funds.
            codes = set(remaining)
        else:
            continue
        outdated = tuple(remaining.pop(code) for code in sorted(codes & remaining.keys()))
        if not outdated:
            continue
        messages = _with_present_ssis(
            _restate(group, state.agreed), outdated, state.role, has_funds=has_funds
        )
        if all(map(is_valid_message, messages)):
            yield TradeAction(
                Act.REINSTRUCT, assign_references(state, Act.REINSTRUCT, (messages,)), outdated=outdated
            )


def _iter_statements(state: PartyTradeState) -> Iterator[Group]:
    """Yield the firm's statements by submission, without responses. Superseded ones come first."""
    for group in (*state.superseded, *state.own_groups):
        if statements := tuple(message for message in group if isinstance(message, Stating)):
            yield statements


def _share_new_ssi(outdated: Collection[OutdatedInstruction], agreed: AgreedTrade) -> bool:
    """Return whether the firm's own SSI has changed for every fund of a trade, and to the same one."""
    ssis = [fund.ssi for fund in outdated]
    return all(ssis) and len(ssis) == len(agreed.funds) and len(set(ssis)) == 1


def _with_present_ssis(
    messages: Group, outdated: Sequence[OutdatedInstruction], own_role: Role, *, has_funds: bool
) -> Group:
    """Put the present SSIs of the outdated funds into messages."""
    if has_funds:
        # Either side's details may change, as a sponsor states its guest's too.
        roles = tuple(Role)
        by_fund = {fund.instruction.account.code: fund.replacements for fund in outdated}
    else:
        # A notice gets only the firm's own SSI, which is the same for all funds.
        roles = (own_role,)
        by_fund = {"": outdated[-1].replacements}
    for role in roles:
        if ssis := {code: sides[role] for code, sides in by_fund.items() if role in sides}:
            messages = tuple(_with_ssis(message, role, ssis) for message in messages)
    return messages


def _restate(group: Group, agreed: AgreedTrade) -> Group:
    """Return replacements of messages, with the agreed figures of their funds."""
    own = {account_key(part.account) for one in group for part in list_parts(one)}
    parts = [one for one in agreed.parts if account_key(one.figures.account) in own] or agreed.parts[:1]
    funds = tuple(
        replace(one.figures, settlement=Settlement(conditions=one.conditions) if one.conditions else None)
        for one in parts
    )
    record = Confirmation(
        reference=UNNAMED,
        broker=group[0].broker,
        investor=group[0].investor,
        terms=parts[0].terms,
        funds=funds,
    ).model_copy(update={"block": agreed.block})
    stepped_out = {account_key(one.account) for one in agreed.stepped_out or ()}
    unchanged = tuple(
        one.model_copy(update={"reference": UNNAMED, "replaces": one.reference}) for one in group
    )
    return next(restate_messages((group,), (record,), stepped_out, with_block=True), unchanged)


def _with_ssis(message: Message, role: Role, ssis: Mapping[str, StandingDetail]) -> Message:
    """Replace one side's details. ssis: by fund code, which is empty for a notice."""
    codes = [one.account.code for one in list_parts(message)] or [""]
    settlements = list_settlements(message)
    for number, old in enumerate(one or Settlement() for one in tuple(settlements)):
        if (ssi := ssis.get(codes[number])) is not None:
            new = {"place": ssi.place or old.place, role.value: ssi.own or getattr(old, role.value)}
            settlements[number] = old.model_copy(update=new)
    annotations = list(read_annotations(message))
    for one in [one for one in annotations if one.kind in _OF_PARTIES and one.side is role]:
        annotations.remove(one)
        if others := tuple(code for code in one.funds or codes if code and code not in ssis):
            annotations.append(one._replace(funds=others))
    return annotate(with_settlements(message, settlements), annotations)


def keeps_agreed_figures(view: StoreReader, lei: str, state: PartyTradeState, action: TradeAction) -> bool:
    """Dry-run an amendment with its consent; return whether the trade stays agreed at the same figures.

    For a recalculation, those are the revised ones.
    """
    result = try_messages(view.connection, view.network_state, lei, action.groups, with_consent=True)
    # A result has no record before matching/6, or while a trust bank has yet to affirm.
    agreed = result.results[-1].agreed if result.results else None
    is_adoption = isinstance(action.groups[0][0], CalculationRequest)
    is_same = (agreed is None and not is_adoption) or _list_figures(agreed) == _list_figures(
        action.revised or state.agreed
    )
    return result.predicted is PredictedResult.AGREES and is_same


def _list_figures(agreed: AgreedTrade | None) -> dict[str, object]:
    parts = agreed.parts if agreed is not None else ()
    return {
        one.id: (
            one.figures.quantity,
            one.figures.net,
            one.figures.settlement_amount,
            one.terms.settlement_date,
            one.conditions,
        )
        for one in parts
    }
