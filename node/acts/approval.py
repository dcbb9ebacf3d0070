"""Four-eyes approval: which actions need a second user, and which proposals are pending."""

import hashlib
from collections.abc import Iterable, Iterator
from datetime import date, timedelta
from typing import NamedTuple

from pydantic import TypeAdapter

from canonical.message import Message
from node.acts.effect import Effect
from node.acts.offers import Offer, offers
from node.acts.reading import standing_of
from node.acts.restating import Group, figures_in
from node.casework.deed import Deed, Did, deeds
from node.inspection.view import View
from node.setup.page_settings import Act, ApprovalSettings

DAYS_BACK = 7  # in which a proposal can be approved
_SAID: TypeAdapter[tuple[tuple[Message, ...], ...]] = TypeAdapter(tuple[tuple[Message, ...], ...])


class Proposal(NamedTuple):
    """An action on a trade that one user has proposed and another must approve."""

    deed: Deed
    offer: Offer


def needs_approval(rules: Iterable[ApprovalSettings], effect: Effect) -> bool:
    """Tell whether one of a firm's rules asks for a second person. An unknown amount counts as large."""
    return any(
        (not rule.acts or not effect.acts.isdisjoint(rule.acts))
        and (effect.amount is None or effect.amount >= rule.above)
        for rule in rules
    )


def proposal_mark(proposal: str) -> str:
    """Shorten a proposal's id to the mark by which its messages are known once they are sent."""
    return hashlib.sha256(proposal.encode()).hexdigest()[:16]


def said_in(offer: Offer) -> str:
    """Return a correction's messages as JSON; empty for other actions, which follow from the trade."""
    return _SAID.dump_json(offer.said, exclude_none=True).decode() if offer.act is Act.CORRECT else ""


def proposals(
    view: View, institution: str, *, trade: str | None = None, today: date | None = None
) -> Iterator[Proposal]:
    """Yield the proposals that can still be approved, oldest first: for one trade or recent days."""
    first = today - timedelta(days=DAYS_BACK) if today is not None else None
    known = [one.deed for one in deeds(view.connection, institution, trade=trade, first=first)]
    answered = {deed.about for deed in known if deed.did in (Did.APPROVED, Did.TURNED_DOWN)}
    for deed in known:
        if deed.did is Did.PROPOSED and deed.id not in answered:
            offer = _offer(view, deed)
            if offer is not None:
                yield Proposal(deed, offer)


def trade_of(proposal: str) -> str:
    """Extract the trade id from a proposal's id."""
    return proposal.split(":")[1] if ":" in proposal else proposal


def proposal_of(view: View, institution: str, name: str) -> Proposal | None:
    """Find a proposal by id, answered or not; None if the trade has changed since."""
    for one in deeds(view.connection, institution, trade=trade_of(name)):
        if one.deed.id == name and one.deed.did is Did.PROPOSED:
            offer = _offer(view, one.deed)
            return Proposal(one.deed, offer) if offer is not None else None
    return None


def _offer(view: View, deed: Deed) -> Offer | None:
    """Rebuild the proposed action, if the trade is still as the proposer saw it."""
    standing = standing_of(view, deed.institution, deed.trade)
    if standing is None or standing.position != deed.position:
        return None
    if not deed.messages:
        return next((one for one in offers(standing) if one.name == deed.offer), None)
    said: tuple[Group, ...] = _SAID.validate_json(deed.messages)
    funds = figures_in(message for together in said for message in together)
    return Offer(Act.CORRECT, said, tuple(part for of in funds.values() for part in of))
