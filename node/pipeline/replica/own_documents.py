"""Apply the documents that an institution writes alone: its SSIs, funds, guests and instructing settings."""

import sqlite3

from node.consortium.encryption.document import DocumentKind, PrivateDocument
from node.consortium.network_state.state import NetworkState
from node.core.keys.keyring import KeyRing
from node.pipeline.clients.people_records import is_people_document, store_people_document
from node.pipeline.funds.shared_lists import FundSharer, apply_fund_list
from node.pipeline.funds.table import refresh_rows
from node.pipeline.guests.admission import GuestAdmission
from node.pipeline.guests.records import apply_guest_document, is_guest_document
from node.pipeline.replica.announcements import AnnouncementHandler
from node.pipeline.replica.proposal_closer import ProposalCloser
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor
from node.pipeline.ssis.ssi import apply_ssi_document, index_stored_changes


class OwnDocumentHandler:
    """Stores an institution's own documents, and acts on what they change. Writer thread only."""

    def __init__(self, sp: str, state: NetworkState, instructor: SettlementInstructor, ring: KeyRing) -> None:
        self._sp, self._state, self._instructor = sp, state, instructor
        self.funds = FundSharer(sp, state)
        self.guests = GuestAdmission(sp, state, ring)
        self.proposals = ProposalCloser(sp, state)
        self.announcements = AnnouncementHandler(sp, state)

    def load_stored(self, connection: sqlite3.Connection) -> None:
        """Index the stored changes and funds."""
        index_stored_changes(connection)
        refresh_rows(connection, self._state.fund_rows)

    def apply(
        self, connection: sqlite3.Connection, sp: str, position: int, document: PrivateDocument
    ) -> None:
        """Apply a document from a block of `sp`. Raises BadCiphertextError."""
        self.funds.is_due = True
        if document.about is DocumentKind.INSTRUCTING:
            self._instructor.take(connection, document)
        elif document.about is DocumentKind.FUNDS:
            apply_fund_list(connection, self._state, sp, position, document)
        elif is_people_document(document):
            if sp == self._sp:  # no other provider decides who signs in here
                store_people_document(connection, position, document)
                self.proposals.note_people_record()
        elif is_guest_document(document):
            self.guests.note_guest_record()
            self.proposals.note_change(document.broker, position)
            for one in apply_guest_document(
                connection, self._state, position, document, is_own=sp == self._sp
            ):
                self._apply_ssis(connection, position, one)
        else:
            self.proposals.note_change(document.broker, position)
            self._apply_ssis(connection, position, document)
        refresh_rows(connection, self._state.fund_rows)
        self._state.guests.refresh(connection)

    def _apply_ssis(self, connection: sqlite3.Connection, position: int, document: PrivateDocument) -> None:
        update = apply_ssi_document(connection, position, document)
        self._instructor.retry_incomplete(connection, document.broker, update)
