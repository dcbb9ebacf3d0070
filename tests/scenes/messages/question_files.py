"""Read and fill in the file of a new client's questions, as its firm's clerk does."""

import csv
import io
import re
from collections.abc import Mapping
from pathlib import Path

DESK = Path("sp1/onboarding/desk.questions.csv")


def read_questions(path: Path = DESK) -> dict[str, dict[str, str]]:
    """Return the rows by key, with the texts that a spreadsheet shows."""
    rows = csv.DictReader(io.StringIO(path.read_text("utf-8-sig"))) if path.exists() else ()
    shown = ({name: re.sub(r'^="(.*)"$', r"\1", cell) for name, cell in row.items()} for row in rows)
    return {row["Key"]: row for row in shown}


def list_required(path: Path = DESK) -> list[str]:
    return [key for key, row in read_questions(path).items() if row["Note"] == "required"]


def fill_in(answers: Mapping[str, str], path: Path = DESK, *, rest: str = "") -> None:
    """Answer some questions. rest: the answer to each other one that is required."""
    rows = read_questions(path)
    assert answers.keys() <= rows.keys(), list(rows)
    given = dict.fromkeys(list_required(path), rest) | dict(answers)
    with path.open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, next(iter(rows.values())))
        writer.writeheader()
        writer.writerows(row | {"Answer": given.get(key, row["Answer"])} for key, row in rows.items())


def read_details(client: str = "desk") -> str:
    """Return all that the last `client add` has found, as one line; empty if it has printed everything."""
    path = DESK.with_name(f"{client}.details.txt")
    return " ".join(path.read_text(encoding="utf-8").split()) if path.exists() else ""
