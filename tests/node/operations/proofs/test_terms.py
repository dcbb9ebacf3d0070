"""An outsider verifies the terms that both sides attested, and learns of no other trade."""

import json
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
import typer
from scenes.ledger import forged_blocks
from scenes.ledger.forged_blocks import act, delegate, publish_entries
from scenes.ledger.versions import restarted, send_trade, vote
from scenes.messages.messages import block, file, report
from scenes.nodes.added_nodes import agree_across_nodes
from scenes.nodes.guest_scene import add_guests, new_guest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, client, founded, identity_of, keys_of, lei
from scenes.nodes.scene import Node, in_folder, running
from scenes.releases.released_members import CANCEL, REPLACE, SERVED, build_members, send
from scenes.stores.store_reader import open_reader
from typer.testing import CliRunner

from canonical.contracts import NEWEST
from canonical.encoding import digest
from node.cli.verify import verify
from node.consortium.network.act import AdmitInstitution
from node.consortium.network.network_file import Institution
from node.consortium.setup.node_folder import write_toml
from node.consortium.setup.settings import GuestSettings
from node.core.keys.keyring import KeyRing
from node.operations.proofs import check as proof_check
from node.operations.proofs.keys import derive_trusted_keys
from node.operations.proofs.proof import read_proof
from node.operations.proofs.terms import TermsProof
from node.operations.proofs.terms_export import prove_terms
from node.reporting.inspection.trade_trace import TraceNotFoundError
from node.workflow.audit_trail.guests import list_guest_sources


def export(node: Node, reference: str) -> dict:
    with open_reader(node) as view:
        [(raw, _)] = prove_terms(view, reference, KeyRing(node.keys)).values()
    return json.loads(raw)


def run_verify(node: Node, proof: dict) -> tuple[int, str]:
    path, network = node.folder.with_name("trade.json"), node.folder.with_name("network.toml")
    path.write_text(json.dumps(proof))
    if not network.exists():
        write_toml(network, node.network)
    app = typer.Typer()
    app.command()(verify)
    done = CliRunner().invoke(app, [str(path), "--network", str(network)], catch_exceptions=False)
    return done.exit_code, " ".join(done.stdout.split())


async def test_only_the_attested_terms_are_valid(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger(), contract=NEWEST)) as scene:
        await scene.sp1.arrives("broker", report("ONE"))
        await scene.sp1.arrives("broker", report("OTHER", isin="JP3435000009"))
        await scene.settled()
        more = (block(f"OTHER{number}") for number in range(30))  # one attestation covers many entries
        await scene.sp2.arrives("investor", file(block("ONE"), block("OTHER", security="6758"), *more))
        await scene.settled()
        proof, other = export(scene.sp2, "ONE"), export(scene.sp1, "OTHER")
    check, text = partial(run_verify, scene.sp3), json.dumps(proof)
    code, output = check(proof)
    assert code == 0
    for expected in (
        f"{BROKER} signed by sp1",
        f"{INVESTOR} signed by sp2",
        "net 56972601 JPY",
        "2026-11-25",
    ):
        assert expected in output
    assert not any(word in text for word in ("OTHER", "JP3435000009", other["agreed"]["trade"]))

    changed = json.loads(text.replace("56972601", "56972602"))
    rehashed = [proof["digests"][0], digest(TermsProof.model_validate_json(json.dumps(changed)).agreed)]
    for altered, cause in (
        (changed, "they were altered"),
        (changed | {"digests": rehashed}, "no attestation"),
        (proof | {"agreed": other["agreed"]}, "they were altered"),
        *((proof | {"attestations": [one, one]}, "no attestation") for one in proof["attestations"]),
        ({}, "not a proof"),
    ):
        code, output = check(altered)
        assert (code, cause in output) == (1, True)


async def test_the_revision_in_force_is_proven(tmp_path: Path):
    scene = build_members(tmp_path, 7)
    for node in scene.nodes.values():
        node.network = founded(SERVED, NEWEST)
    async with running(scene):
        await send(scene, "AS J", 100, 200)
        await send(scene, "AS", 100, action=REPLACE, commission=7)
        assert "net 100000 JPY" in run_verify(scene.sp3, export(scene.sp1, "AS100-0"))[1]
        await send(scene, "J", 100, action=REPLACE, commission=7)
        assert "net 100007 JPY" in run_verify(scene.sp3, export(scene.sp1, "AS100-0"))[1]
        await send(scene, "AS J", 200, action=CANCEL)
        with pytest.raises(TraceNotFoundError, match="no trade that is agreed now"):
            export(scene.sp1, "AS200-0")


async def test_a_firm_that_joined_later_is_known_by_the_votes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    scene, new = in_folder(tmp_path, MemoryLedger(), contract=NEWEST), lei("TESTNEW")
    monkeypatch.setattr(forged_blocks, "network", lambda: scene.sp1.network)
    key = identity_of(new).public_text
    firm = Institution(
        lei=new, name="New", role="broker", identity_key=key, codes=[{"code": "18888", "issuer": "TSE"}]
    )
    admission = AdmitInstitution(institution=firm, relationships=[{"broker": new, "investor": INVESTOR}])
    scene.sp3.keys = keys_of("sp3", (new,))
    async with running(scene):
        await vote(scene, act(admission), "sp1", "sp2")
        await publish_entries(scene, scene.sp3, delegate(new, "sp3", 1))
        await restarted(scene.sp3, clients=(client("broker", institution=new),))
        await scene.sp3.arrives("broker", report("ONE"))
        await scene.sp2.arrives("investor", file(block("ONE", broker="18888")))
        await scene.settled()
        proof = export(scene.sp2, "ONE")
    assert f"New, {new} signed by sp3" in run_verify(scene.sp1, proof)[1]
    [statement] = proof["statements"]
    for change in (
        {"votes": proof["votes"][:1]},
        {"statements": []},
        {"statements": [statement | {"number": 2}]},
    ):
        assert run_verify(scene.sp1, proof | change)[0] == 1


@pytest.mark.usefixtures("earlier_intake")
async def test_an_earlier_version_attests_no_terms(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger(), contract="matching/5")) as scene:
        await send_trade(scene, 1)
        with pytest.raises(TraceNotFoundError, match="agreed before matching/6"):
            export(scene.sp1, "B-1")


async def test_a_guest_is_never_reported_to_have_attested(tmp_path: Path):
    scene, update = in_folder(tmp_path, MemoryLedger()), new_guest()
    scene.sp1.guests = GuestSettings(sponsors=(BROKER,))
    async with running(scene):
        await add_guests(scene, scene.sp1, update)
        await scene.sp1.stop()
        scene.sp1.clients += (client("investor", institution=update.guest.id),)
        await scene.sp1.start()
        await scene.sp1.arrives("broker", report("ONE", investor=update.guest.bic))
        await scene.sp1.arrives("investor", file(block("ONE")))
        await scene.settled()
        proof = export(scene.sp1, "ONE")
        with open_reader(scene.sp1) as view:
            assert [one.origin for one in list_guest_sources(view, proof["agreed"]["trade"])] == ["file"]
    code, output = run_verify(scene.sp3, proof)
    assert (code, "The guest signed nothing" in output, "attested" in output) == (0, True, False)


async def test_two_nodes_of_one_provider_are_one_provider(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"]})) as scene:
        terms = export(await agree_across_nodes(scene), "A-1")
    code, output = run_verify(scene.sp3, terms)
    assert (code, "One provider, sp1, signed for both sides." in output) == (0, True)
    assert f"{INVESTOR} signed by sp1 (node sp1-b) at" in output
    proofs, network = [read_proof(one["proof"].encode()) for one in terms["attestations"]], scene.sp3.network
    [proof] = (one for one in proofs if one.sp == "sp1-b")
    assert list(derive_trusted_keys(network, proof.acts).current) == ["sp1", "sp2", "sp3"]
    assert b"sp1-b" not in proof.checkpoint
    assert proof_check.verify(replace(proof, acts=()), network).author == "sp1-b (provider not proven)"
