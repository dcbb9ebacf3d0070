"""Adds to the rejection of keyed rows which of them are stopped, and that their earlier trade stands."""

from dataclasses import replace
from textwrap import wrap
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.answer_text import problem_text
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Rule
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.tables.changes.keyed_rows import KEYED_ROWS, KeyedRows, list_unnumbered_keys
from node.pipeline.tables.changes.verdicts import Mark

_KEY_CHARACTERS_MAX: Final = 400  # in the text of one problem
_NOTES_MAX: Final = PROBLEMS_PER_MESSAGE_MAX // 2


def mention_stopped_rows(reply: DirectReply) -> DirectReply:
    """Return a rejection of keyed rows with its consequences, and any other reply as it is."""
    if KEYED_ROWS not in reply.echo or not reply.answer.problems:
        return reply
    keys = ", ".join(list_unnumbered_keys(reply.echo))
    lines = wrap(keys, _KEY_CHARACTERS_MAX, break_on_hyphens=False, max_lines=_NOTES_MAX)
    texts = [CodedText("upload_rows_stopped", keys=one.rstrip(",")) for one in lines]
    if any(one.mark is not Mark.NEW for one in KeyedRows.model_validate_json(reply.echo[KEYED_ROWS]).rows):
        texts.append(CodedText("upload_earlier_stands"))
    notes = [build_problem(field="message", rule=Rule.NOT_ALLOWED, text=one) for one in texts]
    problems = (*reply.answer.problems[: PROBLEMS_PER_MESSAGE_MAX - len(notes)], *notes)
    return replace(
        reply, answer=reply.answer.model_copy(update={"problems": problems, "text": problem_text(problems)})
    )
