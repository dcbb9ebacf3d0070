"""Write an institution's signed statements, and the documents they refer to, to files for submission."""

from collections.abc import Sequence
from pathlib import Path

from node.commands.options import screen
from node.governance.statements import write_opening, write_statements
from node.network.act import InstitutionAct
from node.network.act_words import in_words
from node.sealing.document import Document


def write_and_tell(statement: InstitutionAct, output: Path | None, document: Document | None = None) -> None:
    """Write a signed statement to a file and print a summary. document: a new document it refers to."""
    path = _path(statement, output)
    beside = path.with_suffix(".document.json")
    if document is not None:
        write_opening(beside, document)
    write_statements(path, [statement])
    screen().print(f"{path}, number {statement.number}: {in_words(statement)}", soft_wrap=True)
    if document is None:
        screen().print("Give it to any member, for `yakujo submit`.")
    else:
        screen().print(
            f"{beside} has the document in clear. Give both to an SP of the institution, for `yakujo submit"
            f" {path.name} --document {beside.name}`.",
            soft_wrap=True,
        )


def write_all_and_tell(statements: Sequence[InstitutionAct], output: Path | None) -> None:
    """Write one or more signed statements to a single file and print a summary."""
    first, last = statements[0], statements[-1]
    if first is last:
        write_and_tell(first, output)
        return
    path = _path(first, output)
    write_statements(path, statements)
    screen().print(
        f"{path}: the list takes {len(statements)} statements, numbers {first.number} to {last.number}",
        soft_wrap=True,
    )
    screen().print("Give it to any member, for `yakujo submit`.")


def _path(statement: InstitutionAct, output: Path | None) -> Path:
    return output or Path(f"{statement.institution}-{statement.number}.json")
