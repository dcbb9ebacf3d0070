"""The file format of a proof that an entry is on the ledger, which anybody can verify offline.

The format is C2SP tlog-proof: a format line, `extra`, the position, the hashes of the path from the leaf up,
an empty line, and the checkpoint with its cosignatures. `extra` is deterministic CBOR:

    [1, network id, SP, block number, index in the block, entry, header, [[SP, public key] …], [block …]]

That is the leaf's content, the block's signed header with its time, the keys for header and cosignatures, and
the blocks with votes that changed the membership. A proof has exactly one encoding, and every byte is bound
by a hash or a signature. node.operations.proofs.check verifies it.
"""

import base64
import re
from dataclasses import dataclass
from enum import StrEnum
from typing import NoReturn

from node.core.base import cbor
from node.core.ledger.checkpoint import SignedNoteError, from_base64

PROOF_BYTES_MAX = 16 * 1024 * 1024
EXTRA_VERSION = 1

_FORM = "c2sp.org/tlog-proof@v1"
_EXTRA, _INDEX = "extra ", "index "
_DECIMAL = re.compile(r"0|[1-9][0-9]{0,18}")
_KEY_BYTES = 32
_NOT_A_PROOF = "this is not a proof, or it was altered: "


class ProofFault(StrEnum):
    """The reason why a proof is invalid."""

    FORM = "form"  # not a proof, or not canonically encoded
    NETWORK = "network"  # of another network
    ROOT = "root"  # the Merkle path does not lead to the root
    SIGNATURE = "signature"  # a cosignature is not by the key that it names
    HEADER = "header"  # the signed header is not that of the entry's block
    ACTS = "acts"  # a block with votes is not signed by a member at that time
    MEMBERS = "members"  # too few members whose keys are known have signed
    TERMS = "terms"  # not both sides attested these terms of a trade


class ProofInvalidError(Exception):
    """Raised when a proof is invalid. `reason` is a code for programs; the text is for people."""

    def __init__(self, reason: ProofFault, text: str) -> None:
        super().__init__(text)
        self.reason = reason


@dataclass(frozen=True, slots=True)
class MemberKey:
    """A member's public key that signed part of a proof. public: 32 bytes, Ed25519."""

    sp: str
    public: bytes


@dataclass(frozen=True, slots=True)
class Proof:
    """A ledger entry with the evidence that it is on the ledger.

    network: its id. sp, number, index: the block's author and number, and the entry's index in it, from 0.
    header: the signed block header (node.core.ledger.block_header), or empty. path: the Merkle inclusion path
    (node.core.ledger.tree). checkpoint: the signed note (node.core.ledger.checkpoint). keys: in ascending
    order. acts: whole blocks with membership votes, in ledger order.
    """

    network: bytes
    sp: str
    number: int
    index: int
    entry: bytes
    header: bytes
    position: int
    path: tuple[bytes, ...]
    checkpoint: bytes
    keys: tuple[MemberKey, ...]
    acts: tuple[bytes, ...] = ()


def write_proof(proof: Proof) -> bytes:
    """Encode a proof in the C2SP tlog-proof format."""
    place: list[cbor.Item] = [proof.network, proof.sp, proof.number, proof.index]
    keys: list[cbor.Item] = [[key.sp, key.public] for key in proof.keys]
    extra = cbor.encode([EXTRA_VERSION, *place, proof.entry, proof.header, keys, list(proof.acts)])
    hashes = [base64.b64encode(each).decode() for each in proof.path]
    head = [_FORM, _EXTRA + base64.b64encode(extra).decode(), f"{_INDEX}{proof.position}", *hashes]
    return "".join(f"{line}\n" for line in head).encode() + b"\n" + proof.checkpoint


def read_proof(raw: bytes) -> Proof:
    """Decode a proof file, checking only its format. Raises ProofInvalidError(FORM)."""
    if len(raw) > PROOF_BYTES_MAX:
        _refuse(f"a proof may have at most {PROOF_BYTES_MAX} bytes")
    head, blank, checkpoint = raw.partition(b"\n\n")
    if not blank:
        _refuse("the empty line before the checkpoint is missing")
    try:
        proof = _proof(head.decode("ascii").split("\n"), checkpoint)
    except UnicodeDecodeError:
        _refuse("there is a character above the checkpoint that is not ASCII")
    except (SignedNoteError, cbor.CborInvalidError) as error:
        _refuse(str(error))
    if write_proof(proof) != raw:
        _refuse("it is not in canonical encoding")
    return proof


def _proof(lines: list[str], checkpoint: bytes) -> Proof:
    form, extra, index, *hashes = [*lines, "", ""]
    if form != _FORM:
        _refuse(f"the first line is not {_FORM}")
    if not extra.startswith(_EXTRA):
        _refuse("the second line is not `extra` and its data")
    if not index.startswith(_INDEX) or not _DECIMAL.fullmatch(index.removeprefix(_INDEX)):
        _refuse("the third line is not `index` and the position")
    path = tuple(_hash(line, number) for number, line in enumerate(hashes[:-2], 4))
    position = int(index.removeprefix(_INDEX))
    return _with_extra(from_base64(extra.removeprefix(_EXTRA)), position, path, checkpoint)


def _hash(line: str, number: int) -> bytes:
    try:
        return from_base64(line)
    except SignedNoteError:
        _refuse(f"line {number} is not a hash in base64")


def _with_extra(extra: bytes, position: int, path: tuple[bytes, ...], checkpoint: bytes) -> Proof:
    kinds = (int, bytes, str, int, int, bytes, bytes, list, list)
    version, network, sp, number, index, entry, header, keys, acts = cbor.as_record(
        cbor.decode(extra), *kinds
    )
    if version != EXTRA_VERSION:
        _refuse(f"its `extra` line has version {version}: verify it with a newer release")
    if not all(type(act) is bytes for act in acts):
        _refuse("its governance acts are not ledger blocks")
    members = tuple(MemberKey(*cbor.as_record(key, str, bytes)) for key in keys)
    _check_keys(members)
    return Proof(network, sp, number, index, entry, header, position, path, checkpoint, members, tuple(acts))


def _check_keys(members: tuple[MemberKey, ...]) -> None:
    if any(len(key.public) != _KEY_BYTES for key in members):
        _refuse(f"a key in it does not have {_KEY_BYTES} bytes")
    if list(members) != sorted(set(members), key=lambda key: (key.sp, key.public)):
        _refuse("its keys are not in order, or one appears twice")


def _refuse(text: str) -> NoReturn:
    raise ProofInvalidError(ProofFault.FORM, _NOT_A_PROOF + text)
