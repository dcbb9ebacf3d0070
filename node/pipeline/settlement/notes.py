"""Settlement records that an institution's providers share on the ledger, readable only by them."""

from datetime import date
from typing import Annotated, Literal

from pydantic import Field, TypeAdapter

from canonical.base import WHOLE_NUMBER_MAX, Canonical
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


class InheritedFundNote(Canonical):
    """A fund's instructions as a release before 0.5.0 recorded them. Those releases skip this note.

    upto: the position of the trade's last result on which that release acted.
    """

    said: Literal["inherited"] = "inherited"
    upto: Annotated[int, Field(ge=0, le=WHOLE_NUMBER_MAX)]
    instructions: Annotated[tuple[HandoverInstruction, ...], Field(min_length=1)]


class InstructingNotice(Canonical):
    """Ledger document: the institution instructs custodians for trades agreed from position `since`.

    A negative `since` ends instructing at that position. Older releases read and ignore that.
    """

    since: int


BEGUN = TypeAdapter(InstructingNotice)
NOTE: TypeAdapter[CustodianResponseNote | HandoverInstruction | InheritedFundNote] = TypeAdapter(
    Annotated[CustodianResponseNote | HandoverInstruction | InheritedFundNote, Field(discriminator="said")]
)
