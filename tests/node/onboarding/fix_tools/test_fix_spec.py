"""`yakujo fix spec`: what a counterparty's FIX team is given, and whether its engine can use that."""

import json
from pathlib import Path
from shutil import copyfile, copytree

import pytest
import quickfix
from scenes.nodes.running_node import free_ports, yakujo
from scenes.peers.fix_peers import fix_text

pytestmark = pytest.mark.heavy

ROOT = Path(__file__).parents[4]
ACCESS = """
username = "broker"
password_file = "broker.password"
allowed_addresses = ["192.0.2.0/28"]
start_time = "08:00:00"
end_time = "18:30:00"
time_zone = "Asia/Tokyo"
holidays = [2026-11-23]
[link.tls]
certificate_file = "own.pem"
key_file = "own.key"
client_sha256 = ["0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"]
"""
OWN_TAG = """
[[group.field]]
at = "9001"
to = "reference"
"""


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A node that has not run yet. broker-fix names its accounts' references in a tag of its own."""
    folder = tmp_path_factory.mktemp("spec") / "node"
    made = yakujo("init", folder, "--port", str(free_ports(3)))
    assert made.returncode == 0, made.stderr
    mappings = folder / "mappings"
    copytree(ROOT / "mappings" / "fix44", mappings)
    report = (mappings / "AS.toml").read_text()
    before, group, after = report.partition("\n[[group.field]]")
    (mappings / "AS.toml").write_text(before + OWN_TAG + group + after)
    settings = (ROOT / "conf" / "clients" / "broker-fix.toml").read_text()
    own = settings.replace('mappings = "fix44"', f'mappings = "{mappings}"')
    (folder / "clients" / "broker-fix.toml").write_text(own + ACCESS)
    for name in ("manager-fix", "manager-fix42", "broker-fix50sp2"):
        copyfile(ROOT / "conf" / "clients" / f"{name}.toml", folder / "clients" / f"{name}.toml")
    return folder


@pytest.mark.parametrize("client", ["broker-fix", "manager-fix", "manager-fix42", "broker-files"])
def test_an_engine_takes_the_whole_conversation(node: Path, tmp_path: Path, client: str):
    """The data dictionary fits what both sides send: a stock quickfix reads and accepts each message."""
    done = yakujo("fix", "spec", client, node, "--output", tmp_path, "--json")
    assert done.returncode == 0, done.stderr
    dictionary = quickfix.DataDictionary(str(tmp_path / f"{client}.xml"))
    scenes = json.loads(done.stdout)["conversation"]
    spoken = [message["raw"].replace("|", "\x01") for scene in scenes for message in scene["messages"]]
    for raw in spoken:
        dictionary.validate(read(raw, dictionary))
    assert "\x0187=0\x01" in spoken[-1] or "\x01940=3\x01" in spoken[-1], "the trade matches in the end"
    assert any("\x0188=" in raw for raw in spoken), "a mistake is answered with its reason"
    page = (tmp_path / f"{client}.md").read_text()
    assert [line for line in page.splitlines() if line.startswith("## ")] == [
        "## The session",
        "## Parties",
        "## Messages",
        "## What you send",
        "## What you receive",
        "## A sample conversation",
    ]


def test_fix_5_has_a_dictionary_for_the_session_too(node: Path, tmp_path: Path):
    file = node / "clients" / "broker-fix50sp2.toml"
    file.write_text(file.read_text().replace("extension_tags = []", "extension_tags = [573]"))
    done = yakujo("fix", "spec", "broker-fix50sp2", node, "--output", tmp_path, "--json")
    assert done.returncode == 0, done.stderr
    names = ("broker-fix50sp2-session.xml", "broker-fix50sp2.xml")
    session, application = (quickfix.DataDictionary(str(tmp_path / name)) for name in names)
    scenes = json.loads(done.stdout)["conversation"]
    for raw in (message["raw"].replace("|", "\x01") for scene in scenes for message in scene["messages"]):
        quickfix.Message(raw, session, application, True)  # noqa: FBT003 - as below
    assert "573=3" in done.stdout, "mismatched, which only this version has a code for"
    assert '"2772' not in done.stdout, "an extension that the client has not asked for"


def test_required_tags_are_documented_and_enforced(node: Path, tmp_path: Path):
    """By the page and by the data dictionary: the client's own tag, and what may be left out."""
    done = yakujo("fix", "spec", "broker-fix", node, "--output", tmp_path)
    assert done.returncode == 0, done.stderr
    page = (tmp_path / "broker-fix.md").read_text()
    report = page.partition("### AS AllocationReport\n")[2].partition("###")[0]
    assert "| 755 | AllocReportID | string | all |  |" in report
    assert "| → 9001 |  |  |  |  |" in report
    assert "| 54 | Side | char | 1, 2, 3, 4 | `1` buy, `2` sell" in report, "a cancellation needs no side"
    assert "| 795 | AllocReportRefID | string | 3, 4, 5 |" in report, "what is replaced or cancelled"
    assert "| Example Securities | broker | YAKUJOTRIALBROKER023 | EXSCJPJT | 19999 (TSE) |" in page
    assert "| You send | 49=BROKER, 56=YAKUJO |" in page
    assert "| Encryption | TLS 1.2 or later; your certificate has SHA-256 0123" in page
    assert "|553=broker|554=***|" in page
    assert "| Hours | 08:00:00 to 18:30:00 Asia/Tokyo, on Mon" in page
    assert "except 2026-11-23 |" in page
    assert "| Allowed addresses | 192.0.2.0/28 |" in page
    assert "own.key" not in page, "where our files lie is nobody's business"

    dictionary = quickfix.DataDictionary(str(tmp_path / "broker-fix.xml"))
    header = (35, "AS"), (34, "2"), (49, "BROKER"), (52, "20261120-06:30:00"), (56, "YAKUJO")
    body = (71, "2"), (795, "B1"), (453, "1"), (448, "EXAMJPJT"), (447, "B"), (452, "9")
    account = (78, "1"), (79, "F1"), (9001, "own")
    dictionary.validate(read(fix_text(*header, (755, "B2"), *body, *account).decode(), dictionary))
    with pytest.raises(quickfix.RequiredTagMissing):
        dictionary.validate(read(fix_text(*header, *body).decode(), dictionary))


def test_the_other_side_is_to_be_named(node: Path):
    """A new confirmation names the asset manager. A later one may name the first one in its place."""
    done = yakujo("fix", "spec", "broker-fix", node, "--json")
    [message] = [each for each in json.loads(done.stdout)["sent"] if each["type"] == "AK"]
    needed = {tag["place"]: [message["variants"][n - 1] for n in tag["needed_in"]] for tag in message["tags"]}
    assert needed["453/448"] == ["new: figures of one fund"]


def read(raw: str, dictionary: quickfix.DataDictionary) -> quickfix.Message:
    return quickfix.Message(raw, dictionary, True)  # noqa: FBT003 - quickfix has no name for "validate"
