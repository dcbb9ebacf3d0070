"""Alarms for expiring certificates and exposed keys of the node's servers. Links check their own."""

from datetime import timedelta

from cryptography.x509 import load_pem_x509_certificate

from adapters.clock import current_time
from adapters.messages import CodedText
from adapters.secret_files import check_key_exposure
from node.consortium.nats.config import ROUTE_FILE
from node.consortium.nats.route_certificates import read_certificate_expiry
from node.consortium.setup.data_folder import server_folder
from node.consortium.setup.settings import NodeSettings

DAYS_MIN = 30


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
            ends = load_pem_x509_certificate(file.read_bytes()).not_valid_after_utc
        except (OSError, ValueError):
            found[f"certificate/{section}"] = CodedText(
                "alarm_certificate_unreadable", section=section, file=file
            )
            continue
        if ends < soon:
            found[f"certificate/{section}"] = CodedText(
                "alarm_certificate_expiring", section=section, day=ends.date(), file=file
            )
    route_file = server_folder(settings) / ROUTE_FILE
    if route_file.exists():  # normally renewed well before expiry
        last = read_certificate_expiry(route_file)
        if last is None:
            found["certificate/routes"] = CodedText("alarm_route_certificate_unreadable")
        elif last < soon:
            found["certificate/routes"] = CodedText("alarm_route_certificate_expiring", day=last.date())
    return found
