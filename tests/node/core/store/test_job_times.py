"""The longest job of the store's writer."""

from node.core.store.job_times import JobTimer


def test_the_longest_job_counts_while_it_runs_and_for_five_minutes():
    now = 0
    timer = JobTimer(lambda: now)
    for pause, seconds, longest in ((0, 2, 2), (0, 7, 7), (200, 3, 7), (100, 1, 3), (300, 0, 0)):
        now += pause
        with timer.measure():
            now += seconds
            assert timer.find_longest() == longest
        assert timer.find_longest() == longest
