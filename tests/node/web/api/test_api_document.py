"""docs/openapi.json says what the API is."""

import json
import re
from pathlib import Path
from typing import Any

from scenes.messages.json_schema import faults
from scenes.nodes.api_routes import registered

from node.web.api.document import build_openapi
from node.web.api.reference_page import HEADERS, render_reference

DOCS = Path(__file__).parents[4] / "docs"


def test_the_document_is_current():
    """Regenerate it with `.venv/bin/python scripts/openapi.py`."""
    assert json.loads((DOCS / "openapi.json").read_text(encoding="utf-8")) == build_openapi()


def test_every_path_is_in_it(tmp_path: Path):
    """The served routes and methods equal the published ones, and none is public by mistake."""
    found = {(r.method.lower(), re.sub(r":[^}]*", "", r.path)): r.is_open for r in registered(tmp_path)}
    for path in ("/v1/openapi.json", "/v1/yakujo_client.py", "/"):
        assert found.pop(("get", path)), "the document itself, and what shows it"
    for method, path in [one for one in found if one[1].startswith("/firms/")]:  # a desk user's copies
        assert (found.pop((method, path)), found[method, path.removeprefix("/firms/{firm}")]) == (
            False,
            False,
        )
    published = {
        (method, path): operation.get("security") == []
        for path, methods in build_openapi()["paths"].items()
        for method, operation in methods.items()
    }
    assert found == published
    assert {path for (_, path), is_open in found.items() if is_open} == {"/v1/health"}


def test_every_operation_has_a_name_and_examples_that_are_sound():
    """Of its body, of each parameter and of each answer."""
    document = build_openapi()
    schemas = document["components"]["schemas"]
    operations = [one for methods in document["paths"].values() for one in methods.values()]
    assert len({one["operationId"] for one in operations}) == len(operations)
    for one in operations:
        shown = [*one.get("parameters", ()), *one.get("requestBody", {"content": {}})["content"].values()]
        shown += [each for answer in one["responses"].values() for each in answer["content"].values()]
        for each in shown:
            if isinstance(each["example"], str) or each["schema"].get("type") == "number":
                continue
            assert faults(schemas, each["schema"], each["example"]) == [], one["operationId"]


def test_every_reference_leads_somewhere():
    document = build_openapi()
    names = set(document["components"]["schemas"])
    assert {ref.rsplit("/", 1)[1] for ref in references(document)} <= names


def test_the_page_names_every_path():
    """A practitioner finds each in docs/integrators/api.md."""
    page = (DOCS / "integrators" / "api.md").read_text(encoding="utf-8")
    for path in build_openapi()["paths"]:
        assert path.partition("{")[0] in page, path


def references(tree: Any) -> set[str]:
    if isinstance(tree, dict):
        own = {tree["$ref"]} if "$ref" in tree else set()
        return own.union(*map(references, tree.values()))
    return set().union(*map(references, tree)) if isinstance(tree, list) else set()


def test_the_page_shows_all_of_it_and_loads_nothing():
    """Each path and type can be found; there is no script, and no other host is asked."""
    page = render_reference().decode()
    document = build_openapi()
    names = [one["operationId"] for methods in document["paths"].values() for one in methods.values()]
    for name in (*names, *document["components"]["schemas"]):
        assert page.count(f'id="{name}"') == 1, name
    linked = set(re.findall(r'href="([^"]*)"', page))
    assert {link for link in linked if link[0] != "#"} == {"v1/openapi.json", "v1/yakujo_client.py"}
    assert {link[1:] for link in linked if link[0] == "#"} <= {*names, *document["components"]["schemas"]}
    assert not re.search(r"<script|<img|src=|@import|url\(", page)
    assert "default-src 'none'" in HEADERS["Content-Security-Policy"]
