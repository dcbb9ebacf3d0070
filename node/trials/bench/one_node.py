"""A node in its own process, driven over standard input, so that `yakujo bench` can alternate several.

    python -P one_node.py FOLDER FUNDS OLDER PROCESSES [INVESTORS]

Each input line is a number of messages to process. The response is a JSON line: a `BatchTiming`, and the CPU
seconds in which QuickFIX parses a message. With "alone" after the number they are sent one at a time, and the
response is that of `pipeline.pass_alone`. The program also runs against other releases' code, so it uses only
names that all of them have.
"""

import asyncio
import json
import os
import sys
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import suppress
from importlib import import_module
from importlib.util import find_spec
from inspect import signature
from itertools import chain
from pathlib import Path
from typing import Any, Final, NamedTuple, TextIO

import psutil

PACKAGES: Final = ("node.trials.bench", "node.bench")  # the newest release's first
SAMPLE_MESSAGES: Final = 100
NODE: Final = "node"


class BatchTiming(NamedTuple):
    """The time for a batch of messages. seconds: elapsed. processor: CPU seconds per message, by process."""

    messages: int
    seconds: float
    processor: dict[str, float]

    @property
    def rate(self) -> float:
        """The messages per second of elapsed time."""
        return self.messages / self.seconds


async def time_batch(work: Awaitable[None], messages: int) -> BatchTiming:
    """Time `work`, in which this process's node handles that many messages."""
    before, own, began = _processor_seconds(), time.process_time(), time.perf_counter()
    await work
    seconds, own = time.perf_counter() - began, time.process_time() - own
    used = {name: now - before.get(name, 0.0) for name, now in _processor_seconds().items()}
    used[NODE] = own  # more precise than the clock ticks that psutil counts
    return BatchTiming(messages, seconds, {name: cpu / messages for name, cpu in used.items()})


def _processor_seconds() -> dict[str, float]:
    """Return the CPU seconds used so far by this process and each descendant, by name."""
    used, seen = {}, Counter[str]()
    for process in (psutil.Process(), *psutil.Process().children(recursive=True)):
        with suppress(psutil.NoSuchProcess):
            name = _name(process)
            seen[name] += 1
            times = process.cpu_times()
            used[name if seen[name] == 1 else f"{name} {seen[name]}"] = times.user + times.system
    return used


def _name(process: psutil.Process) -> str:
    """Return the process's Python module, or else its program name."""
    if process.pid == os.getpid():
        return NODE
    modules = [word for word in process.cmdline() if word.startswith(("node.", "adapters."))]
    return modules[0] if modules else process.name()


async def serve(
    answers: TextIO, folder: Path, funds: int, older: int, processes: int, investors: int = 1
) -> None:
    """Run a node, and time the messages that each input line requests until the input ends."""
    package, sizes = next(_imported()), {"funds": funds, "investors": investors}
    scene, pipeline, servers, baseline = (
        import_module(f"{package}.{name}") for name in ("scene", "pipeline", "servers", "plain_quickfix")
    )
    vars(scene)["FUNDS"] = funds
    network, messages = _of(sizes, scene.make_scene, folder, 1), _of(sizes, scene.Messages)
    async with (
        servers.servers(folder, 1) as server,
        servers.ledger_and_store(folder, server, 1) as (ledger, store),
        pipeline.running(
            network, folder, store, ledger, *_settings(scene, network, folder, processes)
        ) as link,
    ):
        if older:
            await pipeline.pass_through(link, store, list(messages.pairs(1)))
            await import_module(f"{package}.store_filler").copy_messages(store, older)
        print(json.dumps({}), file=answers, flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            count, *alone = line.split()
            pairs = list(messages.pairs(int(count) // 2))
            if alone:
                found = await pipeline.pass_alone(link, store, pairs)
            else:
                timing = await time_batch(pipeline.pass_through(link, store, pairs), 2 * len(pairs))
                found = timing, baseline.quickfix_seconds(list(chain(*pairs))[:SAMPLE_MESSAGES])
            print(json.dumps(found), file=answers, flush=True)


def _settings(scene: Any, network: Any, folder: Path, processes: int) -> Iterator[Any]:
    """Yield settings only for a node with several processes, which not every release supports."""
    if processes > 1:
        yield scene.settings_of(network, folder).model_copy(update={"processes": processes})


def _imported() -> Iterator[str]:
    for name in PACKAGES:
        with suppress(ModuleNotFoundError):
            import_module(name)
            yield name


def _of(sizes: Mapping[str, int], make: Callable[..., Any], *arguments: object) -> Any:
    """Call `make` with those sizes that it accepts; older releases accept fewer."""
    known = signature(make).parameters
    return make(*arguments, **{name: size for name, size in sizes.items() if name in known})


if __name__ == "__main__":
    _folder, *_numbers = sys.argv[1:]
    _answers = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)  # keep the node's logs out of the responses on stdout
    _base = "node.core.base" if find_spec("node.core") else "node.base"  # up to 7470dd4
    with import_module(f"{_base}.garbage_collection").rare_collections():
        asyncio.run(serve(_answers, Path(_folder), *map(int, _numbers)))
