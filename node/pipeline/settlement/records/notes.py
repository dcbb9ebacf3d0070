"""Settlement records that an institution's providers share on the ledger, readable only by them."""

import re
from datetime import date
from typing import Annotated, Literal, TypeAlias

from pydantic import Field, TypeAdapter

from canonical.base import Canonical
from canonical.settlement.allegement import AllegementReport
from canonical.settlement.answer import CustodianAnswer
from canonical.settlement.identifiers import name_stand_in
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing


class CustodianResponseNote(Canonical):
    """Ledger note with a custodian's response, received by message or entered by a user."""

    said: Literal["answered"] = "answered"
    answer: CustodianAnswer


class AllegementNote(Canonical):
    """Ledger note with a custodian's settlement allegement, or its end. It waits for ALLEGEMENTS."""

    said: Literal["alleged"] = "alleged"
    report: AllegementReport


class RecordedResponse(Canonical):
    """A custodian's response with its ledger position, and the business day it is destroyed with.

    part: its place in a pack of answers. None for 0.
    """

    position: int
    day: date
    answer: CustodianAnswer
    part: int | None = None


class HandoverInstruction(Canonical):
    """A past instruction and its responses, handed over to an institution's new provider."""

    said: Literal["told"] = "told"
    trade: str
    account: str
    number: int
    position: int
    latest: int
    standing: Standing
    instruction: SettlementInstruction
    answers: tuple[RecordedResponse, ...]


class InstructingNotice(Canonical):
    """Ledger document: the institution instructs custodians for trades agreed from position `since`.

    A negative `since` ends instructing at that position. Older releases read and ignore that.
    """

    since: int


BEGUN = TypeAdapter(InstructingNotice)
SettlementNote: TypeAlias = CustodianResponseNote | HandoverInstruction | AllegementNote
NOTE: TypeAdapter[SettlementNote] = TypeAdapter(Annotated[SettlementNote, Field(discriminator="said")])


def name_reversal(instruction: str, number: int) -> str:
    """Return the reference of a reversal that a person records in a custodian's place."""
    return f"R{number}-{instruction[4:]}"


def has_manual_reference(answer: CustodianAnswer) -> bool:
    """Return whether a note's response has one of those references, and so is not from the custodian.

    The ledger marks it only in this way, because release 0.6.0 cannot read a note with a further field.
    """
    if answer.takes_back and (numbered := re.match(r"R([0-9]+)-", answer.reference)):
        return answer.reference == name_reversal(answer.about, int(numbered[1]))
    return answer.reference == name_stand_in(answer.about)
