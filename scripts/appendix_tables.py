"""Formats the Markdown tables of the generated pages about fields, mapping settings and columns."""

import json
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

APPENDIX = Path(__file__).parent.parent / "docs" / "appendix"
_TYPES = {"boolean": "true or false", "object": "table", "string": "text"}
_GENERAL_LENGTH_MAX = 4096  # the limit of any canonical text, which is not worth repeating

Schema = dict[str, Any]


def format_table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a Markdown table."""
    first, *others = (f"| {' | '.join(row)} |\n" for row in (head, *rows))
    return "".join((first, "|---" * len(head), "|\n", *others))


def format_codes(codes: Iterable[object]) -> str:
    """Return values as code spans with commas between them. Texts have no quotes unless they are blank."""
    return ", ".join(f"`{one if isinstance(one, str) and one.strip() else json.dumps(one)}`" for one in codes)


def format_type(field: Schema, definitions: Schema, links: dict[str, str]) -> str:
    """Say in words which values a field's JSON Schema allows. links: to the definitions with a section."""
    if name := field.get("$ref", "").rpartition("/")[2]:
        return links.get(name) or format_type(definitions[name], definitions, links)
    if union := field.get("anyOf") or field.get("oneOf"):
        return " or ".join(format_type(one, definitions, links) for one in union if one != {"type": "null"})
    if "items" in field:
        limit = f"up to {field['maxItems']:,} " if "maxItems" in field else ""
        return f"list of {limit}{format_type(field['items'], definitions, links)}"
    if "enum" in field or "const" in field:
        codes = field.get("enum") or [field["const"]]
        return "currency code" if "JPY" in codes else format_codes(codes)
    return _format_scalar(field)


def _format_scalar(field: Schema) -> str:
    if field.get("pattern", "").startswith("^(0|"):  # see canonical.amounts.Exact
        return "decimal"
    name: str = field.get("format") or _TYPES.get(field["type"]) or field["type"]
    if "maximum" in field:
        return f"{name} from {field['minimum']:,} to {field['maximum']:,}"
    if field.get("maxLength", _GENERAL_LENGTH_MAX) < _GENERAL_LENGTH_MAX:
        return f"{name}({field['maxLength']})"
    return name
