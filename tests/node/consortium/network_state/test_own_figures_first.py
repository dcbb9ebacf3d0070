"""New relationships have the rule `own_figures_first`."""

from datetime import date
from typing import Any

from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, founded

from canonical.rules import Rules
from node.core.rules.description import describe_rules
from node.core.rules.document import RulesDocument
from node.core.rules.lint import lint_rules


def rules(**agreeing: Any) -> Rules:
    return Rules.model_validate({"agreeing": {"own_figures_first": True, **agreeing}})


def test_new_networks_have_it_written_out():
    """Unless the plan says otherwise."""
    stated = [one.rules.agreeing.own_figures_first for one in founded(SERVED).relationships]
    assert set(stated) == {True}
    [relationship, *_] = founded(SERVED, agreeing={"own_figures_first": False}).relationships
    assert relationship.rules.agreeing.own_figures_first is None


def test_the_rule_is_described_in_words():
    """Only where it holds: other documents read as they did."""
    told, before = dict(describe_rules(rules())), dict(describe_rules(Rules()))
    assert told.keys() - before.keys() == {"agreeing.own_figures_first"}
    head = {"broker": BROKER, "investor": INVESTOR, "version": 2, "from_trade_date": date(2026, 12, 1)}
    odd = RulesDocument.model_validate({**head, "rules": rules(way="affirmation")})
    assert (
        "rules.agreeing.own_figures_first",
        "this has no effect: only one side calculates by these rules",
    ) in [*lint_rules(odd)]
