"""Explain why an LAU signature does not fit, by trying the usual mistakes. Only operators see the result."""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import product
from typing import Final

from adapters.alliance import xml_signature
from adapters.alliance.frames import FrameError, split_file
from adapters.alliance.lau import LauKey, SignatureForm, SignedPart

_BINARY: Final = "transfer the file in binary mode"
_UNSUPPORTED: Final = "which Yakujo does not support: report this variant"
_TEXT_BLOCK: Final = re.compile(rb"\{4:.*-\}", re.DOTALL)


def diagnose_signature(part: SignedPart, keys: Sequence[LauKey]) -> list[str]:
    """List the causes, each with its remedy, of a signature that none of the keys has made."""
    if not part.signature:
        return ["There is no signature: turn on local authentication for this message partner in Alliance"]
    for key in keys:
        for (secret, of_key), (content, of_content) in product(_vary_key(key), _vary_content(part)):
            if replace(part, content=content).is_signed_with(secret):
                return [cause for cause in (of_key, of_content) if cause]
    if part.form is SignatureForm.XML and any(
        xml_signature.verify(part.content, key.secret) is xml_signature.XmlVerdict.CHANGED for key in keys
    ):
        return ["The key is right, but the XML was changed after signing: do not indent or convert it"]
    return ["No known variant fits: Alliance has another key, or the message was changed after signing"]


def diagnose_frames(raw: bytes) -> list[str]:
    """List the known causes of a file whose prefixes do not fit its DataPDUs."""
    for content, cause in _vary_line_ends(raw):
        with suppress(FrameError):
            split_file(content)
            return [cause]
    return []


def _vary_key(key: LauKey) -> Iterator[tuple[bytes, str]]:
    yield key.secret, ""
    yield key.right + key.left, "The halves of the key are swapped: exchange left_file and right_file"
    yield key.left * 2, "Alliance has the left half in both places: correct its right half"
    yield key.right * 2, "Alliance has the right half in both places: correct its left half"
    yield key.secret.upper(), "The signer has the key in upper case: use the same case on both sides"
    yield key.secret.lower(), "The signer has the key in lower case: use the same case on both sides"
    yield key.left, f"The message is signed with only the left half of the key, {_UNSUPPORTED}"
    yield key.right, f"The message is signed with only the right half of the key, {_UNSUPPORTED}"
    if re.fullmatch(rb"[0-9A-Fa-f]+", key.secret):
        yield bytes.fromhex(key.secret.decode()), f"The signer reads the key as hexadecimal, {_UNSUPPORTED}"


def _vary_content(part: SignedPart) -> Iterator[tuple[bytes, str]]:
    content = part.content
    yield content, ""
    yield from _vary_line_ends(content)
    if part.form is not SignatureForm.MDG:
        return
    yield content.rstrip(), "White space was put before block S after signing: pass the file on unchanged"
    yield content + b"\r\n", "A line end before block S was removed after signing: pass the file on unchanged"
    yield content.partition(b"{5:")[0], f"The signature leaves out block 5, {_UNSUPPORTED}"
    yield b"%b{S:%b}" % (content, part.block_s), f"The signature covers block S, {_UNSUPPORTED}"
    if text := _TEXT_BLOCK.search(content):
        yield text[0], f"The signature covers only block 4, {_UNSUPPORTED}"
    if (copy := content.rfind(b"{1:")) > 0:
        yield content[copy:], f"The signature leaves out the ACK or message in front, {_UNSUPPORTED}"


def _vary_line_ends(content: bytes) -> Iterator[tuple[bytes, str]]:
    plain = content.replace(b"\r\n", b"\n")
    yield plain.replace(b"\n", b"\r\n"), f"Line ends were changed from CR LF to LF after signing: {_BINARY}"
    yield plain, f"Line ends were changed from LF to CR LF after signing: {_BINARY}"
    yield (
        content.replace(b"\r\r\n", b"\r\n"),
        f"A second CR was added to each line end after signing: {_BINARY}",
    )
