"""Reject a new confirmation whose block reference belongs to a trade of another day.

The matching puts all single confirmations with one block reference (MT515 `MAST`, setr.027 `BlckId`) on one
side. Today's would be added to yesterday's open trade, and stop both. The broker may also mean to correct the
trade date, so the node does not book it as a further trade.
"""

import sqlite3

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.contracts.facade import account_key
from canonical.identifiers import Link, LinkKind
from canonical.message import Confirmation, Role
from canonical.problems import Problem, Rule
from canonical.submission import Submission
from node.pipeline.history.by_reference import pair_key
from node.pipeline.history.drafts import find_draft
from node.pipeline.history.references import resolve_sent
from node.pipeline.inbound.steps.block_names import find_sides_by_block
from node.pipeline.inbound.steps.block_totals import ConfirmedFund, list_funds_of_sides


def check_block_day(connection: sqlite3.Connection, submission: Submission) -> Problem | None:
    """Return the problem if a new confirmation would join a block that has only other trade dates."""
    message = submission.messages[-1]
    if not isinstance(message, Confirmation) or message.block is not None or message.replaces:
        return None
    block = next((link for link in message.links if link.kind is LinkKind.BROKER_BLOCK), None)
    if block is None or not (funds := _list_joined(connection, message, block)):
        return None
    if any(one.trade_date == message.terms.trade_date for one in funds):
        return None
    if resolve_sent(connection, submission.sender, message.reference).find_latest(message):
        return None  # a resend is answered as before
    text = CodedText("block_of_other_day", day=funds[0].trade_date, reference=funds[0].reference)
    return build_problem(field="block reference", value=block.value, rule=Rule.NOT_ALLOWED, text=text)


def _list_joined(connection: sqlite3.Connection, message: Confirmation, block: Link) -> list[ConfirmedFund]:
    """List the confirmed funds that a new one would join; none if its own day's side is on the ledger."""
    sides = find_sides_by_block(connection, pair_key(message), block)
    if any(one.terms.trade_date == message.terms.trade_date for one in sides):
        return []
    # If the broker has asked to change a trade, the matching decides whether this belongs to the request.
    sides = [one for one in sides if not find_draft(connection, one, Role.BROKER)]
    funds = list_funds_of_sides(connection, message, block, sides)
    # Beside agreed funds, another fund begins a trade of its own.
    agreed = {one.source.reference for side in sides if side.agreed for one in side.statements}
    accounts = {account_key(one.account) for one in message.funds}
    return [one for one in funds if one.reference not in agreed or one.account in accounts]
