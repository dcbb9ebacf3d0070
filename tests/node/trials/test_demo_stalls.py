"""The demo's waits end when progress stops, however long they have taken."""

from itertools import count

import pytest

from node.trials.demo.errors import DemoError
from node.trials.demo.stall_watch import STALL_SECONDS, StallWatch


def test_a_wait_fails_only_when_progress_has_stopped():
    entries = iter([1, 1, 2, 2, 3, 3, 3])
    watch = StallWatch(entries.__next__, clock=count(0, STALL_SECONDS / 2).__next__)
    for _ in range(6):
        watch.check("the broker is connected")
    with pytest.raises(DemoError, match=r"no progress .* until the broker is connected"):
        watch.check("the broker is connected")
