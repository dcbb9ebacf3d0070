"""Say what each new relationship still lacks, and ask a counterparty only for a signature that is missing."""

from collections.abc import Collection, Iterator
from pathlib import Path

from node.consortium.network_state.state import NetworkState
from node.onboarding.new_client.client_files import DRAFTS_FOLDER, REQUEST_SUFFIX
from node.operations.enrolment.request import (
    FINGERPRINT_DIGITS,
    EnrolmentRequest,
    ProposedTerms,
    order_sides,
    read_request,
    write_request,
)
from node.operations.enrolment.signed_terms import TermsStatus, classify_terms, is_outdated, iter_kept_terms
from node.operations.enrolment.terms_document import TERMS_MAX
from node.reporting.breaks.queue.relationship_items import list_missing_signatures


def request_signatures(folder: Path, sp: str, state: NetworkState, firms: Collection[str]) -> Iterator[str]:
    """Yield a remark for each firm that has yet to sign a relationship of `firms`.

    A firm for which terms wait gets a request, so that it signs them together with the relationship.
    """
    served, paths = state.served_by(sp), sorted((folder / DRAFTS_FOLDER).glob(f"*{REQUEST_SUFFIX}"))
    requests = (one for one, _ in map(read_request, paths))
    drafted = {one.firm.lei: one for one in requests if one.firm.lei not in served or _can_resume(one, state)}
    missing = [one for one in list_missing_signatures(state) if one.other in served]
    for lei in sorted({one.signer for one in missing if one.other in firms or one.signer in firms}):
        signer, own = state.now.by_lei[lei], [one for one in missing if one.signer == lei]
        others, terms = [one.other for one in own], _list_waiting_terms(folder, state, lei)
        start = (
            f"{', '.join(state.now.by_lei[one].name for one in others)} cannot trade with {signer.name} until"
        )
        if lei in drafted:
            yield f"{start} you activate {drafted[lei].client}.signed.json."
        elif lei not in state.numbers and lei not in state.genesis.by_lei and not signer.delegations:
            # Its signed file is with its provider. Another statement now would take a number from that file.
            again = " Then repeat this command, to propose the terms." if terms else ""
            yield f"{start} that firm's provider has activated it.{again}"
        elif terms:
            yield f"{start} that firm signs too. {_write_request(folder, state, lei, others, terms)}"
        else:
            yield f"{start} that firm signs too. The request is in its queue. With its identity, run:"
            for one in own:
                file = f"related-{one.proposal}.json" if own[1:] else "related.json"
                approve = f"yakujo network approve {one.proposal} {folder} --identity IDENTITY"
                yield f"  `{approve} --output {file}`"
                yield f"  `yakujo firm submit {file} {folder}`"


def _can_resume(request: EnrolmentRequest, state: NetworkState) -> bool:
    """Return whether a firm's next statement is in its signed file, and no longer waits for an admission."""
    lei, numbered = request.firm.lei, dict(enumerate(request.counterparties, start=request.number + 1))
    other = numbered.get(state.next_number(lei), "")
    return other in state.now.by_lei and not state.is_relationship(*order_sides(request.firm, other))


def _list_waiting_terms(folder: Path, state: NetworkState, lei: str) -> dict[str, ProposedTerms]:
    """Return the terms that other firms have signed for a firm, by their LEI."""
    return {
        act.institution: ProposedTerms(name=state.now.by_lei[act.institution].name, document=one.document)
        for one in iter_kept_terms(folder, state)
        if lei in {(act := one.statement).broker, act.investor} - {act.institution}
        and classify_terms(state, one) is TermsStatus.WAITING
        and not is_outdated(folder, state, one)
    }


def _write_request(
    folder: Path, state: NetworkState, lei: str, others: list[str], terms: dict[str, ProposedTerms]
) -> str:
    """Write a request without a delegation, and return how to use it. The next request has any surplus."""
    request = EnrolmentRequest(
        client=lei,
        firm=state.now.by_lei[lei],
        counterparties=tuple(others[:TERMS_MAX]),
        proposals=(),
        number=state.next_number(lei),
        delegation=None,
        network=state.genesis,
        terms={one: terms[one] for one in others[:TERMS_MAX] if one in terms},
    )
    write_request(path := folder / DRAFTS_FOLDER / f"{lei}.countersign.json", request)
    return (
        f"Send it {path}, with the fingerprints {request.digest[:FINGERPRINT_DIGITS]} and, for the terms,"
        f" {request.terms_fingerprint}. The firm runs the first command, and you the second:\n"
        f"  `yakujo client sign IDENTITY {path.name}`\n"
        f"  `yakujo client activate {folder} {lei}.signed.json`"
    )
