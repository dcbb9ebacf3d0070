"""A custodian's draft follows the firm's answers, whenever they come."""

from datetime import date
from pathlib import Path

import pytest
from scenes.messages.question_files import fill_in

from adapters.toml_text import parse_toml
from canonical.settlement.participants import build_side
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.network_file import Institution
from node.consortium.setup.cards import SetupError
from node.onboarding.new_client.client_files import ClientFiles
from node.onboarding.new_client.firm_custodians import draft_custodians, inherit_answers, select_custodians
from node.onboarding.new_client.question_file import QuestionFile, open_question_file

LEI, BANK, NAME = "YAKUJOTRIALFUNDS0017", "ZUBKCHZZ", "be-zubkchzz"
STOPS, FORMAT = f"custodian.stops:{BANK}", f"custodian.format:{BANK}"


def draft(folder: Path, answers: dict[str, str]) -> Path:
    """Draft the firm's bank, and return the file of questions."""
    firm = Institution(lei=LEI, name="Bergli", role="investor", identity_key="")
    ssi = StandingDetail(since=date(2026, 1, 1), own=build_side({"agent": BANK, "account": "1"}))
    with open_question_file(ClientFiles(folder, "be").questions, LEI) as questions:
        questions.give(answers.items())
        draft_custodians(folder, "be", firm, [ssi], questions)
    return questions.path


@pytest.mark.parametrize(("first", "later"), [({FORMAT: "iso20022"}, {}), ({}, {FORMAT: "iso20022"})])
def test_a_later_confirmation_activates_the_answered_format(tmp_path: Path, first, later):
    path = draft(tmp_path, first)
    assert select_custodians(tmp_path, ["be"]) == ([], [NAME])
    fill_in({STOPS: "yes", **later}, path)
    assert select_custodians(tmp_path, [NAME]) == ([NAME], [])
    assert "iso20022" in str(parse_toml(ClientFiles(tmp_path, NAME).draft.read_bytes())["format"])


@pytest.mark.parametrize(
    ("later", "cause"), [({STOPS: "no"}, "until its firm confirms"), ({FORMAT: "fax"}, "no valid answer")]
)
def test_a_withdrawn_or_invalid_answer_stops_the_activation(tmp_path: Path, later, cause):
    fill_in(later, draft(tmp_path, {STOPS: "yes"}))
    with pytest.raises(SetupError, match=cause):
        select_custodians(tmp_path, [NAME])


def test_an_edited_draft_is_never_overwritten(tmp_path: Path):
    path, file = draft(tmp_path, {}), ClientFiles(tmp_path, NAME).draft
    file.write_text(edited := f"# checked\n{file.read_text()}")
    fill_in({STOPS: "yes"}, path)
    assert select_custodians(tmp_path, [NAME]) == ([NAME], [])
    fill_in({FORMAT: "iso20022"}, path)
    with pytest.raises(SetupError, match="has been edited"):
        select_custodians(tmp_path, [NAME])
    assert file.read_text() == edited


@pytest.mark.parametrize(
    ("lei", "bank", "own", "expected"),
    [
        (LEI, BANK, "", "iso20022"),
        (LEI, BANK, "swift_mt", "swift_mt"),
        (LEI, "SAFECHZZ", "", ""),
        ("YAKUJOTRIALOTHER0084", BANK, "", ""),
    ],
)
def test_a_custodian_under_another_name_has_the_firms_answers(tmp_path: Path, lei, bank, own, expected):
    draft(tmp_path, {FORMAT: "iso20022"})
    questions = QuestionFile(ClientFiles(tmp_path, "be-bank").questions, lei)
    questions.give([("format", own)] if own else [])
    inherit_answers(tmp_path, lei, [bank], questions)
    assert questions.get_answer("format") == expected
