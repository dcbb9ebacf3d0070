"""The manual's page leads from an empty folder to the first MT541."""

import asyncio
import re
import shutil
from contextlib import chdir
from pathlib import Path

from scenes.manual.manual_shell import CONF, ROOT, execute, shell_of
from scenes.nodes.running_node import Daemon, free_ports, until, yakujo
from scenes.peers.fix_peers import Inbox, deliver, free_port, running, session
from scenes.tooling.waits import while_progressing

from node.consortium.setup.settings import load_settings
from node.onboarding.mapping_tools.client_file import read_client_file
from node.pipeline.ssis.ssi import list_ssi_changes
from node.reporting.inspection.store_reader import open_reader
from scripts.manual_sections import read_section

PAGE = ROOT / "docs" / "start" / "first-provider.md#connect-a-broker-and-an-asset-manager"
CUSTODIAN = "manager-custjpjt"


def test_the_page_has_nine_commands_and_edits_no_file():
    commands = "".join(shell_of(PAGE)).replace("\\\n", "").splitlines()
    assert [line.split()[0] for line in commands] == [*["yakujo"] * 7, "cp", "mv"]


def test_the_page_leads_to_the_first_mt541(tmp_path: Path):
    shutil.copytree(CONF / "samples" / "handover", tmp_path, dirs_exist_ok=True)
    found, run, add, sign, activate, trade = shell_of(PAGE)
    node, port = tmp_path / "sp1", free_port()
    execute(found.replace("14222", str(free_ports(3))), tmp_path)
    assert run == "yakujo run sp1\n"
    with Daemon(node):
        execute(add.replace("9876", str(port)) + sign, tmp_path)
        assert "name its signed file" in yakujo("client", "activate", node, "manager").stderr
        execute(activate + activate, tmp_path)  # a repetition changes nothing
        until((node / "exchange" / "manager" / "in").is_dir)
        execute(trade, tmp_path)
        asyncio.run(report_trade(tmp_path, port, read_client_file(tmp_path / "broker" / "fix.log")))
        until(lambda: any(",matched," in text for text in read_outbox(node, "manager")))
        add_second_manager(tmp_path)
    restored = yakujo("node", "replace-store", node)  # the new store does not know the clients' firms yet
    assert restored.returncode == 0, restored.stderr
    first, second = sorted(read_outbox(node, CUSTODIAN), key=lambda text: "SAFE//7654321" in text)
    [shown] = re.findall(r"^```text\n(.*?)^```$", read_section(PAGE), re.DOTALL | re.MULTILINE)
    assert set(shown.splitlines()) <= set(first.splitlines())
    assert "{2:I541CUSTJPJT" in first
    assert ":19A::SETT//JPY28486300," in second
    assert not list(node.rglob("identity.key"))
    with open_reader(load_settings(node / "node.toml")) as view:
        changes = list_ssi_changes(view.connection, "YAKUJOTRIALFUNDS0017")
        assert [one.answer and one.answer.full_name for one in changes] == ["Taro Suzuki"] * 2
        assert not view.network_state.now.funds  # they are private


def add_second_manager(folder: Path) -> None:
    """The broker finds the missing signature in its queue, and the printed commands supply it."""
    node, broker = folder / "sp1", "YAKUJOTRIALBROKER023"
    firm = ("--institution", "529900T8BM49AURSDO55", "--name", "New Funds", "--role", "investor")
    with chdir(folder):
        yakujo(
            "client", "add", "new", node, "--sample", "manager/trades.csv", *firm, "--counterparty", broker
        )
        yakujo("client", "sign", "new-identity", node / "onboarding/new.request.json")
        shown = " ".join(yakujo("client", "activate", node, "new.signed.json").stdout.split())
        assert "Active, but" in shown
        assert (
            "waits for your signature"
            in yakujo("trade", "breaks", node, "--institution", broker, "--json").stdout
        )
        for command in re.findall(r"`yakujo ((?:network approve|firm submit) [^`]+)`", shown):
            assert yakujo(*command.replace("IDENTITY", "broker-identity").split()).returncode == 0
        assert (
            "your signature" not in yakujo("trade", "breaks", node, "--institution", broker, "--json").stdout
        )


async def report_trade(folder: Path, port: int, report: bytes) -> None:
    """Send the broker's report through QuickFIX, and stay logged on until both funds are instructed."""
    broker = session("BROKER", "initiator", port, target_comp_id="YAKUJO")
    async with while_progressing(120), running([broker], folder / "engine", Inbox()) as engine:
        await deliver(engine, "BROKER", "report", report)
        await asyncio.to_thread(until, lambda: len(read_outbox(folder / "sp1", CUSTODIAN)) == 2)


def read_outbox(node: Path, client: str) -> list[str]:
    files = (node / "exchange" / client / "out").glob("*")
    return [path.read_text(encoding="utf-8") for path in files if path.suffix in (".fin", ".csv")]
