"""The entry point of matching/6."""

from canonical.contracts.matching.engine.contract import apply_version
from canonical.contracts.state import Decision, Entry, View
from canonical.rules.versions import RulesOn


def apply(view: View, entry: Entry, rules: RulesOn, contract: str) -> Decision:
    """Apply one entry: accept all of its messages, or reject it with the reasons."""
    return apply_version(6, view, entry, rules, contract)
