"""Interpret the reports of SWIFT and Alliance about messages that were sent.

A status counts as a rejection only if the message is certain not to arrive. Any unknown one is in doubt.
"""

import re
from typing import Final

from lxml import etree

from adapters.format import NetworkReceipt, ReportStatus

_SYSTEM_MESSAGES: Final = {
    "fin.010": ReportStatus.OVERDUE,
    "fin.011": ReportStatus.DELIVERED,
    "fin.015": ReportStatus.ABORTED,  # a delayed NAK
    "fin.019": ReportStatus.ABORTED,
    "xsys.010": ReportStatus.OVERDUE,
    "xsys.011": ReportStatus.DELIVERED,
    "xsys.012": ReportStatus.ABORTED,
}
_STATUSES: Final = {
    "NetworkAcked": ReportStatus.ACKNOWLEDGED,
    "NetworkNacked": ReportStatus.REJECTED,
    "NetworkRejectedLocally": ReportStatus.ABORTED,  # unlike a NAK, it says nothing of an earlier copy
    "NetworkWaitingAck": ReportStatus.INFORMATION,
    "Network_N_A": ReportStatus.INFORMATION,
    "RcvDelivered": ReportStatus.DELIVERED,
    "RcvAborted": ReportStatus.ABORTED,
    "RcvDelayedNak": ReportStatus.ABORTED,
    "RcvOverdue": ReportStatus.OVERDUE,
    "RcvFCPReleased": ReportStatus.INFORMATION,
}
_ACCEPTANCE: Final = {"0": ReportStatus.ACKNOWLEDGED, "1": ReportStatus.REJECTED}
_SYSTEM: Final = re.compile(r"fin\.0[0-9]{2}|xsys\.[0-9]{3}")
_SNF_REFERENCE: Final = re.compile(r"SnFRef>\s*([^<\s]+)")
_INPUT_REFERENCE: Final = re.compile(r"\{(?:1:F21|106:[0-9]{6}|SYS:[0-9]{10})([A-Z0-9]{12}[0-9]{10})\}")


def get_fin_field(text: str, tag: str) -> str:
    """Return the value of a field such as {108:...}; empty if there is none."""
    found = re.search(rf"\{{{tag}:([^{{}}]*)\}}", text)
    return found[1].strip() if found else ""


def _find_input_reference(text: str) -> str:
    """Return the MIR that a report names, without its date, which an ACK's header lacks."""
    found = _INPUT_REFERENCE.search(text)
    return found[1] if found else ""


def read_acknowledgement(text: str) -> NetworkReceipt:
    """Read block 1 and the fields of a FIN service message. Only an ACK or NAK has field 451."""
    status = _ACCEPTANCE.get(get_fin_field(text, "451"), ReportStatus.INFORMATION)
    return NetworkReceipt(
        status, get_fin_field(text, "108"), get_fin_field(text, "405"), "", _find_input_reference(text)
    )


def read_system_message(identifier: str, text: str) -> NetworkReceipt | None:
    """Read a message of SWIFT's own, such as "fin.011"; None if the identifier is a business message's."""
    kind = _SYSTEM.match(identifier)
    if kind is None:
        return None
    status = _SYSTEM_MESSAGES.get(kind[0], ReportStatus.INFORMATION)
    code = f"{kind[0].replace('fin.', 'MT')} {get_fin_field(text, '432') or get_fin_field(text, '405')}"
    stored = _SNF_REFERENCE.search(text)
    return NetworkReceipt(
        status,
        get_fin_field(text, "108"),
        code.rstrip(),
        stored[1] if stored else "",
        _find_input_reference(text),
    )


def read_xml_report(report: etree._Element, body: str) -> NetworkReceipt:
    """Read the child of a DataPDU's header that is not a message. body: the DataPDU's, as text.

    Field 108 goes before SenderReference, which Alliance makes up for a message that it got as FIN text.
    """
    kind = etree.QName(report).localname
    details = body if kind == "DeliveryNotification" else get_text(report, "Interventions")
    written = get_text(report, "NetworkDeliveryStatus") or get_text(report, "ReceiverDeliveryStatus")
    if kind in ("TransmissionReport", "DeliveryReport", "DeliveryNotification"):
        status = _STATUSES.get(written, ReportStatus.IN_DOUBT)
    elif kind == "MessageStatus" and get_text(report, "IsSuccess") not in ("true", "1"):
        status, written = ReportStatus.IN_DOUBT, kind  # it may wait in Alliance for repair
    else:
        status = ReportStatus.INFORMATION
    codes = (get_fin_field(details, "405"), get_fin_field(details, "432"), get_text(report, "ErrorCode"))
    return NetworkReceipt(
        status,
        get_fin_field(details, "108") or get_text(report, "SenderReference"),
        next(filter(None, codes), report.findtext(".//{*}Code") or written),
        get_text(report, "ReconciliationInfo"),
        _find_input_reference(details),
    )


def get_text(element: etree._Element, path: str) -> str:
    """Return all text below a path of local names, without comments; empty if there is no such element."""
    found = element.find("/".join(f"{{*}}{name}" for name in path.split("/")))
    return "" if found is None else str(found.xpath("string()")).strip()
