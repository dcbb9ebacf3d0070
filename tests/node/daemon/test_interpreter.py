"""Whether a node runs on a slow Python: advice of `yakujo check`, by its build and its speed."""

import pytest

from node.daemon.interpreter import PythonBuild, measure_interpreter

OPTIMISED = "'--prefix=/usr/local' '--enable-optimizations'"


@pytest.mark.parametrize(
    ("prefix", "options", "ratio"),
    [
        ("/home/you/.pyenv/versions/3.11.7", "'--enable-shared'", 0.7),
        ("/usr/local", OPTIMISED, 1.2),
        ("/usr", "'--enable-shared'", 1.2),
    ],
    ids=["optimised in another way", "optimised", "the distribution's"],
)
def test_a_good_build_is_no_slow_one(prefix: str, options: str, ratio: float):
    """Not even where the machine is so busy that the measurement is wrong."""
    assert not PythonBuild("3.11.7", prefix, options, ratio).is_slow


def test_one_compiled_without_optimisation_is_slow():
    assert PythonBuild("3.11.7", "/home/you/.pyenv/versions/3.11.7", "'--enable-shared'", 1.2).is_slow


def test_the_one_that_runs_is_measured():
    assert measure_interpreter().ratio > 0
