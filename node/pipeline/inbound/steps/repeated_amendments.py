"""Recognises an outdated amendment from the ledger, since only one provider has its fingerprint.

It would bring back old figures. For example, a price is amended to 101 and then to 102, and the first
amendment comes again through the firm's other provider. It is rejected.
"""

import sqlite3

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.message import Role
from canonical.problems import Problem, Rule
from canonical.submission import Submission
from node.pipeline.history.versions import find_own_versions
from node.pipeline.tables.base.summary import summarise
from node.pipeline.tables.changes.outdated_versions import is_outdated


def check_repeated_amendment(connection: sqlite3.Connection, submission: Submission) -> Submission | Problem:
    """Reject an amendment under its trade's own reference if it states one that has been replaced since."""
    first = submission.messages[0]
    if first.replaces != first.reference:
        return submission
    role = Role.BROKER if submission.sender == first.broker.lei else Role.INVESTOR
    sent = find_own_versions(connection, submission, first.reference).sent
    stated, amendments = summarise(submission.messages, role), [summarise(one, role) for one in sent[1:]]
    if stated is None or not amendments or not is_outdated(stated, amendments, amendments[-1]):
        return submission
    text = CodedText("waiting_overwritten", by=first.reference)
    return build_problem(field="message", rule=Rule.NOT_ALLOWED, text=text)
