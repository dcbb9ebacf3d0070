"""The model-written examples of tests/golden/diagnosis, each with its arithmetic in a comment."""

from pathlib import Path

import pytest
from diagnosis_scene import GOLDEN, case, describe_cause, sides_of

from canonical.diagnosis import diagnose

PATHS = sorted(GOLDEN.glob("*.toml"))


@pytest.mark.parametrize("path", PATHS, ids=lambda path: path.stem)
def test_example(path: Path):
    """The diagnosis gives the causes that the example expects, in both languages."""
    words = case(path)
    assert words["promise"]
    diagnosis = diagnose(sides_of(words))
    assert diagnosis is not None
    assert [describe_cause(cause) for cause in diagnosis.causes] == words["cause"]


def test_there_are_examples():
    assert len(PATHS) >= 30
