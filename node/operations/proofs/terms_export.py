"""Build from a node's store the proofs of agreed terms (node.operations.proofs.terms)."""

import base64
from collections.abc import Iterator
from functools import partial

from canonical.agreed.record import AgreedTrade
from canonical.trade_ids import plain_id
from node.consortium.network.act import ACT, Delegate, ReplaceIdentity
from node.consortium.network_state.replay import load_network_state
from node.core.keys.keyring import KeyRing
from node.core.store import outcome_table
from node.core.store.agreed_encoding import read_digests
from node.core.store.store import fetch_all
from node.operations.proofs.attestation_lookup import find_attestations, stored_secret
from node.operations.proofs.check import verify
from node.operations.proofs.disclosure import disclose, read_key_id
from node.operations.proofs.export import list_vote_blocks, prove
from node.operations.proofs.proof import PROOF_BYTES_MAX, ProofInvalidError, write_proof
from node.operations.proofs.terms import ProvenAttestation, TermsProof, TermsVerdict, verify_terms
from node.pipeline.history.agreed_trades import find_agreed
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trade_trace import trace
from node.reporting.inspection.typed_names import TraceNotFoundError, escape_non_utf8

_STATEMENTS = """SELECT act FROM act WHERE fault IS NULL AND position < ?
    AND json_extract(act, '$.act') IN ('delegate', 'replace_identity')
    AND json_extract(act, '$.institution') IN (?, ?) ORDER BY position"""


def prove_terms(view: StoreReader, asked: str, ring: KeyRing) -> dict[str, tuple[bytes, TermsVerdict]]:
    """Return the verified proof of each agreed trade that `asked` names, by id. Raises TraceNotFoundError."""
    asked = escape_non_utf8(asked)
    trades = dict.fromkeys(one.trade for one in trace(view, asked).results)
    records = [record for trade in trades if (record := find_agreed(view.connection, trade))]
    if not records:
        raise TraceNotFoundError(
            f"{asked!r} names no trade that is agreed now: see `yakujo trade history {asked}`"
        )
    return {record.trade: _export(view, record, ring) for record in records}


def _export(view: StoreReader, record: AgreedTrade, ring: KeyRing) -> tuple[bytes, TermsVerdict]:
    proof = _build_proof(view, record, ring)
    raw = proof.model_dump_json(exclude_none=True, indent=1).encode() + b"\n"
    if len(raw) > PROOF_BYTES_MAX:
        raise TraceNotFoundError(
            f"the terms of trade {record.trade} exceed {PROOF_BYTES_MAX:,} bytes: use --disclose instead"
        )
    try:
        return raw, verify_terms(raw, view.network, partial(verify, network=view.network))
    except ProofInvalidError as error:
        raise TraceNotFoundError(
            f"trade {record.trade} cannot be proven: {error}. See `yakujo trade history {record.trade}`"
        ) from error


def _build_proof(view: StoreReader, record: AgreedTrade, ring: KeyRing) -> TermsProof:
    stored, _ = outcome_table.list_agreed(view.connection, record.trade, record.position)[0]
    if not stored or not (digests := read_digests(stored)):
        raise TraceNotFoundError(
            f"trade {record.trade} was agreed before matching/6, so its terms are not attested: "
            "show its messages with --disclose instead"
        )
    attestations = tuple(_prove_attestations(view, record.position, ring))
    last = max((one.disclosure.position for one in attestations), default=0)
    sides = (record.broker, record.investor)
    admitted = [lei for lei in sides if lei not in view.network.by_lei]
    votes = list_vote_blocks(view.connection, last, admitted) if admitted else []
    acts = (ACT.validate_json(text) for (text,) in fetch_all(view.connection, _STATEMENTS, last, *sides))
    return TermsProof(
        agreed=record.model_copy(update={"trade": plain_id(record.trade)}),
        digests=digests,
        attestations=attestations,
        votes=tuple(base64.b64encode(one).decode() for one in votes),
        statements=tuple(one for one in acts if isinstance(one, Delegate | ReplaceIdentity)),
    )


def _prove_attestations(view: StoreReader, position: int, ring: KeyRing) -> Iterator[ProvenAttestation]:
    state = load_network_state(view.connection, view.network)
    for place in find_attestations(view.connection, state, ring, position):
        proof = prove(view.connection, view.network, place.position).proof
        secret = stored_secret(view.connection, view.network.id, ring, read_key_id(proof.entry))
        assert secret is not None, "the attestation was found with it"
        key = disclose(proof.entry, proof.sp, proof.position, secret)
        yield ProvenAttestation(proof=write_proof(proof).decode(), disclosure=key)
