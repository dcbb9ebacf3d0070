"""Put institutions' consents on the ledger. Each step skips what the ledger has, so all can be repeated."""

from collections.abc import Sequence, Set
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from adapters.errors import YakujoError
from canonical.message import Role
from node.consortium.encryption.document import PrivateDocument
from node.consortium.network.act import (
    AdmitInstitution,
    GovernanceAct,
    proposal_id,
)
from node.consortium.network.act_descriptions import SHORT_DIGITS
from node.consortium.network.act_mandates import GrantMandate
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.cards import SetupError
from node.consortium.setup.settings import NodeSettings
from node.core.ledger.entry import DocumentEntry
from node.core.rules.mandate import describe_bounds
from node.operations.enrolment.countersignatures import request_signatures
from node.operations.enrolment.request import EnrolmentConsent, EnrolmentRequest
from node.operations.enrolment.signed_terms import (
    TermsStatus,
    classify_terms,
    describe_open_terms,
    is_outdated,
    iter_kept_terms,
    keep_terms,
)
from node.operations.enrolment.terms_document import open_terms
from node.operations.governance.act_submission import (
    IneffectiveActError,
    describe_outcome,
    submit_act,
    submit_entries,
)
from node.operations.governance.documents import DocumentSubmissionError
from node.operations.governance.fund_grants import build_grant_entry
from node.pipeline.funds.checks import check_change
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import FundChange
from node.pipeline.funds.shared_lists import read_grant
from node.pipeline.ssis.ssi import (
    SsiChange,
    SsiDecision,
    SsiProposal,
    build_ssi_entry,
    list_ssi_changes,
    next_decision_number,
)
from node.pipeline.ssis.ssi_merge import SsiFunds
from node.reporting.inspection.store_reader import StoreReader, load_current_state, open_reader

_SLOW = "an entry is not on the ledger yet: see `yakujo status`"


class EnrolmentPendingError(YakujoError):
    """An enrolment waits for the ledger or for other parties; the message says for what."""


class EnrolmentOutcome(NamedTuple):
    """The lines for the operator. done: the firms' choices. remaining: the open steps.

    waiting: the steps for which the command must be repeated. stopped: the firms whose clients wait too.
    """

    done: list[str]
    remaining: list[str]
    waiting: list[str]
    stopped: set[str]


def enrol_all(
    node: "ProviderNode", enrolments: Sequence["Enrolment"], countersigned: Sequence[EnrolmentConsent]
) -> EnrolmentOutcome:
    """Enrol firms, which may name each other. countersigned: the consents that have no delegation.

    Raises EnrolmentPendingError, SetupError, ActSubmissionError.
    """
    votes = {one.request.firm.lei: text for one in enrolments if (text := one.admit())}
    enrolments = [one for one in enrolments if one.request.firm.lei not in votes]
    unfinished = {one.consent.client: text for one in enrolments if (text := one.submit_statements())}
    outcome = EnrolmentOutcome([], [], [*votes.values(), *unfinished.values()], set(votes))
    for consent in countersigned:
        node.submit_countersignatures(consent)
    consents = [*(one.consent for one in enrolments), *countersigned]
    for consent in consents:
        keep_terms(node.folder, consent)
        if consent.mandate is not None and consent.client not in unfinished:
            node.submit_mandate(consent.mandate, outcome)
    admitted = load_current_state(node.settings).now.by_lei.keys()
    starts = [act for one in consents for act in one.relationships if {act.broker, act.investor} <= admitted]
    node.submit_terms({(act.broker, act.investor) for act in starts}, outcome)
    for one in sorted(enrolments, key=lambda one: one.request.firm.role is Role.BROKER):
        try:
            one.submit_first_data()  # a broker's SSIs may name the asset manager's funds
        except EnrolmentPendingError as error:  # a firm must not trade on a part of its SSIs
            outcome.waiting.append(str(error))
            outcome.stopped.add(one.request.firm.lei)
        else:
            outcome.remaining.extend(one.submit_aliases())
    firms = {*(act.institution for act in starts), *(one.request.firm.lei for one in enrolments)}
    state = load_current_state(node.settings)
    outcome.done.extend(text for one in enrolments for text in one.list_refused_terms())
    outcome.remaining.extend(request_signatures(node.folder, node.settings.sp, state, firms))
    return outcome


@dataclass(frozen=True, slots=True)
class ProviderNode:
    """The provider's running node, which submits what firms have signed."""

    folder: Path
    settings: NodeSettings
    wait_seconds: float

    def submit_countersignatures(self, consent: EnrolmentConsent) -> None:
        """Begin the relationships that wait for a firm. An outdated signature leads to a new request."""
        state = load_current_state(self.settings)
        for act in consent.relationships:
            firm = state.now.by_lei.get(act.institution)
            if firm is None or (firm.lei, firm.identity_key) != (consent.client, consent.identity_key):
                raise SetupError(f"{consent.client}.signed.json is not signed by that firm's identity key")
            if act.number == state.next_number(firm.lei) and act.id in state.pending:
                state = self.submit(act)

    def submit_mandate(self, act: GrantMandate, outcome: EnrolmentOutcome) -> None:
        """Submit a mandate, if the network accepts it. The firm starts either way."""
        state = load_current_state(self.settings)
        problem, name = state.mandates.find_release_problem(state), state.now.by_lei[act.institution].name
        if not problem and act.number == state.next_number(act.institution):
            state = self.submit(act)
        if state.mandates.get_bounds(act.institution) == act.bounds:
            outcome.done.append(f"The staff of {name} may sign {describe_bounds(act.bounds)} on the page.")
        else:
            outcome.remaining.append(
                f"The mandate in the file of {name} is not in force: {problem or 'it is outdated'}."
                " The firm can give one with `yakujo propose mandate`."
            )

    def submit_terms(self, relationships: Set[tuple[str, str]], outcome: EnrolmentOutcome) -> None:
        """Submit both firms' kept terms of some relationships. Only equal ones come into force."""
        state = load_current_state(self.settings)
        kept = iter_kept_terms(self.folder, state)
        terms = [one for one in kept if (one.statement.broker, one.statement.investor) in relationships]
        for one in terms:
            if classify_terms(state, one) is not TermsStatus.DUE:
                continue
            act = one.get_statement(state.next_number(one.statement.institution))
            if is_outdated(self.folder, state, one):
                [other] = {act.broker, act.investor} - {act.institution}
                outcome.remaining.append(
                    f"The terms that {state.now.by_lei[act.institution].name} signed for"
                    f" {state.now.by_lei[other].name} exceed the tolerances stated since, and are not"
                    " submitted. Both firms have to sign the new terms, or rules on the page."
                )
                continue
            try:
                state = self.submit(act, open_terms(one.document, state.genesis)[0])
            except (IneffectiveActError, DocumentSubmissionError) as error:
                # The matching version may have changed since the request. Exact rules are safe.
                outcome.remaining.append(f"The terms of {act.broker} and {act.investor} wait: {error}")
        agreed = (one.statement for one in terms if classify_terms(state, one) is TermsStatus.AGREED)
        for sides in dict.fromkeys((act.broker, act.investor) for act in agreed):
            names = " and ".join(state.now.by_lei[lei].name for lei in sides)
            outcome.done.append(f"{names} have agreed their terms.")
        outcome.remaining.extend(text for one in terms if (text := describe_open_terms(state, one)))

    def submit(self, act: GovernanceAct, document: PrivateDocument | None = None) -> NetworkState:
        """Put an act on the ledger, and return the state after it."""
        outcome = submit_act(self.settings, act, self.wait_seconds, document)
        if outcome.fault:
            raise SetupError(describe_outcome(outcome))
        if outcome.position is None:
            raise EnrolmentPendingError(_SLOW)
        return load_current_state(self.settings)


@dataclass(frozen=True, slots=True)
class Enrolment:
    """A request with its verified consent, at the provider's running node."""

    node: ProviderNode
    request: EnrolmentRequest
    consent: EnrolmentConsent

    @property
    def settings(self) -> NodeSettings:
        """The node's settings."""
        return self.node.settings

    def admit(self) -> str | None:
        """Vote for a new firm; return a text if other members have yet to."""
        firm = self.request.firm.model_copy(update={"identity_key": self.consent.identity_key})
        act, state = AdmitInstitution(institution=firm, relationships=()), load_current_state(self.settings)
        name = proposal_id(act) or ""
        has_voted = any(one.id == name and one.is_backed_by(self.settings.sp) for one in state.proposals.open)
        if firm.lei not in state.now.by_lei and not has_voted:
            state = self.node.submit(act)
        if firm.lei not in state.now.by_lei:
            who = "the members" if self.settings.sp in state.owners else "other members"
            return f"{who} must admit {firm.name}: `yakujo network approve {name[:SHORT_DIGITS]}`"
        if state.now.by_lei[firm.lei].identity_key != firm.identity_key:
            raise SetupError(
                f"the network has a different identity key for {firm.lei}:"
                " sign the request with that identity"
            )
        return None

    def submit_statements(self) -> str | None:
        """Submit the delegation, and the firm's side of each relationship. Return a text if one waits."""
        firm, state = self.request.firm, load_current_state(self.settings)
        absent = [lei for lei in self.request.counterparties if lei not in state.now.by_lei]
        assert self.consent.delegation is not None, "a countersignature is no enrolment"
        if self.consent.delegation.number >= state.next_number(firm.lei):
            state = self.node.submit(self.consent.delegation)
        # Statements count only in their signed order. The firm is asked to countersign any that are left.
        for act in self.consent.relationships:
            sides = act.broker, act.investor
            can_begin = set(sides).isdisjoint(absent) and not state.is_relationship(*sides)
            if can_begin and act.number == state.next_number(firm.lei):
                state = self.node.submit(act)
        if firm.lei not in state.served_by(self.settings.sp):
            text = f"{firm.name} has signed other statements since this request"
            raise SetupError(f"{text}: write a new one with `yakujo client add --replace`")
        if not absent:
            return None
        return (
            f"{firm.name} waits for the admission of {', '.join(absent)}: see `yakujo network decisions`."
            " If you serve that firm too, activate its signed file first. Its terms and mandate wait as well"
        )

    def submit_first_data(self) -> None:
        """Submit the right to manage funds, then each list with its approval."""
        lei, grant = self.request.firm.lei, self.consent.grant
        with open_reader(self.settings) as view:
            entry = build_grant_entry(view, grant) if grant and not read_grant(view.connection, lei) else None
        if entry is not None:
            self._publish(entry)
        for proposal in self.request.proposals:
            if not self._has_aliases(proposal):
                self._submit_proposal(proposal)

    def submit_aliases(self) -> list[str]:
        """Submit a broker's own account numbers, as far as their funds are known. Name those that wait.

        A trade with a missing alias only waits, so the broker starts without it.
        """
        lei, causes = self.request.firm.lei, dict[str, None]()
        for proposal in filter(self._has_aliases, self.request.proposals):
            due = list[FundChange]()
            with open_reader(self.settings) as view:
                state = view.network_state
                for one in proposal.funds or ():
                    # A record that exists is from an earlier run, or the staff's, which is newer.
                    if FundDirectory(state).get_record(lei, one.fund.investor, one.fund.account):
                        continue
                    faults = [str(text) for _, text in check_change(view.connection, state, lei, one)]
                    causes |= dict.fromkeys(f"{one.fund.account.code}: {text}" for text in faults[:1])
                    due += [] if faults else [one]
            if due:
                self._submit_proposal(proposal.model_copy(update={"funds": tuple(due)}))
        if not causes:
            return []
        return [
            f"The account numbers of {self.request.firm.name} wait for {len(causes)} of its clients' funds"
            f" ({next(iter(causes))}). Repeat this command once those funds are shared with it."
        ]

    def _has_aliases(self, proposal: SsiProposal) -> bool:
        return self.request.firm.role is Role.BROKER and bool(proposal.funds)

    def _submit_proposal(self, proposal: SsiProposal) -> None:
        if self._find_change(proposal) is None:
            self._publish(build_ssi_entry(load_current_state(self.settings), self.request.firm.lei, proposal))
        if (change := self._find_change(proposal)) is None:
            raise EnrolmentPendingError(_SLOW)
        if change.answer is None:
            with open_reader(self.settings) as view:
                entry = self._build_approval(view, change)
            self._publish(entry)

    def list_refused_terms(self) -> list[str]:
        """Name the request's terms that the firm has not signed."""
        signed = [one.document for one in self.consent.terms]
        names = ", ".join(one.name for one in self.request.terms.values() if one.document not in signed)
        return [f"{self.request.firm.name} has not signed the proposed terms with {names}."] if names else []

    def _find_change(self, proposal: SsiProposal) -> SsiChange | None:
        with open_reader(self.settings) as view:
            changes = list_ssi_changes(view.connection, self.request.firm.lei)
        return next((one for one in changes if one.proposed == proposal), None)

    def _build_approval(self, view: StoreReader, change: SsiChange) -> DocumentEntry:
        """Approve a change in the signer's name, after the checks that the page makes."""
        lei, state, details = self.request.firm.lei, view.network_state, change.proposed.details
        for one in change.proposed.funds or ():
            for _, cause in check_change(view.connection, state, lei, one):
                raise SetupError(f"fund {one.fund.account.code}: {cause}")
        if unknown := SsiFunds(state, lei).list_unknown(details):
            raise EnrolmentPendingError(
                f"SSIs wait until these funds are known: {', '.join(unknown)}."
                " Have the asset manager add them"
            )
        name, number = self.consent.approver, next_decision_number(view.connection, lei)
        decision = SsiDecision(
            person=name, full_name=name, at=self.consent.at, about=change.id, approves=True, number=number
        )
        return build_ssi_entry(state, lei, decision)

    def _publish(self, entry: DocumentEntry) -> None:
        if not submit_entries(self.settings, [entry], self.node.wait_seconds):
            raise EnrolmentPendingError(_SLOW)
