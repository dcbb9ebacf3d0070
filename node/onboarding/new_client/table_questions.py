"""Read a sample table with the answers in a client's file of questions, and list its questions there."""

from collections.abc import Sequence
from typing import Final

from node.onboarding.mapping_tools.draft_options import DraftOptions
from node.onboarding.new_client.change_marks import check_marks, declare_marks, locate_marks
from node.onboarding.new_client.contract_text import format_option, format_question
from node.onboarding.new_client.document_shape import FUNDS
from node.onboarding.new_client.question_file import FirmQuestion, QuestionFile
from node.onboarding.new_client.table_survey import TableSample, TableSurvey
from node.pipeline.tables.answered_file import COLUMN_PREFIX
from node.pipeline.tables.base.questions import Question, Scope
from node.pipeline.tables.columns.meanings import FIELDS, QUANTITY_OF, REPEATABLE

_EXPLAINED_CHOICES_MAX: Final = 14
_ONLY_IF_READ: Final = "Answer only if this column is a price, a quantity or an amount."


def survey_sample(sample: TableSample, questions: QuestionFile) -> TableSurvey:
    """Read a sample with all answers that count. Raises SampleError for an invalid option."""

    def read(answers: Sequence[tuple[str, str]]) -> TableSurvey:
        return sample.survey(sample.name_answers(DraftOptions(answers=declare_marks(answers))))

    def survey(answers: Sequence[tuple[str, str]]) -> TableSurvey:
        if (located := locate_marks(found := read(answers), answers)) != [*answers]:
            found = read(located)
        check_marks(found, located)
        return found

    if not questions.get_answer(FUNDS):
        sample.drop_false_funds()
    _withdraw_reassigned(sample, questions)
    return questions.apply(survey)


def list_table_questions(survey: TableSurvey) -> list[FirmQuestion]:
    """List a survey's open questions in the words for the firm."""
    required = survey.questions | survey.dependent
    return [
        _describe_question(name, one, is_required=name in required)
        for name, one in (required | survey.optional).items()
    ]


def _withdraw_reassigned(sample: TableSample, questions: QuestionFile) -> None:
    """Withdraw the earlier answers whose column or field an option assigns anew."""
    columns = {key: one for key, one in questions.answers.items() if key.startswith(COLUMN_PREFIX)}
    given = {sample.find_heading(key): one for key, one in columns.items() if key in questions.options}
    for key, field in (one for one in columns.items() if one[0] not in questions.options):
        # A document may have one field at two paths.
        is_single = FIELDS.get(field) not in REPEATABLE and not sample.is_document
        if (name := sample.find_heading(key)) and (name in given or (is_single and field in given.values())):
            questions.withdraw(key)


def _describe_question(name: str, question: Question, *, is_required: bool) -> FirmQuestion:
    options = [one for one in question.options if not one.value.startswith(QUANTITY_OF)]
    is_short = len(options) <= _EXPLAINED_CHOICES_MAX
    meanings = {one.value: format_option(one) if is_short else "" for one in options}
    choices = {value: "" if text == value else text for value, text in meanings.items()}
    if len(options) < len(question.options):
        choices[f"{QUANTITY_OF}CODE"] = "The quantities of one fund"
    text = format_question(question)
    if question.scope is Scope.UNIT and not is_required:
        text = f"{text} {_ONLY_IF_READ}"
    evidence = question.example
    if question.reason:
        evidence = f"{evidence} (proposed because {question.reason})".strip()
    # The reader checks the answer, because it also takes synonyms, and patterns that are not offered.
    return FirmQuestion(name, text, evidence, question.proposed, choices, is_required, lambda _: "")
