"""Writes one side's cash agent and account as an ISO 20022 cash party."""

import re
from typing import Any

BIC = re.compile(r"[A-Z]{6}[A-Z0-9]{2}([A-Z0-9]{3})?")
_CHARACTERS_MAX = 34


def write_cash_party(side: Any, _: object) -> dict[str, Any] | None:
    """Build a side's ISO 20022 cash party; None without a BIC. An overlong account is omitted."""
    agent, account = side.get("cash_agent"), side.get("cash_account")
    if not agent or not BIC.fullmatch(agent):
        return None
    has_room = account and len(account) <= _CHARACTERS_MAX
    return {"Id": {"AnyBIC": agent}, **({"CshAcct": {"Prtry": account}} if has_room else {})}
