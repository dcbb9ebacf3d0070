"""The SWIFT MT format: messages with their blocks, one after the other. See the package for the tree.

decode: a message as sent (I) or as received (O), files of several, with and without "$" between them
encode: messages as sent, in character set X, with "$" between them
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from itertools import chain, islice

from adapters.charsets import decode_text
from adapters.format import Fields, NativeMessage, NetworkReceipt, ReportStatus, Value
from adapters.formats.swift_mt.continuation import write_messages
from adapters.formats.swift_mt.envelope import MessageBlocks, parse_header, split_messages
from adapters.formats.swift_mt.findings import MtFindings
from adapters.formats.swift_mt.layout import OTHER, load_layout
from adapters.formats.swift_mt.messages import MESSAGES, STATEMENTS
from adapters.formats.swift_mt.network_rules import check_contradictions, check_omissions
from adapters.formats.swift_mt.read import read_text
from adapters.formats.swift_mt.statement_pages import STRAY_LINE
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule

BYTES_MAX = 20_000_000  # a statement of 20,000 lines has about 12 MB
MESSAGES_MAX = 10_000
STATEMENT_DOUBTS_MAX = 50_000  # of one page
DIVIDER = "$"
PREFIX = "MT"
_OWN_REFERENCE = re.compile(r":20C::SEME//([!-~]{1,35})")


class SwiftMtFormat:
    """The codec of all supported SWIFT MT messages. bytes_max: the size limit of a file."""

    def __init__(self, bytes_max: int = BYTES_MAX) -> None:
        self._bytes_max = bytes_max

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode each message in a file, with all its problems. Always returns at least one."""
        if len(raw) > self._bytes_max:
            return (_refused(Rule.TOO_LARGE, f"more than {self._bytes_max} bytes: split the file"),)
        text = _text(raw)
        messages = split_messages(text)
        read = tuple(_decoded(found) for found in islice(messages, MESSAGES_MAX))
        if next(messages, None) is not None:
            return (_refused(Rule.TOO_LARGE, f"more than {MESSAGES_MAX} messages: split the file"),)
        if read:
            return read
        if not text.strip():
            return (_refused(Rule.EMPTY, "the file is empty: send at least one message"),)
        return (_refused(Rule.STRUCTURE, "no message: send each with its blocks 1, 2 and 4"),)

    def encode(self, messages: Sequence[NativeMessage]) -> bytes:
        """Encode messages with "$" between them, splitting an MT509 that is too long for the network.

        Raises ValueError for a value that does not fit: numbers, dates, codes and references are never cut.
        """
        written = (write_messages(one.message.removeprefix(PREFIX), one.fields) for one in messages)
        return DIVIDER.join(chain.from_iterable(written)).encode("ascii")


def _text(raw: bytes) -> str:
    """Decode a file and normalize line ends to LF. Invalid UTF-8 bytes become lone surrogates."""
    return decode_text(raw, is_strict=False).replace("\r\n", "\n").replace("\r", "\n")


def _refused(rule: Rule, text: str) -> NativeMessage:
    return NativeMessage("", {}, (Problem(field="file", rule=rule, text=text),))


def _decoded(found: MessageBlocks | NetworkReceipt) -> NativeMessage:
    if isinstance(found, NetworkReceipt):
        return NativeMessage("", {}, receipt=found)
    header = parse_header(found)
    kind = str(header.get("type", ""))
    notes = MtFindings(found.line, STATEMENT_DOUBTS_MAX) if kind in STATEMENTS else MtFindings(found.line)
    top = load_layout(kind)
    fields: Fields = {"header": header} if header else {}
    if top is None:
        known = ", ".join(PREFIX + message for message in MESSAGES)
        fault = "this message is not handled" if kind else "block 2 must state the message type"
        notes.add_problem(
            "header/type", kind, Rule.UNSUPPORTED if kind else Rule.REQUIRED, f"{fault}: send one of {known}"
        )
    if found.acknowledgement is not None and found.acknowledgement.status is ReportStatus.REJECTED:
        advice = "the network rejected this message, so it was not delivered: correct it and send it again"
        notes.add_problem("451", found.acknowledgement.code, Rule.NOT_ALLOWED, advice)
    if "4" not in found.blocks:
        notes.add_problem("text", "", Rule.REQUIRED, "block 4, the text of the message, is missing: send it")
    read, is_closed = read_text(found.blocks.get("4", ""), top or OTHER, notes)
    fields.update(read)
    if not (found.is_whole or is_closed):
        notes.add_problem(
            "text", "", Rule.STRUCTURE, "the message is cut off: send all of it, with -} at its end"
        )
    if kind in STATEMENTS:
        _check_lines(found.blocks.get("4", ""), read, notes)
    elif top is not None:
        check_contradictions(kind, fields, notes)
    return NativeMessage(
        PREFIX + kind if kind else "",
        fields,
        tuple(notes.problems),
        found.line,
        tuple(notes.doubts),
        partial(_objections, kind, fields, notes),
        _receipt(found, str(header.get("reference", ""))),
    )


def _check_lines(text: str, read: Fields, notes: MtFindings) -> None:
    """Report a statement's lines that were skipped for a misplaced sequence, or have too many faults."""
    if len(notes.doubts) >= STATEMENT_DOUBTS_MAX:
        notes.add_problem("text", "", Rule.TOO_LARGE, "too many fields are invalid: correct the statement")
    elif text.partition(":16R:PENA")[0].count(":20C::RELA/") > _count_references(read):
        advice = "a transaction stands outside its sequence, and is not read: correct the 16R and 16S"
        notes.add_doubt(STRAY_LINE, "", Rule.STRUCTURE, advice)


def _count_references(tree: Value) -> int:
    if isinstance(tree, list):
        return sum(map(_count_references, tree))
    if isinstance(tree, str):
        return 0
    inner = (one for name, one in tree.items() if name[0].isalpha() and name != "TRANSDET")
    return ("20RELA" in tree) + sum(map(_count_references, inner))


def _receipt(found: MessageBlocks, field_108: str) -> NetworkReceipt | None:
    """Read the reference from the raw text, as a message that the network refuses may be malformed."""
    if found.acknowledgement is None or not found.is_input:
        return None
    own = _OWN_REFERENCE.search(found.blocks.get("4", ""))
    return replace(
        found.acknowledgement, reference=own[1] if own else found.acknowledgement.reference or field_108
    )


def _objections(kind: str, fields: Fields, notes: MtFindings) -> tuple[Problem, ...]:
    """List deviations from the standard: first in single fields, then in the whole message."""
    whole = MtFindings(notes.line)
    check_omissions(kind, fields, whole)
    return tuple([*notes.objections, *whole.objections][:PROBLEMS_PER_MESSAGE_MAX])
