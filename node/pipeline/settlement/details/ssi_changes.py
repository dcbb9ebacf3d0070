"""Find the instructions that a change of SSIs concerns, and mark the sent ones that it contradicts."""

import hashlib
import json
import sqlite3
from typing import Final

from pydantic import BaseModel

from canonical.settlement.next_step import Standing
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.network_file import Network
from node.core.store.due_marks import DueWork, Task
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.publishing import workload
from node.pipeline.settlement.details.contradictions import Contradiction, differs_from_ssi, mark_contradicted
from node.pipeline.settlement.details.ssi_enrichment import choose_ssi
from node.pipeline.settlement.records.due_work import DueWorkQueue
from node.pipeline.settlement.records.records import WAS_SENT, find_instruction
from node.pipeline.settlement.records.withdrawals import withdraw_queued
from node.pipeline.ssis.ssi import SsiUpdate, find_ssis

_YET_TO_SETTLE: Final = """FROM instruction WHERE institution = ?1 AND standing = 'instructed'
    AND settlement_date >= (
        SELECT date(time / 1000000, 'unixepoch', '-1 day') FROM archive WHERE time > 0
        ORDER BY sequence DESC LIMIT 1)
"""
_OF_FUNDS: Final = f"""SELECT reference, trade, substr(account, instr(account, ':') + 1) AS fund, {WAS_SENT}
    {_YET_TO_SETTLE} AND (?2 OR fund IN (SELECT value FROM json_each(?3)))
    ORDER BY +position, trade"""  # noqa: S608 - constants


class _Review(BaseModel):
    """A portion of the instructions that were sent before a change, with their funds' SSIs around it."""

    references: list[str]
    before: list[StandingDetail]
    after: list[StandingDetail]


def review_ssi_change(
    connection: sqlite3.Connection, lei: str, update: SsiUpdate, due_work: DueWorkQueue
) -> list[str]:
    """Have the sent instructions reviewed that a change concerns; return the trades of the unsent ones."""
    funds = {one.account for one in set(update.after) ^ set(update.before)}
    if not funds:
        return []
    statement = declare(_OF_FUNDS, "delivery instruction")
    rows = fetch_all(connection, statement, lei, None in funds, json.dumps(list(funds)))
    sent = [(reference, fund) for reference, _, fund, was_sent in rows if was_sent]
    for first in range(0, len(sent), workload.DUE_PORTION):
        portion = dict(sent[first : first + workload.DUE_PORTION])
        accounts = {None, *portion.values()}
        before, after = ([one for one in book if one.account in accounts] for book in update)
        detail = _Review(references=list(portion), before=before, after=after).model_dump_json()
        name = hashlib.sha256(detail.encode()).hexdigest()
        due_work.add(connection, [DueWork(lei, Task.REVIEW, name, detail)])
    return [trade for _, trade, _, was_sent in rows if not was_sent]


def review_sent(connection: sqlite3.Connection, network: Network, sp: str, detail: str) -> int:
    """Mark the instructions of a due review that their SSIs now contradict; return the review's size.

    One that is still in provider `sp`'s queue is withdrawn at once, so that the counterparty's waits too.
    """
    review = _Review.model_validate_json(detail)
    for reference in review.references:
        record = find_instruction(connection, reference)
        if record is None or record.standing is not Standing.INSTRUCTED:
            continue
        sent = record.instruction
        if choose_ssi(review.after, sent) == choose_ssi(review.before, sent):
            continue
        # The present SSI decides, because a later change may have been reviewed first.
        ssi = choose_ssi(find_ssis(connection, record.institution, sent.account.code), sent)
        differs = differs_from_ssi(sent, ssi)
        mark_contradicted(connection, reference, Contradiction.SSI, applies=differs)
        if differs:
            withdraw_queued(connection, network, sp, record)
    return len(review.references)


def list_unsettled_trades(connection: sqlite3.Connection, lei: str, counterparty: str) -> list[str]:
    """List a firm's trades with one counterparty that have an instruction which is yet to settle."""
    query = f"""SELECT trade {_YET_TO_SETTLE} GROUP BY trade
        HAVING expand(instruction) ->> '$.counterparty.lei' = ?2"""
    return [trade for (trade,) in fetch_all(connection, declare(query, "instruction"), lei, counterparty)]
