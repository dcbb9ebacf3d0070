"""Draws a seeded sample of mutants with Cosmic Ray's operators."""

import difflib
import random
from collections import Counter
from collections.abc import Iterator

from cosmic_ray.ast import ast_nodes, get_ast
from cosmic_ray.mutating import mutate_code
from cosmic_ray.operators.operator import Example, Operator
from cosmic_ray.plugins import get_operator
from mutant_records import ROOT, Mutant


class DropClause(Operator):
    """Leaves out one operand of `and` or `or`."""

    def mutation_positions(self, node):
        """Yield the place of each operand."""
        if node.type in ("and_test", "or_test"):
            for clause in node.children[::2]:
                yield clause.start_pos, clause.end_pos

    def mutate(self, node, index):
        """Remove the operand and one keyword beside it."""
        prefix = node.get_first_leaf().prefix
        start = max(2 * index - 1, 0)
        del node.children[start : start + 2]
        node.get_first_leaf().prefix = prefix
        return node

    @classmethod
    def examples(cls):
        """Show the change, as Cosmic Ray requires."""
        return (Example("a and b", "b"),)


OPPOSITES = {"any": "all", "all": "any", "min": "max", "max": "min"}


class SwapBuiltin(Operator):
    """Calls the opposite of `any`, `all`, `min` or `max`."""

    def mutation_positions(self, node):
        """Yield the place of the function's name."""
        if node.type == "name" and node.value in OPPOSITES and node.parent.type == "atom_expr":
            yield node.start_pos, node.end_pos

    def mutate(self, node, _index):
        """Replace the name."""
        node.value = OPPOSITES[node.value]
        return node

    @classmethod
    def examples(cls):
        """Show the change, as Cosmic Ray requires."""
        return (Example("any(a)", "all(a)"),)


# Only slips that a person could make. Others, such as `<<` for `+`, crash at once and flatter the score.
COMPARISONS = ("Eq_NotEq", "NotEq_Eq", "Lt_LtE", "LtE_Lt", "Gt_GtE", "GtE_Gt", "Is_IsNot", "IsNot_Is")
ARITHMETIC = ("Add_Sub", "Sub_Add", "Mul_Div", "Div_Mul", "BitAnd_BitOr", "BitOr_BitAnd")
STOCK_OPERATORS = (
    *(f"ReplaceComparisonOperator_{pair}" for pair in COMPARISONS),
    *(f"ReplaceBinaryOperator_{pair}" for pair in ARITHMETIC),
    "ReplaceUnaryOperator_Delete_Not",
    "ReplaceUnaryOperator_Delete_USub",
    "AddNot",
    "ReplaceAndWithOr",
    "ReplaceOrWithAnd",
    "ReplaceTrueWithFalse",
    "ReplaceFalseWithTrue",
    "ReplaceBreakWithContinue",
    "ReplaceContinueWithBreak",
    "ZeroIterationForLoop",
)
OPERATORS = {name: get_operator(f"core/{name}")() for name in STOCK_OPERATORS}
OPERATORS |= {"DropClause": DropClause(), "SwapBuiltin": SwapBuiltin()}


def draw_sample(paths: list[str], size: int, seed: int) -> list[Mutant]:
    """Draw from all mutants of the files, each with the same chance."""
    mutants = [mutant for path in paths for mutant in list_mutants(path)]
    random.Random(seed).shuffle(mutants)
    print(f"Seed {seed}: {len(mutants[:size])} of {len(mutants):,} mutants in {len(paths)} files.")
    return sorted(mutants[:size], key=lambda mutant: (mutant.path, mutant.line))


def list_mutants(path: str) -> Iterator[Mutant]:
    """Yield a file's mutants. Occurrences are numbered as Cosmic Ray's `mutate_code` does."""
    occurrences: Counter[str] = Counter()
    for node in ast_nodes(get_ast((ROOT / path).read_text(encoding="utf-8"))):
        for name, operator in OPERATORS.items():
            for (line, _), _ in operator.mutation_positions(node):
                is_invalid = name == "AddNot" and _tests_assignment(node)
                if not is_invalid and (function := find_function(node)):
                    yield Mutant(path, name, occurrences[name], line, function)
                occurrences[name] += 1


def _tests_assignment(node) -> bool:
    """Return whether a statement's condition is a bare `x := y`, before which `not` does not compile."""
    return any(child.type == "namedexpr_test" for child in node.children)


def find_function(node) -> str | None:
    """Name the function whose body runs a node. None for signatures, annotations and assertions."""
    while parent := node.parent:
        is_annotation = parent.type == "annassign" and node is parent.children[1]
        is_unparsed = parent.type == "error_node"  # the parser does not know `match` and `case`
        if is_annotation or is_unparsed or node.type == "assert_stmt":
            return None
        if parent.type == "funcdef":
            return parent.name.value if node is parent.children[-1] else None
        node = parent
    return None


def apply_mutant(mutant: Mutant, source: str) -> str:
    """Return the changed source, and record the diff. A saved mutant must still have the same diff."""
    changed = mutate_code(source, OPERATORS[mutant.operator], mutant.occurrence) or source
    lines = list(difflib.unified_diff(source.splitlines(), changed.splitlines(), n=0, lineterm=""))
    diff = "\n".join(line for line in lines[2:] if not line.startswith("@@"))
    if mutant.diff and mutant.diff != diff:
        raise SystemExit(f"{mutant.path} has changed since the sample was drawn. Draw a new one.")
    mutant.diff = diff
    return changed
