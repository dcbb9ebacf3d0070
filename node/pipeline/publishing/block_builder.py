"""Build and sign blocks from the outbox, and store them before they are published.

At most two blocks are unconfirmed. The second is built while nodes still process the first, so that they need
not wait. An entry that changes who can read or sign must be read back before anything follows it.

The signing key can be replaced while the node runs. The next key is created in a folder beside the current
one, the members vote for it, and the node signs with it from the entry after that governance act. Members
accept one more block with the former key, so no second block is built during a key change.
"""

import sqlite3
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import date
from functools import partial
from typing import Final

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from adapters.clock import epoch_microseconds
from node.consortium.encryption.day_secrets import DaySecrets
from node.consortium.encryption.self_encryption import SelfCipher
from node.consortium.network.act_votes import ReplaceMemberKey
from node.consortium.network_state.shared_day import DayStep, SharedDay
from node.consortium.network_state.state import NetworkState
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import format_signing_key
from node.core.ledger.block import Block, parse_archived_block, sign_block
from node.core.ledger.entry import TimeEntry, encode_entry
from node.core.store import outbox_table
from node.core.store.store import read_setting
from node.pipeline.publishing.origins import OriginRecorder
from node.pipeline.publishing.outbox import ENTRIES_PER_BLOCK_MAX, BlockContents, Outbox
from node.pipeline.publishing.suspension import list_outdated_nodes
from node.pipeline.publishing.unconfirmed_blocks import (
    BlockRows,
    list_block_rows,
    load_unconfirmed_blocks,
    replace_block,
    store_block,
)

WORTH_A_SECOND: Final = ENTRIES_PER_BLOCK_MAX  # outbox rows; small blocks cost more per entry


class BlockKey:
    """Selects this service provider's current signing key from those `owned`. Writer thread only."""

    def __init__(self, sp: str, network_state: NetworkState, owned: Sequence[Ed25519PrivateKey]) -> None:
        self._sp = sp
        self._network_state = network_state
        self._owned = {format_signing_key(key.public_key()): key for key in owned}

    def now(self) -> Ed25519PrivateKey | None:
        """Return the signing key; None if this provider is no member or lacks its registered key."""
        member = next((m for m in self._network_state.now.nodes if m.sp == self._sp), None)
        return self._owned.get(member.signing_key) if member is not None else None

    @property
    def is_changing(self) -> bool:
        """Whether this node holds a key that awaits the members' vote, or such a vote is open."""
        pending = (act for act, _ in self._network_state.pending.values())
        return not self._owned.keys() <= set(self._network_state.past_keys(self._sp)) or any(
            isinstance(act, ReplaceMemberKey) and act.sp == self._sp for act in pending
        )


@dataclass(frozen=True, slots=True)
class UnconfirmedBlock:
    """A signed block not yet read back from the ledger. is_followed: another may be built meanwhile."""

    seq: int
    block: bytes
    is_followed: bool = False


class BlockBuilder:
    """Builds signed blocks from the outbox. days: None if the outbox has a fixed day. Writer thread only."""

    def __init__(self, network: bytes, key: BlockKey, outbox: Outbox, days: SharedDay | None = None) -> None:
        self.sp = outbox.sp
        self._network = network
        self._key = key
        self._outbox = outbox
        self._days = days
        self._last: UnconfirmedBlock | None = None

    def load_or_build(self, connection: sqlite3.Connection) -> tuple[UnconfirmedBlock, ...]:
        """Return the unconfirmed blocks, or a new one; none if idle or this provider is no member.

        A block is signed again if the key has been replaced: the old signature can no longer count, and had
        it counted before, the block would be confirmed.
        """
        key = self._key.now()
        if key is None:
            return ()
        found = []
        for seq, kept in load_unconfirmed_blocks(connection):
            raw = sign_block(parse_archived_block(kept), key)  # the same bytes where the key is the same
            if raw != kept:
                replace_block(connection, seq, raw)
            found.append(UnconfirmedBlock(seq, raw))
        if not found and (made := self.build_next(connection)) is not None:
            found.append(made)
        return tuple(found)

    def build_next(self, connection: sqlite3.Connection) -> UnconfirmedBlock | None:
        """Build and store one more block; None if nothing is queued or the block has to wait."""
        key, before = self._key.now(), list_block_rows(connection)
        if key is None or (before and not self._is_followed(connection, before)):
            return None
        selected = self._select(connection, before)
        if selected is None:
            return None
        seq = before[-1].seq + 1 if before else int(read_setting(connection, f"seq/{self.sp}") or 0) + 1
        block = Block(
            version=1,
            network=self._network,
            sp=self.sp,
            seq=seq,
            time=epoch_microseconds(),
            entries=selected.entries,
        )
        raw = sign_block(block, key)
        store_block(connection, seq, selected.ids, raw)
        self._last = UnconfirmedBlock(seq, raw, selected.is_followed)
        return self._last

    def _select(self, connection: sqlite3.Connection, before: Sequence[BlockRows]) -> BlockContents | None:
        match self._days.review(connection) if self._days is not None else DayStep.PUBLISH:
            case DayStep.ASK:
                return BlockContents((encode_entry(TimeEntry()),), ())
            case DayStep.WAIT:
                return None
            case DayStep.PUBLISH:
                return self._outbox.next_entries(connection, {row for one in before for row in one.rows})

    def _is_followed(self, connection: sqlite3.Connection, before: Sequence[BlockRows]) -> bool:
        """Return whether a second block can be built now, and is worthwhile."""
        last = self._last
        known = last is not None and last.is_followed and last.seq == before[0].seq
        return known and is_second_block_worthwhile(connection) and not self._key.is_changing


def make_block_builder(
    sp: str, network_state: NetworkState, secrets: DaySecrets, ring: KeyRing, fixed: Callable[[], date] | None
) -> tuple[BlockBuilder, Callable[[], date]]:
    """Return a node's block builder, and the source of its business day. fixed: replaces the shared day."""
    days, origins = SharedDay(sp, network_state), OriginRecorder(SelfCipher(network_state.id, sp, ring))
    is_withheld = partial(_has_outdated_node, network_state)
    outbox = Outbox(sp, secrets, fixed or (lambda: days.decided), origins, is_withheld)
    key = BlockKey(sp, network_state, ring.signing)
    return BlockBuilder(network_state.id, key, outbox, None if fixed else days), fixed or days.today


def _has_outdated_node(network_state: NetworkState, connection: sqlite3.Connection) -> bool:
    return bool(list_outdated_nodes(connection, network_state))


def is_second_block_worthwhile(connection: sqlite3.Connection) -> bool:
    """Return whether one block is unconfirmed and, going by row ids, the outbox can fill another."""
    before = list_block_rows(connection)
    if len(before) != 1 or not before[0].rows:
        return False
    return outbox_table.find_last_id(connection) - before[0].rows[-1] >= WORTH_A_SECOND
