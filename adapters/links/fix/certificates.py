"""Helpers for loading and checking the X.509 certificates of FIX sessions."""

from collections.abc import Sequence
from datetime import timedelta
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.x509 import (
    Certificate,
    DNSName,
    ExtensionNotFound,
    SubjectAlternativeName,
)
from cryptography.x509.oid import NameOID

from adapters.certificate_files import parse_private_key
from adapters.clock import current_time
from adapters.secret_files import read_secret

EXPIRES_DAYS_MIN = 30


def load_private_key(path: Path) -> Any:
    """Load a PEM private key that only its owner can read. Raises CertificateError or SecretFileError."""
    return parse_private_key(path, read_secret(path) or b"")


def fingerprint(certificate: Certificate) -> str:
    """Return a certificate's SHA-256 fingerprint in hexadecimal."""
    return certificate.fingerprint(SHA256()).hex()


def expiry_date(certificate: Certificate) -> str:
    """Return a certificate's expiry date in UTC, as ISO text."""
    return certificate.not_valid_after_utc.date().isoformat()


def expires_soon(certificate: Certificate) -> bool:
    """Return whether a certificate has expired or expires within 30 days."""
    return certificate.not_valid_after_utc < current_time() + timedelta(days=EXPIRES_DAYS_MIN)


def is_valid_now(certificate: Certificate) -> bool:
    """Return whether the current time is within a certificate's validity period."""
    return certificate.not_valid_before_utc <= current_time() <= certificate.not_valid_after_utc


def subject_names(certificate: Certificate) -> list[str]:
    """Return a certificate's DNS names, or its common name if it has none."""
    try:
        names = certificate.extensions.get_extension_for_class(SubjectAlternativeName).value
        found = names.get_values_for_type(DNSName)
    except (ExtensionNotFound, ValueError):
        found = []
    common = [str(each.value) for each in certificate.subject.get_attributes_for_oid(NameOID.COMMON_NAME)]
    return found or common


def is_signed_by(authorities: Sequence[Certificate], shown: Sequence[Certificate]) -> bool:
    """Return whether the certificate chain `shown`, leaf first, leads to one of the authorities."""
    from OpenSSL import crypto  # noqa: PLC0415 - slow to import

    store = crypto.X509Store()
    store.set_flags(crypto.X509StoreFlags.PARTIAL_CHAIN)
    for authority in authorities:
        store.add_cert(crypto.X509.from_cryptography(authority))
    first, *others = [crypto.X509.from_cryptography(each) for each in shown]
    try:
        crypto.X509StoreContext(store, first, others).verify_certificate()
    except crypto.X509StoreContextError:
        return False
    return True
