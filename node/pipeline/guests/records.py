"""The ledger's records of how a sponsor manages its guests.

Each is a private document that only this provider can read, so a restored node and a standby know every
guest. It has the kind of SSI documents, because an earlier release cannot start with an unknown kind.

A sponsor's next provider cannot judge old proposals again, since the network has changed. So a grant hands it
each approved change as it was decided, and the keys that sign for the guests.
"""

import sqlite3
from dataclasses import replace
from typing import Annotated, Final, Literal

import structlog
from pydantic import Field, TypeAdapter, ValidationError

from canonical.base import Canonical
from canonical.encoding import canonical_bytes
from canonical.guest_ids import is_guest_of
from node.consortium.encryption.document import DocumentKind, PrivateDocument, encrypt_document, new_document
from node.consortium.encryption.document_store import load_document
from node.consortium.network_state.guests import store_guest
from node.consortium.network_state.state import NetworkState
from node.core.base.identity import is_same_person
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import parse_encryption_key
from node.core.ledger.entry import DocumentEntry
from node.core.store.store import fetch_all, read_setting, save_setting
from node.pipeline.clients.people_records import PeopleStep
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import FundChange
from node.pipeline.guests.checks import check_updates
from node.pipeline.guests.updates import GuestUpdate, split_updates
from node.pipeline.ssis.ssi import SsiDecision, SsiProposal, next_decision_number

__all__ = ["GuestUpdate", "split_updates"]

_HEAD: Final = b"guests\n"

log = structlog.get_logger(__name__)


class GuestProposal(Canonical):
    """A proposal to add or change guests. channel: a proposal on the page is also the first approval."""

    kind: Literal["proposal"] = "proposal"
    by: PeopleStep
    channel: Literal["page", "api"]
    updates: Annotated[tuple[GuestUpdate, ...], Field(min_length=1)]


class GuestDecision(Canonical):
    """A user's approval or rejection of the proposal `about`."""

    kind: Literal["decision"] = "decision"
    by: PeopleStep
    about: str
    approves: bool


class GuestChange(Canonical):
    """A proposal with the decisions that count. id, position: of its document.

    state: "outdated" if another change made it invalid before its last approval.
    """

    id: str
    sponsor: str
    position: int
    proposal: GuestProposal
    decisions: tuple[GuestDecision, ...] = ()
    state: Literal["pending", "approved", "rejected", "outdated"] = "pending"

    @property
    def supporters(self) -> list[PeopleStep]:
        """The people who stand behind the change. It needs two."""
        first = [self.proposal.by] if self.proposal.channel == "page" else []
        return first + [one.by for one in self.decisions if one.approves]

    def is_by(self, name: str, full_name: str) -> bool:
        """Return whether a user has proposed or approved the change."""
        steps = (self.proposal.by, *self.supporters)
        return any(is_same_person((name, full_name), (one.person, one.full_name)) for one in steps)


class GrantedChange(Canonical):
    """A change that was approved at another of the sponsor's providers."""

    kind: Literal["granted"] = "granted"
    change: GuestChange


class GrantedIdentities(Canonical):
    """The guests' private identity keys in hexadecimal, by pseudonym. The store keeps them encrypted."""

    kind: Literal["identities"] = "identities"
    keys: dict[str, Annotated[str, Field(pattern=r"^[0-9a-f]{64}$")]] = Field(repr=False)


GuestStep = GuestProposal | GuestDecision | GrantedChange | GrantedIdentities
_STEP: Final[TypeAdapter[GuestStep]] = TypeAdapter(Annotated[GuestStep, Field(discriminator="kind")])


def build_guest_entry(state: NetworkState, sp: str, sponsor: str, step: GuestStep) -> DocumentEntry:
    """Encrypt a record about a sponsor's guests as a ledger entry for its provider `sp`."""
    text = _HEAD + canonical_bytes(step)
    keys = (one.encryption_key for one in state.public.by_lei[sponsor].delegations if one.sp == sp)
    document = new_document(state.id, sponsor, sponsor, DocumentKind.STANDING_DETAILS, text)
    return encrypt_document(document, [*map(parse_encryption_key, keys)])


def is_guest_document(document: PrivateDocument) -> bool:
    """Return whether a document is a record about guests."""
    return document.about is DocumentKind.STANDING_DETAILS and document.text.startswith(_HEAD)


def apply_guest_document(
    connection: sqlite3.Connection,
    state: NetworkState,
    position: int,
    document: PrivateDocument,
    *,
    is_own: bool,
) -> list[PrivateDocument]:
    """Store a record from the ledger; return the guests' SSI documents that its approval stands for.

    is_own: this node has published it. Of another provider's records, only a grant counts.
    """
    name, sponsor = document.id.hex(), document.broker
    try:
        step = _STEP.validate_json(document.text.removeprefix(_HEAD))
    except ValidationError:
        log.warning("guest_change_unreadable", document=name)
        return []
    match step:
        case GuestProposal() if is_own:
            change = GuestChange(id=name, sponsor=sponsor, position=position, proposal=step)
        case GuestDecision() if is_own and (found := _find_pending(connection, sponsor, step.about)):
            change = _decide(state, found, step)
        case GrantedChange() if _is_new_grant(connection, sponsor, step.change):
            change = replace(step.change, sponsor=sponsor, position=position)
        case GrantedIdentities():
            save_setting(connection, f"guest keys/{sponsor}", name)
            return []
        case _:
            return []
    save_setting(connection, f"guest change/{sponsor}/{change.id}", canonical_bytes(change).decode())
    if change.state != "approved":
        return []
    implied = list[PrivateDocument]()
    for one in change.proposal.updates:
        store_guest(connection, one.guest, position)
        if one.funds or one.details:
            implied += _build_ssi_documents(connection, state, change, one, document)
    return implied


def _find_pending(connection: sqlite3.Connection, sponsor: str, name: str) -> GuestChange | None:
    found = find_guest_change(connection, sponsor, name)
    return found if found is not None and found.state == "pending" else None


def _is_new_grant(connection: sqlite3.Connection, sponsor: str, change: GuestChange) -> bool:
    """Return whether a granted change is unknown here, and about this sponsor's guests only."""
    guests = (one.guest for one in change.proposal.updates)
    is_of_sponsor = all(one.sponsor == sponsor and is_guest_of(one.id, sponsor) for one in guests)
    return is_of_sponsor and find_guest_change(connection, sponsor, change.id) is None


def _decide(state: NetworkState, change: GuestChange, decision: GuestDecision) -> GuestChange:
    decided = replace(change, decisions=(*change.decisions, decision))
    if not decision.approves:
        return replace(decided, state="rejected")
    if change.is_by(decision.by.person, decision.by.full_name):
        return change
    if not change.supporters:
        return decided
    is_outdated = any(check_updates(state, change.sponsor, change.proposal.updates))
    return replace(decided, state="outdated" if is_outdated else "approved")


def _build_ssi_documents(
    connection: sqlite3.Connection,
    state: NetworkState,
    change: GuestChange,
    update: GuestUpdate,
    approval: PrivateDocument,
) -> tuple[PrivateDocument, PrivateDocument]:
    """Restate a guest's funds and SSIs as an ordinary approved change, with the same ids in every replay."""
    lei, funds = update.guest.id, list_fund_changes(state, update)
    first, second = (one.model_dump(exclude={"code"}) for one in change.supporters)
    proposal = SsiProposal(details=update.details, funds=funds or None, **first)
    document = replace(approval, broker=lei, investor=lei, text=canonical_bytes(proposal))
    number = next_decision_number(connection, lei)
    decision = SsiDecision(about=document.id.hex(), approves=True, number=number, **second)
    return document, replace(document, text=canonical_bytes(decision))


def list_fund_changes(state: NetworkState, update: GuestUpdate) -> tuple[FundChange, ...]:
    """List an update's funds, each with its present record."""
    lei, directory = update.guest.id, FundDirectory(state)
    return tuple(FundChange(fund=one, before=directory.get(lei, one.account)) for one in update.funds)


def load_granted_identities(
    connection: sqlite3.Connection, state: NetworkState, ring: KeyRing, sponsor: str
) -> dict[str, str]:
    """Return the identity keys of a sponsor's guests from the last grant. Raises SecretsUnreadableError."""
    name = read_setting(connection, f"guest keys/{sponsor}")
    document = load_document(connection, state.id, ring, bytes.fromhex(name)) if name else None
    return GrantedIdentities.model_validate_json(document.text.removeprefix(_HEAD)).keys if document else {}


def find_guest_change(connection: sqlite3.Connection, sponsor: str, name: str) -> GuestChange | None:
    """Return a sponsor's change by its id."""
    text = read_setting(connection, f"guest change/{sponsor}/{name}")
    return GuestChange.model_validate_json(text) if text is not None else None


def list_guest_changes(
    connection: sqlite3.Connection, sponsor: str, *, pending_only: bool = False
) -> list[GuestChange]:
    """List a sponsor's changes in the order of their proposals."""
    query = """SELECT value FROM setting WHERE name > ?1 || '/' AND name < ?1 || '0'
        AND (NOT ?2 OR value ->> 'state' = 'pending')"""
    rows = fetch_all(connection, query, f"guest change/{sponsor}", pending_only)
    return sorted((GuestChange.model_validate_json(text) for (text,) in rows), key=lambda one: one.position)
