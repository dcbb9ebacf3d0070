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
from node.onboarding.new_client.client_files import DRAFTS_FOLDER, ClientFiles
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.request import (
    EnrolmentRequest,
    ProposedTerms,
    order_sides,
    read_request,
    write_request,
)
from node.operations.enrolment.signed_terms import iter_kept_terms
from node.operations.enrolment.terms_document import TERMS_MAX, build_terms, describe_terms, open_terms
from node.operations.governance.statements import read_opening


def propose_terms(plan: PlannedNode, cures: Mapping[str, RuleCure]) -> list[str]:
    """Replace the terms of a firm's new relationships, and return the lines to print.

    cures: by counterparty, each complete. A counterparty that is left out gets no terms.
    """
    proposal = _TermsProposal(plan)
    lines = [line for one in plan.counterparties for line in proposal.set(one.lei, cures.get(one.lei))]
    return [*lines, *proposal.save()]


class _TermsProposal:
    """The open requests of a node while one firm's terms are put into them."""

    def __init__(self, plan: PlannedNode) -> None:
        self._plan, self._network = plan, plan.current.genesis
        saved = (read_request(ClientFiles(plan.folder, one.client).request) for one in plan.requests)
        # Writing another release's file again would change its digest, and void a signature of it.
        self._saved = {one.client: one for one, digest in saved if one.digest == digest}
        self._requests = dict(self._saved)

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
        if problem := self._find_problem(requests, partner):
            if rules != Rules():
                yield f"Terms with {name} are in no request: {problem}. The firms sign them on the page."
        elif document := self._read_received(other):
            # Only one document can be agreed. Today offers whatever else this firm turns out to need.
            yield f"Terms with {name}, as its provider proposes them:"
        elif rules != Rules():
            # A firm may have signed its request already, so equal terms keep their document.
            known = [terms.document for one in requests if (terms := one.terms.get(partner[one.firm.lei]))]
            known += filter(None, [self._read_shared(plan.firm.lei, other)])
            signed = (one.document for one in iter_kept_terms(plan.folder, plan.current))
            known += (one for one in signed if {one.broker, one.investor} == partner.keys())
            document = next((one for one in known if self._open(one) == rules), None)
            document = document or build_terms(self._network, *order_sides(plan.firm, other), rules)
            yield f"Proposed terms with {name}:"
        if document is not None:
            yield from (f"- {line}" for line in describe_terms(self._open(document)))
        yield from self._share(other, document)
        for one in requests:
            lei, listed = partner[one.firm.lei], dict(one.terms)
            if document is None:
                listed.pop(lei, None)
            else:
                listed[lei] = ProposedTerms(name=plan.firms[lei].name, document=document)
            self._requests[one.client] = one.model_copy(update={"terms": listed})

    def save(self) -> Iterator[str]:
        """Write the requests that have changed."""
        for client, request in self._requests.items():
            if request.terms != self._saved[client].terms:
                write_request(path := ClientFiles(self._plan.folder, client).request, request)
                terms = (
                    f"terms with the fingerprint {request.terms_fingerprint}" if request.terms else "no terms"
                )
                again = (
                    "" if request.firm.lei == self._plan.firm.lei else " If you have sent it, send it again."
                )
                yield f"{path} now has {terms}.{again}"
        if any(one.terms for one in self._requests.values() if one.firm.lei == self._plan.firm.lei):
            yield "Terms apply only if both firms accept them: `yakujo client sign --accept terms`."

    def _share(self, other: str, document: DocumentDisclosure | None) -> Iterator[str]:
        """Write the document for a provider that may be drafting the counterparty's request."""
        path = self._locate(self._plan.firm.lei, other)
        if document is None or other not in self._plan.absent or self._read_received(other):
            path.unlink(missing_ok=True)
        else:
            write_private(path, document.to_bytes())
            yield f"If another provider adds that firm, it first puts {path} into its {DRAFTS_FOLDER} folder."

    def _read_received(self, other: str) -> DocumentDisclosure | None:
        return self._read_shared(other, self._plan.firm.lei) if other in self._plan.remote else None

    def _read_shared(self, author: str, reader: str) -> DocumentDisclosure | None:
        if not (path := self._locate(author, reader)).exists():
            return None
        other = reader if author == self._plan.firm.lei else author
        try:
            found = DocumentDisclosure.of(read_opening(path, self._network.id))
            self._open(found)
        except SetupError as error:
            raise SetupError(f"{path} has no terms that can be signed: replace or delete it") from error
        if (found.broker, found.investor) != order_sides(self._plan.firm, other):
            raise SetupError(f"{path} has the terms of another relationship: replace or delete it")
        return found

    def _locate(self, author: str, reader: str) -> Path:
        return self._plan.folder / DRAFTS_FOLDER / f"{author}-to-{reader}.json"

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
