"""The terms with which a relationship begins: a private rules document that adds only a cure to the defaults.

The ledger takes rules only for a relationship that has begun, and a firm's statements only in the order of
their numbers. Nobody knows which counterparty will sign first. So a firm signs each relationship's terms
under every number that they may get, and a late counterparty holds up no other.

Terms are version 2 of the rules, for trade dates from 2020-01-01 on. They lapse if the firm's other signed
documents use up those numbers first. `client activate` never resubmits withdrawn or declined terms, but until
then the ledger would accept them from any holder of the signed file.
"""

import datetime
from collections.abc import Iterator

from pydantic import BaseModel, ConfigDict

from canonical.encoding import canonical_bytes
from canonical.rules import Rules
from node.consortium.encryption.document import DocumentDisclosure, DocumentKind, PrivateDocument
from node.consortium.encryption.document_store import parse_rules_document
from node.consortium.network.act import AgreeRules
from node.consortium.network.network_file import Network
from node.consortium.network_state.rules_history import FIRST_VERSION
from node.consortium.setup.cards import SetupError
from node.core.keys.identity import InstitutionIdentity
from node.core.rules.document import RulesDocument
from node.core.rules.rounding_term import describe_loss
from node.core.rules.rule_cures import apply_cure, describe_rule_cure, read_cure
from node.operations.governance.statements import add_signature, build_document

TERMS_MAX = 200  # in one request; the signatures grow with the square, to 4 MB
_VERSION = FIRST_VERSION + 1
_START = datetime.date(2020, 1, 1)  # before any first trade, however late that is sent


class SignedTerms(BaseModel):
    """A firm's agreement to terms. statement: unsigned. signatures: of that statement, by its number."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    document: DocumentDisclosure
    statement: AgreeRules
    signatures: dict[int, str]

    def get_statement(self, number: int) -> AgreeRules:
        """Return the signed statement with one of the numbers."""
        return self.statement.model_copy(update={"number": number, "signature": self.signatures[number]})


def build_terms(network: Network, broker: str, investor: str, rules: Rules) -> DocumentDisclosure:
    """Create the document of a relationship's terms, with a new key."""
    document = RulesDocument(
        broker=broker, investor=investor, version=_VERSION, from_trade_date=_START, rules=rules
    )
    text = canonical_bytes(document)
    return DocumentDisclosure.of(build_document(network, broker, investor, DocumentKind.RULES, text))


def open_terms(terms: DocumentDisclosure, network: Network) -> tuple[PrivateDocument, RulesDocument]:
    """Return the document of some terms, and its rules. Raises SetupError unless the words say them all."""
    subject, remedy = (
        f"the terms of {terms.broker} and {terms.investor}",
        "ask the provider for a new request",
    )
    try:
        document = terms.document(network.id)
    except ValueError as error:
        raise SetupError(f"{subject} are damaged: {remedy}") from error
    found = parse_rules_document(document)
    # A later version would replace rules that the firms have signed since.
    if not found or (found.broker, found.investor, found.version) != (terms.broker, terms.investor, _VERSION):
        raise SetupError(f"{subject} are not the first rules of these two firms: {remedy}")
    # The signer reads only the cure. Any other rule would be signed unseen.
    if apply_cure(Rules(), read_cure(found.rules)) != found.rules:
        raise SetupError(f"{subject} have rules that this command cannot show: {remedy}")
    return document, found


def describe_terms(rules: Rules) -> Iterator[str]:
    """Say who confirms, who affirms, and which differences are tolerated."""
    agreeing, cure = rules.agreeing, read_cure(rules)
    if not (agreeing.confirm_by_acceptance or agreeing.confirm_by_calculation):
        yield "The broker confirms each fund's amounts."
    if not agreeing.auto_affirm:
        yield "The asset manager states its own amounts, or affirms the broker's."
    yield from describe_rule_cure(cure)
    yield from describe_loss(rules, cure.tolerances)
    yield f"No {'other ' if cure.tolerances else ''}difference is tolerated."


def sign_terms(
    terms: DocumentDisclosure, identity: InstitutionIdentity, network: Network, numbers: range
) -> SignedTerms:
    """Sign terms under each of some statement numbers. Raises SetupError."""
    document, rules = open_terms(terms, network)
    statement = AgreeRules(
        institution=identity.lei,
        number=numbers.start,
        broker=rules.broker,
        investor=rules.investor,
        version=rules.version,
        from_trade_date=rules.from_trade_date,
        document=document.id.hex(),
    )
    signed = (
        add_signature(identity, network, statement.model_copy(update={"number": one})) for one in numbers
    )
    return SignedTerms(
        document=terms, statement=statement, signatures={one.number: one.signature for one in signed}
    )
