"""A custodian's or depository's response to an instruction: its statuses, and the settled part."""

from datetime import date
from typing import Annotated

from pydantic import Field

from canonical.amounts import Money, Quantity
from canonical.base import Canonical, Term
from canonical.identifiers import Reference

STATUSES_MAX = 20
REASONS_MAX = 20

Text = Annotated[str, Field(max_length=2_000)]


class Stage(Term):
    """The status of an instruction or of its cancellation at the custodian (MT 25D, sese.024)."""

    ACCEPTED = "accepted"
    PROCESSING = "processing"
    REFUSED = "refused"
    MATCHED = "matched"
    UNMATCHED = "unmatched"
    PENDING = "pending"
    FAILING = "failing"  # the settlement date has passed
    CANCELLED = "cancelled"
    CANCEL_PENDING = "cancel_pending"
    CANCEL_REFUSED = "cancel_refused"
    CANCEL_ASKED = "cancel_asked"  # the counterparty wants to cancel, and needs our consent
    CHANGE_ASKED = "change_asked"


class Reason(Canonical):
    """The reason for a status. code: a standard code such as DMON. text: the custodian's narrative."""

    code: Annotated[str, Field(max_length=35)] = ""
    text: Text = ""


class CustodianStatus(Canonical):
    """One status in a custodian's response, with its reasons."""

    stage: Stage
    reasons: Annotated[tuple[Reason, ...], Field(max_length=REASONS_MAX)] = ()


class SettledPart(Canonical):
    """A full or partial settlement. remains: the quantity still to settle, if stated."""

    quantity: Quantity
    remains: Quantity | None = None
    amount: Money | None = None
    settled_on: date | None = None


class DifferingField(Canonical):
    """A field in which a confirmation differs from its instruction, with both values as text."""

    field: Annotated[str, Field(max_length=35)]
    confirmed: Text
    instructed: Text


class CustodianAnswer(Canonical):
    """One response from a custodian. about: the reference of the instruction or cancellation.

    takes_back: it reverses an earlier confirmation of settlement. discrepancies: as the receiving node has
    found them. Earlier answers have a sentence with the marker DIFFERS instead.
    """

    reference: Reference
    about: Reference
    statuses: Annotated[tuple[CustodianStatus, ...], Field(max_length=STATUSES_MAX)] = ()
    settled: SettledPart | None = None
    takes_back: bool = False
    discrepancies: Annotated[tuple[DifferingField, ...], Field(max_length=REASONS_MAX)] | None = None
