"""Long benchmarks and drills show their progress on standard error."""

from threading import Event

from node.trials.progress import RunProgress


def test_fast_rounds_are_printed_sparingly_with_the_time_left(capsys):
    now = [0.0]
    progress = RunProgress(170, clock=lambda: now[0])
    progress.step("starting a node")
    now[0] += 55
    for _ in progress.count("round", 6):
        now[0] += 5
    printed = capsys.readouterr()
    assert printed.out == ""
    assert printed.err.splitlines() == [
        "Expected time: about 3 minutes.",
        " 0:00  starting a node",
        " 0:55  round 1 of 6",
        " 1:05  round 3 of 6, about 20 seconds left",
        " 1:15  round 5 of 6, about 10 seconds left",
    ]


def test_a_long_step_is_repeated(capsys):
    now, written = [0.0], Event()

    class Watched(RunProgress):
        def write(self, line: str) -> None:
            super().write(line)
            written.set()

    progress = Watched(clock=lambda: now[0])
    progress.step("filling the store")
    written.clear()
    now[0] = 80
    with progress:
        written.wait()
    assert capsys.readouterr().err.splitlines()[1:] == [" 1:20  still running: filling the store"]
