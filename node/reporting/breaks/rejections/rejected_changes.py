"""Decide when a rejected cancellation or replacement is resolved: only by an accepted change of its trade.

The trade that it meant is still live, so a new trade never resolves it. For example, a broker's cancellation
has a typo in its reference, and the rebooking follows under the same order. Both trades would settle, and the
rejection is the only sign of that.

If the rejected message's reference fits no trade, a change of its order's only older trade resolves it.
"""

import json
import re
import sqlite3
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from canonical.contracts.facade import CONSENT_KINDS
from canonical.message import Cancellation, Role
from canonical.problems import Problem
from canonical.result import Result
from node.core.store import decrypted_table, outcome_table
from node.pipeline.history.message_state import CANCELS, REPLACES, find_senders
from node.pipeline.trade_view.trade_ids import iter_linked_references

VERSIONS_MAX: Final = 20  # earlier versions of a changed message whose references are read
_CHANGE_MARK: Final = re.compile(
    rb"\b(?:CANC(?:ELL?(?:ED|ATION)?)?|CNCL|CXLD?|DELETED?|BUST(?:ED)?|VOID|AMD|AMEND(?:ED|MENT)?"
    rb"|CORRECT(?:ED|ION)?|REPL(?:ACE)?)\b|[\x01|](?:(?:20|71|666)=[12]|150=[GH])[\x01|]|"
    + b"|".join(
        re.escape(word.encode(one)) for word in ("取消", "訂正") for one in ("utf-8", "cp932", "euc_jp")
    ),
    re.IGNORECASE,
)
"""A table's action, or a FIX transaction type, that marks a change in text that could not be parsed."""


class RejectedChange(NamedTuple):
    """A rejected cancellation or replacement. target: the reference that it names; empty if unreadable."""

    target: str
    is_cancellation: bool


class AcceptedChange(NamedTuple):
    """A cancellation, a replacement, or a consent to the counterparty's, on the ledger.

    targets: the references of the changed message and its earlier versions.
    numbers: all its references and order numbers, and theirs. opened: the position of the first version.
    """

    position: int
    reference: str
    targets: frozenset[str]
    numbers: frozenset[str]
    opened: int


def read_rejected_change(
    connection: sqlite3.Connection, client: str, source: str, problems: Sequence[Problem]
) -> RejectedChange | None:
    """Return what a rejected message was to change; None if it was no change."""
    for submission in decrypted_table.submissions_of(connection, source):  # the matching has rejected it
        for one in submission.messages:
            if target := one.cancels if isinstance(one, Cancellation) else one.replaces:
                return RejectedChange(target, isinstance(one, Cancellation))
    echo = json.loads(find_senders(connection, source).get(client, ("", "{}"))[1])
    fields = {name for one in problems for name in (one.field, *one.path.split("."))}
    if CANCELS in echo or "cancels" in fields:
        return RejectedChange(echo.get(CANCELS, ""), is_cancellation=True)
    if echo.get(REPLACES) or "replaces" in fields:
        return RejectedChange(echo.get(REPLACES, ""), is_cancellation=False)
    return None


def list_change_rows(rows: Iterable[bytes]) -> frozenset[int]:
    """Return the numbers of the rows of an unparsed file that seem to cancel or correct a trade."""
    return frozenset(number for number, row in enumerate(rows) if _CHANGE_MARK.search(row))


def may_be_change(message: Mapping[str, Any]) -> bool:
    """Return whether a message's JSON is that of a cancellation, a replacement or a possible consent."""
    is_consent = message.get("kind") in CONSENT_KINDS
    return bool(is_consent or message.get("cancels") or message.get("replaces"))


def read_accepted_change(
    connection: sqlite3.Connection, sender: str, position: int, message: Mapping[str, Any]
) -> AcceptedChange | None:
    """Describe a change by its JSON and by the messages that it changes; None if it has changed nothing."""
    if outcome_table.is_rejected_at(connection, position):
        return None
    numbers = {message["reference"], *(link["value"] for link in message.get("links", ()))}
    named = message.get("cancels") or message.get("replaces")
    pending = [named] if named else sorted(_list_cancelled_references(connection, sender, position))
    if not pending:
        return None
    targets, count_max = set[str](), len(pending) + VERSIONS_MAX
    while pending and len(targets) < count_max:
        targets.add(target := pending.pop())
        found = decrypted_table.submissions_with(connection, target, sender)
        earlier = [one for each in found for one in each.messages]
        numbers.update(link.value for one in earlier for link in one.links)
        pending += sorted({one.replaces for one in earlier if one.replaces} - targets)
    firsts = (decrypted_table.find_first_position(connection, one, sender) for one in targets)
    opened = min((one for one in firsts if one is not None), default=position)
    return AcceptedChange(
        position, message["reference"], frozenset(targets), frozenset(numbers | targets), opened
    )


def has_other_block(connection: sqlite3.Connection, sender: str, change: AcceptedChange, before: int) -> bool:
    """Return whether a changed trade's order has a further live trade of the firm from before a position."""
    own = {change.reference, *change.targets}
    versions = (sent for name in own for sent in decrypted_table.submissions_with(connection, name, sender))
    for message in (sent.messages[0] for sent in versions):
        role = Role.BROKER if message.broker.lei == sender else Role.INVESTOR
        if any(map(own.isdisjoint, iter_linked_references(connection, message, role, before))):
            return True
    return False


def _list_cancelled_references(connection: sqlite3.Connection, sender: str, position: int) -> set[str]:
    """List a firm's references of the agreed trades that its consent at a position has cancelled."""
    found = set[str]()
    for trade in outcome_table.list_cancelled_at(connection, position):
        for result in map(
            Result.model_validate_json, outcome_table.agreed_texts_before(connection, trade, position)
        ):
            role = Role.BROKER if result.broker == sender else Role.INVESTOR
            sources = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
            found.update(one.reference for one in sources if one.author is role)
    return found
