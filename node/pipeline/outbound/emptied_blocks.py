"""End the copy of a block once its author has cancelled the last of its funds.

A firm may cancel fund by fund what a client got as one message, such as a FIX AllocationInstruction. That
format cannot cancel a single fund, so the last cancellation stands for all of them. While the cancellations
are only requests, node.pipeline.contracts.rebooked_copies applies instead.
"""

from collections.abc import Sequence

from canonical.contracts.facade import Stating, message_of
from canonical.contracts.state import View
from canonical.message import Cancellation, Kind, Message, Role
from node.pipeline.clients.client import Client
from node.pipeline.history.by_reference import pair_key

_FUND_KINDS = {
    Role.BROKER: (Kind.CONFIRMATION,),
    Role.INVESTOR: (Kind.ALLOCATION_INSTRUCTION, Kind.INVESTOR_CALCULATION),
}


def end_emptied_block(
    view: View, client: Client, messages: Sequence[Message], sender: str
) -> Sequence[Message]:
    """Return an entry's messages as they are to be copied to a client. view: the state after the entry."""
    cancellation, *statements = messages
    if not isinstance(cancellation, Cancellation) or cancellation.account is None:
        return messages
    author = Role.BROKER if sender == cancellation.broker.lei else Role.INVESTOR
    kinds, block = _FUND_KINDS[author], cancellation.cancels
    # Such a client has had a copy of each fund's cancellation.
    if Kind.CANCELLATION in client.settings.copies or any(map(client.copies_each_fund, kinds)):
        return messages
    # Ending the block now would unbook the funds that still stand.
    records = (message_of(view, pair_key(cancellation), author, kind, block) for kind in kinds)
    if any(record is not None and record.live for record in records):
        return messages
    if not statements:
        return [cancellation.model_copy(update={"account": None})]
    # The replacement of one fund is a cancellation and new figures under one reference, so it gets one copy.
    if all(isinstance(new, Stating) and new.reference == cancellation.reference for new in statements):
        return [new.model_copy(update={"replaces": block}) for new in statements]
    return messages
