"""The status of the network's members and of ledger time, from this node's copy of the ledger."""

import datetime
import sqlite3
from collections.abc import Iterator, Sequence
from zoneinfo import ZoneInfo

from adapters.clock import epoch_microseconds
from adapters.messages import CodedText
from node.consortium.network.act import JointStatement
from node.consortium.network.act_descriptions import SHORT_DIGITS, describe_act
from node.consortium.network_state.ledger_time import (
    MicrosecondClock,
    from_microseconds,
    read_last_block_times,
    read_ledger_time,
)
from node.consortium.network_state.state import NetworkState
from node.core.base.output_model import OutputModel
from node.core.base.version import UNNUMBERED
from node.core.ledger.block import parse_archived_block
from node.core.ledger.host_epoch import EPOCH_SPAN
from node.core.store.store import fetch_all
from node.pipeline.publishing.upgrade_state import is_pending, read_node_release

EXPIRES_DAYS_MIN = 30
AHEAD_SECONDS_MAX = 10.0
STANDING_SECONDS_MAX = 60.0  # longer than a member's restart


class MemberStatus(OutputModel):
    """A member's block and checkpoint status. last_block: by its own clock. blocks: its valid blocks.

    signed_size: the largest ledger size that it has signed. agrees: this node has the same ledger at that
    size. lag: entries since then. All three are None if it has signed no checkpoint.
    release: as its active host has last announced it; None if it has never run. is_upgrade_pending: it has
    yet to finalize its upgrade to that release.
    """

    sp: str
    blocks: int
    last_block: datetime.datetime | None
    signed_size: int | None
    agrees: bool | None
    lag: int | None
    release: str | None = None
    is_upgrade_pending: bool = False


class AddedNodeStatus(MemberStatus):
    """The status of a node that the member `owner` has added. It has no vote."""

    owner: str


class Expiry(OutputModel):
    """A delegation, or a series of announced day keys, that expires soon."""

    institution: str
    what: str
    last_day: datetime.date


def list_member_statuses(
    connection: sqlite3.Connection, network_state: NetworkState, size: int
) -> tuple[MemberStatus, ...]:
    """Return the status of every member, for a ledger of `size` entries."""
    return tuple(_member(connection, network_state, member.sp, size) for member in network_state.now.members)


def list_added_nodes(
    connection: sqlite3.Connection, network_state: NetworkState, size: int
) -> tuple[AddedNodeStatus, ...]:
    """Return the status of every added node, for a ledger of `size` entries."""
    return tuple(
        AddedNodeStatus(**dict(_member(connection, network_state, one.sp, size)), owner=one.provider)
        for one in network_state.now.added_nodes
    )


def agreed_size(standing: tuple[MemberStatus, ...]) -> int | None:
    """Return the ledger size up to which all members' checkpoints agree with this node, or None."""
    sizes = [member.signed_size for member in standing if member.agrees]
    return min(size for size in sizes if size is not None) if len(sizes) == len(standing) and sizes else None


def list_expiries(network_state: NetworkState, sp: str, today: datetime.date) -> Iterator[Expiry]:
    """Yield this SP's delegations that expire within 30 days, and day keys missing for tomorrow."""
    for institution in network_state.now.institutions:
        own = next((d for d in institution.delegations if d.sp == sp), None)
        if own is None or network_state.guests.get(institution.lei):  # a guest follows its sponsor
            continue
        if own.until is not None and own.until <= today + datetime.timedelta(days=EXPIRES_DAYS_MIN):
            yield Expiry(institution=institution.lei, what="delegation", last_day=own.until)
        announced = max(network_state.announced_days(institution.lei, sp), default=None)
        if announced is not None and announced <= today:
            yield Expiry(institution=institution.lei, what="announced keys", last_day=announced)


def list_open_votes(network_state: NetworkState, sp: str) -> Iterator[str]:
    """Describe each proposal on which an SP has yet to vote, with its id and supporters."""
    for one in network_state.proposals.open if sp in network_state.public.voters else ():
        if not isinstance(one.act, JointStatement) and sp not in one.supporters:
            yield (
                f"{one.id[:SHORT_DIGITS]}: {describe_act(one.act)}, voted for by "
                f"{', '.join(sorted(one.supporters)) or 'nobody yet'}"
            )


def _member(connection: sqlite3.Connection, network_state: NetworkState, sp: str, size: int) -> MemberStatus:
    block = connection.execute(
        "SELECT seq, block FROM archive WHERE sp = ? AND fault IS NULL ORDER BY seq DESC LIMIT 1", (sp,)
    ).fetchone()
    signed = fetch_all(
        connection, "SELECT size, agrees FROM checkpoint WHERE sp = ? ORDER BY size DESC LIMIT 1", sp
    )
    made = parse_archived_block(block[1]).time if block is not None else None
    return MemberStatus(
        sp=sp,
        blocks=_count_blocks(connection, sp, block[0]) if block is not None else 0,
        last_block=datetime.datetime.fromtimestamp(made / 1_000_000, datetime.UTC) if made else None,
        signed_size=signed[0][0] if signed else None,
        agrees=bool(signed[0][1]) if signed else None,
        lag=size - signed[0][0] if signed else None,
        release=read_node_release(connection, sp) or (UNNUMBERED if sp in network_state.installed else None),
        is_upgrade_pending=is_pending(connection, sp),
    )


def _count_blocks(connection: sqlite3.Connection, sp: str, last: int) -> int:
    """Count a member's valid blocks up to the number `last`. Each host epoch numbers its blocks from 1."""
    query = "SELECT seq FROM archive WHERE sp = ? AND fault IS NULL AND seq < ? ORDER BY seq DESC LIMIT 1"
    count = last % EPOCH_SPAN
    while earlier := connection.execute(query, (sp, last - last % EPOCH_SPAN)).fetchone():
        last = earlier[0]
        count += last % EPOCH_SPAN
    return count


class LedgerTimeStatus(OutputModel):
    """Ledger time (`at`; see node.consortium.network_state.ledger_time) compared with this node's clock.

    lag_seconds: how far this clock is ahead; it grows while the ledger is idle, and is far below zero if a
    clock is wrong. held_back_by: the members that stall ledger time, if any. needed: how many of them must
    publish for it to advance. fast: members whose clocks are ahead of this one.
    """

    at: datetime.datetime
    lag_seconds: float
    held_back_by: tuple[str, ...] = ()
    needed: int = 0
    fast: tuple[str, ...] = ()


def read_time_status(
    connection: sqlite3.Connection,
    members: Sequence[str],
    clock: MicrosecondClock = epoch_microseconds,
    own: str = "",
) -> LedgerTimeStatus | None:
    """Compare ledger time with this node's clock; None before the first block.

    members: all SPs. own: this node's SP, never listed as fast, since its clock has been corrected.
    """
    ledger_time, words = read_ledger_time(connection), read_last_block_times(connection)
    if not ledger_time:
        return None
    now = clock()
    lag = round((now - ledger_time) / 1_000_000, 3)
    ahead = now + AHEAD_SECONDS_MAX * 1_000_000
    fast = tuple(
        sp for sp in members if ledger_time <= ahead < words.get(sp, 0)
    )  # if ledger time is ahead too, this clock is slow
    others = tuple(sp for sp in fast if sp != own)
    later = [sp for sp in members if words.get(sp, 0) > ledger_time and sp not in fast]
    if max((words[sp] for sp in later), default=0) - ledger_time <= STANDING_SECONDS_MAX * 1_000_000:
        return LedgerTimeStatus(at=from_microseconds(ledger_time), lag_seconds=lag, fast=others)
    behind = tuple(sp for sp in members if sp not in later)
    needed = len(members) // 2 + 1 - len(later)
    return LedgerTimeStatus(
        at=from_microseconds(ledger_time), lag_seconds=lag, held_back_by=behind, needed=needed, fast=others
    )


def describe_expiry(expiry: Expiry) -> CodedText:
    """Say what expires, and what to do."""
    code = "finding_delegation_expiring" if expiry.what == "delegation" else "finding_keys_expiring"
    return CodedText(code, lei=expiry.institution, day=expiry.last_day)


def time_findings(standing: LedgerTimeStatus | None, time_zone: str) -> Iterator[CodedText]:
    """Yield status findings for stalled ledger time and wrong clocks."""
    if standing is not None and standing.held_back_by:
        names = ", ".join(standing.held_back_by)
        which = (
            CodedText("some_members", count=standing.needed, members=names)
            if len(standing.held_back_by) > standing.needed
            else names
        )
        since = f"{standing.at.astimezone(ZoneInfo(time_zone)):%Y-%m-%d %H:%M} {time_zone}"
        yield CodedText("finding_ledger_time", since=since, members=which)
    if standing is not None and standing.fast:
        yield CodedText("finding_member_clock", members=", ".join(standing.fast))
    if standing is not None and standing.lag_seconds < -AHEAD_SECONDS_MAX:
        yield CodedText("finding_own_clock", seconds=round(-standing.lag_seconds))
