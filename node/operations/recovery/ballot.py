"""Record the last generation statement that this member signed, so that it never signs two for one.

Two statements for one generation, each with a majority, could lead to two ledgers. So a member signs at most
one for each, and none for a generation before its last. Numbers may be skipped.
"""

import tomllib
from pathlib import Path

import tomli_w
from pydantic import BaseModel, ConfigDict

from node.core.base.private_file import write_private
from node.operations.recovery.generation import FIRST, GenerationError, GenerationStatement

BALLOT_FILE = "generation.signed.toml"  # beside the network file


class Ballot(BaseModel):
    """The last generation that this member voted on. statement: the signed digest; empty if rejected."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    generation: int = FIRST
    statement: str = ""


def read_ballot(network_file: Path) -> Ballot:
    """Read this member's last vote on a generation. Raises GenerationError if the file is damaged."""
    path = network_file.with_name(BALLOT_FILE)
    if not path.exists():
        return Ballot()
    try:
        return Ballot.model_validate(tomllib.loads(path.read_text(encoding="utf-8")))
    except ValueError as error:
        raise GenerationError(
            f"{path} is not as this node wrote it: {error}. "
            "Restore its latest copy, which records what this member has signed"
        ) from error


def write_ballot(network_file: Path, statement: GenerationStatement, *, refused: bool = False) -> None:
    """Durably record a statement that this member is about to sign, or has rejected."""
    ballot = Ballot(generation=statement.generation, statement="" if refused else statement.digest)
    tree = ballot.model_dump()
    write_private(network_file.with_name(BALLOT_FILE), tomli_w.dumps(tree).encode())


def check_may_sign(ballot: Ballot, statement: GenerationStatement) -> None:
    """Raise GenerationError if the member voted on this or a later generation. Re-signing is allowed."""
    is_same = (ballot.generation, ballot.statement) == (statement.generation, statement.digest)
    if statement.generation <= ballot.generation and not is_same:
        raise GenerationError(
            "this member has already signed or rejected another statement for generation "
            f"{ballot.generation}. Two statements for one generation could lead to two ledgers. Ask for a "
            f"new proposal with `--generation {ballot.generation + 1}`"
        )


def renumber_statement(ballot: Ballot, statement: GenerationStatement) -> GenerationStatement:
    """Return the statement for the first generation, from its own on, that this member may still sign."""
    later = statement.model_copy(update={"generation": max(statement.generation, ballot.generation)})
    if later.generation > ballot.generation or later.digest == ballot.statement:
        return later
    return later.model_copy(update={"generation": ballot.generation + 1})
