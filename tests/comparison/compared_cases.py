"""The cases of a comparison, each on a new network in virtual time. Run as a script, it records some.

A case is named "KIND VERSION ARGUMENT...", such as "seed 9 12": simulation seed 12 on matching/9.
"""

import asyncio
import gc
import gzip
import hashlib
import json
import math
import os
import re
import sys
import traceback
from collections.abc import AsyncIterator, Callable, Coroutine, Iterable
from contextlib import asynccontextmanager
from datetime import datetime, time
from importlib import import_module
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from unittest.mock import patch

import structlog
from observed_nodes import Recorder
from scenes.ledger.new_codes import declare_fund
from scenes.nodes.instructing_node import FIRMS, build_scene, send, within
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import client
from scenes.nodes.scene import DAY, Node, Scene, running, two_nodes
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import status
from scenes.tooling import virtual_time
from scenes.tooling.virtual_time import VirtualTime
from scenes.trading import random_conversations, resent_conversations
from scenes.trading.trades import TOKYO
from shared_conversations import SharedConversation

import node as product
from node.consortium.network_state.ledger_time import to_microseconds
from node.consortium.setup.node_folder import write_node
from node.core.store.store import Store

ROOT = Path(__file__).resolve().parents[2]
MEMORY = Path("/dev/shm")  # noqa: S108 - many disks are slow
STEPS = 10
PAUSE_SECONDS = 3.0  # longer than any wait for the rest of a message, or for a periodic task
STATUSES = {
    "NEWM": ("", "", "IPRC//PACK", "MTCH//MACH", "IPRC//REJT"),
    "CANC": ("", "CPRC//CAND", "CPRC//CAND", "CPRC//CAND", "CPRC//DEND"),
}
"""What a custodian may answer, by the function of the message; it may also be silent."""
OUTCOMES = """SELECT kind, status FROM outcome
    WHERE position IN (SELECT position FROM reference WHERE reference = ?) ORDER BY rowid"""


async def play_random(recorder: Recorder, folder: Path, contract: str, batch: str, count: str) -> None:
    """Play random conversations side by side. Some batches have a tolerance, and some get their SSIs late."""
    tolerance, ssi_turn = 2 * (int(batch) % 2), 6 if int(batch) % 3 == 2 else 0
    talks = [
        random_conversations.Conversation(n, Random(f"{contract} {batch} {n}"), tolerance, contract)
        for n in range(int(count))
    ]
    funds = [f"{fund}{one.number}" for one in talks for fund in "AB"]
    rules = {"commission": random_conversations.TARIFF, "compare": within(tolerance)}
    scene, statuses, answered = build_scene(folder, funds, contract, **rules), {}, set()
    scene.has_ssis = False
    async with _observed(recorder, scene) as finish_step:
        for turn in range(STEPS):
            if turn == ssi_turn:
                await scene.approve_ssis()
            steps = [(one, one.draw()) for one in talks if not one.is_over]
            for talk, step in steps:
                await send(scene, step.party, *talk.write(step))
            await scene.settled()
            await _answer_instructions(scene.sp1, answered, batch)
            await finish_step(f"turn {turn}")
            for talk, step in steps:
                rows = scene.sp1.rows(OUTCOMES, step.reference)
                if is_accepted := rows and rows[0][0] != "rejection":
                    statuses[talk.number] = rows[-1][1] or statuses.get(talk.number, "NMAT")
                talk.follow(step, statuses[talk.number] if is_accepted else None)


async def _answer_instructions(node: Node, answered: set[str], seed: str) -> None:
    for custodian in FIRMS:
        for one in node.link.to(custodian):
            reference, function = re.findall(r"(?s):20C::SEME//(\S+).*?:23G:(\w+)", one.raw.decode())[0]
            answer = Random(f"{seed} {reference}").choice(STATUSES.get(function, ("",)))
            if answer and reference not in answered:
                answered.add(reference)
                await node.arrives(custodian, status(reference, answer))


async def play_resent(recorder: Recorder, folder: Path, contract: str, batch: str, count: str) -> None:
    """Play conversations with resends, in all forms. Every second one waits for a fund that is added late."""
    chance, forms = Random(f"{contract} {batch}"), resent_conversations.FORMS
    talks = [
        resent_conversations.Conversation(
            resent_conversations.Script([*forms][n % len(forms)], chance),
            100 + n,
            (f"F{1 + n % 2 * 8}", "F2"),
        )
        for n in range(int(count))
    ]
    scene = two_nodes(folder, MemoryLedger(), contract=contract, has_ssis=False)
    managers = (client(name, unknown_code_wait_seconds=3600) for name in sorted({*forms.values()}))
    scene.sp2.clients = (*managers, custodian_settings("mt", {}))
    turns = max(len(one.script.steps) for one in talks)
    added = chance.randrange(min(turns, 6))
    async with _observed(recorder, scene) as finish_step:
        for turn in range(turns):
            for talk in talks:
                for step in talk.script.steps[turn : turn + 1]:
                    raw = talk.encode(step, chance.choice((0, turn)))
                    await scene.sp2.arrives(forms[talk.script.form], raw, f"file-{talk.price}-{turn}")
            await finish_step(f"turn {turn}")
            if turn == added:
                await scene.approve_ssis()
                declare_fund(scene.sp2, "F9")
                await finish_step("new fund")
        for talk in (one for one in talks if one.expected):
            await scene.sp1.arrives("broker", talk.report(talk.expected[0][1]))
        await finish_step("reports")


async def play_shared(recorder: Recorder, folder: Path, contract: str, name: str) -> None:
    """Play a conversation of the shared folder."""
    talk = SharedConversation(Path(os.environ["YAKUJO_SHARED"], "conversations", name), folder, contract)
    async with _observed(recorder, talk.scene) as finish_step:
        for number, line in enumerate(talk.lines, 1):
            await talk.send(recorder, number, line)
            await finish_step(f"message {number}")


@asynccontextmanager
async def _observed(recorder: Recorder, scene: Scene) -> AsyncIterator[Callable[[str], Coroutine]]:
    """Run a scene, yield the function that ends a step, and finally record all that the nodes show."""

    async def finish_step(step: str) -> None:
        await asyncio.sleep(PAUSE_SECONDS)
        await scene.settled()
        for node in scene.nodes.values():
            await recorder.observe_step(node, step)

    start = to_microseconds(datetime.combine(DAY, time(15, 30), TOKYO))
    asyncio.get_running_loop().virtual_time.begin_at(start)
    async with running(scene):
        yield finish_step
        for node in scene.nodes.values():
            home = node.folder.with_name(f"{node.sp}-settings")
            (home / "keys").mkdir(mode=0o700, parents=True)
            write_node(home, node.network, node.settings, "unused")
            await recorder.observe_all(node, home)


PLAYERS = {"random": play_random, "resent": play_resent, "shared": play_shared}


def record_case(case: str) -> dict[str, list[str]]:
    """Play a case, and return its streams. An exception ends it, and goes into the stream `errors`."""
    kind, version, *arguments = case.split()
    recorder = Recorder()
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("critical"))
    with (
        TemporaryDirectory(dir=MEMORY if MEMORY.is_dir() else None) as folder,
        recorder.listening(),
        patch("structlog.reset_defaults"),
        patch.multiple(VirtualTime, microseconds=_read_wall_time, monotonic=_read_monotonic),
    ):
        given = (recorder, Path(folder), f"matching/{version}", *arguments)
        try:
            if kind not in PLAYERS:
                getattr(import_module("compared_seeds"), f"play_{kind}")(*given)
            else:
                with patch.object(Store, "__aenter__", virtual_time.open_store_inline):
                    virtual_time.run(PLAYERS[kind](*given))
        except Exception as error:  # noqa: BLE001 - the comparison reports it
            recorder.add("errors", "".join(traceback.format_exception(error, limit=-3)))
    return {
        name: [one.replace(folder, "FOLDER") for one in texts] for name, texts in recorder.streams.items()
    }


def _read_wall_time(clock: VirtualTime) -> int:
    """Read the time without advancing it, so that ids do not depend on the number of readings."""
    return clock._epoch + round(clock.seconds() * 1e6)


def _read_monotonic(clock: VirtualTime) -> float:
    """Advance by the least amount, as the product divides by durations."""
    clock._last_reading = max(math.nextafter(clock._last_reading, math.inf), clock.seconds())
    return clock._last_reading


def hash_files(paths: Iterable[Path]) -> dict[Path, str]:
    """Return the SHA-256 of each file."""
    return {one: hashlib.sha256(one.read_bytes()).hexdigest() for one in paths}


def list_sources(case: str, helpers: dict[Path, str]) -> dict[str, str]:
    """Return the digests of the files that have made a case's inputs or recorded it, by path."""
    loaded = (Path(getattr(one, "__file__", None) or "") for one in [*sys.modules.values()])
    found = {one: helpers[one] for one in loaded if one in helpers}
    kind, _, name, *_ = case.split()
    if kind == "shared":
        found |= hash_files(
            Path(os.environ["YAKUJO_SHARED"], "conversations", name).resolve().parent.iterdir()
        )
    return {str(one.relative_to(ROOT) if one.is_relative_to(ROOT) else one): found[one] for one in found}


if __name__ == "__main__":
    assert Path(product.__file__).is_relative_to(Path.cwd()), f"another commit runs: {product.__file__}"
    folders = os.environ["PYTHONPATH"].split(os.pathsep)[1:]
    at_start = hash_files(one for folder in folders for one in Path(folder).rglob("*.py"))
    gc.freeze()
    gc.set_threshold(20_000)
    for each, target in json.load(sys.stdin).items():
        recording = {"streams": record_case(each), "sources": list_sources(each, at_start)}
        part = Path(f"{target}.{os.getpid()}")
        part.write_bytes(gzip.compress(json.dumps(recording).encode(), 1))
        part.replace(target)
