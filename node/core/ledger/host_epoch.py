"""Host epochs: which of a member's hosts may publish its blocks.

A block's number carries its epoch: number // EPOCH_SPAN. A member that never had a standby stays in epoch 0.
A takeover is the first block of the next epoch, and holds one entry that names the new host. Every number of
an earlier epoch is then in the past, so no block of the old host can count again.

A lock service or an election would be a second consensus, which can disagree with the ledger. An epoch spans
10¹² numbers: if a takeover used the next number, a busy old host would always win. Members must vote for
takeovers first, because all nodes have to judge such a block alike.

- The first host starts epoch 1 itself, to show that it keeps a lease. No standby takes over from epoch 0.
- A host may die after any block, so a block ends with a transaction, unless that is too large.
- The standby's nats-server holds no replica: a frozen host would return as a second server with the same
  vote. The dead host's vote is therefore missing, and the network needs three members.
"""

from contextlib import suppress

from node.core.ledger.block import Block
from node.core.ledger.entry import EntryInvalidError, HostEntry, decode_entry

EPOCH_SPAN = 10**12
SUPERSEDED = "superseded"
"""The fault of a block whose host had lost its role, or of a takeover that came second."""


def epoch_of(number: int) -> int:
    """Return the host epoch of a block number."""
    return number // EPOCH_SPAN


def takeover_number(last: int) -> int:
    """Return the number of the takeover that follows a member's block number `last`."""
    return (epoch_of(last) + 1) * EPOCH_SPAN + 1


def is_takeover_number(number: int) -> bool:
    """Return whether a valid block with this number is a takeover."""
    return number > EPOCH_SPAN and number % EPOCH_SPAN == 1


def find_new_host(block: Block, last: int) -> str | None:
    """Return the host that a block makes active after its member's block `last`; None if no takeover."""
    if block.seq == takeover_number(last) and len(block.entries) == 1:
        with suppress(EntryInvalidError):
            entry = decode_entry(block.entries[0])
            return entry.host if isinstance(entry, HostEntry) else None
    return None


def is_superseded(number: int, last: int) -> bool:
    """Return whether a block number is of a past epoch, or that of a takeover which is already decided."""
    epoch = epoch_of(last)
    return epoch > 0 and number <= epoch * EPOCH_SPAN + 1
