"""Real sessions whose engines validate by QuickFIX/J's dictionary; without that file, by QuickFIX's."""

import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from scenes.manual.conversations import trial_with
from scenes.messages.outside_standards import ENGINES
from scenes.nodes.running_node import Daemon, yakujo
from scenes.tooling.waits import until

DICTIONARY = next((one for one in ENGINES if one.name == "quickfixj"), ENGINES[0]) / "FIX44.xml"
PROGRAM = Path(__file__).parents[1] / "scenes" / "peers" / "stock_engine.py"
TERMS = "54=1|55=7203|48=JP3633400001|22=4|15=JPY|75=20261120|64=20261125|60=20261120-06:31:02|6=1000"
TO_BROKER, TO_MANAGER = "453=1|448=EXSCJPJT|447=B|452=1", "453=1|448=EXAMJPJT|447=B|452=9"
ALLOCATION = f"35=J|70=J1|71=0|626=2|857=0|{TO_BROKER}|{TERMS}|53=100|78=1|79=F1|80=100"


class Engine:
    """A running engine, and its output."""

    def __init__(self, process: subprocess.Popen, output: Path) -> None:
        self.process, self.output = process, output

    async def send(self, text: str) -> None:
        """Send a message once it is logged on."""
        await self.gets("logon")
        print(text, file=self.process.stdin, flush=True)

    async def gets(self, *texts: str) -> None:
        """Wait for a message that has all these texts."""
        read = self.output.read_text
        await until(lambda: any(all(one in line for one in texts) for line in read("utf-8").splitlines()))


@contextmanager
def connected(folder: Path, party, dictionary: Path = DICTIONARY):
    settings, output = folder / f"{party.name}.cfg", folder / f"{party.name}.txt"
    settings.write_text(
        "[DEFAULT]\nConnectionType=initiator\nReconnectInterval=1\nHeartBtInt=30\nNonStopSession=Y\n"
        f"CheckLatency=N\nResetOnLogon=Y\nDataDictionary={dictionary}\n[SESSION]\nBeginString=FIX.4.4\n"
        f"SenderCompID={party.name}\nTargetCompID=YAKUJO\n"
        f"SocketConnectHost=127.0.0.1\nSocketConnectPort={party.port}\n"
    )
    command = [sys.executable, PROGRAM, settings, dictionary]
    with (
        output.open("w") as out,
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, text=True) as one,
    ):
        yield Engine(one, output)


def confirmation(name: str, link: str, commission: int) -> str:
    figures = f"79=F1|80=100|862=1|528=A|863=100|381=100000|12={commission}|13=3|118={100000 + commission}"
    return f"35=AK|664={name}|{link}|773=2|665=4|70=J1|{TO_MANAGER}|{TERMS}|{figures}"


async def test_a_trade_is_confirmed_corrected_and_cancelled_without_a_reject(tmp_path: Path):
    parties = trial_with(tmp_path / "node", {"broker-fix", "manager-fix"})
    with (
        Daemon(tmp_path / "node"),
        connected(tmp_path, parties["broker-fix"]) as broker,
        connected(tmp_path, parties["manager-fix"]) as manager,
    ):
        await manager.send(ALLOCATION)
        await broker.gets("|35=J|")
        for name, link, commission in (("C1", "666=0", 0), ("C2", "666=1|772=C1", 10)):
            await broker.send(confirmation(name, link, commission))
            await manager.gets("|35=AK|", f"|664={name}|", "|711=0|", "|555=0|")
            await manager.send(f"35=AU|664={name}|75=20261120|940=3")
            await broker.gets("|35=AU|", f"|664={name}|", "|940=3|")
        await broker.send(confirmation("X", "666=2|772=C2", 10))
        await broker.gets("|35=AU|", "|664=X|")
        await manager.send(ALLOCATION.replace("70=J1|71=0", "70=J2|71=2|72=J1|796=1"))
        await manager.gets("|35=P|", "|70=J2|", "|87=0|")
        await broker.gets("|35=AU|", "|664=X|", "CANA")
        await broker.send(f"35=AS|755=B|71=0|794=3|87=3|857=0|{TO_MANAGER}|{TERMS}|53=500")
        await manager.gets("|35=AS|", "|755=B|", "|78=0|")
    assert "|35=3|" not in broker.output.read_text("utf-8") + manager.output.read_text("utf-8")


async def test_an_engines_reject_is_in_the_history_and_the_resend_arrives(tmp_path: Path):
    node, wrong = tmp_path / "node", tmp_path / "wrong.xml"
    parties = trial_with(node, {"broker-fix", "manager-fix"})
    wrong.write_text(DICTIONARY.read_text().replace("'", '"').replace('number="626"', 'number="4626"'))
    with Daemon(node), connected(tmp_path, parties["manager-fix"]) as manager:
        with connected(tmp_path, parties["broker-fix"], wrong) as broker:
            await manager.send(ALLOCATION)
            await broker.gets("|35=3|")
            await until(lambda: "rejected by the client" in yakujo("trade", "history", "J1", node).stdout)
        assert "1 written anew" in yakujo("client", "resend", "broker-fix", node).stdout
        with connected(tmp_path, parties["broker-fix"]) as broker:
            await manager.send(ALLOCATION.replace("J1", "J2").replace("=100|", "=200|")[:-3] + "200")
            await broker.gets("|35=J|", "|70=J2|")
    assert broker.output.read_text("utf-8").count("|70=J1|") == 1
