"""A drafted client is answered as its sample speaks, and the other aids accept it before it is active."""

import csv
import json
import re
import shutil
from pathlib import Path

import pytest
from scenes.manual.manual_shell import CONF
from scenes.messages.mapping_scene import fix_bytes
from scenes.messages.mt_messages import allocation, confirmation, execution
from scenes.messages.single_funds import iso
from scenes.nodes.running_node import yakujo
from scenes.peers.fix_peers import fix_text

from adapters.xml_file import parse_xml
from canonical.message import Role
from node.cli.options import load_node_settings
from node.consortium.network.network_file import Institution
from node.consortium.setup.settings import ClientSettings, load_client_settings
from node.onboarding.mapping_tools.draft_options import AnswerError, DraftOptions
from node.onboarding.new_client.client_files import ClientFiles, NewClient
from node.onboarding.new_client.drafts import draft_file_client, draft_fix_client
from node.operations.enrolment.planned_node import PlannedNode

pytestmark = pytest.mark.heavy

BROKER, MANAGER, APPLE = "5493001KJTIIGC8Y1R12", "529900T8BM49AURSDO55", "US0378331005"
ISO = "urn:iso:std:iso:20022:tech:xsd:"
CITES_ALLOCATION = ":16R:LINK\n:13A::LINK//514\n:20C::RELA//A1\n:16S:LINK"
GERMAN = (
    "Referenz;Broker;Ticker;Kauf/Verkauf;Handelstag;Valuta;Währung;Kurs;Fonds;Stückzahl\n"
    "T1;MÜLLER;AAPL;Kauf;20.11.2026;23.11.2026;USD;10,25;0012;100\n"
)
CONFIRMATION = (
    "35=AK|49=MINATO|56=YAKUJO|34=2|52=20261120-06:31:02|664=C1|666=0|773=2|665=4|453=1|448=ELM|447=D|452=3|"
    "54=1|55=AAPL|48=037833100|22=1|15=USD|75=20261120|64=20261123|79=B-77|80=100|6=10.25|381=1025|118=1025|"
    "58==SUM(A1)|"
)


def run(*words: str) -> str:
    done = yakujo(*words)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def drafted(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Draft a manager with German tables and no BIC, and a broker with FIX files and its own fund code."""
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder := tmp_path_factory.mktemp("drafted"))
        Path("trades.csv").write_bytes(GERMAN.encode("cp1252"))
        Path("own.fix").write_bytes(fix_bytes(CONFIRMATION))
        Path("funds.csv").write_text("account,alias\n0012,B-77\n")
        Path("list.csv").write_text(
            f"isin,name,kind,ticker,cusip,market,currency\n{APPLE},Apple,share,AAPL,037833100,XNAS,USD\n"
        )
        run(
            "init",
            "sp1",
            "--alone",
            "--sp=sp1",
            "--bic=SPAAJPJT",
            "--name=example",
            "--time-zone=UTC",
            "--host=127.0.0.1",
        )
        run(
            *("client", "add", "broker", "sp1", "--sample=own.fix", "--files", f"--institution={BROKER}"),
            *("--name=Minato", "--role=broker", "--bic=MNTOJPJT", f"--counterparty=ELM={MANAGER}"),
            "--securities=list.csv",
        )
        run(
            *("client", "add", "manager", "sp1", "--sample=trades.csv", f"--institution={MANAGER}"),
            *("--name=Elm", "--role=investor", f"--counterparty=MÜLLER={BROKER}"),
            *("--funds=funds.csv", "--prepared-by=Ken Sato"),
        )
    return folder


@pytest.fixture(autouse=True)
def folder(drafted: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shutil.copytree(drafted, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)


def play() -> dict[str, list[bytes]]:
    """Run the drafts' samples through the pipeline, and return each client's deliveries."""
    plan, found = PlannedNode(Path("sp1"), load_node_settings(Path("sp1")), BROKER), {}
    with plan.run(plan.drafts) as dry:
        for client in reversed(plan.drafts):
            dry.receive(client.name, *plan.read_sample(client))
        for name, raw in dry.connection.execute("SELECT client, expand(bytes) FROM delivery"):
            found.setdefault(name, []).append(raw)
    return found


def test_both_firms_get_their_own_codes_and_notation():
    found = play()
    copy = found["broker"][0].decode().replace("\x01", "|")
    for own in ("|55=AAPL|48=037833100|22=1|", "|448=ELM|447=D|452=3|", "|79=B-77|"):
        assert own in copy
    [file] = (one for one in found["manager"] if one.startswith(b"Reference;"))
    [row] = csv.DictReader(file.decode("cp1252").split("\n"), delimiter=";")
    assert [row[one] for one in ("Broker Code", "Security Code", "Fund", "Price")] == [
        "MÜLLER",
        "AAPL",
        "0012",
        "10,25",
    ]
    assert (row["Trade Date"], row["Settlement Date"]) == ("20.11.2026", "23.11.2026")
    assert row["Remarks"] == '="=SUM(A1)"', "the counterparty's formula is never run"
    assert b"\r" not in file


def test_a_firm_without_bic_or_code_is_named_by_its_lei():
    path = Path("sp1/onboarding/broker.toml")
    path.write_text(path.read_text().replace("ELM = ", "# "))
    assert f"448={MANAGER}".encode() in play()["broker"][0]


def test_fix_files_get_folders_and_no_session():
    link = load_client_settings(Path("sp1/onboarding/broker.toml")).link
    assert link.in_folder.resolve() == Path("sp1/exchange/broker/in").resolve()
    options = ("--sample=own.fix", "--files", "--port=9876", f"--institution={BROKER}")
    assert "are for a session" in yakujo("client", "add", "second", "sp1", *options).stderr


def draft(sample: bytes, role: Role = Role.BROKER, charset: str = "cp932") -> NewClient:
    Path("sample").write_bytes(sample)
    firm = Institution(lei=BROKER, name="Minato", role=role, identity_key="")
    return draft_file_client("second", firm, [Path("sample")], None, DraftOptions(charset=charset))


def list_outer_tags(raw: bytes) -> list[str]:
    """List a file's root, its payloads' elements, and its headers' versions."""
    root = parse_xml(raw)
    name = [root.tag] if not raw.split(b"?>")[-1].lstrip().startswith(b"<AppHdr") else []
    name += [one.tag for one in root.iterfind("{*}Pyld/*")]
    return [one for one in (*name, *(each.tag for each in root.iter("{*}AppHdr"))) if "setr" not in one]


@pytest.mark.parametrize(
    "wrapper",
    [
        "{document}",
        "{header}{document}",
        "<RequestPayload>{header}{document}</RequestPayload>",
        '<b:Batch xmlns:b="urn:bank">{document}</b:Batch>',
        f'<Xchg xmlns="{ISO}head.002.001.01"><Pyld><Both>{{header}}{{document}}</Both></Pyld></Xchg>',
    ],
)
def test_an_iso_20022_answer_has_the_samples_wrapper(wrapper: str):
    document = re.search("<Document.*</Document>", iso("C1", "F1").decode(), re.DOTALL)[0]
    sample = wrapper.format(document=document, header=f'<AppHdr xmlns="{ISO}head.001.001.04"/>').encode()
    ClientFiles(Path("sp1"), "second").save(new := draft(sample))
    [answer] = play()["second"]
    assert list_outer_tags(answer) == list_outer_tags(sample)
    assert new.settings["dialect"]["fund_codes"] == ["F1"]


@pytest.mark.parametrize("version", ["01", "03", "04"])
def test_an_earlier_version_is_drafted_as_iso_20022(version: str):
    new = draft(iso("C1", "F1").replace(b"setr.027.001.05", f"setr.027.001.{version}".encode()))
    assert (new.settings["format"]["kind"], new.settings["dialect"]["fund_codes"]) == ("iso20022", ["F1"])


@pytest.mark.parametrize(
    ("role", "sample", "copies"),
    [
        (Role.BROKER, confirmation("C1", "F1"), []),
        (Role.BROKER, confirmation("C1", "F1", links=CITES_ALLOCATION), ["MT514"]),
        (Role.BROKER, execution("E1", "100") + b"$" + confirmation("C1", "F1"), ["MT514"]),
        (Role.INVESTOR, allocation("A1", "F1"), ["MT515"]),
    ],
    ids=["confirms", "cites", "advises", "must affirm"],
)
def test_an_mt_client_gets_the_copies_that_it_has_use_for(role: Role, sample: bytes, copies: list[str]):
    new = draft(sample, role)
    assert list(new.settings["copies"].values()) == copies
    assert "add it to [copies]" in new.remarks[-1]
    assert new.settings["dialect"]["fund_codes"] == ["F1"]


def test_an_alliance_frame_is_kept():
    new = draft(b"\x01" + confirmation("C1", "F1") + b"\x03")
    assert ClientSettings.model_validate(new.settings).format.alliance.frame == "dos_pcc"


def test_a_log_of_both_directions_shows_the_copies_and_the_character_set():
    sent = fix_bytes("35=J|49=ELM|56=HUB|34=2|347=Shift_JIS|70=J1|71=0|")
    Path("both.log").write_bytes(sent + b"\n" + fix_bytes("35=AK|49=HUB|56=ELM|34=2|664=C1|"))
    settings = draft_fix_client("elm", MANAGER, Path("both.log"), "ELM", {}, "").settings
    assert (settings["copies"], settings["link"]["charset"]) == ({"confirmation": "AK"}, "Shift_JIS")


FIRST_LOGON, FLAGGED = "34=1|", "34=1|141=Y|"
TOKYO_AT_SIX = {"start_time": "06:00:00", "end_time": "06:00:00", "time_zone": "Asia/Tokyo"}


@pytest.mark.parametrize(
    ("logons", "answer", "is_asked", "link"),
    [
        ([], "", True, {"reset_on": ["client_reset"]}),
        ([FIRST_LOGON], "", True, {"reset_on": ["client_reset"]}),
        ([FLAGGED, "34=9|"], "", True, {"reset_on": ["client_reset"]}),
        ([FIRST_LOGON, FIRST_LOGON], "", False, {"reset_on": ["client_reset"]}),
        ([FLAGGED], "", False, {"reset_on": ["client_reset"]}),
        ([FIRST_LOGON], "never", False, {"reset_on": []}),
        ([FIRST_LOGON], "logon", False, {"reset_on": ["logon"]}),
        ([FIRST_LOGON], "06:00,Asia/Tokyo", False, TOKYO_AT_SIX),
    ],
)
def test_a_fix_client_is_asked_about_resets_unless_its_log_shows_them(logons, answer, is_asked, link):
    lines = [
        *(f"35=A|49=ELM|56=HUB|{one}98=0|108=30|" for one in logons),
        "35=J|49=ELM|56=HUB|34=2|70=J1|71=0|",
    ]
    Path("day.log").write_bytes(b"\n".join(map(fix_bytes, lines)))
    new = draft_fix_client(
        "elm", MANAGER, Path("day.log"), "", {}, "", answers=[("resets", answer)] * bool(answer)
    )
    assert any(one.key == "resets" for one in new.questions) is (is_asked or bool(answer))
    assert link.items() <= new.settings["link"].items()
    assert not ClientSettings.model_validate(new.settings).link.advice


@pytest.mark.parametrize("answer", ["06:00", "daily", "24:00,UTC", "06:00,Tokyo"])
def test_a_reset_time_needs_its_zone(answer: str):
    Path("day.log").write_bytes(fix_bytes("35=J|49=ELM|56=HUB|34=2|70=J1|71=0|"))
    with pytest.raises(AnswerError, match="a time with its zone"):
        draft_fix_client("elm", MANAGER, Path("day.log"), "", {}, "", answers=[("resets", answer)])


@pytest.mark.parametrize(("role", "client"), [(Role.INVESTOR, "ELM"), (Role.BROKER, "MINATO")])
def test_the_side_of_a_log_in_which_both_ends_send_trades_follows_the_firms_role(role: Role, client: str):
    lines = ["J|49=ELM|56=MINATO|70=J1|71=0", "8|49=MINATO|56=ELM|17=E1", "J|49=MINATO|56=ELM|70=C1|71=4"]
    fields = ([pair.split("=") for pair in f"35={one}".split("|")] for one in lines)
    sent = (fix_text(*((int(tag), text) for tag, text in one), begin="FIX.4.2") for one in fields)
    Path("both.log").write_bytes(b"\n".join(sent))
    new = draft_fix_client("new", MANAGER, Path("both.log"), "", {}, "", role=role)
    assert new.settings["link"]["target_comp_id"] == client


@pytest.mark.parametrize("encoding", ["cp932", "euc_jp", "utf-8-sig"])
def test_a_japanese_table_is_answered_in_its_encoding(encoding: str):
    sample = (CONF / "samples" / "allocations.csv").read_bytes().decode("cp932").encode(encoding)
    ClientFiles(Path("sp1"), "second").save(draft(sample, charset=encoding.removesuffix("-sig")))
    assert play()["second"][0].startswith("結果番号".encode(encoding))


def test_replay_spec_and_shadow_accept_drafts():
    def replay(node: str) -> int:
        shown = (run("client", "replay", file, node, f"--client={name}", "--json") for name, file in samples)
        return sum(json.loads(one)["result"]["read"] for one in shown)

    samples = (("broker", "own.fix"), ("manager", "trades.csv"))
    assert replay("sp1") == 2
    assert "448=ELM|447=D|452=3" in run("fix", "spec", "broker", "sp1")
    Path("sp1/onboarding/broken.toml").write_text("name = 1")
    assert "The draft broken has errors" in run("node", "shadow", "init", "shadow", "--of=sp1")
    assert replay("shadow") == 2
    run("check", "shadow")
    assert "broken.toml" in yakujo("fix", "spec", "broken", "sp1").stderr
    assert not list(Path("sp1/clients").glob("*"))
