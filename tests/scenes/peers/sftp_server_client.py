"""A test client for the SFTP server link: a firm that uploads with paramiko, or with OpenSSH's programs."""

import asyncio
import io
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import paramiko
import pytest

from node.trials.ports import claim_ports
from scenes.peers.sshd import make_key


class Client:
    """A client with a key of its own. beside: another client, whose port and host key it shares."""

    def __init__(self, folder: Path, beside: "Client | None" = None) -> None:
        self.folder, self.files, self.user = folder, folder / "files", folder.name
        self.port = beside.port if beside else claim_ports(1)[0]
        self.host_key_file: Path = beside.host_key_file if beside else folder / "host_key"
        self.host_key: str = beside.host_key if beside else make_key(self.host_key_file)
        self.settings: dict[str, Any] = {
            "kind": "sftp_server",
            "port": self.port,
            "host_key_file": str(self.host_key_file),
            "user": self.user,
            "client_keys": [make_key(folder / "key")],
            "folder": str(self.files),
            "pattern": "*.csv",
            "extension": "csv",
        }
        self.files.mkdir(mode=0o700, exist_ok=True)
        (folder / "known_hosts").write_text(f"[127.0.0.1]:{self.port} {self.host_key}\n")

    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(self, *_: object) -> None:
        """Do nothing: each upload has its own connection."""

    def message(self, reference: str) -> bytes:
        """Any bytes."""
        return reference.encode()

    def reference(self, raw: bytes) -> str:
        """The reference that `message` was made with."""
        return raw.decode()

    async def send_message(self, reference: str) -> None:
        """Upload one file, as soon as the server lets it in."""
        while not await asyncio.to_thread(self._upload, f"in/{reference}.csv", self.message(reference)):  # noqa: ASYNC110 - a port
            await asyncio.sleep(0.02)

    def upload_confirmed(self, reference: str) -> bool:
        """Upload one file; return whether the server has acknowledged its close. It blocks."""
        with suppress(OSError, EOFError, paramiko.SSHException), self.session() as sftp:
            # paramiko ignores a failed close, but then asks for the size of the file
            sftp.putfo(io.BytesIO(self.message(reference)), f"in/{reference}.csv")
            return True
        return False

    def _upload(self, path: str, raw: bytes) -> bool:
        written = []  # the node may stop before it has acknowledged the close
        failures = suppress(OSError, EOFError, paramiko.SSHException)
        with failures, self.session() as sftp, sftp.open(path, "wb") as file:
            file.write(raw)
            file.flush()
            written.append(path)
        return bool(written)

    def list_answers(self) -> list[str]:
        """The answers that wait for it, by name."""
        return [self.reference(file.read_bytes()) for file in sorted(self.files.glob("out/*.csv"))]

    @contextmanager
    def connection(self, user: str = "", password: str = "") -> Iterator[paramiko.Transport]:
        """Log in with paramiko, by key unless a password is given. It blocks."""
        with (
            socket.create_connection(("127.0.0.1", self.port)) as plain,
            paramiko.Transport(plain) as transport,
        ):
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            transport.start_client()
            assert transport.get_remote_server_key().get_base64() == self.host_key.split()[1]
            if password:
                transport.auth_password(user or self.user, password, fallback=False)
            else:
                key = paramiko.Ed25519Key(file_obj=io.StringIO((self.folder / "key").read_text()))
                transport.auth_publickey(user or self.user, key)
            yield transport

    @contextmanager
    def session(self, user: str = "", password: str = "") -> Iterator[paramiko.SFTPClient]:
        """Open an SFTP session with paramiko. It blocks."""
        with self.connection(user, password) as transport:
            sftp = paramiko.SFTPClient.from_transport(transport)
            assert sftp is not None
            yield sftp

    def openssh(self, program: str, *arguments: str) -> list[str]:
        """The command line of OpenSSH's sftp or scp with this client's key; the server is `node`."""
        if shutil.which(program) is None:
            pytest.skip(f"OpenSSH's {program} is not installed: apt-get install openssh-client")
        (self.folder / "ssh.conf").write_text(
            f"Host node\nHostName 127.0.0.1\nPort {self.port}\nUser {self.user}\nBatchMode yes\n"
            f"IdentityFile {self.folder}/key\nIdentitiesOnly yes\nIdentityAgent none\n"
            f"UserKnownHostsFile {self.folder}/known_hosts\nStrictHostKeyChecking yes\n"
        )
        return [program, "-F", str(self.folder / "ssh.conf"), *arguments]

    async def sftp(self, *commands: str) -> subprocess.CompletedProcess[str]:
        """Run commands in OpenSSH's sftp, in the client's folder."""
        command = self.openssh("sftp", "-b", "-", "node")
        return await asyncio.to_thread(
            subprocess.run,
            command,
            input="\n".join(commands),
            text=True,
            capture_output=True,
            cwd=self.folder,
        )
