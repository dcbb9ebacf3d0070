"""Verify a proof offline, from the proof and the network file alone.

No single member is trusted: more than half of those with known keys (node.operations.proofs.keys) must have
signed the root. Every byte of a proof is checked. Cosignatures by unknown keys are verified against the keys
in the proof and reported, but not counted.
"""

import hashlib
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import Literal

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from node.consortium.network.network_file import Network
from node.core.base import cbor
from node.core.base.output_model import OutputModel
from node.core.ledger.block import BlockInvalidError
from node.core.ledger.block_header import open_header
from node.core.ledger.checkpoint import (
    Checkpoint,
    CheckpointInvalidError,
    NoteSignature,
    VerifierKey,
    member_key,
    network_origin,
    parse_checkpoint,
    verify_member_cosignature,
)
from node.core.ledger.entry import EntryInvalidError, EntryKind, UnknownEntry, decode_entry
from node.core.ledger.tree import MerklePathError, entry_leaf, root_of_inclusion
from node.operations.proofs.keys import TrustedKeys, derive_trusted_keys
from node.operations.proofs.proof import MemberKey, Proof, ProofFault, ProofInvalidError

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class Cosigner(OutputModel):
    """A member that signed a proof's root. counted: its key is trusted, so the signature counts."""

    sp: str
    time: datetime
    counted: bool


class ProofVerdict(OutputModel):
    """The facts that a valid proof establishes about a ledger entry.

    network_id, root, digest: hexadecimal. digest: the entry's SHA-256. block, index: its place in the blocks
    of `sp`, the index from 0. block_time: as `sp` claimed it; None unless signed by a trusted key. size: of
    the Merkle tree. needed: how many of `members` had to sign. provider: the member that runs `sp`; None
    if the proof does not show it.
    """

    holds: Literal[True] = True
    network: str
    network_id: str
    position: int
    kind: str
    digest: str
    sp: str
    block: int
    index: int
    block_time: datetime | None
    size: int
    root: str
    cosigners: tuple[Cosigner, ...]
    members: tuple[str, ...]
    needed: int
    provider: str | None = None

    @property
    def author(self) -> str:
        """The node that published the entry, with its provider if that has another name."""
        if self.provider is None:
            return f"{self.sp} (provider not proven)"
        return self.sp if self.provider == self.sp else f"{self.provider} (node {self.sp})"


class Refutation(OutputModel):
    """The printed result for an invalid proof, with a reason code and an explanation."""

    holds: Literal[False] = False
    reason: ProofFault
    text: str


def verify(
    proof: Proof, network: Network, *, vkeys: Sequence[VerifierKey] = (), at_least: int | None = None
) -> ProofVerdict:
    """Verify a proof offline and return what it establishes. Raises ProofInvalidError if it is invalid.

    at_least: the signatures required, by default a majority of the members with known keys. Raises
    NonMemberKeyError for a vkey that does not belong to this network.
    """
    _check_network(proof, network)
    known = derive_trusted_keys(network, proof.acts, vkeys)
    checkpoint, lines = _checkpoint(proof, network)
    used = [_key_of(checkpoint, line, proof.keys) for line in lines]
    cosigners = tuple(_cosigner(checkpoint, line, key, known) for line, key in zip(lines, used, strict=True))
    block_time, author = _author(proof, known)
    if {*used, *author} != set(proof.keys):
        raise ProofInvalidError(ProofFault.FORM, "the proof contains a key that signed nothing in it")
    needed = len(known.current) // 2 + 1 if at_least is None else at_least
    _check_members(cosigners, known, needed)
    return ProofVerdict(
        network=network.name,
        network_id=network.id.hex(),
        position=proof.position,
        kind=_kind(proof.entry),
        digest=hashlib.sha256(proof.entry).hexdigest(),
        sp=proof.sp,
        block=proof.number,
        index=proof.index,
        block_time=block_time,
        size=checkpoint.size,
        root=checkpoint.root.hex(),
        cosigners=cosigners,
        members=tuple(sorted(known.current)),
        needed=needed,
        provider=known.providers.get(proof.sp),
    )


def _check_network(proof: Proof, network: Network) -> None:
    if proof.network != network.id:
        raise ProofInvalidError(
            ProofFault.NETWORK,
            f"the proof is for network {proof.network.hex()}, but the network file is for"
            f" {network.id.hex()}: the proof was altered, or another network's file is needed",
        )


def _checkpoint(proof: Proof, network: Network) -> tuple[Checkpoint, tuple[NoteSignature, ...]]:
    """Verify that the entry is under the proof's checkpoint, and return that with its cosignatures."""
    try:
        checkpoint, lines = parse_checkpoint(proof.checkpoint)
        leaf = entry_leaf(proof.sp, proof.number, proof.index, proof.entry)
        root = root_of_inclusion(leaf, proof.position, checkpoint.size, proof.path)
    except CheckpointInvalidError as error:
        raise ProofInvalidError(ProofFault.FORM, str(error)) from error
    except MerklePathError as error:
        raise ProofInvalidError(
            ProofFault.ROOT, f"the proof of position {proof.position}: {error}"
        ) from error
    if checkpoint.origin != network_origin(network.name, network.id):
        raise ProofInvalidError(
            ProofFault.NETWORK,
            f"the checkpoint belongs to another ledger, {checkpoint.origin}, or was altered",
        )
    if root != checkpoint.root:
        raise ProofInvalidError(
            ProofFault.ROOT,
            f"this entry is not at position {proof.position} under the root of the checkpoint: the entry, "
            "its place, the path or the root was altered",
        )
    return checkpoint, lines


def _key_of(checkpoint: Checkpoint, line: NoteSignature, keys: Sequence[MemberKey]) -> MemberKey:
    """Find the proof's key that a cosignature names."""
    for key in keys:
        named = member_key(checkpoint.origin, key.sp, Ed25519PublicKey.from_public_bytes(key.public))
        if (named.name, named.id) == (line.name, line.key_id):
            return key
    raise ProofInvalidError(
        ProofFault.SIGNATURE, f"the proof lacks the key that the cosignature of {line.name} names"
    )


def _cosigner(checkpoint: Checkpoint, line: NoteSignature, key: MemberKey, known: TrustedKeys) -> Cosigner:
    public = Ed25519PublicKey.from_public_bytes(key.public)
    try:
        time = _EPOCH + timedelta(seconds=verify_member_cosignature(checkpoint, line, key.sp, public))
    except CheckpointInvalidError as error:
        raise ProofInvalidError(ProofFault.SIGNATURE, str(error)) from error
    except OverflowError as error:
        raise ProofInvalidError(
            ProofFault.SIGNATURE, f"the time of {key.sp}'s cosignature is impossible"
        ) from error
    return Cosigner(sp=key.sp, time=time, counted=key.public in known.current.get(key.sp, ()))


def _author(proof: Proof, known: TrustedKeys) -> tuple[datetime | None, tuple[MemberKey, ...]]:
    """Verify the block header and return its claimed time and signing key; nothing without a header."""
    if not proof.header:
        return None, ()
    keys = [Ed25519PublicKey.from_public_bytes(key.public) for key in proof.keys if key.sp == proof.sp]
    try:
        header, key = open_header(proof.header, keys)
        time = _EPOCH + timedelta(microseconds=header.time)
    except (BlockInvalidError, OverflowError) as error:
        raise ProofInvalidError(ProofFault.HEADER, f"the header of the entry's block: {error}") from error
    same = (header.network, header.sp, header.seq) == (proof.network, proof.sp, proof.number)
    if not same or proof.index >= header.count:
        raise ProofInvalidError(
            ProofFault.HEADER, f"the signed header does not belong to block {proof.number} of {proof.sp}"
        )
    author = MemberKey(proof.sp, key.public_bytes_raw())
    return time if author.public in known.ever.get(proof.sp, ()) else None, (author,)


def _check_members(cosigners: Sequence[Cosigner], known: TrustedKeys, needed: int) -> None:
    counted = sorted({each.sp for each in cosigners if each.counted})
    if len(counted) >= needed:
        return
    others = sorted({each.sp for each in cosigners} - set(counted))
    hint = (
        f"; {join_names(others)} signed with keys that are not known: if you trust those keys,"
        " give them with --vkey"
    )
    raise ProofInvalidError(
        ProofFault.MEMBERS,
        f"of the members whose keys are known, {join_names(counted)} signed the root, and {needed} of"
        f" {join_names(sorted(known.current))} must sign it{hint if others else ''}",
    )


def join_names(names: Sequence[str]) -> str:
    """Join names as "a, b and c"; "nobody" if there are none."""
    if len(names) < 2:  # noqa: PLR2004 - one name, or none
        return "".join(names) or "nobody"
    return f"{', '.join(names[:-1])} and {names[-1]}"


def _kind(raw: bytes) -> str:
    """Return the name of an entry's kind, or its number if it is from a later version."""
    try:
        match decode_entry(raw), cbor.decode(raw):
            case UnknownEntry(number), _:
                return f"kind {number}"
            case _, [int(number), *_]:
                return EntryKind(number).name.lower()
    except EntryInvalidError:
        pass  # nodes ignore it, but it still has a position
    return "unreadable"
