"""Operators let people in by commands, beside the running node."""

import re
from pathlib import Path

import pytest
from scenes.nodes.running_node import free_ports, yakujo

from node.consortium.network.loader import load_network
from node.consortium.setup.data_folder import lock_data_folder
from node.consortium.setup.settings import load_settings
from node.workflow.users.passwords import ScryptCost, verify_password
from node.workflow.users.roster import build_roster
from node.workflow.users.roster_entry import RosterEntry
from node.workflow.users.sessions import SIGN_IN_PATH, PageSessions

MANAGER = "YAKUJOTRIALFUNDS0017"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A trial node that has not been started."""
    made = tmp_path_factory.mktemp("page") / "node"
    assert yakujo("init", made, "--port", str(free_ports(3))).returncode == 0
    (made / "data").mkdir()
    return made


def takes_over(folder: Path) -> dict[str, RosterEntry]:
    """Load the users' files as the node does at its start or at a reload."""
    settings = load_settings(folder / "node.toml")
    entries, faults = build_roster(settings, load_network(settings.network_file))
    assert faults == []
    PageSessions(settings.data_folder).update_roster(entries)
    return entries


def test_a_trial_signs_in_by_an_address(folder: Path):
    """The address alone stands on standard output, for scripts."""
    not_running = yakujo("user", "trial", folder)
    assert (not_running.returncode, "yakujo run" in not_running.stderr) == (2, True)
    takes_over(folder)
    with lock_data_folder(folder / "data"):
        printed = yakujo("user", "trial", folder).stdout.strip()
    port = load_settings(folder / "node.toml").page.port
    origin, _, secret = printed.partition(f"{SIGN_IN_PATH}/")
    assert origin == f"http://127.0.0.1:{port}"
    assert PageSessions(folder / "data").find_link_user(secret).name == "trial"


def test_a_person_is_added_invited_and_given_a_password(folder: Path, monkeypatch: pytest.MonkeyPatch):
    own = ("--full-name", "Hanako Tanaka", "--institution", MANAGER)
    assert yakujo("user", "add", "tanaka", folder, *own).returncode == 0
    with lock_data_folder(folder / "data"):
        early = yakujo("user", "invite", "tanaka", folder)
        assert (early.returncode, "yakujo reload" in early.stderr) == (2, True)
        assert "after `yakujo reload`" in yakujo("user", "list", folder).stdout
        assert takes_over(folder)["tanaka"].person.rights.institution == MANAGER
        assert SIGN_IN_PATH in yakujo("user", "invite", "tanaka", folder).stdout
    file = folder / "people" / "tanaka.toml"
    file.write_text(f"# from the second floor\n{file.read_text()}")
    monkeypatch.setattr("node.cli.page.DEFAULT_COST", ScryptCost(ln=4, r=1, p=1))
    for password in ("the first one", "the second one"):
        monkeypatch.setattr("typer.prompt", lambda *_, text=password, **__: text)
        assert yakujo("user", "password", "tanaka", folder).returncode == 0
        assert verify_password(password, takes_over(folder)["tanaka"].password)
    assert file.read_text().startswith("# from the second floor\n")
    assert file.stat().st_mode & 0o077 == 0
    monkeypatch.setattr("typer.prompt", lambda *_, **__: "short")
    assert "12 to 256 characters" in yakujo("user", "password", "tanaka", folder).stderr


def test_a_user_is_not_added_outside_a_node(tmp_path: Path):
    ended = yakujo("user", "add", "ito", tmp_path, "--full-name", "I", "--institution", MANAGER)
    assert (ended.returncode, "node.toml" in ended.stderr) == (2, True)
    assert list(tmp_path.iterdir()) == []


def test_the_first_user_of_a_node_without_a_page_is_advised_to_set_one_up(folder: Path):
    """`yakujo user invite` would only say that there is none."""
    settings = folder / "node.toml"
    whole = settings.read_text()
    settings.write_text(re.sub(r"(?ms)^\[page\]$.*?(?=^\[|\Z)", "", whole))
    try:
        told = yakujo("user", "add", "ito", folder, "--full-name", "I", "--institution", MANAGER).stdout
        assert "add [page] with a port" in told.splitlines()[1]
        assert "user invite ito" in told.splitlines()[2]
    finally:
        settings.write_text(whole)
        (folder / "people" / "ito.toml").unlink()


@pytest.mark.parametrize(
    ("name", "options", "told"),
    [
        ("sato", (), "give the LEI"),
        ("sato", ("--institution", "X"), "institution"),
        ("../sato", ("--institution", MANAGER), "lowercase letters"),
        ("trial", ("--institution", MANAGER), "not overwritten"),
    ],
)
def test_an_invalid_user_leaves_no_file(folder: Path, name: str, options: tuple[str, ...], told: str):
    before = sorted(folder.rglob("*.toml"))
    ended = yakujo("user", "add", name, folder, "--full-name", "S", *options)
    assert (ended.returncode, told in ended.stderr) == (2, True)
    assert sorted(folder.rglob("*.toml")) == before


def test_check_names_mistakes_in_peoples_files(folder: Path):
    file = folder / "people" / "mori.toml"
    try:
        file.write_text('full_name = "M"\nclient = "gone"\n')
        checked = yakujo("check", folder)
        assert (checked.returncode, "person mori: client: there is no gone" in checked.stdout) == (1, True)
    finally:
        file.unlink()
