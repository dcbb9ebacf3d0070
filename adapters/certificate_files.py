"""Loads PEM certificates and private keys, and explains why a file cannot be used."""

from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.serialization import load_pem_private_key
from cryptography.x509 import Certificate, load_pem_x509_certificates

from adapters.errors import YakujoError
from adapters.file_errors import describe_read_error

_DER = b"\x30"
_PKCS_12 = b"\x02\x01\x03"  # the version field near the start of the file
_HEAD_BYTES = 8


class CertificateError(YakujoError):
    """A certificate or key cannot be used; the text says what to do."""


def load_certificates(path: Path) -> tuple[Certificate, ...]:
    """Load all certificates in a PEM file. Raises CertificateError."""
    try:
        raw = path.read_bytes()
    except OSError as error:
        raise CertificateError(describe_read_error(path, error)) from error
    try:
        return tuple(load_pem_x509_certificates(raw))
    except ValueError as error:
        text = f"{path} holds no certificate in PEM form: {_remedy(path, raw, 'certificate')}"
        raise CertificateError(text) from error


def parse_private_key(path: Path, raw: bytes) -> Any:
    """Parse `raw`, read from `path`, as an unencrypted PEM private key. Raises CertificateError."""
    try:
        return load_pem_private_key(raw, None)
    except (ValueError, TypeError) as error:  # TypeError: the key needs a passphrase
        text = f"{path} holds no private key in PEM form without a passphrase: {_remedy(path, raw, 'key')}"
        raise CertificateError(text) from error


def _remedy(path: Path, raw: bytes, wanted: str) -> str:
    """Return advice for a file that is not the expected PEM. wanted: "certificate" or "key"."""
    if wanted == "key" and b"ENCRYPTED" in raw:  # in the first line of the key, or in the second
        return f"remove the passphrase with `openssl pkey -in {path} -out key.pem`, which asks for it"
    if b"-----BEGIN " in raw:
        return f"it holds something else, so name the file of the {wanted}"
    if _PKCS_12 in raw[:_HEAD_BYTES]:
        parts = "-nokeys -clcerts" if wanted == "certificate" else "-nocerts -nodes"
        return f"extract it with `openssl pkcs12 -in {path} {parts} -out {wanted}.pem`"
    if raw.startswith(_DER):
        tool = "x509" if wanted == "certificate" else "pkey"
        return f"convert it with `openssl {tool} -inform DER -in {path} -out {wanted}.pem`"
    return "write it again"


def is_key_pair(certificate: Certificate, key: Any) -> bool:
    """Return whether a private key belongs to a certificate."""
    return bool(key.public_key() == certificate.public_key())


def diagnose_key_pair(certificate_file: Path, key_file: Path) -> str:
    """Return why a TLS server cannot use a certificate file with a key file; empty if it can."""
    try:
        own = load_certificates(certificate_file)[0]
        key = parse_private_key(key_file, key_file.read_bytes())
    except OSError as error:
        return describe_read_error(key_file, error)
    except CertificateError as error:
        return str(error)
    return (
        ""
        if is_key_pair(own, key)
        else f"{key_file} does not match {certificate_file}: put the right key there"
    )
