"""Pass an investor's fund records to the providers of its counterparties, and to its own.

Each list says which delegations it brings up to date. So the ledger tells a restored node or a standby what
is left to send, and a delegation that is new, or whose provider has just upgraded, gets all records.
"""

import json
import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from typing import Final
from zoneinfo import ZoneInfo

from pydantic import ValidationError

from adapters.clock import current_time, epoch_microseconds
from canonical.base import Canonical
from canonical.encoding import canonical_bytes
from node.consortium.encryption.cipher import BadCiphertextError
from node.consortium.encryption.document import DocumentKind, PrivateDocument, encrypt_document, new_document
from node.consortium.network.network_file import Delegation, delegation_id
from node.consortium.network_state.state import NetworkState
from node.core.keys.identity import InstitutionIdentity, sign_statement, verify_statement
from node.core.keys.node_keys import parse_encryption_key
from node.core.ledger.entry import BOXES_MAX, DocumentEntry
from node.core.store.store import fetch_all, read_setting, save_setting
from node.pipeline.funds.directory import is_counterparty
from node.pipeline.funds.records import Count, FundGrant, FundRecord
from node.pipeline.funds.table import list_changed, store_record
from node.pipeline.publishing.outbox import queue_public

_GRANT: Final = "fund grant/"
_SHARED: Final = "funds shared/"
_LIST_BYTES: Final = 200_000  # of records; a document also has room for one more, and for the rest


class FundList(Canonical):
    """An investor's grant, and fund records without their custodians.

    signed: a ledger position at which the grant's signature is that of the identity key. readers: ids of the
    delegations that now have all that the author knew up to ledger position `upto`.
    """

    grant: FundGrant
    signed: Count
    records: tuple[FundRecord, ...] = ()
    readers: tuple[str, ...] = ()
    upto: Count = 0


class FundSharer:
    """Publishes the records that some reader lacks, for the investors of one provider. Writer thread only.

    is_due: a governance act or a document may have changed the records or their readers.
    """

    def __init__(self, sp: str, state: NetworkState) -> None:
        self._sp, self._state = sp, state
        self._queued: dict[str, dict[str, int]] = {}
        self.is_due = True

    def share(self, connection: sqlite3.Connection, size: int) -> None:
        """Queue the lists that are due at a ledger size."""
        for investor in sorted(self._state.served_by(self._sp)) if self.is_due else ():
            if (text := read_setting(connection, f"{_GRANT}{investor}")) is not None:
                self._share(connection, FundList.model_validate_json(text), size - 1)
        self.is_due = False

    def _share(self, connection: sqlite3.Connection, granted: FundList, upto: int) -> None:
        investor = granted.grant.institution
        queued = self._queued.setdefault(investor, {})
        reached = _read_reached(connection, investor, self._sp) | queued
        readers, behind = _list_readers(connection, self._state, investor), dict[int, list[str]]()
        own = [one for one in self._state.now.by_lei[investor].delegations if one.sp == self._sp]
        for name in readers:
            behind.setdefault(reached.get(name, -1), []).append(name)
        for after, names in behind.items():
            records = list_changed(connection, investor, after)
            for first in range(0, len(names), BOXES_MAX - 1) if records or after < granted.upto else ():
                some = tuple(names[first : first + BOXES_MAX - 1])
                for one in _split(granted.model_copy(update={"readers": some, "upto": upto}), records):
                    keys = [*own, *(readers[name] for name in some)]
                    queue_public(connection, build_list_entry(self._state, one, keys))
                queued |= dict.fromkeys(some, upto)


def apply_fund_list(
    connection: sqlite3.Connection, state: NetworkState, sp: str, position: int, document: PrivateDocument
) -> None:
    """Store a list that a provider of the investor has published. Raises BadCiphertextError."""
    investor = document.investor
    try:
        found = FundList.model_validate_json(document.text)
    except ValidationError as error:
        raise BadCiphertextError("fund_list_unreadable") from error
    named = {found.grant.institution, *(one.fund.investor for one in found.records)}
    if named != {investor} or not is_signed(state, found.grant, found.signed):
        raise BadCiphertextError(f"{sp} sent funds without their asset manager's grant")
    known = read_grant(connection, investor)
    if known is None or known.at < found.grant.at:
        kept = FundList(grant=found.grant, signed=found.signed, upto=position)
        save_setting(connection, f"{_GRANT}{investor}", canonical_bytes(kept).decode())
    for record in found.records:
        store_record(connection, investor, record, position, is_copy=True)
    if found.readers:
        reached = _read_reached(connection, investor, sp) | dict.fromkeys(found.readers, found.upto)
        save_setting(connection, f"{_SHARED}{investor}/{sp}", json.dumps(reached))


def build_list_entry(state: NetworkState, funds: FundList, readers: Iterable[Delegation]) -> DocumentEntry:
    """Encrypt a list as a ledger entry."""
    lei = funds.grant.institution
    document = new_document(state.id, lei, lei, DocumentKind.FUNDS, canonical_bytes(funds))
    keys = dict.fromkeys(one.encryption_key for one in readers)
    return encrypt_document(document, [parse_encryption_key(one) for one in keys])


def sign_grant(identity: InstitutionIdentity, network: bytes, *, allows: bool) -> FundGrant:
    """Sign a grant, or its withdrawal. network: the network's id."""
    grant = FundGrant(institution=identity.lei, allows=allows, at=epoch_microseconds())
    return grant.model_copy(
        update={"signature": sign_statement(identity.signing, grant.bytes_to_sign(network))}
    )


def is_signed(state: NetworkState, grant: FundGrant, position: int) -> bool:
    """Return whether a grant is signed by the identity key that its investor had at a ledger position."""
    firm = state.at(position).by_lei.get(grant.institution)
    return firm is not None and verify_statement(
        firm.identity_key, grant.bytes_to_sign(state.id), grant.signature
    )


def read_grant(connection: sqlite3.Connection, investor: str) -> FundGrant | None:
    """Return an investor's latest grant or withdrawal."""
    text = read_setting(connection, f"{_GRANT}{investor}")
    return FundList.model_validate_json(text).grant if text is not None else None


def _list_readers(
    connection: sqlite3.Connection, state: NetworkState, investor: str
) -> dict[str, Delegation]:
    """Name each reader by its delegation and its provider's last upgrade: a downgrade loses the records."""
    query = """SELECT sp, MAX(position) FROM act WHERE act LIKE '{"act":"installed"%' GROUP BY sp"""
    upgrades: dict[str, int] = dict(fetch_all(connection, query))
    today = current_time(ZoneInfo(state.now.time_zone)).date()
    return {
        f"{delegation_id(firm.lei, one).hex()}/{upgrades.get(one.sp)}": one
        for firm in state.now.institutions
        if firm.lei == investor or is_counterparty(state, firm.lei, investor)
        if state.guests.get(firm.lei) is None  # this node has the records already
        for one in firm.delegations
        if one.is_valid_on(today) and state.is_member(one.sp)
    }


def _read_reached(connection: sqlite3.Connection, investor: str, sp: str) -> dict[str, int]:
    return dict(json.loads(read_setting(connection, f"{_SHARED}{investor}/{sp}") or "{}"))


def _split(empty: FundList, records: Sequence[FundRecord]) -> Iterator[FundList]:
    """Spread records over lists that each fit a document. Only the last names its readers."""
    part, size = list[FundRecord](), 0
    for record in records:
        if size > _LIST_BYTES:
            yield empty.model_copy(update={"records": tuple(part), "readers": ()})
            part, size = [], 0
        fund = record.fund.model_copy(update={"custodian": None, "custodian_bic": None})
        part.append(record.model_copy(update={"fund": fund}))
        size += len(canonical_bytes(part[-1]))
    yield empty.model_copy(update={"records": tuple(part)})
