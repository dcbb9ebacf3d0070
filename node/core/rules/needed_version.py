"""A check that the active matching version supports what a rules document asks for."""

from canonical.contracts import SPEAKING_FIRST
from canonical.rules import Rules

_KEY = "own_figures_first"


def find_version_problem(rules: Rules, contract: str | None) -> str | None:
    """Return an error text if the rules need a newer matching version than the active one, else None.

    contract: the name or id of the active version; None if matching is stopped.
    """
    if not rules.agreeing.own_figures_first or (contract or "").partition(":")[0] in SPEAKING_FIRST:
        return None
    judges = f"this network judges by {contract.partition(':')[0]}" if contract else "matching is stopped"
    needed = min(SPEAKING_FIRST)
    return (
        f"rules.agreeing.{_KEY} needs {needed}, and {judges}: leave the key out, and agree on it once the "
        f"members have chosen {needed}"
    )
