"""Build the correction that pairs a firm's trade with a likely partner from the counterparty. Pure."""

from collections.abc import Iterator
from dataclasses import replace

from canonical.contracts.facade import OWN_BLOCK
from canonical.identifiers import LINKS_MAX, LinkKind
from canonical.message import AllocationInstruction, Message, Role
from node.consortium.setup.page_settings import Act
from node.workflow.trade_actions.amendments import build_agreed_confirmation
from node.workflow.trade_actions.offers import (
    ACT_MESSAGES_MAX,
    LikelyPartner,
    PartyTradeState,
    TradeAction,
    assign_references,
    is_valid_message,
)
from node.workflow.trade_actions.restatement import (
    UNNAMED,
    Group,
    Stating,
    figures_by_account,
    restate_messages,
)

_CHANGES_AMOUNTS = frozenset({"side", "quantity"})


def build_pairings(standing: PartyTradeState) -> Iterator[TradeAction]:
    """Yield one action for each likely partner for which the firm's messages can be corrected."""
    for partner, groups in _list_corrections(standing):
        messages = [one for together in groups for one in together]
        if 0 < len(messages) <= ACT_MESSAGES_MAX and all(map(is_valid_message, messages)):
            group_messages = assign_references(standing, Act.PAIR, groups)
            yield TradeAction(Act.PAIR, group_messages, is_bond=standing.is_bond, partner=partner)


def _list_corrections(standing: PartyTradeState) -> Iterator[tuple[LikelyPartner, list[Group]]]:
    """Yield each partner, with the replacements that would pair the firm's messages with it."""
    own = standing.own_groups
    if standing.overruling is not None:
        partner, record = standing.overruling
        if (agreed := build_agreed_confirmation(standing, record)) is not None:
            yield partner, list(restate_messages(own, [agreed], frozenset(), with_block=True))
    for partner in standing.partners:
        if _CHANGES_AMOUNTS.isdisjoint(partner.apart):
            yield partner, [tuple(_corrected(one, partner, standing.role) for one in each) for each in own]
        else:
            yield partner, _with_their_figures(standing)


def _corrected(message: Message, partner: LikelyPartner, role: Role) -> Message:
    """Replace a message by one with the partner's dates, security or references. Its amounts stay."""
    update: dict[str, object] = {"reference": UNNAMED, "replaces": message.reference}
    if not isinstance(message, Stating):
        return message.model_copy(update=update)
    terms, theirs = message.terms, partner.terms
    if "trade_date" in partner.apart:
        terms = replace(terms, trade_date=theirs.trade_date, settlement_date=theirs.settlement_date)
    if "instrument" in partner.apart:
        terms = replace(terms, instrument=theirs.instrument)
    kinds = {kind for kind in LinkKind if kind.value in partner.apart}
    if not partner.apart:  # several trades fit equally well: name this one
        kinds = {kind for side, kind in OWN_BLOCK.items() if side is not role}
    taken = [link for link in partner.links if link.kind in kinds or link.kind is OWN_BLOCK[role]]
    links = dict.fromkeys((*(link for link in message.links if link.kind not in kinds), *taken))
    return message.model_copy(update={**update, "terms": terms, "links": tuple(links)[:LINKS_MAX]})


def _with_their_figures(standing: PartyTradeState) -> list[Group]:
    """Take the partner's side or quantity. Amounts depend on both, so the partner's amounts come along."""
    own = figures_by_account(one for together in standing.own_groups for one in together)
    if standing.waits or (own and not figures_by_account(standing.their_messages)):
        return []
    groups = restate_messages(standing.own_groups, standing.their_messages, frozenset(), with_block=True)
    return [tuple(map(_with_whole_block, together)) for together in groups]


def _with_whole_block(message: Message) -> Message:
    """Give the only fund of an allocation the block's quantity."""
    if not isinstance(message, AllocationInstruction) or len(message.allocations) != 1:
        return message
    return replace(message, allocations=(replace(message.allocations[0], quantity=message.block.quantity),))
