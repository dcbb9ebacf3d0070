"""Errors and warnings about an upload, each with the cells that caused it."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from canonical.problems import Problem


@dataclass(frozen=True, slots=True)
class Finding:
    """An error or a warning. Its text is `upload_<code>` in the page's words, or else that of `problem`.

    line: the row of the file; None for the whole file. column: counted from 0; None for the whole row.
    """

    code: str = ""
    line: int | None = None
    column: int | None = None
    values: Mapping[str, object] = field(default_factory=dict)
    problem: Problem | None = None
