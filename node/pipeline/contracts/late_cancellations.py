"""Answer a cancellation, or the consent to one, as done if its trade is cancelled already.

A consent ends all messages of a trade, but each desk's system still cancels its own. The sender has what it
asks for, and nobody needs to act. Yet matching/8 gives only a receipt, and earlier versions a rejection.
"""

import sqlite3

from adapters.messages import render_both
from canonical.answer import Answer, AnswerStatus
from canonical.contracts.facade import (
    COUNTERPARTY,
    Feature,
    Half,
    MessageRecord,
    Messages,
    ResponseMessage,
    half_key,
    has_feature,
    is_acceptance,
    message_of,
    messages_key,
    read_head,
    relationship,
)
from canonical.contracts.state import Working
from canonical.message import Cancellation, ChangeResponse, Kind, Message, Role
from canonical.problems import Rule
from canonical.result import Receipt, Rejection, Result
from canonical.settlement.annotations import list_parts
from node.core.store import decrypted_table, outcome_table
from node.pipeline.outbound.after_consent import CONSENTS


def find_cancelled_trade(
    connection: sqlite3.Connection, working: Working, outcome: Receipt | Rejection
) -> str | None:
    """Return the id of the trade whose side has ended, if an entry without effect asks only for that."""
    if not _may_be_late(connection, working, outcome):
        return None
    [submission] = decrypted_table.submissions_at(connection, outcome.position)
    found = [_list_ended(working, outcome, one) for one in submission.messages]
    if not all(found):
        return None
    source, side = found[0][0].source, found[0][0].half
    sender = outcome.broker if source.author is Role.BROKER else outcome.investor
    for position, _ in decrypted_table.submissions_by(connection, source.raw, sender, accepted=True):
        for result in outcome_table.results_at(connection, position):
            assert isinstance(result, Result), "only results are read"
            if source in result.block.sources or any(source in one.sources for one in result.funds):
                return result.trade
    return side  # it came first, and so named the trade


def _may_be_late(connection: sqlite3.Connection, working: Working, outcome: Receipt | Rejection) -> bool:
    if isinstance(outcome, Rejection):
        return all(one.rule in (Rule.UNKNOWN_REFERENCE, Rule.UNKNOWN_ACCOUNT) for one in outcome.problems)
    first, between = outcome.sources[0], relationship(outcome.broker, outcome.investor)
    if first.kind not in (Kind.CANCELLATION, *CONSENTS) or not has_feature(
        outcome.contract, Feature.NEEDLESS
    ):
        return False
    record = message_of(working.view, between, first.author, first.kind, first.reference)
    if record is None or read_head(working.view, record.half) is not None:
        return False
    return not any(outcome_table.results_at(connection, outcome.position))


def _list_ended(
    working: Working, outcome: Receipt | Rejection, message: Message
) -> tuple[MessageRecord, ...]:
    """List what a message cancels, or the cancellation that it accepts, if their trade has ended.

    To withdraw or refuse a cancellation is no such case: the sender wants the trade to stand.
    """
    author = outcome.sources[0].author
    if isinstance(message, Cancellation):
        reference, is_consent = message.cancels, False
    elif isinstance(message, ResponseMessage | ChangeResponse) and is_acceptance(message):
        author, reference, is_consent = COUNTERPARTY[author], message.answers, True
    else:
        return ()
    between = relationship(outcome.broker, outcome.investor)
    records = (working.get(messages_key(between, author, reference), Messages) or Messages()).messages
    is_request = any(one.source.kind is Kind.CANCELLATION for one in records)
    has_trade = any(working.get(half_key(one.half), Half) for one in records)
    return records if is_request is is_consent and not has_trade else ()


def report_cancelled(trade: str, answer: Answer) -> Answer:
    """Turn the receipt or rejection of such an entry into its confirmation."""
    text, text_ja = render_both("advice_already_cancelled")
    status = {"status": AnswerStatus.CANCELLED, "trade": trade, "reason": "", "problems": ()}
    texts = {"text": text, "summary": text, "text_ja": text_ja, "summary_ja": text_ja}
    return answer.model_copy(update={**status, **texts})


def is_cancelled_with_block(connection: sqlite3.Connection, working: Working, outcome: Rejection) -> bool:
    """Return whether a rejected entry only cancels a fund of a message that its author has cancelled whole.

    A system that has sent a block and each of its funds cancels all of these messages. If the block was a
    pending request, its cancellation has ended it at once, although its trade lives on.
    """
    if any(one.rule is not Rule.UNKNOWN_ACCOUNT for one in outcome.problems):
        return False
    [submission] = decrypted_table.submissions_at(connection, outcome.position)
    late, *others = submission.messages
    if others or not isinstance(late, Cancellation) or late.account is None:
        return False
    author, between = outcome.sources[0].author, relationship(outcome.broker, outcome.investor)

    def list_records(reference: str) -> tuple[MessageRecord, ...]:
        return (working.get(messages_key(between, author, reference), Messages) or Messages()).messages

    def load(record: MessageRecord) -> list[Message]:
        sent = decrypted_table.submissions_of(connection, record.source.raw)
        return [one for each in sent for one in each.messages if one.reference == record.source.reference]

    records = list_records(late.cancels)
    if not records or any(one.live for one in records):
        return False
    block, side = load(records[0]), working.get(half_key(records[0].half), Half)
    if side is None or all(part.account != late.account for one in block for part in list_parts(one)):
        return False
    other = working.get(half_key(side.other), Half) if side.other else None
    names = (one.partition("/")[2] for one in (*side.mentions, *(other.mentions if other else ())))
    standing = (
        one
        for name in names
        for one in list_records(name)
        if one.live and one.source.kind is Kind.CANCELLATION
    )
    # A correction that was merely withdrawn leaves the fund in the message that it was to replace.
    is_correction = any(one.replaces for one in block)
    return any(
        isinstance(one, Cancellation)
        and (one.cancels, one.account) == (late.cancels, None)
        and (one.cancels_earlier or not is_correction)
        for record in standing
        for one in load(record)
    )


def report_received(answer: Answer) -> Answer:
    """Turn the rejection of such a fund's cancellation into a receipt."""
    text, text_ja = render_both("advice_cancelled_with_block")
    status = {"status": AnswerStatus.RECEIVED, "reason": "", "problems": ()}
    texts = {"text": text, "summary": text, "text_ja": text_ja, "summary_ja": text_ja}
    return answer.model_copy(update={**status, **texts})
