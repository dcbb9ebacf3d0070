"""Verify XML signatures of ISO 20022 messages against pinned certificates, keeping only signed content.

A header holds one XML signature, AppHdr/Sgntr. Under ISO 20022 it covers the header, as a separate file
without the signature (URI=""), and the Document, named by a reference without a URI. General XML tools sign
the whole file instead. Both forms are accepted, and the result is built from the signed bytes alone.

A certificate is valid for as long as the client's settings name it. Its own dates are ignored, so that a
message gives the same result whenever it is read.
"""

from typing import Any

from cryptography import x509
from lxml import etree
from signxml.algorithms import DigestAlgorithm, SignatureMethod
from signxml.exceptions import InvalidDigest, InvalidSignature
from signxml.verifier import SignatureConfiguration, VerifyResult, XMLVerifier
from typing_extensions import override

from adapters.formats.iso20022.envelope import BusinessMessage, find_messages
from adapters.xml_file import parse_xml
from canonical.problems import Problem

_METHODS = frozenset(
    (
        SignatureMethod.RSA_SHA256,
        SignatureMethod.RSA_SHA384,
        SignatureMethod.RSA_SHA512,
        SignatureMethod.SHA256_RSA_MGF1,
        SignatureMethod.SHA384_RSA_MGF1,
        SignatureMethod.SHA512_RSA_MGF1,
        SignatureMethod.ECDSA_SHA256,
        SignatureMethod.ECDSA_SHA384,
        SignatureMethod.ECDSA_SHA512,
    )
)
_DIGESTS = frozenset((DigestAlgorithm.SHA256, DigestAlgorithm.SHA384, DigestAlgorithm.SHA512))


class SignatureVerifier:
    """A verifier of XML signatures that holds the certificates allowed to sign a client's messages.

    Raises ValueError if `certificates` contains none in PEM form.
    """

    def __init__(self, certificates: bytes) -> None:
        try:
            self._certificates = x509.load_pem_x509_certificates(certificates)
        except ValueError as error:
            raise ValueError(
                f"signed_by: no certificates in PEM form: {error}. Name a file with the signer's certificate"
            ) from error

    def verify(self, sent: BusinessMessage, *, is_alone: bool) -> BusinessMessage | str:
        """Verify a message's signature; return its signed content, or a text with the reason for failure.

        sent: the message as received, white space included. is_alone: it is the only message in its file,
        which may then be signed as a whole.
        """
        header, document = sent.header, sent.document
        assert document is not None
        if header is None or header.find("{*}Sgntr/{*}Signature") is None:
            return "no signature: sign the message, and put the signature into its header"
        roots = [header, document.getroottree().getroot()] if is_alone else [header]
        faults: list[Exception] = []
        for certificate in self._certificates:
            for root in roots:
                try:
                    return _pair(_verified(root, document, certificate))
                except Exception as error:  # noqa: BLE001 - any other failure means an invalid signature
                    faults.append(error)
        return _describe_failure(faults)


def _verified(
    root: etree._Element, document: etree._Element, certificate: x509.Certificate
) -> list[VerifyResult]:
    config = SignatureConfiguration(
        location=".//{*}Sgntr/",
        expect_references=True,  # any number: the caller checks what they cover
        signature_methods=_METHODS,
        digest_algorithms=_DIGESTS,
        verification_time=certificate.not_valid_before_utc,
    )
    results = _Verifier(document).verify(root, x509_cert=certificate, expect_config=config)
    return results if isinstance(results, list) else [results]


class _Verifier(XMLVerifier):
    """Verifier that resolves a reference without a URI to the Document; the standard leaves this open."""

    def __init__(self, document: etree._Element) -> None:
        super().__init__()
        self._document = document

    @override
    def _resolve_reference(self, doc_root: Any, reference: Any, uri_resolver: Any = None) -> Any:
        if reference.get("URI") is None:
            return self._document
        return super()._resolve_reference(doc_root, reference, uri_resolver)  # type: ignore[no-untyped-call]  # the library's


def _pair(signed: list[VerifyResult]) -> BusinessMessage | str:
    """Extract the header and Document from the signed bytes, or return an error text."""
    parts = [parse_xml(result.signed_data) for result in signed]
    found = [pair for part in parts if not isinstance(part, Problem) for pair in find_messages(part)]
    headers = [pair.header for pair in found if pair.header is not None]
    documents = [pair.document for pair in found if pair.document is not None]
    if len(headers) != 1 or len(documents) != 1:
        return "the signature covers something else: sign the AppHdr and the Document"
    for emptied in headers[0].findall("{*}Sgntr"):
        headers[0].remove(emptied)
    return BusinessMessage(headers[0], documents[0])


def _describe_failure(faults: list[Exception]) -> str:
    if any(isinstance(fault, InvalidDigest) for fault in faults):
        return "the message is not the one that was signed: send it as it was signed, or sign it again"
    if any(isinstance(fault, InvalidSignature) for fault in faults):
        return (
            "not signed with the certificate agreed on: sign with that, or give the new one to your provider"
        )
    return "the signature cannot be read: sign the AppHdr and the Document, by RSA or ECDSA with SHA-256"
