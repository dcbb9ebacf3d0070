"""Loads the password and the certificates with which the node connects to an AMQP broker."""

import os
import ssl
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path
from typing import Final

from adapters.certificate_files import CertificateError, diagnose_key_pair, load_certificates
from adapters.clock import current_time
from adapters.links.amqp.settings import AmqpLinkSettings
from adapters.messages import CodedText
from adapters.secret_files import CREDENTIAL, is_credential, read_secret, read_secret_text

_EXPIRY_NOTICE: Final = timedelta(days=30)


@dataclass(frozen=True, slots=True)
class AmqpCredentials:
    """The secrets for one connection. valid_until: the end of the node's own certificate, if it has one."""

    password: str | None = field(repr=False)
    tls: ssl.SSLContext | None
    valid_until: datetime | None = None

    @property
    def expiry_warning(self) -> str:
        """A warning if the node's certificate expires within 30 days; else empty."""
        if self.valid_until is None or self.valid_until > current_time() + _EXPIRY_NOTICE:
            return ""
        return CodedText("amqp_certificate_expiring", day=self.valid_until.date())


def load_credentials(settings: AmqpLinkSettings) -> AmqpCredentials:
    """Read the files that the settings name. Raises SecretFileError or CertificateError."""
    password = read_secret_text(settings.password_file) if settings.password_file else None
    if not settings.tls:
        return AmqpCredentials(password, None)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # verifies chain and name; TLS 1.2 or later
    if settings.ca_file:
        _load_authorities(context, settings.ca_file)
    else:
        context.load_default_certs()
    if not (settings.certificate_file and settings.key_file):
        return AmqpCredentials(password, context)
    _load_key_pair(context, settings.certificate_file, settings.key_file)
    own = load_certificates(settings.certificate_file)[0]
    return AmqpCredentials(password, context, own.not_valid_after_utc)


def _load_authorities(context: ssl.SSLContext, ca_file: Path) -> None:
    load_certificates(ca_file)  # explains a missing file, or one in another form
    try:
        context.load_verify_locations(ca_file)
    except OSError as error:
        raise CertificateError(f"{ca_file} cannot be used for TLS ({error}): replace it") from error
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # the file may hold an intermediate authority


def _load_key_pair(context: ssl.SSLContext, certificate_file: Path, key_file: Path) -> None:
    read_secret(key_file)  # raises if it is missing, or if others can read it
    if is_credential(key_file):
        key_file = Path(os.environ["CREDENTIALS_DIRECTORY"], str(key_file).removeprefix(CREDENTIAL))
    if fault := diagnose_key_pair(certificate_file, key_file):
        raise CertificateError(fault)
    try:
        context.load_cert_chain(certificate_file, key_file)
    except OSError as error:
        raise CertificateError(f"{certificate_file} cannot be used for TLS ({error}): replace it") from error
