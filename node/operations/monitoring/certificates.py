"""Alarms for the expiring certificates that any settings name, and for exposed keys of the node's servers."""

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta

from cryptography.x509 import Certificate

from adapters.certificate_files import CertificateError, load_certificates
from adapters.clock import current_time
from adapters.messages import CodedText
from adapters.secret_files import check_key_exposure
from node.consortium.nats.config import ROUTE_FILE
from node.consortium.nats.route_certificates import read_certificate_expiry
from node.consortium.setup.data_folder import server_folder
from node.consortium.setup.settings import ClientSettings, NodeSettings
from node.pipeline.clients.settings_files import list_path_settings

DAYS_MIN = 30
_SETTINGS = ("certificate_file", "ca_file", "authority_file", "signed_by")
_CHAIN_MAX = 10  # a longer file is a system's bundle, in which some unused authority always expires


def certificate_faults(settings: NodeSettings) -> dict[str, CodedText]:
    """Return alarm texts, by alarm key, for expiring certificates and exposed private keys."""
    return {**find_expiring_certificates(settings), **find_exposed_keys(settings)}


def find_exposed_keys(settings: NodeSettings) -> dict[str, CodedText]:
    """Return alarms for TLS keys that any local user can read. The node still serves with them."""
    files = {"api": settings.api, "page": settings.page, "metrics": settings.metrics}
    return {
        f"certificate/{section} key": CodedText("alarm_key_exposed", section=section, reason=fault)
        for section, served in files.items()
        if served is not None
        and served.key_file is not None
        and (fault := check_key_exposure(served.key_file))
    }


def find_expiring_certificates(settings: NodeSettings) -> dict[str, CodedText]:
    """Return alarm texts, by key, for certificates that are unreadable or expire within 30 days."""
    soon, found = current_time() + timedelta(days=DAYS_MIN), {}
    for section, served in (("api", settings.api), ("page", settings.page), ("metrics", settings.metrics)):
        if served is None or (file := served.certificate_file) is None:
            continue
        try:
            ends = _find_expiry(load_certificates(file))
        except CertificateError:
            found[f"certificate/{section}"] = CodedText(
                "alarm_certificate_unreadable", section=section, file=file
            )
            continue
        if ends < soon:
            found[f"certificate/{section}"] = CodedText(
                "alarm_certificate_expiring", section=section, day=ends.date(), file=file
            )
    for client in settings.clients:
        found.update(_check_client(client, soon))
    route_file = server_folder(settings) / ROUTE_FILE
    if route_file.exists():  # normally renewed well before expiry
        last = read_certificate_expiry(route_file)
        if last is None:
            found["certificate/routes"] = CodedText("alarm_route_certificate_unreadable")
        elif last < soon:
            found["certificate/routes"] = CodedText("alarm_route_certificate_expiring", day=last.date())
    return found


def _check_client(client: ClientSettings, soon: datetime) -> Iterator[tuple[str, CodedText]]:
    for name, file in list_path_settings(client):
        if name not in _SETTINGS:
            continue
        try:
            certificates = load_certificates(file)
        except CertificateError:  # the link or format that needs the file reports that
            continue
        is_reported = name in client.link.watched_certificates and certificates[0].not_valid_after_utc < soon
        if (ends := _find_expiry(certificates)) < soon and not is_reported:
            text = CodedText(
                "alarm_client_certificate_expiring", client=client.name, file=file, day=ends.date()
            )
            yield f"certificate/client {client.name}/{name}", text


def _find_expiry(certificates: Sequence[Certificate]) -> datetime:
    """Return the first expiry in a file, apart from those of certificates whose renewal it has too."""
    by_age = sorted(certificates, key=lambda one: one.not_valid_after_utc)
    ends = {one.subject: one.not_valid_after_utc for one in by_age}.values()
    return min(ends) if len(ends) <= _CHAIN_MAX else max(ends)
