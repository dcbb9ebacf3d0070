"""How the funds of a trade settle, as one of its sides sees it."""

import sqlite3
from dataclasses import dataclass, replace
from decimal import Decimal

from canonical.amounts import Money
from canonical.settlement.answer import CustodianAnswer, Stage
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing
from canonical.settlement.quantity_type import DOUBTS, KindDoubt
from canonical.settlement.reason_words import LACKING, in_words
from canonical.settlement.would_fail import Turn, lacking, who_acts
from node.settlement.answers import answers_about
from node.settlement.kind_holds import doubt_about
from node.settlement.missing_custodians import waiting
from node.settlement.settled_parts import settled_quantity
from node.store.store import each

_LAST = """
    SELECT account, reference, instruction, standing, EXISTS (
        SELECT 1 FROM instruction WHERE institution = ?1 AND trade = ?2 AND account = one.account
        AND number < one.number AND standing IN ('settled', 'kept')
    ) FROM instruction AS one
    WHERE institution = ?1 AND trade = ?2 AND number = (
        SELECT MAX(number) FROM instruction WHERE institution = ?1 AND trade = ?2 AND account = one.account
    ) ORDER BY account
"""
_NO_FILE = (
    "no custodian was told yet, as the service provider has no file of the one that holds the fund",
    "サービスプロバイダーにこのファンドのカストディアンの設定がなく、まだ指図していません",
)


@dataclass(frozen=True, slots=True)
class Settling:
    """The last instruction of a fund. stage: what its custodian said last. why: in English and Japanese.

    lacks: the details without which it was not sent. settled: how much has, so far.
    turn: who must act on what the custodian said last. custodian: its BIC, where known.
    is_second: the custodian settles the one before it after all, which it had cancelled.
    doubt: why it was not sent, where the kind of security is in doubt.
    """

    account: str
    reference: str
    uti: str
    standing: Standing
    stage: Stage | None
    why: tuple[tuple[str, str], ...]
    quantity: Decimal
    settled: Decimal
    net: Money
    lacks: tuple[str, ...] = ()
    turn: Turn = Turn.NOBODY
    custodian: str = ""
    is_second: bool = False
    doubt: KindDoubt | None = None


def settling(connection: sqlite3.Connection, institution: str, trade: str) -> tuple[Settling, ...]:
    """How each fund of a trade settles; nothing for a side that instructs nobody."""
    found = []
    held_here = {reference for reference, _ in waiting(connection)}
    for _, reference, text, standing, is_second in each(connection, _LAST, institution, trade):
        told = SettlementInstruction.model_validate_json(text)
        answers = answers_about(connection, institution, reference)
        one = replace(_settling(told, Standing(standing), answers), is_second=bool(is_second))
        if one.standing is Standing.INCOMPLETE and (doubt := doubt_about(connection, reference)):
            (reason, reason_ja), (step, step_ja) = DOUBTS[doubt]
            one = replace(one, doubt=doubt, lacks=(), why=((f"{reason}; {step}", f"{reason_ja}。{step_ja}"),))
        found.append(replace(one, why=(*one.why, _NO_FILE)) if reference in held_here else one)
    return tuple(found)


def _settling(told: SettlementInstruction, standing: Standing, answers: list[CustodianAnswer]) -> Settling:
    statuses = [status for answer in answers for status in answer.statuses]
    last = statuses[-1] if statuses else None
    lacks = lacking(told) if standing is Standing.INCOMPLETE else ()
    why = tuple(in_words(one.code, one.text) for one in last.reasons) if last is not None else ()
    return Settling(
        account=told.account.code,
        reference=told.reference,
        uti=told.uti,
        standing=standing,
        stage=last.stage if last is not None else None,
        why=(*why, *(LACKING[field] for field in lacks)),
        quantity=told.quantity,
        settled=settled_quantity(answers, told.quantity),
        net=told.net,
        lacks=lacks,
        turn=who_acts(last) if last is not None else Turn.NOBODY,
        custodian=(told.own.agent or "") if told.own is not None else "",
    )
