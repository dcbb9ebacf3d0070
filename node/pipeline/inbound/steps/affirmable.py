"""Keep an agreed trade affirmable: point a trust bank's affirmation at what the matching knows."""

import sqlite3
from collections.abc import Callable, Collection

from canonical.contracts.facade import account_key
from canonical.message import (
    Message,
    Role,
    TrustBankAffirmation,
    whole_reference,
)
from canonical.submission import Submission
from canonical.trade import FUNDS_MAX
from node.pipeline.history.by_reference import pair_key
from node.pipeline.history.generated_references import find_cited_parts
from node.pipeline.history.sides import (
    find_message_records,
    find_sides_by_reference,
    has_history,
    iter_fund_lines,
)
from node.pipeline.inbound.steps.consent import find_confirmation


def with_agreed_parts(
    connection: sqlite3.Connection, submission: Submission, funds: Collection[str]
) -> Submission:
    """Point a trust bank's affirmation of a generated confirmation at the broker's consent or adoption."""

    def rewrite(message: TrustBankAffirmation) -> Message:
        if not (parts := find_cited_parts(connection, message, funds)):
            return message
        return message.model_copy(
            update={"answers": parts[0].sources[0].reference, "parts": tuple(one.id for one in parts)}
        )

    return _rewrite_each(submission, rewrite)


def with_first_issue(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Point a trust bank's affirmation of a reissued line, such as C1/1002, at the broker's line C1/2."""

    def rewrite(message: TrustBankAffirmation) -> Message:
        if (cited := _find_cited_line(connection, message)) is None:
            return message
        return message.model_copy(update={"answers": f"{cited[0]}/{(cited[1] - 1) % FUNDS_MAX + 1}"})

    return _rewrite_each(submission, rewrite)


def with_current_lines(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Renumber the lines that a trust bank affirms: the matching drops those that another message repeats."""
    return _rewrite_each(submission, lambda one: _renumber(connection, one))


def _rewrite_each(submission: Submission, rewrite: Callable[[TrustBankAffirmation], Message]) -> Submission:
    messages = (rewrite(one) if isinstance(one, TrustBankAffirmation) else one for one in submission.messages)
    return submission.model_copy(update={"messages": tuple(messages)})


def _renumber(connection: sqlite3.Connection, message: TrustBankAffirmation) -> TrustBankAffirmation:
    if (cited := _find_cited_line(connection, message)) is None:
        return message
    whole, number = cited
    confirmation = find_confirmation(connection, message, whole)
    half = next(find_sides_by_reference(connection, pair_key(message), Role.BROKER, whole), None)
    if confirmation is None or half is None or number > len(confirmation.funds):
        return message
    if has_history(connection, half):
        return message  # matching/6 numbers the lines as they came
    fund = confirmation.funds[number - 1]
    wanted = account_key(fund.account), str(fund.price.value)
    for source in (one.source for one in half.statements if one.source.reference == whole):
        for now, line in enumerate(iter_fund_lines(connection, half, source), start=1):
            if (line.account, line.figures.values.get("price")) == wanted:
                return message.model_copy(update={"answers": f"{whole}/{now}"})
    return message


def _find_cited_line(connection: sqlite3.Connection, message: TrustBankAffirmation) -> tuple[str, int] | None:
    """Return the reference and line number, from 1, that an affirmation cites; None for a whole message."""
    whole, number = whole_reference(message.answers)
    if not number or find_message_records(connection, pair_key(message), Role.BROKER, message.answers):
        return None
    is_known = find_message_records(connection, pair_key(message), Role.BROKER, whole)
    return (whole, number) if is_known else None
