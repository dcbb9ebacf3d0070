"""An operator's mistake is reported in one sentence with its remedy, and nothing is overwritten."""

import asyncio
import errno
import json
import os
import socket
import subprocess
import tomllib
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import structlog
from scenes.nodes.running_node import YAKUJO, Daemon, as_data, free_ports, until, yakujo

from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import NodeSettings, SettingsError, load_settings
from node.core.base.exit_codes import NOT_DONE, STOPPED, TRY_AGAIN
from node.core.base.logs import LogFormat, configure_logging
from node.core.ledger.ledger import LedgerGapError, LedgerUnavailableError
from node.core.store.store import StoreError
from node.daemon import process as daemon
from node.daemon.process import serve

pytestmark = pytest.mark.process


@pytest.fixture(autouse=True)
def _usual_logging() -> Iterator[None]:
    """Other tests log as they are used to."""
    yield
    structlog.reset_defaults()


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A trial node that has never run."""
    made = yakujo("init", tmp_path / "node", "--port", str(free_ports(3)))
    assert made.returncode == 0, made.stderr
    return tmp_path / "node"


def edit(path: Path, old: str, new: str) -> None:
    text = path.read_text(encoding="utf-8")
    assert old in text
    path.write_text(text.replace(old, new), encoding="utf-8")


def errors(folder: Path) -> list[str]:
    """List the errors that `yakujo check` reports."""
    return [found["text"] for found in as_data("check", folder) if found["verdict"] == "error"]


def warnings(folder: Path) -> list[str]:
    return [found["text"] for found in as_data("check", folder) if found["verdict"] == "warning"]


@pytest.mark.parametrize("command", ["run", "status", "trade list"])
def test_no_node_here(tmp_path: Path, command: str):
    done = yakujo(*command.split(), tmp_path)
    assert (done.returncode, done.stderr.count("\n")) == (2, 1)
    assert "node.toml cannot be read" in done.stderr
    assert "Give the node's folder after the command" in done.stderr


@pytest.mark.parametrize("command", ["run", "status", "trade list"])
def test_a_file_of_the_node_in_the_place_of_its_folder(folder: Path, command: str):
    done = yakujo(*command.split(), folder / "network.toml")
    assert done.returncode == 2
    assert f"{folder / 'network.toml'} is a file. Give the node's folder after the command" in done.stderr


def test_a_folder_of_another_user(folder: Path, monkeypatch: pytest.MonkeyPatch):
    """An administrator often runs a command as their own user first."""
    monkeypatch.setattr(os, "access", lambda path, _: path != folder)
    monkeypatch.setattr(os, "geteuid", lambda: os.getuid() + 1)
    done = yakujo("status", folder)
    assert done.returncode == 2
    assert f"write `sudo -u {folder.owner()}` in front of the command" in " ".join(done.stderr.split())


def test_an_own_folder_that_is_closed(folder: Path, monkeypatch: pytest.MonkeyPatch):
    """To become the user who one is does not help."""
    monkeypatch.setattr(os, "access", lambda path, _: path != folder)
    done = yakujo("status", folder)
    assert done.returncode == 2
    assert "sudo" not in done.stderr
    assert "is yours, but its mode does not let you read it: `chmod u+rwx" in " ".join(done.stderr.split())


def test_keys_of_another_user(folder: Path, monkeypatch: pytest.MonkeyPatch):
    """A user who is root by mistake must not be advised to take the keys away from the node."""
    monkeypatch.setattr(os, "geteuid", lambda: os.getuid() + 1)
    told = [text for text in errors(folder) if f"{folder / 'keys'} belongs to" in text]
    assert told
    assert f"write `sudo -u {folder.owner()}` in front of the command" in told[0]


def test_a_folder_of_keys_that_this_user_cannot_look_into(folder: Path, monkeypatch: pytest.MonkeyPatch):
    """The check goes on with all the rest."""
    looked = Path.stat

    def closed(path: Path, **options: bool) -> os.stat_result:
        if path.parent == folder / "keys":
            raise PermissionError(errno.EACCES, "Permission denied", str(path))
        return looked(path, **options)

    monkeypatch.setattr(Path, "stat", closed)
    found = {check["subject"]: check for check in as_data("check", folder)}
    assert "cluster.secret cannot be read: Permission denied" in found["ledger"]["text"]
    assert found["client broker-files"]["verdict"] == "ok"


@pytest.mark.parametrize("pattern", ["in/*.csv", "", ".csv", "csv", "*.{csv,txt}", "*.csv;*.txt"])
def test_a_pattern_that_takes_no_file(folder: Path, pattern: str):
    """Files that it is meant for would lie there for ever. The client's other patterns still count."""
    edit(folder / "clients" / "manager-cp932.toml", '["*.csv", "*.txt", "*.xlsx"]', json.dumps(pattern))
    assert errors(folder) == []
    [told] = warnings(folder)
    assert told.startswith(f'pattern "{pattern}" matches no file')


@pytest.mark.parametrize(("number", "meant"), [("2.30", "00:00:02"), ("3", "00:00:03")])
def test_a_number_where_a_time_of_day_is_meant(folder: Path, number: str, meant: str):
    """The number counts seconds after midnight, and the node runs with it as it always has."""
    edit(folder / "node.toml", 'scrub_at = "02:30:00"', f"scrub_at = {number}")
    [told] = warnings(folder)
    assert told.startswith(f"scrub_at is {meant}: ")


def test_a_home_folder_in_a_path(folder: Path):
    """The node would make a folder with the name ~, and who deletes that loses his own."""
    edit(folder / "node.toml", 'data_folder = "data"', 'data_folder = "~/data"')
    told = warnings(folder)
    assert f"{folder}/~/data contains ~, which is not expanded: write the full path" in told


@pytest.mark.skipif(not Path("/proc/self").exists(), reason="there is no /proc here")
def test_a_data_folder_that_nobody_can_make(folder: Path):
    edit(folder / "node.toml", 'data_folder = "data"', 'data_folder = "/proc/x/data"')
    assert errors(folder) == ["/proc/x/data cannot be created: /proc cannot store files"]


@pytest.mark.parametrize("name", ["manager-cp932.toml.txt", "manager-cp932.TOML", "manager-cp932.Toml.txt"])
def test_a_client_whose_file_has_another_ending(folder: Path, name: str):
    """Some editors add one that the file manager hides."""
    (folder / "clients" / "manager-cp932.toml").rename(folder / "clients" / name)
    told = warnings(folder)
    assert any(f"{name} is not read" in text and "rename it to manager-cp932.toml" in text for text in told)


@pytest.mark.parametrize("place", ["clients", "people"])
def test_files_left_by_editors_and_macos_are_ignored(folder: Path, place: str):
    """A file that is open in Emacs has a link to nowhere beside it."""
    (folder / place / ".#open.toml").symlink_to("tanaka@desk.4711:1")
    (folder / place / "._copied.toml").write_bytes(b"\0\5\x16\7")
    assert errors(folder) == []


def test_a_file_in_the_place_of_a_clients_folder(folder: Path):
    place = folder / "exchange" / "broker-files" / "in"
    place.rmdir()
    place.touch()
    assert errors(folder) == [f"{place} is a file, where the client's files must have a folder: move it away"]


@pytest.mark.parametrize(
    ("typed", "told"),
    [
        (["trade", "breaks", "--day", "20.11.2026"], "'20.11.2026' is invalid: write it as 2026-11-20"),
        (["trade", "stats", "--by", "25:00"], "'25:00' is invalid: write it as 15:50 or 15:50:00"),
        (["trade", "list", "--limit", "ten"], "'--limit': write a whole number, with digits only"),
        (["trade", "list", "--status", "open"], "'--status': 'open' is not one of 'nmat'"),
        (["firm", "submit", "x", "--wait", "soon"], "'--wait': write a number"),
    ],
)
def test_a_value_that_cannot_be(typed: list[str], told: str):
    done = yakujo(*typed)
    assert (done.returncode, told in done.stderr) == (2, True), done.stderr


def test_a_terminal_whose_character_set_lacks_a_name(folder: Path):
    """Characters that the terminal lacks are escaped, and --json stays JSON."""
    named = folder.rename(folder.with_name("約定"))
    environment = {**os.environ, "PYTHONIOENCODING": "latin-1"}
    done = [
        subprocess.run([YAKUJO, "check", named, *more], env=environment, capture_output=True, check=False)
        for more in ([], ["--json"])
    ]
    assert [(one.returncode, one.stderr) for one in done] == [(0, b"")] * 2
    assert str(named) in json.loads(done[1].stdout)[-1]["text"]


@pytest.mark.parametrize("place", ["clients", "people"])
def test_a_folder_of_settings_that_has_gone_away(folder: Path, place: str):
    """A disk that is not mounted does not take its clients from a node, nor their rights from people."""
    mounted = (folder / place).rename(folder / "mounted")
    (folder / place).symlink_to(mounted)
    assert errors(folder) == []
    with Daemon(folder) as node:
        mounted.rename(folder / "away")
        reloaded = yakujo("reload", folder)
        assert (reloaded.returncode, f"{folder / place} cannot be read" in reloaded.stderr) == (1, True)
        (folder / "away").rename(mounted)
        node.drop("broker-files", folder / "samples" / "report.fix")
        until(lambda: as_data("trade", "list", folder))


def test_a_node_that_never_ran(folder: Path):
    done = yakujo("status", folder)
    assert (done.returncode, "yakujo run" in done.stderr) == (2, True)
    (folder / "data").mkdir()
    (folder / "data" / "yakujo.db").symlink_to("yakujo.db")
    done = yakujo("status", folder)
    assert (done.returncode, "yakujo.db cannot be read: Too many levels" in done.stderr) == (2, True)


def test_a_place_where_nothing_can_be_written(tmp_path: Path):
    (tmp_path / "file").touch()
    done = yakujo("keys", "reader", tmp_path / "file" / "reader", "--name", "audit")
    assert (done.returncode, "Errno" in done.stderr) == (2, False)
    assert "file/reader: Not a directory. Correct the name" in done.stderr


def test_nothing_is_made_twice(folder: Path):
    before = (folder / "keys" / "sp.key").read_bytes()
    for arguments in (["init", folder], ["init", folder, "--member"]):
        done = yakujo(*arguments)
        assert (done.returncode, "not overwritten" in done.stderr) == (2, True)
    assert (folder / "keys" / "sp.key").read_bytes() == before


@pytest.mark.parametrize(
    ("file", "old", "new", "told"),
    [
        ("node.toml", 'sp = "sp1"', 'sp = "sp9"', "belongs to sp1, not to sp9"),
        ("node.toml", 'sp = "sp1"', 'spp = "sp1"', "do you mean sp?"),
        ("node.toml", "[ledger]", "[ledger", "is not TOML"),
        ("node.toml", "routes = []", 'routes = ["sp2.example"]', "'sp2.example' is not host:port"),
        ("node.toml", "full_percent = 85", 'full_percent = "85%"', "not a whole number: write only digits"),
        ("node.toml", 'host = "127.0.0.1"', 'host = "http://127.0.0.1"', "only a host name or address"),
        ("network.toml", 'role = "broker"', 'role = "brokr"', "role"),
        ("network.toml", 'time_zone = "Asia/Tokyo"', 'time_zone = "Asia/Tokio"', "time"),
        ("network.toml", 'time_zone = "Asia/Tokyo"', 'time_zone = "Asia/Seoul"', "compare the networks' ids"),
        ("network.toml", "[[signatures]]", "[[securities]]", "securities"),
        ("network.toml", 'name = "example"', 'name = "another"', "see `yakujo firm delegate`"),
        ("clients/broker-files.toml", 'AS = "AS"', 'AS = "none"', "there is no mapping none"),
        ("clients/broker-files.toml", 'mappings = "fix44"', 'mappings = "fix99"', "no folder of mappings"),
        ("clients/broker-files.toml", "broker-files/out", "broker-files/in", "four different folders"),
        ("clients/manager-cp932.toml", "confirmation =", "confirm =", "copies.confirm: "),
        ("clients/manager-cp932.toml", 'name = "manager-cp932"', 'name = "a/b"', "write up to 64 letters"),
        ("clients/manager-cp932.toml", "manager-cp932/", "broker-files/", "same in_folder"),
        ("clients/manager-cp932.toml", 'name = "manager-cp932"', 'name = "broker-files"', "same name"),
    ],
)
def test_check_names_the_mistake_and_run_does_not_start(
    folder: Path, file: str, old: str, new: str, told: str
):
    edit(folder / file, old, new)
    assert any(told in text for text in errors(folder))
    done = yakujo("run", folder, "--log", "json")
    assert (done.returncode, "Traceback" in done.stderr) == (2, False)
    assert told in done.stderr


def test_a_host_that_no_other_machine_can_reach(folder: Path):
    """The default is for trials. A warning alone, for a tunnel may end there."""
    edit(folder / "node.toml", "routes = []", 'routes = ["sp1.example:16222", "sp2.example:16222"]')
    secret = folder / "keys" / "cluster.secret"
    secret.touch(mode=0o600)
    secret.write_text("0123456789abcdef")
    told = warnings(folder)
    assert any("host under [ledger] is 127.0.0.1, which no other machine can reach" in text for text in told)


def test_keys_that_others_can_read_are_not_used(folder: Path):
    (folder / "keys" / "sp.key").chmod(0o644)
    assert any("chmod 600" in text for text in errors(folder))
    done = yakujo("run", folder, "--log", "json")
    assert (done.returncode, "chmod 600" in done.stderr) == (2, True)


def test_a_port_that_is_taken(folder: Path):
    port = tomllib.loads((folder / "node.toml").read_text())["ledger"]["client_port"]
    with socket.create_server(("127.0.0.1", port)):
        [text] = errors(folder)
        done = yakujo("run", folder, "--log", "json")
    for told in (text, done.stderr):
        assert f"127.0.0.1:{port}, client_port under [ledger]: Address already in use" in told
    assert done.returncode == TRY_AGAIN


def test_encrypted_keys_need_their_passphrase(tmp_path: Path):
    phrase = tmp_path / "phrase"
    phrase.touch(mode=0o600)
    phrase.write_text("correct horse\n")
    folder = tmp_path / "node"
    assert yakujo("init", folder, "--passphrase-file", phrase, "--port", str(free_ports(3))).returncode == 0
    for key in (folder / "keys" / "sp.key", *folder.glob("institutions/*/identity.key")):
        assert "scrypt" in key.read_text()
    assert errors(folder) == []
    phrase.write_text("another\n")
    assert any("passphrase" in text for text in errors(folder))


def test_a_plan_and_cards_that_do_not_fit(folder: Path, tmp_path: Path):
    card, output = folder / "member.toml", tmp_path / "network.toml"
    plan = tmp_path / "plan.toml"
    plan.write_text('name = "x"\nreplicas = 2\n')
    shipped = shared_folder("conf") / "plan.toml"
    unsigned = tmp_path / "sp1" / "member.toml"
    lei = "YAKUJOTRIALBROKER023"
    assert yakujo("init", tmp_path / "sp1", "--member", "--institution", lei).returncode == 0
    wrong = [[plan, card], [tmp_path / "there is no mapping none", card], [plan, plan], [shipped, card, card]]
    wrong.append([shipped, unsigned])
    for arguments in wrong:
        done = yakujo("network", "assemble", *arguments, "--output", output)
        assert (done.returncode, done.stderr.count("\n"), output.exists()) == (2, 1, False)
    assert yakujo("init", tmp_path / "sp2", "--member", "--sp", "sp2").returncode == 0
    plan.write_text('\ufeffname = "x"\nreplicas = 3\n', encoding="utf-16-le")
    too_few = yakujo("network", "assemble", plan, tmp_path / "sp2" / "member.toml", "--output", output)
    assert (too_few.returncode, output.exists()) == (2, False)
    assert "replicas = 3, but only sp2 gave cards" in too_few.stderr
    taken = yakujo("network", "assemble", plan, card, "--output", folder / "network.toml")
    assert "not overwritten" in taken.stderr


def test_founders_and_institutions_sign_what_is_theirs(folder: Path, tmp_path: Path):
    """A signature on the wrong thing is refused where it is made."""
    card, identity = folder / "member.toml", folder / "institutions" / "YAKUJOTRIALBROKER023"
    stranger = tmp_path / "stranger"
    assert yakujo("firm", "identity", stranger, "--institution", "54930000000000000A01").returncode == 0
    strange = yakujo("firm", "delegate", stranger, card, "--founding", "example")
    assert "does not ask 54930000000000000A01 for a delegation" in strange.stderr
    for options in ([], ["--founding", "example", "--number", "1"]):
        done = yakujo("firm", "delegate", identity, card, *options)
        assert (done.returncode, "give either --founding NAME, or" in done.stderr) == (2, True)
    not_an_lei = yakujo("firm", "identity", tmp_path / "x", "--institution", "nobody")
    assert (not_an_lei.returncode, "is not an LEI" in not_an_lei.stderr) == (2, True)
    not_a_signature = yakujo("network", "sign", folder, folder / "node.toml")
    assert (not_a_signature.returncode, "is not a founder's signature" in not_a_signature.stderr) == (2, True)
    before = (folder / "network.toml").read_bytes()
    again = yakujo("network", "sign", folder)
    assert (again.returncode, "all founders have signed" in again.stdout) == (0, True)
    assert (folder / "network.toml").read_bytes() == before


@pytest.mark.parametrize(
    ("command", "told"),
    [
        ("contract matching/2:abc FOLDER", "is not a matching version id"),
        (f"contract matching/2 FOLDER --from {2**53}", "since: input should be less than or equal to"),
        (f"contract matching/2 FOLDER --notice {2**70}", "notice: input should be less than or equal to"),
        (f"stop FOLDER --reason {'x' * 201}", "reason: string should have at most 200 characters"),
        ("stop FOLDER --reason \x1b[2J", "reason: contains control characters: leave them out"),
        ("quorum set_quorum FOLDER --over 1/1001", "of: input should be less than or equal to 1000"),
        (f"quorum set_quorum FOLDER --over {'1' * 5_000}/2", "write it as 1/2"),
        ("quorum set_quorum FOLDER --least \u00b2/3", "write it as 1/2"),
    ],
)
def test_an_invalid_vote_is_rejected(folder: Path, command: str, told: str):
    """The error blames the typed input, and comes before anything is signed."""
    done = yakujo("propose", *command.replace("FOLDER", str(folder)).split(" "))
    assert (done.returncode, "Traceback" in done.stderr, told in done.stderr) == (2, False, True), done.stderr


@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        (["--sp", "S P"], "cannot be a provider's name: use a-z, 0-9 and -"),
        (["--member", "--sp", "s" * 33], "cannot be a provider's name: use a-z, 0-9 and -"),
        (["--member", "--bic", "x"], "bic: not a valid BIC"),
        (["--member", "--institution", "54930000000000000A01"], "LEI has a wrong check digit"),
    ],
)
def test_no_keys_are_made_for_what_has_no_name(tmp_path: Path, arguments: list[str], told: str):
    done = yakujo("init", tmp_path / "node", *arguments)
    assert (done.returncode, "Traceback" in done.stderr, told in done.stderr) == (2, False, True), done.stderr
    assert not (tmp_path / "node").exists()


def test_no_keys_are_added_for_what_has_no_name(folder: Path):
    before = sorted((folder / "keys").iterdir())
    done = yakujo("keys", "add", folder, "--institution", "54930000000000000A01")
    assert (done.returncode, "Traceback" in done.stderr) == (2, False)
    assert "LEI has a wrong check digit" in done.stderr
    assert sorted((folder / "keys").iterdir()) == before


BROKER, INVESTOR = "YAKUJOTRIALBROKER023", "YAKUJOTRIALFUNDS0017"


@pytest.mark.parametrize(
    ("command", "number", "told"),
    [
        (
            ["propose", "rules", "{identity}", "{rules}"],
            1,
            "version: input should be greater than or equal to 2",
        ),
        (
            ["propose", "relationship", "{identity}", "--broker", BROKER, "--investor", f"{INVESTOR[:-1]}8"],
            1,
            "investor: LEI has a wrong check digit",
        ),
        (["firm", "revoke", "{identity}", "sp1"], 2**53, "number: input should be less than or equal to"),
        (
            ["firm", "delegate", "{identity}", "{folder}/member.toml"],
            2**70,
            "number: input should be less than",
        ),
        (["keys", "shred", "{identity}", "2026-11-20"], 2**70, "number: input should be less than"),
        (
            ["firm", "replace-identity", "{identity}", "{identity}"],
            2**70,
            "number: input should be less than",
        ),
    ],
)
def test_an_invalid_statement_is_rejected(
    folder: Path, tmp_path: Path, command: list[str], number: int, told: str
):
    """The same of an institution's: nothing is written."""
    rules, output = tmp_path / "rules.toml", tmp_path / "statement.json"
    edited = (shared_folder("conf") / "rules.toml").read_text(encoding="utf-8")
    rules.write_text(edited.replace("version = 2", "version = 1"), encoding="utf-8")
    places = {"identity": folder / "institutions" / BROKER, "folder": folder, "rules": rules}
    typed = [part.format(**places) for part in command]
    done = yakujo(*typed, "--network", folder / "network.toml", "--number", str(number), "--output", output)
    assert (done.returncode, "Traceback" in done.stderr, told in done.stderr) == (2, False, True), done.stderr
    assert not output.exists()
    assert not output.with_suffix(".document.json").exists()


GAP = LedgerGapError(5, 7)


@pytest.mark.parametrize(
    ("error", "code", "told"),
    [
        (GAP, STOPPED, "expected sequence 5, saw 7"),
        (AssertionError("the store is an old copy"), STOPPED, "the store is an old copy"),
        (KeyError("x"), STOPPED, "KeyError"),
        (LedgerUnavailableError("no quorum"), TRY_AGAIN, "no quorum"),
        (StoreError("the disk is full"), TRY_AGAIN, "the disk is full"),
        (SettingsError("sp9 is not a member"), NOT_DONE, "sp9 is not a member"),
        (ExceptionGroup("", [StoreError("full"), ExceptionGroup("", [GAP])]), STOPPED, "expected sequence 5"),
    ],
)
def test_the_end_of_a_node_is_one_clear_line(
    error: Exception,
    code: int,
    told: str,
    folder: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
):
    """systemd restarts what a restart may fix, and leaves alone what a person must look at."""

    async def fails(_: NodeSettings, ready: Callable[[], None]) -> None:
        ready()
        await asyncio.sleep(0)
        raise error

    monkeypatch.setattr(daemon, "run_node", fails)
    configure_logging(LogFormat.JSON)
    assert serve(load_settings(folder / "node.toml")) == code
    lines = [json.loads(line) for line in capsys.readouterr().err.splitlines()]
    assert any(told in line["reason"] and line["part"] for line in lines)


def test_logs_are_one_line_per_event(capsys: pytest.CaptureFixture[str]):
    """Nobody outside can write lines of his own into the log, or fill it."""
    configure_logging(LogFormat.JSON)
    daemon.log.info("seen", reason="a\nb\x1b[31m" + "c" * 1000)
    configure_logging(LogFormat.CONSOLE)
    daemon.log.info("seen", reason="a\nb\x1b[31m")
    as_json, in_words = capsys.readouterr().err.splitlines()
    assert len(json.loads(as_json)["reason"]) == 500
    assert "\x1b[31m" not in in_words


def test_a_log_without_room_stops_nothing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Lines that were lost are counted, and none is kept for later."""
    with Path("/dev/full").open("w", encoding="utf-8") as stream:
        monkeypatch.setattr("sys.stderr", stream)
        configure_logging(LogFormat.JSON)
        daemon.log.info("lost")
        daemon.log.info("lost")
        with (tmp_path / "log").open("wb") as mended:
            os.dup2(mended.fileno(), stream.fileno())
        daemon.log.info("seen")
    first, second = map(json.loads, (tmp_path / "log").read_text(encoding="utf-8").splitlines())
    assert (first["lines"], second["event"]) == (2, "seen")


def test_a_closed_terminal_ends_no_part_of_the_node(monkeypatch: pytest.MonkeyPatch):
    """The node writes to the terminal until it gets the signal, and then stops in order."""
    screen, terminal = os.openpty()
    with os.fdopen(terminal, "w") as stream:
        monkeypatch.setattr("sys.stderr", stream)
        configure_logging()
        daemon.log.info("seen")
        assert b"seen" in os.read(screen, 1000)
        os.close(screen)
        daemon.log.info("nobody sees this")
        os.dup2(os.open(os.devnull, os.O_WRONLY), terminal)
