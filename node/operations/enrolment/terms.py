"""Put the terms that a rehearsal proposes into the open signing requests of both firms.

Both must sign one document with one secret key. Two providers therefore pass it on as a file.
"""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from canonical.rules import Rules
from node.consortium.encryption.document import DocumentDisclosure
from node.consortium.network_state.rules_history import LATEST
from node.consortium.setup.cards import SetupError
from node.core.base.private_file import write_private
from node.core.rules.rule_cures import TARIFF_RULES, RuleCure, apply_cure
from node.onboarding.new_client.client_files import DRAFTS_FOLDER, REQUEST_SUFFIX, ClientFiles
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.request import (
    EnrolmentRequest,
    ProposedTerms,
    order_sides,
    read_request,
    write_request,
)
from node.operations.enrolment.signed_terms import iter_kept_terms
from node.operations.enrolment.terms_document import TERMS_MAX, build_terms, open_terms
from node.operations.governance.statements import read_opening


def propose_terms(plan: PlannedNode, cures: Mapping[str, RuleCure]) -> list[str]:
    """Replace the terms of a firm's new relationships, and return the lines to print.

    cures: by counterparty, each complete. A counterparty that is left out gets no terms.
    """
    proposal = _TermsProposal(plan)
    lines = [line for one in plan.counterparties for line in proposal.set(one.lei, cures.get(one.lei))]
    if paths := proposal.shared:
        files = paths[0] if len(paths) == 1 else f"its file {_locate(plan, plan.firm.lei, 'LEI')}"
        lines.append(
            f"If another provider adds a counterparty, it first puts {files} into its {DRAFTS_FOLDER} folder."
        )
    return [*lines, *proposal.save()]


def read_received_terms(plan: PlannedNode, other: str) -> Rules | None:
    """Return the terms that a counterparty's provider has sent; None without any. Raises SetupError."""
    document = _read_received(plan, other)
    return open_terms(document, plan.current.genesis)[1].rules if document else None


class _TermsProposal:
    """The open requests of a node while one firm's terms are put into them.

    shared: the files for counterparties that no provider is known to add.
    """

    def __init__(self, plan: PlannedNode) -> None:
        self._plan, self._network = plan, plan.current.genesis
        saved = (read_request(ClientFiles(plan.folder, one.client).request) for one in plan.requests)
        # Writing another release's file again would change its digest, and void a signature of it.
        self._saved = {one.client: one for one, digest in saved if one.digest == digest}
        self._requests, self.shared = dict(self._saved), list[Path]()

    def set(self, other: str, cure: RuleCure | None) -> Iterator[str]:
        """Give both firms' requests the same document, or none."""
        plan, name = self._plan, self._plan.firms[other].name
        partner = {plan.firm.lei: other, other: plan.firm.lei}
        requests = [one for one in self._requests.values() if partner.get(one.firm.lei) in one.counterparties]
        cure = cure or RuleCure()
        for rule in (one for one in cure.agreeing if one in TARIFF_RULES):
            yield f"Terms with {name}: {rule} needs a tariff. Sign both together after the activation."
        free = cure._replace(agreeing=tuple(one for one in cure.agreeing if one not in TARIFF_RULES))
        rules, document = apply_cure(Rules(), free), None
        assert rules is not None, "only the rules that need a tariff can conflict"
        received = _read_received(plan, other)
        if problem := self._find_problem(requests, partner):
            if rules != Rules():
                yield f"Terms with {name} are in no request: {problem}. The firms sign them on the page."
        elif received and self._open(received) == rules:
            document = received
            yield f"Terms with {name}, as its provider proposes them."
        elif rules != Rules():
            # A firm may have signed its request already, so equal terms keep their document.
            known = [terms.document for one in requests if (terms := one.terms.get(partner[one.firm.lei]))]
            known += filter(None, [_read_shared(plan, plan.firm.lei, other)])
            signed = (one.document for one in iter_kept_terms(plan.folder, plan.current))
            known += (one for one in signed if {one.broker, one.investor} == partner.keys())
            sides = order_sides(plan.firm, other)  # an earlier draft may have had the wrong role
            fitting = (one for one in known if (one.broker, one.investor) == sides)
            document = next((one for one in fitting if self._open(one) == rules), None)
            document = document or build_terms(self._network, *sides, rules)
        elif received:
            yield f"The terms from the provider of {name} are in no request: this firm needs exact rules."
        yield from self._share(other, document, received)
        for one in requests:
            lei, listed = partner[one.firm.lei], dict(one.terms)
            if document is None:
                listed.pop(lei, None)
            else:
                listed[lei] = ProposedTerms(name=plan.firms[lei].name, document=document)
            self._requests[one.client] = one.model_copy(update={"terms": listed})

    def save(self) -> Iterator[str]:
        """Write the requests that have changed."""
        changed = [one for one in self._requests.values() if one.terms != self._saved[one.client].terms]
        for request in changed:
            write_request(ClientFiles(self._plan.folder, request.client).request, request)
        own = (one for one in self._requests.values() if one.firm.lei == self._plan.firm.lei)
        for request in (one for one in own if one.terms):
            yield (
                f"The request has terms, fingerprint {request.terms_fingerprint}. They apply if both firms"
                " accept them: `yakujo client sign --accept terms`."
            )
        for request in (one for one in changed if one.firm.lei != self._plan.firm.lei):
            name, saved = f"{request.client}{REQUEST_SUFFIX}", self._saved[request.client]
            if _list_documents(request) == _list_documents(saved):
                yield f"{name} names this firm now, terms {request.terms_fingerprint}. A signature stands."
            else:
                terms = f"new terms, {request.terms_fingerprint}" if request.terms else "no terms"
                yield f"{name} has {terms}. If you have sent it, send it again."

    def _share(
        self, other: str, document: DocumentDisclosure | None, received: DocumentDisclosure | None
    ) -> Iterator[str]:
        """Write the document for a provider that may be drafting the counterparty's request."""
        plan, path = self._plan, _locate(self._plan, self._plan.firm.lei, other)
        if document is None or document == received or not (received or other in plan.absent):
            path.unlink(missing_ok=True)
            return
        write_private(path, document.to_bytes())
        if received:
            yield (
                f"The terms from the provider of {plan.firms[other].name} exceed this firm's tolerances. That"
                f" provider puts {path} into its {DRAFTS_FOLDER} folder, and rehearses again before signing."
            )
        else:
            self.shared.append(path)

    def _open(self, document: DocumentDisclosure) -> Rules:
        return open_terms(document, self._network)[1].rules

    def _find_problem(self, requests: Sequence[EnrolmentRequest], partner: Mapping[str, str]) -> str | None:
        if not requests:
            return "no open request of this release begins that relationship"
        if self._plan.current.find_start_problem(self._plan.today, self._plan.today, LATEST):
            return "rules for the first trade need matching/7 at all members"
        if any(len({*one.terms, partner[one.firm.lei]}) > TERMS_MAX for one in requests):
            return f"a request has terms for at most {TERMS_MAX} counterparties"
        return None


def _list_documents(request: EnrolmentRequest) -> dict[str, DocumentDisclosure]:
    return {lei: one.document for lei, one in request.terms.items()}


def _read_received(plan: PlannedNode, other: str) -> DocumentDisclosure | None:
    found = _read_shared(plan, other, plan.firm.lei) if other in plan.remote else None
    if found and (found.broker, found.investor) != order_sides(plan.firm, other):
        path = _locate(plan, other, plan.firm.lei)
        raise SetupError(f"{path} has the terms of another relationship: replace or delete it")
    return found


def _read_shared(plan: PlannedNode, author: str, reader: str) -> DocumentDisclosure | None:
    if not (path := _locate(plan, author, reader)).exists():
        return None
    network = plan.current.genesis
    try:
        found = DocumentDisclosure.of(read_opening(path, network.id))
        open_terms(found, network)
    except SetupError as error:
        raise SetupError(f"{path} has no terms that can be signed: replace or delete it") from error
    return found


def _locate(plan: PlannedNode, author: str, reader: str) -> Path:
    return plan.folder / DRAFTS_FOLDER / f"{author}-to-{reader}.json"
