"""Publish a takeover: the block that starts a member's next host epoch (node.core.ledger.host_epoch)."""

import sqlite3
from typing import NamedTuple

from adapters.clock import epoch_microseconds
from adapters.messages import CodedText
from node.consortium.network_state.state import NetworkState
from node.consortium.network_state.vote_checks import TAKEOVER_MEMBERS_MIN
from node.core.base.version import read_release
from node.core.ledger.block import BLOCK_VERSION, Block, head_digest, sign_block
from node.core.ledger.entry import HostEntry, encode_entry
from node.core.ledger.host_epoch import takeover_number
from node.core.ledger.ledger import Ledger
from node.pipeline.publishing.block_builder import BlockKey
from node.pipeline.publishing.host_state import has_standby
from node.pipeline.publishing.later_entries import find_first_skipped


class SignedTakeover(NamedTuple):
    """A takeover's block number and bytes. It bypasses the outbox: the ledger alone decides who wins."""

    number: int
    raw: bytes

    async def publish(self, ledger: Ledger) -> None:
        """Append the block; repeating that is safe. Raises LedgerUnavailableError."""
        await ledger.append(self.raw, f"takeover-{head_digest(self.raw).hex()[:32]}")


def sign_takeover(
    network_state: NetworkState, key: BlockKey, sp: str, host: str, *, last: int
) -> SignedTakeover | None:
    """Sign the takeover that follows a member's block number `last`; None without its current key."""
    signing, number = key.now(), takeover_number(last)
    if signing is None:
        return None
    block = Block(
        BLOCK_VERSION, network_state.id, sp, number, epoch_microseconds(), (encode_entry(HostEntry(host)),)
    )
    return SignedTakeover(number, sign_block(block, signing))


def find_takeover_obstacle(
    connection: sqlite3.Connection, network_state: NetworkState, key: BlockKey, sp: str
) -> str | None:
    """Return why a member's standby may not take over, with the remedy; None if it may."""
    if (position := find_first_skipped(connection)) is not None:
        return CodedText("alarm_skipped_later", release=read_release(), position=position)
    if not network_state.is_takeover_enabled:
        return "the members have not enabled takeover: vote on it first (yakujo propose takeover)"
    if len(network_state.now.members) < TAKEOVER_MEMBERS_MIN:
        return f"takeover needs at least {TAKEOVER_MEMBERS_MIN} members: admit another"
    if not has_standby(connection, sp):
        return (
            "the active host works without a lease, and could keep delivering: give it [standby] with"
            " primary = true, and restart it"
        )
    if key.now() is None:
        return f"this host lacks the current signing key of {sp}: copy the active host's keys, and restart"
    return None
