"""Only the record's builder decides which figure applies within a tolerance."""

import ast
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[2]
READERS = (
    "canonical/agreed/builder.py",
    "canonical/contracts/matching/",  # writes the field
    "canonical/difference_words.py",
    "canonical/difference_japanese.py",
)
OTHER_CLASSES = (  # read `Tolerance.holds`, or whether a proof or a conflict holds
    "canonical/rules/",
    "node/core/rules/",
    "node/operations/enrolment/tolerance_list.py",  # whose figure a firm wants to settle
    "node/operations/rehearsal/proposed_terms.py",  # the same
    "node/cli/verify.py",
    "node/reporting/breaks/base/queue_models.py",
)


def find_reads(source: str) -> Iterator[int]:
    """Yield the lines that read an attribute `holds`. Methods of that name are something else."""
    nodes = list(ast.walk(ast.parse(source))) if ".holds" in source else []
    called = {node.func for node in nodes if isinstance(node, ast.Call)}
    for node in nodes:
        if isinstance(node, ast.Attribute) and node.attr == "holds" and node not in called:
            yield node.lineno


def test_nothing_else_reads_the_figure_that_holds():
    found = [
        f"{name}:{line}"
        for package in ("canonical", "node")
        for path in (ROOT / package).rglob("*.py")
        if not (name := path.relative_to(ROOT).as_posix()).startswith((*READERS, *OTHER_CLASSES))
        for line in find_reads(path.read_text())
    ]
    found += [path.name for path in (ROOT / "node").rglob("*.html") if ".holds" in path.read_text()]
    assert found == [], "read the AgreedTrade instead: node/pipeline/history/agreed_trades.py"


def test_a_read_is_found():
    assert list(find_reads("rule.holds(message)\nnet = difference.holds")) == [2]
