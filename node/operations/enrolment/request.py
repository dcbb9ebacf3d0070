"""A provider's signing request to an institution, and the institution's signed consent."""

import hashlib
from collections.abc import Collection, Iterator
from itertools import count
from operator import not_
from pathlib import Path
from typing import TypeVar

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from adapters.clock import epoch_microseconds
from canonical.identifiers import Lei
from canonical.message import Role
from node.consortium.encryption.document import DocumentDisclosure
from node.consortium.network.act import Delegate, StartRelationship
from node.consortium.network.act_mandates import GrantMandate
from node.consortium.network.network_file import Delegation, Institution, Network
from node.consortium.setup.cards import SetupError
from node.core.base.identity import is_same_person
from node.core.base.private_file import write_private
from node.core.keys.identity import InstitutionIdentity, sign_statement, verify_statement
from node.core.rules.document import RulesDocument
from node.core.rules.mandate import MandateBounds
from node.operations.enrolment.terms_document import TERMS_MAX, SignedTerms, open_terms, sign_terms
from node.operations.governance.statements import FILE_BYTES_MAX, build_statement
from node.pipeline.funds.records import FundGrant, format_code
from node.pipeline.funds.shared_lists import sign_grant
from node.pipeline.ssis.ssi import SsiProposal
from node.pipeline.ssis.ssi_input import format_ssi

FINGERPRINT_DIGITS = 32

Model = TypeVar("Model", bound=BaseModel)


class ProposedTerms(BaseModel):
    """The terms that a request proposes for one relationship. name: the counterparty's, only for display."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: str
    document: DocumentDisclosure


class EnrolmentRequest(BaseModel):
    """All that an institution signs to become a provider's client.

    network: as founded. firm: without an identity key if it is new. number: of its next statement.
    proposals: a new firm's funds and SSIs. delegation: None if the firm only countersigns relationships.
    terms: by counterparty. A file without them is the same as in release 0.7.0.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    client: str
    firm: Institution
    counterparties: tuple[Lei, ...]
    proposals: tuple[SsiProposal, ...]
    number: int
    delegation: Delegation | None
    network: Network
    terms: dict[Lei, ProposedTerms] = Field(default={}, max_length=TERMS_MAX, exclude_if=not_)

    @property
    def digest(self) -> str:
        """The digest of the file without terms. A counterparty's draft may change those after the signing."""
        return hashlib.sha256(self.model_dump_json(indent=2, exclude={"terms"}).encode()).hexdigest()

    @property
    def terms_fingerprint(self) -> str:
        """The fingerprint of all that `digest` leaves out."""
        return hashlib.sha256(self.model_dump_json(include={"terms"}).encode()).hexdigest()[
            :FINGERPRINT_DIGITS
        ]

    @property
    def grants_funds(self) -> bool:
        """Whether signing also lets the firm's staff manage its funds."""
        return self.firm.role is Role.INVESTOR and not self.firm.identity_key

    def open_all_terms(self) -> dict[str, RulesDocument]:
        """Return the rules in the terms, by counterparty. Raises SetupError if any may not be signed."""
        found = {lei: open_terms(one.document, self.network)[1] for lei, one in self.terms.items()}
        for lei, rules in found.items():
            if lei not in self.counterparties or (rules.broker, rules.investor) != order_sides(
                self.firm, lei
            ):
                raise SetupError(
                    f"the terms with {lei} are for another relationship: ask the provider for a new request"
                )
        return found

    def check_approver(self, name: str) -> None:
        """Raise SetupError unless a second person approves the funds and SSIs."""
        for one in self.proposals:
            if not name.strip() or is_same_person([name], (one.person, one.full_name)):
                text = f"{one.full_name} prepared the funds and SSIs, and another person must approve them"
                raise SetupError(f"{text}: give that person's full name with --approved-by")


class EnrolmentConsent(BaseModel):
    """An institution's answer to a request. request: its digest. at: microseconds since 1970.

    An absent mandate and empty terms are left out, so that the signatures of release 0.7.0 stay valid.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    client: str
    request: str
    identity_key: str
    approver: str
    at: int
    delegation: Delegate | None
    relationships: tuple[StartRelationship, ...]
    grant: FundGrant | None
    mandate: GrantMandate | None = Field(default=None, exclude_if=not_)
    terms: tuple[SignedTerms, ...] = Field(default=(), exclude_if=not_)
    signature: str = ""

    def bytes_to_sign(self) -> bytes:
        """Return the bytes that the identity key signs."""
        return b"yakujo enrolment 1\n" + self.model_dump_json(exclude={"signature"}).encode()


def order_sides(firm: Institution, counterparty: str) -> tuple[str, str]:
    """Return the broker and the investor of a firm's relationship with a counterparty."""
    return (firm.lei, counterparty) if firm.role is Role.BROKER else (counterparty, firm.lei)


def read_request(path: Path) -> tuple[EnrolmentRequest, str]:
    """Read a request, with its digest. Raises SetupError, OSError."""
    request, digest = _read(path, EnrolmentRequest, "add")
    return request, request.digest if request.terms else digest


def write_request(path: Path, request: EnrolmentRequest) -> None:
    """Write a request, for its owner only."""
    write_private(path, request.model_dump_json(indent=2).encode())


def read_consent(path: Path) -> EnrolmentConsent:
    """Read a consent, and verify its signature. Raises SetupError, OSError."""
    consent, _ = _read(path, EnrolmentConsent, "sign")
    if not verify_statement(consent.identity_key, consent.bytes_to_sign(), consent.signature):
        raise SetupError(f"{path} was changed after it was signed: ask the firm for it again")
    return consent


def _read(path: Path, model: type[Model], command: str) -> tuple[Model, str]:
    with path.open("rb") as file:
        raw = file.read(FILE_BYTES_MAX)
    try:
        return model.model_validate_json(raw), hashlib.sha256(raw).hexdigest()
    except ValidationError as error:
        raise SetupError(f"{path} is not a file from `yakujo client {command}` of this release") from error


def describe_request(request: EnrolmentRequest) -> Iterator[str]:
    """Yield a line for each thing that a signature authorizes, apart from the signer's choices."""
    firm = request.firm
    codes = filter(None, (firm.lei, firm.bic, *(f"{one.issuer}:{one.code}" for one in firm.codes)))
    yield f"{firm.name} ({', '.join(codes)}), {firm.role.value} in the network {request.network.name}"
    if request.delegation is not None:
        yield f"- lets {request.delegation.sp} read and send its messages"
    yield from (f"- confirms trades with {lei}" for lei in request.counterparties)
    if request.grants_funds:
        yield "- lets its staff manage its funds, with a second person's approval"
    for proposal in request.proposals:
        for change in proposal.funds or ():
            if (fund := change.fund).investor != firm.lei:
                own = ", ".join(map(format_code, fund.aliases))
                yield f"- means the fund {format_code(fund.account)} of {fund.investor} by {own}"
                continue
            name = f": {change.fund.name}" if change.fund.name else ""
            yield f"- has the fund {', also called '.join(map(format_code, change.fund.codes))}{name}"
        for detail in proposal.details:
            values = (f"{name} {value}" for name, value in format_ssi(detail).items() if value)
            yield f"- has the SSI: {', '.join(values)}"


def sign_request(
    request: EnrolmentRequest,
    digest: str,
    identity: InstitutionIdentity,
    approver: str,
    *,
    accepted: Collection[str],
    bounds: MandateBounds,
) -> EnrolmentConsent:
    """Sign a request's statements, and approve its funds and SSIs. Raises SetupError.

    accepted: the counterparties whose terms are signed. bounds: of the staff's mandate; empty for none.
    """
    firm, network = request.firm, request.network
    if identity.lei != firm.lei or firm.identity_key not in ("", identity.public_text):
        raise SetupError(f"this is not the identity of {firm.name} ({firm.lei}): name the folder that has it")
    request.check_approver(approver)
    numbers, delegation, mandate = count(request.number), None, None
    if request.delegation is not None:
        delegation = build_statement(
            Delegate, identity, network, next(numbers), delegation=request.delegation
        )
    relationships = tuple(
        build_statement(StartRelationship, identity, network, next(numbers), broker=broker, investor=investor)
        for broker, investor in (order_sides(firm, lei) for lei in request.counterparties)
    )
    # The mandate has one number, so it cannot come back after a revocation. Terms may take that number
    # too, because a network may not accept mandates yet.
    first = next(numbers)
    if not bounds.is_empty:
        mandate = build_statement(GrantMandate, identity, network, first, bounds=bounds)
    free = range(first, first + len(accepted) + (mandate is not None))
    consent = EnrolmentConsent(
        client=request.client,
        request=digest,
        identity_key=identity.public_text,
        approver=approver,
        at=epoch_microseconds(),
        delegation=delegation,
        relationships=relationships,
        mandate=mandate,
        terms=tuple(sign_terms(request.terms[lei].document, identity, network, free) for lei in accepted),
        grant=sign_grant(identity, network.id, allows=True) if request.grants_funds else None,
    )
    return consent.model_copy(update={"signature": sign_statement(identity.signing, consent.bytes_to_sign())})
