"""Cut a custodian's file into messages, and find in each what tells whose it is.

This searches the text and not the parsed fields: a firm gets a message's bytes, and those include the lines
that the parser skips as misplaced.
"""

import re
from collections.abc import Iterator
from typing import Final

from adapters.charsets import narrow_unicode
from adapters.format import RoutableMessage
from adapters.formats.swift_mt.envelope import split_messages

_START: Final = re.compile(r"(?=\{1:)")
_CONTENT: Final = re.compile(r"\{[1-5]:|:[0-9]{2}[A-Z]?:")
_ACKNOWLEDGEMENT: Final = re.compile(r"\{1:[A-Z]2[15]")
_RELATED: Final = re.compile(r":20C::RELA//([^\r\n]*)")
_OTHER_REFERENCE: Final = re.compile(r"(?::20C::(?:SEME|PREV|ACOW)//|\{108:)([^\r\n{}]*)")
_TRANSACTION: Final = re.compile(r":16R:(?:TRANS?|PENDET)\b")
_TEXT_BLOCK: Final = re.compile(r"\{4:(?!\{)")
_PARTY: Final = re.compile(r":16R:(SETPRTY|OTHRPRTY)(?:(?!:16[RS]:).)*:16S:\1", re.DOTALL)
_ACCOUNT: Final = re.compile(r":97(?:[AD]::SAFE//|B::SAFE/[A-Z0-9]*/[A-Z0-9]{4}/)([^\r\n]*)")


def split_for_routing(raw: bytes) -> Iterator[RoutableMessage]:
    """Yield a file's messages in order. Their bytes are unchanged, except that UTF-16 becomes UTF-8."""
    for text in _cut(narrow_unicode(raw).decode("latin-1")):
        related = [one.strip() for one in _RELATED.findall(text)]
        transactions = max(len(_TRANSACTION.findall(text)), len(_TEXT_BLOCK.findall(text)))
        # An acknowledged copy of an instruction has no related reference, but is named by its own.
        has_unnamed = transactions > max(len(related), bool(_ACKNOWLEDGEMENT.match(text)))
        yield RoutableMessage(
            raw=text.rstrip("$\r\n").encode("latin-1"),
            subjects=frozenset([*related, ""] if has_unnamed else related),
            references=frozenset(one.strip() for one in _OTHER_REFERENCE.findall(text)),
            accounts=frozenset(one.strip() for one in _ACCOUNT.findall(_PARTY.sub("", text))),
        )


def _cut(text: str) -> Iterator[str]:
    """Cut before each block 1, but leave an ACK or NAK with the message that it belongs to."""
    heading, *pieces = _START.split(text)
    if not pieces or _CONTENT.search(heading):  # else it is a banner, which no reader looks at
        yield heading
    waiting = ""
    for piece in pieces:
        if waiting and len([*split_messages(waiting + piece)]) == 1:
            yield waiting + piece
            waiting = ""
            continue
        if waiting:
            yield waiting
        waiting = piece if _ACKNOWLEDGEMENT.match(piece) else ""
        if not waiting:
            yield piece
    if waiting:
        yield waiting
