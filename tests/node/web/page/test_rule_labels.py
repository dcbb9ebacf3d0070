"""The page labels every key of a rules document in both languages."""

import re
from collections.abc import Iterator
from datetime import date
from typing import Any, get_args

from scenes.nodes.network_setup import BROKER, INVESTOR

from canonical.base import Model
from node.core.rules.document import RulesDocument
from node.web.page.rules.rule_labels import RuleValue, label_rule, list_changed_rules
from node.web.page.shell.renderer import get_translator


def keys_of(kind: Any, path: str = "") -> Iterator[str]:
    if isinstance(kind, type) and issubclass(kind, Model):
        for name, field in kind.model_fields.items():
            yield path + name
            yield from keys_of(field.annotation, f"{path}{name}.")
    for part in get_args(kind):
        yield from keys_of(part, path)


def document(**rules: Any) -> RulesDocument:
    head = {"broker": BROKER, "investor": INVESTOR, "version": 2, "from_trade_date": date(2027, 1, 4)}
    return RulesDocument.model_validate({**head, "rules": rules})


def test_every_key_has_a_japanese_label():
    """The catalogue has the same codes in English."""
    keys = set(keys_of(RulesDocument)) - {"rules"}
    assert "rules.commission.tariffs.bands.above" in keys
    labels = {label_rule(key, get_translator("ja")) for key in keys}
    assert [label for label in labels if re.search("[a-z]", label)] == []


def test_a_label_counts_the_entries_of_a_list():
    key = "rules.commission.tariffs[2].bands[1].above"
    assert label_rule(key, get_translator("en")) == "Commission / Tariff 2 / Band 1 / Lower limit"


def test_a_tolerance_is_described_in_japanese_and_other_values_are_marked_as_english():
    net = {"code": "MNMX", "below": "1", "above": "2", "holds": "broker"}
    new = document(compare={"fund": {"net": net}}, allocation={"lot": "1000"})
    tolerance, lot = list_changed_rules(document(), new, get_translator("ja"))
    assert (tolerance.key, tolerance.before) == ("rules.compare.fund.net", RuleValue("一致が必要", "ja"))
    assert tolerance.after == RuleValue(
        "ブローカーの数値が運用会社の数値の−1から+2までなら一致。ブローカーの数値で確定", "ja"
    )
    assert (lot.label, lot.after) == ("配分 / 売買単位", RuleValue("in lots of 1,000", "en"))
