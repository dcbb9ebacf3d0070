"""Handle the document that a governance act names: encrypt it for submission, or read it for approval.

Only the nodes of the two sides can read such a document.
"""

import tomli_w

from adapters.errors import YakujoError
from node.inspection.view import View
from node.keys.keyring import KeyRing
from node.ledger.entry import DocumentEntry
from node.network.act import Act, Agreement, AgreeRules
from node.register.rules_history import is_about
from node.register.stored import stored_register
from node.replica.replica import head
from node.rules.document import RulesDocument
from node.rules.needed_version import version_missing
from node.sealing.document import Document, seal_document
from node.sealing.documents import has_document, lasting_readers, rules_in, stored_document
from node.setup.cards import SetupError
from node.setup.key_protection import protection


class DocumentSubmissionError(YakujoError):
    """Raised when an act's document is missing or cannot be submitted; the message says what to do."""


def document_entries(view: View, act: Act, document: Document | None) -> list[DocumentEntry]:
    """Return the encrypted document entry that must precede an act; none if it needs none or has it.

    Raises DocumentSubmissionError.
    """
    if not isinstance(act, Agreement):
        if document is not None:
            raise DocumentSubmissionError("this statement names no document: leave out --document")
        return []
    register = stored_register(view.connection, view.network)
    is_served = bool(register.served_by(view.settings.sp) & {act.broker, act.investor})
    if has_document(view.connection, bytes.fromhex(act.document)):
        return []
    if document is None:
        if is_served:
            raise DocumentSubmissionError(
                "the document that the statement names is not on the ledger, or this SP cannot read it: "
                "give the document with --document"
            )
        return []  # only the two sides can tell whether it is there
    if not is_served:
        raise DocumentSubmissionError(
            f"{view.settings.sp} acts for neither side, so it may not read the document. Ask an SP of one "
            "of them to submit both"
        )
    _check_is_named(act, document)
    if text := _in_vain(view, document):
        raise DocumentSubmissionError(text)
    return [seal_document(document, lasting_readers(register, act.broker, act.investor))]


def _check_is_named(act: Agreement, document: Document) -> None:
    """Raise DocumentSubmissionError where a document is not the one that an act names, or not of it."""
    if document.id.hex() != act.document:
        raise DocumentSubmissionError(
            "this is not the document that the statement names: give that one with --document"
        )
    if isinstance(act, AgreeRules) and not is_about(rules_in(document), act):
        raise DocumentSubmissionError(
            "the document does not have the rules that the statement is about, or they are not valid: "
            "propose them again"
        )


def agreed_document(view: View, act: Agreement) -> Document:
    """Decrypt and check the document that a proposed act names, for review before approval.

    Raises SetupError if this node cannot read it or it does not match the act; KeyFileError.
    """
    ring = KeyRing.load(view.settings.keys_folder, protection(view.settings))
    document = stored_document(view.connection, view.network.id, ring, bytes.fromhex(act.document))
    if document is None:
        raise SetupError(
            f"this node cannot read the document {act.document[:12]}: its SP acts for neither side, or was "
            "not granted access. Read and approve the document at a node of the institution's SP"
        )
    if isinstance(act, AgreeRules) and not is_about(rules_in(document), act):
        raise SetupError(
            f"the document {act.document[:12]} does not have the rules that the proposal is about, or has "
            "rules that this release does not know: do not approve it"
        )
    if text := _in_vain(view, document):
        raise SetupError(text)
    return document


def _in_vain(view: View, document: Document) -> str | None:
    """Describe what the rules need that the current matching version lacks; None if nothing."""
    rules = rules_in(document)
    chosen = view.register.contracts.at(head(view.connection).size).contract
    return version_missing(rules.rules, chosen) if rules is not None else None


def as_text(document: Document) -> bytes:
    """Format a document for reading: rules as TOML (conf/rules.toml), anything else unchanged."""
    rules = rules_in(document)
    return document.text if rules is None else written_rules(rules)


def written_rules(rules: RulesDocument) -> bytes:
    """Format a rules document as the TOML that `yakujo propose rules` accepts."""
    return tomli_w.dumps(rules.model_dump(exclude_none=True, exclude_unset=True)).encode()
