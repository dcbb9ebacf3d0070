"""The processes of a test run on its clock, and on the machine's date the hour makes no difference."""

import os
import subprocess
import sys
from datetime import UTC, datetime, time, timedelta
from pathlib import Path

import pytest
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo
from scenes.tooling.child_clock.sitecustomize import OFFSET

from adapters.clock import current_time
from node.consortium.nats import route_certificates
from node.consortium.setup.shipped_markets import with_shipped_markets
from node.reporting.audit import nightly

PRINT_TIME = "from adapters.clock import current_time; print(current_time())"
IN_GRANDCHILD = f"import subprocess, sys; subprocess.run([sys.executable, '-c', {PRINT_TIME!r}])"
pytestmark = pytest.mark.starts_at("2026-06-01T09:00")


def read_time(*arguments: str, environment: dict[str, str] | None = None) -> datetime:
    printed = subprocess.check_output([sys.executable, *arguments], env=environment, text=True)
    return datetime.fromisoformat(printed.strip())


@pytest.mark.parametrize("environment", [None, {"PYTHONPATH": "/elsewhere"}], ids=["inherited", "own"])
@pytest.mark.parametrize("code", [PRINT_TIME, IN_GRANDCHILD], ids=["child", "grandchild"])
def test_a_new_interpreter_has_the_clock_of_the_test(code: str, environment: dict[str, str] | None):
    assert current_time() <= read_time("-c", code, environment=environment) <= current_time()


def test_a_forked_node_and_its_scrub_have_the_clock_of_the_test(tmp_path: Path):
    began, node = current_time(), tmp_path / "node"
    assert yakujo("init", node, "--port", str(free_ports(3))).returncode == 0
    with Daemon(node):
        until(lambda: all(map(as_data("status", node).get, ("last_block", "last_scrub"))))
        status = as_data("status", node)
    for moment in (status["last_block"], status["last_scrub"]["began"]):
        assert began <= datetime.fromisoformat(moment) <= current_time()


def test_the_product_alone_ignores_the_offset():
    assert int(os.environ[OFFSET])
    assert datetime.now(UTC) <= read_time("-E", "-c", PRINT_TIME) <= datetime.now(UTC)


@pytest.mark.process
def test_route_certificates_are_issued_on_the_clock_of_nats_server():
    assert abs(route_certificates.current_time() - datetime.now(UTC)) < timedelta(minutes=1)


@pytest.mark.parametrize("is_real", [False, pytest.param(True, marks=pytest.mark.real_date)])
def test_only_the_real_date_has_no_reminders_and_a_scrub_at_any_hour(*, is_real: bool):
    assert {not one["remind_at"] for one in with_shipped_markets({})["markets"]} == {is_real}
    night = datetime(2026, 6, 1, 1, tzinfo=UTC)
    assert nightly.is_due(night, time(2, 30), None) is is_real
    assert not nightly.is_due(night, time(4), None), "a test's own time stays"
