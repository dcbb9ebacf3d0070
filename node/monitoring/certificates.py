"""Certificates of this node's own servers that end soon, and open keys. Those of links tell it themselves."""

from datetime import UTC, datetime, timedelta

from cryptography.x509 import load_pem_x509_certificate

from adapters.messages import CodedText
from adapters.secret_files import exposure
from node.nats.config import ROUTE_FILE
from node.nats.route_certificates import certificate_ends
from node.setup.data_folder import server_folder
from node.setup.settings import NodeSettings

DAYS_MIN = 30


def certificate_faults(settings: NodeSettings) -> dict[str, CodedText]:
    """What to tell, by what it is about."""
    return {**ending_certificates(settings), **open_keys(settings)}


def open_keys(settings: NodeSettings) -> dict[str, CodedText]:
    """Keys that every user of this machine may read. The node serves all the same: some run so for years."""
    files = {"api": settings.api, "page": settings.page, "metrics": settings.metrics}
    return {
        f"certificate/{section} key": CodedText("alarm_key_exposed", section=section, reason=fault)
        for section, served in files.items()
        if served is not None and served.key_file is not None and (fault := exposure(served.key_file))
    }


def ending_certificates(settings: NodeSettings) -> dict[str, CodedText]:
    """What to tell, by what it is about. A file that cannot be read is told as one that has ended."""
    soon, found = datetime.now(UTC) + timedelta(days=DAYS_MIN), {}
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
    if route_file.exists():  # renewed long before, by a node that can
        last = certificate_ends(route_file)
        if last is None:
            found["certificate/routes"] = CodedText("alarm_route_certificate_unreadable")
        elif last < soon:
            found["certificate/routes"] = CodedText("alarm_route_certificate_expiring", day=last.date())
    return found
