"""The commands by which people govern a network, beside a node that runs and without one."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo
from scenes.peers import softhsm_token

from adapters.clock import current_time
from node.consortium.encryption.cipher import DaySecret, decrypt_grant
from node.consortium.network.loader import load_network
from node.consortium.setup.settings import load_settings
from node.core.keys import wrapping as key_wrapping
from node.core.keys.grantee import load_grantee
from node.core.keys.pkcs11 import TokenLocation
from node.core.ledger.block import parse_archived_block
from node.core.ledger.entry import GrantEntry, KeyEntry, decode_entry
from node.core.store.store import fetch_all
from node.reporting.inspection.store_reader import open_reader

token = softhsm_token.place  # a token of its own, with a key that this test does not use
BROKER, MANAGER = "YAKUJOTRIALBROKER023", "YAKUJOTRIALFUNDS0017"
LONG_AGO = "2026-01-05"


def trial(folder: Path) -> Daemon:
    """A network of one, not yet started."""
    made = yakujo("init", folder, "--port", str(free_ports(3)))
    assert made.returncode == 0, made.stderr
    return Daemon(folder)


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    """One that runs, and has ordered a message."""
    daemon = trial(tmp_path_factory.mktemp("trial") / "node")
    with daemon:
        daemon.drop("broker-files", daemon.folder / "samples" / "report.fix")
        until(lambda: as_data("trade", "list", daemon.folder))
        yield daemon


def run_ok(*arguments: str | Path) -> str:
    """Run a command that must succeed, and return its output."""
    ended = yakujo(*arguments)
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout


def refused(*arguments: str | Path) -> str:
    """The sentence of a command that does nothing."""
    ended = yakujo(*arguments)
    assert (ended.returncode, ended.stdout, ended.stderr.count("\n")) == (2, "", 1)
    return ended.stderr


def next_number(node: Daemon, institution: str) -> str:
    found = as_data("network", "members", node.folder)["institutions"]
    return str(next(one["next_number"] for one in found if one["lei"] == institution))


def signing(node: Daemon, institution: str, output: Path) -> list[str | Path]:
    """The options of a statement of an institution, the next in turn."""
    number = next_number(node, institution)
    network = node.folder / "network.toml"
    return ["--network", network, "--number", number, "--output", output]


def identity(node: Daemon, institution: str) -> Path:
    return node.folder / "institutions" / institution


def test_members_shows_who_is_who(node: Daemon):
    found = as_data("network", "members", node.folder)
    assert [(m["sp"], m["acts_for"]) for m in found["members"]] == [("sp1", [BROKER, MANAGER])]
    assert found["network"] == load_network(node.folder / "network.toml").id.hex()
    shown = run_ok("network", "members", node.folder)
    for part in (found["network"], found["members"][0]["key"], "Example Securities", BROKER):
        assert part in shown


def test_an_ineffective_act_is_rejected_before_it_is_published(node: Daemon, tmp_path: Path):
    """Nothing goes on the ledger that every node would skip."""
    before = as_data("network", "members", node.folder)["history"]
    again = refused("network", "admit", node.folder / "member.toml", node.folder)
    assert "this change would have no effect: sp1 is already a member" in again
    assert "the last member cannot be removed" in refused("network", "remove", "sp1", node.folder)
    assert "'SP 1' cannot be a provider's name" in refused("network", "remove", "SP 1", node.folder)
    assert "sp9 is not a member" in refused("network", "remove", "sp9", node.folder)
    (tmp_path / "none.json").write_text("{}")
    assert "is not a firm's statement" in refused("firm", "submit", tmp_path / "none.json", node.folder)
    assert "cannot be read" in refused("firm", "submit", tmp_path / "absent.json", node.folder)
    (tmp_path / "vote.json").write_text('{"act":"remove_member","sp":"sp1"}')
    assert "is a vote for members" in refused("firm", "submit", tmp_path / "vote.json", node.folder)
    assert as_data("network", "members", node.folder)["history"] == before


def test_an_institution_acts_by_signed_statements(node: Daemon, tmp_path: Path):
    """Signed where its key is, submitted by a member, each once and in turn."""
    first = tmp_path / "first.json"
    made = run_ok(
        "firm", "delegate", identity(node, MANAGER), node.folder / "member.toml",
        *signing(node, MANAGER, first), "--until", "2100-12-31",
    )  # fmt: skip
    assert f"{MANAGER} lets sp1 act for it until 2100-12-31" in made
    shown = run_ok("firm", "submit", first, node.folder)
    assert "in force from there on" in shown
    assert "the next one is" in refused("firm", "submit", first, node.folder)
    [institution] = [
        i for i in as_data("network", "members", node.folder)["institutions"] if i["lei"] == MANAGER
    ]
    assert institution["delegations"] == [{"sp": "sp1", "until": "2100-12-31"}]
    taken = refused("firm", "delegate", identity(node, MANAGER), node.folder / "member.toml",
                    *signing(node, MANAGER, first))  # fmt: skip
    assert "exists and is not overwritten" in taken
    altered = tmp_path / "altered.json"
    other = tmp_path / "other.json"
    run_ok("firm", "revoke", identity(node, MANAGER), "sp1", *signing(node, MANAGER, other))
    altered.write_text(other.read_text().replace("sp1", "sp2"))
    assert "not signed by the firm's identity key" in refused("firm", "submit", altered, node.folder)


def test_an_institution_may_change_its_identity(node: Daemon, tmp_path: Path):
    heir = tmp_path / "heir"
    run_ok("firm", "identity", heir, "--institution", BROKER)
    assert "not overwritten" in refused("firm", "identity", heir, "--institution", BROKER)
    statement = tmp_path / "identity.json"
    run_ok("firm", "replace-identity", identity(node, BROKER), heir, *signing(node, BROKER, statement))
    assert "in force" in run_ok("firm", "submit", statement, node.folder)
    late = tmp_path / "late.json"
    run_ok("keys", "shred", identity(node, BROKER), LONG_AGO, *signing(node, BROKER, late))
    assert "not signed by the firm's identity key" in refused("firm", "submit", late, node.folder)
    wrong = refused(
        "firm", "replace-identity", heir, identity(node, MANAGER), *signing(node, BROKER, tmp_path / "x")
    )
    assert f"the new identity belongs to {MANAGER}" in wrong


def test_a_day_is_destroyed_once_it_is_over(node: Daemon, tmp_path: Path):
    early, good = tmp_path / "early.json", tmp_path / "good.json"
    run_ok("keys", "shred", identity(node, MANAGER), "2100-01-05", *signing(node, MANAGER, early))
    assert "only a past day can be destroyed" in refused("firm", "submit", early, node.folder)
    run_ok("keys", "shred", identity(node, MANAGER), LONG_AGO, *signing(node, MANAGER, good))
    assert f"{MANAGER} orders the destruction of its data of {LONG_AGO}" in run_ok(
        "firm", "submit", good, node.folder
    )


def test_a_reader_is_granted_days(node: Daemon, tmp_path: Path):
    """An auditor opens what was granted to it; nobody else can see whom it was for."""
    run_ok("keys", "reader", tmp_path / "audit", "--name", "Audit-1")
    card = tmp_path / "audit" / "reader.toml"
    whose = (node.folder, "--institution", BROKER)
    none = run_ok("keys", "grant", *whose, "--reader", card, "--to", LONG_AGO)
    assert none == "secrets granted: none\n"
    assert "on the ledger" in run_ok("keys", "grant", *whose, "--reader", card)
    opened = granted(node, tmp_path / "audit")
    assert {(secret.broker, secret.investor) for secret in opened} == {(BROKER, MANAGER)}
    assert "give --reader CARD or --sp SP" in refused("keys", "grant", *whose)
    assert "sp9 does not act for" in refused("keys", "grant", *whose, "--sp", "sp9")
    stranger = refused("keys", "grant", node.folder, "--institution", "X" * 20, "--reader", card)
    assert "does not act for" in stranger
    assert "not a reader's card" in refused("keys", "grant", *whose, "--reader", node.folder / "node.toml")


def granted(node: Daemon, reader: Path) -> list[DaySecret]:
    """List the secrets on the ledger that a reader can decrypt."""
    key = load_grantee(reader, None).encryption.private
    found = (
        decrypt_grant(entry, load_network(node.folder / "network.toml").id, {"Audit-1": [key]})
        for entry in entries(node)
        if isinstance(entry, GrantEntry)
    )
    return [opened.secret for opened in found if opened is not None]


def entries(node: Daemon) -> list[object]:
    return [
        decode_entry(raw) for raw_block in blocks(node) for raw in parse_archived_block(raw_block).entries
    ]


def blocks(node: Daemon) -> list[bytes]:
    """All blocks that count, in order."""
    with open_reader(load_settings(node.folder / "node.toml")) as view:
        rows = fetch_all(view.connection, "SELECT block FROM archive WHERE fault IS NULL ORDER BY sequence")
    return [row[0] for row in rows]


def test_the_next_message_gets_a_new_secret_after_a_rotation(node: Daemon, tmp_path: Path):
    def secrets() -> int:
        return sum(isinstance(entry, KeyEntry) for entry in entries(node))

    def is_retired() -> bool:
        return bool(as_data("keys", "list", node.folder)["chains"][0]["retired"])

    def send(name: str) -> None:
        (tmp_path / name).write_bytes((node.folder / "samples" / "allocations.csv").read_bytes())
        node.drop("manager-cp932", tmp_path / name)

    earlier = as_data("status", node.folder)["arrivals"]["ordered"]
    send("first.csv")
    until(lambda: as_data("status", node.folder)["arrivals"]["ordered"] > earlier and not is_retired())
    before = secrets()
    retired = run_ok("keys", "rotate", node.folder, "--institution", BROKER)
    assert retired == "secrets retired: 1, on the ledger\n"
    until(is_retired)
    assert run_ok("keys", "rotate", node.folder, "--institution", BROKER) == "secrets retired: none\n"
    send("second.csv")
    until(lambda: secrets() == before + 1)
    until(lambda: not is_retired())


def test_keys_are_shown_by_their_names_alone(node: Daemon):
    found = as_data("keys", "list", node.folder)
    assert [(one["is_next"], one["in_use"]) for one in found["signing"]] == [(False, True)]
    assert {own["lei"]: own["delegated"] for own in found["institutions"]} == {BROKER: True, MANAGER: True}
    shown = run_ok("keys", "list", node.folder)
    assert found["signing"][0]["key"] in shown
    assert json.loads((node.folder / "keys" / "sp.key").read_text())["format"] not in shown
    today = current_time().date().isoformat()  # the announcement may be of any day
    whose = ("--institution", MANAGER)
    past = ("--from", "2026-02-02", "--to", "2026-04-01")
    told = run_ok("keys", "announce", node.folder, *whose, *past)
    assert told == "announcements: 2, on the ledger\n"  # of a month each at most
    assert "is before" in refused("keys", "announce", node.folder, *whose, "--from", today, "--to", LONG_AGO)


def test_a_member_changes_its_key_while_it_runs(tmp_path: Path):
    """The node signs with the next key from the vote on, and what waits goes out with it."""
    daemon = trial(tmp_path / "node")
    with daemon:
        run_ok("keys", "renew", daemon.folder)
        assert "not overwritten" in refused("keys", "renew", daemon.folder)
    card = daemon.folder / "member.next.toml"
    with daemon:
        [old, new] = as_data("keys", "list", daemon.folder)["signing"]
        assert (old["in_use"], new["in_use"]) == (True, False)
        assert f"sp1 signs with the key {new['key']}" in run_ok("network", "replace-key", card, daemon.folder)
        daemon.drop("broker-files", daemon.folder / "samples" / "report.fix")
        until(lambda: as_data("trade", "list", daemon.folder))
        assert as_data("network", "members", daemon.folder)["members"][0]["key"] == new["key"]
        assert "this signing key has been used before" in refused(
            "network", "replace-key", card, daemon.folder
        )
        assert as_data("status", daemon.folder)["passed_over"] == 0
    with daemon:  # the next change finds this one over
        run_ok("keys", "renew", daemon.folder)
        [promoted, following] = as_data("keys", "list", daemon.folder)["signing"]
        assert (promoted["key"], promoted["in_use"], following["in_use"]) == (new["key"], True, False)


def test_a_vote_for_a_node_that_does_not_run_waits_for_it(tmp_path: Path):
    """The vote waits in the outbox until the node starts, and the store stays sound."""
    daemon = trial(tmp_path / "node")
    card = tmp_path / "sp2" / "member.toml"
    run_ok("init", tmp_path / "sp2", "--member", "--sp", "sp2")
    assert "start the node once" in refused("network", "admit", card, daemon.folder)
    with daemon:
        pass
    before = as_data("status", daemon.folder)["outbox"]
    waits = yakujo("network", "admit", card, daemon.folder)
    assert (waits.returncode, "waits in the outbox" in waits.stdout) == (1, True)
    assert run_ok("network", "admit", card, daemon.folder, "--no-wait") == waits.stdout
    assert as_data("status", daemon.folder)["outbox"] == before + 1  # submitted twice, queued once
    with daemon:
        until(
            lambda: (
                [m["sp"] for m in as_data("network", "members", daemon.folder)["members"]] == ["sp1", "sp2"]
            )
        )
        assert "1 more vote is needed" in run_ok("network", "remove", "sp2", daemon.folder)
        [vote] = as_data("network", "members", daemon.folder)["pending"]
        assert (vote["act"], vote["voted"], vote["needed"]) == ("remove sp2", ["sp1"], 2)
        assert "vote: remove sp2: voted for by sp1, 2 needed" in run_ok("network", "members", daemon.folder)


def test_keys_are_protected_anew(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """From keys in clear to encrypted ones and on to another passphrase; the next key goes along."""
    monkeypatch.setattr(key_wrapping, "_SCRYPT_COST", 2**10)
    folder = trial(tmp_path / "node").folder
    phrases = [tmp_path / name for name in ("first", "second")]
    for path in phrases:
        path.touch(mode=0o600)
        path.write_text(f"the {path.name} one\n")
    (folder / "keys" / "next").mkdir(mode=0o700)
    shutil.copy2(folder / "keys" / "sp.key", folder / "keys" / "next")
    plain = (folder / "node.toml").read_text()
    for path, before in zip(phrases, [[], ["--old-passphrase-file", phrases[0]]], strict=True):
        (folder / "node.toml").write_text(f'passphrase_file = "{path}"\n{plain}')
        if before:  # without the old passphrase, the error explains how to give it
            assert "Name it with --old-passphrase-file" in refused("keys", "protect", folder)
        run_ok("keys", "protect", folder, *before)
        assert [c["verdict"] for c in as_data("check", folder) if c["subject"] == "keys"] == ["ok"]
    assert "scrypt" in (folder / "keys" / "next" / "sp.key").read_text()
    nowhere = refused("keys", "protect", folder, "--old-settings", folder / "old.toml")
    assert "name a copy of the old node.toml" in nowhere


def test_keys_are_brought_under_a_token(tmp_path: Path, token: TokenLocation):
    folder = trial(tmp_path / "node").folder
    pin = tmp_path / "pin"
    pin.touch(mode=0o600)
    pin.write_text(token.pin)
    named = f'module = "{token.module}"\ntoken = "{token.token}"\nkey = "mine"\npin_file = "{pin}"\n'
    without = refused("keys", "protect", folder, "--make-token-key")
    assert "has no [token]" in without
    (folder / "node.toml").write_text((folder / "node.toml").read_text() + f"\n[token]\n{named}")
    assert "'mine'" in refused("keys", "protect", folder)
    run_ok("keys", "protect", folder, "--make-token-key")
    assert [c["verdict"] for c in as_data("check", folder) if c["subject"] == "keys"] == ["ok"]
    assert "scrypt" not in (folder / "keys" / "sp.key").read_text()
