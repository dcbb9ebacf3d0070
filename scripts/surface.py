"""What programs rely on, as data: what they may give to Yakujo, and what it gives them.

    python scripts/surface.py CHECKOUT tests/released/COMMIT

writes into that folder, where scripts/keep_release.py has put a node: shipped.tar.xz, the checkout's
examples, mappings and samples, and what its rules calculate. Beside the folder it replaces the previous
release's surface/, one file for each part, and sheets.json, the columns of the statistics.

All stands under the name that a user knows: a command, an option, a file, a route. Modules of node/ and
adapters/ move, so what is needed of them is found by its own name. released_surface.py in tests/ compares.

A type is a text ("integer 1..65535", "'buy'", the name of another type), a list of alternatives, {"[]": type}
for a list, {"{}": type} for a table with any names, or a table of fields: "name", "name?" where it may be
left out, "name = default".
"""

import ast
import json
import os
import re
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from functools import reduce
from importlib import import_module
from inspect import getmodule, getsource, isfunction, unwrap
from operator import or_
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import dedent
from typing import Annotated, Any, Literal, get_args, get_origin, get_type_hints

import typer
from pydantic import TypeAdapter
from pydantic.json_schema import GenerateJsonSchema
from pydantic_core import to_jsonable_python

Tree = dict[str, Any]

FILES = {
    "node.toml": "sp network_file ledger",
    "clients/*.toml": "institution reads link",
    "network.toml": "replicas members relationships",  # plan.toml is a part of it
    "member.toml": "member delegations identity_keys",
    "reader.toml": "name encryption_key",
    "rules.toml": "broker from_trade_date version rules",
    "trade.toml": "trade_date funds calendar executions",
    "generation-statement.toml": "statement acts signatures",
    "documents beside statements": "about text key",
    "mappings": "message answer looks_up",
    "[layout] of mappings for delimited files": "columns group_by shared",
}
"""Files that people and programs write, each with some of its keys: by these its class is found."""

SHIPPED = ("conf", "mappings", "tests/golden/mapping")
WIDTH = 110
TIMES = ("date", "time", "date-time")


def describe_surface(checkout: Path) -> dict[str, Tree]:
    """Describe a checkout's public interface by part: its inputs (`given`) and outputs (`told`)."""
    openapi = json.loads((checkout / "docs" / "openapi.json").read_text(encoding="utf-8"))
    layout = json.loads((checkout / "docs" / "canonical.schema.json").read_text(encoding="utf-8"))
    shared = {name: convert_schema(schema) for name, schema in layout["$defs"].items()}
    sources = _Sources(checkout)
    return {
        "commands": {"given": {f"yakujo {name}": _parameters(one) for name, one in _commands()}},
        "printed": _printed(),
        "files": _files(sources),
        "api": _api(openapi),
        "layout": {
            "given": {"the layout": convert_schema(layout)},
            "told": {"the layout": convert_schema(layout)},
            "types": shared,
        },
        "matching": dict.fromkeys(sorted(sources.defined("installed_contracts")()), "= ..."),
        "python": {"yakujo": _describe_package(), "yakujo_client": _describe_client(checkout)},
    }


def convert_schema(schema: Tree) -> Any:
    """Convert a JSON Schema to this module's compact type notation."""
    match schema:
        case {"$ref": name}:
            return name.rsplit("/", 1)[1]
        case {"anyOf": options} | {"oneOf": options}:
            found = [convert_schema(one) for one in options]
            return found[0] if len(found) == 1 else found
        case {"enum": words}:
            return [repr(word) for word in words]
        case {"const": str(word)}:
            return repr(word)
        case {"type": "array"}:
            return {f"[]{_limits(schema)}": convert_schema(schema.get("items") or schema["prefixItems"][0])}
        case {"properties": properties}:
            required = schema.get("required", ())
            return {
                _field(name, one, required=name in required): convert_schema(one)
                for name, one in properties.items()
            }
        case {"type": "object"}:
            inner = schema.get("additionalProperties")
            return {"{}": convert_schema(inner) if isinstance(inner, dict) else "anything"}
    form = schema.get("format")
    kind = form if form in TIMES else schema.get("type", "anything")
    pattern = f" /{schema['pattern']}/" if "pattern" in schema else ""
    return f"{kind}{_limits(schema)}{pattern}"


def _field(name: str, schema: Tree, *, required: bool) -> str:
    default = schema.get("default")
    if isinstance(default, dict):
        default = {part: value for part, value in default.items() if value is not None}
        if any(isinstance(value, dict) for value in default.values()):
            default = None  # each part is what its own type says
    if required:
        return name
    return f"{name}?" if default is None else f"{name} = {json.dumps(default)}"


def _limits(schema: Tree) -> str:
    """Format a schema's range of values or lengths."""
    ends = [
        next((str(schema[f"{end}{of}"]) for of in ("imum", "Length", "Items") if f"{end}{of}" in schema), "")
        for end in ("min", "max")
    ]
    ends[0] = ends[0] or str(schema.get("exclusiveMinimum", ""))
    ends[1] = ends[1] or str(schema.get("exclusiveMaximum", ""))
    return f" {'..'.join(ends)}" if any(ends) else ""


def _commands() -> Iterator[tuple[str, Any]]:
    """All commands by what is typed after `yakujo`."""

    def below(command: Any, name: str) -> Iterator[tuple[str, Any]]:
        inner = getattr(command, "commands", None)
        if inner is None:
            yield name, command
        elif default := getattr(command, "default_command", None):
            yield name, inner[default]
        for part, each in (inner or {}).items():
            yield from below(each, f"{name} {part}".strip())

    return below(typer.main.get_command(import_module("node.cli").put_together()), "")


def _parameters(command: Any) -> Tree:
    """Describe a command's arguments by position, and its options by each of their names."""
    hints = get_type_hints(unwrap(command.callback), include_extras=True)
    found, place = {}, 0
    for one in command.params:
        names = [*one.opts, *one.secondary_opts]
        if one.param_type_name == "argument":
            place += 1
            names = [f"argument {place}"]
        default = {"default": to_jsonable_python(one.default)}
        found |= {
            _field(name, default, required=one.required): _taken(one, hints[one.name]) for name in names
        }
        found |= {f"${one.envvar}?": "string"} if one.envvar else {}
    return found


def _taken(one: Any, hint: Any) -> Any:
    """The values that an argument or option takes."""
    if getattr(one, "is_flag", False):
        return "nothing"
    kind, info = get_args(hint)[:2] if get_origin(hint) is Annotated else (hint, None)
    [kind] = [each for each in get_args(kind) if each is not type(None)] or [kind]
    if forms := getattr(info, "formats", None):
        kind = Literal[tuple(forms)]
    schema = TypeAdapter(kind).json_schema()
    if "$ref" in schema.get("items", {}):  # a list of words that have a class
        [schema["items"]] = schema["$defs"].values()
    ends = {"minimum": getattr(info, "min", None), "maximum": getattr(info, "max", None)}
    found = convert_schema(schema | {name: end for name, end in ends.items() if end is not None})
    return {"[]": found} if one.multiple or one.nargs != 1 else found


def _printed() -> Tree:
    """Describe each command's --json output."""
    printed = {}
    for name, command in _commands():
        if any("--json" in one.opts for one in command.params):
            printed[f"yakujo {name} --json"] = infer_printed_type(unwrap(command.callback))
            assert printed[f"yakujo {name} --json"], f"yakujo {name}: nothing is given to print_json"
    return _types(printed, "told")


def infer_printed_type(function: Any) -> Any:
    """Infer the type that a command passes to `print_json`; None if it prints no JSON."""
    source = ast.parse(dedent(getsource(function)))
    names = dict(function.__globals__)
    for one in ast.walk(source):
        if isinstance(one, ast.ImportFrom):  # what takes a while to import is imported by the function
            exec(ast.unparse(one), names)  # noqa: S102 - a line of the project itself
    calls = [one for one in ast.walk(source) if isinstance(one, ast.Call)]
    for one in calls:
        if ast.unparse(one.func) == "print_json":
            return _type_of(one.args[0], source, names)
    called = [names.get(ast.unparse(one.func)) for one in calls]
    helpers = [one for one in called if isfunction(one) and one.__module__.startswith("node.cli")]
    return next(filter(None, map(infer_printed_type, helpers)), None)


def _type_of(value: ast.expr, source: ast.Module, names: Tree) -> Any:
    """The type of a value in the source of a function, by what the functions return that make it."""
    match value:
        case ast.Call(func=ast.Attribute(value=ast.Name(id="asyncio"), attr="run"), args=[inner]):
            return _type_of(inner, source, names)
        case ast.Call(func=ast.Attribute(attr="reveal"), args=[inner, _]):  # it keeps the type
            return _type_of(inner, source, names)
        case ast.Call(func=function):
            made = eval(ast.unparse(function), names)  # noqa: S307 - the same
            return made if isinstance(made, type) else get_type_hints(made)["return"]
        case ast.IfExp(body=inner):
            return _type_of(inner, source, names)
        case ast.ListComp(elt=inner):
            return list[_type_of(inner, source, names)]
        case ast.Name(id=name):
            return _type_under(name, source, names)
    raise SystemExit(f"annotate `{ast.unparse(value)}`, which a command gives to print_json")


def _type_under(name: str, source: ast.Module, names: Tree) -> Any:
    """The type of what is assigned to a name, or of a list that is filled later."""
    for one in ast.walk(source):
        match one:
            case ast.AnnAssign(target=ast.Name(id=found), annotation=found_type) if found == name:
                return eval(ast.unparse(found_type), names)  # noqa: S307 - the same
            case ast.arg(arg=found, annotation=ast.expr() as annotation) if found == name:
                return eval(ast.unparse(annotation), names)  # noqa: S307 - the same
            case ast.Assign(targets=[ast.Name(id=found)], value=made) if found == name:
                if not isinstance(made, ast.List):
                    return _type_of(made, source, names)
            case ast.Call(func=ast.Attribute(ast.Name(id=found), "append"), args=[made]) if found == name:
                return list[_type_of(made, source, names)]
    raise SystemExit(f"annotate {name}, which a command gives to print_json")


class _Sources:
    """The modules of a checkout, by what they define."""

    def __init__(self, checkout: Path) -> None:
        paths = (
            path for package in ("adapters", "node") for path in sorted((checkout / package).rglob("*.py"))
        )
        self.texts = {
            ".".join(path.relative_to(checkout).with_suffix("").parts): path.read_text(encoding="utf-8")
            for path in paths
        }

    def defined(self, name: str) -> Any:
        """Return a name's value from the only module that defines it."""
        begins = re.compile(rf"^(?:def )?{name}\b(?:\(|:| =)", re.MULTILINE)
        [module] = [module for module, text in self.texts.items() if begins.search(text)]
        return getattr(import_module(module), name)

    def having(self, *fields: str) -> Any:
        """The class that has fields that begin so, or the union of several."""
        found = []
        for module, text in self.texts.items():
            if all(f"\n    {field}" in text for field in fields):
                classes = (one for one in ast.parse(text).body if isinstance(one, ast.ClassDef))
                found += [getattr(import_module(module), one.name) for one in classes if _has(one, fields)]
        found = [one for one in found if hasattr(one, "__pydantic_validator__")]
        if not found:
            raise SystemExit(f"no class has {', '.join(fields)}: correct FILES in scripts/surface.py")
        return reduce(or_, sorted(found, key=lambda one: str(one.__name__)))


def _has(one: ast.ClassDef, fields: tuple[str, ...]) -> bool:
    own = [ast.unparse(each) for each in one.body if isinstance(each, ast.AnnAssign)]
    return all(any(each.startswith(field) for each in own) for field in fields)


def _files(sources: _Sources) -> Tree:
    """Describe each file's allowed content, plus the converters and reserved names of mappings."""
    types = {file: sources.having(*(f"{key}:" for key in keys.split())) for file, keys in FILES.items()}
    types["statements and changes of master data"] = sources.having("act: Literal")
    found = _types(types, "given")
    reserved = {name for text in sources.texts.values() for name in re.findall(r'"(@[a-z]+)"', text)}
    found["given"]["converters of mappings"] = [repr(name) for name in sorted(sources.defined("CONVERTERS"))]
    found["given"]["reserved names of mappings"] = [repr(name) for name in sorted(reserved)]
    return found


class _Told(GenerateJsonSchema):
    """The schema of what is printed: a field that has a default is there too."""

    def field_is_required(self, field: Any, total: bool) -> bool:  # noqa: ARG002, FBT001 - pydantic calls it so
        """Whether the field is always there."""
        return not any(field.get(f"serialization_exclude{suffix}") for suffix in ("", "_if"))


def _types(types: Tree, direction: str) -> Tree:
    """Types of Python as this module's, by their names, with those that they share."""
    mode: Any = "serialization" if direction == "told" else "validation"
    adapters = [
        (name, mode, one if isinstance(one, TypeAdapter) else TypeAdapter(one)) for name, one in types.items()
    ]
    generator = _Told if direction == "told" else GenerateJsonSchema
    schemas, shared = TypeAdapter.json_schemas(adapters, schema_generator=generator)
    text = json.dumps({"schemas": {name: one for (name, _), one in schemas.items()}, **shared})
    alike: dict[str, int] = {}
    for name in sorted(shared["$defs"]):  # where several have one name, pydantic puts their modules before it
        short = name.rpartition("__")[2]
        alike[short] = alike.get(short, 0) + 1
        text = text.replace(f'{name}"', f'{short}{alike[short] if alike[short] > 1 else ""}"')
    found = json.loads(text, object_hook=None if direction == "told" else _without_null)
    return {
        direction: {name: convert_schema(one) for name, one in found["schemas"].items()},
        "types": {name: convert_schema(one) for name, one in found["$defs"].items()},
    }


def _without_null(schema: Tree) -> Tree:
    """Remove null from an input schema: inputs omit such values."""
    if "anyOf" in schema:
        schema["anyOf"] = [one for one in schema["anyOf"] if one != {"type": "null"}]
    return schema


def _api(document: Tree) -> Tree:
    """Each route with what it takes, and what it answers by status. types: classes of generated clients."""
    types = {name: convert_schema(one) for name, one in document["components"]["schemas"].items()}
    found: Tree = {"given": {}, "told": {}, "types": types}
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            route = f"{method.upper()} {path}"
            body = operation.get("requestBody", {"required": False, "content": {}})
            found["given"][route] = {
                _field(
                    f"{one['in']} {one['name']}", one["schema"], required=one.get("required", False)
                ): convert_schema(one["schema"])
                for one in operation.get("parameters", ())
            } | {
                _field(f"body {kind}", {}, required=body["required"]): convert_schema(one["schema"])
                for kind, one in body["content"].items()
            }
            found["told"][route] = {
                f"{status} {kind}": convert_schema(one["schema"])
                for status, answer in operation["responses"].items()
                for kind, one in answer["content"].items()
            }
    return found


def _describe_package() -> Tree:
    """Describe the names that `import yakujo` exports. The part `layout` covers the messages in them."""
    package = import_module("yakujo")
    sources = {name: getsource(getmodule(getattr(package, name)) or package) for name in package.__all__}
    return {name: dict(_names(ast.parse(source).body))[name] for name, source in sources.items()}


def _describe_client(checkout: Path) -> Tree:
    """Describe the API's client. The part `api` covers the fields of its dictionaries."""
    source = (checkout / "client" / "yakujo_client.py").read_text(encoding="utf-8")
    return {
        name: "= ..." if isinstance(found, dict) and "TypedDict" in found["class"] else found
        for name, found in _names(ast.parse(source).body)
    }


def _names(body: list[ast.stmt]) -> Iterator[tuple[str, Any]]:
    """Yield the public names of a module or class, each as its definition begins."""
    for one in body:
        match one:
            case ast.FunctionDef(name=name):
                is_property = any("property" in ast.unparse(each) for each in one.decorator_list)
                returns = f" -> {ast.unparse(one.returns)}" if one.returns else ""
                found = [(name, f"{'' if is_property else f'({ast.unparse(one.args)})'}{returns}".strip())]
            case ast.ClassDef(name=name):
                found = [(name, {"class": ", ".join(map(ast.unparse, one.bases)), **dict(_names(one.body))})]
            case ast.AnnAssign(target=ast.Name(id=name)):
                kind = ast.unparse(one.annotation)
                found = [(name, kind + (" = ..." if one.value or kind.startswith("NotRequired") else ""))]
            case ast.Assign(targets=[ast.Name(id=name)]):
                found = [(name, f"= {one.value.value!r}" if isinstance(one.value, ast.Constant) else "= ...")]
            case _:
                found = []
        yield from ((name, text) for name, text in found if name == "__init__" or name[0] != "_")


def format_json(value: Any, indent: int = 0) -> str:
    """Format a value as JSON with sorted keys, keeping on one line whatever fits."""
    line = json.dumps(value, ensure_ascii=False, sort_keys=True)
    if len(line) + indent <= WIDTH or not isinstance(value, dict | list):
        return line
    space = f"\n{' ' * (indent + 1)}"
    if isinstance(value, dict):
        inner = [f"{json.dumps(name)}: {format_json(value[name], indent + 1)}" for name in sorted(value)]
        return f"{{{space}{f',{space}'.join(inner)}\n{' ' * indent}}}"
    lines = [""]
    for each in (format_json(one, indent + 1) for one in value):
        if len(lines[-1]) + len(each) + indent > WIDTH:
            lines.append("")
        lines[-1] += f"{each}, "
    return f"[{space}{space.join(line.rstrip() for line in lines if line).rstrip(',')}\n{' ' * indent}]"


def record_surface(checkout: Path, folder: Path) -> None:
    """Save a checkout's public interface, its shipped files and some sample command output."""
    (surface := folder.with_name("surface")).mkdir(exist_ok=True)
    for part, found in describe_surface(checkout).items():
        (surface / f"{part}.json").write_text(format_json(found) + "\n", encoding="utf-8")
    with tarfile.open(folder / "shipped.tar.xz", "w:xz", preset=9) as archive:
        for name in SHIPPED:
            archive.add(checkout / name, name, filter=_nobodys)
    calculated = _said(checkout, "rules", "try", "conf/rules.toml", "conf/trade.toml", "--json")
    (folder / "calculation.json").write_text(calculated, encoding="utf-8")
    with TemporaryDirectory() as temporary, tarfile.open(folder / "node.tar.xz") as archive:
        archive.extraction_filter = lambda member, _: member  # an argument is unknown to Debian's 3.11.2
        archive.extractall(temporary)  # noqa: S202 - our own archive
        sheets = Path(temporary) / "sheets"
        _said(checkout, "trade", "stats", f"{temporary}/node", "--csv", str(sheets))
        columns = {path.name: path.read_text().partition("\n")[0].split(",") for path in sheets.iterdir()}
    folder.with_name("sheets.json").write_text(format_json(columns) + "\n", encoding="utf-8")


def _said(checkout: Path, *arguments: str) -> str:
    """Run one of the checkout's commands in its folder and return the output."""
    command = [sys.executable, "-m", "node", *arguments]
    environment = {**os.environ, "PYTHONPATH": str(checkout)}
    return subprocess.run(
        command, cwd=checkout, env=environment, stdout=subprocess.PIPE, text=True, check=True
    ).stdout


def _nobodys(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    """A file of no user and no time: the archive is the same wherever it is made."""
    entry.uid = entry.gid = entry.mtime = 0
    entry.uname = entry.gname = ""
    return entry


if __name__ == "__main__":
    sys.path.insert(0, str(Path(sys.argv[1]).resolve()))
    record_surface(Path(sys.argv[1]).resolve(), Path(sys.argv[2]))
