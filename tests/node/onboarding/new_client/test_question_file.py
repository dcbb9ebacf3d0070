"""The file of questions keeps each answer that a person gives, and assumes none."""

import csv
import io
from pathlib import Path

import pytest
from scenes.messages.drafted_mappings import workbook

from node.consortium.setup.cards import SetupError
from node.onboarding.new_client.question_file import FirmQuestion, QuestionFile, open_question_file

FIRM = "YAKUJOTRIALFUNDS0017"
SIDE = FirmQuestion("side_code:1", "What is “1”; a side?", "1, 2\n3", "buy", {"buy": "Purchase", "sell": ""})
UNIT = FirmQuestion("price_unit:単価（円）", "Which unit?", "=1+1", "1", {"1": "", "0.01": "In percent"})
ROUTE = FirmQuestion("custodian.stops:CUSTCHZZ", "Does it stop?", is_required=False)
FIELDS = dict.fromkeys((f"field{at}" for at in range(40)), "")


@pytest.fixture(name="path")
def _path(tmp_path) -> Path:
    run(path := tmp_path / "desk.questions.csv")
    return path


def run(path: Path, *options: tuple[str, str], firm: str = FIRM, charset: str = "") -> QuestionFile:
    with open_question_file(path, firm, charset) as questions:
        questions.give(options)
        for one in (ROUTE, SIDE, UNIT):
            questions.ask(one)
    return questions


def fill(path: Path, answers: dict[str, str]) -> list[list[str]]:
    rows = list(csv.DictReader(io.StringIO(path.read_text("utf-8-sig"))))
    filled = (row | {"Answer": answers.get(row["Key"], row["Answer"])} for row in rows)
    return [list(rows[0]), *(list(row.values()) for row in filled)]


def as_csv(rows: list[list[str]], delimiter: str = ",", encoding: str = "utf-8") -> bytes:
    csv.writer(text := io.StringIO(), delimiter=delimiter).writerows(rows)
    return text.getvalue().encode(encoding, "replace")


def test_a_proposal_is_no_answer(path):
    path.write_bytes(as_csv(fill(path, {})))
    questions = run(path)
    assert (questions.answers, questions.open, questions.is_complete) == ({}, [SIDE, UNIT, ROUTE], False)
    assert '"=""=1+1"""' in path.read_text()


@pytest.mark.parametrize(
    ("suffix", "save", "charset"),
    [
        (".csv", as_csv, "cp1252"),
        (".csv", lambda rows: as_csv(rows, ";", "cp1252"), "cp1252"),
        (".csv", lambda rows: as_csv(rows, ",", "cp932"), "cp932"),
        (".csv", lambda rows: as_csv(rows, "\t", "utf-16"), "cp1252"),
        (".csv", lambda rows: as_csv([["Our answers"], [], *(row[::-1] for row in rows), []]), "cp1252"),
        (".xlsx", workbook, "cp1252"),
    ],
)
def test_the_file_is_read_as_a_clerk_saves_it(path, suffix, save, charset):
    raw = save(fill(path, {SIDE.key: " OK", UNIT.key: "0,01"}))
    path.with_suffix(suffix).write_bytes(raw)
    for _ in range(2):
        questions = run(path, charset=charset)
        assert (questions.answers, questions.is_complete) == ({SIDE.key: "buy", UNIT.key: "0.01"}, True)


@pytest.mark.parametrize("delimiter", ",;\t")
def test_long_lists_of_choices_do_not_hide_the_delimiter(path, delimiter):
    with open_question_file(path, FIRM) as questions:
        for at in range(9):
            questions.ask(FirmQuestion(f"column:{at}", "Which?", "1, 2; 3", "field1", FIELDS))
    path.write_bytes(as_csv(fill(path, {"column:8": "ok"}), delimiter))
    assert run(path).answers == {"column:8": "field1"}


def test_answers_hold_for_their_layout_and_return_with_it(path):
    def open_for(names: str) -> dict[str, str]:
        with open_question_file(path, FIRM) as questions:
            questions.choose_layout(names)
            return questions.answers

    run(path, (SIDE.key, "sell"), (ROUTE.key, "yes"))
    both = open_for("abcdef")
    assert open_for("abcdeg") == open_for("abcdeghijklm") == both == {SIDE.key: "sell", ROUTE.key: "yes"}
    assert open_for("abxyz") == {ROUTE.key: "yes"}
    assert open_for("abcdeg") == both


def test_an_invalid_answer_is_named_and_the_rest_is_kept(path):
    path.write_bytes(as_csv(fill(path, {SIDE.key: "maybe", UNIT.key: "in percent"})))
    for _ in range(2):
        questions = run(path)
        assert questions.problems == {SIDE.key: "“maybe” is no valid answer: give one of buy, sell"}
        assert (questions.answers, questions.is_complete) == ({UNIT.key: "0.01"}, False)
    assert run(path, (SIDE.key, "sell")).is_complete


def test_an_invalid_option_replaces_nothing_and_loses_no_other(path):
    run(path, (SIDE.key, "sell"))
    with pytest.raises(SetupError, match="side_code:1=hold: give one of buy, sell"):
        run(path, (SIDE.key, "hold"), (UNIT.key, "1"))
    assert run(path).answers == {SIDE.key: "sell", UNIT.key: "1"}


def test_an_older_copy_erases_nothing_and_counts_once(path):
    returned = workbook(fill(path, {SIDE.key: "buy"}))
    run(path, (UNIT.key, "1"))
    path.with_suffix(".xlsx").write_bytes(returned)
    assert run(path).answers == {SIDE.key: "buy", UNIT.key: "1"}
    run(path, (SIDE.key, "sell"))
    assert run(path).answers[SIDE.key] == "sell"
    path.write_bytes(as_csv(fill(path, {UNIT.key: "?"})))
    assert run(path).answers == {SIDE.key: "sell"}


def test_neither_of_two_different_answers_counts(path):
    path.write_bytes(as_csv(fill(path, {SIDE.key: "buy"})))
    questions = run(path, (SIDE.key, "sell"))
    assert (questions.answers, list(questions.problems)) == ({}, [SIDE.key])
    path.with_suffix(".xlsx").write_bytes(workbook(fill(path, {UNIT.key: "1"})))
    path.write_bytes(as_csv(fill(path, {UNIT.key: "0.01"})))
    assert UNIT.key in run(path).problems
    assert UNIT.key not in run(path).answers


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        ("Key", "Name", "lacks the"),
        (",desk", ",other", "questions of other"),
        (SIDE.key, "", "no Key"),
    ],
)
def test_a_damaged_file_is_named_and_left_as_it_is(path, old, new, cause):
    path.write_bytes(raw := as_csv(fill(path, {SIDE.key: "buy"})).replace(old.encode(), new.encode()))
    with pytest.raises(SetupError, match=cause):
        run(path)
    assert path.read_bytes() == raw


def test_another_firm_under_the_same_name_inherits_nothing(path):
    run(path, ("status:Desk: Tokyo=skip", "skip"))
    assert not run(path, firm="YAKUJOTRIALBROKER023").answers
    assert "Tokyo" not in path.read_text()
