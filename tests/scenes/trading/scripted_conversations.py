"""Play plain-text conversations, which list what two sides send and what each must receive.

All conversations in a folder run at once in one network, each on its own trade date. FIX fields are separated
by "|".
"""

import re
from collections.abc import Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from datetime import date, timedelta
from pathlib import Path

from node.core.store.connections import connect
from node.core.store.store import STORE_FILE
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import list_trades
from scenes.messages.mapping_scene import fix_bytes
from scenes.messages.outside_standards import list_violations
from scenes.nodes.network_setup import BROKER
from scenes.nodes.scene import Scene

SHORT = {
    "STOCK": "55=[N/A]|48=JP3633400001|22=4",
    "TO BROKER": "453=1|448=BRKAJPJT|447=B|452=1",
    "TO MANAGER": "453=1|448=ASMGJPJT|447=B|452=9",
    "BROKER LEI": BROKER,
}
WHO = ("broker", "manager", "custodian")


@dataclass
class ScriptedConversation:
    """One scripted conversation. number: makes its references and its trade date unique."""

    path: Path
    number: int
    says: list[tuple[str, str]] = field(default_factory=list)
    expects: list[tuple[str, str]] = field(default_factory=list)

    def __post_init__(self) -> None:
        """Read its lines."""
        for line in self.path.read_text(encoding="utf-8").splitlines():
            who, _, rest = self._whole(line).partition(" ")
            if who in WHO and not rest.startswith(("hears ", "never ")):
                self.says.append((who, rest))
            elif who and who != "#":
                self.expects.append((who, rest))

    def _whole(self, line: str) -> str:
        day = date(2027, 1, 4) + timedelta(days=7 * self.number)
        dates = f"75={day:%Y%m%d}|60={day:%Y%m%d}-01:00:00|64={day + timedelta(days=2):%Y%m%d}"
        for name, text in {**SHORT, "DATES": dates}.items():
            line = line.replace(f"<{name}>", text)
        return line.replace("@", f"x{self.number}")

    def bytes(self, step: int) -> bytes:
        """Return the message that is sent at a step."""
        _, text = self.says[step]
        kind, _, body = text.partition(" ")
        return fix_bytes(f"35={kind}|49=CLIENT|56=YAKUJO|34={step + 2}|52=20270104-01:00:00|{body}|")

    def failures(self, heard: dict[str, list[str]], trades: dict[str, dict[str, object]]) -> list[str]:
        """The expectations that do not hold."""
        return [f"{who} {rest}" for who, rest in self.expects if not self._holds(who, rest, heard, trades)]

    def _holds(
        self, who: str, rest: str, heard: dict[str, list[str]], trades: dict[str, dict[str, object]]
    ) -> bool:
        verb, kind, *wanted = rest.split(" ")
        if who == "trade":
            told = trades.get(verb, {})
            return all(str(told.get(w.partition("=")[0])) == w.partition("=")[2] for w in (kind, *wanted))
        own = re.compile(rf"x{self.number}(?!\d)")
        found = any(self.fits(one, kind, wanted) for one in heard[who] if own.search(one))
        return found is (verb == "hears")

    def fits(self, message: str, kind: str, wanted: list[str]) -> bool:
        """Whether a message that has come is of a kind and has all that is wanted."""
        return f"|35={kind}|" in message and all(has(message, want) for want in wanted)


async def failures_of(
    scene: Scene, talks: Sequence[ScriptedConversation], clients: Mapping[str, tuple[str, str]]
) -> dict[str, list[str]]:
    """Play all conversations at once; what does not hold, by conversation. clients: their SPs and names."""
    for step in range(max(len(talk.says) for talk in talks)):
        for talk in talks:
            if step < len(talk.says):
                sp, name = clients[talk.says[step][0]]
                await scene.nodes[sp].arrives(name, talk.bytes(step))
        await scene.settled()
    heard = {
        who: [one for d in scene.nodes[sp].link.to(name) for one in _messages(d.raw.decode())]
        for who, (sp, name) in clients.items()
    }
    violations = list_violations(one.raw for node in scene.nodes.values() for one in node.link.sent)
    assert not violations, violations
    trades = trades_of(scene)
    return {talk.path.stem: found for talk in talks if (found := talk.failures(heard, trades))}


def _messages(text: str) -> list[str]:
    """Each by itself: a FIX message with "|" between fields, or the Documents of a file."""
    return text.split("</Document>")[:-1] or ["|" + text.replace("\x01", "|")]


def has(message: str, want: str) -> bool:
    """Whether a message has a field: 87=0, or 58~price, of which it is enough to have the word."""
    tag, sign, value = re.split(r"([=~])", want, maxsplit=1)
    return any(
        value == found if sign == "=" else value.replace("_", " ") in found
        for found in re.findall(rf"\|{tag}=([^|]*)", message)
    )


def trades_of(scene: Scene) -> dict[str, dict[str, object]]:
    """The trades as operators see them, by each reference of either side."""
    node = scene.sp1
    with closing(connect(node.folder / STORE_FILE, "ro")) as connection:
        rows = list_trades(StoreReader(node.settings, node.network, connection), limit=1000)
    found: dict[str, dict[str, object]] = {}
    for row in rows:
        for reference in (*row.broker_references, *row.investor_references):
            found[reference] = row.model_dump(mode="json")
    return found
