"""An operator beside a running node: clients' files read again, and commands for one FIX session."""

import asyncio
import signal
from pathlib import Path

import pytest
from scenes.nodes.running_node import CommandResult, Daemon, free_ports, yakujo
from scenes.peers.fix_peers import Inbox, deliver, free_port, report, running, session, value
from scenes.tooling.waits import until

pytest.importorskip("quickfix")
EXAMPLE = Path(__file__).parents[3] / "conf" / "clients" / "broker-fix.toml"


class Operator:
    """Types commands for the client broker-fix, in a thread: the client's engine goes on meanwhile."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    async def types(self, *command: str) -> CommandResult:
        """Any command."""
        return await asyncio.to_thread(yakujo, *command, self._folder)

    async def fix(self, *command: str) -> str:
        """One for the session, which is done."""
        word, *more = command
        done = await self.types("fix", word, "broker-fix", *more)
        assert done.returncode == 0, done.stderr
        return done.stdout


async def test_an_operator_looks_after_sessions(tmp_path: Path) -> None:
    """A client is added to a running node, logged off and on, repeated to, restarted, and removed."""
    folder, port, heard = tmp_path / "node", free_port(), Inbox()
    file, operator = folder / "clients" / "broker-fix.toml", Operator(folder)

    async def answered(name: str) -> None:
        await deliver(engine, "BROKER", name, report(name))
        await until(lambda: name in heard.references())

    assert yakujo("init", folder, "--port", str(free_ports(3))).returncode == 0
    ours = session("BROKER", "initiator", port, target_comp_id="YAKUJO")
    with Daemon(folder) as node:
        wrong = written(file, port)
        done = await operator.types("reload")
        assert (done.returncode, done.stdout) == (1, "")
        assert "wrong.toml: name: " in done.stderr
        wrong.unlink()
        assert "client broker-fix is added" in (await operator.types("reload")).stdout
        async with running([ours], tmp_path / "broker", heard) as engine:
            await answered("B1")
            assert "answered a test request" in await operator.fix("test")

            assert "logged off" in await operator.fix("log-off")
            await until(lambda: "fix: logged off" in (folder / "data" / "pulse.json").read_text())
            status = (await operator.types("status")).stdout
            assert "logged off by an operator, next numbers" in status
            assert "operator command: client broker-fix: logged off" in status
            await operator.fix("log-on")
            await answered("B2")

            assert "2 messages are sent again" in await operator.fix("resend", "1")
            await until(lambda: len(heard.arrivals) == 4)
            assert heard.references() == ["B1", "B2", "B1", "B2"]
            assert [value(each.raw, 97) for each in heard.arrivals] == ["", "", "Y", "Y"]

            await engine.order(
                "BROKER", "test", 0
            )  # it knows then that the node has all, and repeats nothing
            assert "restart at 1" in await operator.fix("reset")
            await engine.order("BROKER", "reset", 0)  # as the client has agreed to do
            await answered("B3")
            assert [value(each.raw, 34) for each in heard.arrivals[4:]] == ["2"]

            assert (
                "1 answer"
                in (await operator.types("client", "resend", "broker-fix", "--reference", "B3")).stdout
            )
            await until(lambda: heard.references()[5:] == ["B3"])

            file.unlink()
            node.process.send_signal(signal.SIGHUP)
            await until(lambda: "client broker-fix is removed" in node.logged())
            await until(lambda: not engine.connected("BROKER"))


def written(file: Path, port: int) -> Path:
    """The client's file, and beside it a wrong one, which keeps it out."""
    file.write_text(EXAMPLE.read_text().replace("port = 9876", f"port = {port}"))
    wrong = file.with_name("wrong.toml")
    wrong.write_text("name = 1")
    return wrong
