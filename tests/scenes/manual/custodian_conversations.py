"""Plays docs/appendix/conversations/settlement, whose README says how a conversation is written.

    PYTHONPATH=tests .venv/bin/python -m scenes.manual.custodian_conversations [FILE …]   prints them

All are played one after the other with the same trial node. Each sees only the messages received since it
began.
"""

import asyncio
import re
import socket
import sys
import tempfile
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from aiohttp import ClientSession, DummyCookieJar

from scenes.manual.conversations import FixParty, Parties, trial_with
from scenes.nodes.http_scene import listening
from scenes.nodes.running_node import Daemon, yakujo
from scenes.page.page_browser import Browser
from scenes.tooling.waits import StallDetector, until

FOLDER = Path(__file__).resolve().parents[3] / "docs" / "appendix" / "conversations" / "settlement"
PATIENCE_SECONDS = 20.0
SHORT = {
    "<I>": "55=7203|48=JP3633400001|22=4",
    "<D>": "75=20261113|60=20261113-01:00:00|64=20261117",
    "<PB>": "453=1|448=EXSCJPJT|447=B|452=1",
    "<PI>": "453=1|448=EXAMJPJT|447=B|452=9",
}
"""What FIX messages have in common."""


@dataclass
class CustodianConversation:
    """One scripted settlement conversation. number: makes its references unique."""

    path: Path
    number: int

    def lines(self) -> Iterator[str]:
        """Yield the script's lines: messages to send, and messages to expect."""
        for line in self.path.read_text(encoding="utf-8").splitlines():
            if line and (line.startswith(("# trace ", "# book ")) or not line.startswith("#")):
                yield line.replace("@", f"X{self.number}")

    def clients(self) -> set[str]:
        """Return the names of the clients that take part."""
        return {name for line in self.lines() if line.startswith("clients ") for name in line.split()[1:]}


@dataclass
class ConversationRunner:
    """A node and clients that play conversations. before: each client's message count at the start."""

    node: Path
    parties: Parties
    before: dict[str, int] = field(default_factory=dict)

    async def play(self, talk: CustodianConversation) -> list[str]:
        """The lines that do not hold."""
        self.before = {name: len(party.heard) for name, party in self.parties.items()}
        lines = [line for line in talk.lines() if not line.startswith("clients ")]
        failed = [
            line for line in lines if not line.startswith("never ") and not await self._holds(line, talk)
        ]
        return failed + [line for line in lines if line.startswith("never ") and self._is_heard(line)]

    async def _holds(self, line: str, talk: CustodianConversation) -> bool:
        if line.startswith(("expect ", "# trace ")):
            detector = StallDetector(PATIENCE_SECONDS)
            while not (found := self._is_heard(line)) and not detector.is_stalled():  # noqa: ASYNC110 - another process's doing
                await asyncio.sleep(0.1)
            return found
        if line.startswith("# book "):
            return await self._book(talk.path.parent / line.removeprefix("# book "))
        who, _, what = line.partition(" ")
        if not what.startswith("< "):
            for short, text in SHORT.items():
                what = what.replace(short, text)
            await self.parties[who].send(f"35={what.replace(' ', '|', 1)}", None)
            return True
        file, _, pattern = what.removeprefix("< ").partition(" with ")
        found = [match[1] for text in self.heard(who) if pattern and (match := re.search(pattern, text))]
        text = (talk.path.parent / file).read_text(encoding="utf-8").replace("@", found[0] if found else "@")
        await self.parties[who].send(text, f"in/{talk.path.stem}-{file}")
        return bool(found) or not pattern

    async def _book(self, file: Path) -> bool:
        """Have the asset manager's book say this: one proposes it, and another approves it on the page."""
        given = ("--institution", "YAKUJOTRIALFUNDS0017", "--person", "Tanaka")
        assert yakujo("propose", "details", file, self.node, *given).returncode == 0
        address = yakujo("user", "trial", self.node).stdout.split()[0]
        at, _, secret = address.partition("/sign-in/")
        await listening(int(at.rpartition(":")[2]), PATIENCE_SECONDS)
        async with ClientSession(cookie_jar=DummyCookieJar()) as session:
            browser = Browser(session, at, at)
            await browser.get(f"/sign-in/{secret}")
            await browser.post(f"/sign-in/{secret}")
            found = re.search(r'name="change" value="(\w+)"', (await browser.get("/settlement")).text)
            assert found is not None
            told = await browser.post("/settlement/answer", change=found[1], approves="Y")
        return told.to.endswith("?told=done")

    def _is_heard(self, line: str) -> bool:
        _, who, wanted = line.removeprefix("# ").split(" ", maxsplit=2)
        if line.startswith("# trace "):
            told = yakujo("trade", "history", who, self.node).stdout
            return re.search(wanted, " ".join(told.split())) is not None
        is_fix = isinstance(self.parties[who], FixParty)
        return any(fits(text, wanted) if is_fix else re.search(wanted, text) for text in self.heard(who))

    def heard(self, who: str) -> list[str]:
        """List the messages that a client has received in this conversation."""
        return self.parties[who].heard[self.before[who] :]


def fits(message: str, wanted: str) -> bool:
    """Whether a FIX message has a type and fields: 940=3, or 58~MAGR where a part is enough."""
    fields = message.replace("\n", "").split("|")
    kind, *others = wanted.split()
    return f"35={kind}" in fields and all(
        any(one.startswith(f"{want.partition('~')[0]}=") and want.partition("~")[2] in one for one in fields)
        if "~" in want
        else want in fields
        for want in others
    )


def is_open(port: int) -> bool:
    """Whether somebody listens there."""
    with socket.socket() as connection:
        return connection.connect_ex(("127.0.0.1", port)) == 0


async def played(paths: Collection[Path], folder: Path, *, aloud: bool = False) -> dict[str, list[str]]:
    """Play conversations with a node in `folder`; what does not hold, by conversation."""
    talks = [CustodianConversation(path, number) for number, path in enumerate(paths, start=1)]
    talks.sort(key=lambda talk: any(line.startswith("# book ") for line in talk.lines()))  # a book stays
    stage = ConversationRunner(
        folder, trial_with(folder, {name for talk in talks for name in talk.clients()}, FOLDER)
    )
    person = folder / "people" / "trial.toml"
    person.write_text(person.read_text("utf-8").replace('"act"', '"act", "approve"'), "utf-8")
    failures = {}
    with Daemon(folder):
        for party in stage.parties.values():
            if isinstance(party, FixParty):
                await until(lambda port=party.port: is_open(port))
                await party.send("35=A|98=0|108=300|141=Y", None)
        for talk in talks:
            if failed := await stage.play(talk):
                failures[talk.path.stem] = failed
            if aloud:
                print(f"\n==== {talk.path.stem}", *failed, sep="\nFALSE ")
                for name in stage.parties:
                    print(*(f"{name} hears {text}" for text in stage.heard(name)), sep="\n")
        for party in stage.parties.values():
            await party.close()
    return failures


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as made:
        chosen = [Path(name) for name in sys.argv[1:]] or sorted(FOLDER.glob("*.talk"))
        sys.exit(bool(asyncio.run(played(chosen, Path(made) / "node", aloud=True))))
