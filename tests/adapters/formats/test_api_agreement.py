"""The API's document allows exactly the submissions that the node accepts.

Each example of the pages is changed at every place. A program that generates requests from the document, such
as schemathesis, finds the same with thousands of requests; this finds it without a node.
"""

import copy
import json
import re
from collections.abc import Iterator
from typing import Any

import pytest
from scenes.manual.api_page import PAGE, REFERENCE
from scenes.messages.json_schema import faults
from scenes.nodes.api_scene import BROKER, MANAGER

from adapters.formats.canonical_json.format import CanonicalJson, parse_submission
from canonical.identifiers import Party
from canonical.problems import Rule
from node.operations.translation.placeholders import build_network
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.defaults import DefaultsFiller
from node.web.api.document import build_openapi

EXAMPLES = re.findall(
    r"^(\{\"messages\".*?)\n(?:```|END)$",
    REFERENCE.read_text(encoding="utf-8") + PAGE.read_text(encoding="utf-8"),
    re.DOTALL | re.MULTILINE,
)
OTHERS = (
    "",
    "x" * 70,
    "0",
    "-1",
    "01",
    "1.50",
    "a\nb",
    "yes",
    "20261120",
    0,
    1,
    True,
    None,
    [],
    {},
    ["x"],
    {"x": 1},
)


def changed(tree: Any, place: tuple[Any, ...] = ()) -> Iterator[tuple[tuple[Any, ...], Any]]:
    """The tree with another value at each place, and without each member."""
    members = tree.items() if isinstance(tree, dict) else enumerate(tree) if isinstance(tree, list) else ()
    for name, value in members:
        for other in OTHERS:
            yield (*place, name, "=", repr(other)), replaced(tree, name, other)
        if isinstance(tree, dict):
            yield (*place, name, "is left out"), {n: one for n, one in tree.items() if n != name}
            yield (*place, "has one more"), {**tree, "more": "x"}
        for told, inner in changed(value, (*place, name)):
            yield told, replaced(tree, name, inner)


def replaced(tree: Any, name: Any, value: Any) -> Any:
    made = copy.copy(tree)
    made[name] = value
    return made


def wrong(value: Any, role: str, own: str) -> set[Rule]:
    """The rules that the node finds broken."""
    [decoded] = CanonicalJson().decode(json.dumps(value).encode())
    derive = DefaultsFiller(MasterDataIndex(build_network())).derive_omitted
    _, problems, _ = parse_submission(str(decoded.fields["json"]), role, Party(lei=own), derive)
    return {problem.rule for problem in problems}


@pytest.mark.heavy
@pytest.mark.parametrize("text", EXAMPLES, ids=lambda text: json.loads(text)["messages"][0]["kind"])
def test_the_document_and_the_node_agree(text: str):
    """The exceptions are sums and consistency between fields, which no schema can express."""
    schemas = build_openapi()["components"]["schemas"]
    sides = ("investor", MANAGER) if '"broker":' in text else ("broker", BROKER)
    assert not wrong(json.loads(text), *sides)
    refused, taken = [], []
    for told, value in changed(json.loads(text)):
        found, is_allowed = wrong(value, *sides), not faults(schemas, schemas["Submitted"], value)
        if is_allowed and found - {Rule.SUM, Rule.NOT_ALLOWED}:
            refused.append((told, found))
        # The document gives a decimal's canonical form, which the node also reads in other spellings.
        is_respelt = told[-1] in ("'01'", "'1.50'", "0", "1") and told[-3] in ("amount", "value", "quantity")
        if not is_allowed and not found and not is_respelt:
            taken.append(told)
    assert (refused, taken) == ([], [])
