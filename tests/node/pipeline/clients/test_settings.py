"""A node's settings: a wrong file is refused in one sentence that names the file and the field."""

import asyncio
import re
from datetime import time
from pathlib import Path

import pytest
from scenes.nodes.network_setup import BROKER, client, network
from scenes.peers.fix_peers import Inbox, fix_text, value
from scenes.tooling.waits import until

from adapters.link import OversizedInput
from adapters.mapping.file import MappingError
from node.consortium.setup.settings import SettingsError, load_settings
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.links import build_links
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.web.api.service import http_settings

NODE = """
sp = "sp1"
[ledger]
kind = "embedded"
client_port = 14222
cluster_port = 14223
monitor_port = 14224
cluster_secret_file = "keys/cluster.secret"
"""
CLIENT = f"""
name = "{{name}}"
institution = "{BROKER}"
format = "fix"
mappings = "fix44"
[reads]
AS = "AS"
[link]
kind = "folder"
in_folder = "../{{name}}/in"
out_folder = "/elsewhere/{{name}}/out"
error_folder = "../{{name}}/error"
archive_folder = "../{{name}}/archive"
pattern = "*.fix"
extension = "fix"
"""


def written(folder: Path, node: str = NODE, **clients: str) -> Path:
    (folder / "clients").mkdir()
    for name, text in clients.items():
        (folder / "clients" / f"{name}.toml").write_text(text)
    path = folder / "node.toml"
    path.write_text(node)
    return path


def test_paths_count_from_the_files_own_folder(tmp_path: Path):
    """A configuration can be moved as a whole, and the daemon started from anywhere."""
    settings = load_settings(written(tmp_path, broker=CLIENT.format(name="broker")))
    assert settings.network_file == tmp_path / "network.toml"
    assert settings.data_folder == tmp_path / "data"
    assert settings.ledger.cluster_secret_file == tmp_path / "keys/cluster.secret"
    (client,) = settings.clients
    assert client.link.in_folder == tmp_path / "clients/../broker/in"
    assert client.link.out_folder == Path("/elsewhere/broker/out")


WRONG_NODE = {
    "sp: write up to 32 lowercase letters": NODE.replace('"sp1"', '"SP 1"'),
    "ledger.client_port: ": NODE.replace("14222", "142220"),
    "ledger.cluster_secret_file: it is missing": NODE.replace("cluster_secret", "#"),
    "ledger: kind is missing: add it": NODE.replace('kind = "embedded"', ""),
    "old_days.at: write a time of day": NODE + '[old_days]\nfolder = "old"\nat = "3:30"\n',
    "ledger: .*kind": NODE.replace('"embedded"', '"postgres"'),
    "page.processes: there is no processes here: it belongs above the first line in square": NODE
    + "[page]\nport = 1\nprocesses = 2\n",
    "ledger.scrub_at: there is no scrub_at here: it belongs above the first line in square": NODE
    + 'scrub_at = "02:00:00"\n',
    "full_percent: there is no full_percent here: it belongs under .disk.: move it": "full_percent = 80\n"
    + NODE,
    "date_folder: there is no date_folder here: do you mean data_folder": 'date_folder = "x"\n' + NODE,
    "clients: each client has its own file": NODE
    + CLIENT.format(name="b")
    .replace("\nname", "\n[[clients]]\nname", 1)
    .replace("[reads]", "[clients.reads]")
    .replace("[link]", "[clients.link]"),
}


@pytest.mark.parametrize("fault", WRONG_NODE)
def test_a_wrong_node_file_is_refused_where_it_is_wrong(tmp_path: Path, fault: str):
    with pytest.raises(SettingsError, match=f"node.toml: {fault}") as caught:
        load_settings(written(tmp_path, WRONG_NODE[fault]))
    assert "\n" not in str(caught.value)


@pytest.mark.parametrize("written_as", ["02:15:00", '"02:15"', '"02:15:00"'])
def test_a_time_of_day_is_written_as_toml_or_as_text(tmp_path: Path, written_as: str):
    settings = load_settings(written(tmp_path, f"scrub_at = {written_as}\n{NODE}"))
    assert settings.scrub_at == time(2, 15)


def test_a_copy_of_a_clients_file_is_named_with_the_file_that_it_is_of(tmp_path: Path):
    with pytest.raises(
        SettingsError, match=r"two\.toml: two clients have .*, broker, the other in one\.toml"
    ):
        load_settings(written(tmp_path, one=GOOD, two=GOOD))


def test_all_mistakes_of_all_clients_are_reported_at_once(tmp_path: Path):
    """An operator fixes them in one go, and a misspelt name comes with the right one, in one sentence."""
    wrong = GOOD.replace("in_folder", "infolder").replace("institution", "instituton")
    files = {"broker": wrong, "other": GOOD.replace('"broker"', '"a b"')}
    with pytest.raises(SettingsError) as caught:
        load_settings(written(tmp_path, **files))
    told = str(caught.value).splitlines()
    assert len(told) == 3
    assert any("infolder" in line and "do you mean in_folder" in line for line in told)
    assert any("instituton" in line and "do you mean institution" in line for line in told)


MISSPELT_KIND = {
    'knd = "folder"\ninfolder': ("knd: .*do you mean kind", "infolder: .*do you mean in_folder"),
    'type = "folder"\ninfolder': ("type: .*do you mean kind", "infolder: .*do you mean in_folder"),
    'kind = "foldr"\ninfolder': ('no kind "foldr".*do you mean folder', "infolder: .*do you mean in_folder"),
    'knd = "foldr"\nin_folder': ("knd: .*do you mean kind", 'no kind "foldr".*do you mean folder'),
    'kind = "sheep"\ninfolder': ('no kind "sheep": write one of', "infolder: .*do you mean in_folder"),
    "infolder": ("link: kind is missing: add it", "infolder: .*do you mean in_folder"),
}


@pytest.mark.parametrize("begins", MISSPELT_KIND)
def test_a_misspelt_kind_hides_no_other_mistake(tmp_path: Path, begins: str):
    """The kind says which other names there are, so it is guessed."""
    wrong = GOOD.replace('kind = "folder"\nin_folder', begins)
    assert wrong != GOOD
    with pytest.raises(SettingsError) as caught:
        load_settings(written(tmp_path, broker=wrong))
    told = str(caught.value).splitlines()
    assert len(told) == 2
    for line, text in zip(told, MISSPELT_KIND[begins], strict=True):
        assert re.search(text, line), line


MISSPELT_TABLES = {
    '[lnk]\nkind = "folder"\ninfolder': ("lnk: .*do you mean link", "link.infolder: .*do you mean in_folder"),
    '[lnk]\nknd = "folder"\nin_folder': ("lnk: .*do you mean link", "link.knd: .*do you mean kind"),
}


@pytest.mark.parametrize("begins", MISSPELT_TABLES)
def test_a_misspelt_table_hides_no_mistake_in_it(tmp_path: Path, begins: str):
    wrong = GOOD.replace('[link]\nkind = "folder"\nin_folder', begins)
    with pytest.raises(SettingsError) as caught:
        load_settings(written(tmp_path, f"{NODE}[pge]\nprot = 1\nkind = 1\n", broker=wrong))
    told = str(caught.value).splitlines()
    assert len(told) == 5
    expected = (
        "pge: .*do you mean page",
        "page.prot: .*do you mean port",
        "page.kind: ",
        *MISSPELT_TABLES[begins],
    )
    for text in expected:
        assert any(re.search(text, line) for line in told), (text, told)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_is_read_however_an_editor_saved_it(tmp_path: Path, encoding: str):
    path = written(tmp_path, broker=GOOD)
    for file in (path, path.parent / "clients" / "broker.toml"):
        file.write_bytes((file.read_text() + "\r\n# 約定の確認を行う\r\n").encode(encoding))
    assert [client.name for client in load_settings(path).clients] == ["broker"]


def test_a_file_that_is_not_unicode_is_refused_with_its_line(tmp_path: Path):
    path = written(tmp_path, broker=GOOD)
    path.write_bytes(b"\n" + "# 約定\n".encode("cp932") + path.read_bytes())
    with pytest.raises(SettingsError, match=r"Line 2 has a byte .* Save the file as UTF-8"):
        load_settings(path)


GOOD = CLIENT.format(name="broker")
WRONG_CLIENT = {
    "institution: .*check digit": GOOD.replace(BROKER, BROKER[:-1] + "0"),
    "format: .*is not one of canonical, delimited, fix": GOOD.replace('"fix"\nmappings', '"fixml"\nmappings'),
    "reads: ": GOOD.replace('AS = "AS"', ""),
    "link.pattern: ": GOOD.replace("pattern", "#"),
    "name: ": GOOD.replace('"broker"', '"../broker"'),
    "copies.": GOOD.replace("[reads]", '[copies]\nrumour = "x"\n[reads]'),
    "copies.confirmaton: .*do you mean confirmation": GOOD.replace(
        "[reads]", '[copies]\nconfirmaton = "x"\n[reads]'
    ),
}


@pytest.mark.parametrize("fault", WRONG_CLIENT)
def test_a_wrong_client_file_is_refused_where_it_is_wrong(tmp_path: Path, fault: str):
    with pytest.raises(SettingsError, match=f"broker.toml: {fault}") as caught:
        load_settings(written(tmp_path, broker=WRONG_CLIENT[fault]))
    assert "\n" not in str(caught.value)


def test_two_clients_have_two_names(tmp_path: Path):
    with pytest.raises(SettingsError, match="two clients have the same name"):
        load_settings(written(tmp_path, a=GOOD, b=GOOD))


@pytest.mark.parametrize(("content", "text"), [(None, "cannot be read"), (b"sp = \xff", "is not TOML")])
def test_an_unreadable_file_is_reported(tmp_path: Path, content: bytes | None, text: str):
    path = tmp_path / "node.toml"
    if content is not None:
        path.write_bytes(content)
    with pytest.raises(SettingsError, match=f"node.toml {text}"):
        load_settings(path)


@pytest.mark.parametrize(
    ("second", "text"),
    [
        (
            CLIENT.format(name="other").replace("../other/in", "../broker/in"),
            "broker and other have the same in_folder",
        ),
        (CLIENT.format(name="other").replace("../other/error", "../other/in"), "four different folders"),
    ],
)
def test_conflicting_folders_are_reported(tmp_path: Path, second: str, text: str):
    """Otherwise the node could not know whose a file is, or whether it is new."""
    settings = load_settings(written(tmp_path, broker=GOOD, other=second))
    with pytest.raises(SettingsError, match=text):
        build_links(settings, Inbox())


API = NODE + "[api]\nport = 8443\n"
HTTP = f"""
name = "{{name}}"
institution = "{BROKER}"
format = "canonical"
[link]
kind = "http"
token_sha256 = ["{"0" * 64}"]
"""


def test_a_client_of_the_api_needs_no_mappings(tmp_path: Path):
    settings = load_settings(written(tmp_path, API, broker=HTTP.format(name="broker")))
    assert "http" not in build_links(settings, Inbox())
    http = http_settings(settings)
    assert http is not None
    assert (http.listening.host, http.listening.port) == ("127.0.0.1", 8443)


@pytest.mark.parametrize(
    ("node", "client", "text"),
    [
        (
            API,
            HTTP.replace('"canonical"', '"fix"\nmappings = "fix44"\nreads.AS = "AS"'),
            "carries only format",
        ),
        (API, HTTP.replace("[link]", '[copies]\nconfirmation = "AK"\n[link]'), "needs no mappings"),
        (API, HTTP.replace('"canonical"', '"canonical"\nmappings = "fix44"'), "needs no mappings"),
        (API, HTTP.replace("0" * 64, "secret"), "token_sha256"),
        (NODE, HTTP, r"has no \[api\]: add it"),
        (API + 'host = "0.0.0.0"\n', HTTP, "certificate_file"),
        (API + 'certificate_file = "c.pem"\n', HTTP, "give both certificate_file and key_file"),
        (API + 'certificate_file = "c.pem"\nkey_file = "k.pem"\n', HTTP, r"c\.pem cannot be read"),
        (API + "[api.limits]\ncalls = 0\n", HTTP, "api.limits.calls"),
    ],
)
def test_invalid_api_settings_are_rejected(tmp_path: Path, node: str, client: str, text: str):
    with pytest.raises(SettingsError, match=text) as caught:
        http_settings(load_settings(written(tmp_path, node, broker=client.format(name="broker"))))
    assert "\n" not in str(caught.value)


def test_two_clients_have_two_tokens(tmp_path: Path):
    """Nobody could say whose a request is."""
    made = {name: HTTP.format(name=name) for name in ("a", "b")}
    with pytest.raises(SettingsError, match="same token"):
        http_settings(load_settings(written(tmp_path, API, **made)))


FIX42 = {"kind": "fix", "begin_string": "FIX.4.2"}


def test_a_client_has_one_version_of_fix():
    """The client's messages are read with that version's dictionary, and answered in that version."""
    made = Client(client("broker", format=FIX42, reads={"8": "8"}, copies={}), network(), None)
    [read] = made.decode(fix_text((35, "8"), (17, "E1"), begin="FIX.4.2"))
    assert [problem for problem in read.problems if problem.field == "8"] == []
    filled = fix_text((35, "8"), (150, "2"), (14, "1"), (151, "0"), begin="FIX.4.2")
    [item] = MessageParser(MasterDataIndex(network())).items(made, "0" * 64, filled)
    assert isinstance(item, DirectReply)
    [answer] = made.answer(item.name, item.answer, item.echo)
    assert answer.startswith(b"8=FIX.4.2\x01")
    assert value(answer, 35) == "j"


def test_a_message_type_that_a_version_lacks_is_reported_at_startup():
    """The error must not wait until the first answer fails to be written."""
    with pytest.raises(MappingError, match=r"broker, A[ST]: FIX\.4\.2 has no such message"):
        Client(client("broker", format=FIX42, reads={"8": "8", "AS": "AS"}, copies={}), network(), None)


async def test_the_largest_file_is_for_the_clients_file_to_say(tmp_path: Path):
    """A larger one is refused unread and kept."""
    settings = load_settings(
        written(tmp_path, broker=GOOD.replace("/elsewhere", str(tmp_path)) + "bytes_max = 10")
    )
    [folders], refused, inbox = [one.link for one in settings.clients], list[OversizedInput](), Inbox()

    async def refuse(oversized: OversizedInput) -> None:
        refused.append(oversized)

    inbox.reject_oversized = refuse
    for folder in folders.folders:
        folder.mkdir(parents=True)
    for name, size in (("10.fix", 10), ("11.fix", 11)):
        (folders.in_folder / name).write_bytes(b"x" * size)
    task = asyncio.create_task(build_links(settings, inbox)["folder"].run(inbox.receive))
    await until(lambda: bool(refused) and bool(inbox.arrivals))
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)
    assert [len(arrival.raw) for arrival in inbox.arrivals] == [10]
    assert [(one.name, one.size_max) for one in refused] == [("11.fix", 10)]


def test_a_custodian_needs_a_format_with_mappings(tmp_path: Path):
    """Otherwise the node would end at the first trade that it has to instruct."""
    custodian = f"""
name = "custodian"
institution = "{BROKER}"
format = "canonical"
drop_copy = "agreed"
instructions = ["canonical"]
[link]
kind = "http"
"""
    with pytest.raises(SettingsError, match="give the custodian a format with mappings"):
        load_settings(written(tmp_path, custodian=custodian))
