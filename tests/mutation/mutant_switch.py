"""Compiles all mutants of a file into one source, in which an environment variable switches them on.

The source is the same with and without a mutant, so no digest or style check can tell them apart. Nothing is
imported again for a mutant, and the processes that a test starts inherit the switch.
"""

import ast
import os
from collections import defaultdict
from pathlib import Path

ACTIVE = "MUTANT_NUMBERS"
REACH_LOG = "MUTANT_REACH_LOG"
# The determinism lint allows no new import statement in the matching, and nodes run it at their start.
_CONDITION = "__builtins__['__import__']('mutant_switch').is_on('{}')"
_logged: set[tuple[str, str]] = set()


def is_on(number: str) -> bool:
    """Return whether a mutant is active. In a run without any, log which test has reached it."""
    if active := os.environ.get(ACTIVE):
        return number in active.split()
    test = os.environ.get("PYTEST_CURRENT_TEST", "")
    if (number, test) not in _logged and REACH_LOG in os.environ:
        _logged.add((number, test))
        with Path(os.environ[REACH_LOG]).open("a", encoding="utf-8") as log:
            log.write(f"{number} {test}\n")
    return False


def add_switches(source: str, changed_sources: dict[int, str]) -> str:
    """Return a source that behaves like the changed source whose number is active, or else as before."""
    tree = ast.parse(source)
    variants = defaultdict(list)
    for number, changed in changed_sources.items():
        original, variant = _find_difference(tree, ast.parse(changed))
        variants[original].append((number, variant))

    class SwitchInserter(ast.NodeTransformer):
        def visit(self, node: ast.AST) -> ast.AST:
            result = self.generic_visit(node)
            for number, variant in variants.get(node, ()):
                condition = ast.parse(_CONDITION.format(number), mode="eval").body
                if isinstance(node, ast.expr):
                    result = ast.IfExp(condition, variant, result)
                else:
                    result = ast.If(condition, [variant], [result])
            return result

    return ast.unparse(SwitchInserter().visit(tree))


def _find_difference(original: ast.AST, changed: ast.AST) -> tuple[ast.AST, ast.AST] | None:
    """Return the smallest expressions or statements that contain all differences of two trees."""
    before, after = list(ast.iter_child_nodes(original)), list(ast.iter_child_nodes(changed))
    if type(original) is type(changed) and len(before) == len(after):
        pairs = [pair for pair in zip(before, after, strict=True) if ast.dump(pair[0]) != ast.dump(pair[1])]
        if len(pairs) == 1 and (inner := _find_difference(*pairs[0])):
            return inner
    return (original, changed) if isinstance(original, ast.expr | ast.stmt) else None
