"""Settlement records that an institution's providers share on the ledger, readable only by them."""

from datetime import date
from typing import Annotated, Literal

from pydantic import Field, TypeAdapter

from canonical.base import Canonical
from canonical.settlement.answer import CustodianAnswer
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing


class CustodianResponseNote(Canonical):
    """Ledger note with a custodian's response, received by message or entered by a user."""

    said: Literal["answered"] = "answered"
    answer: CustodianAnswer


class RecordedResponse(Canonical):
    """A custodian's response with its ledger position, and the business day it is destroyed with."""

    position: int
    day: date
    answer: CustodianAnswer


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
NOTE: TypeAdapter[CustodianResponseNote | HandoverInstruction] = TypeAdapter(
    Annotated[CustodianResponseNote | HandoverInstruction, Field(discriminator="said")]
)
