"""Builds a Problem from any text; Problem itself raises on overlong text or invalid Unicode."""

from typing import Final

from adapters.messages import CodedText
from canonical.problems import Problem, Rule, shortened

_FIELD_CHARACTERS_MAX: Final = 256
_TEXT_CHARACTERS_MAX: Final = 512


def build_problem(
    *, field: str, value: str = "", rule: Rule, text: str, path: str = "", line: int | None = None
) -> Problem:
    """Return the Problem, with each text cut to the length that it allows.

    A CodedText stays one, so that the problem can be shown in Japanese. `Problem` itself has no field for a
    code: nodes attest its bytes.
    """
    problem = Problem(
        field=_cut_middle(field, _FIELD_CHARACTERS_MAX),
        value=shortened(value),
        rule=rule,
        text=_cut_middle(text, _TEXT_CHARACTERS_MAX),
        path=_cut_middle(path, _FIELD_CHARACTERS_MAX),
        line=line,
    )
    is_coded = isinstance(text, CodedText) and text == problem.text
    return problem.model_copy(update={"text": text}) if is_coded else problem


def _cut_middle(text: str, length: int) -> str:
    """Shorten a text in the middle, keeping the cause at its start and the remedy at its end."""
    text = text.encode("utf-8", "backslashreplace").decode("utf-8")
    half = (length - 1) // 2
    return text if len(text) <= length else f"{text[:half]}…{text[-half:]}"
