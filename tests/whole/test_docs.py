"""The README, docs and conf are true: their commands are run, pages compared and examples used."""

import asyncio
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from scenes.manual.manual_shell import CONF, ROOT, execute, move_ports, shell_of
from scenes.nodes.running_node import Daemon, as_data, free_ports, yakujo
from scenes.peers.fix_peers import BareClient, value
from scenes.tooling.waits import until as eventually
from typer.main import get_command

from node.cli import put_together
from node.cli.command_list import COMMANDS
from node.consortium.network.loader import load_network
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import load_settings
from node.core.base.exit_codes import NOT_DONE, STOPPED
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.settings_files import paths_named_in

DOCS = ROOT / "docs"
NO_COMMANDS = {"yakujo canonical 1"}  # what the layout's digests begin with
SET_BY_THE_SESSION = (8, 9, 10, 34, 35, 49, 52, 56)


@pytest.mark.parametrize(
    ("name", "page"),
    [
        ("command_docs", "commands.md"),
        ("settings_docs", "settings.md"),
        ("verdict_docs", "row-verdicts.md"),
        ("limit_docs", "limits.md"),
        ("alarm_docs", "alarms.md"),
        ("layout_docs", "canonical-layout.md"),
        ("mapping_docs", "mapping-reference.md"),
        ("column_docs", "columns.md"),
    ],
)
def test_generated_pages_are_current(name: str, page: str):
    """Write a page again with `.venv/bin/python scripts/NAME.py`."""
    script = f"import sys; sys.path[:0] = ['scripts']; import {name} as d; print(d.page(), end='')"
    written = subprocess.run(
        [sys.executable, "-c", script], cwd=ROOT, capture_output=True, text=True, check=True
    )
    assert (DOCS / "appendix" / page).read_text(encoding="utf-8") == written.stdout


def test_the_first_screen_has_one_line_for_each_command(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("COLUMNS", "80")
    shown = yakujo("--help").stdout
    top = [command.name for command in COMMANDS if " " not in command.name]
    assert re.findall(r"^  ([a-z][a-z-]*)  +[A-Z]", shown, re.MULTILINE) == top
    assert not re.search(r"^ {10,}", shown, re.MULTILINE)
    assert yakujo().stderr == shown
    assert re.fullmatch(r"yakujo \d+\.\d+\.\S+ \(commit .+\)\n", yakujo("--version").stdout)


@pytest.mark.parametrize("group", ["propose", "keys", "data calendar", "rules", "fix", "map", "node shadow"])
def test_lists_of_commands_say_whole_sentences(group: str, monkeypatch: pytest.MonkeyPatch):
    """On a narrow terminal too: each says what it does, over as many lines as that takes."""
    monkeypatch.setenv("COLUMNS", "80")
    shown = yakujo(*group.split(), "--help").stdout
    listed = re.findall(
        r"^  [a-z][a-z-]* .*\n(?: {10,}.*\n)*", shown.partition("Commands:\n")[2], re.MULTILINE
    )
    assert listed
    assert [each for each in listed if each.rstrip().endswith("...")] == []


@pytest.mark.timeout(400)  # many commands, each a process of its own
def test_founding(tmp_path: Path):
    """Founders and institutions that type what the page shows have one network; `check` finds no error."""
    *making, checking = shell_of(DOCS / "operators" / "network.md#found-a-network")
    shown = execute("".join(making), tmp_path)
    ids = re.findall(r"network id (\w{64})", shown)
    assert len(ids) >= 3
    assert len(set(ids)) == 1
    assert shown.count("all founders have signed") == 3
    for sp in ("sp1", "sp2", "sp3"):
        move_ports(tmp_path / sp, free_ports(3))
    shown = execute(checking.replace("yakujo check", "yakujo check --json"), tmp_path)
    findings = [line for line in shown.splitlines() if '"verdict": "error"' in line]
    assert findings == []
    assert {load_network(tmp_path / sp / "network.toml").id.hex() for sp in ("sp1", "sp2", "sp3")} == set(ids)


def test_rules(tmp_path: Path):
    """The example of rules is checked, shown and tried as the page says; its trade comes to what it says."""
    shutil.copytree(CONF, tmp_path / "conf")
    shown = execute("".join(shell_of(DOCS / "clerks" / "rules.md")), tmp_path)
    assert "broker YAKUJOTRIALBROKER023" in shown
    assert "50,000,000 x 0.001 + 6,910,000 x 0.0008" in shown


def commands_in(page: Path) -> set[str]:
    """The commands that a page shows, in its text and blocks, without their remarks."""
    text = page.read_text(encoding="utf-8").replace("\\\n", " ")
    lines = re.findall(r"^ *(?:\$ )?(yakujo [a-z].*)$", text, re.MULTILINE)
    named = re.findall(r"`(?:sudo )?(yakujo [a-z][^`]*)`", text)
    return {re.sub(r"#.*", "", line) for line in (*lines, *named)}


def test_every_documented_command_can_be_typed():
    """Every command and option exists; that they do what the page says is tested where they are."""
    whole: Any = get_command(put_together())
    pages = [
        ROOT / "README.md",
        ROOT / "CHANGELOG.md",
        *(page for page in (ROOT / "docs").rglob("*.md") if page.stem != "commands"),
    ]
    for page in pages:
        for line in commands_in(page) - NO_COMMANDS:
            command, words = whole, line.split()[1:]
            while words and words[0] in getattr(command, "commands", {}):
                command = command.commands[words.pop(0)]
            assert command is not whole, f"{page.name}: {line}"
            known = {name for one in command.params for name in (*one.opts, *one.secondary_opts)}
            assert set(re.findall(r"(?<!\S)--[a-z-]+", " ".join(words))) <= known, f"{page.name}: {line}"


def test_the_unit_restarts_where_that_helps():
    """systemd restarts a node that lacks something beside it, and none that a person must look at."""
    unit = (shared_folder("systemd") / "yakujo.service").read_text()
    assert f"RestartPreventExitStatus={NOT_DONE} {STOPPED}\n" in unit


def headings_of(page: Path) -> set[str]:
    """Return the anchors of a page's headings."""
    text = re.sub(r"^```.*?^```$", "", page.read_text(encoding="utf-8"), flags=re.DOTALL | re.MULTILINE)
    titles = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-") for title in titles}


def test_links_lead_somewhere():
    """Every relative link of every page names a file that is there, and a heading that is on it."""
    pages = [*ROOT.glob("*.md"), *(ROOT / "docs").rglob("*.md")]
    for page in pages:
        for target, heading in re.findall(
            r"\]\((?!\w+:)([^)#]*)#?([^)]*)\)", page.read_text(encoding="utf-8")
        ):
            led_to = page.parent / target if target else page
            assert led_to.exists(), f"{page.name}: {target}"
            assert not heading or heading in headings_of(led_to), f"{page.name}: {target}#{heading}"


def test_the_index_lists_every_page():
    docs = ROOT / "docs"
    listed = {docs / name for name in re.findall(r"\]\(([^)#]+)", (docs / "README.md").read_text("utf-8"))}
    assert set(docs.glob("*/*.md")) <= listed


def test_every_client_example_is_complete(tmp_path: Path):
    """Each example has mappings for every message that it may send, or get as an answer or a copy.

    An example that names keys or passwords needs an operator and a real peer: its link's tests check it.
    """
    folder = trial_with(tmp_path, *(path.stem for path in (CONF / "clients").iterdir()))
    settings, network = load_settings(folder / "node.toml"), load_network(folder / "network.toml")
    assert {client.name for client in settings.clients} == {p.stem for p in (CONF / "clients").iterdir()}
    for client in settings.clients:
        made = build_client(client, network, settings.provider_bic)
        assert made.institution.lei == client.institution
        named = {*paths_named_in(client.link), *paths_named_in(client.format)} - {*client.link.folders}
        if not all(path.exists() for path in named):
            (folder / "clients" / f"{client.name}.toml").unlink()
    assert [found for found in as_data("check", folder) if found["verdict"] == "error"] == []


def test_the_node_example_is_the_default(tmp_path: Path):
    """conf/node.toml can be used as it stands."""
    folder = tmp_path / "node"
    assert yakujo("init", folder, "--member").returncode == 0
    settings = load_settings(folder / "node.toml")
    assert (settings.sp, settings.ledger.kind, settings.clients) == ("sp1", "embedded", ())


async def test_the_client_examples_work_together(tmp_path: Path):
    """A FIX session, CP932 files and ISO 20022 files at one node: each is answered in its own format."""
    folder = trial_with(tmp_path, "broker-fix", "manager-cp932", "manager-iso20022")
    port = free_ports(1)
    example = folder / "clients" / "broker-fix.toml"
    example.write_text(
        example.read_text().replace("port = 9876", f"port = {port}").replace('"YAKUJO"', '"SP"')
    )
    sample = (folder / "samples" / "report.fix").read_bytes()
    pairs = [
        (int(tag), text) for tag, _, text in (field.partition(b"=") for field in sample.split(b"\x01")[:-1])
    ]
    fields = [(tag, text) for tag, text in pairs if tag not in SET_BY_THE_SESSION]
    with Daemon(folder) as daemon:
        engine = BareClient("BROKER")
        await engine.connect(port)
        engine.write(engine.framed("AS", *fields))
        await eventually(
            lambda: any(value(raw, 35) == "AT" and value(raw, 87) == "3" for raw in engine.heard)
        )
        daemon.drop("manager-cp932", folder / "samples" / "allocations.csv")
        await eventually(
            lambda: any(value(raw, 35) == "AT" and value(raw, 87) == "0" for raw in engine.heard)
        )
        (folder / "samples" / "broken.xml").write_text("<Document/>")
        daemon.drop("manager-iso20022", folder / "samples" / "broken.xml")
        errors = folder / "exchange" / "manager-iso20022" / "error"
        await eventually(
            lambda: any(b"setr.044.001.04" in path.read_bytes() for path in errors.glob("*.xml"))
        )
        status = await asyncio.to_thread(as_data, "status", folder)
        [session] = status["sessions"]
        assert (session["client"], session["connected"]) == ("broker-fix", True)
        await engine.close()


def trial_with(folder: Path, *clients: str) -> Path:
    """A trial node with the named examples as its clients."""
    trial = folder / "trial"
    assert yakujo("init", trial, "--port", str(free_ports(3))).returncode == 0
    for path in (trial / "clients").iterdir():
        path.unlink()
    for name in clients:
        shutil.copy(CONF / "clients" / f"{name}.toml", trial / "clients")
    if any(name.endswith("-api") for name in clients):
        with (trial / "node.toml").open("a") as settings:
            settings.write(f"\n[api]\nport = {free_ports(1)}\n")
    return trial
