"""Connection parameters for an MQTT broker: address, credentials and TLS."""

import ssl
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from adapters.errors import YakujoError
from adapters.file_errors import describe_read_error
from adapters.secret_files import read_secret_text


class MqttCertificateError(YakujoError):
    """An MQTT certificate or key cannot be used; the message names its file."""


@dataclass(frozen=True, slots=True)
class MqttEndpoint:
    """The address, credentials and TLS context of an MQTT broker. is_new: MQTT 5 rather than 3.1.1."""

    host: str
    port: int
    is_new: bool
    user: str | None
    password: str | None
    tls: ssl.SSLContext | None


def embedded_endpoint(port: int, certificate_file: Path | None, user: str, password: str) -> MqttEndpoint:
    """Build the connection parameters for the node's own MQTT broker, trusting its certificate."""
    context = None
    if certificate_file:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False  # the certificate names the public host, not 127.0.0.1
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        _load(certificate_file, partial(context.load_verify_locations, certificate_file))
    return MqttEndpoint("127.0.0.1", port, False, user, password, context)  # noqa: FBT003 - see `is_new`


def load_tls(ca_file: Path | None, certificate_file: Path | None, key_file: Path | None) -> ssl.SSLContext:
    """Load the TLS context for an external broker. Without `ca_file` it trusts the system's certificates."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if ca_file:
        _load(ca_file, partial(context.load_verify_locations, ca_file))
    else:
        context.load_default_certs()
    if certificate_file and key_file:
        read_secret_text(key_file)  # nobody else may read it
        _load(certificate_file, partial(context.load_cert_chain, certificate_file, key_file))
    return context


def _load(path: Path, load: Callable[[], None]) -> None:
    try:
        load()
    except ssl.SSLError as error:
        raise MqttCertificateError(
            f"{path} is not a PEM certificate, or does not match its key:"
            " name the right file in the client's settings"
        ) from error
    except OSError as error:
        raise MqttCertificateError(describe_read_error(path, error)) from error
