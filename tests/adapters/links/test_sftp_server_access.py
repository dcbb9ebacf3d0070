"""Logins to the node's SFTP server, the files that a client can reach there, and reloads."""

import asyncio
import socket
import subprocess
from pathlib import Path

import asyncssh
import paramiko
import pytest
from scenes.peers.folder_scene import names, running
from scenes.peers.sftp_scene import RecordingNode, deliver
from scenes.peers.sftp_server_client import Client
from scenes.peers.sshd import make_key
from scenes.tooling.waits import until
from sftp_server_scene import is_idle, logged_in, serving, upload

from adapters.links.sftp_server import admission
from adapters.links.sftp_server.link import SftpServerLink, build_sftp_server_link
from adapters.links.sftp_server.settings import SftpServerSettings
from node.core.base.private_file import write_private


@pytest.fixture
def client(tmp_path: Path) -> Client:
    return Client(tmp_path / "fund")


def settings_of(*clients: Client, **changes: object) -> dict[str, SftpServerSettings]:
    return {one.user: SftpServerSettings.model_validate(one.settings | changes) for one in clients}


async def is_let_in(client: Client, user: str = "", password: str = "") -> bool:
    def log_in() -> bool:
        try:
            with client.session(user, password) as sftp:
                return sftp.listdir() == ["error", "in", "out"]
        except (paramiko.SSHException, EOFError, OSError):
            return False

    return await asyncio.to_thread(log_in)


async def refusal(link: SftpServerLink, words: str) -> tuple[str | None, str]:
    """Wait for a refused login with these words, and return its client and address."""
    await until(lambda: any(words in one.reason for one in link.refused_logons()))
    return next((one.client, one.peer) for one in link.refused_logons() if words in one.reason)


async def test_a_client_sees_only_its_own_three_folders(client: Client, tmp_path: Path):
    other, node = Client(tmp_path / "other", beside=client), RecordingNode()
    async with serving(node, client, other) as link, logged_in(client) as sftp:
        await deliver(link, "theirs", b"matched", client="other")
        (client.files / "out" / "link.csv").symlink_to(other.files / "out" / "theirs.csv")
        assert (await sftp.listdir("/.."), await sftp.listdir("out")) == (["error", "in", "out"], [])
        hidden = ("out/link.csv", "../../other/files/out/theirs.csv", str(client.host_key_file), "archive")
        for path in hidden:
            for request in (sftp.stat, sftp.open, sftp.remove):
                with pytest.raises(asyncssh.SFTPNoSuchFile):
                    await request(path)
        assert not await is_let_in(client, user="other")
        assert await refusal(link, "which client_keys does not name") == ("other", "127.0.0.1")


async def test_a_client_cannot_forge_answers_or_make_links_and_folders(client: Client):
    node = RecordingNode()
    async with serving(node, client) as link, logged_in(client) as sftp:
        await deliver(link, "r1", b"matched")
        await upload(sftp, "a.tmp", b"rows")
        for request in (
            lambda: sftp.open("out/r1.csv", "wb"),
            lambda: sftp.open("in/../received/a.csv", "wb"),
            lambda: sftp.open("in/" + "x" * 240, "wb"),
            lambda: sftp.rename("in/a.tmp", "out/r2.csv"),
            lambda: sftp.rename("out/r1.csv", "in/r1.csv"),
            lambda: sftp.truncate("in/a.tmp", 2),
            lambda: sftp.symlink("/out/r1.csv", "in/b.csv"),
            lambda: sftp.link("out/r1.csv", "in/b.csv"),
            lambda: sftp.mkdir("in/more"),
            lambda: sftp.rmdir("error"),
        ):
            with pytest.raises(asyncssh.SFTPError):
                await request()
    assert (names(client.files / "in"), client.list_answers(), node.contents) == (["a.tmp"], ["matched"], [])
    assert link.faults() == {}


async def test_there_is_no_shell_command_or_forwarding(client: Client):
    def attempt_all() -> None:
        with client.connection() as ssh:
            for attempt in (
                lambda: ssh.open_session().invoke_shell(),
                lambda: ssh.open_session().exec_command("true"),
                lambda: ssh.open_session().get_pty(),
                lambda: ssh.open_session().invoke_subsystem("netconf"),
                lambda: ssh.open_channel("direct-tcpip", ("127.0.0.1", client.port), ("127.0.0.1", 1)),
                lambda: ssh.request_port_forward("127.0.0.1", 0),
            ):
                with pytest.raises(paramiko.SSHException):
                    attempt()
            assert ssh.is_active()

    async with serving(RecordingNode(), client):
        await asyncio.to_thread(attempt_all)


async def test_wrong_passwords_are_throttled_and_keys_still_work(
    client: Client, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(admission, "PASSWORD_TRIES", 3)
    monkeypatch.setattr(admission, "PASSWORD_TRY_SECONDS", 1e6)
    write_private(client.folder / "password", b"correct horse\n")
    async with serving(RecordingNode(), client, password_file=client.folder / "password") as link:
        assert [await is_let_in(client, password="correct horse") for _ in range(4)] == [True] * 4
        assert not await is_let_in(client, "nobody", "correct horse")
        assert [await is_let_in(client, password="wrong horse") for _ in range(2)] == [False] * 2
        assert not await is_let_in(client, password="correct horse")
        assert await is_let_in(client)
        assert await refusal(link, "has the user nobody") == (None, "127.0.0.1")
        assert await refusal(link, "the password is wrong") == ("fund", "127.0.0.1")
        await refusal(link, "too many wrong passwords")
    assert not any("horse" in one.reason for one in link.refused_logons())


@pytest.mark.parametrize("shares_port", [False, True])
async def test_an_address_that_is_not_allowed_is_refused(
    client: Client, tmp_path: Path, *, shares_port: bool
):
    others = [Client(tmp_path / "other", beside=client)] if shares_port else []
    async with serving(RecordingNode(), client, *others, allowed_addresses=["192.0.2.0/28"]) as link:
        assert [await is_let_in(one) for one in (client, *others)] == [False, True][: 1 + shares_port]
        assert await refusal(link, "correct allowed_addresses") == ("fund", "127.0.0.1")


async def test_connections_without_a_login_are_limited(client: Client, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(admission, "SILENT_CONNECTIONS_MAX", 1)
    async with serving(RecordingNode(), client) as link:
        reader, writer = await asyncio.open_connection("127.0.0.1", client.port)
        assert await reader.readline() == b"SSH-2.0-Yakujo\r\n"
        assert not await is_let_in(client)
        await refusal(link, "1 connections without a logon")
        writer.close()
        await refusal(link, "disconnected without an SFTP login")
        assert await is_let_in(client)


async def test_an_old_program_needs_legacy_algorithms(client: Client):
    for is_legacy in (False, True):
        async with serving(RecordingNode(), client, legacy_algorithms=is_legacy):
            command = client.openssh("sftp", "-c", "aes128-cbc", "-b", "-", "node")
            done = await asyncio.to_thread(subprocess.run, command, input=b"ls", capture_output=True)
        assert (done.returncode == 0) == is_legacy


async def test_a_reload_ends_only_the_sessions_of_changed_clients(client: Client, tmp_path: Path):
    other, node = Client(tmp_path / "other", beside=client), RecordingNode()
    async with serving(node, client) as link, logged_in(client) as sftp:
        assert await link.prepare(settings_of(client, other)) == []
        await link.change(settings_of(client, other))
        await deliver(link, "r1", b"matched", client="other")
        async with logged_in(other) as theirs:
            file = await theirs.open("in/a.csv", "wb")
            await file.write(b"half")
            await link.change(settings_of(client))
            await until(lambda: is_idle(other))
        assert not await is_let_in(other)
        await upload(sftp, "b.csv", b"rows")
        await until(lambda: is_idle(client))
    assert node.contents == [b"rows"]


async def test_a_reload_brings_a_new_host_key_into_use(client: Client):
    async with serving(RecordingNode(), client) as link:
        client.host_key_file.unlink()
        client.host_key = make_key(client.host_key_file)
        await link.release(["fund"])
        await link.change(settings_of(client))
        await deliver(link, "r1", b"matched")
        await until(lambda: bool(link._listening))
        assert await is_let_in(client)


async def test_a_port_that_is_taken_is_reported_and_tried_again(
    client: Client, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr("adapters.links.sftp_server.link.LISTEN_AGAIN_SECONDS", 0.01)
    node = RecordingNode()
    link = build_sftp_server_link(settings_of(client), tmp_path / "state", node)
    with socket.create_server(("127.0.0.1", client.port)) as occupant:
        async with running(link, node.receive):
            await until(lambda: "Address already in use" in str(link.faults()))
            occupant.close()
            await until(lambda: not link.faults())
            await client.send_message("ONE")


async def test_check_shows_the_host_key_or_what_is_wrong_with_it(client: Client, tmp_path: Path):
    link = build_sftp_server_link(settings_of(client), tmp_path / "state", RecordingNode())
    [good] = await link.check_peer("fund")
    client.host_key_file.chmod(0o644)
    [bad] = await link.check_peer("fund")
    assert good.text.endswith(asyncssh.import_public_key(client.host_key).get_fingerprint())
    assert (bad.verdict, "chmod 600" in bad.text, [*client.files.iterdir()]) == ("error", True, [])


@pytest.mark.parametrize(
    ("setting", "value", "message"),
    [
        ("user", "fund", "the same user"),
        ("host_key_file", "another", "need the same host_key_file"),
        ("folder", "{files}/out", "share the folder"),
    ],
)
def test_clients_that_conflict_are_refused(
    client: Client, tmp_path: Path, setting: str, value: str, message: str
):
    other = settings_of(
        Client(tmp_path / "other", beside=client), **{setting: value.format(files=client.files)}
    )
    with pytest.raises(ValueError, match=message):
        build_sftp_server_link(settings_of(client) | other, Path(), RecordingNode())


@pytest.mark.parametrize("is_legacy", [False, True])
async def test_each_of_several_host_keys_is_offered(client: Client, *, is_legacy: bool):
    kinds, accepted = ["ssh-ed25519", "ecdsa-sha2-nistp256", "ssh-rsa"], []
    lines = [f"[127.0.0.1]:{client.port} {make_key(client.folder / kind, kind)}\n" for kind in kinds]
    (client.folder / "known_hosts").write_text("".join(lines))
    client.host_key_file.write_bytes(b"".join((client.folder / kind).read_bytes() for kind in kinds))
    async with serving(RecordingNode(), client, legacy_algorithms=is_legacy):
        for kind in kinds:
            command = client.openssh("sftp", f"-oHostKeyAlgorithms={kind}", "-b", "-", "node")
            done = await asyncio.to_thread(subprocess.run, command, input=b"ls", capture_output=True)
            accepted.append(done.returncode == 0)
    assert accepted == [True, True, is_legacy]
