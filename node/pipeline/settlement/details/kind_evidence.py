"""Collect what a trade's messages state about the kind of security, from this node's own records.

Only the node that received a message knows its statement. Messages that an older release received have none
on record, so they are decoded again.
"""

import json
import sqlite3
from collections.abc import Iterable, Iterator
from decimal import Decimal
from functools import lru_cache

from adapters.format import NativeMessage
from adapters.mapping.base.paths import get_first, parse_path
from adapters.mapping.reader.multipart import own_reference
from adapters.mapping.rules.rules import MappingFile
from canonical.result import Result
from canonical.settlement.quantity_type import KindEvidence, KindStatement
from canonical.submission import Submission
from node.consortium.network.network_file import Network
from node.consortium.securities.directory import SecurityDirectory
from node.core.store import decrypted_table, raw_table
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import decode_with_sources, find_mapping
from node.pipeline.clients.served_clients import ServedClients
from node.pipeline.clients.staff import build_staff_client, staff_name
from node.pipeline.history.message_state import find_senders
from node.pipeline.terms.security_kind import KIND, detect_security_kind, iter_prices

_FACE = (KindStatement.FACE_AMOUNT, KindStatement.PERCENT_OF_FACE)
_FILES_KEPT = 4  # cached decoded files: a file's trades are mostly agreed in a row


def collect_evidence(
    connection: sqlite3.Connection,
    served: ServedClients,
    securities: SecurityDirectory,
    result: Result,
    sources: Iterable[str],
) -> dict[str, KindEvidence]:
    """Return by LEI each party's evidence of units or face amount.

    sources: the digests of the trade's messages, the latest last. A party's last statement counts, and a
    message that states nothing leaves the earlier statement in force.
    """
    network, isin = securities.network, result.terms.instrument.isin or ""
    latest = dict.fromkeys((result.broker, result.investor), KindStatement.NONE)
    percent_price = dict.fromkeys(latest, Decimal(0))
    for source in sources:
        for submission, statement in _iter_statements(connection, served, network, source):
            lei = submission.sender
            # A third party's statement is no evidence, nor is one about a security that was corrected since.
            if lei not in latest or not _names_security(submission, isin):
                continue
            latest[lei] = statement
            # A price that was stated in percent shows which prices are plausible, also after a correction.
            if statement is KindStatement.PERCENT_OF_FACE:
                prices = (price.value for price in iter_prices(submission.messages))
                percent_price[lei] = max(prices, default=Decimal(0))

    # This node's master data comes first. A security that it lacks may have its terms in the trade.
    terms = securities.find_terms(isin) or result.terms.security_terms
    is_voted = isin in network.by_isin
    evidence = dict[str, KindEvidence]()
    for lei, counterparty in ((result.broker, result.investor), (result.investor, result.broker)):
        evidence[lei] = KindEvidence(
            own=latest[lei],
            percent_price=percent_price[lei],
            other_says_face=latest[counterparty] in _FACE,
            kind=terms.kind if terms is not None else None,
            # A security that nobody has listed may be a bond, so units are not presumed without evidence.
            presumes_units=is_voted or latest[counterparty] is KindStatement.UNITS,
        )
    return evidence


def _names_security(submission: Submission, isin: str) -> bool:
    """Return whether one of a submission's messages has this ISIN in its terms; empty stands for none."""
    for message in submission.messages:
        terms = getattr(message, "terms", None)
        if terms is not None and (terms.instrument.isin or "") == isin:
            return True
    return False


def _iter_statements(
    connection: sqlite3.Connection, served: ServedClients, network: Network, source: str
) -> Iterator[tuple[Submission, KindStatement]]:
    """Yield the submissions of a source that state something, each with its statement."""
    for client_name, (mapping_name, echo) in find_senders(connection, source).items():
        recorded = json.loads(echo).get(KIND)
        if recorded == KindStatement.NONE:
            continue
        for submission in decrypted_table.submissions_of(connection, source, distinct=True):
            if recorded is not None:
                yield submission, KindStatement(recorded)
            elif client := _find_client(served, network, client_name, submission.sender):
                statement = _detect_in_raw(connection, client, mapping_name, submission)
                if statement is not KindStatement.NONE:
                    yield submission, statement


def _find_client(served: ServedClients, network: Network, name: str, lei: str) -> Client | None:
    if name == staff_name(lei) and lei in network.by_lei:
        return build_staff_client(lei, network)
    return next((one for one in (*served.clients, *served.removed) if one.name == name), None)


def _detect_in_raw(
    connection: sqlite3.Connection, client: Client, name: str, submission: Submission
) -> KindStatement:
    """Find the statement of a submission in the bytes that it came from. name: the mapping that read it."""
    references = {message.reference for message in submission.messages}
    mapping, parts = None, list[NativeMessage]()
    for source, digest, raw in raw_table.contents_with_parts(connection, submission.source, client.name):
        decoded = _decode_file(client, digest, raw)
        # A file holds other trades too, whose statements must not count. The digest identifies the message.
        # If none has it, the submission may be made of several messages, which its references identify.
        is_identified = source in decoded
        candidates = [decoded[source]] if is_identified else list(decoded.values())
        for candidate in candidates:
            if client.mapping_name(candidate.message) != name:
                continue
            mapping = find_mapping(client, name)
            if mapping is None:
                continue
            if is_identified or _is_part_of(mapping, candidate, references):
                parts.append(candidate)

    # The bytes are gone, or no field rules read them, so nothing says where a kind would be stated.
    if mapping is None:
        return KindStatement.NONE
    return detect_security_kind(mapping, parts, submission.messages)


@lru_cache(maxsize=_FILES_KEPT)
def _decode_file(client: Client, digest: str, raw: bytes) -> dict[str, NativeMessage]:
    return {source: decoded for decoded, source in decode_with_sources(client, digest, raw)}


def _is_part_of(mapping: MappingFile, part: NativeMessage, references: set[str]) -> bool:
    """Tell whether a native message is one of several that together have one of these references."""
    if mapping.parts is None:
        return False
    return own_reference(mapping, part) in references or (
        str(get_first(part.fields, parse_path(mapping.parts.key))) in references
    )
