"""A pytest plugin that runs the jobs of `make test` or of the gate, and keeps the gate within its time box.

The plan assumes the machine of the recorded times. On a slower or busier one, each worker measures its own
pace, and leaves out a further file that would no longer end in time. A file that has started runs whole.
"""

from pathlib import Path
from time import monotonic

import pytest

from scenes.tooling import gate_plan, run_report, selection, tiers
from scenes.tooling.durations import QUICK, ROOT, CheckoutError
from scenes.tooling.selection import LEFT_OUT, MAKE_TEST, NEAR, ROTATION, Job

CLOSING_SECONDS = 90  # for the last files to overrun, for the workers to stop, and for the report
_PACE_SECONDS = 30  # added to both sides of the pace, so that the first short files do not decide it
_NO_TIME = "the gate's time box has no room for this file"


def add_options(parser: pytest.Parser) -> None:
    """Add this plugin's options to pytest's."""
    parser.addoption("--select", choices=("make-test", "gate"), help="`make test`, or the gate's other steps")
    parser.addoption("--elapsed", type=float, default=0, help="the seconds that the gate has used so far")


def register_plugins(config: pytest.Config) -> None:
    """Register the run's report, and this plugin if jobs are to be selected."""
    try:
        config.pluginmanager.register(run_report.RunReport(config))
        if config.option.select:
            config.pluginmanager.register(GateRun(config))
    except CheckoutError as error:
        raise pytest.UsageError(str(error)) from None


class GateRun:
    """The plugin. The controlling process chooses the jobs and reports; workers decide what still fits."""

    def __init__(self, config: pytest.Config) -> None:
        self._plan: gate_plan.GatePlan | None = None
        self._is_gate = config.option.select == "gate"
        if hasattr(config, "workerinput"):
            rows, self._end = config.workerinput["jobs"]
            self._jobs = [Job(*row) for row in rows]
        elif self._is_gate:
            self._plan = gate_plan.plan_gate()
            self._jobs = [job for job in self._plan.jobs if job.step not in (MAKE_TEST, LEFT_OUT)]
            self._end = monotonic() + self._plan.minutes * 60 - config.option.elapsed - CLOSING_SECONDS
        else:
            self._jobs, self._end = gate_plan.list_make_test(), 0
        self._places = {(job.file, one): place for place, job in enumerate(self._jobs) for one in job.kinds}
        self._files = {job.file for job in self._jobs} | (
            tiers.list_deferred_files() if self._is_gate else set()
        )
        self._began = 0.0
        self._starts: dict[Job, bool] = {}
        self._ran: set[int] = set()

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node) -> None:
        """Give every worker the same jobs, as all must collect the same tests."""
        node.workerinput["jobs"] = ([tuple(job) for job in self._jobs], self._end)

    def pytest_report_header(self) -> list[str]:
        """Name the box and the change."""
        return self._plan.header if self._plan else []

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        """Do not import a file that has no job."""
        is_test = collection_path.match("test_*.py")
        return (is_test and collection_path.relative_to(ROOT).as_posix() not in self._files) or None

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]):
        """Keep the jobs' tests, in the jobs' order. The gate begins with those that lacked a program."""
        items[:] = [item for item in items if self._find_place(item) is not None or self._is_deferred(item)]
        for item in items:
            is_own_group = item.get_closest_marker("xdist_group").args == (item.path.stem,)
            if is_own_group and tiers.get_kind(item) == QUICK:  # else its long tests would start with it
                item.add_marker(pytest.mark.xdist_group(QUICK))
        yield
        items.sort(key=lambda item: -1 if (place := self._find_place(item)) is None else place)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item):
        """Decide at a job's first test whether it runs."""
        place = self._find_place(item)
        if place is not None and (job := self._jobs[place]) not in self._starts:
            self._began = self._began or monotonic()
            self._starts[job] = job.step not in (NEAR, ROTATION) or self._has_time_for(job)
        if place is not None and not self._starts[job]:
            item.add_marker(pytest.mark.skip(reason=_NO_TIME))
        return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item):
        """Tell the controlling process which job has run."""
        report = yield
        place = self._find_place(item)
        report.is_left_out = place is not None and not self._starts[self._jobs[place]]
        report.job_place = None if report.is_left_out else place
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Note a job that has run."""
        if getattr(report, "job_place", None) is not None:
            self._ran.add(report.job_place)

    @pytest.hookimpl(tryfirst=True)
    def pytest_report_teststatus(self, report: pytest.TestReport) -> tuple[str, str, str] | None:
        """Count a test that had no time as deselected: a skipped test is one that lacks a prerequisite."""
        return ("deselected", "", "") if report.skipped and getattr(report, "is_left_out", False) else None

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        """Print what the gate ran and left out, and the command that makes the same choice."""
        if self._plan is None or terminalreporter.config.option.collectonly:
            return
        unstarted = {job for place, job in enumerate(self._jobs) if place not in self._ran}
        jobs = (job._replace(step=LEFT_OUT) if job in unstarted else job for job in self._plan.jobs)
        terminalreporter.section("what the gate ran and left out")
        terminalreporter.line("\n".join((*self._plan.header, *gate_plan.format_jobs(jobs))))
        if unstarted:
            terminalreporter.line(
                f"\nOf the files left out, {len(unstarted)} were planned but did not start."
            )
        terminalreporter.line(f"\nTo repeat this gate, on the same commit:\n  {self._plan.command}\n")

    def _find_place(self, item: pytest.Item) -> int | None:
        return self._places.get((item.nodeid.partition("::")[0], tiers.get_kind(item)))

    def _is_deferred(self, item: pytest.Item) -> bool:
        return self._is_gate and item.get_closest_marker("deferred") is not None

    def _has_time_for(self, job: Job) -> bool:
        recorded = sum(one.seconds for one, is_started in self._starts.items() if is_started)
        pace = (monotonic() - self._began + _PACE_SECONDS) / (recorded + _PACE_SECONDS)
        return selection.fits(job.seconds, self._end - monotonic(), pace)
