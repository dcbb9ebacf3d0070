"""`yakujo check` names the old drafts, and `client add --replace` drafts an active client again."""

import re
import shlex
from pathlib import Path

import pytest
from scenes.nodes.running_node import yakujo
from scenes.releases import released_drafts as files

from node.onboarding.mapping_tools.selection import select_mapping

pytestmark = pytest.mark.heavy

NODE, MANAGER, BROKER = Path("sp1"), "YAKUJOTRIALFUNDS0017", "YAKUJOTRIALBROKER023"
REPLACE = "--replace --answer 'tax:(JP, JPY)=added'"
TABLE = files.as_delimited(files.trade(Status="New"))


@pytest.fixture(autouse=True)
def _folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("node.operations.rehearsal.rehearse.MARKETS_MAX", 0)  # saves the go-live cases
    assert yakujo("init", NODE).returncode == 0


def add(name: str, sample: bytes, options: str = "--replace") -> tuple[int, str]:
    Path("sample").write_bytes(sample)
    done = yakujo(
        "client", "add", name, NODE, "--sample", "sample", "--institution", MANAGER, *shlex.split(options)
    )
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def test_check_names_only_the_drafted_documents_and_records():
    code = yakujo("check", NODE).returncode
    for form in ("json", "fixed_width", "delimited"):
        files.write_client(NODE, form, files.read_draft(form))
    only = f'[[field]]\nat = "@none"\nto = "broker/lei"\ndefault = "{BROKER}"\n'
    files.write_client(NODE, "xml", files.read_draft("xml") + only)
    files.write_client(NODE, "by-hand", re.sub("#.*", "", files.read_draft("json")))
    done = yakujo("check", NODE)
    said = " ".join(done.stdout.split())
    assert dict(
        re.findall(rf"`yakujo client add (\S+) .*?{MANAGER} (.*?)--sample SAMPLES --replace`", said)
    ) == {
        "json": "",
        "xml": f"--counterparty {BROKER} ",
        "fixed_width": "--fields FIELD_LIST ",
    }
    assert done.returncode == code


@pytest.mark.parametrize(
    ("name", "sample", "options", "text"),
    [
        ("own", TABLE, "", "give --replace"),
        ("broker-files", TABLE, "--replace", "is not overwritten"),
        ("own", TABLE, f"--replace --institution {BROKER}", f"is a client of {MANAGER}"),
        ("own", files.as_json(files.trade()), "--replace", "reads delimited"),
        ("own", TABLE, "--replace --blotter", "--blotter only if"),
        ("echoing", TABLE, "--replace", "echo fields"),
        ("own", TABLE, f"{REPLACE} --column ignored=TradeId", "known by TradeId"),
        (
            "own",
            TABLE.replace(b"TradeId", b"Trade Ref").replace(b"Side", b"B/S"),
            REPLACE,
            "earlier file",
        ),
    ],
    ids=range(8),
)
def test_a_draft_that_would_be_another_client_is_refused(name: str, sample: bytes, options: str, text: str):
    files.write_client(NODE, "own", files.read_draft("delimited"))
    files.write_client(NODE, "echoing", 'echo = ["Status"]\n' + files.read_draft("delimited"))
    code, said = add(name, sample, options)
    assert code
    assert text in said


def test_a_client_of_shipped_mappings_goes_on_extending_them():
    for _ in range(2):
        code, said = add("manager-cp932", (NODE / "samples/allocations.csv").read_bytes())
        assert not code, said
    [folder] = (NODE / "mappings").glob("manager-cp932*")
    assert (folder / "result.toml").read_text() == 'extends = "delimited/result"\n'


def test_the_new_mapping_has_the_old_answers():
    files.write_client(NODE, "own", files.read_draft("delimited").replace(', "result_fund"', ""))
    code, said = add("own", TABLE, REPLACE)
    assert not code, said
    assert "rejected messages: 0" in said  # the code BRKA is still known
    assert select_mapping("sp1/mappings/own@2/trades-2.toml").mapping.answer == ("result",)
