"""A habit ends: from the page, by the commands that it shows, to the trades of the next day."""

import re
import tomllib
from datetime import date, timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo
from scenes.page.page_users import person
from scenes.page.page_views import viewing

from adapters.clock import current_time
from node.consortium.network.loader import load_network
from node.consortium.setup.settings import load_settings

BROKER, MANAGER = "YAKUJOTRIALBROKER023", "YAKUJOTRIALFUNDS0017"


def run_ok(*arguments: str | Path) -> str:
    """Run a command that must succeed, and return its output."""
    ended = yakujo(*arguments)
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout


def on(day: date, node: Path, folder: Path) -> tuple[Path, Path]:
    """The samples as trades of a day: the asset manager's tax is one yen off."""
    settles = day + timedelta(days=5)
    raw = (node / "samples" / "report.fix").read_bytes()
    raw = raw.replace(b"\x0175=20261120", f"\x0175={day:%Y%m%d}".encode())
    raw = raw.replace(b"\x0164=20261125", f"\x0164={settles:%Y%m%d}".encode()).replace(b"20261120-1", b"N-1")
    body = re.sub(rb"^(8=[^\x01]*\x01)9=\d+\x01", b"", raw[: raw.rindex(b"10=")])
    raw = b"8=FIX.4.4\x019=%d\x01" % len(body) + body
    report, rows = folder / "next.fix", folder / "next.csv"
    report.write_bytes(raw + b"10=%03d\x01" % (sum(raw) % 256))
    text = (node / "samples" / "one_yen_off.csv").read_text("cp932").replace("20261120-1", "N-1")
    text = text.replace("2026/11/20", f"{day:%Y/%m/%d}").replace("2026/11/25", f"{settles:%Y/%m/%d}")
    rows.write_text(text, "cp932")
    return report, rows


@pytest.mark.asyncio
async def test_both_sides_agree_on_a_habit_and_the_next_trades_match(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    node = tmp_path / "node"
    run_ok("init", node, "--port", str(free_ports(3)))

    def statuses() -> list[str]:
        return [one["status"] for one in as_data("trade", "list", node)]

    with Daemon(node) as daemon:
        daemon.drop("broker-files", node / "samples" / "report.fix")
        daemon.drop("manager-cp932", node / "samples" / "one_yen_off.csv")
        until(lambda: statuses() == ["MISM"])
        # The page names causes only once the result is final, which is when clients are answered.
        until(lambda: "to broker-files: funds mismatched" in run_ok("trade", "history", "B20261120-1", node))
        page: Any = SimpleNamespace(
            settings=load_settings(node / "node.toml"), network=load_network(node / "network.toml")
        )
        async with viewing(page, current_time) as seen:
            reader = person("tanaka", MANAGER, "act")
            today = await seen.text("/?day=2026-11-20", reader)
            found = re.search(r'href="(/habits/[^"?]+)"', today)
            assert found, today
            shown = await seen.text(f"{found[1]}?day=2026-11-20", reader)
            assert "once both firms have signed: 1." in shown
            assert "net amount may differ by up to 5 JPY" in shown
            kept = re.search(r'href="([^"]+rules.toml[^"]+)"', shown)
            assert kept, shown
            reply = await seen.reply(kept[1].replace("&amp;", "&"), reader)
            link = re.search(r'href="([^"]+request.json[^"]+)"', shown)
            assert link, shown
            request = await seen.reply(link[1].replace("&amp;", "&"), reader)
        [command] = re.findall(r"<pre[^>]*>(yakujo .*)</pre>", shown)
        monkeypatch.chdir(tmp_path)
        (tmp_path / "rules-2.json").write_bytes(request.body)
        printed = run_ok(*command.replace("IDENTITY", str(node / "institutions" / MANAGER)).split()[1:])
        assert "compare.fund.net" in printed.partition("Changes from the current rules")[2]
        assert "1 more vote" in run_ok("firm", "submit", "rules-2.signed.json", node)
        proposal = as_data("network", "decisions", node)["decisions"][-1]["id"]
        other = ("--identity", node / "institutions" / BROKER, "--output", tmp_path / "agreed.json")
        run_ok("network", "approve", proposal, node, *other)
        assert "in force" in run_ok("firm", "submit", tmp_path / "agreed.json", node)
        since = tomllib.loads(reply.body.decode())["from_trade_date"]
        report, rows = on(since + timedelta(days=6), node, tmp_path)
        daemon.drop("broker-files", report)
        daemon.drop("manager-cp932", rows)
        until(lambda: statuses() == ["MAGR", "MAGR"])
