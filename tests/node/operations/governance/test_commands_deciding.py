"""The commands by which several decide: proposed, approved, withdrawn, shown and proven."""

import datetime
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from scenes.nodes.running_node import Daemon, as_data, free_ports, init_without_markets, until, yakujo
from stdnum import isin

from adapters.clock import current_time
from node.consortium.encryption.document import DocumentDisclosure
from node.consortium.network.loader import load_network

CONF = Path(__file__).parents[4] / "conf"
BROKER, MANAGER = "YAKUJOTRIALBROKER023", "YAKUJOTRIALFUNDS0017"
TOMORROW = current_time().date() + datetime.timedelta(days=30)  # far enough in any zone
pytestmark = pytest.mark.xdist_group("deciding node")


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    """A network of one that runs, and has ordered a message."""
    folder = tmp_path_factory.mktemp("deciding") / "node"
    init_without_markets(folder, "--port", str(free_ports(3)))
    with Daemon(folder) as daemon:
        daemon.drop("broker-files", daemon.folder / "samples" / "report.fix")
        until(lambda: as_data("trade", "list", daemon.folder))
        until(lambda: as_data("network", "decisions", daemon.folder)["installed"])
        yield daemon


def run_ok(*arguments: str | Path) -> str:
    """Run a command that must succeed, and return its output."""
    ended = yakujo(*arguments)
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout


def refused(*arguments: str | Path) -> str:
    """The sentence of a command that does nothing."""
    ended = yakujo(*arguments)
    assert (ended.returncode, ended.stdout) == (2, ""), ended.stdout + ended.stderr
    return ended.stderr


def signing(node: Daemon, lei: str, output: Path) -> list[str | Path]:
    """The options of an institution's next statement."""
    found = as_data("network", "members", node.folder)["institutions"]
    number = next(one["next_number"] for one in found if one["lei"] == lei)
    return ["--network", node.folder / "network.toml", "--number", str(number), "--output", output]


def identity(node: Daemon, lei: str) -> Path:
    return node.folder / "institutions" / lei


def decided(node: Daemon) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = as_data("network", "decisions", node.folder)["decisions"]
    return found


def test_a_member_alone_decides_by_proposing(node: Daemon):
    """The member chooses a contract by name, and mistakes are reported before anything is published."""
    assert "this release has no matching version matching/99" in refused(
        "propose", "contract", "matching/99", node.folder
    )
    both = refused("propose", "contract", "matching/8", node.folder, "--from", "1", "--notice", "1")
    assert "give either --from or --notice" in both
    assert "in force from there on" in run_ok("propose", "contract", "matching/8", node.folder)
    found = as_data("network", "decisions", node.folder)
    *_, one = [one for one in found["decisions"] if one["kind"] == "activate_contract"]
    assert (one["state"], one["effective_from"]) == ("decided", one["said"][0]["position"] + 1)
    assert found["contracts"][-1]["contract"].startswith("matching/8:")
    shown = run_ok("network", "decisions", node.folder)
    for part in (one["id"][:12], "sp1 at", "matching/8", "stop_contract needs at least 1/3: 1 of 1"):
        assert part in shown


def test_a_stop_shows_in_the_status_until_a_contract_is_activated(node: Daemon):
    run_ok("propose", "stop", node.folder, "--reason", "a trial")
    until(lambda: any("stopped all matching" in one for one in as_data("status", node.folder)["findings"]))
    assert yakujo("status", node.folder).returncode == 1
    assert "name no position" in refused("propose", "contract", "matching/8", node.folder, "--notice", "5")
    run_ok("propose", "contract", "matching/9", node.folder)
    until(lambda: not any("contracts" in one for one in as_data("status", node.folder)["findings"]))


def test_how_many_are_needed_is_proposed_too(node: Daemon):
    assert "give either --over or --least" in refused("propose", "quorum", "admit_member", node.folder)
    assert "is not a simple fraction" in refused(
        "propose", "quorum", "admit_member", node.folder, "--over", "half"
    )
    assert "never be reached" in refused("propose", "quorum", "admit_member", node.folder, "--over", "1/1")
    run_ok("propose", "quorum", "admit_member", node.folder, "--least", "2/3")
    assert as_data("network", "decisions", node.folder)["quorums"]["admit_member"] == "at least 2/3: 1 of 1"


def test_a_firm_gives_and_revokes_a_mandate(node: Daemon, tmp_path: Path):
    command = ("propose", "mandate", identity(node, BROKER), "--network", node.folder, "--output")
    assert "--withdraw alone" in refused(*command, tmp_path / "none.json")
    for count, option in ((1, "--tolerance=USD=0.05"), (0, "--withdraw")):
        run_ok(*command, tmp_path / f"{count}.json", option)
        assert "in force" in run_ok("firm", "submit", tmp_path / f"{count}.json", node.folder)
        assert ["USD 0.05" in one for one in as_data("network", "decisions", node.folder)["mandates"]] == [
            True
        ] * count


def test_two_sides_agree_on_rules(node: Daemon, tmp_path: Path):
    """One proposes, takes it back, proposes again; the other approves it; all can be proven."""
    document = tmp_path / "rules.toml"
    document.write_text(
        f'broker = "{BROKER}"\ninvestor = "{MANAGER}"\nversion = 2\nfrom_trade_date = {TOMORROW}\n'
        "[rules]\nprovisional_after_seconds = 60\n"
    )
    for name in ("first", "second"):
        file, beside = tmp_path / f"{name}.json", tmp_path / f"{name}.document.json"
        run_ok("propose", "rules", identity(node, MANAGER), document, *signing(node, MANAGER, file))
        assert "give the document with --document" in refused("firm", "submit", file, node.folder)
        assert "1 more vote" in run_ok("firm", "submit", file, node.folder, "--document", beside)
        [pending] = [one for one in decided(node) if one["state"] == "pending"]
        if name == "first":
            back = tmp_path / "back.json"
            run_ok(
                "network",
                "withdraw",
                pending["id"][:8],
                node.folder,
                "--identity",
                identity(node, MANAGER),
                "--output",
                back,
            )
            run_ok("firm", "submit", back, node.folder)
            assert [one for one in decided(node) if one["state"] == "pending"] == []
    assert "is for its two firms to approve" in refused("network", "approve", pending["id"][:8], node.folder)
    assert "at least 4 digits" in refused("network", "approve", "ab", node.folder)
    read = tmp_path / "read.toml"
    run_ok("firm", "document", pending["id"][:8], node.folder, "--output", read)
    assert yakujo("rules", "diff", document, read).returncode == 0
    assert "provisional_after_seconds = 60" in run_ok("firm", "document", pending["id"][:8], node.folder)
    approval = tmp_path / "approval.json"
    who = ("--identity", identity(node, BROKER), "--output", approval)
    run_ok("network", "approve", pending["id"][:8], node.folder, *who)
    assert "in force" in run_ok("firm", "submit", approval, node.folder)
    rules = [one for one in decided(node) if one["kind"] == "agree_rules"]
    assert [one["state"] for one in rules] == ["withdrawn", "decided"]
    assert {word["by"] for word in rules[1]["said"]} == {BROKER, MANAGER}
    proven(node, rules[1]["id"], tmp_path)


def proven(node: Daemon, decision: str, folder: Path) -> None:
    """Both words on a decision can be shown to an outsider, with the document that they are about."""
    proofs = folder / "proofs"
    until(
        lambda: (
            yakujo("ledger", "prove", f"decision:{decision[:8]}", node.folder, "--output", proofs).returncode
            == 0
        )
    )
    made = sorted(proofs.glob("*.tlog-proof"))
    assert len(made) == 2
    opened = folder / "opened.json"
    run_ok("firm", "document", decision, node.folder, "--opening", opened)
    for proof in made:
        shown = run_ok(
            "ledger", "verify", proof, "--network", node.folder / "network.toml", "--disclosure", opened
        )
        assert "provisional_after_seconds" in shown
    own = DocumentDisclosure.from_bytes(opened.read_bytes())
    opened.write_bytes(own.model_copy(update={"key": "ab" * 32}).to_bytes())
    told = yakujo(
        "ledger", "verify", made[0], "--network", node.folder / "network.toml", "--disclosure", opened
    )
    assert (told.returncode, "not the one that the proven act names" in told.stdout) == (1, True)


def priced(folder: Path) -> Path:
    """A trade of 2026-12-01 that brings no calendar of its own."""
    path = folder / "trade.toml"
    text = 'side = "buy"\ntrade_date = 2026-12-01\nquantity = 100\nprice = 1000\n'
    path.write_text(text + 'venue = "XTKS"\nfunds = [{ account = "F1", quantity = 100 }]\n')
    return path


def test_master_data_and_corrections(node: Daemon, tmp_path: Path):
    listing, funds, letter = tmp_path / "listing.toml", tmp_path / "funds.toml", tmp_path / "letter.txt"
    listing.write_text('[[securities]]\nisin = "JP3496400007"\njapan_code = "9433"\n')
    assert "list JP3496400007" in run_ok("propose", "master-data", listing, node.folder)
    funds.write_text('[[funds]]\naccount = { code = "NEW-1" }\n')
    statement = tmp_path / "funds.json"
    run_ok("propose", "own-data", identity(node, MANAGER), funds, *signing(node, MANAGER, statement))
    assert "NEW-1: entry" in run_ok("firm", "submit", statement, node.folder)
    letter.write_text("It was 2,000, not 1,000.")
    [trade] = as_data("trade", "list", node.folder)
    position = trade["opened"]
    file, beside = tmp_path / "correction.json", tmp_path / "correction.document.json"
    sides = ("--broker", BROKER, "--investor", MANAGER, "--position", str(position))
    run_ok("propose", "correction", identity(node, BROKER), letter, *sides, *signing(node, BROKER, file))
    run_ok("firm", "submit", file, node.folder, "--document", beside)
    [pending] = [one for one in decided(node) if one["state"] == "pending"]
    assert run_ok("firm", "document", pending["id"], node.folder) == letter.read_text()
    approval = tmp_path / "approval.json"
    who = ("--identity", identity(node, MANAGER), "--output", approval)
    run_ok("network", "approve", pending["id"], node.folder, *who)
    run_ok("firm", "submit", approval, node.folder)
    assert f"correct entry {position}" in run_ok("trade", "history", trade["trade"], node.folder)
    opened = tmp_path / "opened.json"
    run_ok("firm", "document", pending["id"], node.folder, "--opening", opened)
    network = load_network(node.folder / "network.toml").id
    assert (
        DocumentDisclosure.from_bytes(opened.read_bytes()).document(network).id.hex() == pending["document"]
    )
    [listed] = [one for one in decided(node) if one["act"] == "list JP3496400007"]
    assert "is a public vote" in refused("firm", "document", listed["id"], node.folder)
    months = tmp_path / "calendar.toml"
    days = "first = 2026-12-01\nlast = 2026-12-31\nclosed = [2026-12-02]\n"
    months.write_text(f'[calendar]\nname = "JPX"\n{days}')
    tried = ("rules", "try", CONF / "rules.toml", priced(tmp_path), "--node", node.folder)
    assert as_data(*tried)["settlement_date"] is None
    assert "calendar JPX" in run_ok("propose", "master-data", months, node.folder)
    assert as_data(*tried)["settlement_date"] == "2026-12-04"
    empty = tmp_path / "empty.toml"
    empty.write_text("")
    assert "members vote only on those" in refused("propose", "master-data", empty, node.folder)


def test_a_list_longer_than_an_entry_of_the_ledger_is_submitted_at_once(node: Daemon, tmp_path: Path):
    listing, funds, statements = tmp_path / "list.csv", tmp_path / "funds.csv", tmp_path / "funds.json"
    isins = [f"JP3{number:08}" for number in range(400)]
    listing.write_text("isin,kind\n" + "".join(f"{one}{isin.calc_check_digit(one)},share\n" for one in isins))
    assert "the list has 2 parts" in run_ok("propose", "master-data", listing, node.folder)
    funds.write_text("account\n" + "".join(f"MANY-{number}\n" for number in range(400)))
    signed = signing(node, MANAGER, statements)
    assert "the list needs" in run_ok("propose", "own-data", identity(node, MANAGER), funds, *signed)
    assert ", in force from there on" in run_ok("firm", "submit", statements, node.folder)
    told = " ".join(
        one["act"] for one in as_data("network", "members", node.folder)["history"] if one["in_effect"]
    )
    assert all(one in told for one in isins)
    assert "MANY-0," in told
    assert "MANY-399" in told


def test_a_market_is_adopted_by_its_files(node: Daemon):
    files = CONF / "markets"
    run_ok("propose", "master-data", files / "calendar-london.toml", node.folder)
    london = ("propose", "master-data", files / "london.toml", node.folder)
    assert "market London for trades of GB" in run_ok(*london)
    assert "reminded at 18:00, 23:59 by the clock of Europe/London;" in run_ok(
        "network", "decisions", node.folder
    )
