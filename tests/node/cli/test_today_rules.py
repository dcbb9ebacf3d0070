"""`yakujo trade breaks` takes its deadlines from the rules that the two sides have signed."""

from datetime import date
from pathlib import Path

from scenes.ledger.rule_agreements import agree
from scenes.messages.messages import fix, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, _seeds, keys_of
from scenes.nodes.running_node import as_data, yakujo
from scenes.nodes.scene import Node, in_folder, running

from canonical.rules import Rules
from node.consortium.setup.node_folder import write_toml
from node.core.keys.file_format import write_new
from node.core.keys.wrapping import make_wrapping

DAY = date(2099, 1, 5)  # its deadline is still ahead
SETTINGS = """
sp = "sp1"
data_folder = "."
[ledger]
kind = "external"
servers = ["-"]
user = "-"
password_file = "unused"
"""


def write_keys(node: Node) -> None:
    """Store the keys that the node holds in memory."""
    folder, keys = node.folder / "keys", keys_of(node.sp)
    folder.mkdir(mode=0o700)
    own = keys.institutions[BROKER]
    seeds = _seeds(f"{node.sp} {BROKER}", 64)
    for owner, content in (("sp", keys.signing.private_bytes_raw()), (BROKER, seeds + own.days.to_bytes())):
        write_new(folder / f"{owner}.key", owner, content, make_wrapping(None))


async def test_the_deadline_of_signed_rules_is_shown_or_reported_as_missing(tmp_path: Path):
    fields = dict(part.split("=", 1) for part in report("B1").decode().split("\x01")[:-1])
    days = {fields["75"]: "20990105", fields["64"]: "20990107"}
    parts = (part.split("=", 1) for part in report("B1").decode().split("\x01")[2:-2])
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        node = scene.sp1
        await scene.settled()
        await agree(scene, node, Rules.model_validate({"deadlines": {"remind_at": ["15:20"]}}), DAY)
        await node.arrives("broker", fix(*((tag, days.get(value, value)) for tag, value in parts)))
        await scene.settled()
    (node.folder / "node.toml").write_text(SETTINGS)
    write_toml(node.folder / "network.toml", node.network)
    asked = ("trade", "breaks", node.folder, "--day", str(DAY), "--english")

    without = yakujo(*asked)
    assert (without.returncode, "deadline" in without.stdout) == (0, False), without.stderr
    assert "Deadlines of signed rules are left out" in without.stderr

    write_keys(node)
    shown = yakujo(*asked)
    assert ("The next deadline is 15:20." in shown.stdout, shown.stderr) == (True, ""), shown.stdout
    assert as_data(*asked)[0]["deadline"] == "2099-01-05T15:20:00+09:00"
