"""Write client/yakujo_client.py, a typed client of the API in one file, from docs/openapi.json."""

import json
import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator, Mapping
from itertools import chain
from pathlib import Path
from textwrap import wrap
from typing import Any

ROOT = Path(__file__).parent.parent
PATH = ROOT / "client" / "yakujo_client.py"
WORDS_MAX = 50  # a longer list, that of all currencies, is any text
TYPES = {"string": "str", "integer": "int", "number": "float", "boolean": "bool", "null": "None"}
HEAD = '''"""A client of a Yakujo node's API. Copy this file beside your program. It needs Python 3.9.

    client = Client("https://node.example:8443", token)
    client.submit({"messages": [...]}, idempotency_key="2026-11-20/1")
    for answer in client.take_answers():
        ...

scripts/python_client.py writes this file from the API's document.
"""'''
TAKE_ANSWERS = '''
    def take_answers(self, after: str | None = None) -> Iterator[ToldAnswer]:
        """Your answers as they come, for as long as you ask for the next one.

        after: the id of the last answer that you have. To go on acknowledges what you have had. If you stop,
        the last answers can come again when you begin again.
        """
        heard = time.monotonic()
        while True:
            try:
                answers = self.get_answers(after=after, wait=30)["answers"]
            except (OSError, HTTPException, RejectedError) as error:
                self._wait_after(error, heard)
                continue
            for answer in answers:
                yield answer
                after = answer["id"]
            heard = time.monotonic()
'''


def client_source() -> str:
    """Generate the source of the Python client from docs/openapi.json."""
    document = json.loads((ROOT / "docs" / "openapi.json").read_text(encoding="utf-8"))
    types = TypeRenderer(document["components"]["schemas"])
    operations = [
        (method, path, operation)
        for path, methods in document["paths"].items()
        for method, operation in methods.items()
    ]
    parts = [
        render_transport(),
        *types.render_enums(),
        *types.tables(),
        *(text for _, _, operation in operations for text in render_events(operation, types)),
        *types.render_unions(),
        'class Client(Caller):\n    """All operations of the API."""',
        *(text for one in operations for text in render_methods(*one, types)),
        TAKE_ANSWERS,
    ]
    command = [sys.executable, "-m", "ruff", "format", "--stdin-filename", str(PATH), "-"]
    text = "\n".join(parts)
    return subprocess.run(command, input=text, capture_output=True, text=True, check=True).stdout


def render_transport() -> str:
    """Return the client's header and the transport code from scripts/caller.py."""
    _, _, text = (ROOT / "scripts" / "caller.py").read_text(encoding="utf-8").split('"""', 2)
    text = text.replace("TYPE_CHECKING, Any\n", "TYPE_CHECKING, Any, Literal, TypedDict, Union\n")
    return HEAD + text.replace("    from ssl", "    from ssl").replace(
        "import SSLContext\n", "import SSLContext\n    from typing import NotRequired\n"
    )


class TypeRenderer:
    """A renderer of the OpenAPI document's schemas as Python types."""

    def __init__(self, schemas: Mapping[str, Any]) -> None:
        self._schemas = schemas
        last = Counter(name.rpartition("__")[2] for name in schemas)
        self._names = {
            name: "".join(part[0].upper() + part[1:] for part in name.split("__")[-2:])
            if last[name.rpartition("__")[2]] > 1
            else name.rpartition("__")[2]
            for name in schemas
        }
        self._lists = {
            tuple(one["enum"]): self._names[name] for name, one in schemas.items() if "enum" in one
        }
        self._unions: dict[str, list[str]] = {}

    def render_enums(self) -> Iterator[str]:
        """Yield a Literal alias for each enum."""
        return (f"{name} = {render_literal(words)}" for words, name in self._lists.items())

    def tables(self) -> Iterator[str]:
        """Yield a TypedDict class for each object schema."""
        for name, schema in self._schemas.items():
            if "enum" not in schema:
                kinds = {field: self.of(one) for field, one in schema["properties"].items()}
                required = schema.get("required", ())
                fields = {n: k if n in required else f"NotRequired[{k}]" for n, k in kinds.items()}
                yield render_class(self._names[name], describe_object(schema), fields)

    def render_unions(self) -> Iterator[str]:
        """Yield a Union alias for each set of messages discriminated by `kind`."""
        return (f"{name} = Union[{', '.join(options)}]" for name, options in self._unions.items())

    def of(self, schema: Mapping[str, Any]) -> str:
        """Return the Python type expression for a schema."""
        match schema:
            case {"$ref": name}:
                return self._names[name.rpartition("/")[2]]
            case {"const": word}:
                return render_literal([word])
            case {"enum": words}:
                return self._lists.get(tuple(words)) or (
                    "str" if len(words) > WORDS_MAX else render_literal(words)
                )
            case {"discriminator": _, "oneOf": options}:
                names = [self.of(one) for one in options]
                union = "SentMessage" if names[0].startswith("Sent") else "Message"
                self._unions[union] = names
                return union
            case {"anyOf": options} | {"oneOf": options}:
                return " | ".join(dict.fromkeys(self.of(one) for one in options))
            case {"type": "array", "items": items}:
                return f"list[{self.of(items)}]"
            case {"type": "object", "additionalProperties": {"type": _} | {"$ref": _} as inner}:
                return f"dict[str, {self.of(inner)}]"
        return TYPES[schema["type"]]


def render_literal(words: Any) -> str:
    """Render a Literal type of these values."""
    return (
        f"Literal[{', '.join(json.dumps(word) if isinstance(word, str) else repr(word) for word in words)}]"
    )


def describe_object(schema: Mapping[str, Any]) -> str:
    """Return an object's description, followed by those of its fields."""
    notes = (
        f"{name}: {one['description']}" for name, one in schema["properties"].items() if "description" in one
    )
    lines = "\n".join(line for note in notes for line in wrap(note, 106, subsequent_indent="    "))
    return f"{schema['description']}\n\n{lines}".strip()


def render_class(name: str, description: str, fields: Mapping[str, str]) -> str:
    """Render a TypedDict class with these fields."""
    text = description.replace("\n", "\n    ")
    docstring = f'"""{text}\n    """' if "\n" in text else f'"""{text}"""'
    lines = [f"class {name}(TypedDict):", docstring, "", *(f"{n}: {kind}" for n, kind in fields.items())]
    return "\n    ".join(lines)


def render_events(operation: Mapping[str, Any], types: TypeRenderer) -> Iterator[str]:
    """Yield the classes of an operation's server-sent events, and their union."""
    names = []
    for event, data in (
        get_success_content(operation).get("text/event-stream", {"x-events": {}})["x-events"].items()
    ):
        names.append(f"{event.title()}Event")
        text = "An event. id: where the stream can be resumed; if empty, resume from the previous event."
        yield render_class(
            names[-1], text, {"event": render_literal([event]), "id": "str", "data": types.of(data)}
        )
    if names:
        yield f"Event = Union[{', '.join(names)}]"


def get_success_content(operation: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the content of an operation's 2xx response, by media type."""
    return next(one["content"] for status, one in operation["responses"].items() if status.startswith("2"))


def render_methods(
    method: str, path: str, operation: Mapping[str, Any], types: TypeRenderer
) -> Iterator[str]:
    """Yield an operation's method, plus a CSV variant if it has one."""
    gives, name = get_success_content(operation), operation["operationId"]
    asked = operation.get("parameters", [])
    if "text/event-stream" in gives:
        yield render_method(
            operation, asked, types, "Iterator[Event]", f'self._events("{path}", last_event_id)'
        )
        return
    where = re.sub(r"{(\w+)}", r"{_in_path(\1)}", path)
    call = f'self._call("{method.upper()}", {"f" * (where != path)}"{where}"%s)'
    if "application/json" not in gives:
        yield render_method(operation, asked, types, "str", f'{call}.decode("utf-8-sig")')
        return
    if "text/csv" in gives:
        tables = {**operation, "operationId": f"{name}_csv", "summary": f"One table of `{name}`, as CSV."}
        yield render_method(tables, asked, types, "str", f"{call}.decode()")
        asked = [one for one in asked if one["name"] not in ("format", "table")]
    return_type = types.of(gives["application/json"]["schema"])
    yield render_method(operation, asked, types, return_type, f"json.loads({call})")


def render_method(
    operation: Mapping[str, Any], asked: list[Any], types: TypeRenderer, return_type: str, call: str
) -> str:
    """Render one method, with required parameters first and the others keyword-only."""
    given, optional, lines = ["self"], [], [operation["summary"], ""]
    sent: dict[str, list[str]] = {"path": [], "query": [], "header": []}
    for one in asked:
        name, kind = one["name"].lower().replace("-", "_"), types.of(one["schema"])
        sent[one["in"]].append(
            f'"{one["name"]}": {name if name != "format" else render_literal(["csv"])[8:-1]}'
        )
        if name != "format":
            (given if one.get("required") else optional).append(
                f"{name}: {kind}" if one.get("required") else f"{name}: {kind} | None = None"
            )
            lines.append(f"{name}: {one['description']}")
    body = operation.get("requestBody")
    if body:
        given.append(f"body: {types.of(body['content']['application/json']['schema'])}")
    arguments = [
        f", {{{', '.join(sent['query'])}}}" if sent["query"] else "",
        f", headers={{{', '.join(sent['header'])}}}" if sent["header"] else "",
        ", body=body" if body else "",
    ]
    text = "\n        ".join(chain.from_iterable(wrap(line, 100) or [""] for line in lines)).rstrip()
    by_name = ["*", *optional] if optional else []
    head = f"    def {operation['operationId']}({', '.join([*given, *by_name])}) -> {return_type}:"
    docstring_end = "\n        " if "\n" in text else ""
    value = call.replace("%s", "".join(arguments))
    return f'''{head}
        """{text}{docstring_end}"""
        found: {return_type} = {value}
        return found
'''


if __name__ == "__main__":
    PATH.write_text(client_source(), encoding="utf-8")
