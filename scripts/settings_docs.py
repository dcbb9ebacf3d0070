"""Write docs/appendix/settings.md from the models that validate node.toml and the clients' files."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from node.consortium.setup.settings import NodeSettings

PAGE = Path(__file__).parent.parent / "docs" / "appendix" / "settings.md"
HEAD = """\
# All settings

Each key of [node.toml](#nodetoml) and of [a client's file](#a-clients-file), with its values and default.
[conf/node.toml](../../conf/node.toml) and the examples in [conf/clients](../../conf/clients) explain them.
`yakujo check` reports keys that conflict, or that need one another. A client with the format `canonical`
needs no `mappings`. scripts/settings_docs.py writes this page.
"""
SCHEMA = NodeSettings.model_json_schema()
_TYPES = {"boolean": "true or false", "string": "text", "object": "table"}
_BOUNDS = {"minimum": "≥", "exclusiveMinimum": ">", "maximum": "≤", "exclusiveMaximum": "<"}

Schema = dict[str, Any]


def page() -> str:
    """Return the text of the page."""
    node = SCHEMA | {"properties": {k: v for k, v in SCHEMA["properties"].items() if k != "clients"}}
    parts = [HEAD]
    for title, model in (("node.toml", node), ("A client's file", SCHEMA["$defs"]["ClientSettings"])):
        parts += [f"## {title}\n", *dict.fromkeys(_format_sections(model, ""))]
    return "\n".join(parts)


def _format_sections(model: Schema, path: str) -> Iterator[str]:
    """Yield a section's table, then those of its subsections."""
    fields = dict(model["properties"])
    kind = f' with `kind = "{fields.pop("kind")["const"]}"`' if "kind" in fields else ""
    rows = [f"### `{path}`{kind}\n"] if path else []
    rows += ["| key | value | default |", "|---|---|---|"]
    for key, field in fields.items():
        default = "required" if key in model.get("required", ()) else _format_default(field)
        rows.append(f"| `{key}` | {_format_value(field)} | {default} |")
    if fields:
        yield "\n".join(rows) + "\n"
    for key, field in fields.items():
        for choice in _list_choices(field.get("items", field)):
            if "properties" in choice:
                yield from _format_sections(choice, f"{path}.{key}".lstrip("."))


def _format_default(field: Schema) -> str:
    default = field.get("default")
    if default in (None, "", []) or isinstance(default, dict):
        return ""
    return f"`{json.dumps(default).removesuffix('.0')}`"


def _format_value(field: Schema) -> str:
    return " or ".join(dict.fromkeys(map(_format_choice, _list_choices(field))))


def _format_choice(choice: Schema) -> str:
    if "enum" in choice or "const" in choice:
        return ", ".join(f"`{one}`" for one in choice.get("enum") or [choice["const"]]).replace("``", '`""`')
    if "items" in choice:
        return f"list: {_format_value(choice['items'])}"
    bounds = ", ".join(f"{sign} {choice[key]}" for key, sign in _BOUNDS.items() if key in choice)
    name = choice["format"] if choice.get("format") in ("path", "time") else choice["type"]
    return f"{_TYPES.get(name, name)} {bounds}".strip()


def _list_choices(field: Schema) -> list[Schema]:
    """Resolve references and unions, and leave out null, which TOML lacks."""
    if "$ref" in field:
        return [SCHEMA["$defs"][field["$ref"].rpartition("/")[2]]]
    if union := field.get("anyOf") or field.get("oneOf"):
        return [choice for one in union for choice in _list_choices(one)]
    return [] if field.get("type") == "null" else [field]


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
