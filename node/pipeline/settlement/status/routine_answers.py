"""Recognise the custodians' answers that leave a fund's plan as it is, which are nearly all.

An answer is *routine* if it only says "accepted", "being processed" or "matched", without a reason. While a
dispatched instruction has no other answers, they change neither its standing nor anything that the trade
index shows. Such an answer is stored, and nothing else happens.
"""

import sqlite3
from typing import Final

from canonical.encoding import canonical_bytes
from canonical.settlement.answer import CustodianAnswer, Stage
from canonical.settlement.instruction import Function
from canonical.settlement.next_step import Standing
from node.core.store.instruction_table import DELIVERED, IS_IN_TRANSIT
from node.core.store.outcome_table import HAS_LATER_RESULT
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.settlement.records.records import InstructionRecord

_IS_NOTABLE: Final = f"""({{0}} ->> '$.settled' IS NOT NULL OR EXISTS (
    SELECT 1 FROM json_each({{0}}, '$.statuses') AS status WHERE json_array_length(status.value, '$.reasons')
    OR status.value ->> '$.stage' NOT IN ('{Stage.ACCEPTED}', '{Stage.PROCESSING}', '{Stage.MATCHED}')))
"""  # noqa: S608 - constants
_ANSWERS: Final = """SELECT 1 FROM custodian_answer AS answered
    WHERE answered.institution = instruction.institution
    AND answered.about IN (instruction.reference, instruction.taken_back)"""
_IS_NOT_ROUTINE: Final = f"answered.about = taken_back OR {_IS_NOTABLE.format('answered.answer')}"
HAS_NOTABLE_ANSWER: Final = f"EXISTS ({_ANSWERS} AND ({_IS_NOT_ROUTINE} OR {DELIVERED} IS 0))"
"""SQL condition on a row of `instruction`. Any answer is notable while only it proves the delivery."""

# Any answer ends a hold, a takeover or a transit of its instruction, because the custodian evidently has it.
_DISPATCHED: Final = f"""SELECT 1 FROM instruction WHERE reference = ?1 AND +institution = ?2
    AND instr(dispatched, '{Function.NEW}') AND NOT {IS_IN_TRANSIT}
    AND NOT EXISTS (SELECT 1 FROM hold WHERE hold.reference = ?1)
    AND NOT EXISTS (SELECT 1 FROM due_message WHERE due_message.reference = ?1)
    AND NOT EXISTS (SELECT 1 FROM inherited_instruction AS inherited WHERE inherited.reference = ?1)
"""  # noqa: S608 - constants
_ROUTINE: Final = f"""{_DISPATCHED} AND standing IN ('{Standing.INSTRUCTED}', '{Standing.CANCELLING}')
    AND NOT {_IS_NOTABLE.format("?3")} AND NOT EXISTS ({_ANSWERS} AND ({_IS_NOT_ROUTINE}))"""
_UP_TO_DATE: Final = f"{_DISPATCHED} AND standing = '{Standing.INSTRUCTED}' AND NOT {HAS_LATER_RESULT}"


def is_routine(connection: sqlite3.Connection, lei: str, answer: CustodianAnswer) -> bool:
    """Return whether an answer only needs to be stored. A cancellation of the trade does not change that."""
    if answer.settled is not None:  # the query would say the same
        return False
    statement, text = declare(_ROUTINE, "instruction", text=1), canonical_bytes(answer).decode()
    return bool(fetch_all(connection, statement, answer.about, lei, text))


def keeps_plan(connection: sqlite3.Connection, record: InstructionRecord) -> bool:
    """Return whether a fund needs no new plan after an answer. Ask before the new standing is stored.

    That holds for a live instruction that follows its trade's last result, if it is still live or has settled
    as instructed. After a later result, the plan must compare what has settled with what is agreed now.
    """
    if record.standing is not Standing.INSTRUCTED and record.settled is not record.instruction:
        return False
    statement = declare(_UP_TO_DATE, "instruction outcome", text=1)
    return bool(fetch_all(connection, statement, record.instruction.reference, record.institution))
