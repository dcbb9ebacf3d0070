"""Figures that a firm has withdrawn from a trade. Taking the other side's afterwards counts as accepting."""

import sqlite3
from collections.abc import Iterable, Iterator
from typing import Final

from canonical.contracts.facade import Half
from canonical.message import Cancellation, Message
from canonical.submission import SUBMISSION
from node.acts.restating import Group
from node.history.by_reference import said_on_ledger
from node.store.store import each

# A firm's entries that changed the trade, or that cancelled a trade like it while the other side's stood.
_CHANGING: Final = """
    SELECT submission FROM said WHERE sender = ?1 AND fault IS NULL AND position IN (
        SELECT position FROM outcome WHERE trade = ?2
        UNION SELECT position FROM outcome INDEXED BY outcome_cancelled
        WHERE status IN ('CANC', 'CANA') AND position > ?3 AND status = 'CANC'
        AND json_extract(outcome, '$.broker') = ?4 AND json_extract(outcome, '$.investor') = ?5
        AND json_extract(outcome, '$.terms.trade_date') = ?6 AND json_extract(outcome, '$.terms.side') = ?7
        AND (json_extract(outcome, '$.terms.instrument.isin') = ?8
            OR json_extract(outcome, '$.terms.instrument.japan_code') = ?9)
    )
"""


def withdrawn_references(messages: Iterable[Message]) -> set[str]:
    """Return the references that messages cancel or replace."""
    names = (one.cancels if isinstance(one, Cancellation) else one.replaces for one in messages)
    return set(filter(None, names))


def withdrawn_from(connection: sqlite3.Connection, institution: str, theirs: Half) -> Iterator[Group]:
    """Yield the statements that a firm once had against the other side's, and has cancelled or replaced."""
    terms, security = theirs.terms, theirs.terms.instrument
    alike = (terms.trade_date.isoformat(), terms.side.value, security.isin, security.japan_code)
    trade = (theirs.id, theirs.opened, theirs.broker, theirs.investor)
    for (text,) in each(connection, _CHANGING, institution, *trade, *alike):
        messages = SUBMISSION.validate_json(text).messages
        for name in withdrawn_references(messages):
            for group in said_on_ledger(connection, name, institution, messages[0]):
                yield tuple(one for one in group if one.reference == name)
