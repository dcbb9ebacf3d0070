"""Each house style is rehearsed at a provider that knows nothing of its counterparty."""

import re
from pathlib import Path
from types import SimpleNamespace

import pytest
from matrix_cells import Cell
from matrix_firms import FIRMS
from matrix_mt import write_517
from matrix_setup import MatrixSetup, describe_firms, set_up_network
from matrix_styles import Talk
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.tooling import virtual_time
from week_provider import run_command, run_provider, tuned
from week_setup import type_command

from canonical.contracts import NEWEST

pytestmark = pytest.mark.heavy

MISSING_STEPS = {"ackb": "but no confirmation", "calcm": "neither amounts nor affirmations"}


@pytest.mark.parametrize("code", [code for code, firm in FIRMS.items() if firm.channel != "guest"])
async def test_only_a_missing_step_is_an_obstacle(code, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    pair = (code, "fixm") if FIRMS[code].role == "broker" else ("fixb", code)
    setup = MatrixSetup(describe_firms([pair]), 1)
    firm = setup.firms[code]
    await setup.found_network()
    options = (*setup._describe(firm), *setup.options[code], "--securities", setup.write_securities())
    if firm.channel == "files":  # its sample has no change
        options += ("--answer=correction=page", "--answer=cancellation=page")
    shown = " ".join((await type_command("client", "add", code, "sp1", *options)).split())
    assert shown.count("Obstacle:") == (code in MISSING_STEPS), shown
    assert MISSING_STEPS.get(code, "rate unproven, at most 100%") in shown
    assert "unknown:" not in shown
    assert "Go-live cases: 11 of 11 pass" in shown


@pytest.mark.parametrize("order", [("mtm", "isob"), ("isob", "mtm")])
async def test_a_firm_that_another_provider_has_admitted_causes_no_false_obstacle(
    order, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    virtual_time.begin()
    setup, ledger = MatrixSetup(describe_firms([("isob", "mtm")]), 2), MemoryLedger()
    first, second = (setup.firms[code] for code in order)
    here, there = setup.get_home(first), setup.get_home(second)
    with tuned():
        await setup.found_network()
        async with run_provider(tmp_path / here, ledger), run_provider(tmp_path / there, ledger):
            shown = [await rehearse(setup, first)]
            request = here / "onboarding" / f"{first.code}.request.json"
            await type_command("client", "sign", "identity", request, "--approved-by", "Yui Mori")
            activation = ("client", "activate", here, f"{first.code}.signed.json")
            waiting = await run_command(*activation)
            for proposal in re.findall(r"network\s+approve\s+(\w+)", waiting.stdout + waiting.stderr):
                await type_command("network", "approve", proposal, there)
            await run_command(*activation)
            shown.append(await rehearse(setup, second))
    assert f"With {first.name}: pass with made-up messages" in shown[1]
    for one in shown:
        assert "Obstacle" not in one, one
        assert "rate unproven, at most 100%" in one
        assert "{2:I54" in one


async def rehearse(setup, firm):
    """Draft a firm and its custodian."""
    home, options = setup.get_home(firm), setup._describe(firm)
    address_sample(firm.code, Path(options[options.index("--sample") + 1]))
    await type_command("client", "add", firm.code, home, *options)
    bank = f"--custodian={setup._list_ssis(firm)[0].agent}"
    shown = await type_command("client", "add", "bank", home, bank, "--institution", firm.lei)
    return " ".join((shown + read_details(home, "bank")).split())


async def test_a_sponsor_is_rehearsed_with_its_guests_own_ssis(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    await set_up_network(pairs := [("rowb", "guest")], 1, NEWEST)
    sponsor, sample = describe_firms(pairs).firms[0], tmp_path / "rowb.csv"
    sample.write_text(sample.read_text().replace("FIXMUS33", "GUESUS33"))
    options = ("--sample", sample, "--institution", sponsor.lei, *FIRMS["rowb"].options)
    options += ("--answer=correction=page", "--answer=cancellation=page")  # its sample has no change
    done = await run_command("client", "add", "desk", "sp1", *options)
    assert "With Example guest: pass with made-up messages: 1." in done.stdout, done.stdout + done.stderr
    assert "DTCYID/00002317" in read_details("sp1", "desk")
    assert "Obstacle" not in done.stdout


def read_details(home, client):
    return Path(home, "onboarding", f"{client}.details.txt").read_text(encoding="utf-8")


def address_sample(code, folder):
    """Address a sample to the other firm. The manager's also affirms a confirmation that no sample has."""
    [path] = folder.iterdir()
    raw = path.read_bytes().replace(b"FIXMUS33", b"MTMGUS33").replace(b"FIXBUS33", b"ISOBUS33")
    if code == "mtm":
        desk = Talk(Cell("setr", "514+517", "one", "none", "replace", "replace", "broker"), 1).manager
        raw += b"$" + write_517(desk, SimpleNamespace(ref="A1", earlier="C1"))
    path.write_bytes(raw)
