"""Prometheus sees what `yakujo status` shows, under the names that the docs list, and its alerts fire."""

import asyncio
import json
import re
import shutil
import subprocess
import sys
import threading
from contextlib import nullcontext
from importlib import import_module
from importlib.util import find_spec
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from scenes.messages.messages import report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.running_node import free_ports
from scenes.nodes.scene import Node, in_folder, running
from scenes.tooling.waits import while_progressing

from node.consortium.setup.monitoring_settings import MetricsSettings, TelemetrySettings
from node.consortium.setup.node_folder import write_toml
from node.consortium.setup.settings import SettingsError
from node.operations.monitoring import status_sampler
from node.operations.monitoring.current_alarms import KINDS
from node.operations.monitoring.metrics import METRICS, render_metrics
from node.operations.monitoring.metrics_endpoint import metrics_server, serve_metrics
from node.operations.monitoring.status_sampler import StatusSampler
from node.operations.monitoring.telemetry import TelemetryExporter, build_exporter
from node.reporting.inspection.status import NodeStatus, read_node_status
from node.reporting.inspection.store_reader import StoreReader

ROOT = Path(__file__).parents[4]
RULES = ROOT / "conf" / "prometheus" / "yakujo.rules.yml"
PAGE = ROOT / "docs" / "appendix" / "alarms.md"
ALERTS = re.findall(r"- alert: (\w+)", RULES.read_text())
with_promtool = pytest.mark.skipif(shutil.which("promtool") is None, reason="promtool is not installed")


def promtool(*arguments: str, given: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(["promtool", *arguments], input=given, capture_output=True, text=True, check=False)


def status(node: Node) -> NodeStatus:
    connection = node.reading()
    try:
        return read_node_status(StoreReader(node.settings, node.network, connection))
    finally:
        connection.close()


def values(shown: str) -> dict[str, float]:
    """Parse the metrics as Prometheus does: by name and labels."""
    lines = (line for line in shown.splitlines() if not line.startswith("#"))
    return {name: float(value) for name, _, value in (line.rpartition(" ") for line in lines)}


async def test_prometheus_gets_the_figures_of_status(tmp_path: Path):
    """Of a node that has traded; nothing else is served, and the library's checker has no complaint."""
    scene = in_folder(tmp_path, MemoryLedger())
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.settled()
    write_toml(tmp_path / "network.toml", scene.sp1.network)
    listening = MetricsSettings(port=free_ports(1))
    update = {"metrics": listening, "network_file": tmp_path / "network.toml"}
    settings = scene.sp1.settings.model_copy(update=update)
    found = status(scene.sp1)
    async with aiohttp.ClientSession(f"http://127.0.0.1:{listening.port}") as prometheus:
        shown = await fetched(prometheus, settings)
    got = values(shown)
    assert got["yakujo_ledger_entries"] == found.size
    assert got["yakujo_findings"] == len(found.findings)
    assert got['yakujo_trades{status="NMAT"}'] == found.trades["NMAT"] == 1
    assert got['yakujo_deliveries_total{client="broker"}'] == 1
    assert got['yakujo_member_agrees{member="sp3"}'] == 1
    assert {f'yakujo_alarms{{kind="{kind}"}}' for kind in KINDS} <= got.keys()
    assert "B-1" not in shown
    if shutil.which("promtool"):
        checked = await asyncio.to_thread(promtool, "check", "metrics", given=shown)
        assert (checked.returncode, checked.stdout + checked.stderr) == (0, "")
    if find_spec("opentelemetry") is not None:
        assert await collected(found, tmp_path) == values(render_metrics(found))


async def collected(found: NodeStatus, folder: Path) -> dict[str, float]:
    """Return the metrics that an OpenTelemetry collector gets, which rejects the first report."""
    request = import_module("opentelemetry.proto.collector.metrics.v1.metrics_service_pb2")
    reports: list[tuple[str, str, bytes]] = []

    async def take(request: web.Request) -> web.Response:
        reports.append((request.path, request.headers["Authorization"], await request.read()))
        return web.Response(status=400 if len(reports) == 1 else 200)

    (folder / "token").write_text("secret\n")
    (folder / "token").chmod(0o600)
    listening = web.Application()
    listening.router.add_post("/{path:.*}", take)
    async with TestServer(listening) as server:
        wanted = TelemetrySettings(url=str(server.make_url("/")), token_file=folder / "token")
        collector = TelemetryExporter("sp1", wanted)
        assert [await asyncio.to_thread(collector.take, found) for _ in range(2)] == [False, True]
        collector.close()
    assert {one[:2] for one in reports} == {("/v1/metrics", "Bearer secret")}
    (resource,) = request.ExportMetricsServiceRequest.FromString(reports[-1][2]).resource_metrics
    assert ("service.instance.id", "sp1") in {
        (a.key, a.value.string_value) for a in resource.resource.attributes
    }
    got = {}
    for metric in resource.scope_metrics[0].metrics:
        for point in getattr(metric, metric.WhichOneof("data")).data_points:
            labels = ",".join(f'{one.key}="{one.value.string_value}"' for one in point.attributes)
            value = getattr(point, point.WhichOneof("value"))
            got[f"{metric.name}{{{labels}}}" if labels else metric.name] = value
    return got


def test_telemetry_says_what_it_needs(monkeypatch: pytest.MonkeyPatch):
    """Without the extra, nothing of it is imported until node.toml asks for it."""
    settings = Node("sp1", Path("/unused"), MemoryLedger()).settings
    assert build_exporter(settings) is None
    monkeypatch.setitem(sys.modules, "opentelemetry.exporter.otlp.proto.http.metric_exporter", None)
    wanted = TelemetrySettings(url="http://127.0.0.1:4318")
    with pytest.raises(SettingsError, match=r"install yakujo\[opentelemetry\]"):
        build_exporter(settings.model_copy(update={"telemetry": wanted}))


async def fetched(prometheus: aiohttp.ClientSession, settings: Any) -> str:
    """The metrics, as soon as they are served."""
    serving = asyncio.create_task(serve_metrics(metrics_server(settings, StatusSampler(settings))))
    try:
        while True:
            try:
                async with prometheus.get("/") as other:
                    assert other.status == 404
                async with prometheus.get("/metrics") as answer:
                    assert (answer.status, answer.content_type) == (200, "text/plain")
                    return await answer.text()
            except aiohttp.ClientConnectorError:
                await asyncio.sleep(0.02)
    finally:
        serving.cancel()


def test_metrics_that_others_could_read_need_a_certificate():
    """As the API does."""
    settings = Node("sp1", Path("/unused"), MemoryLedger()).settings
    open_to_all = settings.model_copy(update={"metrics": MetricsSettings(host="0.0.0.0", port=9_000)})  # noqa: S104 - refused
    with pytest.raises(SettingsError, match=r"\[metrics\]: 0.0.0.0 can be reached from other machines"):
        metrics_server(open_to_all, StatusSampler(open_to_all))


def test_the_page_lists_all_metrics():
    """In the words of the program, and no other."""
    rows = re.findall(r"^\| `(yakujo_\w+)` \| (.*?) \|", PAGE.read_text(), re.MULTILINE)
    assert dict(rows) == {metric.name: metric.help_text.removesuffix(".") for metric in METRICS}


def test_the_dashboard_asks_for_metrics_that_exist(tmp_path: Path):
    """And in the language of Prometheus."""
    panels = json.loads(RULES.with_name("grafana-dashboard.json").read_text())["panels"]
    expressions = [target["expr"] for panel in panels for target in panel["targets"]]
    assert set(re.findall(r"yakujo_\w+", " ".join(expressions))) <= {metric.name for metric in METRICS}
    if shutil.which("promtool"):
        rules = [{"record": f"panel:{number}", "expr": each} for number, each in enumerate(expressions)]
        (tmp_path / "panels.yml").write_text(json.dumps({"groups": [{"name": "panels", "rules": rules}]}))
        done = promtool("check", "rules", str(tmp_path / "panels.yml"))
        assert done.returncode == 0, done.stderr


def test_alerts_ask_for_metrics_that_exist():
    """And for kinds of alarms that exist."""
    expressions = "\n".join(re.findall(r"expr: (?:>-\n)?(.*)", RULES.read_text()))
    asked = set(re.findall(r"yakujo_\w+", expressions))
    assert asked <= {metric.name for metric in METRICS}
    kinds = {kind for some in re.findall(r'kind[=!]~?"([^"]+)"', expressions) for kind in some.split("|")}
    assert kinds <= set(KINDS)


FIRING = {
    "YakujoNodeDown": 'up{job="yakujo"} 0',
    "YakujoDecidesNothing": 'yakujo_state{state="lacks_contract"} 1',
    "YakujoTradesUnmatched": 'yakujo_unmatched_before_deadline{broker="A",investor="B"} 1',
    "YakujoClientSilent": 'yakujo_alarms{kind="client silent"} 1',
    "YakujoMemberSilent": 'yakujo_alarms{kind="member silent"} 1',
    "YakujoLedgersDiffer": 'yakujo_alarms{kind="diverged"} 1',
    "YakujoDiskFull": 'yakujo_alarms{kind="disk"} 1',
    "YakujoDiskFillsUp": "yakujo_disk_free_bytes 20000000000-100000000x150",
    "YakujoExpiresSoon": 'yakujo_alarms{kind="expiring"} 1',
    "YakujoAnswersWait": 'yakujo_alarms{kind="undelivered"} 1',
    "YakujoMessagesWait": 'yakujo_messages{state="stored"} 1',
    "YakujoOutboxStuck": "yakujo_outbox_entries 74+1x150",
    "YakujoUrgentAlarm": 'yakujo_alarms{kind="watchdog"} 1',
    "YakujoMinorAlarm": 'yakujo_alarms{kind="scrub"} 1',
    "YakujoOtherAlarm": 'yakujo_alarms{kind="link"} 1',
}


@with_promtool
def test_every_alert_fires(tmp_path: Path):
    """Each for its cause alone, and none where all is well."""
    well = ['up{job="yakujo"} 1', 'yakujo_state{state="running"} 1', "yakujo_disk_free_bytes 20000000000"]
    well += [f'yakujo_alarms{{kind="{kind}"}} 0' for kind in KINDS]
    cases = {"": well, **{alert: [series] for alert, series in FIRING.items()}}
    assert list(FIRING) == ALERTS
    tests = {
        "rule_files": [str(RULES)],
        "evaluation_interval": "1m",
        "tests": [fires(alert, series) for alert, series in cases.items()],
    }
    (tmp_path / "alerts.yml").write_text(json.dumps(tests))  # JSON is YAML
    for command in (["check", "rules", str(RULES)], ["test", "rules", str(tmp_path / "alerts.yml")]):
        done = promtool(*command)
        assert done.returncode == 0, done.stdout + done.stderr


URGENCIES = {"At once": "critical", "Within the hour": "warning", "Today": "info", "Within some days": "info"}


def test_each_alarm_has_the_urgency_that_the_manual_gives_it():
    """One alert matches each kind. `unmatched` has a metric of its own."""
    manual = (RULES.parents[2] / "docs/appendix/alarms.md").read_text(encoding="utf-8")
    due = {
        kind: [severity]
        for heading, severity in URGENCIES.items()
        for kind in re.findall(
            r"^\| `([^`]+)` \|", manual.split(f"## {heading}\n")[1].split("\n## ")[0], re.M
        )
    }
    rules = re.findall(r"yakujo_alarms\{(.*?)\} > 0.*?severity: (\w+)", RULES.read_text(), re.S)

    def matches(selector: str, kind: str) -> bool:
        terms = re.findall(r'kind([=!])~?"([^"]+)"', selector)
        return all((kind in kinds.split("|")) == (sign == "=") for sign, kinds in terms)

    found = {kind: [severity for selector, severity in rules if matches(selector, kind)] for kind in KINDS}
    assert found == due | {"unmatched": []}


def fires(alert: str, series: list[str]) -> dict[str, Any]:
    """A test of promtool: these series, which stay as they are, make one alert fire."""
    given = [one.rpartition(" ") for one in series]
    return {
        "interval": "1m",
        "input_series": [
            {"series": name, "values": value if "x" in value else f"{value}x150"} for name, _, value in given
        ],
        "promql_expr_test": [
            {
                "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
                "eval_time": "2h",
                "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1}] if alert else [],
            }
        ],
    }


async def test_a_large_store_keeps_nobody_waiting(monkeypatch: pytest.MonkeyPatch):
    """A scrape during a count gets the previous figures."""
    may_end, counts = threading.Event(), count()

    def counted(_: object) -> int:
        assert may_end.wait(20)
        return next(counts)

    view = SimpleNamespace(connection=SimpleNamespace(set_progress_handler=lambda *_: None))
    monkeypatch.setattr(status_sampler, "open_reader", lambda _: nullcontext(view))
    monkeypatch.setattr(status_sampler, "read_node_status", counted)
    monkeypatch.setattr(status_sampler, "AGE_SECONDS_MIN", 0.0)
    monkeypatch.setattr(status_sampler, "TIMES_ITS_COST", 0)
    sampler = StatusSampler(Node("sp1", Path("/unused"), MemoryLedger()).settings, patience=0.01)
    asyncio.get_running_loop().call_later(0.05, may_end.set)
    assert await sampler.now() == 0
    may_end.clear()
    assert [await sampler.now(), await sampler.now()] == [0, 0]
    may_end.set()
    async with while_progressing():
        while await sampler.now() == 0:  # noqa: ASYNC110 - the sampler has no event to wait for
            await asyncio.sleep(0.001)
