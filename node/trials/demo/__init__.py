"""The demo: a broker and six asset managers confirm trades through three providers on this machine.

    report = run_demo(DemoOptions(blocks=200))

Nothing is mocked: three daemons with a nats-server each, quickfix on both ends of each FIX session, files in
folders, an MQTT broker. The messages and their expected answers are generated in advance from a seed. A trust
bank receives drop copies. Earlier days are played first, with the daemons' clock set back.

The scenario:
    market, instruments, dates, english_names  firms, funds, securities and business days
    random_trades, figures                     each side's figures, and their expected differences
    stories, faults                            what both sides send and expect; the injected errors
    scenario, scenario_builder                 the whole day as data, and its generation
    earlier_days, colleagues,                  the script of earlier days, with users' actions and custodians'
    custodian_reports                          reports

The firms' systems:
    native_messages                            writes a side's figures in its firm's format
    fix_messages, mt_messages, iso_messages    the standard formats
    csv_messages, fixed_width_messages,        the other formats
    json_messages
    clients, api_client, mqtt_client,          clients on FIX, folders, the API, MQTT and SFTP
    sftp_client
    guest, custodians                          the broker's guest; the custodians, with the checks of their
                                               instructions

The run:
    runner                                     starts, plays and stops everything; start here
    program, provider_setup, providers         each provider's executable, folder and daemon
    replay                                     plays the earlier days
    tour                                       the web page that guides a visitor after the play
    stall_watch, errors                        abort a run that makes no progress

The checks:
    answers, answer_checker, drop_copies       parse what clients receive, and compare it with the scenario
    ledger_view, secrecy                       compare the nodes' stores; search a disk for others' plaintext
    report, tables                             the final report, and its display
"""

import asyncio
import signal
import tempfile
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AsyncExitStack, contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial
from pathlib import Path
from typing import TypeVar

import structlog
from rich.console import Console

from node.core.base.logs import LogLevel, configure_logging
from node.trials.demo.colleagues import add_pages
from node.trials.demo.custodians import INSTRUCTING, add_custodians, grant_fund_management, wait_for_ssis
from node.trials.demo.dates import TOKYO, TradeDates, in_tokyo, list_trade_dates
from node.trials.demo.earlier_days import script_earlier_days
from node.trials.demo.english_names import add_english_names
from node.trials.demo.errors import DemoError
from node.trials.demo.guest import GUEST, add_guest_on_page, add_guest_trade, affirm_for_guest, allow_guests
from node.trials.demo.instruments import add_to_plan, add_to_scenario
from node.trials.demo.market import EXTRA_MANAGERS, THIRD_PARTIES, build_network_plan
from node.trials.demo.provider_setup import prepare_providers
from node.trials.demo.providers import DemoProvider
from node.trials.demo.replay import play_earlier_days
from node.trials.demo.report import DemoDurations, DemoReport, build_report
from node.trials.demo.runner import Demo
from node.trials.demo.scenario import Scenario
from node.trials.demo.scenario_builder import build_scenario
from node.trials.demo.tables import (
    print_details,
    print_short_summary,
    print_summary,
    print_tour_address,
    show_progress,
)
from node.trials.demo.tour.site import TourSite
from node.trials.demo.tour.steps import is_tour_ready
from node.trials.demo.tour.trades import (
    add_tour_securities,
    declare_automatic_affirmations,
    grant_mandates,
    send_tour_trades,
)
from node.trials.replay_clock import ReplayClock

__all__ = [
    "Demo",
    "DemoError",
    "DemoOptions",
    "DemoProvider",
    "DemoReport",
    "print_details",
    "print_short_summary",
    "print_summary",
    "print_tour_address",
    "run_demo",
]


@dataclass(frozen=True, slots=True)
class DemoOptions:
    """Options of a demo run.

    folder: where to keep the nodes' and clients' files; None for a temporary folder. quiet: show no progress.
    pages: all providers serve their web pages, not only the broker's. days: the business days to play before
    the latest one.
    """

    blocks: int = 200
    seed: int = 1
    folder: Path | None = None
    quiet: bool = False
    pages: bool = False
    days: int = 0


Result = TypeVar("Result")
ReportCallback = Callable[[DemoReport, str], None]


def run_demo(options: DemoOptions, stay: ReportCallback | None = None) -> DemoReport:
    """Run the demo and return its report. Raises DemoError if it cannot run at all.

    stay: called with the report and the tour's address; the providers then keep running until Ctrl-C.
    """
    return run_in_folder(options.folder, "demo", lambda folder: _play(options, folder, stay))


def run_in_folder(kept: Path | None, name: str, play: Callable[[Path], Awaitable[Result]]) -> Result:
    """Run a demo, drill or soak test in the empty folder `kept`, or in a temporary one. Raises DemoError."""

    async def main(folder: Path) -> Result:
        _cancel_on_signals()
        return await play(folder)

    if kept is not None:
        kept.mkdir(mode=0o700, parents=True, exist_ok=True)
        if any(kept.iterdir()):
            raise DemoError(f"{kept} is not empty: remove it, or name another folder")
    place = tempfile.TemporaryDirectory(prefix=f"yakujo-{name}-") if kept is None else nullcontext(str(kept))
    with place as folder, _quiet_logs():
        try:
            return asyncio.run(main(Path(folder).absolute()))
        except asyncio.CancelledError:
            raise DemoError(
                f"the {name} was interrupted by a signal, and has stopped its processes"
            ) from None


async def _play(options: DemoOptions, folder: Path, stay: ReportCallback | None) -> DemoReport:
    loop = asyncio.get_running_loop()
    days = list_trade_dates(datetime.now(TOKYO).date(), options.days)
    earlier = script_earlier_days(days, options.seed, pages=options.pages)
    latest = script_latest_day(options, days[-1])
    scenario = Scenario(latest.blocks, tuple(earlier.blocks))
    clock = ReplayClock(folder / "clock")
    clock.advance_to(earlier.steps[0].at - timedelta(minutes=2))
    began = loop.time()
    demo = _set_up(options, scenario, folder, days[-1], clock)
    sponsor = demo.providers[GUEST.sp]
    async with AsyncExitStack() as stack:
        progress = await stack.enter_async_context(AsyncExitStack())
        if not options.quiet:
            await progress.enter_async_context(show_progress(demo, Console(stderr=True)))
        await stack.enter_async_context(demo)
        await wait_for_ssis(demo, INSTRUCTING)
        ready = loop.time()
        await play_earlier_days(demo, earlier, clock)
        clock.advance_to(in_tokyo(days[-1].traded, 15, 31))
        await add_guest_on_page(sponsor, demo.probe_progress)
        await demo.play()
        if any(one.client == GUEST.client for one in latest.blocks):
            await affirm_for_guest(sponsor, demo.probe_progress)
        await demo.wait_until_idle()
        clock.catch_up()
        played = loop.time()
        seconds = DemoDurations(start=ready - began, play=played - ready, check=0)
        report = await asyncio.to_thread(build_report, demo, options.seed, days, seconds, options.folder)
        seconds = seconds.model_copy(update={"check": loop.time() - played})
        report = report.model_copy(update={"seconds": seconds})
        if stay is not None:
            address = await _start_tour(demo, days[-1])
            await progress.aclose()
            stay(report, address)
            await wait_for_interrupt(demo)
    return report


def _set_up(
    options: DemoOptions, scenario: Scenario, folder: Path, dates: TradeDates, clock: ReplayClock
) -> Demo:
    """Write the providers' folders. dates: of the latest day."""
    plan = add_to_plan(add_english_names(build_network_plan(EXTRA_MANAGERS)), dates.traded)
    plan = add_tour_securities(plan)
    prepared = partial(prepare_providers, planned=plan, also=(*EXTRA_MANAGERS, *THIRD_PARTIES), sftp=True)
    demo = Demo(scenario, folder, prepared, THIRD_PARTIES, EXTRA_MANAGERS)
    for provider in demo.providers.values():
        add_custodians(provider, INSTRUCTING, all_markets=True)
        grant_fund_management(provider, INSTRUCTING)
        allow_guests(provider)
        provider.program = replace(provider.program, command=clock.command)
    declare_automatic_affirmations(demo)
    sponsor = demo.providers[GUEST.sp]
    add_pages(demo.providers if options.pages else {sponsor.sp: sponsor}, demo.firms)
    return demo


async def _start_tour(demo: Demo, dates: TradeDates) -> str:
    """Prepare the tour and serve it until the demo stops. Return its address."""
    await grant_mandates(demo)
    await send_tour_trades(demo, dates)
    site = TourSite(demo.providers)
    demo.spawn(site.serve(), "tour")
    await demo.wait_unless_stalled(
        lambda: demo.is_at_rest() and is_tour_ready(demo.providers) and site.is_listening(),
        "the tour is ready",
    )
    return site.address


def script_latest_day(options: DemoOptions, dates: TradeDates) -> Scenario:
    """Script the latest day's trades, including those in other instruments and the guest's."""
    shares = build_scenario(options.blocks, options.seed, EXTRA_MANAGERS, dates, is_usual=True)
    return add_guest_trade(add_to_scenario(shares, dates.traded), dates)


async def wait_for_interrupt(demo: Demo) -> None:
    """Wait until the user presses Ctrl-C. Raises DemoError if a provider exits first."""
    with suppress(asyncio.CancelledError):
        while True:
            demo.check()
            await asyncio.sleep(1)


def _cancel_on_signals() -> None:
    """Make SIGTERM and SIGHUP cancel the current task as Ctrl-C does, so that it stops its processes."""
    task = asyncio.current_task()
    assert task is not None
    for number in (signal.SIGTERM, signal.SIGHUP):
        asyncio.get_running_loop().add_signal_handler(number, task.cancel)


@contextmanager
def _quiet_logs() -> Iterator[None]:
    """Log only errors within the context, so that the clients' links do not clutter the output."""
    before = structlog.get_config()
    configure_logging(level=LogLevel.ERROR)
    try:
        yield
    finally:
        structlog.configure(**before)
