"""A pytest plugin for long runs: it times each file, resumes by file, and shows how to repeat a failure."""

import hashlib
import os
import shlex
import subprocess
from collections import Counter, defaultdict
from pathlib import Path
from time import monotonic

import pytest

from scenes.tooling import durations, tiers
from scenes.tooling.durations import KINDS, QUICK, ROOT, Durations

LOG_LINES = 20


def add_options(parser: pytest.Parser) -> None:
    """Add this plugin's options to pytest's."""
    parser.addoption("--resume", action="store_true", help="skip files that passed in an unfinished run")
    parser.addoption("--record-durations", action="store_true", help="update tests/durations.txt")
    parser.addoption("--check-durations", action="store_true", help="fail if a long file has no record there")


class RunReport:
    """The plugin. Workers select and label the tests; the controlling process counts their reports."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._is_worker = hasattr(config, "workerinput")
        self._records = durations.read_durations()
        self._journal: Path | None = None
        self._passed_before: list[str] = []
        self._selected: Counter[str] = Counter()
        self._collected: dict[str, Counter[str]] = defaultdict(Counter)
        self._last_report = 0.0
        self._finished: Counter[str] = Counter()
        self._failed: list[str] = []
        self._seconds: dict[str, Counter[str]] = defaultdict(Counter)
        self._kind_tests: dict[str, Counter[str]] = defaultdict(Counter)
        if self._is_worker:
            self._passed_before = config.workerinput["passed_before"]
        elif config.option.resume and (ROOT / ".git").exists():  # without git, every run is a whole one
            self._journal = ROOT / "build" / "tests" / f"passed-{_fingerprint(config)}.txt"
            self._journal.parent.mkdir(parents=True, exist_ok=True)
            self._journal.touch()
            self._passed_before = self._journal.read_text(encoding="utf-8").splitlines()

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node) -> None:
        """Give every worker the same list, as all must collect the same tests."""
        node.workerinput["passed_before"] = self._passed_before

    def pytest_report_header(self) -> list[str]:
        """Say that this run leaves files out."""
        return [f"resuming: {len(self._passed_before)} files passed before"] if self._passed_before else []

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]):
        """Leave out files that have passed, and start the longest first, so that workers end together."""
        for item in items:
            self._collected[_get_file(item.nodeid)][tiers.get_kind(item)] += 1
        if self._config.option.check_durations:
            _check_durations(self._collected, self._records)
        yield
        passed = set(self._passed_before)
        items[:] = [item for item in items if _get_file(item.nodeid) not in passed]
        _sort_longest_first(items, self._records)

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        """Count the tests that will run."""
        self._selected = Counter(_get_file(item.nodeid) for item in session.items)

    def pytest_runtest_logstart(self) -> None:
        """Start the clock at the first test. After it, the time between two tests counts too."""
        self._last_report = self._last_report or monotonic()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item):
        """Label a report for the controlling process, and add the nodes' logs to a failure."""
        report = yield
        file, now = _get_file(item.nodeid), monotonic()
        report.kind, report.tests_in_file = tiers.get_kind(item), self._selected[file]
        report.collected = dict(self._collected[file])
        report.seconds, self._last_report = now - self._last_report, now
        if report.failed:
            report.test_id = tiers.get_test_id(item)
            report.sections += _read_node_logs(item)
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Count a report, and record a file once all its selected tests have ended without a failure."""
        file = _get_file(report.nodeid)
        if report.failed:
            self._failed.append(getattr(report, "test_id", file))
        if not hasattr(report, "kind"):  # the worker has died
            return
        self._seconds[file][report.kind] += report.seconds
        self._collected[file] = Counter(report.collected)
        if report.when == "teardown" and not getattr(report, "is_left_out", False):
            self._kind_tests[file][report.kind] += 1
            self._finished[file] += 1
            is_complete = self._finished[file] == report.tests_in_file
            if self._journal and is_complete and file not in map(_get_file, self._failed):
                with self._journal.open("a", encoding="utf-8") as journal:
                    journal.write(f"{file}\n")

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """Save the durations if asked to. After a complete run, the next one starts from the beginning."""
        if self._is_worker or self._config.option.collectonly:
            return
        if self._config.option.record_durations:
            self._record_durations()
        if self._passed_before and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
            session.exitstatus = pytest.ExitCode.OK  # the last run was killed after its last test
        if self._journal and session.exitstatus == pytest.ExitCode.OK:
            self._journal.unlink()

    def _record_durations(self) -> None:
        """Record each kind of a file's tests that has run whole and passed. A part would look too cheap."""
        records = durations.read_durations()
        partial = {_get_file(one) for one in (*self._failed, *self._config.args) if "::" in one}
        for file in self._seconds.keys() - partial:
            counts, known = self._collected[file], records.get(file, {})
            whole = (kind for kind in KINDS if 0 < counts[kind] == self._kind_tests[file][kind])
            records[file] = {kind: known[kind] for kind in known if counts[kind]}
            records[file] |= {kind: self._seconds[file][kind] for kind in whole}
        durations.write_durations(records)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter):
        """End the output with each kind's total, and the commands that repeat the failures."""
        yield
        if len(self._finished) > 1:
            terminalreporter.section("minutes by kind of test, summed over the workers")
            tests = sum(self._kind_tests.values(), Counter())
            for kind, seconds in sum(self._seconds.values(), Counter()).most_common():
                terminalreporter.line(f"{seconds / 60:6.1f}  {kind} ({tests[kind]:,} tests)")
        if self._failed:
            terminalreporter.section("to repeat a failure")
            for test_id in dict.fromkeys(self._failed):
                terminalreporter.line(_format_command(self._config, test_id))


def _check_durations(collected: dict[str, Counter[str]], records: Durations) -> None:
    """Stop if a file's record lacks a kind of its tests. A file of quick tests alone needs no record."""
    files = [
        file
        for file, counts in sorted(collected.items())
        if counts.keys() & set(KINDS) - records.get(file, {QUICK: 0}).keys()
    ]
    if files:
        command = f"scripts/test --record-durations {' '.join(files)}"
        raise pytest.UsageError(
            f"The gate cannot plan with tests that have no recorded time. Run:\n{command}"
        )


def _fingerprint(config: pytest.Config) -> str:
    """Return a digest of what a result depends on: the checkout's files, the selection and our variables."""
    options = [config.getoption(name) for name in ("markexpr", "keyword", "deselect")]
    digest = hashlib.sha256(repr((config.args, options, _list_variables())).encode())
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.check_output(command, cwd=ROOT, text=True).split("\0")
    for path in sorted(ROOT / name for name in names):
        if path.is_file() and path != durations.FILE:
            digest.update(bytes(path) + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()[:16]


def _list_variables() -> list[tuple[str, str]]:
    return sorted((name, value) for name, value in os.environ.items() if name.startswith("YAKUJO_"))


def _get_file(test_id: str) -> str:
    return test_id.partition("::")[0]


def _sort_longest_first(items: list[pytest.Item], records: Durations) -> None:
    """Sort by the recorded seconds of each worker group. A file's tests keep their shuffled order."""
    groups = {item: item.get_closest_marker("xdist_group").args[0] for item in items}
    selected = {(groups[one], _get_file(one.nodeid), tiers.get_kind(one)) for one in items}
    seconds: Counter[str] = Counter()
    for group, file, kind in selected:
        seconds[group] += records.get(file, {}).get(kind, 0)
    places = {item.path: place for place, item in enumerate(items)}
    items.sort(
        key=lambda one: (-seconds[groups[one]], places[one.path], bool(one.get_closest_marker("last")))
    )


def _read_node_logs(item: pytest.Item) -> list[tuple[str, str]]:
    """Return the end of each log of a test's daemons. pytest itself captures those of in-process nodes."""
    values = (getattr(item, "funcargs", None) or {}).values()
    base = item.config._tmp_path_factory.getbasetemp()
    folders = [vars(one).get("folder") if hasattr(one, "__dict__") else None for one in values]
    own = [one for one in (*values, *folders) if isinstance(one, Path) and one.is_relative_to(base)]
    found = {log for folder in own for log in folder.rglob("*.log")}
    logs = sorted(log for log in found if log.is_file() and "samples" not in log.parts)
    ends = {log: log.read_text(errors="replace").splitlines()[-LOG_LINES:] for log in logs}
    return [(f"end of {log}", "\n".join(lines)) for log, lines in ends.items() if lines]


def _format_command(config: pytest.Config, test_id: str) -> str:
    variables = dict(_list_variables())
    variables.pop("YAKUJO_SHARED", None)  # scripts/test finds it
    command = ["scripts/test", test_id, "-n", "1"]
    if variables.pop("YAKUJO_TESTS_BARE", None):
        variables.pop("YAKUJO_RABBITMQ", None)
        command.insert(0, "scripts/bare")
    if "YAKUJO_TESTS_SEARCH" in variables or "--randomly-seed" in str(config.invocation_params.args):
        command.append(f"--randomly-seed={config.option.randomly_seed}")
    return " ".join([*(f"{name}={shlex.quote(one)}" for name, one in variables.items()), shlex.join(command)])
