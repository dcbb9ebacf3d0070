"""Let a new allocation succeed the mismatched one of its order.

In FIX, a block-level reject voids an allocation, and its sender follows it with a new one. The node answers a
mismatch of the block in that way. So it submits the new allocation as the replacement of the mismatched one.
Until then the old one stays in force, and can match the counterparty's correction.

An order may also be allocated in several blocks, which can be mismatched until the last one arrives. `_judge`
tells these from a successor. A successor has a remark, by which each provider of the firm recognises it.
"""

import sqlite3
from collections.abc import Iterator, Sequence
from enum import Enum, auto
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.answer import AnswerStatus
from canonical.journal.stances import Stance, StanceKind
from canonical.message import Cancellation, Message, Role
from canonical.problems import Rule
from canonical.result import Source
from canonical.settlement.annotations import annotate, read_annotations
from canonical.submission import Submission
from node.core.store import journal_table
from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import load_control_values
from node.pipeline.clients.direct_replies import DirectReply, build_status_answer
from node.pipeline.history.by_reference import find_pending_submissions, find_submissions
from node.pipeline.history.message_state import find_senders
from node.pipeline.inbound.steps.citations import list_live_funds
from node.pipeline.inbound.steps.earlier_names import with_earlier_names
from node.pipeline.inbound.steps.order_blocks import OrderBlock, OrderBlocks, read_block, read_order_blocks
from node.pipeline.inbound.steps.rewrite_types import Doubt, RewriteContext, RewriteResult
from node.pipeline.inbound.unknown_codes.replies import REQUESTED

_REMARK: Final = "Sent as new after a block-level reject."
"""The first line of a successor's remarks. The ledger has this text."""


class _Relation(Enum):
    """What a new allocation is to an earlier one of its order."""

    SEPARATE = auto()
    SUCCESSOR = auto()
    UNCLEAR = auto()


def succeed_voided(sent: RewriteContext, submission: Submission) -> RewriteResult:
    """Point a new allocation at the voided one that it succeeds, and answer a cancellation of that one."""
    if not _is_voidable(sent.client, sent.ready.name):
        return submission
    first, connection = submission.messages[0], sent.connection
    if isinstance(first, Cancellation):
        return _answer_cancellation(sent, submission, first)
    if first.replaces is not None or (new := read_block(submission)) is None:
        return submission
    if (order := read_order_blocks(connection, sent.parser.directory.state, submission, new)) is None:
        return submission

    # A resend must become what its original has become. The matching rejects any other use of the reference.
    if order.has_reference(first.reference):
        return _repeat_succession(connection, submission)

    relations = {old.source.reference: _judge(sent, order, old, new) for old in order.own}
    meant = [name for name, relation in relations.items() if relation is not _Relation.SEPARATE]
    # One that its sender has cancelled needs no successor, even if the counterparty has yet to consent.
    meant = [name for name in meant if list_live_funds(connection, submission, name)]

    # The sender may say which one it follows. If it cites any other, `check_citations` decides.
    if cited := load_control_values(sent.ready.echo).cited:
        is_voided = len(cited) == 1 and relations.get(cited[0]) is _Relation.SUCCESSOR
        return _succeed(connection, submission, cited[0]) if is_voided else submission
    if not meant:
        return submission
    if len(meant) == 1 and relations[meant[0]] is _Relation.SUCCESSOR:
        return _succeed(connection, submission, meant[0])
    text = CodedText("voided_unclear", references=", ".join(meant))
    problem = build_problem(field="message", rule=Rule.NOT_ALLOWED, text=text)
    return Doubt(problem, tuple(Stance(StanceKind.CORRECTS, name) for name in meant))


def _is_voidable(client: Client, mapping: str) -> bool:
    """Return whether a mismatch of a mapping's messages is answered with the status that voids them."""
    if client.format.voiding_status is None or mapping not in client.settings.reads.values():
        return False
    place, code = client.format.voiding_status
    rules = (rule for name in client.mapping(mapping).answer for rule in client.mapping(name).field)
    return any(place in rule.at and rule.written_as.get(AnswerStatus.MISMATCHED) == code for rule in rules)


def _judge(sent: RewriteContext, order: OrderBlocks, old: OrderBlock, new: OrderBlock) -> _Relation:
    """Decide whether a new allocation takes the place of an earlier one of the same firm and order."""
    # The sender has numbered them as two blocks. The matching never pairs one with the other's counterpart.
    if old.common and new.common and old.common.isdisjoint(new.common):
        return _Relation.SEPARATE

    # An execution report, or a message in another format, has not been answered as void.
    if old.is_execution or not _was_voidable(sent, old):
        return _Relation.SEPARATE

    # Order numbers recur on other days.
    if _is_other_days_trade(old, new):
        return _Relation.SEPARATE

    # A correction rarely changes all three. If it does, the earlier allocation stays open and can match.
    if _differs_in_all_figures(old, new):
        return _Relation.SEPARATE

    if not order.is_mismatched(old):
        return _judge_after_match(order, old, new)

    # The counterparty has sent the new block as a trade of its own, beside the one that differs.
    if order.find_unpaired() is not None:
        return _Relation.SEPARATE

    theirs = order.find_counterpart(old)
    if old.deal != new.deal:
        return _judge_other_deal(old, new, theirs)

    # The order has room for both, so the mismatch only says that the rest is missing.
    if order.has_room():
        return _Relation.SEPARATE

    if _has_other_funds(old, new):
        return _judge_other_funds(old, new, theirs)
    return _Relation.SEPARATE if _is_further_block(old, new, theirs) else _Relation.SUCCESSOR


def _was_voidable(sent: RewriteContext, old: OrderBlock) -> bool:
    """Return whether a message was read by such a mapping. That of another provider is taken to be."""
    senders = find_senders(sent.connection, old.source.raw).values()
    return not senders or any(_is_voidable(sent.client, mapping) for mapping, _ in senders)


def _is_other_days_trade(old: OrderBlock, new: OrderBlock) -> bool:
    """Return whether two blocks differ in their trade date, and in something else."""
    one, other = ((each.deal.side, each.deal.security, each.quantity, each.price) for each in (old, new))
    return old.deal.trade_date != new.deal.trade_date and one != other


def _differs_in_all_figures(old: OrderBlock, new: OrderBlock) -> bool:
    """Return whether two blocks differ in their set of funds, in quantity and in price."""
    differ_in_funds = bool(old.funds and new.funds) and old.funds != new.funds
    return differ_in_funds and old.quantity != new.quantity and old.price != new.price


def _has_other_funds(old: OrderBlock, new: OrderBlock) -> bool:
    return bool(old.funds and new.funds) and old.funds.isdisjoint(new.funds)


def _judge_after_match(order: OrderBlocks, old: OrderBlock, new: OrderBlock) -> _Relation:
    """Judge an earlier allocation that is not mismatched now.

    The counterparty may have sent the old figures as a new trade, and left its own first ones in force. An
    allocation that follows the reject with those would agree a second trade.
    """
    # No reject has named the figures of the new one.
    if (left := order.find_unpaired()) is None or not order.was_mismatched_with(old, left):
        return _Relation.SEPARATE

    # With other funds, two blocks of the order have only crossed.
    return _Relation.SEPARATE if _has_other_funds(old, new) else _Relation.UNCLEAR


def _judge_other_deal(old: OrderBlock, new: OrderBlock, theirs: OrderBlock | None) -> _Relation:
    """Judge an allocation with another security, side or trade date."""
    # The counterparty has not asked for this change.
    if theirs is None or theirs.deal != new.deal:
        return _Relation.SEPARATE

    # It corrects the security or the side to the counterparty's.
    if old.deal.trade_date == new.deal.trade_date:
        return _Relation.SUCCESSOR

    # A corrected date looks the same as another day's equal trade, whose confirmation has come first.
    return _Relation.UNCLEAR


def _judge_other_funds(old: OrderBlock, new: OrderBlock, theirs: OrderBlock | None) -> _Relation:
    """Judge an allocation that has none of the earlier one's funds."""
    # The counterparty's funds show which of the two it has booked. The other stays open.
    if theirs is not None and theirs.funds:
        return _Relation.SEPARATE

    # The same block may go to other funds, or the counterparty may have reported another block first.
    is_same_block = new.quantity == (theirs or old).quantity
    return _Relation.UNCLEAR if is_same_block else _Relation.SEPARATE


def _is_further_block(old: OrderBlock, new: OrderBlock, theirs: OrderBlock | None) -> bool:
    """Return whether a new quantity comes with a change that the mismatch gives no reason for."""
    known = (old,) if theirs is None else (old, theirs)
    if any(new.quantity == one.quantity for one in known):
        return False
    was_quantity_equal = theirs is not None and theirs.quantity == old.quantity
    return was_quantity_equal or all(new.price != one.price for one in known)


def _succeed(connection: sqlite3.Connection, submission: Submission, voided: str) -> Submission:
    """Turn a new allocation into the replacement of a voided one."""
    messages = tuple(_mark(one, voided) if hasattr(one, "terms") else one for one in submission.messages)
    return with_earlier_names(connection, submission.model_copy(update={"messages": messages}))


def _mark(message: Message, voided: str) -> Message:
    remarks = "\n".join(filter(None, (_REMARK, message.remarks)))
    marked = message.model_copy(update={"replaces": voided, "remarks": remarks})
    return annotate(marked, read_annotations(message))


def _is_successor(message: Message) -> bool:
    return message.replaces is not None and (message.remarks or "").startswith(_REMARK)


def _repeat_succession(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Return a resent successor as it was submitted, and any other message unchanged."""
    first = submission.messages[0]
    for before in find_submissions(connection, first.reference, submission.sender, first):
        if before[0].reference == first.reference and _is_successor(before[0]):
            again = _succeed(connection, submission, before[0].replaces or "")
            if _without_links(again.messages) == _without_links(before):
                return submission.model_copy(update={"messages": before})
    return submission


def _without_links(messages: Sequence[Message]) -> list[Message]:
    """Drop the links, to which intake adds what the ledger has at the time."""
    return [one.model_copy(update={"links": ()}) for one in messages]


def _answer_cancellation(
    sent: RewriteContext, submission: Submission, cancellation: Cancellation
) -> Submission | DirectReply:
    """Accept the cancellation of an allocation that a successor has ended. The successor stays in force.

    The matching would reject it, and that would hold the successor's trade.
    """
    later = _iter_replacements(sent.connection, submission.sender, cancellation)
    successor = next(filter(_is_successor, later), None)
    if successor is None or len(submission.messages) > 1:
        return submission
    role, name = sent.client.institution.role, cancellation.reference
    to = Source(author=role, kind=cancellation.kind, reference=name, raw=sent.ready.source)
    text = CodedText("voided_cancelled", reference=cancellation.cancels, by=successor.reference)
    day = load_control_values(sent.ready.echo).trade_date
    answer = build_status_answer(to, AnswerStatus.CANCELLED, text, day)
    return DirectReply(sent.ready.name, sent.ready.echo | REQUESTED, answer)


def _iter_replacements(
    connection: sqlite3.Connection, sender: str, cancellation: Cancellation
) -> Iterator[Message]:
    """Yield the queued or accepted messages that replace the one that a cancellation cites."""
    name, is_broker = cancellation.cancels, sender == cancellation.broker.lei
    role, other = (Role.BROKER, cancellation.investor) if is_broker else (Role.INVESTOR, cancellation.broker)
    found = list(find_pending_submissions(connection, name, sender, cancellation))
    for deal in {deal for deal, _ in journal_table.find_cited(connection, name, sender, other.lei or "")}:
        for entry in journal_table.list_entries(connection, deal):
            if entry.author is role and any(one.reference == name for one in entry.endings):
                found += find_submissions(connection, entry.references[0], sender, cancellation)
    return (first for first, *_ in found if first.replaces == name)
