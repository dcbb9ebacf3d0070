"""Plays the conversation of docs/appendix/conversations/swift-mt.md in memory: two clients on SWIFT MT.

    PYTHONPATH=tests .venv/bin/python -m scenes.manual.mt_page     writes into the page what is received now

A block of the page that begins "broker-mt sends" is sent; "broker-mt receives" follows from it.
"""

import asyncio
import re
from collections.abc import Collection, Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from scenes.manual.conversations import BLOCK
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import OPEN_FIGURES, SERVED, founded
from scenes.nodes.scene import Scene, in_folder, running

PAGE = Path(__file__).resolve().parents[3] / "docs" / "appendix" / "conversations" / "swift-mt.md"
Clients = Mapping[str, tuple[str, str]]
CLIENTS = {"broker-mt": ("sp1", "mt-broker"), "manager-mt": ("sp2", "mt")}  # SP, and the client there
BICS = {"EXSCJPJT": "BRKAJPJT", "EXAMJPJT": "ASMGJPJT", "SPAAJPJT": "YKJOJPJT"}
CHANGING = re.compile(
    r"(?<=:98E::PREP//)\d+|(?<=:20C::SEME//)[A-Z2-7/0-9]{16}$|(?<=trade )[0-9a-f]+", re.MULTILINE
)
"""What differs from one run to the next: times, names of answers, ids of trades."""


def scene_of(folder: Path, clients: Clients) -> Scene:
    """A broker and an asset manager."""
    scene = in_folder(folder, MemoryLedger(), {sp: [client] for sp, client in clients.values()})
    for node in scene.nodes.values():
        node.network = founded(SERVED, agreeing=OPEN_FIGURES)
    return scene


async def played(
    page: str, folder: Path, clients: Clients = CLIENTS, shown: Collection[str] = tuple(CLIENTS)
) -> str:
    """Play the page's conversation, and return the page. shown: the clients whose answers it prints."""
    scene = scene_of(folder, clients)
    pieces: list[str] = []
    heard = dict.fromkeys(clients, 0)
    end = 0
    async with running(scene):
        for block in BLOCK.finditer(page):
            between = page[end : block.start()]
            end = block.end()
            if block["does"] == "receives":
                continue
            pieces += [between, block[0]]
            sp, client = clients[block["client"]]
            await scene.nodes[sp].arrives(client, _with(block["text"], BICS).encode())
            await scene.settled()
            for name, (at, other) in clients.items():
                news = scene.nodes[at].link.to(other)[heard[name] :]
                heard[name] += len(news)
                texts = [_with(one.raw.decode(), {b: a for a, b in BICS.items()}) for one in news]
                if texts and name in shown:
                    text = "\n".join(texts).replace("\r\n", "\n").rstrip()
                    pieces.append(f"\n```text\n{name} receives\n{text}\n```\n")
    return re.sub(r"\n{3,}", "\n\n", "".join([*pieces, page[end:]]))


def _with(text: str, names: dict[str, str]) -> str:
    for old, new in names.items():
        text = text.replace(old, new)
    return text


def same(text: str) -> str:
    """A page without what changes."""
    return CHANGING.sub("*", text)


if __name__ == "__main__":
    with TemporaryDirectory() as folder:
        PAGE.write_text(asyncio.run(played(PAGE.read_text("utf-8"), Path(folder))), "utf-8")
