"""Resolve the short aliases that clients receive, and reply with, in place of long references."""

import sqlite3
from collections.abc import Iterator, Mapping

from adapters.mapping.converters.short_references import CHARACTERS, expand_alias, is_alias_of, parse_alias
from canonical.message import Message
from canonical.submission import Submission
from node.core.store.statements import declare
from node.core.store.store import fetch_all

_NAMING = ("replaces", "cancels", "answers", "about")
_BETWEEN = "sender FROM reference WHERE ? IN (sender, counterparty) AND"


def resolve_alias(
    connection: sqlite3.Connection, alias: str, query: str, institution: str
) -> Iterator[tuple[str, str]]:
    """Yield each reference that `alias` may mean, with the column of `query`: "sender FROM ... AND"."""
    for reference, other in _stored(connection, alias, f"reference, {query}", institution):
        yield expand_alias(alias, reference), other


def find_aliased_references(connection: sqlite3.Connection, alias: str) -> list[str]:
    """Return the message references, of any institution, that `alias` or a part of it may stand for."""
    return [reference for (reference,) in _stored(connection, alias, "reference FROM reference WHERE")]


def _stored(
    connection: sqlite3.Connection, alias: str, query: str, *values: str
) -> Iterator[tuple[str, ...]]:
    found = parse_alias(alias)
    if found is None:
        return
    query = f"SELECT DISTINCT {query} short >= ? AND short < ?"
    statement = declare(query, "reference", party=(1,) if values else (), alias=len(values) + 1)
    rows = fetch_all(
        connection,
        statement,
        *values,
        found.digest,
        f"{found.digest}g",  # sorts after all hex digits
    )
    yield from (row for row in rows if is_alias_of(alias, row[0]))


def expand_aliases(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Return the submission with aliases of other messages replaced by their full references."""
    named = {name for message in submission.messages for name in _names(message) if len(name) == CHARACTERS}
    whole = {name: _full(connection, name, submission.sender) for name in named if parse_alias(name)}
    if all(name == full for name, full in whole.items()):
        return submission
    messages = tuple(_renamed(message, whole) for message in submission.messages)
    return submission.model_copy(update={"messages": messages})


def _names(message: Message) -> Iterator[str]:
    """Yield the references by which a message names other messages."""
    yield from (link.value for link in message.links)
    yield from (value for field in _NAMING if (value := getattr(message, field, None)))


def _full(connection: sqlite3.Connection, alias: str, own: str) -> str:
    """Expand an alias to its full reference; return it unchanged if unknown or ambiguous."""
    found = {full for full, _ in resolve_alias(connection, alias, _BETWEEN, own)}
    return found.pop() if len(found) == 1 else alias


def _renamed(message: Message, whole: Mapping[str, str]) -> Message:
    links = tuple(
        link.model_copy(update={"value": whole.get(link.value, link.value)}) for link in message.links
    )
    named = {field: value for field in _NAMING if (value := getattr(message, field, None))}
    changes = {field: whole.get(value, value) for field, value in named.items()}
    return message.model_copy(update={**changes, "links": links})
