"""Reads the records of agreed trades, each stored with the result that starts its revision.

Releases before 0.5.0 stored none. A trade's last revision is then reconstructed from the matching's state,
which is archived with the trade, and a superseded one from its messages.
"""

import sqlite3

from canonical.agreed.builder import build_agreed, is_agreement
from canonical.agreed.from_messages import rebuild_trade
from canonical.agreed.record import AgreedTrade
from canonical.result import Result, TradeStatus
from node.core.store import decrypted_table, outcome_table
from node.core.store.agreed_encoding import decode_agreed, encode_agreed
from node.pipeline.history.sides import open_state
from node.pipeline.history.trade_results import gives_trade_state, is_reply_only, iter_results


def load_agreed(connection: sqlite3.Connection, result: Result) -> AgreedTrade | None:
    """Return the revision in force at a result; None if nothing is agreed there, or its day is destroyed."""
    if not is_agreement(result) and result.status is not TradeStatus.CHANGE_REQUESTED:
        return None
    return load_last_revision(connection, result.trade, result.position)


def find_agreed(connection: sqlite3.Connection, trade: str) -> AgreedTrade | None:
    """Return the revision in force at a trade's last released result."""
    results = map(Result.model_validate_json, iter_results(connection, trade))
    last = next((one for one in results if not is_reply_only(one)), None)
    return load_agreed(connection, last) if last is not None else None


def list_revisions(connection: sqlite3.Connection, trade: str) -> list[AgreedTrade]:
    """List a trade's released revisions, oldest first."""
    results = filter(states_agreement, outcome_table.released_results(connection, trade))
    records = (load_agreed(connection, one) for one in results)
    return list({one.position: one for one in records if one is not None}.values())


def load_last_revision(connection: sqlite3.Connection, trade: str, position: int) -> AgreedTrade | None:
    """Return a trade's last revision up to a ledger position, even if it has been cancelled since."""
    found = _find_start(connection, trade, position)
    if isinstance(found, Result):
        return _reconstruct(connection, found)
    return decode_agreed(found) if found != outcome_table.NO_RECORD else None


def preserve_reconstruction(connection: sqlite3.Connection, trade: str, position: int) -> None:
    """Store the record of a trade that an earlier release agreed, before an entry edits its lines."""
    found = _find_start(connection, trade, position)
    if isinstance(found, Result) and (record := _reconstruct(connection, found)) is not None:
        outcome_table.set_agreed(connection, found.id, encode_agreed(record))


def states_agreement(result: Result) -> bool:
    """Return whether a result lists all funds of a trade on which both sides agree."""
    return is_agreement(result) and _states_trade(result)


def _states_trade(result: Result) -> bool:
    is_standing = result.deadline is not None or result.status is TradeStatus.CHANGE_REQUESTED
    return not is_standing and gives_trade_state(result)


def _find_start(connection: sqlite3.Connection, trade: str, position: int) -> str | Result:
    """Return the last stored record up to a position, or the result for which an earlier release had none."""
    for record, text in outcome_table.list_agreed(connection, trade, position):
        if record is not None:
            return record
        if states_agreement(result := Result.model_validate_json(text)):
            return result
    return outcome_table.NO_RECORD


def _reconstruct(connection: sqlite3.Connection, result: Result) -> AgreedTrade | None:
    results = [
        Result.model_validate_json(one) for one in iter_results(connection, result.trade, unreleased=True)
    ]
    if any(one.position > result.position and _states_trade(one) for one in results):
        past = (one for one in reversed(results) if one.position <= result.position)
        sources = (each for one in past for each in (one.block.sources, *(f.sources for f in one.funds)))
        raws = dict.fromkeys(source.raw for each in sources for source in each)
        submissions = [
            one for raw in raws for one in decrypted_table.submissions_of(connection, raw, distinct=True)
        ]
        record = rebuild_trade(result, submissions)
    else:
        record = build_agreed(open_state(connection), result)
    return record and record.model_copy(update={"is_reconstructed": True})
