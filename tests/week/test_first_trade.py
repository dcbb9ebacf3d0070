"""The first trade of docs/start/first-provider.md, sent as soon as `client activate` has returned."""

import shlex
import shutil

import pytest
from scenes.manual.manual_shell import CONF
from scenes.nodes.running_node import free_ports
from scenes.tooling import virtual_time
from week_provider import run_command, run_provider, tuned

BROKER, MANAGER = "YAKUJOTRIALBROKER023", "YAKUJOTRIALFUNDS0017"
SAMPLES = CONF / "samples" / "first"
INIT = """init sp1 --alone --sp sp1 --bic SPAAJPJT --name example --host 127.0.0.1 --port {port} \
    --time-zone Asia/Tokyo --mirror none"""
COMMANDS = f"""
client add broker sp1 --sample broker.log --port {{port}} --institution {BROKER} --name Securities \
    --role broker --bic EXSCJPJT --counterparty {MANAGER} --ssis broker-ssis.csv --prepared-by Sato
client add manager sp1 --sample trades.csv --institution {MANAGER} --name Funds --role investor \
    --bic EXAMJPJT --counterparty {BROKER} --funds funds.csv --ssis manager-ssis.csv --prepared-by Tanaka
client add custodian sp1 --custodian CUSTJPJT --institution {MANAGER}
client sign broker-identity sp1/onboarding/broker.request.json --approved-by Mori
client sign manager-identity sp1/onboarding/manager.request.json --approved-by Suzuki
client activate sp1 broker.signed.json manager.signed.json custodian
"""


async def run(line: str) -> None:
    done = await run_command(*shlex.split(line.format(port=free_ports(1))))
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.starts_at("2026-11-20T16:00")
async def test_a_trade_that_is_agreed_right_after_the_activation_is_instructed(tmp_path, monkeypatch):
    shutil.copytree(SAMPLES, tmp_path, dirs_exist_ok=True)
    monkeypatch.chdir(tmp_path)
    report = (SAMPLES / "broker.log").read_bytes().splitlines()[2].partition(b" : ")[2].replace(b"|", b"\x01")
    virtual_time.begin()
    with tuned():
        await run(INIT)
        async with run_provider(tmp_path / "sp1") as provider:
            for line in COMMANDS.strip().splitlines():
                await run(line)
            await provider.deliver("broker", "1", report)
            await provider.deliver("manager", "2", (SAMPLES / "trades.csv").read_bytes(), "trades.csv")
            sent = await provider.collect_deliveries()
            await provider.run_periodic_tasks()
            sent += await provider.collect_deliveries()
    assert sum(one.client == "custodian" for one in sent) == 2  # one for each fund
