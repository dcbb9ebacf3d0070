"""The operator's view: how the node and its clients are, and no figure of a trade without leave."""

from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, client, network
from scenes.nodes.running_node import Daemon, free_ports, yakujo
from scenes.nodes.scene import in_folder, running
from scenes.page.page_users import person
from scenes.page.page_views import PageViewer, viewing

from adapters.clock import current_time
from canonical.problems import Problem, Rule
from node.consortium.setup.settings import load_valid_settings
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import PageRole, StaffMember, get_access_rights
from node.reporting.inspection.store_reader import open_reader
from node.web.page.home.operator_view import RejectionLine, build_node_page
from node.workflow.users.user import User

pytestmark = pytest.mark.asyncio(loop_scope="module")

WRONG = "56910.75"  # of yen
OPERATOR = person("operator", "", "operate")


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def seen(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[PageViewer]:
    """A1 is refused, as its commission has decimals; A2 is taken."""
    folder: Path = tmp_path_factory.mktemp("page")
    async with running(in_folder(folder, MemoryLedger())) as scene:
        await scene.sp2.arrives(
            "investor", file(block("A1").replace(",56910,", f",{WRONG},")), "wrong.csv:1.2:" + "0" * 64
        )
        await scene.sp2.arrives("investor", file(block("A2")))
        await scene.sp1.arrives("broker", report("B2", order="A2"))
        await scene.settled()
        async with viewing(scene.sp2) as found:
            yield found


@pytest.mark.parametrize("path", ["/node", "/node/refused", "/node/refused?client=investor&find=wrong"])
async def test_an_operator_sees_what_was_refused_and_no_figure(seen: PageViewer, path: str):
    html = await seen.text(path, OPERATOR)
    assert "wrong.csv" in html
    assert "too many decimals" in html
    assert WRONG not in html
    assert "A2" not in html


async def test_figures_are_shown_where_the_institution_gives_leave(seen: PageViewer):
    rights = get_access_rights(StaffMember(frozenset({PageRole.OPERATE}), shown=frozenset({INVESTOR})))
    trusted = User(name="mori", full_name="Mori", rights=rights, roles=frozenset({PageRole.OPERATE}))
    assert WRONG in await seen.text("/node/refused", trusted)


async def test_each_client_and_member_is_there(seen: PageViewer):
    html = await seen.text("/node", OPERATOR, "ja")
    for name in ("Investor", "Rival", "sp1", "sp2", "sp3"):
        assert f">{name}<" in html.replace("</bdi>", "<").replace(" <span", "<")


async def test_each_view_is_for_those_who_have_its_right(seen: PageViewer):
    held = client("fix", reads={}, drop_copy="agreed", funds=("F1",), result="AU")
    readers = {
        "staff": person(),
        "bank": person("ito", client=Client(held, network(), None)),
        "operator": OPERATOR,
    }
    trades = {"/trades", "/trades.csv", "/trades/{name}"}
    cash, node = {"/cash", "/cash.csv"}, {"/node", "/node/refused", "/touches"}
    every = trades | cash | node
    for name, expected in (("staff", trades | cash), ("bank", trades | cash), ("operator", node)):
        open_to = {view.path for view in seen.site.views if view.is_open_to(readers[name])}
        assert open_to & every == expected, name


async def test_a_fault_in_many_lines_is_shown_once():
    wrong = [Problem(field="price", rule=Rule.MALFORMED, text=f"was {n}", line=n) for n in (2, 3, 4, 9)]
    other = Problem(field="file", rule=Rule.EMPTY, text="empty")
    at = datetime(2026, 11, 20, tzinfo=UTC)
    line = RejectionLine(at, "a", "A1", "a.csv", (*wrong, other), has_leave=False)
    assert [(one.field, one.lines) for one in line.problem_lines] == [("price", "2-4, 9"), ("file", "")]
    assert len(replace(line, has_leave=True).problem_lines) == 5, "each has its own text"


async def test_a_clients_file_that_is_wrong_says_what_is_wrong_with_it(tmp_path: Path):
    """To have the node read it again would help nobody."""
    folder = tmp_path / "node"
    assert yakujo("init", folder, "--port", str(free_ports(3))).returncode == 0
    no_index: Any = None  # the node's own state needs none
    settings, _ = load_valid_settings(folder / "node.toml")
    with Daemon(folder):
        with (folder / "clients" / "manager-cp932.toml").open("a") as file:
            file.write('colour = "red"\n')
        with open_reader(settings) as store:
            found = build_node_page(current_time(), store, no_index).status.findings
    assert any("there is no colour here" in text for text in found)
    assert not any("differ from those in force" in text for text in found)
