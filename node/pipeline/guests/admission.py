"""Publish the governance acts that guests need, and vote for other members' guests.

Each act follows from the network state and the guests' records, so a restored node or a standby simply
continues. A guest's delegation repeats its sponsor's, and its identity key is derived from the sponsor's key.
A provider that was granted a guest's key replaces it with its own, once it is the sponsor's only provider.
"""

import hmac
import sqlite3
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from functools import lru_cache
from itertools import chain, islice
from typing import Any, Final

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from canonical.guest_ids import is_guest_id, is_guest_of
from node.consortium.network.act import (
    AdmitInstitution,
    Delegate,
    GovernanceAct,
    ReplaceIdentity,
    Revoke,
    encode_act,
)
from node.consortium.network.guest import GUESTS_MAX, Guest, build_admission
from node.consortium.network_state.proposals import Proposal
from node.consortium.network_state.rules_history import LATEST
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import GuestSettings
from node.core.keys.identity import sign_statement
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import format_signing_key
from node.core.ledger.entry import ActEntry
from node.pipeline.guests.checks import list_other_providers
from node.pipeline.guests.records import load_granted_identities
from node.pipeline.publishing.outbox import is_queued, queue_public

OPEN_MAX: Final = 10  # undecided admissions of one provider: each decision checks all open proposals again


class GuestAdmission:
    """Queues the acts that are due for guests. Writer thread only.

    settings: the operator's consent; a node that only replays the ledger has none.
    """

    def __init__(self, sp: str, state: NetworkState, ring: KeyRing) -> None:
        self._sp, self._state, self._ring = sp, state, ring
        self.settings = GuestSettings()
        self._queued = set[bytes]()  # an act that the ledger rejects is repeated only after a restart
        self._checked: object = None

    def note_guest_record(self) -> None:
        """Check all guests again: a grant may bring their keys without changing a record."""
        self._checked = None

    def queue_acts(self, connection: sqlite3.Connection) -> None:
        """Queue what is missing. Call it only once the node has caught up with the ledger."""
        state = self._state
        progress = (state.acts, len(state.proposals.all))
        if progress == self._checked or not state.is_member(self._sp):
            return
        self._checked = progress
        sponsors = [*filter(self._ring.has_institution, state.guests.sponsors)]
        keys = {lei: load_identities(connection, state, self._ring, lei) for lei in sponsors}
        guests = [one for lei in sponsors for one in state.guests.of_sponsor(lei)]
        statements = (
            self._build_statement(one, keys[one.sponsor][one.id])
            for one in guests
            if one.id in state.public.by_lei
        )
        signed: Iterator[GovernanceAct] = (one for one in statements if one is not None)
        for act in chain(signed, self._list_admissions(guests), self._list_votes()):
            entry = ActEntry(encode_act(act))
            if entry.act not in self._queued and not is_queued(connection, entry):
                queue_public(connection, entry)
            self._queued.add(entry.act)

    def _list_admissions(self, guests: list[Guest]) -> Iterator[GovernanceAct]:
        firms = self._state.public.by_lei
        allowed = self._state.served_by(self._sp).intersection(self.settings.sponsors)
        voted = [one.act for one in self._state.proposals.open if one.is_backed_by(self._sp)]
        for guest in islice(
            (one for one in guests if one.id not in firms and one.sponsor in allowed), OPEN_MAX
        ):
            key = _format_public(_derive_identity(self._state, self._ring, guest))
            if (act := build_admission(guest.id, firms[guest.sponsor], self._sp, key)) not in voted:
                yield act

    def _build_statement(self, guest: Guest, identity: Ed25519PrivateKey) -> GovernanceAct | None:
        """Keep a guest's delegation equal to its sponsor's, until the successor gets its identity."""
        state, firm = self._state, self._state.public.by_lei[guest.id]
        wanted, own = (state.delegation(lei, self._sp, LATEST) for lei in (guest.sponsor, guest.id))
        wanted = wanted.model_copy(update={"signature": ""}) if wanted else None
        others = list_other_providers(state, self._sp, guest.sponsor)
        former = [one for one in list_other_providers(state, self._sp, guest.id) if one not in others]
        key = guest.successor.identity_key if guest.successor else None
        if key is None and wanted and not others:
            key = _format_public(_derive_identity(state, self._ring, guest))
        head: dict[str, Any] = {"institution": guest.id, "number": state.next_number(guest.id)}
        act: Delegate | Revoke | ReplaceIdentity
        if own != wanted:
            act = Delegate(delegation=wanted, **head) if wanted else Revoke(sp=self._sp, **head)
        elif former:
            act = Revoke(sp=former[0], **head)
        elif (
            key
            and key != firm.identity_key
            and all(one.identity_key != key for one in state.public.institutions)
        ):
            act = ReplaceIdentity(identity_key=key, **head)
        else:
            return None
        if _format_public(identity) != firm.identity_key:
            return None
        return replace(act, signature=sign_statement(identity, act.bytes_to_sign(state.id.hex())))

    def _list_votes(self) -> Iterator[GovernanceAct]:
        counts = Counter(self._state.public.sponsors.values())
        can_vote = self.settings.vote and self._sp in self._state.public.voters
        for one in self._state.proposals.open if can_vote else ():
            if isinstance(one.act, AdmitInstitution) and (sponsor := self._find_sponsor(one, one.act)):
                counts[sponsor] += 1
                if counts[sponsor] <= GUESTS_MAX and self._sp not in one.supporters:
                    yield one.act

    def _find_sponsor(self, proposal: Proposal, act: AdmitInstitution) -> str | None:
        """Return the sponsor, if its provider proposes a guest in exactly the usual form."""
        guest, firms = act.institution, self._state.public.by_lei
        for lei in (lei for one in act.relationships for lei in (one.broker, one.investor)):
            if is_guest_of(guest.lei, lei) and not is_guest_id(lei):
                providers = (one.sp for one in firms[lei].delegations if proposal.is_backed_by(one.sp))
                if act in (
                    build_admission(guest.lei, firms[lei], sp, guest.identity_key) for sp in providers
                ):
                    return lei
        return None


def load_identities(
    connection: sqlite3.Connection, state: NetworkState, ring: KeyRing, sponsor: str
) -> dict[str, Ed25519PrivateKey]:
    """Return the key for each guest: a granted one that the ledger names, or else this provider's own."""
    granted, firms = load_granted_identities(connection, state, ring, sponsor), state.public.by_lei
    keys = {one.id: _derive_identity(state, ring, one) for one in state.guests.of_sponsor(sponsor)}
    for lei in keys.keys() & granted.keys() & firms.keys():
        key = Ed25519PrivateKey.from_private_bytes(bytes.fromhex(granted[lei]))
        if _format_public(key) == firms[lei].identity_key:
            keys[lei] = key
    return keys


def _derive_identity(state: NetworkState, ring: KeyRing, guest: Guest) -> Ed25519PrivateKey:
    secret = ring.keys.institutions[guest.sponsor].signing.private_bytes_raw()
    return _derive_key(secret, f"yakujo guest identity 1 {state.id.hex()} {guest.id}")


@lru_cache(maxsize=8192)  # each governance act has all guests checked again
def _derive_key(secret: bytes, label: str) -> Ed25519PrivateKey:
    return Ed25519PrivateKey.from_private_bytes(hmac.digest(secret, label.encode(), "sha256"))


def _format_public(key: Ed25519PrivateKey) -> str:
    return format_signing_key(key.public_key())
