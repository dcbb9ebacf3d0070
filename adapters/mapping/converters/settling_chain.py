"""Writes one side's settlement details as an ISO 20022 chain of settlement parties."""

from typing import Any

from adapters.mapping.converters.cash_party import BIC

_CHARACTERS_MAX = 35


def write_settlement_chain(side: Any, _: object) -> dict[str, Any] | None:
    """Build a side's ISO 20022 settlement chain; None without a usable agent or participant code."""
    agent, participant, account = (side.get(name) for name in ("agent", "participant", "account"))
    if agent and BIC.fullmatch(agent):
        named: dict[str, Any] = {"AnyBIC": agent}
    elif (code := participant or agent) and len(code) <= _CHARACTERS_MAX:
        named = {"PrtryId": {"Id": code, "Issr": "DEPOSITORY"}}
    else:
        return None
    has_room = account and len(account) <= _CHARACTERS_MAX
    return {"Pty1": {"Id": named, **({"SfkpgAcct": account} if has_room else {})}}
