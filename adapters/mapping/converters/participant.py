"""Reads and writes an agent's participant number together with its data source scheme."""

import re
from typing import Any

from canonical.settlement.participants import SCHEMES, Participant, format_participant, parse_participant

_MT_PARTY = re.compile(r"[A-Za-z0-9][A-Za-z0-9 .-]{0,33}")  # other numbers are omitted from a copy


def read_mt_participant(found: str | list[list[Any]], _: object) -> str:
    """Read a field 95R. found: that field, then the BIC of the place of settlement if there is one."""
    if isinstance(found, str):
        return found
    (party, *_), *places = found
    number, scheme = str(party.get("party", "")), party.get("issuer")
    return (
        format_participant(Participant(scheme, number), places[0][0] if places else None)
        if scheme
        else number
    )


def write_mt_participant(found: list[Any], _: object) -> dict[str, str] | None:
    """Write a field 95R, if the scheme is known. found: a side's details, then the place if there is one."""
    side, *places = found
    participant = parse_participant(side["participant"], places[0] if places else None)
    if participant is None or not _MT_PARTY.fullmatch(participant.number):
        return None
    return {"issuer": participant.scheme, "party": participant.number}


def write_mt_participant_account(found: list[Any], options: object) -> str | None:
    """Write the account that accompanies a field 95R; None if either cannot be written."""
    account: str = found[0].get("account", "")
    return account if write_mt_participant(found, options) and _MT_PARTY.fullmatch(account) else None


def read_iso_participant(number: str, issuer: str, scheme_name: str, place: str) -> str:
    """Read a PrtryId. Its issuer is free text, so only the scheme of a known depository is kept.

    place: that of the same chain of parties; without one, the number stays bare.
    """
    scheme = next((one for one in (issuer + scheme_name, issuer) if one in SCHEMES.values()), None)
    return format_participant(Participant(scheme, number), place) if number and scheme and place else number
