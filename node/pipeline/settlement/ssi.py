"""An institution's standing settlement instructions (SSIs), readable only by its own providers.

A change is a ledger document that the institution addresses to itself, so it outlives the day on which it was
written. It counts once a second user has approved it. Each decision is numbered above all that its provider
knew, so all providers derive the same SSIs in whatever order they read.
"""

import sqlite3
from collections.abc import Iterable, Iterator, Mapping
from datetime import date
from typing import Annotated, Literal, NamedTuple

import structlog
from pydantic import Field, TypeAdapter, ValidationError

from canonical.base import Canonical
from canonical.contracts import WITH_AGREED_TRADE
from canonical.encoding import canonical_bytes
from canonical.settlement.standing_details import Keys, StandingDetail
from node.consortium.encryption.document import DocumentKind, PrivateDocument, encrypt_document, new_document
from node.consortium.encryption.document_store import long_lived_readers
from node.consortium.network_state.state import NetworkState
from node.core.base.identity import is_same_person
from node.core.ledger.entry import DocumentEntry
from node.core.store.archive_table import count_entries
from node.core.store.store import fetch_all

DETAILS_MAX = 250  # SSIs per change, so that they fit in one document

log = structlog.get_logger(__name__)


class SsiProposal(Canonical):
    """A user's proposal to add or change SSIs. at: microseconds since 1970, UTC."""

    said: Literal["proposed"] = "proposed"
    person: Annotated[str, Field(min_length=1)]
    full_name: str
    at: int
    details: Annotated[tuple[StandingDetail, ...], Field(min_length=1, max_length=DETAILS_MAX)]


class SsiDecision(Canonical):
    """A second user's approval or rejection of an SSI proposal. about: its document id, in hex."""

    said: Literal["answered"] = "answered"
    person: Annotated[str, Field(min_length=1)]
    full_name: str
    at: int
    about: str
    approves: bool
    number: int


_SAID: TypeAdapter[SsiProposal | SsiDecision] = TypeAdapter(
    Annotated[SsiProposal | SsiDecision, Field(discriminator="said")]
)


class SsiChange(NamedTuple):
    """An SSI proposal with the first decision by another user, if any. id: of its document."""

    id: str
    proposed: SsiProposal
    answer: SsiDecision | None

    def is_by(self, name: str, full_name: str) -> bool:
        """Return whether this user made the proposal, under this login or at another provider."""
        return is_same_person((name, full_name), (self.proposed.person, self.proposed.full_name))


class ApprovedSsi(NamedTuple):
    """An approved SSI with the change that introduced it."""

    detail: StandingDetail
    change: SsiChange


def apply_ssi_document(connection: sqlite3.Connection, position: int, document: PrivateDocument) -> None:
    """Store an SSI proposal or decision from the ledger, and rebuild the institution's SSIs."""
    row = (document.id, document.broker, position, document.text.decode("utf-8", "replace"))
    connection.execute("INSERT OR IGNORE INTO standing_change VALUES (?, ?, ?, ?)", row)
    connection.execute("DELETE FROM standing_detail WHERE institution = ?", (document.broker,))
    connection.executemany(
        "INSERT INTO standing_detail VALUES (?, ?, ?)",
        (
            (document.broker, one.account or "", canonical_bytes(one).decode())
            for one, _ in list_approved_ssis(list_ssi_changes(connection, document.broker))
        ),
    )


def build_ssi_entry(
    register: NetworkState, institution: str, said: SsiProposal | SsiDecision
) -> DocumentEntry:
    """Encrypt an SSI proposal or decision as a ledger entry for the institution's providers."""
    sides = (institution, institution)
    document = new_document(register.id, *sides, DocumentKind.STANDING_DETAILS, canonical_bytes(said))
    return encrypt_document(document, long_lived_readers(register, *sides))


def supports_chains(connection: sqlite3.Connection, register: NetworkState) -> bool:
    """Return whether SSIs may have chains. An earlier release would skip them, and use the SSIs before."""
    contract = register.contracts.at(count_entries(connection)).contract
    return (contract or "").partition(":")[0] in WITH_AGREED_TRADE


def list_ssi_changes(connection: sqlite3.Connection, institution: str) -> tuple[SsiChange, ...]:
    """Return all SSI changes of an institution in order of decision, undecided ones last."""
    return _pair_decisions(dict(_read_proposals(connection, institution)))


def find_former_ssis(connection: sqlite3.Connection, institution: str, position: int) -> list[StandingDetail]:
    """Return an institution's SSIs at a ledger position; none if they have not changed since."""
    query = "SELECT id FROM standing_change WHERE institution = ? AND position > ?"
    later = {name.hex() for (name,) in fetch_all(connection, query, institution, position)}
    if not later:
        return []
    earlier = {name: one for name, one in _read_proposals(connection, institution) if name not in later}
    return [one.detail for one in list_approved_ssis(_pair_decisions(earlier))]


def _pair_decisions(said: Mapping[str, SsiProposal | SsiDecision]) -> tuple[SsiChange, ...]:
    answers = sorted(
        ((one.number, name, one) for name, one in said.items() if isinstance(one, SsiDecision)),
        key=lambda found: found[:2],
    )
    found = dict[str, SsiChange]()
    for _, _, answer in answers:
        proposed = said.get(answer.about)
        # Names are compared exactly here: every release must derive the same SSIs from the ledger. The node
        # that takes a response rejects the proposer under any spelling (SsiChange.is_by).
        if (
            isinstance(proposed, SsiProposal)
            and answer.about not in found
            and answer.person != proposed.person
            and answer.full_name != proposed.full_name
        ):
            found[answer.about] = SsiChange(answer.about, proposed, answer)
    waiting = (
        SsiChange(name, one, None)
        for name, one in said.items()
        if isinstance(one, SsiProposal) and name not in found
    )
    return (*found.values(), *sorted(waiting, key=lambda one: (one.proposed.at, one.id)))


def list_approved_ssis(every: Iterable[SsiChange]) -> tuple[ApprovedSsi, ...]:
    """Return the approved SSIs: the latest for each combination of keys and effective date."""
    found: dict[tuple[Keys, date], ApprovedSsi] = {}
    for change in every:
        if change.answer is not None and change.answer.approves:
            found |= {(one.keys, one.since): ApprovedSsi(one, change) for one in change.proposed.details}
    return tuple(found.values())


def find_ssis(connection: sqlite3.Connection, institution: str, account: str) -> list[StandingDetail]:
    """Return an institution's SSIs that may apply to a fund: its own, and those for all funds."""
    query = "SELECT detail FROM standing_detail WHERE institution = ? AND account IN ('', ?)"
    rows = fetch_all(connection, query, institution, account)
    return [StandingDetail.model_validate_json(text) for (text,) in rows]


def list_ssis(connection: sqlite3.Connection, institution: str) -> list[StandingDetail]:
    """Return all approved SSIs of an institution."""
    rows = fetch_all(connection, "SELECT detail FROM standing_detail WHERE institution = ?", institution)
    return [StandingDetail.model_validate_json(text) for (text,) in rows]


def has_ssis(connection: sqlite3.Connection, institution: str) -> bool:
    """Return whether an institution has any approved SSI."""
    return bool(
        fetch_all(connection, "SELECT 1 FROM standing_detail WHERE institution = ? LIMIT 1", institution)
    )


def has_fund_ssis(connection: sqlite3.Connection, institution: str) -> bool:
    """Return whether an institution has an approved SSI for a single fund."""
    query = "SELECT 1 FROM standing_detail WHERE institution = ? AND account > '' LIMIT 1"
    return bool(fetch_all(connection, query, institution))


def _read_proposals(
    connection: sqlite3.Connection, institution: str
) -> Iterator[tuple[str, SsiProposal | SsiDecision]]:
    query = "SELECT id, content FROM standing_change WHERE institution = ? ORDER BY position"
    for name, text in fetch_all(connection, query, institution):
        try:
            yield name.hex(), _SAID.validate_json(text)
        except ValidationError:
            log.warning("this release cannot read a change of standing details", document=name.hex())
