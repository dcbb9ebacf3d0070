"""Link users' recorded actions with the messages on the ledger, in both directions.

Only the ledger's data is used, so every provider of a firm finds the same, also after a restore.
"""

import hashlib
import json
import sqlite3
import string
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from pydantic import TypeAdapter, ValidationError

from canonical.message import Message
from canonical.submission import SUBMISSION, Submission
from node.core.store import decrypted_table
from node.core.store.store import fetch_all
from node.pipeline.clients.staff import parse_staff_messages
from node.pipeline.clients.stored_upload import digest_upload_source, unpack_upload
from node.pipeline.settlement.checks.late_releases import ADVANCE_ANSWER
from node.pipeline.tables.base.limits import ROWS_MAX
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind, build_decision_id
from node.pipeline.trade_view.trade_ids import list_halves
from node.workflow.action_handlers.rule_changes import RULE_CHANGE
from node.workflow.trade_actions.restatement import Group
from node.workflow.uploads.approval import WHOLE_UPLOAD, decode_upload

_STEM: Final = 14  # characters that the references of one action's messages share
_NUMBERS: Final = string.digits + string.ascii_uppercase
_UPLOADS_NEAR: Final = 20  # an upload's record reaches the ledger just before its messages
_GROUPS: TypeAdapter[tuple[Group, ...]] = TypeAdapter(tuple[tuple[Message, ...], ...])
_BY_ID: Final = "SELECT deed FROM deed WHERE institution = ? AND id = ?"
DISMISSAL: Final = "dismiss"  # of an item in the work queue
_SENDING: Final = f"""
    +institution = ? AND deed ->> 'did' IN ('acted', 'approved')
    AND ifnull(deed ->> 'act', '') NOT IN ('{DISMISSAL}', '{RULE_CHANGE}', '{ADVANCE_ANSWER}')
"""
_OF_TRADES: Final = f"""
    SELECT deed FROM deed WHERE trade IN (SELECT value FROM json_each(?)) AND {_SENDING} ORDER BY position
"""  # noqa: S608 - constants
_UPLOADS: Final = tuple(
    f"SELECT deed FROM deed WHERE trade = ? AND {_SENDING} AND position {side} LIMIT ?"  # noqa: S608 - constants
    for side in ("< ? ORDER BY position DESC", "> ? ORDER BY position")
)


class Authors(NamedTuple):
    """The action that sent a message, and its approval if it needed one."""

    action: UserAction
    approval: UserAction | None


def find_accepted(connection: sqlite3.Connection, sender: str, reference: str) -> list[Submission]:
    """Return a firm's submissions with a reference that the matching has accepted, in ledger order."""
    sources = decrypted_table.find_sources(connection, reference)
    return _accepted(connection, sender, sources) if sources else []


def list_sent(connection: sqlite3.Connection, action: UserAction) -> list[Submission]:
    """Return the accepted submissions that an action or an upload has sent."""
    if action.trade == WHOLE_UPLOAD:
        return _accepted(connection, action.institution, _upload_sources(_upload_digest(action)))
    found = dict[str, Submission]()
    for stem in dict.fromkeys(action.offer[:end] for end in (_STEM + 1, _STEM)):
        for reference in _numbered(stem, len(action.offer)):
            if not (more := find_accepted(connection, action.institution, reference)):
                break
            found |= {one.source: one for one in more}
    return list(found.values())


def list_proposed(action: UserAction) -> tuple[Group, ...]:
    """Return the messages that a proposal holds; none if they follow from the trade's state."""
    try:
        if action.trade != WHOLE_UPLOAD:
            return _GROUPS.validate_json(action.messages or "[]")
        head, _ = unpack_upload(decode_upload(action.messages))
        trades = head.trades if head is not None else []
        return tuple(parse_staff_messages(one.messages) for one in trades)
    except ValidationError:  # written by a later release at another provider
        return ()


def find_authors(
    connection: sqlite3.Connection, institution: str, trade: str, sent: Sequence[tuple[int, Submission]]
) -> dict[int, Authors]:
    """Return the users behind a firm's submissions on a trade, by position; its systems' have none."""
    rows = fetch_all(connection, _OF_TRADES, json.dumps(list_halves(connection, [trade])), institution)
    by_stem = {one.offer[:_STEM]: one for one in (UserAction.model_validate_json(text) for (text,) in rows)}
    found = dict[int, Authors]()
    for position, submission in sent:
        record = by_stem.get(submission.messages[0].reference[:_STEM])
        if record is not None:
            authors = _with_proposal(connection, record)
        else:
            authors = _find_uploader(connection, institution, position, submission.source)
        if authors is not None:
            found[position] = authors
    return found


def find_decision(connection: sqlite3.Connection, proposal: UserAction) -> tuple[UserAction, int] | None:
    """Return the approval or rejection of a proposal that the ledger has, with its position."""
    query = "SELECT deed, position FROM deed WHERE institution = ? AND id = ?"
    rows = fetch_all(connection, query, proposal.institution, build_decision_id(proposal.id))
    return next(((UserAction.model_validate_json(text), position) for text, position in rows), None)


def _find_uploader(
    connection: sqlite3.Connection, institution: str, position: int, source: str
) -> Authors | None:
    for query in _UPLOADS:
        for (text,) in fetch_all(connection, query, WHOLE_UPLOAD, institution, position, _UPLOADS_NEAR):
            authors = _with_proposal(connection, UserAction.model_validate_json(text))
            if authors is not None and source in _upload_sources(_upload_digest(authors.action)):
                return authors
    return None


def _with_proposal(connection: sqlite3.Connection, record: UserAction) -> Authors | None:
    if record.did is UserActionKind.ACTED:
        return Authors(record, None)
    rows = fetch_all(connection, _BY_ID, record.institution, record.about)
    return next((Authors(UserAction.model_validate_json(text), record) for (text,) in rows), None)


def _accepted(connection: sqlite3.Connection, sender: str, sources: Iterable[str]) -> list[Submission]:
    texts = decrypted_table.list_accepted_texts(connection, sources, sender)
    return [SUBMISSION.validate_json(text) for text in dict.fromkeys(texts)]


def _numbered(stem: str, length: int) -> Iterator[str]:
    """Yield the references that `assign_references` gives to an action's messages, in order."""
    if length - len(stem) <= 1:
        yield from ((stem + one)[:length] for one in _NUMBERS)
    else:
        yield from (stem + tens + ones for tens in _NUMBERS for ones in _NUMBERS)


def _upload_digest(action: UserAction) -> str:
    """Return the digest of a stored upload: a proposal holds the upload, and any other's id names it."""
    if action.did is UserActionKind.PROPOSED:
        return digest_upload_source(decode_upload(action.messages))
    return "".join(action.id.split(":")[2:3])


@lru_cache(maxsize=4 * _UPLOADS_NEAR)
def _upload_sources(digest: str) -> frozenset[str]:
    """Return every source that the trades of an upload can have, as the message parser derives them."""
    numbered = (hashlib.sha256(f"{digest}/{number}".encode()).hexdigest() for number in range(ROWS_MAX))
    return frozenset((digest, *numbered))
