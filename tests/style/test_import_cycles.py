"""No module imports itself through others, not even for type annotations or inside a function."""

from graphlib import CycleError, TopologicalSorter

import pytest
from project_sources import sources
from scenes.tooling.tidy import LAYERS, Source


def find_cycle(files: list[Source]) -> list[str]:
    """Return the modules of one import cycle; empty if there is none."""
    modules = {file.path.removesuffix(".py").replace("/", "."): file for file in files}
    graph = {name: modules.keys() & set(file.imports) for name, file in modules.items()}
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        return error.args[1]
    return []


def test_there_is_no_import_cycle():
    assert find_cycle([file for file in sources() if file.package in LAYERS]) == []


@pytest.mark.parametrize(
    "back", ["if TYPE_CHECKING:\n    from adapters.a import A", "def f():\n    from adapters import a"]
)
def test_a_hidden_cycle_is_found(back: str):
    files = [Source("adapters/a.py", "from adapters.b import B"), Source("adapters/b.py", back)]
    assert set(find_cycle(files)) == {"adapters.a", "adapters.b"}
