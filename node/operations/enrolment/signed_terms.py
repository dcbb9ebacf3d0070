"""Keep firms' signed terms until their relationships begin, and say what has become of them."""

from collections.abc import Iterator
from enum import Enum, auto
from pathlib import Path

from node.consortium.network_state.proposals import ProposalState
from node.consortium.network_state.state import NetworkState
from node.core.base.private_file import make_private_folder, write_private
from node.core.rules.rule_cures import read_cure
from node.onboarding.new_client.client_files import DRAFTS_FOLDER, ClientFiles
from node.operations.enrolment.request import EnrolmentConsent, read_consent
from node.operations.enrolment.terms_document import SignedTerms, open_terms
from node.operations.enrolment.tolerance_list import load_tolerances

_SUFFIX = ".terms.json"


class TermsStatus(Enum):
    """How far one firm's signed terms have come."""

    WAITING = auto()  # for the relationship to begin
    DUE = auto()  # to be submitted
    PROPOSED = auto()
    AGREED = auto()
    ENDED = auto()  # withdrawn, declined, or overtaken by other rules
    LAPSED = auto()  # the firm has used all their numbers for other statements


def classify_terms(state: NetworkState, terms: SignedTerms) -> TermsStatus:
    """Compare signed terms with the ledger."""
    act, number = terms.statement, state.next_number(terms.statement.institution)
    name = act.id
    states = {one.state for one in state.proposals.all if one.id == name}
    if ProposalState.DECIDED in states:
        return TermsStatus.AGREED
    if (proposal := state.proposals.get_open(name)) and proposal.is_backed_by(act.institution):
        return TermsStatus.PROPOSED
    # A spare signature must not bring back terms that a firm has withdrawn or declined.
    if states - {ProposalState.PENDING} or not state.agreed.is_next(act):
        return TermsStatus.ENDED
    if number > max(terms.signatures, default=0):
        return TermsStatus.LAPSED
    has_begun = state.is_relationship(act.broker, act.investor)
    return TermsStatus.DUE if has_begun and number in terms.signatures else TermsStatus.WAITING


def describe_open_terms(state: NetworkState, terms: SignedTerms) -> str | None:
    """Say what signed terms still need; None if nothing, or if their relationship has yet to begin."""
    act, status = terms.statement, classify_terms(state, terms)
    firm = state.now.by_lei[act.institution].name
    other = state.now.by_lei[act.investor if act.institution == act.broker else act.broker].name
    if status is TermsStatus.PROPOSED:
        return (
            f"{firm} has signed terms for {other}. They trade under exact rules until {other} signs"
            " that proposal, which is on its Today page, or its provider submits its signed file."
        )
    if status is TermsStatus.LAPSED:
        return (
            f"The terms that {firm} signed for {other} have lapsed, because it has signed other statements"
            " since. The firms can sign them on the page."
        )
    return None


def is_outdated(folder: Path, state: NetworkState, terms: SignedTerms) -> bool:
    """Return whether signed terms exceed the tolerances that either firm states now. Raises SetupError."""
    cure = read_cure(open_terms(terms.document, state.genesis)[1].rules)
    lists = (load_tolerances(folder, lei) for lei in (terms.statement.broker, terms.statement.investor))
    return any(usual and usual.is_exceeded_by(cure) for usual in lists)


def keep_terms(folder: Path, consent: EnrolmentConsent) -> None:
    """Keep a consent that has terms, for the counterparties' activation. It replaces an earlier one."""
    path = folder / DRAFTS_FOLDER / f"{ClientFiles(folder, consent.client).name}{_SUFFIX}"
    if consent.terms:
        make_private_folder(path.parent)
        write_private(path, consent.model_dump_json().encode())
    else:
        path.unlink(missing_ok=True)


def iter_kept_terms(folder: Path, state: NetworkState) -> Iterator[SignedTerms]:
    """Yield the kept terms that firms have signed with their current keys. Raises SetupError."""
    for consent in map(read_consent, sorted((folder / DRAFTS_FOLDER).glob(f"*{_SUFFIX}"))):
        for one in consent.terms:
            firm = state.now.by_lei.get(one.statement.institution)
            if firm is not None and firm.identity_key == consent.identity_key:
                yield one
