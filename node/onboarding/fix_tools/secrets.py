"""Mask passwords in FIX messages before they are shown or written anywhere."""

import re

HIDDEN = b"***"

_SOH = b"\x01"
_PASSWORD = re.compile(rb"(?<![^\x01])(?:554|925)=")
_LOGON = re.compile(rb"(?<![^\x01])35=A\x01")
# Encrypted passwords, and the data of a logon: they follow their length, and may hold the separator.
_ENCRYPTED = re.compile(rb"(?<![^\x01])(?:(?:1401|1403)=(\d{1,9})\x01)?(?:1402|1404)=")
_LOGON_DATA = re.compile(rb"(?<![^\x01])(?:95=(\d{1,9})\x01)?96=")


def mask_passwords(raw: bytes) -> bytes:
    """Replace each password with HIDDEN: the values of 554, 925, 1402, 1404, and of 96 in a logon."""
    patterns = (_PASSWORD, _ENCRYPTED, *((_LOGON_DATA,) if _LOGON.search(raw) else ()))
    for pattern in patterns:
        raw = _hidden(raw, pattern)
    return raw


def _hidden(raw: bytes, pattern: re.Pattern[bytes]) -> bytes:
    pieces, at = [], 0
    while found := pattern.search(raw, at):
        length = int(found[1] or 0) if pattern.groups else 0
        end = raw.find(_SOH, min(found.end() + length, len(raw)))
        pieces += [raw[at : found.end()], HIDDEN]
        at = end if end >= 0 else len(raw)
    return b"".join([*pieces, raw[at:]])
