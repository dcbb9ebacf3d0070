import io
import re
from pathlib import Path

import pytest
from rich.console import Console
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.running_node import as_data
from scenes.nodes.scene import in_folder, running
from scenes.page.page_views import viewing

from adapters.catalog import FORMATS, LINKS
from node.trials.bench.report import print_report
from node.trials.bench.width import WidthReport
from node.trials.bench.width_network import WidthNetwork
from node.trials.bench.width_ways import BROKERS, COMMANDS, MANAGERS, ROUTES
from node.web.api.routes import OPERATIONS

UNTIMED = {
    "other rows use it": "/v1/answers /send /compare",
    "it streams until the client leaves": "/changes /v1/events",
    "it shows one form, proposal or message": """
        /bulk /compare/{} /send/{} /lists/{} /rejected/{} /habits/{} /habits/{}/rules.toml
        /habits/{}/request.json /v1/submissions/{} /v1/trades/{}/notes /v1/health""",
    "it shows settings or master data, which trades do not change": """
        /settings /settings/funds /settings/funds/new /settings/funds/edit /settings/funds/change
        /settings/guests /settings/guests/new /settings/guests/edit /settings/guests/change
        /settings/guests/guests.csv /settings/people /settings/notices /desk/notices /layouts /template.xlsx
        /settlement /settlement/ssis.csv /settlement/ssis.xlsx /rules /rules/tariffs/{}
        /rules/tariffs/{}/tariffs.csv /rules/tariffs/{}/tariffs.xlsx /v1/funds /v1/guests /v1/people /v1/ssis
        /v1/rules/{} /v1/securities""",
    "it lists users' actions or rejected messages, and the benchmark has none": """
        /audit /audit.csv /audit.xlsx /v1/audit /proposals /ended /questions /node/refused""",
    "it shows what `yakujo status`, /v1/touches or /reports has counted": "/node /touches /reports/trades",
    "it needs another firm's server": "amqp sftp",
    "it is the folder link of a shadow node": "copies",
}
"""The routes and links without a row, by the reason."""


async def test_each_route_format_and_link_has_a_row_or_a_reason(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene, viewing(scene.sp1) as seen:
        paths = [one.path for one in (*seen.site.views, *(one for one in OPERATIONS if one.method == "GET"))]
    (tmp_path / "bench").mkdir()
    providers = WidthNetwork(tmp_path / "bench").providers.values()
    senders = {one.client.client: one.client.format for one in (*MANAGERS, *BROKERS)}
    clients = [client for one in providers for client in one.settings.clients if client.name in senders]
    timed = {re.sub(r"\{.*?\}", "{}", one.call.partition("?")[0]) for one in ROUTES}
    timed |= {*senders.values(), *(one.link.kind for one in clients)}
    ways = {*(re.sub(r"\{.*?\}", "{}", one) for one in paths), *FORMATS, *LINKS}
    assert ways - timed == set(" ".join(UNTIMED.values()).split())


@pytest.mark.process
@pytest.mark.timeout(600)
def test_every_way_in_and_out_does_its_work(tmp_path: Path):
    report = WidthReport.model_validate(as_data("bench", "width", "--quick", "--directory", str(tmp_path)))
    rows = {one.name: one for one in report.rows}
    assert len(rows) == len(report.rows) > len((*MANAGERS, *BROKERS, *ROUTES, *COMMANDS))
    assert (rows["CSV file, folder"].small_units, rows["CSV file, folder"].large_units) == (2, 3)
    assert (rows["/funds.csv"].small_units, rows["/funds.csv"].large_units) == (18, 45)
    for one in report.rows:
        assert one.unit_milliseconds * one.large_units == pytest.approx(one.large_milliseconds)
    print_report(report, Console(file=(out := io.StringIO()), width=200))
    assert max(map(len, out.getvalue().splitlines())) <= 80
    assert all(name in out.getvalue() for name in rows)
