"""Let a candidate's node follow the ledger before the vote that makes it a member.

Every member counts towards the majority, so admitting an unreachable second one would block all later votes.
The check is made before a vote, and not when the ledger is applied, so that earlier acts replay unchanged.
"""

import asyncio
from contextlib import suppress
from pathlib import Path

from pydantic import BaseModel

from adapters.clock import epoch_seconds
from node.consortium.network.act import AdmitMember, proposal_id
from node.consortium.network.network_file import Member
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.cards import ClusterAddress
from node.consortium.setup.server_access import send_request
from node.consortium.setup.settings import NodeSettings
from node.core.base.private_file import write_private
from node.core.ledger.ledger import LedgerUnavailableError

CANDIDATE_FILE = "candidate.json"
TRUST_SECONDS = 24 * 3600
POLL_SECONDS = 0.5


class ServerReport(BaseModel):
    """A node's off-ledger report. address: of its cluster port. sequence: the last block that it has applied.

    can_store: its nats-server can take a replica.
    """

    address: ClusterAddress
    signing_keys: tuple[str, ...]
    sequence: int
    can_store: bool


class _TrustedCandidate(BaseModel):
    member: Member
    until: float


def report_address(server: str) -> str:
    """Return the name under which the node of a nats-server gives its ServerReport."""
    return f"{server}_server"


def is_deciding_vote(state: NetworkState, act: AdmitMember, voter: str) -> bool:
    """Return whether this member's vote would complete the majority."""
    return len({voter, *list_voters(state, act)}) >= state.needed_for(act)


def list_voters(state: NetworkState, act: AdmitMember) -> list[str]:
    """List the members that have voted for a pending admission."""
    pending = state.pending.get(proposal_id(act) or "")
    return list(pending[1]) if pending else []


def trust_candidate(data_folder: Path, member: Member) -> None:
    """Let a candidate's nats-server connect to this node's for a day, in place of any earlier candidate."""
    trusted = _TrustedCandidate(member=member, until=epoch_seconds() + TRUST_SECONDS)
    write_private(data_folder / CANDIDATE_FILE, trusted.model_dump_json().encode())


def read_candidate_keys(data_folder: Path, state: NetworkState) -> frozenset[str]:
    """Return the trusted candidate's signing key, if any. Once it is admitted, only the ledger decides."""
    with suppress(OSError, ValueError):
        trusted = _TrustedCandidate.model_validate_json((data_folder / CANDIDATE_FILE).read_bytes())
        key = trusted.member.signing_key
        if epoch_seconds() < trusted.until and key not in state.past_keys(trusted.member.sp):
            return frozenset({key})
    return frozenset()


async def wait_for_candidate(
    settings: NodeSettings, member: Member, sequence: int, seconds: float
) -> ServerReport | None:
    """Return a candidate's report once it has applied block `sequence`; None after `seconds`."""
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            while True:
                with suppress(LedgerUnavailableError, ValueError):
                    raw = await send_request(settings, f"peer.{report_address(member.sp)}", b"")
                    report = ServerReport.model_validate_json(raw)
                    if member.signing_key in report.signing_keys and report.sequence >= sequence:
                        return report
                await asyncio.sleep(POLL_SECONDS)
    return None
