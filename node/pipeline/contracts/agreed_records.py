"""The records of agreed trades that are stored with results: attested from matching/6 on, else built here."""

import sqlite3

from pydantic import ValidationError

from canonical.agreed.builder import build_agreed
from canonical.agreed.revisions import find_amendment, is_locked, keep_unamended_funds
from canonical.contracts import WITH_AGREED_TRADE
from canonical.contracts.facade import read_after
from canonical.contracts.state import Decision, View
from canonical.message import TrustBankAffirmation
from canonical.result import Result
from node.core.store.agreed_encoding import encode_agreed
from node.core.store.internal_errors import raise_error_alarm
from node.core.store.outcome_table import NO_RECORD, NO_REVISION, previous_result
from node.pipeline.contracts.matcher import MatchedSubmission
from node.pipeline.history.agreed_trades import (
    load_agreed,
    load_last_revision,
    preserve_reconstruction,
    states_agreement,
)
from node.pipeline.history.generated_references import index_confirmations


def build_records(connection: sqlite3.Connection, before: View, matched: MatchedSubmission) -> dict[str, str]:
    """Return the column `outcome.agreed` of an entry's results, by id. before: the state before the entry."""
    records = {}
    for result in matched.decision.outcomes:
        if isinstance(result, Result):
            try:
                records[result.id] = _build_record(connection, before, matched, result)
            except ValidationError as error:  # such as fees whose sum has too many digits; matching goes on
                subject = f"recording the agreed figures of trade {result.trade}"
                raise_error_alarm(connection, subject, "It is not instructed until it is amended", error)
                records[result.id] = NO_RECORD
    return records


def without_records(matched: MatchedSubmission) -> MatchedSubmission:
    """Take the attested records out of an entry's results, which are read far more often."""
    outcomes = list(matched.decision.outcomes)
    for number, one in enumerate(outcomes):
        if isinstance(one, Result) and one.agreed is not None:
            outcomes[number] = one.model_copy(update={"agreed": None})
    decision = Decision(matched.decision.changes, tuple(outcomes))
    return matched._replace(decision=decision)


def _build_record(
    connection: sqlite3.Connection, before: View, matched: MatchedSubmission, result: Result
) -> str:
    after = read_after(before, matched.decision.changes)
    if was_agreed := is_locked(before, result.trade):
        preserve_reconstruction(connection, result.trade, result.position)
    if result.agreed is not None:
        attested = result.agreed.model_copy(update={"trade": result.trade})  # the store's id may be qualified
        if result.waiting is not None:
            index_confirmations(connection, attested)
        return encode_agreed(attested, matched.digests)
    if result.contract.partition(":")[0] in WITH_AGREED_TRADE:
        # A judgement about a destroyed day gives a status and no figures.
        return NO_RECORD if states_agreement(result) and not result.funds and not was_agreed else NO_REVISION
    amendment = find_amendment(before, after, result.trade) if was_agreed else None
    if not states_agreement(result) or (was_agreed and amendment is None):
        return NO_REVISION
    if _only_affirms_revision(connection, matched, result):
        return NO_REVISION
    if (record := build_agreed(after, result, matched.entry, matched.rules)) is None:
        return NO_RECORD
    if amendment is not None and (previous := load_last_revision(connection, result.trade, result.position)):
        record = keep_unamended_funds(record, previous, (*amendment.messages, *matched.submission.messages))
    return encode_agreed(record)


def _only_affirms_revision(
    connection: sqlite3.Connection, matched: MatchedSubmission, result: Result
) -> bool:
    """Return whether an entry is a trust bank's affirmation of figures that are recorded already."""
    if not all(isinstance(one, TrustBankAffirmation) for one in matched.submission.messages):
        return False
    previous = previous_result(connection, result)
    record = load_agreed(connection, previous) if previous is not None and previous.waiting else None
    return record is not None and not record.is_reconstructed
