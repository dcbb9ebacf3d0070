"""Reject a confirmation that repeats an agreed fund with another settlement date.

The matching recognises a repetition by its figures alone. It would report the confirmation as affirmed, while
the agreed date settles.

For example, a fund is agreed for Tuesday and confirmed again, as new, for Wednesday. The broker must amend it
instead.
"""

import sqlite3
from collections.abc import Iterator

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.contracts.facade import Half, account_key, link_in, links_of
from canonical.identifiers import LinkKind
from canonical.message import Confirmation, Message, Role
from canonical.problems import Problem, Rule
from canonical.release.comparison import compare_terms
from canonical.submission import Submission
from node.pipeline.history.by_reference import find_pending_submissions, pair_key
from node.pipeline.history.drafts import find_draft
from node.pipeline.history.sides import (
    find_linked_sides,
    find_message_records,
    is_side_agreed,
    iter_fund_lines,
    list_linked_ids,
    load_side,
)

_PATH = "terms.settlement_date"


def check_repeated_date(connection: sqlite3.Connection, submission: Submission) -> Problem | None:
    """Return the problem if a new confirmation differs from the broker's agreed report only in that date."""
    message = submission.messages[-1]
    if not isinstance(message, Confirmation) or message.block is not None or message.replaces:
        return None
    between = pair_key(message)
    linked = (
        name for one in message.links for name in list_linked_ids(connection, between, one.kind, one.value)
    )
    # An open block may have a thousand confirmations, which are then not read for each further one.
    if not any(is_side_agreed(connection, name) for name in dict.fromkeys(linked)):
        return None
    sides = {side.id: side for side in _iter_broker_sides(connection, between, message)}
    if any(not any(compare_terms(side.terms, message.terms)) for side in sides.values()):
        return None
    agreed = next((one for one in sides.values() if one.agreed and _repeats(connection, message, one)), None)
    if agreed is None or find_message_records(connection, between, Role.BROKER, message.reference):
        return None  # a resend is answered as before
    # The broker has already reported the new date, so the confirmation repeats that report.
    if any(_restates(message, report) for report in _iter_undecided(connection, message, agreed)):
        return None
    text = CodedText("repeated_with_other_date", day=agreed.terms.settlement_date)
    value = str(message.terms.settlement_date)
    return build_problem(field="settlement_date", value=value, rule=Rule.NOT_ALLOWED, text=text, path=_PATH)


def _iter_undecided(connection: sqlite3.Connection, message: Confirmation, side: Half) -> Iterator[Message]:
    """Yield the broker's messages about a trade that wait for the ledger, or for consent."""
    for link in message.links:
        for messages in find_pending_submissions(connection, link.value, side.broker, message):
            yield from messages
    if draft := find_draft(connection, side, Role.BROKER):
        yield from draft.messages


def _restates(message: Confirmation, report: Message) -> bool:
    if not isinstance(report, Confirmation) or any(compare_terms(report.terms, message.terms)):
        return False
    reported = {(account_key(fund.account), fund.net.amount) for fund in report.funds}
    return all((account_key(fund.account), fund.net.amount) in reported for fund in message.funds)


def _iter_broker_sides(connection: sqlite3.Connection, between: str, message: Confirmation) -> Iterator[Half]:
    """Yield the broker's side of each trade that shares a link with a message, and is not another block."""
    blocks = {link for link in message.links if link.kind is LinkKind.BROKER_BLOCK}
    for link in message.links:
        for linked in find_linked_sides(connection, between, link.kind, link.value):
            side = linked if linked.role is Role.BROKER else load_side(connection, linked.other)
            if side is not None and (not blocks or blocks.intersection(map(link_in, links_of(side)))):
                yield side


def _repeats(connection: sqlite3.Connection, message: Confirmation, side: Half) -> bool:
    if [one.field for one in compare_terms(side.terms, message.terms)] != ["settlement_date"]:
        return False
    reports = (one.source for one in side.statements if one.block is not None and one.funds)
    lines = (line for source in reports for line in iter_fund_lines(connection, side, source))
    reported = {(line.account, line.figures.values.get("net")) for line in lines}
    return all((account_key(fund.account), str(fund.net.amount)) in reported for fund in message.funds)
