"""`yakujo client add` asks what the sample of a standard does not show, and needs no answer."""

import shutil
from dataclasses import replace
from pathlib import Path

import pytest
from instruction_samples import instruction
from scenes.manual.manual_shell import CONF
from scenes.messages.mt_messages import confirmation, execution
from scenes.messages.question_files import fill_in, read_questions
from scenes.nodes.network_setup import INVESTOR, network
from scenes.nodes.running_node import yakujo

from canonical.conditions import Conditions
from canonical.settlement.instruction import Movement
from canonical.settlement.next_step import build_cancellation, build_release
from canonical.trade import SettlementSide
from node.consortium.setup.cards import SetupError
from node.consortium.setup.settings import load_client_settings
from node.onboarding.new_client.question_file import QuestionFile
from node.pipeline.clients.client import Client

pytestmark = pytest.mark.heavy

DRAFT, BANK = Path("sp1/onboarding/new.toml"), "--custodian=CUSTJPJT --custodian=GLOBGB2L"
ITSELF = SettlementSide(agent="EXSCJPJT", account="1")


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shutil.copytree(CONF / "samples" / "first", tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    Path("own.fin").write_bytes(execution("N1", "1") + confirmation("C1", "F1").replace(b"EXEC", b"LOCO"))
    assert yakujo("init", "sp1").returncode == 0


def add(source: str, answers: str = "", code: int = 0) -> str:
    options = (
        *source.split(),
        "--institution=YAKUJOTRIALBROKER023",
        *(f"--answer={one}" for one in answers.split()),
    )
    done = yakujo("client", "add", "new", "sp1", "--replace", *options)
    assert done.returncode == code, done.stdout + done.stderr
    return " ".join((done.stdout + done.stderr).split())


def test_an_mt_firm_is_asked_until_it_answers():
    path = DRAFT.with_suffix(".questions.csv")
    assert "copies, informs, lone_local_commission" in add("--sample=own.fin")
    assert read_questions(path)["lone_local_commission"]["Proposed"] == "commission"
    assert load_client_settings(DRAFT).reading.model_dump(exclude_unset=True) == {}
    fill_in({"informs": "MT599", "lone_local_commission": "ok"}, path)
    with pytest.raises(SetupError, match="lacks the answer to informs"):
        QuestionFile(path, "YAKUJOTRIALBROKER023").check_applied()
    assert "informs: “MT599” is no valid answer" in add("--sample=own.fin", "copies=none", code=1)
    with pytest.raises(SetupError, match="lacks the answer to informs"):
        QuestionFile(path, "YAKUJOTRIALBROKER023").check_applied()
    fill_in({"informs": "mt513"}, path)
    assert "lone_local_commission" not in add("--sample=own.fin")
    draft = load_client_settings(DRAFT)
    assert (draft.copies, draft.reading.informs) == ({}, ("MT513",))
    assert draft.reading.lone_local_commission == "commission"


def test_a_fix_firm_chooses_its_copies_and_notices():
    add("--sample=broker.log", "copies=allocation_instruction informs=8")
    draft = load_client_settings(DRAFT)
    assert (draft.copies["allocation_instruction"], draft.reading.informs) == ("J", ("8",))


def test_a_wrong_answer_writes_nothing():
    for answers in ("informs=MT515", "copies=all", "format=iso20022", "informs=none informs=MT513"):
        assert "--answer" in add("--sample=own.fin", answers, code=2)
    for answers in ("format=fix", "receiver=GLOBGB2L", "place_of_trade=London", "format=iso20022 version=9"):
        assert "--answer" in add(BANK, answers, code=2)
    assert "--answer" in add("--custodian=CUSTJPJT", "receiver=EXSCJPJT", code=2)
    assert not DRAFT.exists()


@pytest.mark.parametrize(
    ("answers", "address"),
    [("format=swift_mt", b"EXSCJPJTXXXXN}"), ("format=iso20022 version=sese.023.001.13", b"<BICFI>EXSCJPJT")],
)
def test_a_custodian_gets_its_receiver_and_only_a_missing_place_of_trade(answers: str, address: bytes):
    add(BANK, f"{answers} receiver=EXSCJPJT place_of_trade=XLON")
    settings = load_client_settings(DRAFT).model_copy(update={"institution": INVESTOR})
    custodian = Client(settings, network(), "SPAAJPJT")
    assert not custodian.recipient.needs_bic
    for movement in Movement:
        for place, venue in (
            ("CRSTGB22", None),
            ("CRSTGB22", "XOFF"),
            ("CRSTGB22", "BATE"),
            ("JJSDJPJT", None),
        ):
            due = replace(instruction(movement), own=ITSELF)
            [raw] = custodian.instruct(replace(due, place=place, terms=replace(due.terms, venue=venue)))
            assert (b"XLON" in raw) is ((place, venue) == ("CRSTGB22", None))
            assert address in raw
            assert (b"sese.023.001.13" in raw) is ("version" in answers)
    held = replace(instruction(Movement.RECEIVE), own=ITSELF, conditions=Conditions(hold=True))
    for one in (build_release(held), build_cancellation(held)):
        [raw] = custodian.instruct(one)
        assert address in raw
    [raw] = custodian.instruct(replace(held, own=replace(ITSELF, agent="CUSTJPJT")))
    assert address not in raw
    further = yakujo(
        "client", "add", "new", "sp1", "--custodian=GLOBGB2L", "--institution=YAKUJOTRIALFUNDS0017"
    )
    assert "vouches" in further.stderr


def test_the_rehearsal_names_the_error_of_another_draft():
    add(BANK)
    DRAFT.with_stem("other").write_text(DRAFT.read_text().replace("MT541", "MT999"))
    assert "takes no part: client new: there is no mapping MT999" in add(BANK)
