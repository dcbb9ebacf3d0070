"""An institution's standing settlement instructions (SSIs), readable only by its own providers.

A change is a ledger document that the institution addresses to itself, so it outlives the day on which it was
written. It counts once a second user has approved it. Each decision is numbered above all that its provider
knew, so all providers derive the same SSIs in whatever order they read. A change may also carry funds
(node.pipeline.funds), so that a fund and its SSI take effect together.
"""

import re
import sqlite3
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date
from functools import lru_cache
from typing import Annotated, Literal, NamedTuple

import structlog
from pydantic import Field, TypeAdapter, ValidationError, model_validator

from canonical.base import WHOLE_NUMBER_MAX, Canonical
from canonical.encoding import canonical_bytes
from canonical.settlement.standing_details import Keys, StandingDetail
from node.consortium.encryption.document import DocumentKind, PrivateDocument, encrypt_document, new_document
from node.consortium.encryption.document_store import long_lived_readers
from node.consortium.network_state.state import NetworkState
from node.core.base.identity import CLIENT_LOGIN, is_same_person
from node.core.ledger.entry import DocumentEntry
from node.core.store.store import fetch_all
from node.pipeline.funds.records import FundChange, FundRecord
from node.pipeline.funds.table import read_last_number, store_record

DETAILS_MAX = 250  # SSIs per change, so that they fit in one document
_STAMP = "QZ"  # no country has this code
_STAMP_DATE = date(1970, 1, 1)
_PACKED_STAMP = re.compile(rf"{_STAMP}(\w{{4,6}})(\w{{4}})")

log = structlog.get_logger(__name__)


class SsiProposal(Canonical):
    """A user's proposal to add or change SSIs, funds or both. at: microseconds since 1970, UTC."""

    said: Literal["proposed"] = "proposed"
    person: Annotated[str, Field(min_length=1)]
    full_name: str
    at: int
    details: Annotated[tuple[StandingDetail, ...], Field(max_length=DETAILS_MAX)]
    funds: Annotated[tuple[FundChange, ...], Field(max_length=DETAILS_MAX)] | None = None

    @model_validator(mode="after")
    def _check_not_empty(self) -> "SsiProposal":
        if not self.details and not self.funds:
            raise ValueError("a proposal needs an SSI or a fund")
        return self


class SsiDecision(Canonical):
    """A second user's approval or rejection of an SSI proposal. about: its document id, in hex."""

    said: Literal["answered"] = "answered"
    person: Annotated[str, Field(min_length=1)]
    full_name: str
    at: int
    about: str
    approves: bool
    number: int


class SsiEndorsement(Canonical):
    """The first of two approvals of a proposal from the API. It has no effect; earlier releases skip it."""

    said: Literal["endorsed"] = "endorsed"
    person: Annotated[str, Field(min_length=1)]
    full_name: str
    at: int
    about: str


SsiStep = SsiProposal | SsiDecision | SsiEndorsement
_STEP_PARSER: TypeAdapter[SsiStep] = TypeAdapter(Annotated[SsiStep, Field(discriminator="said")])


_Steps = Mapping[str, SsiStep]
_INDEXED = (
    "SELECT id, content FROM standing_index CROSS JOIN standing_change USING (id)"
    " WHERE standing_index.institution = ?"
)
_DECIDED_SINCE = """SELECT proposal, MAX(position) FROM standing_index CROSS JOIN standing_change USING (id)
    WHERE standing_index.institution = ? AND proposal != '' AND position > ? AND content ->> 'approves'
    GROUP BY proposal"""


class SsiChange(NamedTuple):
    """An SSI proposal with the first decision by another user, if any. id: of its document."""

    id: str
    proposed: SsiProposal
    answer: SsiDecision | None
    endorsement: SsiEndorsement | None = None

    @property
    def needs_endorsement(self) -> bool:
        """Whether no person stands behind the proposal yet: an approver may hold the API's token."""
        return self.proposed.person.startswith(CLIENT_LOGIN) and self.endorsement is None

    def is_by(self, name: str, full_name: str) -> bool:
        """Return whether this user made or endorsed the proposal, under this login or at another provider."""
        steps = (one for one in (self.proposed, self.endorsement) if one is not None)
        return any(is_same_person((name, full_name), (one.person, one.full_name)) for one in steps)


class ApprovedSsi(NamedTuple):
    """An approved SSI with the change that introduced it."""

    detail: StandingDetail
    change: SsiChange


class SsiUpdate(NamedTuple):
    """The SSIs that may apply to the funds of a change, before and after it."""

    before: Sequence[StandingDetail] = ()
    after: Sequence[StandingDetail] = ()


def apply_ssi_document(connection: sqlite3.Connection, position: int, document: PrivateDocument) -> SsiUpdate:
    """Store a proposal or decision from the ledger, and update the institution's SSIs and funds.

    Return the SSIs of the change's funds before and after it; both are empty while the change is undecided.
    """
    lei = document.broker  # the institution is both sides of its own document
    row = (document.id, lei, position, document.text.decode("utf-8", "replace"))
    connection.execute("INSERT OR IGNORE INTO standing_change VALUES (?, ?, ?, ?)", row)
    highest_earlier_number = _read_last_number(connection, lei)
    steps = _index_document(connection, *row)
    change = next(iter(_pair_decisions(steps)), None)
    # One user alone must not redirect a delivery, so no SSI changes until both the proposal and another
    # user's decision are here.
    if change is None or change.answer is None:
        return SsiUpdate()

    accounts = {one.account or "" for one in change.proposed.details}
    before = _list_affected(connection, lei, accounts)
    # A decision may arrive out of order, from a second provider or after a grant of keys. It must not
    # overwrite a later one, so the SSIs are derived anew from all changes.
    if change.answer.number <= highest_earlier_number:
        _rebuild_ssis(connection, lei)
    # The newest decision outranks all others, so the history need not be read. A rejection changes nothing.
    elif change.answer.approves:
        _replace_ssis(connection, lei, before, change.proposed.details)
    return SsiUpdate(before, _list_affected(connection, lei, accounts))


def _replace_ssis(
    connection: sqlite3.Connection,
    lei: str,
    stored: Iterable[StandingDetail],
    approved: Iterable[StandingDetail],
) -> None:
    """Store approved SSIs, each in place of a stored one with the same keys and effective date."""
    new = {(one.keys, one.since): one for one in approved}
    replaced = _build_rows(lei, (one for one in stored if (one.keys, one.since) in new))
    query = "DELETE FROM standing_detail WHERE institution = ? AND account = ? AND detail = ?"
    connection.executemany(query, replaced)
    connection.executemany("INSERT INTO standing_detail VALUES (?, ?, ?)", _build_rows(lei, new.values()))


def index_stored_changes(connection: sqlite3.Connection) -> None:
    """Index and apply the changes that an earlier release has stored."""
    query = """SELECT id, institution, position, content FROM standing_change
        WHERE NOT EXISTS (SELECT 1 FROM standing_index) ORDER BY position"""
    rows = fetch_all(connection, query)
    for row in rows:
        _index_document(connection, *row)
    for lei in {row[1] for row in rows}:
        _rebuild_ssis(connection, lei)


def _index_document(
    connection: sqlite3.Connection, name: bytes, lei: str, position: int, text: str
) -> _Steps:
    """Index a document and store the funds that it approves; return all steps of its proposal.

    name: the document's id. position: its place on the ledger.
    """
    step = dict(_parse_steps([(name, text)])).get(name.hex())
    # Each step is filed under its proposal's id, so that a change is read without the firm's whole history.
    if isinstance(step, SsiProposal):
        proposal, number = name.hex(), 0
    elif isinstance(step, SsiDecision):
        proposal, number = step.about, _bound(step.number)
    elif isinstance(step, SsiEndorsement):
        proposal, number = step.about, 0
    else:  # this release cannot read the document, so its proposal is unknown
        proposal, number = "", 0
    query = "INSERT OR IGNORE INTO standing_index VALUES (?, ?, ?, ?, 0)"
    connection.execute(query, (name, lei, proposal, number))
    if not proposal:
        return {}

    steps = _read_steps(connection, lei, proposal)
    # The steps hold one change, or none if a decision has arrived before its proposal.
    for change in _pair_decisions(steps):
        query = "UPDATE standing_index SET is_pending = ? WHERE id = ?"
        connection.execute(query, (change.answer is None, bytes.fromhex(change.id)))
        _store_approved_funds(connection, lei, change.proposed, steps, position)
    return steps


def _store_approved_funds(
    connection: sqlite3.Connection, lei: str, proposal: SsiProposal, steps: _Steps, position: int
) -> None:
    """Store a proposal's funds under each valid approval among its steps.

    The table keeps the record of the highest decision, so all providers agree in whatever order they read.
    """
    for name, step in steps.items():
        if not isinstance(step, SsiDecision) or not step.approves:
            continue
        # A fund takes effect together with its SSIs, so it needs the same second person.
        if not _is_by_another(step, proposal):
            continue
        for one in proposal.funds or ():
            record = FundRecord(fund=one.fund, public=one.public, number=_bound(step.number), decision=name)
            store_record(connection, lei, record, position)


def _bound(number: int) -> int:
    return min(max(number, 0), WHOLE_NUMBER_MAX)


def _rebuild_ssis(connection: sqlite3.Connection, lei: str) -> None:
    connection.execute("DELETE FROM standing_detail WHERE institution = ?", (lei,))
    approved = (one for one, _ in list_approved_ssis(list_ssi_changes(connection, lei)))
    connection.executemany("INSERT INTO standing_detail VALUES (?, ?, ?)", _build_rows(lei, approved))


def _build_rows(lei: str, details: Iterable[StandingDetail]) -> list[tuple[str, str, str]]:
    return [(lei, one.account or "", canonical_bytes(one).decode()) for one in details]


def _list_affected(connection: sqlite3.Connection, lei: str, accounts: set[str]) -> list[StandingDetail]:
    if "" in accounts:
        return list_ssis(connection, lei)
    return list(dict.fromkeys(one for code in sorted(accounts) for one in find_ssis(connection, lei, code)))


def list_pending_changes(connection: sqlite3.Connection, institution: str) -> tuple[SsiChange, ...]:
    """Return an institution's changes that await a decision, the oldest first."""
    rows = fetch_all(connection, f"{_INDEXED} AND is_pending = 1", institution)
    return _pair_decisions(dict(_parse_steps(rows)))


def find_change(connection: sqlite3.Connection, institution: str, name: str) -> SsiChange | None:
    """Return an institution's change by its id."""
    return next(iter(_pair_decisions(_read_steps(connection, institution, name))), None)


def locate_change(connection: sqlite3.Connection, name: str) -> int:
    """Return the ledger position of a stored proposal."""
    query = "SELECT position FROM standing_change WHERE id = ?"
    return int(fetch_all(connection, query, bytes.fromhex(name))[0][0])


def list_approved_since(
    connection: sqlite3.Connection, institution: str, position: int
) -> Iterator[tuple[SsiChange, int, SsiDecision]]:
    """Yield the changes that were approved after a ledger position, each with its decision's place."""
    for name, decided in fetch_all(connection, _DECIDED_SINCE, institution, position):
        change = find_change(connection, institution, name)
        if change is not None and change.answer is not None and change.answer.approves:
            yield change, decided, change.answer


def list_recent_changes(connection: sqlite3.Connection, institution: str, count: int) -> list[SsiChange]:
    """Return an institution's pending changes, and the `count` that were decided last."""
    query = """SELECT proposal FROM standing_index WHERE institution = ? AND number > 0
        ORDER BY number DESC LIMIT ?"""
    names = dict.fromkeys(name for (name,) in fetch_all(connection, query, institution, count))
    decided = (find_change(connection, institution, name) for name in names)
    return [*list_pending_changes(connection, institution), *(one for one in decided if one and one.answer)]


def next_decision_number(connection: sqlite3.Connection, institution: str) -> int:
    """Return a number above all decisions of an institution that this node knows."""
    return max(_read_last_number(connection, institution), read_last_number(connection, institution)) + 1


def _read_last_number(connection: sqlite3.Connection, lei: str) -> int:
    query = "SELECT COALESCE(MAX(number), 0) FROM standing_index WHERE institution = ?"
    return int(fetch_all(connection, query, lei)[0][0])


def _read_steps(connection: sqlite3.Connection, lei: str, proposal: str) -> _Steps:
    return dict(_parse_steps(fetch_all(connection, f"{_INDEXED} AND proposal = ?", lei, proposal)))


def build_ssi_entry(network_state: NetworkState, institution: str, step: SsiStep) -> DocumentEntry:
    """Encrypt an SSI proposal or decision as a ledger entry for the institution's providers."""
    sides = (institution, institution)
    if isinstance(step, SsiProposal):
        step = replace(step, details=tuple(_pack_stamps(step.details)))
    document = new_document(network_state.id, *sides, DocumentKind.STANDING_DETAILS, canonical_bytes(step))
    return encrypt_document(document, long_lived_readers(network_state, *sides))


def split_details(
    details: Sequence[StandingDetail], count: int = DETAILS_MAX
) -> list[tuple[StandingDetail, ...]]:
    """Split SSIs into proposals. count: the entries in each, where a stamp status is an entry too."""
    count = max(count // 2, 1) if any(one.stamp_duty for one in details) else count
    return [tuple(details[first : first + count]) for first in range(0, len(details), count)]


def _pack_stamps(details: Iterable[StandingDetail]) -> Iterator[StandingDetail]:
    """Write each stamp status behind its SSI, as the end of an SSI for a security that cannot exist.

    Release 0.5.0 skips a proposal with an unknown field, and would go on instructing the former accounts.
    """
    for one in details:
        yield replace(one, stamp_duty=None)
        if one.stamp_duty:
            yield StandingDetail(security=_STAMP + one.stamp_duty.replace("/", ""), since=_STAMP_DATE)


def _unpack_stamps(details: Iterable[StandingDetail]) -> tuple[StandingDetail, ...]:
    found = list[StandingDetail]()
    for one in details:
        stamp = _PACKED_STAMP.fullmatch(one.security or "")
        if stamp and found and one.is_end and one.since == _STAMP_DATE:
            found[-1] = replace(found[-1], stamp_duty=f"{stamp[1]}/{stamp[2]}")
        else:
            found.append(one)
    return tuple(found)


def list_ssi_changes(connection: sqlite3.Connection, institution: str) -> tuple[SsiChange, ...]:
    """Return all SSI changes of an institution in order of decision, undecided ones last."""
    return _pair_decisions(dict(_read_proposals(connection, institution)))


def find_former_ssis(
    connection: sqlite3.Connection, institution: str, position: int
) -> list[StandingDetail] | None:
    """Return an institution's SSIs at a ledger position; None if they have not changed since."""
    query = "SELECT id FROM standing_change WHERE institution = ? AND position > ?"
    later = {name.hex() for (name,) in fetch_all(connection, query, institution, position)}
    if not later:
        return None
    earlier = {name: one for name, one in _read_proposals(connection, institution) if name not in later}
    return [one.detail for one in list_approved_ssis(_pair_decisions(earlier))]


def _pair_decisions(steps: _Steps) -> tuple[SsiChange, ...]:
    """Pair each proposal with the decision that counts, and with its earliest endorsement.

    steps: by document id. The decided changes come first, in the order in which they take effect. The
    undecided ones follow, the oldest first.
    """
    endorsements = [one for one in steps.values() if isinstance(one, SsiEndorsement)]
    latest_first = sorted(endorsements, key=lambda one: -one.at)
    earliest = {one.about: one for one in latest_first}

    decided = [
        SsiChange(name, proposal, decision, earliest.get(name))
        for name, (proposal, decision) in _select_decisions(steps).items()
    ]
    decided_names = {one.id for one in decided}
    pending = list[SsiChange]()
    for name, step in steps.items():
        if isinstance(step, SsiProposal) and name not in decided_names:
            pending.append(SsiChange(name, step, None, earliest.get(name)))
    pending.sort(key=lambda one: (one.proposed.at, one.id))
    return (*decided, *pending)


def _select_decisions(steps: _Steps) -> dict[str, tuple[SsiProposal, SsiDecision]]:
    """Return each decided proposal with the decision that counts, by its id and in the order of decision."""
    decisions = {name: one for name, one in steps.items() if isinstance(one, SsiDecision)}
    selected = dict[str, tuple[SsiProposal, SsiDecision]]()
    # Two providers may give the same number. The document's id breaks the tie alike for all of them.
    for name in sorted(decisions, key=lambda name: (decisions[name].number, name)):
        decision = decisions[name]
        proposal = steps.get(decision.about)
        # A provider may read a decision before its proposal. It counts once both are here.
        if not isinstance(proposal, SsiProposal):
            continue
        # One user alone must not redirect a delivery, so the proposer's own decision is void.
        if not _is_by_another(decision, proposal):
            continue
        # Users at two providers may decide at once. The first decision stands, so that they agree.
        if decision.about not in selected:
            selected[decision.about] = proposal, decision
            continue
        # The exception is a proposal with funds: an approved fund reaches counterparties, so a rejection
        # yields to it. The change then takes the approval's place in the order.
        _, first = selected[decision.about]
        if proposal.funds and decision.approves and not first.approves:
            del selected[decision.about]
            selected[decision.about] = proposal, decision
    return selected


def _is_by_another(answer: SsiDecision, proposed: SsiProposal) -> bool:
    # Names are compared exactly here: every release must derive the same SSIs from the ledger. The node that
    # takes a response rejects the proposer under any spelling (SsiChange.is_by).
    return answer.person != proposed.person and answer.full_name != proposed.full_name


def list_approved_ssis(every: Iterable[SsiChange]) -> tuple[ApprovedSsi, ...]:
    """Return the approved SSIs: the latest for each combination of keys and effective date."""
    found: dict[tuple[Keys, date], ApprovedSsi] = {}
    for change in every:
        if change.answer is not None and change.answer.approves:
            found |= {(one.keys, one.since): ApprovedSsi(one, change) for one in change.proposed.details}
    return tuple(found.values())


def find_ssis(connection: sqlite3.Connection, institution: str, account: str) -> list[StandingDetail]:
    """Return an institution's SSIs that may apply to a fund: its own, and those for all funds."""
    query = """SELECT detail FROM standing_detail WHERE institution = ?1 AND account = ''
        UNION ALL SELECT detail FROM standing_detail WHERE institution = ?1 AND account = NULLIF(?2, '')"""
    rows = fetch_all(connection, query, institution, account)
    return [_parse_ssi(text) for (text,) in rows]


@lru_cache(maxsize=4096)  # by the stored text, so a changed SSI is parsed anew
def _parse_ssi(text: str) -> StandingDetail:
    return StandingDetail.model_validate_json(text)


def list_ssis(connection: sqlite3.Connection, institution: str) -> list[StandingDetail]:
    """Return all approved SSIs of an institution."""
    rows = fetch_all(connection, "SELECT detail FROM standing_detail WHERE institution = ?", institution)
    return [_parse_ssi(text) for (text,) in rows]


def has_ssis(connection: sqlite3.Connection, institution: str) -> bool:
    """Return whether an institution has any approved SSI."""
    return bool(
        fetch_all(connection, "SELECT 1 FROM standing_detail WHERE institution = ? LIMIT 1", institution)
    )


def has_fund_ssis(connection: sqlite3.Connection, institution: str) -> bool:
    """Return whether an institution has an approved SSI for a single fund."""
    query = "SELECT 1 FROM standing_detail WHERE institution = ? AND account > '' LIMIT 1"
    return bool(fetch_all(connection, query, institution))


def list_accounts_ever_proposed(connection: sqlite3.Connection, institution: str) -> set[str]:
    """Return the safekeeping and cash accounts in an institution's SSIs, past and proposed ones included."""
    query = """SELECT atom FROM standing_change, json_tree(iif(json_valid(content), content, '{}'))
        WHERE institution = ? AND key IN ('account', 'cash_account')"""
    return {account for (account,) in fetch_all(connection, query, institution)}


def _read_proposals(connection: sqlite3.Connection, institution: str) -> Iterator[tuple[str, SsiStep]]:
    query = "SELECT id, content FROM standing_change WHERE institution = ? ORDER BY position"
    return _parse_steps(fetch_all(connection, query, institution))


def _parse_steps(rows: Iterable[tuple[bytes, str]]) -> Iterator[tuple[str, SsiStep]]:
    for name, text in rows:
        try:
            step = _STEP_PARSER.validate_json(text)
        except ValidationError:
            log.warning("ssi_change_needs_newer_release", document=name.hex())
            continue
        if isinstance(step, SsiProposal):
            step = step.model_copy(update={"details": _unpack_stamps(step.details)})
        yield name.hex(), step
