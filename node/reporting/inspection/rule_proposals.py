"""List the rule changes that wait for a signature, and decide whether a firm's staff may sign them."""

import datetime
from dataclasses import dataclass
from typing import Final

from adapters.messages import CodedText
from canonical.base import Canonical
from canonical.encoding import canonical_bytes
from node.consortium.network.act import AgreeRules
from node.consortium.network_state.mandates import StaffRecord
from node.consortium.network_state.proposals import Proposal
from node.consortium.network_state.rules_history import LATEST, RulesUnavailableError, matches_agreement
from node.core.rules.description import format_rate
from node.core.rules.document import RulesDocument, take_terms
from node.core.rules.lint import COMMISSION_RATE_MAX
from node.core.rules.mandate import MandateBounds, MandateError
from node.core.store.archive_table import count_entries
from node.pipeline.publishing.capabilities import CONTINUING_TERMS, list_lacking
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind, iter_user_actions
from node.reporting.inspection.store_reader import StoreReader

RULE_SIGNATURE: Final = (
    "rule_signature"  # the `act` of staff's user actions, which also stands for their trade
)
RULE_REFUSAL: Final = "rule_refusal"
DECLINED_DAYS: Final = 14  # for which a refusal is news


@dataclass(frozen=True, slots=True)
class RuleProposal:
    """A pending rule change, as one of its two sides sees it. counterparty: the other side's LEI.

    is_signed: the viewer's side has signed. document: the new rules; None if this node cannot read them.
    """

    id: str
    act: AgreeRules
    counterparty: str
    is_signed: bool
    document: RulesDocument | None


class SignatureRequest(Canonical):
    """The content of the first person's user action. not_instructed: the trades that this person ticked.

    agreement: the counterparty's proposal, or else the firm's own unsigned statement.
    """

    agreement: AgreeRules
    not_instructed: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class PendingSignature:
    """A first person's signature that waits for approval. proposal: the counterparty's, of equal rules."""

    action: UserAction
    request: SignatureRequest
    document: RulesDocument
    proposal: RuleProposal | None

    @property
    def id(self) -> str:
        """The id that the approval names."""
        return self.action.id

    @property
    def person(self) -> str:
        """The first person's full name."""
        return self.action.full_name or self.action.person

    @property
    def counterparty(self) -> str:
        """The other side's LEI."""
        rules = self.document
        return rules.investor if self.action.institution == rules.broker else rules.broker

    @property
    def anchor(self) -> str:
        """The id of the proposal that an approval signs or makes."""
        return (self.proposal or self.request.agreement).id


def list_rule_proposals(view: StoreReader, institution: str, today: datetime.date) -> list[RuleProposal]:
    """List an institution's pending rule changes that can still be signed, the earliest start first."""
    found = []
    for proposal in view.network_state.proposals.open:
        act = proposal.act
        if not isinstance(act, AgreeRules) or institution not in (act.broker, act.investor):
            continue
        if view.network_state.mandates.has_expired(proposal, today):
            continue
        if not view.network_state.find_start_problem(
            act.from_trade_date, today, count_entries(view.connection)
        ):
            document = view.network_state.agreed.document(act.document)
            found.append(
                RuleProposal(
                    id=proposal.id,
                    act=act,
                    counterparty=act.investor if institution == act.broker else act.broker,
                    is_signed=institution in proposal.supporters,
                    document=document if matches_agreement(document, act) else None,
                )
            )
    return sorted(found, key=lambda one: one.act.from_trade_date)


def find_equal_proposal(
    view: StoreReader, institution: str, document: RulesDocument, today: datetime.date
) -> RuleProposal | None:
    """Find a pending proposal of exactly these rules, preferably the counterparty's."""
    text = canonical_bytes(document)
    proposals = sorted(list_rule_proposals(view, institution, today), key=lambda one: one.is_signed)
    return next((one for one in proposals if one.document and canonical_bytes(one.document) == text), None)


def list_pending_signatures(
    view: StoreReader, institution: str, today: datetime.date
) -> list[PendingSignature]:
    """List the signatures of a firm's staff that wait for a colleague, the oldest first."""
    actions = [one.action for one in iter_user_actions(view.connection, institution, trade=RULE_SIGNATURE)]
    answered, found = {one.about for one in actions}, list[PendingSignature]()
    for action in actions:
        if action.did is not UserActionKind.PROPOSED or action.id in answered:
            continue
        request, agreed = SignatureRequest.model_validate_json(action.messages), view.network_state.agreed
        act, document = request.agreement, agreed.document(request.agreement.document)
        if document is None or not agreed.is_known(act) or not agreed.is_next(act):
            continue
        proposal = find_equal_proposal(view, institution, document, today)
        # A signature of the counterparty's proposal ends with that proposal.
        is_open = not proposal.is_signed if proposal else act.institution == institution
        if is_open:
            found.append(PendingSignature(action, request, document, proposal))
    return found


def list_others_drafts(view: StoreReader, institution: str) -> set[str]:
    """Return the ids of the rules that counterparties' staff have signed here, and never proposed."""
    state = view.network_state
    others = {lei for sides in state.public.first_rules if institution in sides for lei in sides} - {
        institution
    }
    signed = {
        SignatureRequest.model_validate_json(one.action.messages).agreement.document
        for lei in others
        for one in iter_user_actions(view.connection, lei, trade=RULE_SIGNATURE)
        if one.action.did is UserActionKind.PROPOSED
    }
    return signed - {one.act.document for one in state.proposals.all if isinstance(one.act, AgreeRules)}


def list_declined(
    view: StoreReader, institution: str, today: datetime.date
) -> list[tuple[Proposal, StaffRecord]]:
    """List the recently declined proposals of a firm's relationships, unless rules were agreed since."""
    state = view.network_state
    return [
        (proposal, refusal)
        for proposal in (state.proposals.all if state.mandates.records else ())
        if (refusal := state.mandates.find_refusal(proposal))
        and institution in (refusal.act.broker, refusal.act.investor)
        and (today - refusal.day).days <= DECLINED_DAYS
        and state.agreed.is_next(refusal.act.agreement)
    ]


def find_mandate_problem(
    view: StoreReader, institution: str, document: RulesDocument, today: datetime.date
) -> CodedText | None:
    """Return why a firm's staff cannot sign some rules; None if its mandate covers them."""
    try:
        measure_signature(view, institution, document, today)
    except MandateError as error:
        return error.reason
    return None


def measure_signature(
    view: StoreReader, institution: str, document: RulesDocument, today: datetime.date
) -> MandateBounds:
    """Return how much of a firm's mandate some rules need. Raises MandateError unless it covers them."""
    state, sides, start = view.network_state, (document.broker, document.investor), document.from_trade_date
    if state.mandates.get_bounds(institution).is_empty:
        raise MandateError(CodedText("mandate_missing"))
    if state.mandates.find_release_problem(state):
        raise MandateError(CodedText("mandate_old_release"))
    is_next = state.is_relationship(*sides) and document.version == state.agreed.next_version(*sides)
    if not is_next or state.find_start_problem(start, today, count_entries(view.connection)):
        raise MandateError(CodedText("mandate_outdated"))
    proposal = find_equal_proposal(view, institution, document, today)
    if proposal and proposal.is_signed:
        raise MandateError(CodedText("mandate_signed_already"))
    if proposal and is_misstated(view, proposal):
        raise MandateError(CodedText("mandate_misstated"))
    proposed_on = state.agreed.get_proposal_day(proposal.act) if proposal else None
    try:
        uses = state.agreed.measure(state.public, document, proposed_on or today)
    except RulesUnavailableError as error:
        raise MandateError(CodedText("mandate_unreadable")) from error
    if excess := state.mandates.find_excess(institution, uses, start, today):
        raise MandateError(excess)
    # A mandate's own bounds cannot change, as the ledger's replay depends on them. So this limit is here.
    tariffs = document.rules.commission.tariffs if uses.future_tariffs and document.rules.commission else ()
    if high := [band.rate for one in tariffs for band in one.bands if band.rate > COMMISSION_RATE_MAX]:
        rates = {"rate": format_rate(high[0]), "bound": format_rate(COMMISSION_RATE_MAX)}
        raise MandateError(CodedText("mandate_high_rate", **rates))
    return uses


def is_misstated(view: StoreReader, proposal: RuleProposal) -> bool:
    """Return whether staff have signed a proposal beyond what they stated, so that it would be void."""
    state = view.network_state
    pending, day = state.proposals.get_open(proposal.id), state.agreed.get_proposal_day(proposal.act)
    if not (pending and day and proposal.document and (signed := state.mandates.list_signatures(pending))):
        return False
    try:
        needed = state.agreed.measure(state.public, proposal.document, day)
    except MandateError:
        return True
    except RulesUnavailableError:
        return False
    return any(one.uses.find_excess(needed) for one in signed.values())


def continue_terms(view: StoreReader, document: RulesDocument, today: datetime.date) -> RulesDocument:
    """Let a draft's new terms reach the later signed versions, unless one of them has terms of its own."""
    state = view.network_state
    now = state.agreed.select(state.now, (document.broker, document.investor), today, LATEST)
    kept = state.agreed.list_kept(document, today)
    if not kept or take_terms(now, document.rules) == now or any(take_terms(one, now) != one for one in kept):
        return document
    continued = document.model_copy(update={"terms_continue": True})
    return document if find_continuation_problem(view, continued) else continued


def find_continuation_problem(view: StoreReader, document: RulesDocument) -> str | None:
    """Return why a document's terms cannot pass to later versions yet; None if they can, or need not."""
    sides = (document.broker, document.investor)
    firms = (one for one in map(view.network_state.public.by_lei.get, sides) if one is not None)
    providers = sorted({view.settings.sp, *(one.sp for firm in firms for one in firm.delegations)})
    if document.terms_continue and (lacking := list_lacking(view.connection, CONTINUING_TERMS, providers)):
        return f"terms_continue: {', '.join(lacking)} must first finalize the upgrade. Leave it out"
    return None


def load_replaced_rules(view: StoreReader, document: RulesDocument) -> RulesDocument | None:
    """Return a document with the rules that apply unless it is agreed; None if this node lacks them."""
    agreed, sides = view.network_state.agreed, (document.broker, document.investor)
    if agreed.missing(*sides):
        return None
    versions = agreed.on(view.network_state.now, *sides, count_entries(view.connection))
    return document.model_copy(
        update={"rules": versions.on(document.from_trade_date), "terms_continue": None}
    )
