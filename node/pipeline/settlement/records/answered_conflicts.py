"""Write and read the firms' answers to conflicts. An answer covers only the conflicts that its user saw.

Each conflict has a mark, and an answer's notes list the marks. So a conflict that appears later is open, even
if its message is older than the answer.

Release 0.9.0 wrote a note that covers all conflicts up to a position, and such notes stay valid. Release
0.10.0 added one to each answer as a summary, which counts for nothing.
"""

import base64
import hashlib
import sqlite3
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache
from typing import Final, NamedTuple

from canonical.journal.conflicts import Cause, Conflict
from canonical.message import Role
from canonical.release.finding import CONFLICT
from node.pipeline.trade_notes.clearance import Clearance, list_answers

_MARK_CHARACTERS: Final = 9
_MARKS_PER_NOTE: Final = 6  # they fill its subject
_NAME_CHARACTERS: Final = 16
_FIRST_CAUSES: Final = (  # those that release 0.9.0 finds
    Cause.CANCELLED,
    Cause.REPLACED,
    Cause.OTHER_FIGURES,
    Cause.OTHER_AMOUNT,
    Cause.OTHER_ACCOUNT,
    Cause.REPORT_CHANGED,
    Cause.NOTICE_CANCELLED,
    Cause.REFUSED,
)


class Parties(NamedTuple):
    """The LEIs of a trade's firms."""

    broker: str
    investor: str

    def get_lei(self, role: Role) -> str:
        """Return the firm that has a role."""
        return self.broker if role is Role.BROKER else self.investor

    def get_role(self, lei: str) -> Role:
        """Return a firm's role."""
        return Role.BROKER if lei == self.broker else Role.INVESTOR


class _Answered(NamedTuple):
    """The extent of the answers about one firm's messages. upto: by the notes of release 0.9.0."""

    marks: frozenset[str]
    upto: int

    def covers(self, conflict: Conflict) -> bool:
        """Return whether a conflict is answered. Release 0.9.0 has shown none of a later cause."""
        if conflict.position <= self.upto and conflict.cause in _FIRST_CAUSES:
            return True
        return bool(self.marks) and mark_conflict(conflict) in self.marks


def list_unanswered(
    connection: sqlite3.Connection, parties: Parties, conflicts: Iterable[Conflict], reader: Role
) -> list[Conflict]:
    """List the conflicts that are open for one firm.

    The answer of the firm whose message it is ends a conflict for both. The counterparty answers only one
    that the firm's provider may have missed, and only for its own instructions.
    """
    if not (conflicts := list(conflicts)):
        return []

    @cache
    def find_answered(trade: str, firm: Role) -> _Answered:
        authors = {parties.get_lei(firm), parties.get_lei(reader)}
        notes = (one for lei in authors for one in list_answers(connection, trade, lei, CONFLICT))
        own = [one for one in notes if (one.broker, one.investor) == parties and not _is_summary(one)]
        return _Answered(
            frozenset(mark for one in own if one.subject not in set(Role) for mark in one.subject.split()),
            max((one.upto for one in own if one.subject == firm.value), default=-1),
        )

    return [one for one in conflicts if not find_answered(one.trade, one.firm).covers(one)]


def mark_conflict(conflict: Conflict) -> str:
    """Name a conflict within its trade. Answers on the ledger have this, so it must never change."""
    if conflict.cause is Cause.OUTSIDE_ORDER:  # a node of 0.10.0 reads its note as a change of no fill
        conflict = conflict._replace(cause=Cause.REPORT_CHANGED, reference="")
    parts = (conflict.firm.value, conflict.cause.value, str(conflict.position), conflict.reference)
    text = "\n".join((*parts, conflict.agreed.line.fund, *conflict.sources))
    return base64.b32encode(hashlib.sha256(text.encode()).digest()).decode()[:_MARK_CHARACTERS]


def find_summary_position(
    every: Iterable[Conflict], unanswered: Iterable[Conflict], covered: Collection[Conflict]
) -> int:
    """Return the position that ends an answer's name. every: with the answered conflicts.

    Release 0.10.0 reads it from the name, and has it in the proposals that await approval.
    """
    left = [one.position for one in unanswered if one not in covered and one.cause in _FIRST_CAUSES]
    known = (one.position for one in every if one.cause in _FIRST_CAUSES)
    end = min(left, default=None)
    return max((one for one in known if end is None or one < end), default=0)


def name_answer(kind: str, revision: int, covered: Sequence[Conflict], upto: int) -> str:
    """Name an answer by all that its user has seen. revision: the position of the agreed record."""
    text = " ".join((kind, str(revision), *sorted(map(mark_conflict, covered))))
    return f"{covered[0].firm.value}{hashlib.sha256(text.encode()).hexdigest()[:_NAME_CHARACTERS]}_{upto}"


def build_answer_notes(model: Clearance, name: str, marks: Collection[str]) -> Iterator[Clearance]:
    """Yield the notes of the answer with this name. marks: none if it was given under release 0.9.0."""
    listed = sorted(marks)
    for first in range(0, len(listed), _MARKS_PER_NOTE):
        yield replace(model, subject=" ".join(listed[first : first + _MARKS_PER_NOTE]))
    firm, _, upto = name.partition("_")
    if firm in set(Role):
        yield replace(model, subject=firm, upto=int(upto))


def _is_summary(note: Clearance) -> bool:
    return note.earlier is not None
