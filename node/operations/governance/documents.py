"""Handle the document that a governance act names: encrypt it for submission, or read it for approval.

Only the nodes of the two sides can read such a document.
"""

from collections.abc import Iterator

import tomli_w

from adapters.errors import YakujoError
from adapters.messages import CodedText
from canonical.contracts import NEWEST
from node.consortium.encryption.document import PrivateDocument, encrypt_document
from node.consortium.encryption.document_store import (
    has_document,
    load_document,
    long_lived_readers,
    parse_rules_document,
)
from node.consortium.network.act import AgreeRules, DocumentAgreement, GovernanceAct
from node.consortium.network.faults import find_version_problem
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.rules_history import matches_agreement
from node.consortium.setup.cards import SetupError
from node.consortium.setup.key_protection import load_key_protection
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import DocumentEntry
from node.core.rules.document import RulesDocument
from node.core.rules.lint import RuleWarning, describe_rule_errors
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.replica.ledger_head import read_ledger_head
from node.reporting.inspection.rule_proposals import find_continuation_problem
from node.reporting.inspection.store_reader import StoreReader


class DocumentSubmissionError(YakujoError):
    """Raised when an act's document is missing or cannot be submitted; the message says what to do."""


def document_entries(
    view: StoreReader, act: GovernanceAct, document: PrivateDocument | None
) -> list[DocumentEntry]:
    """Return the encrypted document entry that must precede an act; none if it needs none or has it.

    Raises DocumentSubmissionError.
    """
    if not isinstance(act, DocumentAgreement):
        if document is not None:
            raise DocumentSubmissionError("this statement names no document: leave out --document")
        return []
    network_state = load_network_state(view.connection, view.network)
    is_served = bool(network_state.served_by(view.settings.sp) & {act.broker, act.investor})
    if has_document(view.connection, bytes.fromhex(act.document)):
        return []
    if document is None:
        if is_served:
            raise DocumentSubmissionError(
                "the document that the statement names is not on the ledger, or this provider cannot read"
                " it: give the document with --document"
            )
        return []  # only the two sides can check that it is on the ledger
    if not is_served:
        raise DocumentSubmissionError(
            f"{view.settings.sp} acts for neither side, so it may not read the document."
            " Ask a provider of one of them to submit both"
        )
    _check_is_named(act, document)
    if text := find_signing_problem(view, document):
        raise DocumentSubmissionError(text)
    return [encrypt_document(document, long_lived_readers(network_state, act.broker, act.investor))]


def _check_is_named(act: DocumentAgreement, document: PrivateDocument) -> None:
    """Raise DocumentSubmissionError unless the document is the act's and has the agreed rules."""
    if document.id.hex() != act.document:
        raise DocumentSubmissionError(
            "this is not the document that the statement names: give that one with --document"
        )
    if isinstance(act, AgreeRules) and not matches_agreement(parse_rules_document(document), act):
        raise DocumentSubmissionError(
            "the document does not contain the rules that the statement is about, or they are not valid:"
            " propose them again"
        )


def read_proposed_document(
    view: StoreReader, act: DocumentAgreement, ring: KeyRing | None = None
) -> PrivateDocument:
    """Decrypt and check the document that a proposed act names, for review before approval.

    ring: the running node's keys; a command loads them.
    Raises SetupError if this node cannot read it or it does not match the act; KeyFileError.
    """
    ring = ring or KeyRing.load(view.settings.keys_folder, load_key_protection(view.settings))
    document = load_document(view.connection, view.network.id, ring, bytes.fromhex(act.document))
    if document is None:
        raise SetupError(
            f"this node cannot read the document {act.document[:12]}: its provider acts for neither side, or"
            " was not granted access. Read and approve the document at a node of the firm's provider"
        )
    if isinstance(act, AgreeRules) and not matches_agreement(parse_rules_document(document), act):
        raise SetupError(
            f"the document {act.document[:12]} does not contain the rules that the proposal is about, or has"
            " rules that this release does not know: do not approve it"
        )
    if text := find_signing_problem(view, document):
        raise SetupError(text)
    return document


def find_signing_problem(view: StoreReader, document: PrivateDocument) -> str | None:
    """Describe why rules may not be signed, or not under the current matching version; else None."""
    rules = parse_rules_document(document)
    if rules is None:
        return None
    # An earlier version would ignore some settings, and so match by other rules than the firms have signed.
    history = view.network_state.contracts
    chosen = history.at(read_ledger_head(view.connection).size).contract or history.latest_name
    if text := find_version_problem(chosen):
        return f"{text}: sign rules once the members have voted for {NEWEST}"
    if text := describe_rule_errors(rules.rules):
        return text
    if text := find_continuation_problem(view, rules):
        return text
    # A fund whose code is mistyped pays the next tariff that fits. A new firm signs before it has any funds.
    has_funds = FundDirectory(view.network_state).search(rules.investor, limit=1)
    unknown = list_unknown_funds(view, rules) if has_funds else ()
    return " ".join(f"{place}: {cause}" for place, cause in unknown) or None


def list_unknown_funds(view: StoreReader, document: RulesDocument, viewer: str = "") -> Iterator[RuleWarning]:
    """Yield the codes that select no fund. Matching knows a fund only by its own code, not by an alias."""
    rules, directory = document.rules, FundDirectory(view.network_state)
    tariffs = rules.commission.tariffs if rules.commission else ()
    lists = {
        **{f"rules.commission.tariffs[{n}].funds": one.funds for n, one in enumerate(tariffs, start=1)},
        "rules.consumption_tax.exempt_funds": rules.consumption_tax.exempt_funds,
        **{f"rules.fees[{n}].exempt_funds": one.exempt_funds for n, one in enumerate(rules.fees, start=1)},
    }
    for place, codes in lists.items():
        for code in codes or ():
            similar = [one.account.code for one in directory.list_similar(document.investor, code, viewer)]
            if code in similar:
                continue
            if len(similar) == 1:
                yield place, CodedText("tariff_fund_alias", fund=code, own=similar[0])
            else:
                yield place, CodedText("tariff_unknown_fund", fund=code)


def format_document(document: PrivateDocument) -> bytes:
    """Format a document for reading: rules as TOML (conf/rules.toml), anything else unchanged."""
    rules = parse_rules_document(document)
    return document.text if rules is None else format_rules(rules)


def format_rules(rules: RulesDocument) -> bytes:
    """Format a rules document as the TOML that `yakujo propose rules` accepts."""
    return tomli_w.dumps(rules.model_dump(exclude_none=True, exclude_unset=True)).encode()
