"""Add advice to an answer: which trade was probably meant, or what to send instead."""

import sqlite3
from collections.abc import Callable
from functools import partial

from adapters.messages import render_both
from canonical.advice import with_advice, with_corrected, with_partner
from canonical.amounts import plain
from canonical.answer import Answer, AnswerStatus
from canonical.answer_text import ROLE_NAMES, SEPARATOR, problem_text, shortened_text
from canonical.contracts.facade import (
    Alone,
    Feature,
    Half,
    Messages,
    corrected,
    half_key,
    has_feature,
    likely_partner,
    message_of,
    messages_key,
    read_head,
    relationship,
)
from canonical.contracts.state import Working
from canonical.journal.stances import NEGATIVE, read_responses
from canonical.message import Cancellation, Confirmation, Kind, Message, Role, whole_reference
from canonical.problems import Problem, Rule, shortened
from canonical.result import AnyOutcome, Receipt, Rejection, Result, TradeStatus
from node.core.store import decrypted_table, outcome_table
from node.pipeline.contracts.ambiguous_matches import add_ambiguity_advice
from node.pipeline.contracts.conflict_answers import report_still_agreed
from node.pipeline.contracts.in_force import find_replacement, is_covered, iter_messages_in_force
from node.pipeline.contracts.late_cancellations import (
    find_cancelled_trade,
    is_cancelled_with_block,
    report_cancelled,
    report_received,
)
from node.pipeline.contracts.likely_corrections import (
    find_agreed_duplicates,
    find_split_fund,
    find_unpaired_duplicates,
)
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.outbound.after_consent import ASK_OTHER, CONSENTS

Adviser = Callable[[Answer], Answer]
_LIVE = (TradeStatus.MATCH_AGREED, TradeStatus.CHANGE_REQUESTED)


def find_adviser(
    connection: sqlite3.Connection, alone: Alone, outcome: AnyOutcome, role: Role
) -> Adviser | None:
    """Return a function that adds advice to a party's answers about an outcome; None if there is none."""
    if not isinstance(outcome, Result) and (
        trade := find_cancelled_trade(connection, alone.working, outcome)
    ):
        # The matching drops an allocation that differs from an affirmed trade, and that trade lives on.
        is_live = outcome_table.last_status(connection, trade) in _LIVE
        return partial(report_still_agreed if is_live else report_cancelled, trade)
    if isinstance(outcome, Rejection):
        return _advise_rejection(connection, alone, outcome)
    if isinstance(outcome, Result) and outcome.change is not None:
        is_refused = outcome.change.refused
        return (
            _giving_reasons(connection, outcome)
            if is_refused
            else _explain_request(connection, outcome, role)
        )
    if isinstance(outcome, Result) and outcome.candidates:
        return partial(add_ambiguity_advice, alone.working, outcome)
    if isinstance(outcome, Result) and _is_request_withdrawn(connection, outcome):
        text = "only the change request is withdrawn: the trade stays agreed"
        if outcome.cancellations[0].author is role:
            text += f"{SEPARATOR}to cancel the trade, cancel the agreed message"
        return partial(_with_words, SEPARATOR + text)
    if isinstance(outcome, Result) and _is_rebooking(outcome):
        return partial(_explain_rebooking, outcome)
    return _suggest_other_trade(alone, outcome, role)


def _advise_rejection(connection: sqlite3.Connection, alone: Alone, outcome: Rejection) -> Adviser | None:
    if is_cancelled_with_block(connection, alone.working, outcome):
        return report_received
    found = next(filter(_is_of_nothing, outcome.problems), None)
    if found is None:
        return _advising_agreed(connection, outcome)
    if found.field == "answers":
        return _advising_late(connection, alone.working, outcome, found)
    return partial(_of_nothing, _instead(connection, alone.working, outcome, found))


def _is_rebooking(result: Result) -> bool:
    is_agreed = result.status is TradeStatus.MATCH_AGREED
    return is_agreed and bool(result.cancellations) and has_feature(result.contract, Feature.DRAFTS)


def _explain_rebooking(result: Result, answer: Answer) -> Answer:
    """Say in the answer to a cancellation that it has ended only its message."""
    if answer.status is not AnswerStatus.CANCELLED or answer.to[0] not in result.cancellations:
        return answer
    return _with_words(f"{SEPARATOR}only the message is withdrawn: the trade is still agreed", answer)


def _is_request_withdrawn(connection: sqlite3.Connection, result: Result) -> bool:
    if result.status is not TradeStatus.MATCH_AGREED or len({one.raw for one in result.cancellations}) != 1:
        return False
    source = result.cancellations[0]
    if has_feature(result.contract, Feature.DRAFTS):
        # A cancellation from an earlier entry was part of a rebooking that has changed nothing.
        entry = decrypted_table.submissions_at(connection, result.position)
        if all(one.source != source.raw for one in entry):
            return False
    elif len(result.cancellations) > 1:
        return False
    asked = outcome_table.change_request_before(connection, result.trade, source.raw)
    if asked is None or asked.change is None or asked.change.by is not source.author:
        return False
    record = load_agreed(connection, result)
    return record is not None and record.position < result.position


def _suggest_other_trade(alone: Alone, outcome: AnyOutcome, role: Role) -> Adviser | None:
    """Return an adviser that names the trade which an unpaired message was probably meant for."""
    half = _half_of(alone.working, outcome)
    if half is None:
        return None
    if half.role is role and (split := find_split_fund(alone.working, half)):
        words = render_both("advice_further_lot", reference=split.first, quantity=plain(split.allocated))
        return lambda answer: with_advice(answer, *words)
    if half.role is role and (references := corrected(alone.working, half)):
        return lambda answer: with_corrected(answer, references)
    if (
        half.role is role
        and isinstance(outcome, Receipt)
        and (open_ := find_unpaired_duplicates(alone.working, half))
    ):
        return lambda answer: with_corrected(answer, open_)
    if (
        half.role is role
        and isinstance(outcome, Receipt)
        and (agreed := find_agreed_duplicates(alone.working, half))
    ):
        return partial(_with_agreed, ", ".join(agreed))
    partner = likely_partner(alone, half) if isinstance(outcome, Result) else None
    return (lambda answer: with_partner(answer, partner)) if partner is not None else None


def _giving_reasons(connection: sqlite3.Connection, result: Result) -> Adviser | None:
    """Return an adviser that adds a side's reasons for rejecting a change; None if it gave none."""
    messages = (
        message
        for one in decrypted_table.submissions_at(connection, result.position)
        for message in one.messages
    )
    reasons = "; ".join(dict.fromkeys(message.remarks for message in messages if message.remarks))
    if not reasons:
        return None
    assert result.change is not None, "as asked for"
    who = Role.INVESTOR if result.change.by is Role.BROKER else Role.BROKER
    return partial(_with_words, f"{SEPARATOR}the {ROLE_NAMES[who]} says: {reasons}")


def _explain_request(connection: sqlite3.Connection, result: Result, role: Role) -> Adviser | None:
    """Name the fund that a broker asks to cancel, or warn that a new confirmation counts as an amendment."""
    if role is Role.BROKER or result.change is None or result.change.by is role or result.change.cancels:
        return None
    request = [one for one in result.block.sources if one.author is Role.BROKER]
    if [one.kind for one in request] not in ([Kind.CANCELLATION], [Kind.CONFIRMATION]):
        return None

    def list_messages(reference: str) -> list[Message]:
        found = decrypted_table.submissions_with(connection, reference, result.broker)
        messages = (message for one in found for message in one.messages)
        return [one for one in messages if (one.reference, one.investor.lei) == (reference, result.investor)]

    if any(isinstance(one, Confirmation) and not one.replaces for one in list_messages(request[0].reference)):
        text = f"{request[0].reference} was sent as a new confirmation: reject it if it is for another block"
        return partial(_with_words, SEPARATOR + text)
    codes = {
        (cancellation.account or fund.account).code
        for cancellation in list_messages(request[0].reference)
        if isinstance(cancellation, Cancellation)
        for one in list_messages(cancellation.cancels)
        if isinstance(one, Confirmation)
        for fund in one.funds
    }
    return (
        partial(_with_words, f"{SEPARATOR}the request cancels fund {min(codes)}") if len(codes) == 1 else None
    )


def _with_words(words: str, answer: Answer) -> Answer:
    update = {name: shortened_text(getattr(answer, name) + words) for name in ("text", "summary")}
    return answer.model_copy(update=update)


def _with_agreed(names: str, answer: Answer) -> Answer:
    """Warn in a receipt that a new message repeats the agreed trades `names`."""
    words, words_ja = render_both("advice_same_order", references=names)
    return answer.model_copy(
        update={"text": words, "text_ja": words_ja, "summary": words, "summary_ja": words_ja}
    )


def _of_nothing(instead: str, answer: Answer) -> Answer:
    """Add advice to the rejection of a correction or cancellation of a message not in force."""
    problems = tuple(
        problem.model_copy(update={"text": problem.text + instead}) if _is_of_nothing(problem) else problem
        for problem in answer.problems
    )
    return answer.model_copy(update={"problems": problems, "text": problem_text(problems)})


def _advising_agreed(connection: sqlite3.Connection, outcome: Rejection) -> Adviser | None:
    """Return an adviser for a response that would undo an agreement: the matching cites another message."""
    if [(one.rule, one.field) for one in outcome.problems] != [(Rule.NOT_ALLOWED, "reference")]:
        return None
    sent = decrypted_table.submissions_at(connection, outcome.position)
    negative = [one for each in sent for one in read_responses(each.messages) if one.kind in NEGATIVE]
    if not negative:
        return None

    def cite_answered(answer: Answer) -> Answer:
        update = {"field": "answers", "path": "answers", "value": shortened(negative[0].reference)}
        problems = tuple(problem.model_copy(update=update) for problem in answer.problems)
        return answer.model_copy(update={"problems": problems, "text": problem_text(problems)})

    return cite_answered


def _advising_late(
    connection: sqlite3.Connection, working: Working, outcome: Rejection, problem: Problem
) -> Adviser | None:
    """Return an adviser for a response to a counterparty message no longer in force; else None."""
    if newer := _newer(connection, working, outcome, problem):
        return partial(
            _answered_late, f"the counterparty has replaced this message with {newer}: answer that"
        )
    author = Role.BROKER if outcome.sources[0].author is Role.INVESTOR else Role.INVESTOR
    key = messages_key(
        relationship(outcome.broker, outcome.investor), author, whole_reference(problem.value)[0]
    )
    named = working.get(key, Messages)
    if named is None or any(record.live for record in named.messages):
        return None
    text = "this message is no longer in force: it was cancelled, or its request was rejected"
    return partial(_answered_late, text)


def _answered_late(text: str, answer: Answer) -> Answer:
    """Reword the rejection of a response that crossed with a replacement or cancellation."""
    problems = tuple(
        problem.model_copy(update={"text": text}) if problem.field == "answers" else problem
        for problem in answer.problems
    )
    return answer.model_copy(update={"problems": problems, "text": problem_text(problems)})


def _newer(connection: sqlite3.Connection, working: Working, outcome: Rejection, problem: Problem) -> str:
    """Return the reference of the message that replaced the answered one; empty if none did."""
    author = Role.BROKER if outcome.sources[0].author is Role.INVESTOR else Role.INVESTOR
    sides, whole = (outcome.broker, outcome.investor), whole_reference(problem.value)[0]
    for reference in dict.fromkeys((problem.value, whole)):
        for stated in iter_messages_in_force(working, author, sides, reference):
            if newer := find_replacement(connection, stated, sides, reference):
                return newer
    return ""


def _instead(connection: sqlite3.Connection, working: Working, outcome: Rejection, problem: Problem) -> str:
    """Return advice for a client that corrects or cancels a message that is not in force."""
    author, sides = outcome.sources[0].author, (outcome.broker, outcome.investor)
    for stated in iter_messages_in_force(working, author, sides, problem.value):
        if newer := find_replacement(connection, stated, sides, problem.value):
            return f": your {newer} has replaced it: use that reference"
        if any(source.kind in CONSENTS for source in stated):
            text = ": your consent to the counterparty's amendment has replaced it"
            return f"{text}: {ASK_OTHER}"
        # A refused request leaves the agreed message of its funds, so a new one would be a second trade.
        if problem.field == "replaces" and is_covered(connection, stated, sides, problem.value):
            return ": to correct this trade, name your message that is in force"
    is_correction = problem.field == "replaces"
    return ": if that was rejected or cancelled, send this as a new message" if is_correction else ""


def _is_of_nothing(problem: Problem) -> bool:
    return problem.rule is Rule.UNKNOWN_REFERENCE and problem.field in ("replaces", "cancels", "answers")


def _half_of(working: Working, outcome: AnyOutcome) -> Half | None:
    """Return the trade side that a receipt's message opened, or that a result alleges; else None."""
    if isinstance(outcome, Receipt):
        first, between = outcome.sources[0], relationship(outcome.broker, outcome.investor)
        record = message_of(working.view, between, first.author, first.kind, first.reference)
        head = read_head(working.view, record.half) if record is not None else None
        return working.get(half_key(head.id), Half) if head and head.opened == outcome.position else None
    if isinstance(outcome, Result) and outcome.alleged is not None:
        return working.get(half_key(outcome.trade), Half)
    return None
