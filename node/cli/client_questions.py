"""Say which questions keep a client from being ready, and where its firm answers them."""

from collections.abc import Sequence
from typing import Final

import typer

from node.cli.client_screen import Rank, Screen
from node.core.base.exit_codes import FOUND
from node.onboarding.new_client.question_file import QuestionFile

_KEYS_SHOWN: Final = 6


def exit_on_questions(
    client: str, questions: QuestionFile, screen: Screen, faults: Sequence[str] = ()
) -> None:
    """Name the invalid answers and the required questions, and exit, if the run has asked any."""
    questions.drop_outdated()
    if questions.is_complete:
        return
    lines = [f"- The answer to {key}: {text}." for key, text in questions.problems.items()]
    lines += (f"- {one.text} ({one.key})" for one in questions.open if one.is_required)
    step = f"Next: the firm fills in the column Answer of {questions.path}. Then repeat this command."
    screen.add(Rank.VERDICT, f"{client} is not ready:", is_error=True)
    screen.add_wrapped(Rank.OBSTACLE, *lines, *faults)
    screen.add_wrapped(Rank.NEXT, step)
    raise typer.Exit(FOUND)


def add_optional_questions(questions: QuestionFile, screen: Screen) -> None:
    """Name the questions for which the draft has a default."""
    if keys := [one.key for one in questions.open]:
        more = f" and {len(keys) - _KEYS_SHOWN} more" if keys[_KEYS_SHOWN:] else ""
        screen.add(
            Rank.VERDICT, f"Optional questions in {questions.path}: {', '.join(keys[:_KEYS_SHOWN])}{more}"
        )
