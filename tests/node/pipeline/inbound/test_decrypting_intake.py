"""A node with the real folder link and the real gpg serves the example client that uses OpenPGP."""

import asyncio
import io
import json
import os
import shutil
import sqlite3
import subprocess
import zipfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress
from pathlib import Path
from typing import Any

import psutil
import pytest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.running_node import CommandResult, yakujo
from scenes.nodes.scene import until
from scenes.peers.openpgp_peer import GpgPeer, gpg_peer, needs_gpg
from scenes.peers.sshd import Sshd

from adapters import sections
from node.consortium.network.loader import load_network
from node.consortium.setup.data_folder import lock_data_folder
from node.consortium.setup.settings import load_settings
from node.core.keys.keyring import KeyRing
from node.core.store.store import STORE_FILE, Store
from node.daemon import compose
from node.pipeline.clients import keyrings
from node.pipeline.inbound import decrypting_intake

pytestmark = [needs_gpg, pytest.mark.real_time]

CONF = Path(__file__).parents[4] / "conf"
CLIENT = "manager-openpgp"
SAMPLE = (CONF / "samples" / "allocations.csv").read_bytes()
REFERENCE = SAMPLE.splitlines()[1].split(b",")[0]


class OpenPgpNode:
    """A trial node with the example client and its keys."""

    def __init__(self, folder: Path, peer: GpgPeer) -> None:
        self.folder, self.peer, self.exchange = folder, peer, folder / "exchange" / CLIENT
        self.settings_file = folder / "clients" / f"{CLIENT}.toml"
        assert yakujo("init", folder).returncode == 0
        shutil.copy(CONF / "clients" / self.settings_file.name, self.settings_file)
        self.edit('kind = "folder"', 'kind = "folder"\npoll_seconds = 0.02')
        self.edit("manager.asc", "client.asc")
        self.keys = peer.write_keys(folder / "openpgp")

    def edit(self, old: str, new: str) -> None:
        """Change the client's settings."""
        text = self.settings_file.read_text()
        assert old in text
        self.settings_file.write_text(text.replace(old, new))

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run it on a ledger in memory."""
        settings, ready = load_settings(self.folder / "node.toml"), asyncio.Event()
        settings.data_folder.mkdir(mode=0o700, exist_ok=True)
        ring, network = KeyRing.load(settings.keys_folder, None), load_network(settings.network_file)
        with lock_data_folder(settings.data_folder):
            async with Store(settings.data_folder / STORE_FILE) as store, asyncio.TaskGroup() as group:
                serving = compose.serve(settings, network, ring, store, MemoryLedger(), ready.set)
                task = group.create_task(serving)
                await ready.wait()
                yield
                task.cancel()

    async def command(self, *words: str) -> CommandResult:
        """Run an operator's command."""
        return await asyncio.to_thread(yakujo, *words, self.folder)

    def drop(self, name: str, content: bytes, client: str = CLIENT) -> None:
        """Send a file as a client does."""
        folder = self.folder / "exchange" / client / "in"
        (folder / ".unfinished").write_bytes(content)
        (folder / ".unfinished").rename(folder / name)

    def files(self, kind: str, client: str = CLIENT) -> list[Path]:
        """List one of a client's folders."""
        return sorted((self.folder / "exchange" / client / kind).glob("[!.]*"))

    def answers(self, kind: str) -> list[str]:
        """Decrypt the answers in a folder, each of which must be signed by us and encrypted."""
        opened = [self.peer.open(file.read_bytes()) for file in self.files(kind)]
        assert all((signers, recipients > 0) == ([self.peer.ours], True) for _, signers, recipients in opened)
        return [plain.decode("cp932") for plain, _, _ in opened]

    def column(self, query: str) -> list[Any]:
        """Read one column from the store."""
        with closing(sqlite3.connect(f"file:{self.folder}/data/{STORE_FILE}?mode=ro", uri=True)) as store:
            return [value for (value,) in store.execute(query)]

    def alarms(self) -> str:
        """Return the open alarms about OpenPGP."""
        return "\n".join(self.column("SELECT text FROM alarm WHERE cleared IS NULL AND key LIKE '%OpenPGP%'"))

    def trades(self) -> int:
        """Count the messages that the ledger has accepted."""
        return len(self.column("SELECT id FROM outcome WHERE kind = 'receipt'"))


@pytest.fixture(scope="module")
def peer():
    with gpg_peer() as made:
        yield made


@pytest.fixture
def node(tmp_path: Path, peer: GpgPeer, monkeypatch: pytest.MonkeyPatch) -> OpenPgpNode:
    monkeypatch.setattr(keyrings, "RETRY_SECONDS", 0.1)
    monkeypatch.setattr("node.daemon.link_alarms.NEWS_SECONDS", 0.05)
    monkeypatch.setattr("node.pipeline.outbound.sender.PAUSE_SECONDS_MAX", 0.2)
    return OpenPgpNode(tmp_path / "node", peer)


def many_trades(count: int) -> bytes:
    header, _, rows = SAMPLE.partition(b"\n")
    return (
        header
        + b"\n"
        + b"".join(
            rows.replace(REFERENCE, b"A-%d" % number).replace(b"ORDER-", b"%d-" % number)
            for number in range(count)
        )
    )


async def test_a_file_is_on_the_ledger_once_however_often_it_is_encrypted(node: OpenPgpNode, peer: GpgPeer):
    node.edit('extension = "csv"', 'answers_together = true\nanswers_within_seconds = 0.2\nextension = "csv"')
    async with node.running():
        node.drop("first.csv.pgp", peer.protect(SAMPLE))
        await until(lambda: node.files("out"))
        node.drop("SECOND.CSV.ASC", b"\xef\xbb\xbf\r\n" + peer.protect(SAMPLE, "--armor"))
        await until(lambda: any(file.name.startswith("SECOND") for file in node.files("out")))
    names = {(file.name.split(".")[0], *file.name.split(".")[2:]) for file in node.files("out")}
    assert names == {("first", "csv", "pgp"), ("SECOND", "csv", "pgp")}
    assert all(REFERENCE.decode() in answer for answer in node.answers("out"))
    assert node.column("SELECT bytes FROM raw") == [SAMPLE, SAMPLE]
    assert (node.trades(), node.files("error")) == (1, [])


async def test_rejected_files_are_kept_and_answered_with_the_cause(node: OpenPgpNode, peer: GpgPeer):
    sent = {
        "a.csv": (SAMPLE, "neither encrypted nor signed"),
        "b.csv.gpg": (peer.run("-r", peer.ours, "--encrypt", given=SAMPLE).stdout, "is not signed"),
        "c.csv.pgp": (
            peer.protect(SAMPLE, by=peer.stranger),
            f"key {peer.stranger[-16:]}, which is not agreed",
        ),
        "d.csv.pgp": (peer.protect(SAMPLE)[:-30], "truncated or damaged"),
        "e.csv.asc": (peer.protect(SAMPLE, "--armor")[:-30], "does not end with its END PGP line"),
        "f.csv.pgp": (b"", "neither encrypted nor signed"),
    }
    async with node.running():
        for name, (content, _) in sent.items():
            node.drop(name, content)
        await until(lambda: len(node.files("error")) == len(sent))
        assert node.column("SELECT bytes FROM raw ORDER BY origin") == [raw for raw, _ in sent.values()]
        assert node.column("SELECT source FROM said") == []
        node.drop("g.csv.pgp", peer.protect(SAMPLE))
        await until(lambda: node.trades() == 1 and node.files("out"))
    answers = node.answers("error")
    for name, (_, cause) in sent.items():
        assert [cause in answer for answer in answers if name in answer] == [True], name


async def test_a_client_without_keys_is_notified_that_its_file_is_encrypted(node: OpenPgpNode, peer: GpgPeer):
    async with node.running():
        node.drop("a.csv", peer.protect(SAMPLE), "manager-cp932")
        await until(lambda: node.files("error", "manager-cp932"))
    assert b"has no OpenPGP keys" in node.files("error", "manager-cp932")[0].read_bytes()


@pytest.mark.parametrize("is_large_outside", [False, True])
async def test_large_plaintext_is_read_in_sections_and_recognised_again(
    node: OpenPgpNode, peer: GpgPeer, monkeypatch: pytest.MonkeyPatch, *, is_large_outside: bool
):
    plain = many_trades(12)
    monkeypatch.setattr(sections, "SECTION_BYTES", len(plain) // 4)
    monkeypatch.setattr(decrypting_intake, "LARGE_BYTES", len(plain) // 2)
    if is_large_outside:
        monkeypatch.setattr("adapters.links.folder.inbox.LARGE_BYTES", 100)
    async with node.running():
        node.drop("a.csv.pgp", peer.protect(plain)[:-10])
        await until(lambda: node.files("error"))
        assert node.column("SELECT state FROM raw") == ["answered"]  # no section of a truncated file
        for name in ("b.csv.pgp", "c.csv.pgp"):
            node.drop(name, peer.protect(plain))
        await until(lambda: len(node.files("archive")) == 3 and node.trades() == 12)
        await until(lambda: not node.column("SELECT id FROM outbox"))
    assert len(node.column("SELECT id FROM raw WHERE origin GLOB 'b.csv.pgp:* rows *'")) > 2
    assert (len(node.column("SELECT DISTINCT source FROM said")), node.trades()) == (12, 12)


async def test_the_size_limit_applies_to_the_plaintext(node: OpenPgpNode, peer: GpgPeer):
    node.edit('extension = "csv"', 'bytes_max = 5_000\nextension = "csv"')
    async with node.running():
        node.drop("a.csv.pgp", peer.protect(many_trades(100)))
        await until(lambda: node.files("error"))
    assert "the decrypted file has more than 5000 bytes" in node.answers("error")[0]


@pytest.mark.parametrize(
    "cause", ["the program gpg is not installed", "is wrong or missing", "holds no secret OpenPGP key"]
)
async def test_our_own_fault_holds_the_file_until_it_is_corrected(
    node: OpenPgpNode, peer: GpgPeer, monkeypatch: pytest.MonkeyPatch, cause: str
):
    message, path = peer.protect(SAMPLE), os.environ["PATH"]
    if "gpg" in cause:
        monkeypatch.setenv("PATH", str(node.folder))
    else:
        node.keys["passphrase_file" if "wrong" in cause else "secret_key_file"].write_text("other")
    async with node.running():
        node.drop("a.csv.pgp", message)
        node.drop("other.csv", many_trades(1), "manager-cp932")
        await until(lambda: cause in node.alarms() and node.files("out", "manager-cp932"))
        assert (len(node.files("in")), node.files("error"), node.files("out")) == (1, [], [])
        assert (await node.command("reload")).returncode == 0  # for the sake of other clients
        monkeypatch.setenv("PATH", path)
        peer.write_keys(node.folder / "openpgp")
        await until(lambda: node.trades() == 2 and node.files("out") and not node.alarms())
    assert node.files("error") == []


async def test_answers_wait_for_a_valid_key_and_never_go_out_plain(node: OpenPgpNode, peer: GpgPeer):
    signs_only = peer.new_key("signer", uses=())
    node.keys["client_key_file"].write_bytes(peer.public(signs_only))
    async with node.running():
        node.drop("a.csv.pgp", peer.protect(SAMPLE, by=signs_only))
        await until(lambda: node.trades() == 1 and "wait: " in node.alarms())
        assert "has no key for encryption" in node.alarms()
        assert node.files("out") == []
        node.keys["client_key_file"].write_bytes(peer.public(signs_only, peer.client))
        await until(lambda: node.files("out") and not node.alarms())
    assert REFERENCE.decode() in node.answers("out")[0]


async def test_a_reload_rolls_a_key_over_and_refuses_a_broken_one(node: OpenPgpNode, peer: GpgPeer):
    ending = peer.new_key("ending", expires="10d", days_ago=0)
    node.keys["client_key_file"].write_bytes(peer.public(ending))
    async with node.running():
        await until(lambda: "client.asc expires on" in node.alarms())
        node.keys["client_key_file"].write_text("half a mail")
        refused = await node.command("reload")
        assert refused.returncode != 0
        assert "holds no public OpenPGP key" in " ".join((refused.stdout + refused.stderr).split())
        node.drop("a.csv.pgp", peer.protect(many_trades(1), by=ending))
        await until(lambda: node.trades() == 1)
        node.keys["client_key_file"].write_bytes(peer.public(peer.client))
        assert (await node.command("reload")).returncode == 0
        node.drop("b.csv.pgp", peer.protect(many_trades(3), by=ending))
        node.drop("c.csv.pgp", peer.protect(SAMPLE))
        await until(lambda: node.trades() == 2 and node.files("error") and not node.alarms())
    assert ["is not agreed for you" in answer for answer in node.answers("error")] == [True]


async def test_openpgp_is_switched_on_while_the_node_runs_and_outlives_its_agent(
    node: OpenPgpNode, peer: GpgPeer
):
    whole = node.settings_file.read_text()
    node.settings_file.write_text(whole.partition("\n[link.openpgp]")[0])
    async with node.running():
        assert agents() == []
        node.settings_file.write_text(whole)
        assert (await node.command("reload")).returncode == 0
        node.drop("a.csv.pgp", peer.protect(many_trades(1)))
        await until(lambda: node.files("out"))
        [agent] = agents()
        agent.kill()
        node.drop("b.csv.pgp", peer.protect(SAMPLE))
        await until(lambda: node.trades() == 2 and len(node.files("out")) > 1)
    assert (node.files("error"), len(node.answers("out")) > 1, agents()) == ([], True, [])


def agents() -> list[psutil.Process]:
    """List the agents that this process has started."""
    found = []
    for child in psutil.Process().children(recursive=True):
        with suppress(psutil.NoSuchProcess):
            found += [child] if child.name() == "gpg-agent" else []
    return found


def test_check_names_the_keys_or_the_fault(node: OpenPgpNode, peer: GpgPeer):
    def check() -> list[tuple[str, str]]:
        found = json.loads(yakujo("check", node.folder, "--json").stdout)
        return [(one["verdict"], one["text"]) for one in found if one["text"].startswith("OpenPGP")]

    assert check() == [("ok", f"OpenPGP: its key {peer.client}"), ("ok", f"OpenPGP: our key {peer.ours}")]
    node.keys["client_key_file"].write_bytes(peer.public(peer.new_key("expired", expires="1d")))
    assert [verdict for verdict, text in check() if "expired on" in text] == ["error"]
    node.keys["secret_key_file"].chmod(0o644)
    assert [verdict for verdict, text in check() if "chmod 600" in text] == ["error"]
    assert agents() == []


async def test_a_shadow_reads_encrypted_and_decrypted_copies(node: OpenPgpNode, peer: GpgPeer):
    shadow = node.folder.with_name("shadow")
    made = yakujo("node", "shadow", "init", shadow, "--of", node.folder, "--client", CLIENT)
    assert made.returncode == 0, made.stderr
    (shadow / "copies" / CLIENT / "sent" / "a.csv.pgp").write_bytes(peer.protect(SAMPLE))
    (shadow / "copies" / CLIENT / "sent" / "b.csv").write_bytes(many_trades(1))
    node.folder = shadow
    async with node.running():
        await until(lambda: node.trades() == 2)


async def test_the_manual_sets_up_a_client_with_an_sftp_server(
    node: OpenPgpNode, peer: GpgPeer, tmp_path: Path
):
    """The page's commands make our key, and the client knows nothing but its public part."""
    page = (CONF.parent / "docs" / "integrators" / "links.md").read_text()
    commands, table = (page.partition(f"```{kind}\n")[2].partition("```")[0] for kind in ("sh", "toml"))
    shutil.rmtree(node.folder / "openpgp")
    await asyncio.to_thread(subprocess.run, ["sh", "-ec", commands], cwd=node.folder, check=True)
    (node.folder / "openpgp" / "manager.asc").write_bytes(peer.public(peer.client))
    imported = peer.run("--import", str(node.folder / "openpgp" / "public.asc")).stderr
    ours = imported.partition(b"IMPORT_OK ")[2].split()[1].decode()
    server = Sshd(tmp_path / "server")
    link = "".join(f"{name} = {json.dumps(value)}\n" for name, value in server.link_settings().items())
    before = node.settings_file.read_text().partition("\n[link]")[0]
    node.settings_file.write_text(f"{before}\n[link]\n{link}{table}")
    async with server, node.running():
        server.put("trades.csv.pgp", peer.protect(SAMPLE, to=ours))
        await until(lambda: list(server.home.glob("out/*.csv.pgp")))
        plain, signers, recipients = peer.open(next(server.home.glob("out/*.csv.pgp")).read_bytes())
    assert (REFERENCE in plain, signers, recipients, node.trades()) == (True, [ours], 1, 1)


def zipped(files: dict[str, bytes], method: int = zipfile.ZIP_DEFLATED) -> bytes:
    with zipfile.ZipFile(packed := io.BytesIO(), "w", method) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return packed.getvalue()


async def test_a_zip_of_one_file_is_unpacked_within_the_limit(node: OpenPgpNode, peer: GpgPeer):
    node.edit('kind = "folder"', 'kind = "folder"\nbytes_max = 10_000')
    node.edit("[link.openpgp]\n", "[link.openpgp]\nrequire_signature = false\nrequire_encryption = false\n")
    rejected = {
        "more than 10000 bytes": zipped({"a.csv": bytes(10_001)}),
        "Deflate": zipped({"a.csv": SAMPLE}, zipfile.ZIP_BZIP2),
        "zip file is damaged": zipped({"a.csv": SAMPLE}, zipfile.ZIP_STORED).replace(b"7203", b"7204"),
        "send each of them": zipped({"a.csv": SAMPLE, "b.csv": SAMPLE}),
    }
    async with node.running():
        node.drop("a.csv.pgp", peer.protect(zipped({"a.csv": SAMPLE})))
        node.drop("b.csv", zipped({"day/": b"", "day/b.csv": many_trades(2), "__MACOSX/._b.csv": b"-"}))
        for number, content in enumerate(rejected.values()):
            node.drop(f"{number}.csv", content)
        await until(lambda: node.trades() == 3 and len(node.files("error")) == len(rejected))
    answers = "".join(node.answers("error"))
    assert [cause for cause in rejected if cause not in answers] == []
