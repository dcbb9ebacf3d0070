"""Correct the answers that the matching's status alone would make untrue. Many firms instruct from them.

The matching calls an allocation matched once an affirmation has overruled it. And it calls a message
cancelled that it has never paired, although the trade that the message was about will settle.
"""

import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Final

from adapters.messages import render_both
from canonical.amounts import plain, total
from canonical.answer import Answer, AnswerStatus, FundAnswer
from canonical.answer_text import SEPARATOR, shortened_text
from canonical.journal.conflicts import OBJECTIONS, Cause, Conflict, Effect
from canonical.journal.differences import FigureDifference, find_difference
from canonical.journal.entry import read_entry, read_revision, shorten_source
from canonical.message import Kind, Role
from canonical.result import AnyOutcome, FundState, Result, Status, TradeStatus
from canonical.settlement.annotations import list_parts
from canonical.trade_ids import plain_id
from node.core.store import decrypted_table, journal_table, outcome_table
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.settlement.checks.conflicts import ConflictReader
from node.pipeline.settlement.records.answered_conflicts import Parties, list_unanswered

_MATCHED: Final = (AnswerStatus.MATCHED, AnswerStatus.WITHIN_TOLERANCE)
_MOVED: Final = ("instrument", "side", "account", "quantity")  # decide which securities move, and whose
_BREAKS: Final = (TradeStatus.MISMATCHED, TradeStatus.DISQUALIFIED)
_ALLOCATIONS: Final = (Kind.ALLOCATION_INSTRUCTION, Kind.INVESTOR_CALCULATION)


def correct_answer(
    connection: sqlite3.Connection, reader: ConflictReader, outcome: AnyOutcome, answer: Answer
) -> Answer:
    """Return an answer about an outcome, as it is true at that position."""
    if answer.status is AnswerStatus.CANCELLED:
        conflicts = _read_by_reference(connection, reader, outcome, answer)
        live = next((one for one in conflicts if _is_about(one, answer)), None)
        return answer if live is None else report_still_agreed(live.trade, answer)
    if isinstance(outcome, Result) and outcome.status is not TradeStatus.MATCH_AGREED:
        return _correct_open_funds(connection, outcome, answer)
    if answer.status not in _MATCHED:
        return answer
    if isinstance(outcome, Result):
        found = reader.read_trade(connection, outcome, outcome.position)
    else:  # the status that a resent message gets
        found = list(_read_by_reference(connection, reader, outcome, answer))
    return _correct_agreement(
        connection, outcome, answer, [one for one in found if one.trade == answer.trade]
    )


def correct_readdressed(
    connection: sqlite3.Connection, reader: ConflictReader, outcome: AnyOutcome, answer: Answer
) -> Answer:
    """Correct a consent's answer for an earlier message, whose funds or quantities may have been amended."""
    answer = correct_answer(connection, reader, outcome, answer)
    record = load_agreed(connection, outcome) if isinstance(outcome, Result) else None
    if record is None or answer.status not in _MATCHED:
        return answer
    revision = read_revision(record, {})
    agreed = {(revision.subject, one.line.fund, one.line.quantity) for one in revision.funds}
    sent = decrypted_table.submissions_of(connection, answer.to[0].raw, distinct=True)
    statements = (one for each in sent for one in read_entry(0, each).statements)
    stated = {
        (one.subject, line.fund, line.quantity) for one in statements for line in one.lines if line.fund
    }
    return answer if stated <= agreed else _add_text(answer, render_both("advice_as_amended"))


def report_still_agreed(trade: str, answer: Answer) -> Answer:
    """Deny a cancellation that has ended only its message."""
    text, text_ja = render_both("advice_still_agreed", trade=plain_id(trade))
    status = {
        "status": AnswerStatus.CANCEL_REFUSED,
        "trade": trade,
        "reason": "",
        "problems": (),
        "funds": (),
    }
    texts = {"text": text, "summary": text, "text_ja": text_ja, "summary_ja": text_ja}
    return answer.model_copy(update={**status, **texts})


def _read_by_reference(
    connection: sqlite3.Connection, reader: ConflictReader, outcome: AnyOutcome, answer: Answer
) -> Iterator[Conflict]:
    parties, first = Parties(outcome.broker, outcome.investor), answer.to[0]
    sides = parties if first.author is Role.BROKER else parties[::-1]
    for deal in dict(journal_table.find_cited(connection, first.reference, *sides)):
        if journal_table.read_summary(connection, deal).watchers:
            yield from reader.read_deal(connection, parties, deal, upto=outcome.position)


def _is_about(conflict: Conflict, answer: Answer) -> bool:
    return shorten_source(answer.to[0].raw) in conflict.sources


def _correct_agreement(
    connection: sqlite3.Connection, outcome: AnyOutcome, answer: Answer, conflicts: Sequence[Conflict]
) -> Answer:
    if not conflicts:
        return answer
    holding = (one for one in conflicts if one.effect is Effect.HOLD)
    held = list_unanswered(
        connection, Parties(outcome.broker, outcome.investor), holding, answer.to[0].author
    )
    stated = (one for one in conflicts if _is_about(one, answer) and one.cause is not Cause.REFUSED)
    own = [(one, found) for one in stated if (found := find_difference(one)) is not None]

    # The message has the agreed figures, but its sender must know that they are in doubt.
    if not own and held:
        firm = render_both(f"release_word_{held[0].firm}")
        code = "advice_objection" if held[0].cause in OBJECTIONS else "advice_conflict"
        return _add_text(answer, render_both(code, firm=firm, reference=held[0].reference))
    if not own:
        return answer

    is_held = any(_is_about(one, answer) for one in held)
    code = "advice_not_as_stated" if is_held else "advice_as_affirmed"
    # Once the firm has accepted the difference, the trade is agreed. But some formats have no text beside
    # "matched", so a fund that moves other securities than its line is still reported as different.
    funds = {
        one.stated.line.fund: _describe(code, one.agreed.line.fund, found)
        for one, found in own
        if one.stated is not None and (is_held or found.field in _MOVED)
    }
    first, difference = own[0]
    if is_held:
        answer = answer.model_copy(update={"status": AnswerStatus.MISMATCHED, "reason": difference.field})
    return _add_text(_mark_funds(answer, funds), _describe(code, first.agreed.line.fund, difference))


def _describe(code: str, fund: str, found: FigureDifference) -> tuple[str, str]:
    field = f"{fund} {found.field}".strip()
    return render_both(code, field=field, agreed=found.agreed, stated=found.stated or "0")


def _correct_open_funds(connection: sqlite3.Connection, result: Result, answer: Answer) -> Answer:
    """Correct the answer about funds whose quantity an affirmation has overruled, while others are open."""
    if not answer.funds or answer.to[0].kind not in _ALLOCATIONS:
        return answer
    shown = {one.account for one in answer.funds if one.status.is_matched}
    affirmed = [
        fund
        for fund in result.funds
        if fund.account in shown and any(one.kind is Kind.AFFIRMATION for one in fund.sources)
    ]
    # Only a break has something to overrule.
    before = outcome_table.previous_result(connection, result) if affirmed else None
    for fund in affirmed if before is not None and before.status in _BREAKS else ():
        stated = _add_quantities(connection, fund, answer.to[0].kind)
        agreed = _add_quantities(connection, fund, Kind.CONFIRMATION)
        if fund.status is Status.MATCHED and stated != agreed:
            difference = FigureDifference("quantity", plain(agreed), plain(stated))
            texts = _describe("advice_as_affirmed", fund.account.code, difference)
            answer = _mark_funds(answer, {fund.account.code: texts})
            if answer.status in _MATCHED:
                answer = _add_text(answer.model_copy(update={"status": AnswerStatus.PENDING}), texts)
    return answer


def _add_quantities(connection: sqlite3.Connection, fund: FundState, kind: Kind) -> Decimal:
    """Add up a fund's quantity in its messages of one kind. A repeated price counts once."""
    raws = dict.fromkeys(one.raw for one in fund.sources if one.kind is kind)
    sent = (one for raw in raws for one in decrypted_table.submissions_of(connection, raw, distinct=True))
    parts = (part for one in sent for each in one.messages if each.kind is kind for part in list_parts(each))
    return total({part.price: part.quantity for part in parts if part.account == fund.account}.values())


def _mark_funds(answer: Answer, texts: Mapping[str, tuple[str, str]]) -> Answer:
    """Report some funds as mismatched. texts: by fund code."""

    def mark(fund: FundAnswer) -> FundAnswer:
        if (own := texts.get(fund.account.code)) is None:
            return fund
        return fund.model_copy(update={"status": Status.MISMATCHED, "text": own[0], "text_ja": own[1]})

    return answer.model_copy(update={"funds": tuple(map(mark, answer.funds))})


def _add_text(answer: Answer, texts: tuple[str, str]) -> Answer:
    if texts[0] in answer.text:  # it is readdressed
        return answer
    update = {
        name + suffix: shortened_text(SEPARATOR.join(filter(None, (getattr(answer, name + suffix), text))))
        for name in ("text", "summary")
        for suffix, text in zip(("", "_ja"), texts, strict=True)
    }
    return answer.model_copy(update=update)
