"""Check a file from SWIFT Alliance as the node would read it, and explain each signature that fails."""

from collections.abc import Iterator, Sequence

from adapters.alliance.diagnosis import diagnose_frames, diagnose_signature
from adapters.alliance.frames import FrameError, find_lau_fault, split_file
from adapters.alliance.lau import LauKey, SignedPart
from adapters.format import NativeMessage
from node.core.base.output_model import OutputModel
from node.pipeline.clients.client import Client
from node.pipeline.clients.network_reports import parse_report

DIAGNOSES_MAX = 20  # each tries about a hundred variants
_KEY_NAMES = ("key", "second_key")


class AllianceFileCheck(OutputModel):
    """The findings about one file, as sentences.

    accepted: its frames and signatures are right, and it can be decoded. Trades are not checked.
    """

    accepted: bool
    signatures: tuple[str, ...]
    contents: tuple[str, ...]


def check_alliance_file(client: Client, raw: bytes) -> AllianceFileCheck:
    """Check a file with a client's keys. Raises SecretFileError."""
    keys = client.format.interface.load_keys() if client.format.interface is not None else ()
    try:
        signatures = tuple(_describe_signatures(split_file(raw), keys))
    except FrameError as error:
        signatures = (error.text, *diagnose_frames(raw))
    contents = [_describe_content(client, one) for one in client.decode(raw)]
    return AllianceFileCheck(
        accepted=not (keys and find_lau_fault(raw, keys)) and all(is_read for is_read, _ in contents),
        signatures=signatures,
        contents=tuple(f"{number}: {text}" for number, (_, text) in enumerate(contents, start=1)),
    )


def _describe_signatures(parts: Sequence[SignedPart], keys: Sequence[LauKey]) -> Iterator[str]:
    faults = 0
    for number, part in enumerate(parts, start=1):
        form = part.form if part.signature else "unsigned"
        fitting = [
            name for name, key in zip(_KEY_NAMES, keys, strict=False) if part.is_signed_with(key.secret)
        ]
        if not keys:
            yield f"{number}: {form}: NOT checked, as the client's file has no key under [format.alliance]"
        elif fitting:
            yield f"{number}: {form}: valid, signed with {fitting[0]}"
        else:
            faults += 1
            causes = diagnose_signature(part, keys) if faults <= DIAGNOSES_MAX else []
            yield ". ".join((f"{number}: {form}: WRONG", *causes))


def _describe_content(client: Client, decoded: NativeMessage) -> tuple[bool, str]:
    """Return whether a message can be decoded, and what it is."""
    if (report := parse_report(client, decoded, "")) is not None:
        receipt = report.receipt
        name = receipt.reference or receipt.network_reference or "an unidentified message"
        return True, f"report on {name}: {receipt.status}{f' ({receipt.code})' if receipt.code else ''}"
    faults = "; ".join(f"{problem.field}: {problem.text}" for problem in decoded.problems)
    return not faults, ": ".join(filter(None, (decoded.message or "unreadable", faults)))
