"""Figures that a firm has withdrawn from a trade. Taking the other side's afterwards counts as accepting."""

import sqlite3
from collections.abc import Iterable, Iterator

from canonical.message import Cancellation, Message
from node.pipeline.history.by_reference import find_ledger_submissions, find_submissions
from node.pipeline.trade_view.sides import TradeSide
from node.workflow.trade_actions.restatement import Group


def withdrawn_references(messages: Iterable[Message]) -> set[str]:
    """Return the references that messages cancel or replace."""
    names = (one.cancels if isinstance(one, Cancellation) else one.replaces for one in messages)
    return set(filter(None, names))


def withdrawn_from(connection: sqlite3.Connection, institution: str, theirs: TradeSide) -> Iterator[Group]:
    """Yield the statements that a firm once had against the other side's, and has cancelled or replaced."""
    for submission in theirs.list_changes_by(institution):
        messages = submission.messages
        for name in withdrawn_references(messages):
            for group in find_ledger_submissions(connection, name, institution, messages[0]):
                yield tuple(one for one in group if one.reference == name)


def list_replaced(connection: sqlite3.Connection, institution: str, own: Iterable[Group]) -> list[Group]:
    """List every earlier version of a firm's statements, through any number of corrections."""
    found, seen = list[Group](), set[str]()
    pending = [message for group in own for message in group]
    while pending:
        message = pending.pop()
        for name in withdrawn_references([message]) - seen:
            seen.add(name)
            for group in find_submissions(connection, name, institution, message):
                found.append(tuple(one for one in group if one.reference == name))
                pending += found[-1]
    return found
