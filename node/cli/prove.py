"""`yakujo ledger prove`: export proofs that entries are on the ledger."""

from pathlib import Path
from typing import Annotated

import typer
from pydantic import BaseModel, ConfigDict

from node.cli.market_clock import MarketClock
from node.cli.options import HERE, AsJson, Folder, load_node_settings, make_console, print_json
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import NodeSettings, SettingsError
from node.core.base.private_file import name_file_in_errors, write_private
from node.core.keys.keyring import KeyRing
from node.operations.proofs.attestation_lookup import stored_secret
from node.operations.proofs.check import ProofVerdict, join_names
from node.operations.proofs.disclosure import SEALED, DisclosureInvalidError, read_key_id, write_disclosure
from node.operations.proofs.disclosure import disclose as disclosed
from node.operations.proofs.export import VerifiedProof
from node.operations.proofs.export import prove as proven
from node.operations.proofs.proof import write_proof
from node.operations.proofs.subjects import ProofSubject, find_subjects
from node.operations.proofs.terms import TermsVerdict
from node.operations.proofs.terms_export import prove_terms
from node.reporting.inspection.store_reader import StoreReader, open_reader
from node.reporting.inspection.typed_names import TraceNotFoundError

PROOF, DISCLOSURE = ".tlog-proof", ".disclosure"


class ExportedProof(BaseModel):
    """A proof file written by `yakujo ledger prove`. what: the entry's description; empty if unreadable here.

    disclosure: the file with the entry's key, if requested.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    file: Path
    what: str
    verdict: ProofVerdict
    disclosure: Path | None


class ExportedTerms(BaseModel):
    """A file written by `yakujo ledger prove --terms`."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    file: Path
    verdict: TermsVerdict


TermsOnly = Annotated[
    bool,
    typer.Option(
        "--terms",
        help="Write instead one file that shows a trade's agreed terms, and who signed them. "
        "The trade must have been agreed on matching/6 or later.",
    ),
]
Named = Annotated[
    str,
    typer.Argument(
        metavar="REF",
        help="A client's reference, the id of a trade, result or delivery, position:34 for any entry,"
        " or decision:ab12 for the votes of a decision.",
    ),
]
Output = Annotated[
    Path,
    typer.Option(
        metavar="DIRECTORY",
        help="Write the proofs to this folder. By default the current one.",
        show_default=False,
    ),
]


def prove(
    name: Named,
    folder: Folder = HERE,
    *,
    output: Output = HERE,
    terms: TermsOnly = False,
    disclose: Annotated[
        bool,
        typer.Option(
            "--disclose",
            help="Also write each proven message's key. With the proof, it decrypts that message and no "
            "other.",
        ),
    ] = False,
    without_keys: Annotated[
        bool,
        typer.Option(
            "--without-keys", help="Omit the attestations, which can be found only with the node's keys."
        ),
    ] = False,
    as_json: AsJson = False,
) -> None:
    """Export a proof that an entry is on the ledger. Anybody can check it with `yakujo ledger verify`.

    For a trade the command exports a proof of every message about it and of the attestations of its last
    result, each in its own file, such as position-34.tlog-proof. A proof shows which member's block holds the
    entry, when it was ordered, and who signed the root. It shows the entry itself only as ciphertext. Exit
    code 2: REF is unknown, or too few members have signed yet; they sign within about a second.
    """
    settings = load_node_settings(folder)
    if terms:
        if disclose or without_keys:
            raise SettingsError("--terms cannot be combined with --disclose or --without-keys")
        _export_terms(name, settings, output, as_json=as_json)
        return
    if disclose and without_keys:
        raise SettingsError("--disclose needs keys: leave out --without-keys")
    ring = None if without_keys else KeyRing.load(settings.keys_folder, load_key_protection(settings))
    with open_reader(settings) as view:
        chosen = find_subjects(view, name, ring)
        found = [proven(view.connection, view.network, one.position) for one in chosen]
        clock = MarketClock(view.network.time_zone)
        keys = [_disclosure(view, ring, one) if disclose and ring is not None else None for one in found]
    output.mkdir(parents=True, exist_ok=True)
    written = [_write(output, *one) for one in zip(chosen, found, keys, strict=True)]
    if as_json:
        print_json(written)
    else:
        _print(written, settings, clock)


def _export_terms(name: str, settings: NodeSettings, output: Path, *, as_json: bool) -> None:
    ring = KeyRing.load(settings.keys_folder, load_key_protection(settings))
    with open_reader(settings) as view:
        proofs, named = prove_terms(view, name, ring), view.network_state.now.by_lei
    output.mkdir(parents=True, exist_ok=True)
    written = []
    for trade, (raw, verdict) in proofs.items():
        write_private(file := output / f"trade-{trade}.json", raw)
        written.append(ExportedTerms(file=file, verdict=verdict))
    if as_json:
        print_json(written)
        return
    console = make_console()
    for one in written:
        firms = one.verdict.broker, one.verdict.investor
        sides = " and ".join(firm.name for firm in firms if not firm.is_guest)
        console.print(f"{one.file}: the terms that {sides} attested, readable by anybody", soft_wrap=True)
        for firm in (firm for firm in firms if firm.is_guest):
            console.print(f"Its guest {named[firm.lei].name} signed nothing, and is {firm.lei} in the file.")
    console.print(
        f"Check it: yakujo ledger verify {written[0].file} --network {settings.network_file}", soft_wrap=True
    )


def _disclosure(view: StoreReader, ring: KeyRing, found: VerifiedProof) -> bytes | None:
    """Return an encrypted entry's key, or None for a public entry. Raises TraceNotFoundError."""
    proof = found.proof
    if found.verdict.kind not in SEALED:
        return None
    key_id = read_key_id(proof.entry)
    secret = stored_secret(view.connection, view.network.id, ring, key_id)
    if secret is None:
        raise TraceNotFoundError(
            f"position {proof.position} cannot be disclosed: this node does not have the key of its day."
            " Ask a provider of either firm, or leave out --disclose"
        )
    try:
        return write_disclosure(disclosed(proof.entry, proof.sp, proof.position, secret))
    except DisclosureInvalidError as error:
        raise TraceNotFoundError(f"position {proof.position} cannot be disclosed: {error}") from error


def _write(folder: Path, subject: ProofSubject, found: VerifiedProof, key: bytes | None) -> ExportedProof:
    file = folder / f"position-{subject.position}{PROOF}"
    with name_file_in_errors(file):
        file.write_bytes(write_proof(found.proof))
    beside = file.with_suffix(DISCLOSURE) if key is not None else None
    if beside is not None and key is not None:
        write_private(beside, key)
    return ExportedProof(file=file, what=subject.what, verdict=found.verdict, disclosure=beside)


def _print(written: list[ExportedProof], settings: NodeSettings, clock: MarketClock) -> None:
    console = make_console()
    for one in written:
        console.print(f"{one.file}: {_sentence(one, clock)}", soft_wrap=True)
        if one.disclosure is not None:
            console.print(f"{one.disclosure}: whoever has this file can read the message", soft_wrap=True)
    console.print(
        f"Check one: yakujo ledger verify {written[0].file} --network {settings.network_file}", soft_wrap=True
    )


def _sentence(one: ExportedProof, clock: MarketClock) -> str:
    """Describe in one sentence what a proof proves."""
    found = one.verdict
    what = one.what or f"an entry of kind {found.kind} that this node does not read"
    when = f" at {clock.at(found.block_time)} {clock.time_zone} by its clock" if found.block_time else ""
    signers = join_names(sorted({each.sp for each in found.cosigners if each.counted}))
    place = f"entry {found.index + 1} of block {found.block} of {found.author}{when}"
    return (
        f"position {found.position}, {what}; {place}, under the root of {found.size} entries that {signers} "
        "signed"
    )
