"""Generations of the ledger's stream, and the statement that members sign to start a new one.

The stream is only a transport. If most servers lose it, the members create a new one and fill it from their
archives (node.operations.recovery.rebuild, node.operations.recovery.stream_refill). The ledger keeps its
blocks, sequences and tree.

A generation is not recorded on the ledger, because a node must know it before reading the first entry. It is
a file beside the network file, signed by more than half of the members as of its last block. Without that
file a node is in generation 1.
"""

import base64
import binascii
import hashlib
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated

import tomli_w
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
from pydantic import BaseModel, ConfigDict, Field, ValidationError

from node.consortium.network.network_file import Network, SpName
from node.consortium.setup.settings import SettingsError
from node.core.base.private_file import write_private
from node.core.base.toml_files import is_wrong_file_type, read_toml
from node.operations.proofs.check import join_names
from node.operations.proofs.keys import TrustedKeys, derive_trusted_keys
from node.operations.proofs.proof import ProofInvalidError

GENERATION_FILE = "generation.toml"  # beside the network file
FILE_BYTES_MAX = 16 * 1024 * 1024
FIRST = 1

Hash = Annotated[str, Field(pattern=r"^[0-9a-f]{64}$")]
Count = Annotated[int, Field(ge=0, lt=2**63)]


class GenerationError(SettingsError):
    """A generation cannot be proposed, signed or adopted. The message says why and what to do."""


class _Part(BaseModel):
    """Base of the file's models: immutable, and without unknown fields."""

    model_config = ConfigDict(frozen=True, extra="forbid")


class GenerationStatement(_Part):
    """The statement that members sign: a generation's stream begins with these blocks.

    network: its id. sequence: of the last block. size: the number of entries. root: their Merkle root.
    blocks: SHA-256 over each block's 32-byte SHA-256, in order, including skipped blocks. Hashes are
    hexadecimal.
    """

    network: Hash
    generation: Annotated[int, Field(gt=FIRST, lt=2**31)]
    sequence: Annotated[int, Field(ge=1, lt=2**63)]
    size: Count
    root: Hash
    blocks: Hash

    @property
    def text(self) -> str:
        """The canonical text to sign. Nothing else that a member signs has its prefix."""
        lines = (f"{name} {getattr(self, name)}\n" for name in type(self).model_fields)
        return "yakujo statement of a generation 1\n" + "".join(lines)

    @property
    def digest(self) -> str:
        """The hexadecimal SHA-256 of the text, which identifies the statement."""
        return hashlib.sha256(self.text.encode()).hexdigest()


class MemberSignature(_Part):
    """A member's Ed25519 signature of a generation's statement, by its block-signing key, in base64."""

    sp: SpName
    signature: str


class ConsistencyProof(_Part):
    """A Merkle proof that the tree extends the tree of `size` entries.

    See node.core.ledger.tree.is_consistent.
    """

    size: Count
    hashes: tuple[Hash, ...]


class Generation(_Part):
    """A generation's statement, its signatures, and the evidence needed to verify them.

    acts: the blocks whose votes changed the membership since the founding, in base64, in order. consistency:
    proofs for shorter archives.
    """

    statement: GenerationStatement
    acts: tuple[str, ...] = ()
    consistency: tuple[ConsistencyProof, ...] = ()
    signatures: tuple[MemberSignature, ...] = ()


def generation_file(network_file: Path) -> Path:
    """Return the path of the file that records a node's generation."""
    return network_file.with_name(GENERATION_FILE)


def load_current_generation(network_file: Path, network: Network) -> Generation | None:
    """Load a node's generation and verify its majority; None for the first. Raises GenerationError."""
    path = generation_file(network_file)
    if not path.exists():
        return None
    generation = read_generation(path)
    check_majority(generation, network, path)
    return generation


def name_for_generation(name: str, generation: Generation | None) -> str:
    """Return a stream's or cluster's name with the generation's number appended, if not the first."""
    return name if generation is None else f"{name}-{generation.statement.generation}"


def read_generation(path: Path) -> Generation:
    """Parse a generation file without verifying its signatures. Raises GenerationError."""
    tables = read_toml(path, GenerationError, FILE_BYTES_MAX)
    try:
        return Generation.model_validate(tables)
    except ValidationError as error:
        first = error.errors()[0]
        fault = f": {'.'.join(map(str, first['loc']))}: {first['msg']}"
        if is_wrong_file_type(tables, Generation):
            fault = ", as `yakujo ledger rebuild --propose` writes it"
        raise GenerationError(f"{path} is not the statement of a generation{fault}") from error


def write_generation(path: Path, generation: Generation) -> None:
    """Write a generation file atomically and durably. Raises OSError."""
    tree = generation.model_dump(mode="json", exclude_defaults=True)
    write_private(path, tomli_w.dumps(tree).encode())


def add_signature(generation: Generation, sp: str, key: Ed25519PrivateKey) -> Generation:
    """Return the generation with the signature of `sp`, replacing an earlier one."""
    made = base64.b64encode(key.sign(generation.statement.text.encode())).decode()
    kept = {one.sp: one for one in generation.signatures} | {sp: MemberSignature(sp=sp, signature=made)}
    return generation.model_copy(update={"signatures": tuple(kept[name] for name in sorted(kept))})


def members_at(generation: Generation, network: Network) -> dict[str, Ed25519PublicKey]:
    """Return the members and their keys as of the statement's last block, from the file's own acts.

    Raises GenerationError if the file holds blocks that were not signed by members of their time.
    """
    return _parse_keys(_derive_keys(generation, network).current)


def nodes_at(generation: Generation, network: Network) -> dict[str, Ed25519PublicKey]:
    """Like `members_at`, with added nodes. They may have the longest archive, so they sign too, uncounted."""
    known = _derive_keys(generation, network)
    return _parse_keys({**known.current, **known.added})


def _derive_keys(generation: Generation, network: Network) -> TrustedKeys:
    try:
        acts = [base64.b64decode(act, validate=True) for act in generation.acts]
        return derive_trusted_keys(network, acts)
    except (binascii.Error, ValueError, ProofInvalidError) as error:
        raise GenerationError(
            f"the governance acts in the file were altered, or belong to another network: {error}."
            " Get the file again from the member that proposed it"
        ) from error


def _parse_keys(known: Mapping[str, frozenset[bytes]]) -> dict[str, Ed25519PublicKey]:
    return {sp: Ed25519PublicKey.from_public_bytes(*keys) for sp, keys in sorted(known.items())}


def verify_signers(generation: Generation, network: Network, source: Path) -> tuple[str, ...]:
    """Verify a generation's signatures, and return the members among the signers. source: the file.

    Raises GenerationError if it belongs to another network or any signature is wrong.
    """
    if generation.statement.network != network.id.hex():
        raise GenerationError(
            f"{source} belongs to another network, with the id {generation.statement.network}. This node's "
            f"network has the id {network.id.hex()}. Get the file from the member that proposed it"
        )
    nodes = nodes_at(generation, network)
    for one in generation.signatures:
        if one.sp not in nodes:
            raise GenerationError(
                f"{source} is signed by {one.sp}, which is not a member at the statement's last block. "
                "Run `yakujo ledger rebuild --propose` again, and have only members sign the new file"
            )
        if not _is_signature(one, generation.statement, nodes[one.sp]):
            raise GenerationError(
                f"{source}: the signature of {one.sp} does not match the statement, which was altered "
                "afterwards. Get the file again from the member that proposed it, and sign it again"
            )
    return tuple(sorted({one.sp for one in generation.signatures} & members_at(generation, network).keys()))


def majority_size(members: int) -> int:
    """Return how many of this many members must sign: more than half."""
    return members // 2 + 1


def check_majority(generation: Generation, network: Network, source: Path) -> tuple[str, ...]:
    """Return a generation's signers.

    Raises GenerationError if they are too few, or as `verify_signers` does.
    """
    have = verify_signers(generation, network, source)
    members = sorted(members_at(generation, network))
    if len(have) < majority_size(len(members)):
        raise GenerationError(
            f"{source} is signed by {join_names(have)}, and {majority_size(len(members))} of"
            f" {join_names(members)} must sign. Send it to the members that have not signed; they sign with"
            " `yakujo ledger rebuild FOLDER --sign FILE`"
        )
    return have


def _is_signature(one: MemberSignature, statement: GenerationStatement, key: Ed25519PublicKey) -> bool:
    try:
        key.verify(base64.b64decode(one.signature, validate=True), statement.text.encode())
    except (InvalidSignature, binascii.Error, ValueError):
        return False
    return True
