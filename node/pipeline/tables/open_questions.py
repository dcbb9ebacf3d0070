"""Lists the questions that a link's file leaves open, under the names by which they are answered."""

from dataclasses import replace

from node.pipeline.tables.answered_file import COLUMN_PREFIX
from node.pipeline.tables.base.questions import Question, Scope
from node.pipeline.tables.columns.column_guess import format_examples
from node.pipeline.tables.columns.meanings import name_field
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.tables.standing_answers import OF_ONE_FILE, locate_column


def list_open_questions(file: LinkFile) -> dict[str, Question]:
    """Return the questions that one answer can settle for all files.

    A file that contradicts a saved answer, such as the order of its dates, has to be corrected instead. Only
    a unit can be answered again, under its key: that answer holds for files with the same titles.
    """
    found = dict[str, Question]()
    for question in (one for asked in file.form.unanswered.values() for one in asked.values()):
        if question.scope is Scope.COLUMN:
            heading = file.headings[locate_column(question)]
            found[COLUMN_PREFIX + heading] = _describe_column(file, question, heading)
        elif question.topic not in OF_ONE_FILE and question.name not in file.form.saved:
            found.setdefault(question.name, question)
        elif question.scope is Scope.UNIT:
            found[question.key] = question
    return found


def _describe_column(file: LinkFile, question: Question, heading: str) -> Question:
    """Add some of a column's values, and name its possible meanings as a mapping does."""
    [column] = (one for one in file.layout.table.columns if one.index == locate_column(question))
    options = [one._replace(value=name_field(one.value)) for one in question.options]
    return replace(question, subject=heading, options=options, example=format_examples(column.values))
