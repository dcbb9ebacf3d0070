"""Authenticate files from SWIFT Alliance, and tell the network's reports from a client's own messages."""

import hashlib
import re
from dataclasses import dataclass, replace
from typing import Final

from adapters.alliance.frames import find_lau_fault
from adapters.bounded_problem import build_problem
from adapters.format import ClientReject, NativeMessage, NetworkReceipt, ReportStatus
from canonical.problems import Rule
from node.pipeline.clients.client import Client

DAMAGED_FILE: Final = "damaged file"
"""The code of a file whose signatures cannot be checked, because its frame is broken."""

_INSTRUCTIONS: Final = ("MT530", "MT540", "MT541", "MT542", "MT543")
_UNPRINTABLE: Final = re.compile(r"[^ -~]|`")
_FIRM_CHARACTERS: Final = 8  # of a BIC
_TEXT_CHARACTERS_MAX: Final = 70


@dataclass(frozen=True, slots=True)
class ParsedNetworkReport:
    """A report of SWIFT about a message to a client. It is never answered."""

    source: str
    receipt: NetworkReceipt


@dataclass(frozen=True, slots=True)
class ParsedClientReject:
    """A client's reject of a message from the node. It is never answered."""

    source: str
    reject: ClientReject


def reject_unauthentic(client: Client, digest: str, raw: bytes) -> list[tuple[NativeMessage, str]]:
    """Return what stands for a file that fails LAU, as `decode_with_sources` would; empty if it passes.

    That is a report for the operator and, unless the file holds only reports, one rejection. The rejection
    names no reference: a forged one could make the client think that its real message has failed.
    """
    keys = client.format.interface.load_keys() if client.format.interface is not None else ()
    fault = find_lau_fault(raw, keys) if keys else None
    if fault is None:
        return []
    code = "" if fault.code in ("lau_missing", "lau_wrong") else DAMAGED_FILE
    report = NativeMessage("", {}, receipt=NetworkReceipt(ReportStatus.UNAUTHENTICATED, code=code))
    found = [(report, hashlib.sha256(f"{digest}/lau".encode()).hexdigest())]
    if not all(is_report(client, one) for one in client.decode(raw)):
        problem = build_problem(field="LAU", rule=Rule.NOT_ALLOWED, text=fault)
        found.append((NativeMessage("", {}, (problem,)), digest))
    return found


def parse_report(client: Client, decoded: NativeMessage, source: str) -> ParsedNetworkReport | None:
    """Return the report that a decoded message is, with texts that are safe to show; else None."""
    if decoded.receipt is None or not is_report(client, decoded):
        return None
    receipt = decoded.receipt
    reference, code, network_reference = (
        _UNPRINTABLE.sub("?", text[:_TEXT_CHARACTERS_MAX])
        for text in (receipt.reference, receipt.code, receipt.network_reference)
    )
    return ParsedNetworkReport(
        source, replace(receipt, reference=reference, code=code, network_reference=network_reference)
    )


def is_report(client: Client, decoded: NativeMessage) -> bool:
    """Return whether this is a report, alone or with the copy of a message that the node has sent.

    A client may also forward its own message behind the ACK that it got for it.
    """
    if decoded.receipt is None:
        return False
    header = decoded.fields.get("header")
    sender = str(header.get("sender", ""))[:_FIRM_CHARACTERS] if isinstance(header, dict) else ""
    if not decoded.fields or (client.settings.instructions and decoded.message in _INSTRUCTIONS):
        return True
    if sender != (client.provider_bic or "")[:_FIRM_CHARACTERS]:
        return False
    if sender != (client.institution.bic or "")[:_FIRM_CHARACTERS]:
        return True
    # The institution is its own provider. The node's messages go to that same BIC.
    receiver = str(header.get("receiver", "")) if isinstance(header, dict) else ""
    return receiver.startswith(sender) and (
        client.format.interface is not None or client.mapping_name(decoded.message) is None
    )
