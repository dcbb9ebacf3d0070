"""Attestations: a node's signed digests of its matching results, encrypted for the two parties.

An attestation lists ledger positions, each with a digest of all outcomes and state changes there. Nodes that
reached the same result have the same digest. Agreed records enter it by digests of their own, so that one
can be shown to an outsider without the rest (node.operations.proofs.terms).

Without attestations, two releases could give the two firms different results. In clear, they would show who
trades with whom. Under load they are batched, to save two entries for each message.
"""

import base64
import binascii
import hashlib
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Annotated

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from pydantic import Field, TypeAdapter

from canonical.base import Canonical
from canonical.encoding import canonical_bytes, digest, from_canonical_bytes
from canonical.identifiers import Lei
from canonical.result import AnyOutcome, Result
from node.consortium.encryption.cipher import DaySecret
from node.consortium.network.network_file import Delegation
from node.consortium.network_state.state import NetworkState
from node.core.keys.node_keys import parse_signing_key

ITEMS_MAX = 1_000
Digest = Annotated[str, Field(pattern=r"^[0-9a-f]{64}$")]


class AttestationInvalidError(ValueError):
    """An entry is not a valid attestation, or its signer may not attest; the message says why."""


class AttestedEntry(Canonical):
    """A ledger position with the digest of the matching's outcomes and state changes there."""

    position: Annotated[int, Field(ge=0)]
    digest: Digest


class InstitutionSignature(Canonical):
    """A base64 signature for an institution, made with the key that it delegated to the provider."""

    institution: Lei
    signature: str


class Attestation(Canonical):
    """A node's result digests under one matching version, signed for each party that it acts for."""

    contract: str
    items: Annotated[tuple[AttestedEntry, ...], Field(min_length=1, max_length=ITEMS_MAX)]
    signatures: Annotated[tuple[InstitutionSignature, ...], Field(max_length=2)] = ()


ATTESTATION: TypeAdapter[Attestation] = TypeAdapter(Attestation)


@dataclass(frozen=True, slots=True)
class SerializedDecision:
    """The serialized outcomes and state changes of matching one entry. A None change is a deletion.

    Index records are left out (canonical.contracts.is_list). records: the digests of the results' agreed
    records, which `outcomes` omit.
    """

    outcomes: Sequence[bytes]
    changes: Mapping[str, str | None]
    records: Sequence[str] = ()


def serialize_decision(
    outcomes: Iterable[AnyOutcome], changes: Mapping[str, str | None]
) -> SerializedDecision:
    """Serialize an entry's outcomes. changes: serialized already."""
    texts, records = [], []
    for one in outcomes:
        if isinstance(one, Result) and one.agreed is not None:
            records.append(digest(one.agreed))
            texts.append(canonical_bytes(one.model_copy(update={"agreed": None})))
        else:
            texts.append(canonical_bytes(one))
    return SerializedDecision(texts, changes, records)


def decision_digest(contract: str, written: SerializedDecision) -> str:
    """Return the SHA-256, in hex, of one entry's matching outcomes and state changes."""
    return join_digests(list_digests(contract, written))


def join_digests(digests: Sequence[str]) -> str:
    """Return the digest to attest for `list_digests`. Without agreed records, that is the first."""
    if len(digests) == 1:
        return digests[0]
    return hashlib.sha256("\n".join(("yakujo decision 2", *digests)).encode()).hexdigest()


def list_digests(contract: str, written: SerializedDecision) -> tuple[str, ...]:
    """Return the digest of a decision without its agreed records, and then that of each record."""
    parts = list(written.outcomes)
    for key, text in sorted(written.changes.items()):
        parts += (key.encode(), (text or "").encode())
    chunks = [f"yakujo decision 1\n{contract}\n{len(written.outcomes)}\n".encode()]
    for part in parts:
        chunks += (len(part).to_bytes(8, "big"), part)
    return hashlib.sha256(b"".join(chunks)).hexdigest(), *written.records


def build_attestation(
    contract: str,
    items: Iterable[tuple[int, str]],
    secret: DaySecret,
    sp: str,
    keys: Mapping[str, Ed25519PrivateKey],
) -> bytes:
    """Build a signed attestation, not yet encrypted. items: positions, digests. keys: by institution."""
    attestation = Attestation(
        contract=contract,
        items=tuple(AttestedEntry(position=position, digest=digest) for position, digest in items),
    )
    statement = _statement(attestation, secret.network + secret.key_id, sp)
    signatures = tuple(
        InstitutionSignature(institution=lei, signature=base64.b64encode(keys[lei].sign(statement)).decode())
        for lei in (secret.broker, secret.investor)
        if lei in keys
    )
    assert signatures, "only a node that acts for a side attests"
    return canonical_bytes(attestation.model_copy(update={"signatures": signatures}))


def read_attestation(
    raw: bytes, secret: DaySecret, sp: str, position: int, network_state: NetworkState
) -> Attestation:
    """Parse a provider's decrypted attestation and check signatures. Raises AttestationInvalidError."""
    try:
        found = from_canonical_bytes(ATTESTATION, raw)
    except ValueError as error:
        raise AttestationInvalidError("not an attestation in canonical form") from error
    if not found.signatures:
        raise AttestationInvalidError("the attestation has no signature: tell the provider that sent it")
    statement = _statement(found, secret.network + secret.key_id, sp)
    for one in found.signatures:
        if one.institution not in (secret.broker, secret.investor):
            raise AttestationInvalidError("signed for a firm that is not a party")
        _check(one, statement, sp, network_state.delegation(one.institution, sp, position))
    return found


def is_signed_with(attestation: Attestation, lei: str, delegation: Delegation, scope: bytes) -> bool:
    """Return whether a delegated key signed for an institution. scope: the network's id, then the key id."""
    for one in attestation.signatures:
        if one.institution == lei:
            with suppress(AttestationInvalidError):
                _check(one, _statement(attestation, scope, delegation.sp), delegation.sp, delegation)
                return True
    return False


def _check(one: InstitutionSignature, statement: bytes, sp: str, delegation: Delegation | None) -> None:
    if delegation is None:
        raise AttestationInvalidError(f"{sp} attests for a firm that it does not act for")
    try:
        signature = base64.b64decode(one.signature, validate=True)
        parse_signing_key(delegation.signing_key).verify(signature, statement)
    except (InvalidSignature, binascii.Error, ValueError) as error:
        raise AttestationInvalidError(f"not signed by the key that {sp} has for the firm") from error


def _statement(attestation: Attestation, scope: bytes, sp: str) -> bytes:
    """Build the bytes to sign, bound to the SP and (by key id) to network, relationship and day."""
    unsigned = canonical_bytes(attestation.model_copy(update={"signatures": ()}))
    return b"yakujo attestation 1\n" + scope + sp.encode() + b"\n" + unsigned
