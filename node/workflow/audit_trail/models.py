"""An entry of the audit trail, and the search for entries."""

from dataclasses import dataclass
from datetime import date, datetime
from enum import StrEnum
from typing import Final, Literal

from node.core.base.output_model import OutputModel
from node.workflow.users.guest_users import GuestOrigin

ENTRIES_MAX: Final = 200
TEXT_CHARACTERS_MAX: Final = 128


class AuditOutcome(StrEnum):
    """The result of an action. lapsed: what it would change had changed first. expired: never answered."""

    DONE = "done"
    SENDING = "sending"
    AWAITING_APPROVAL = "awaiting_approval"
    REJECTED = "rejected"  # by the colleague who had to approve it
    WITHDRAWN = "withdrawn"
    REPLACED = "replaced"  # by its author's later proposal
    AUTHOR_REMOVED = "author_removed"
    LAPSED = "lapsed"
    EXPIRED = "expired"
    NOT_ON_LEDGER = "not_on_ledger"  # the node or the matching refused its messages


class AuditStep(OutputModel):
    """One user's part in an action. login: empty for notes; `client NAME` for a system that used the API.

    at: in the network's time zone. comment: a reason, or a note's text. position: of the record on the
    ledger; absent while it is on its way there, and for the decision on an SSI.
    """

    name: str
    login: str = ""
    at: datetime
    comment: str = ""
    position: int | None = None


class AuditChange(OutputModel):
    """One value that an action changes, or would have changed. An empty value was not stated.

    reference: of the message; for an SSI, the trades that it applies to. fund: empty for the whole trade.
    """

    reference: str = ""
    fund: str = ""
    field: str
    before: str
    after: str


class AuditEntry(OutputModel):
    """One action of a user, with the colleague's decision if it needed approval.

    action: one of the kinds of /acts; or upload, ssi, guests, rules, dismiss, note, taken, handed_back,
    reminder. trade: its id. references: yours for the trade. file: an upload's name.
    rejected: the user who ended a proposal without effect; `outcome` says how.
    guest: the name of the guest whose side it is. origin: "entered" by your staff, or sent by the guest's
    user ("link") or system ("file").
    """

    action: str
    outcome: AuditOutcome
    channel: Literal["page", "bulk", "api"] | None = None
    by: AuditStep
    approved: AuditStep | None = None
    rejected: AuditStep | None = None
    trade: str = ""
    references: tuple[str, ...] = ()
    counterparty: str = ""
    counterparty_references: tuple[str, ...] = ()
    file: str = ""
    changes: tuple[AuditChange, ...] = ()
    guest: str | None = None
    origin: GuestOrigin | None = None


class AuditPage(OutputModel):
    """A page of the audit trail, the latest first. next: the `before` of the next page; none on the last."""

    entries: tuple[AuditEntry, ...]
    next: int | None


@dataclass(frozen=True, slots=True)
class AuditSearch:
    """A search in the audit trail. person, first and last apply to the action or to the decision on it.

    person: words from a name or login. trade: any reference, or an id. before: a ledger position.
    """

    person: str = ""
    trade: str = ""
    first: date | None = None
    last: date | None = None
    before: int | None = None
    limit: int = 50
