"""The demo: a broker and six asset managers confirm trades through three providers on this machine.

    report = run_demo(DemoOptions(blocks=200))

Nothing is mocked: three daemons with a nats-server each, quickfix on both ends of each FIX session, files in
folders, an MQTT broker. The messages and their expected answers are generated in advance from a seed. A trust
bank receives drop copies.
"""

import asyncio
import signal
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import AsyncExitStack, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import structlog
from rich.console import Console

from node.base.logs import LogLevel, configure_logging
from node.trials.demo.custodians import INSTRUCTING, add_custodians, until_booked
from node.trials.demo.errors import DemoError
from node.trials.demo.market import GUESTS, LISTENERS, plan
from node.trials.demo.preparing import prepare
from node.trials.demo.programme import programme
from node.trials.demo.providers import Provider
from node.trials.demo.report import DemoReport, Seconds, report_of
from node.trials.demo.stage import Demo
from node.trials.demo.tables import show, show_details, show_pages, watched

__all__ = [
    "Demo",
    "DemoError",
    "DemoOptions",
    "DemoReport",
    "Provider",
    "run_demo",
    "show",
    "show_details",
    "show_pages",
]


@dataclass(frozen=True, slots=True)
class DemoOptions:
    """Options of a demo run.

    folder: where to keep the nodes' and clients' files; None for a temporary folder. quiet: show no progress.
    pages: the providers serve their web pages.
    """

    blocks: int = 200
    seed: int = 1
    folder: Path | None = None
    quiet: bool = False
    pages: bool = False


Stay = Callable[[DemoReport, Sequence[Provider]], None]


def run_demo(options: DemoOptions, stay: Stay | None = None) -> DemoReport:
    """Run the demo and return its report. Raises DemoError if it cannot run at all.

    stay: called with the report while the providers still run; they then keep running until Ctrl-C.
    """
    if options.folder is not None:
        _make_empty(options.folder)
        return _run(options, options.folder.absolute(), stay)
    with tempfile.TemporaryDirectory(prefix="yakujo-demo-") as folder:
        return _run(options, Path(folder), stay)


def _make_empty(folder: Path) -> None:
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    if any(folder.iterdir()):
        raise DemoError(f"{folder} is not empty: remove it, or name another folder")


def _run(options: DemoOptions, folder: Path, stay: Stay | None) -> DemoReport:
    with quiet_logs():
        try:
            return asyncio.run(_play(options, folder, stay))
        except asyncio.CancelledError:
            raise DemoError("ended by a signal; nothing of it runs any more") from None


async def _play(options: DemoOptions, folder: Path, stay: Stay | None) -> DemoReport:
    end_on_signals()
    loop = asyncio.get_running_loop()
    prepared = partial(_prepared, pages=options.pages)
    demo = Demo(programme(options.blocks, options.seed, GUESTS), folder, prepared, LISTENERS, GUESTS)
    began = loop.time()
    async with AsyncExitStack() as stack:
        if not options.quiet:
            await stack.enter_async_context(watched(demo, Console(stderr=True)))
        await stack.enter_async_context(demo)
        await until_booked(demo.providers.values(), INSTRUCTING)
        ready = loop.time()
        await demo.play()
        await demo.settle()
        played = loop.time()
        seconds = Seconds(start=ready - began, play=played - ready, check=0)
        report = await asyncio.to_thread(report_of, demo, options.seed, seconds, options.folder)
        seconds = seconds.model_copy(update={"check": loop.time() - played})
        report = report.model_copy(update={"seconds": seconds})
        if stay is not None:
            stay(report, tuple(demo.providers.values()))
            await until_ended(demo)
    return report


def _prepared(folder: Path, *, pages: bool) -> tuple[Provider, ...]:
    providers = prepare(folder, planned=plan(GUESTS), also=(*GUESTS, *LISTENERS), pages=pages)
    add_custodians(providers, INSTRUCTING)
    return providers


async def until_ended(demo: Demo) -> None:
    """Wait until the user presses Ctrl-C. Raises DemoError if a provider exits first."""
    with suppress(asyncio.CancelledError):
        while True:
            demo.check()
            await asyncio.sleep(1)


def end_on_signals() -> None:
    """Make SIGTERM and SIGHUP cancel the current task as Ctrl-C does, so that it stops its processes."""
    task = asyncio.current_task()
    assert task is not None
    for number in (signal.SIGTERM, signal.SIGHUP):
        asyncio.get_running_loop().add_signal_handler(number, task.cancel)


@contextmanager
def quiet_logs() -> Iterator[None]:
    """Log only errors within the context, so that the clients' links do not clutter the output."""
    before = structlog.get_config()
    configure_logging(level=LogLevel.ERROR)
    try:
        yield
    finally:
        structlog.configure(**before)
