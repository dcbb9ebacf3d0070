"""The ledger's records of how a firm manages its users of the page. node.workflow.users applies them.

Each is a private document that only this provider can read, so a restored node and a standby know every
leaver. It has the kind of SSI documents, because an earlier release cannot start with an unknown kind.
"""

import sqlite3
from typing import Annotated, Final, Literal

import structlog
from pydantic import Field, TypeAdapter, ValidationError

from canonical.base import Canonical, Term
from canonical.encoding import canonical_bytes
from node.consortium.encryption.document import DocumentKind, PrivateDocument, encrypt_document, new_document
from node.consortium.network_state.state import NetworkState
from node.core.keys.node_keys import parse_encryption_key
from node.core.ledger.entry import DocumentEntry
from node.core.store.store import fetch_all, save_setting
from node.pipeline.clients.permissions import PageRole

_HEAD: Final = b"people\n"
_STORED: Final = "SELECT value FROM setting WHERE name > 'people/' AND name < 'people0'"
_COUNT: Final = "SELECT COUNT(*) FROM setting WHERE name > 'people/' AND name < 'people0'"

log = structlog.get_logger(__name__)


class PeopleAction(Term):
    """A change to a user. A reset ends password and second factor, and invites the user again.

    A grant gives roles to a user of the provider's desk, in place of earlier ones. A revocation ends them.
    """

    ADD = "add"
    ROLES = "roles"
    RESET = "reset"
    REMOVE = "remove"
    GRANT = "grant"
    REVOKE = "revoke"


DESK_ACTIONS: Final = (PeopleAction.GRANT, PeopleAction.REVOKE)


class PeopleStep(Canonical):
    """A step by one person. at: microseconds since 1970. code: the digest of their invitation code."""

    person: str
    full_name: str
    at: int
    code: str | None = None


class PeopleProposal(Canonical):
    """A proposed change to the user `name`. roles_before, roles: as the proposer saw and wanted them.

    channel: a proposal on the page is also the first approval; the operator's removal needs none, nor does
    a grant that the firm has signed with its identity key.
    file_password: the digest of the password in the user's file, which a reset ends.
    """

    kind: Literal["proposal"] = "proposal"
    by: PeopleStep
    channel: Literal["page", "api", "operator", "signature"]
    action: PeopleAction
    name: str
    full_name: str
    roles_before: tuple[PageRole, ...] = ()
    roles: tuple[PageRole, ...] = ()
    second_factor: bool = False
    file_password: str = ""


class PeopleDecision(Canonical):
    """An administrator's approval or rejection of the proposal `about`."""

    kind: Literal["decision"] = "decision"
    by: PeopleStep
    about: str
    approves: bool


class AcceptedInvitation(Canonical):
    """The hash of the password that an invited user has chosen. about: the proposal."""

    kind: Literal["accepted"] = "accepted"
    by: PeopleStep
    about: str
    password: str


PeopleContent = Annotated[PeopleProposal | PeopleDecision | AcceptedInvitation, Field(discriminator="kind")]
_CONTENT: Final[TypeAdapter[PeopleContent]] = TypeAdapter(PeopleContent)


class PeopleRecord(Canonical):
    """A record as the ledger has it. id: of its document."""

    id: str
    institution: str
    position: int
    content: PeopleContent


def build_people_entry(state: NetworkState, sp: str, lei: str, content: PeopleContent) -> DocumentEntry:
    """Encrypt a record of a firm as a ledger entry for one of its providers."""
    text = _HEAD + canonical_bytes(content)
    keys = (one.encryption_key for one in state.now.by_lei[lei].delegations if one.sp == sp)
    document = new_document(state.id, lei, lei, DocumentKind.STANDING_DETAILS, text)
    return encrypt_document(document, [*map(parse_encryption_key, keys)])


def is_people_document(document: PrivateDocument) -> bool:
    """Return whether a document is a record about users."""
    return document.about is DocumentKind.STANDING_DETAILS and document.text.startswith(_HEAD)


def store_people_document(connection: sqlite3.Connection, position: int, document: PrivateDocument) -> None:
    """Store a record from the ledger."""
    name = document.id.hex()
    try:
        content = _CONTENT.validate_json(document.text.removeprefix(_HEAD))
    except ValidationError:
        log.warning("user_change_unreadable", document=name)
        return
    record = PeopleRecord(id=name, institution=document.broker, position=position, content=content)
    save_setting(connection, f"people/{name}", canonical_bytes(record).decode())


def count_people_records(connection: sqlite3.Connection) -> int:
    """Count the records of all firms."""
    return int(fetch_all(connection, _COUNT)[0][0])


def list_people_records(connection: sqlite3.Connection, lei: str = "") -> list[PeopleRecord]:
    """List the records of one firm, or of all, in ledger order."""
    rows = fetch_all(connection, f"{_STORED} AND ? IN ('', value ->> 'institution')", lei)
    return sorted((PeopleRecord.model_validate_json(text) for (text,) in rows), key=lambda one: one.position)
