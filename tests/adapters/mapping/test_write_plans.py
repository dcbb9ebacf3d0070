"""A message is written by its own content, whichever messages the mapping has written before."""

from itertools import permutations, product

from adapters.mapping.rules.rules import MappingFile
from adapters.mapping.writer.write import VARIANTS_MAX, write_tree


def build_mapping(*fields: dict[str, object]) -> MappingFile:
    return MappingFile.model_validate({"format": "json", "message": "test", "field": fields})


def test_messages_with_the_same_top_level_names_get_their_own_fields():
    cases = [
        ({"side": "buy", "own": {"agent": "A"}}, {"Agent": "A", "Buyer": "A"}),
        ({"side": "sell", "own": {"agent": "A"}}, {"Agent": "A"}),
        ({"side": "sell", "own": {"account": "1"}}, {"Agent": "1", "Account": "1"}),
        ({"side": "sell", "own": [{"account": "2"}]}, {"Agent": "2", "Account": "2"}),
        ({"side": "sell", "own": None}, {}),
    ]
    for order in permutations(cases, 2):
        mapping = build_mapping(
            {"at": "Agent", "to": ["own/agent", "own/account"]},
            {"at": "Account", "to": "own/account"},
            {"at": "Buyer", "to": "own/agent", "where": {"side": ["buy"]}},
        )
        for tree, expected in order:
            assert [one.fields for one in write_tree(mapping, tree, {})] == [expected]


def test_more_variants_than_a_plan_keeps_are_all_written():
    names = "abcdefg"
    assert 2 ** len(names) > VARIANTS_MAX
    mapping = build_mapping(*({"at": name, "to": f"own/{name}"} for name in names))
    for present in product(("", "x"), repeat=len(names)):
        own = {name: text for name, text in zip(names, present, strict=True) if text}
        assert [one.fields for one in write_tree(mapping, {"own": own}, {})] == [own]
