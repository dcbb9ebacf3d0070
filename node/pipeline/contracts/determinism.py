"""Lint the sources of matching versions for anything that could compute differently between nodes.

The rules inspect the syntax tree. Tests run them on the whole pure layer; a node runs them at start-up if its
sources have changed. A value that a rule cannot resolve is assessed by its name and annotation.
"""

import ast
import hashlib
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path

from canonical.contracts import CONTRACTS
from node.pipeline.contracts.identity import PACKAGE, list_version_sources

# The pure layer's allowed imports: no clock, randomness, socket, thread, file or environment.
PURE_IMPORTS = """
    __future__ abc bisect collections contextlib dataclasses datetime decimal enum fractions functools
    hashlib itertools json math operator re string types typing unicodedata annotated_types canonical pydantic
    pydantic_core stdnum
""".split()  # noqa: SIM905 - a list of quoted words is harder to read
IMPURE_CALLS = frozenset(
    {"open", "print", "input", "id", "hash", "globals", "eval", "exec", "__import__", "vars", "locals"}
)
IMPURE_METHODS = frozenset({"now", "utcnow", "today", "fromtimestamp"})
CASE_METHODS = frozenset({"upper", "lower", "casefold", "title", "capitalize", "swapcase"})
CHANGING_METHODS = frozenset(
    {
        "append",
        "add",
        "update",
        "extend",
        "insert",
        "remove",
        "discard",
        "pop",
        "popitem",
        "clear",
        "setdefault",
    }
)


@dataclass(frozen=True, slots=True)
class DeterminismViolation:
    """A source line that may compute differently between nodes. what: the fault and its remedy."""

    file: str
    line: int
    what: str

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.what}"


Found = Iterator[tuple[int, str]]
"""Violations, as line number and description."""


def lint_installation(package: Path = PACKAGE) -> list[DeterminismViolation]:
    """Lint all installed matching versions, unless the same sources have passed before.

    The lint takes seconds, so a pass is cached beside Python's bytecode. The installers call this function,
    because a service cannot write there.
    """
    passed = package / "__pycache__" / f"{digest_of_sources(package)}.linted"
    if passed.exists():
        return []
    violations = list(lint_versions(*CONTRACTS, package=package))
    if not violations:
        with suppress(OSError):  # a read-only installation is linted at every start
            passed.parent.mkdir(exist_ok=True)
            passed.touch()
    return violations


def digest_of_sources(package: Path = PACKAGE) -> str:
    """The SHA-256 of all sources of the pure layer, with their names."""
    digest = hashlib.sha256()
    for path in sorted(package.rglob("*.py")):
        source = path.read_bytes()
        digest.update(f"{path.relative_to(package).as_posix()} {len(source)}\n".encode() + source)
    return digest.hexdigest()


def lint_versions(*names: str, package: Path = PACKAGE) -> Iterator[DeterminismViolation]:
    """Yield the determinism violations in matching versions ("matching/1") and all that they import."""
    for path in list_version_sources(names, package):
        file = path.relative_to(package.parent).as_posix()
        for line, what in lint_module(ast.parse(path.read_bytes()), is_contract="contracts" in path.parts):
            yield DeterminismViolation(file, line, what)


def lint_module(tree: ast.Module, *, is_contract: bool) -> Found:
    """Yield one module's violations as (line, text). is_contract: also apply the stricter rules."""
    for rule in (*RULES, *(CONTRACT_RULES if is_contract else ())):
        yield from rule(tree)


def check_imports(tree: ast.Module) -> Found:
    """Report imports outside the allow-list, which could depend on the machine."""
    for node in _nodes(tree):
        if not isinstance(node, ast.Import | ast.ImportFrom):
            continue
        names = [alias.name for alias in node.names]
        if isinstance(node, ast.ImportFrom):
            names = [] if node.level else [node.module or ""]
        for name in names:
            if name.split(".")[0] not in PURE_IMPORTS:
                yield (
                    node.lineno,
                    f"imports {name}: a matching version must get all its input from the ledger",
                )


def check_floats(tree: ast.Module) -> Found:
    """Report floats, which round differently from the agreed decimal rules."""
    for node in _nodes(tree):
        if isinstance(node, ast.Constant) and isinstance(node.value, float | complex):
            yield node.lineno, f"float {node.value}: write Decimal('{node.value}')"
        elif isinstance(node, ast.Name) and node.id == "float":
            yield node.lineno, "float: use Decimal"


def check_impure_calls(tree: ast.Module) -> Found:
    """Report uses of clocks, files, object addresses and hashes that vary between processes."""
    for node in _nodes(tree):
        match node:
            case ast.Call(func=ast.Name(id=name)) if name in IMPURE_CALLS:
                yield node.lineno, f"{name}(): it differs from node to node; compute from the entry alone"
            case ast.Attribute(attr=name, lineno=line) if name in IMPURE_METHODS:
                yield line, f".{name}: time comes from the entry alone"


def check_set_order(tree: ast.Module) -> Found:
    """Report iteration over a set, whose order varies between nodes."""
    sets = {name for found in _nodes(tree) for name in _set_names(found)}
    for found in _nodes(tree):
        for each in _iterated(found):
            if _is_set(each) or (isinstance(each, ast.Name) and each.id in sets):
                yield each.lineno, "iterates over a set: sort it first"


def check_division(tree: ast.Module) -> Found:
    """Report the / operator: it gives a float for integers, and depends on the context for Decimals."""
    for node in _nodes(tree):
        if isinstance(node, ast.BinOp | ast.AugAssign) and isinstance(node.op, ast.Div):
            yield node.lineno, "divides with /: divide Decimals by a context's divide(), integers with //"


def check_letter_case(tree: ast.Module) -> Found:
    """Report case conversions, because Unicode tables differ between interpreters."""
    for node in _nodes(tree):
        if (
            isinstance(node, ast.Call)
            and isinstance(node.func, ast.Attribute)
            and node.func.attr in CASE_METHODS
        ):
            yield node.lineno, f".{node.func.attr}(): compare text as it was sent"


def check_shared_state(tree: ast.Module) -> Found:
    """Report changes to module-level state, which other nodes' processes would not have."""
    shared = {name for node in tree.body for name in _assigned(node)}
    for node in _nodes(tree):
        match node:
            case ast.Global(names=names):
                yield node.lineno, f"changes {names[0]} of the module: keep it in the state"
            case ast.Call(func=ast.Attribute(value=ast.Name(id=name), attr=method)):
                if name in shared and method in CHANGING_METHODS:
                    yield node.lineno, f"changes {name} of the module: keep it in the state"
            case ast.Subscript(value=ast.Name(id=name), ctx=ast.Store() | ast.Del()) if name in shared:
                yield node.lineno, f"changes {name} of the module: keep it in the state"


def check_termination(tree: ast.Module) -> Found:
    """Report unconditional loops and recursion, because matching an entry must terminate."""
    for node in _nodes(tree):
        match node:
            case ast.While(test=ast.Constant(value=value)) if value:
                yield node.lineno, "loops without a condition: say when it ends"
            case ast.FunctionDef(name=name):
                for inner in ast.walk(node):
                    if isinstance(inner, ast.Call) and _called(inner) == name:
                        yield inner.lineno, f"{name} calls itself: loop over a list, with a bound"


Rule = Callable[[ast.Module], Found]
RULES: tuple[Rule, ...] = (check_imports, check_floats, check_impure_calls)
CONTRACT_RULES: tuple[Rule, ...] = (
    check_set_order,
    check_division,
    check_letter_case,
    check_shared_state,
    check_termination,
)


@lru_cache(maxsize=1)
def _nodes(tree: ast.Module) -> list[ast.AST]:
    """List the AST nodes of a module, for all rules to share."""
    return list(ast.walk(tree))


def _called(call: ast.Call) -> str | None:
    """Return the name called by `name()` or `self.name()`; else None."""
    match call.func:
        case ast.Name(id=name) | ast.Attribute(value=ast.Name(id="self"), attr=name):
            return name
    return None


def _assigned(node: ast.stmt) -> Iterator[str]:
    match node:
        case ast.Assign(targets=targets):
            yield from (target.id for target in targets if isinstance(target, ast.Name))
        case ast.AnnAssign(target=ast.Name(id=name)):
            yield name


def _set_names(node: ast.AST) -> Iterator[str]:
    match node:
        case ast.Assign(targets=[ast.Name(id=name)], value=value) if _is_set(value):
            yield name
        case (
            ast.AnnAssign(target=ast.Name(id=name), annotation=kind) | ast.arg(arg=name, annotation=kind)
        ) if kind:
            if re.match(r"(frozen)?set\b|(Mutable|Abstract)?Set\b", ast.unparse(kind)):
                yield name


def _is_set(node: ast.AST) -> bool:
    called = node.func.id if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) else None
    return isinstance(node, ast.Set | ast.SetComp) or called in {"set", "frozenset"}


def _iterated(node: ast.AST) -> list[ast.expr]:
    """Return the expressions that a node iterates in an order-dependent way."""
    match node:
        case ast.For(iter=each):
            return [each]
        case ast.ListComp(generators=parts) | ast.DictComp(generators=parts):
            return [part.iter for part in parts]
        case ast.Call(
            func=ast.Name(id="list" | "tuple" | "next" | "iter" | "enumerate" | "zip" | "map"), args=args
        ):
            return args
        case ast.Call(func=ast.Attribute(attr="join" | "extend"), args=args):
            return args
    return []
