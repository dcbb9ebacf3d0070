"""List the work queue's items for relationships that the other side has proposed or ended."""

from collections.abc import Iterator
from typing import NamedTuple

from node.consortium.network.act import StartRelationship
from node.consortium.network.act_descriptions import SHORT_DIGITS
from node.consortium.network_state.state import NetworkState
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.dismissals import build_item_key
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.queue.queue_item_builder import NO_NAME, QueueItemBuilder


class MissingSignature(NamedTuple):
    """A relationship that `other` has signed and `signer` has not. proposal: its short id."""

    proposal: str
    signer: str
    other: str


def list_missing_signatures(state: NetworkState) -> Iterator[MissingSignature]:
    """Yield the relationships that wait for their second signature."""
    for name, (act, signed) in state.pending.items():
        if isinstance(act, StartRelationship):
            sides = (act.investor, act.broker) if act.broker in signed else (act.broker, act.investor)
            yield MissingSignature(name[:SHORT_DIGITS], *sides)


def list_relationship_items(builder: QueueItemBuilder) -> Iterator[QueueItem]:
    """Yield an item for each proposal and ending, due today. An ending brought forward is a new item."""
    for one in list_missing_signatures(builder.view.network_state):
        if one.signer == builder.institution:
            key = build_item_key("relationship", *one)
            yield builder.without_trade(
                builder.at,
                QueueCause.RELATIONSHIP,
                key=key,
                dismissible=key,
                reference=NO_NAME,
                title=words("queue_relationship_proposed", firm=builder.view.name_of(one.other)),
                step=words("advice_relationship_proposed", proposal=one.proposal),
            )
    for sides, ending in builder.view.network_state.departures.endings.items():
        if builder.institution in sides and builder.institution != ending.institution:
            key = build_item_key("relationship", *sides, ending.institution, str(ending.number))
            firm = builder.view.name_of(ending.institution)
            yield builder.without_trade(
                builder.at,
                QueueCause.RELATIONSHIP,
                key=key,
                dismissible=key,
                reference=NO_NAME,
                title=words("queue_relationship_ended", firm=firm, day=ending.last_trade_date.isoformat()),
                step=words("advice_relationship"),
            )
