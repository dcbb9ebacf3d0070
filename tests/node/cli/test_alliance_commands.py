"""The shipped example of a custodian behind SWIFT Alliance, with the operator's commands."""

import shutil
import subprocess
from pathlib import Path

import pytest
from scenes.messages.alliance_files import (
    LEFT,
    RIGHT,
    ack,
    key_files,
    mt_pdu,
    prefixed,
    signed,
    system_message,
)
from scenes.messages.mt_messages import allocation
from scenes.nodes.running_node import YAKUJO, Daemon, as_data, free_ports, until, yakujo

from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import load_settings

NAME = "custodian-alliance"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A trial node with the example and its key."""
    folder = tmp_path / "node"
    assert yakujo("init", folder, "--port", str(free_ports(3))).returncode == 0
    shutil.copy(shared_folder("conf") / "clients" / f"{NAME}.toml", folder / "clients")
    key_files(folder / "keys")
    return folder


def checked(folder: Path, raw: bytes, client: str = NAME) -> tuple[int, str]:
    (folder / "sample").write_bytes(raw)
    done = yakujo("client", "alliance", "check", client, folder / "sample", folder)
    assert LEFT.decode() not in done.stdout + done.stderr
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def test_check_lists_what_a_right_file_holds(folder: Path):
    assert checked(folder, signed(ack("R1", "T27")) + b"$" + signed(allocation("A-1", "F1"))) == (
        0,
        "Signatures 1: MDG in block S: valid, signed with key 2: MDG in block S: valid, signed with key "
        "Contents 1: report on R1: rejected (T27) 2: MT514 The file is accepted.",
    )


def test_check_says_what_is_wrong(folder: Path):
    message = allocation("A-1", "F1")
    for raw, cause in (
        (signed(message, RIGHT + LEFT), "1: MDG in block S: WRONG. The halves of the key are swapped"),
        (prefixed(mt_pdu(message)).replace(b"\n", b"\r\n"), "Line ends were changed from LF to CR LF"),
        (b"", "the file is empty"),
    ):
        code, text = checked(folder, raw)
        assert (code, cause in text, text.endswith("NOT accepted.")) == (1, True, True), text
    assert "is not a client of this node" in checked(folder, message, "nobody")[1]
    file = folder / "clients" / f"{NAME}.toml"
    file.write_text(file.read_text().replace("\nkey =", "\n# key ="))
    assert "1: MDG in block S: NOT checked" in checked(folder, signed(message))[1]


def test_a_key_that_others_can_read_fails_the_check_and_the_start(folder: Path):
    (folder / "keys" / "lau.left").chmod(0o644)
    errors = [one for one in as_data("check", folder) if one["verdict"] == "error"]
    assert any(one["subject"] == f"client {NAME}" and "chmod 600" in one["text"] for one in errors)
    (folder / "keys" / "lau.left").unlink()
    started = subprocess.run(
        [YAKUJO, "run", folder], capture_output=True, text=True, timeout=100, check=False
    )
    assert (started.returncode != 0, "lau.left" in started.stderr) == (True, True), started.stderr


def test_a_shadow_has_the_key_of_its_node(folder: Path, tmp_path: Path):
    assert yakujo("node", "shadow", "init", tmp_path / "beside", "--of", folder).returncode == 0
    assert checked(tmp_path / "beside", signed(ack("R1")))[0] == 0
    assert checked(tmp_path / "beside", ack("R1"))[0] == 1


def test_a_running_node_reloads_its_key_and_backs_it_up(folder: Path, tmp_path: Path):
    inbox = next(
        one for one in load_settings(folder / "node.toml").clients if one.name == NAME
    ).link.in_folder

    def arrives(name: str, raw: bytes, reference: str, status: str) -> None:
        (inbox / f".{name}").write_bytes(raw)
        (inbox / f".{name}").rename(inbox / f"{name}.fin")
        until(
            lambda: (
                (reference, status)
                in [
                    (one["reference"], one["status"])
                    for one in as_data("client", "alliance", "reports", NAME, folder)
                ]
            )
        )

    with Daemon(folder):
        until(inbox.is_dir)
        arrives("1", signed(ack("R1", "T27")), "R1", "rejected")
        key_files(folder / "keys", b"too short")
        refused = yakujo("reload", folder)
        assert (refused.returncode, "holds 9 bytes" in refused.stdout + refused.stderr) == (1, True)
        arrives("2", signed(ack("R2")), "R2", "acknowledged")
        key_files(folder / "keys", RIGHT, LEFT)
        assert yakujo("reload", folder).returncode == 0
        arrives("3", signed(system_message("011", "R2"), RIGHT + LEFT), "R2", "delivered")
        arrives("4", signed(ack("R1")), "(unnamed, unauthenticated)", "unauthenticated")
        listed = yakujo("client", "alliance", "reports", NAME, folder).stdout
        assert "R1 0 rejected T27" in " ".join(listed.split())
        reader, vault, back = tmp_path / "reader", tmp_path / "vault", tmp_path / "back"
        assert yakujo("keys", "reader", reader, "--name", "vault").returncode == 0
        assert yakujo("backup", "take", vault, folder, "--reader", reader / "reader.toml").returncode == 0
    yakujo("backup", "restore", vault, back, "--key", reader)
    assert checked(back, signed(ack("R1"), RIGHT + LEFT))[0] == 0
    assert len(as_data("client", "alliance", "reports", NAME, back)) == 3


def test_worker_processes_verify_and_a_resend_is_a_signed_possible_duplicate(folder: Path):
    example = (shared_folder("conf") / "clients" / "manager-mt.toml").read_text()
    table = '[format]\nkind = "swift_mt"\n[format.alliance]\nframe = "rje"\n'
    key = 'key = { left_file = "../keys/lau.left", right_file = "../keys/lau.right" }\n'
    text = example.replace('\nformat = "swift_mt"\n', "\n").replace("[reads]", f"{table}{key}[reads]")
    (folder / "clients" / "manager-mt.toml").write_text(text)
    settings = folder / "node.toml"
    settings.write_text(settings.read_text().replace("processes = 1", "processes = 3"))
    assert load_settings(settings).processes == 3
    exchange = folder / "exchange" / "manager-mt"

    def rejections() -> list[bytes]:
        return [file.read_bytes() for file in (exchange / "error").glob("[!.]*.fin")]

    with Daemon(folder):
        until((exchange / "in").is_dir)
        (exchange / "in" / ".1").write_bytes(signed(allocation("A-1", "F1"), RIGHT + LEFT))
        (exchange / "in" / ".1").rename(exchange / "in" / "1.fin")
        until(rejections)
        [first] = rejections()
        until(lambda: yakujo("client", "resend", "manager-mt", folder).returncode == 0)
        until(lambda: rejections() != [first])
    [again] = rejections()  # under the same name
    fin = first.partition(b"{S:")[0]
    assert b"LAU" in fin
    assert (first, again) == (signed(fin), signed(fin + b"{5:{PDE:}}"))
