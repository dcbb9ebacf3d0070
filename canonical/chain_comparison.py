"""Compares two statements of one side's settlement chain. A difference is reported, and is no break."""

from collections.abc import Iterator
from typing import Final

from canonical.chain import ChainRole
from canonical.trade import SettlementSide

_BIC_CHARACTERS: Final = 11
_ACCOUNTS: Final = ("account", "account_name", "participant")


def compare_chains(
    one: SettlementSide | None, other: SettlementSide | None
) -> Iterator[tuple[str, str, str]]:
    """Yield the name and both values of each detail that both state, and state differently.

    A statement that names only one bank may name the custodian of the other's chain as its agent.
    """
    if one is None or other is None:
        return
    ours, theirs = flatten_side(one), flatten_side(other)
    for short, long in ((ours, theirs), (theirs, ours)):
        agent, custodian = short.get("agent"), long.get("custodian")
        if agent and custodian and "custodian" not in short and _shorten(agent) == _shorten(custodian):
            del short["agent"]
    for name, value in ours.items():
        stated = theirs.get(name, value)
        if value != stated and (name.endswith(_ACCOUNTS) or _shorten(value) != _shorten(stated)):
            yield name, value, stated


def flatten_side(side: SettlementSide) -> dict[str, str]:
    """Return a side's stated details by name. `intermediary` is next to the custodian, as MT's DEI1."""
    found = {
        "agent": side.agent,
        "participant": side.participant,
        "account": side.account,
        "account_name": side.account_name,
        "cash_agent": side.cash_agent,
        "cash_account": side.cash_account,
    }
    for one in reversed(side.chain or ()):
        is_second = one.role is ChainRole.INTERMEDIARY and "intermediary" in found
        name = "intermediary2" if is_second else one.role.value
        found[name] = one.party
        if one.role is not ChainRole.OWNER:
            found[f"{name}_account"] = one.account
    return {name: value for name, value in found.items() if value is not None}


def _shorten(party: str) -> str:
    """Remove the head office's branch code from a BIC."""
    return party.removesuffix("XXX") if len(party) == _BIC_CHARACTERS else party
