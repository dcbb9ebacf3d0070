"""Settings that change while a node runs: all that is right is taken over at once, or nothing."""

import asyncio
import re
import shutil
from contextlib import closing
from pathlib import Path

import pytest
from aiomqtt import Client as Subscriber
from reload_operator import MANAGER, Operator, served
from scenes.nodes.network_setup import lei
from scenes.nodes.running_node import yakujo
from scenes.page.page_users import cookie_of
from scenes.peers.fix_certificates import identity
from scenes.peers.fix_peers import free_port
from scenes.peers.mqtt_broker import Broker
from scenes.tooling.waits import until

from adapters.links.http.access import token_digest
from node.core.store import delivery_table
from node.core.store.store import STORE_FILE, read_store
from node.pipeline.outbound.sender import DeliverySender
from node.workflow.users.second_factor import TotpStore
from node.workflow.users.sessions import PageSessions

MAPPINGS = Path(__file__).parents[3] / "mappings" / "delimited"
SECRET, CODE = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ", "287082"  # RFC 6238, appendix B, at 59 seconds
BY_API = """
name = "manager-api"
institution = "YAKUJOTRIALFUNDS0017"
format = "canonical"
[link]
kind = "http"
token_sha256 = ["{}"]
"""


@pytest.mark.process
async def test_settings_change_while_the_node_runs(tmp_path: Path) -> None:
    """Clients, people, mappings, certificates and tokens; the other clients go on."""
    folder, port = tmp_path / "node", free_port()
    assert yakujo("init", folder).returncode == 0
    shutil.copytree(MAPPINGS, folder / "own")
    server = identity(tmp_path, "api", address="127.0.0.1")
    with (folder / "node.toml").open("a") as file:
        file.write(f'[api]\nport = {port}\ncertificate_file = "{server.certificate_file}"\n')
        file.write(f'key_file = "{server.key_file}"\n')
    operator = Operator(folder, port)
    operator.replace(f"clients/{MANAGER}.toml", 'mappings = "delimited"', f'mappings = "{folder}/own"')
    by_api, out = operator.clients / "manager-api.toml", operator.exchange / "out"
    async with served(folder):
        by_api.write_text(BY_API.format(token_digest("one")))
        added = "client manager-api is added: the API, tokens: 1"
        assert added in (await operator.types("check")).stdout
        assert await operator.gets("one", server) == 401
        assert added in await operator.reloads()
        assert await operator.gets("one", server) == 200
        signed_in = cookie_of(PageSessions(operator.data), "trial")

        by_api.write_text(BY_API.format(token_digest("two")))
        server = identity(tmp_path, "api", address="127.0.0.1")
        operator.replace("own/allocations.toml", "合計数量", "総数量")
        told = await operator.reloads()
        assert "client manager-api has changed (link.token_sha256): the API, tokens: 1" in told
        assert f"mapping {folder}/own/allocations.toml has changed, for {MANAGER}" in told
        assert f"file {server.certificate_file} has changed" in told
        assert [await operator.gets(token, server) for token in ("one", "two")] == [401, 200]
        operator.drop("allocations.csv", "new", "合計数量", "総数量")
        await until(lambda: any(out.iterdir()))

        by_api.unlink()
        await is_refused_as_a_whole(operator)
        assert await operator.gets("two", server) == 200
        await is_signed_out_when_removed(operator, signed_in)
        operator.replace("node.toml", "02:30:00", "03:30:00")
        told = await operator.reloads()
        assert "scrub_at in node.toml has changed: needs a restart" in told
        assert await operator.gets("two", server) == 401
        status = await operator.types("status")
        assert "settings differ" not in status.stdout
        assert "! scrub_at in node.toml has changed: needs a restart" in status.stdout


@pytest.mark.process
async def test_a_reload_creates_folders_only_within_the_nodes_own(tmp_path: Path) -> None:
    folder, file = tmp_path / "node", f"clients/{MANAGER}.toml"
    assert yakujo("init", folder).returncode == 0
    operator = Operator(folder, 0)
    async with served(folder):
        operator.replace(file, f"{MANAGER}/out", "../../share/out")
        [refusal] = (await operator.order()).refused
        assert f"{tmp_path}/share/out does not exist" in refusal
        assert not (tmp_path / "share").exists()
        operator.replace(file, "../../share/out", "answers")
        await operator.reloads()
        assert (folder / "exchange/answers").is_dir()


async def test_a_change_during_the_nodes_start_is_reported(tmp_path: Path) -> None:
    """The change has no effect until a reload."""
    folder = tmp_path / "node"
    assert yakujo("init", folder).returncode == 0
    operator = Operator(folder, 0)
    async with served(folder, lambda: operator.replace("people/trial.toml", "operate", "approve")):
        assert "person trial has new rights" in await operator.reloads()


@pytest.mark.process
async def test_an_approval_rule_for_an_unknown_institution_is_an_error(tmp_path: Path) -> None:
    folder = tmp_path / "node"
    assert yakujo("init", folder).returncode == 0
    operator = Operator(folder, 0)
    async with served(folder):
        operator.replace(
            "node.toml", "approvals = []", f'approvals = [{{ institution = "{lei("NOBODY")}" }}]'
        )
        for command in ("check", "reload"):
            ended = await operator.types(command)
            assert ended.returncode != 0
            assert "has no effect" in " ".join((ended.stdout + ended.stderr).split())


@pytest.mark.process
async def test_a_mistake_elsewhere_keeps_no_removed_person_signed_in(tmp_path: Path) -> None:
    folder = tmp_path / "node"
    assert yakujo("init", folder).returncode == 0
    people, operator = folder / "people", Operator(folder, 0)
    for name in ("sato", "mori"):
        shutil.copy(people / "trial.toml", people / f"{name}.toml")
    async with served(folder):
        sign_ins, codes = PageSessions(operator.data), TotpStore(operator.data, lambda: 59)
        await until(lambda: bool(sign_ins.roster.entries))
        cookies = {name: cookie_of(sign_ins, name) for name in ("trial", "sato", "mori")}
        for entry in sign_ins.roster.entries.values():
            assert codes.enrol(entry.person, SECRET, CODE)
        (people / "trial.toml").unlink()
        (people / "sato.toml").write_text("full_name = ")
        assert "person trial is removed" in (await operator.types("check")).stdout
        assert sign_ins.find_user(cookies["trial"]) is not None
        ended = await operator.types("reload")
        assert ended.returncode == 1
        assert "person trial is removed, and signed out" in ended.stdout.splitlines()
        assert "nothing else has changed" in ended.stderr
        assert [name for name in cookies if sign_ins.find_user(cookies[name])] == ["sato", "mori"]
        assert [name for name in cookies if codes.has(name)] == ["sato", "mori"]
        (people / "sato.toml").unlink()
        await operator.reloads()
        assert [name for name in cookies if codes.has(name)] == ["mori"]


async def is_signed_out_when_removed(operator: Operator, cookie: str) -> None:
    """A person whose file is gone, with a client whose file is."""
    assert PageSessions(operator.data).find_user(cookie) is not None
    (operator.folder / "people" / "trial.toml").unlink()
    told = await operator.reloads()
    assert "client manager-api is removed" in told
    assert "person trial is removed, and signed out" in told
    assert PageSessions(operator.data).find_user(cookie) is None


async def is_refused_as_a_whole(operator: Operator) -> None:
    """Two files are wrong: both are reported, and the valid changes of other files are not applied."""
    wrong, mapping = operator.clients / "wrong.toml", operator.folder / "own" / "allocations.toml"
    nobody = operator.folder / "people" / "nobody.toml"
    sound = mapping.read_text()
    wrong.write_text("name = 1")
    nobody.write_text("name = 1")
    mapping.write_text(f"forma = 1\n{sound}")
    refused = await operator.types("reload")
    assert (refused.returncode, "nothing has changed" in refused.stderr) == (1, True)
    assert "wrong.toml: name: " in refused.stderr
    assert "own/allocations.toml: " in refused.stderr
    assert "nobody.toml: name: " in refused.stderr
    wrong.unlink()
    nobody.unlink()
    mapping.write_text(sound)
    status = await operator.types("status")
    assert "settings differ from those in force (manager-api.toml)" in status.stdout


async def test_a_client_moves_to_another_link(tmp_path: Path) -> None:
    """The client's deliveries stay in the store while it is away, and reach it over the new link."""
    folder, heard = tmp_path / "node", list[bytes]()
    assert yakujo("init", folder).returncode == 0
    operator = Operator(folder, 0)
    file = operator.clients / f"{MANAGER}.toml"
    with file.open("a") as more:  # the receipt waits for a result
        more.write("\nanswers_together = true\nanswers_within_seconds = 3600\n")

    async def listen() -> None:
        async with Subscriber("127.0.0.1", broker.port, identifier="manager") as client:
            await client.subscribe("out", qos=1)
            listens.set()
            async for message in client.messages:
                heard.append(bytes(message.payload))

    with Broker(tmp_path / "broker") as broker:
        listens = asyncio.Event()
        listening = asyncio.create_task(listen())
        await listens.wait()
        async with served(folder):
            operator.drop("allocations.csv", "first")
            await until(lambda: "1 waiting since" in yakujo("status", folder).stdout)
            before = file.read_text()
            file.unlink()
            told = await operator.reloads()
            assert f"client {MANAGER} is removed; undelivered answers kept in the store: 1" in told
            link = f'kind = "mqtt"\nhost = "127.0.0.1"\nport = {broker.port}\nversion = "{broker.version}"\n'
            topics = 'in_topic = "in"\nout_topic = "out"\n'
            file.write_text(before[: before.index("kind = ")] + link + topics)
            both = await asyncio.gather(operator.order(), operator.order())
            assert sorted(len(outcome.done) for outcome in both) == [0, 1]
            await until(lambda: len(heard) == 1)
            assert "A20261120-1" in heard[0].decode("cp932")
        listening.cancel()


@pytest.mark.process
async def test_a_reload_withdraws_the_copies_of_a_restricted_client(tmp_path: Path, monkeypatch) -> None:
    """Its sender stops first, so that no copy is on its way while the queue is rewritten."""
    folder, released, release = tmp_path / "node", list[set[str]](), DeliverySender.release
    monkeypatch.setattr(
        DeliverySender, "release", lambda self, names: released.append({*names}) or release(self, names)
    )
    assert yakujo("init", folder).returncode == 0
    operator = Operator(folder, 0)
    bank = BY_API.format(token_digest("one")).replace("[link]", "drop_copy = true\n[link]")
    bank = re.sub(r"(?m)^(reads|copies) = .*\n", "", bank)
    (operator.clients / "bank.toml").write_text(f'copies = {{ confirmation = "canonical" }}\n{bank}')
    server = identity(tmp_path, "api", address="127.0.0.1")
    with (folder / "node.toml").open("a") as file:
        file.write(f'[api]\nport = {free_port()}\ncertificate_file = "{server.certificate_file}"\n')
        file.write(f'key_file = "{server.key_file}"\n')

    def count_waiting() -> int:
        with closing(read_store(operator.data / STORE_FILE)) as connection:
            return delivery_table.count_waiting(connection).get("manager-api", 0)

    async with served(folder):
        shutil.move(folder / "samples/report.fix", folder / "exchange/broker-files/in")
        await until(count_waiting)
        operator.replace("clients/bank.toml", "drop_copy = true", 'drop_copy = "agreed"')
        await operator.reloads()
        assert (count_waiting(), released) == (0, [{"manager-api"}])
