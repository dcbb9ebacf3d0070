"""`yakujo trade breaks`: summarize a day's open trades by break."""

import os
import re
from collections.abc import Sequence
from datetime import date, datetime
from typing import Annotated

import typer
from rich.console import Console
from rich.table import Column, Table
from rich.text import Text

from adapters.clock import current_time
from adapters.messages import render
from adapters.secret_files import SecretFileError
from node.cli.market_clock import MarketClock
from node.cli.options import HERE, AsJson, Folder, load_lenient_settings, make_console, print_json
from node.cli.plain_table import escape_controls
from node.consortium.encryption.document_store import DocumentStore
from node.consortium.encryption.held_secrets import SecretsUnreadableError
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import SettingsError
from node.core.keys.errors import KeyFileError
from node.core.keys.keyring import KeyRing
from node.reporting.breaks.base.models import Acts, OpenCause, Today, Words
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem, WorkQueue
from node.reporting.breaks.day_summary import EARLIER_MAX, summarize_day
from node.reporting.breaks.queue.settlement_items import SENDING_GROUP
from node.reporting.inspection.store_reader import StoreReader, open_reader
from node.reporting.trade_index.index import TradeIndex

FILLING_MAX = 60.0  # seconds, to wait while an index is built
REFERENCES_MAX = 3
WIDTH_MAX = 80

Institution = Annotated[
    str | None,
    typer.Option(
        metavar="NAME", help="Only this firm, by name or LEI. By default all that the provider serves."
    ),
]
Japanese = Annotated[
    bool | None,
    typer.Option(
        "--japanese/--english",
        help="The output language. By default Japanese if `LANG` selects it, otherwise English.",
    ),
]


def today(
    folder: Folder = HERE,
    *,
    institution: Institution = None,
    day: Annotated[
        datetime | None,
        typer.Option(
            metavar="DAY", formats=["%Y-%m-%d"], help="The trade date. By default the latest that has trades."
        ),
    ] = None,
    japanese: Japanese = None,
    as_json: AsJson = False,
) -> None:
    """Show how many trades are open, why, and who must act, from each firm's side.

    Trades with the same break are grouped. `yakujo trade explain` explains a single one.
    """
    settings, language = load_lenient_settings(folder), terminal_language(japanese=japanese)
    with (
        TradeIndex(settings.data_folder) as index,
        open_reader(settings, None if as_json else language) as view,
    ):
        asked = day.date() if day is not None else None
        at, found, queues = current_time(), list[Today](), list[WorkQueue]()
        institutions = list_served_leis(view, institution)
        _load_signed_rules(view, institutions, language)
        for lei in institutions:
            from node.web.api.work_queue import WorkQueueReader  # noqa: PLC0415 - slow to import

            queue = WorkQueueReader(lei).read(view, index, at, FILLING_MAX)
            found.append(summarize_day(view, index, lei, asked, at, seconds_max=FILLING_MAX, queue=queue))
            queues.append(queue)
        earlier = [index.open_before(one.institution_lei, one.day, 1) for one in found]
        found, clock = view.reveal(found, None), MarketClock(view.network.time_zone)
    if as_json:
        print_json(found)
        return
    console = make_narrow_console()
    if not found:
        console.print("this provider serves no firm")
    for number, (one, before) in enumerate(zip(found, earlier, strict=True)):
        console.print("\n" if number else "", end="")
        _print(console, one, clock, before[0].trade_date if before else None, language, queue=queues[number])


def _load_signed_rules(view: StoreReader, institutions: Sequence[str], language: str) -> None:
    """Decrypt the signed rules, which have the deadlines. Without any, the keys are not opened."""
    network_state, settings = view.network_state, view.settings
    pairs = ((one.broker, one.investor) for one in network_state.now.relationships)
    if not any(
        network_state.agreed.missing(*pair) for pair in pairs if not set(pair).isdisjoint(institutions)
    ):
        return
    try:
        ring = KeyRing.load(settings.keys_folder, load_key_protection(settings))
        DocumentStore(network_state, ring).load(view.connection)
    except (KeyFileError, SecretFileError, SecretsUnreadableError, PermissionError) as error:
        make_console(stderr=True).print(Text(render(language, "terminal_no_rules", error=str(error))))


def terminal_language(*, japanese: bool | None) -> str:
    """Return the language that the option asks for, else that of the terminal."""
    if japanese is not None:
        return "ja" if japanese else "en"
    set_to = (os.environ.get(name) for name in ("LC_ALL", "LC_MESSAGES", "LANG"))  # the first one wins
    return "ja" if re.match(r"ja(?![a-z])", next(filter(None, set_to), "")) else "en"


def list_served_leis(view: StoreReader, name: str | None) -> list[str]:
    """List the LEIs of the institutions served, or only of the one `name` matches. Raises SettingsError."""
    known = view.network_state.now.by_lei
    leis = sorted(view.network_state.served_by(view.settings.sp), key=lambda lei: known[lei].name)
    if name is None:
        return [lei for lei in leis if view.network_state.guests.get(lei) is None]
    chosen = [lei for lei in leis if name.casefold() in map(str.casefold, (lei, *known[lei].names))]
    if not chosen:
        names = ", ".join(known[lei].name for lei in leis) or "none"
        raise SettingsError(f"this provider does not serve {name}: it serves {names}")
    return chosen


def make_narrow_console() -> Console:
    """Create a console of at most 80 columns, for readable prose."""
    console = make_console()
    console.width = min(console.width, WIDTH_MAX)
    return console


def choose_translation(words: Words, language: str) -> str:
    """Return a text in the requested language, with control characters escaped."""
    return escape_controls(words.ja if language == "ja" else words.en)


def _print(
    console: Console,
    one: Today,
    clock: MarketClock,
    earlier: date | None,
    language: str,
    *,
    queue: WorkQueue,
) -> None:
    """Print one institution's day. earlier: the latest earlier trade date with open trades."""
    overdue = {item.key for item in queue.items if item.cause is QueueCause.OVERDUE}
    console.print(escape_controls(one.institution), style="dim")
    console.print(Text(choose_translation(one.headline, language), "bold"))
    console.print(_when(one, clock, language), style="dim")
    late = [cause for cause in one.causes if any(row.trade in overdue for row in cause.rows)]
    waiting = [cause for cause in (*one.causes, *one.settlement) if cause.acts is Acts.THEY]
    needing = [cause for cause in one.causes if cause.acts is not Acts.THEY and cause not in late]
    for heading, causes in (
        ("section_delayed", one.delayed),
        ("terminal_need_you", [cause for cause in needing if not cause.one_sided]),
        ("terminal_one_sided", [cause for cause in needing if cause.one_sided]),
        ("terminal_overdue", late),
        ("section_rejected", one.rejected),
        ("section_settlement", [cause for cause in one.settlement if cause.acts is not Acts.THEY]),
        ("terminal_wait", waiting),
    ):
        if causes:
            console.print(f"\n{render(language, heading)}", style="bold")
            console.print(_table(causes, language))
    if sending := [item for item in queue.waiting if item.group == SENDING_GROUP]:
        console.print(f"\n{render(language, 'terminal_sending')}", style="bold")
        console.print(_sending_table(sending, language))
    if one.queued:
        console.print(f"\n{render(language, 'terminal_queued')}", style="bold")
        console.print(_queued_table(one, language))
    for line in _below(one, earlier, language):
        console.print()
        console.print(Text(line))


def _when(one: Today, clock: MarketClock, language: str) -> str:
    at, until = clock.at(one.at)[11:16], clock.at(one.deadline)[11:16]
    place = clock.time_zone.rpartition("/")[2].replace("_", " ")
    deadline = render(language, "terminal_deadline", time=until) if one.deadline else ""
    return render(language, "terminal_as_of", day=one.day, time=at, place=place) + deadline


def _table(causes: Sequence[OpenCause], language: str) -> Table:
    """Build a table of breaks, with the number of trades for each."""
    table = Table.grid(padding=(0, 2))
    table.add_column(justify="right", no_wrap=True)
    table.add_column(overflow="fold")
    for cause in causes:
        table.add_row(str(cause.count), Text(choose_translation(cause.title, language), "bold"))
        table.add_row("", Text(choose_translation(cause.text, language)))
        if cause.step is not None:
            table.add_row("", Text(choose_translation(cause.step, language), "green"))
        if cause.rows and (
            cause.count > 1 or cause.step is None or (cause.rows[0].reference or "") not in cause.step.en
        ):
            table.add_row("", Text(format_references(cause, language), "dim"))
    return table


def _sending_table(items: Sequence[QueueItem], language: str) -> Table:
    """Build a table that counts the trades whose instructions wait for a link, and names the first few."""
    table = Table.grid(Column(justify="right", no_wrap=True), Column(overflow="fold"), padding=(0, 2))
    names = escape_controls(", ".join(item.reference for item in items[:REFERENCES_MAX]))
    more = len(items) - REFERENCES_MAX
    names = render(language, "and_more", names=names, count=more) if more > 0 else names
    table.add_row(str(len(items)), Text(choose_translation(items[0].title, language), "bold"))
    table.add_row("", Text(names, "dim"))
    return table


def _queued_table(one: Today, language: str) -> Table:
    """Build a table of the work queue's other items, each group with its day and references."""
    table = Table.grid(Column(justify="right", no_wrap=True), Column(overflow="fold"), padding=(0, 2))
    for group in one.queued:
        names, more = escape_controls(", ".join(group.references)), group.count - len(group.references)
        names = render(language, "and_more", names=names, count=more) if more else names
        table.add_row(str(group.count), Text(choose_translation(group.title, language), "bold"))
        if group.step is not None:
            table.add_row("", Text(choose_translation(group.step, language), "green"))
        table.add_row("", Text(f"{group.day}: {names}", "dim"))
    if one.queued_more:
        table.add_row(str(one.queued_more), Text(render(language, "terminal_queued_more")))
    return table


def format_references(cause: OpenCause, language: str) -> str:
    """Format the first few references of a break's trades, for use with `yakujo trade explain`."""
    names = list(dict.fromkeys(row.reference or row.trade for row in cause.rows))
    shown = ", ".join(map(escape_controls, names[:REFERENCES_MAX]))
    every = cause.count if cause.more else len(names)
    more = every - min(len(names), REFERENCES_MAX)
    return render(language, "and_more", names=shown, count=more) if more > 0 else shown


def _below(one: Today, earlier: date | None, language: str) -> list[str]:
    """Return the further lines that follow the summary sentence."""
    lines = [render(language, "terminal_unknown", count=one.unknown)] if one.unknown else []
    if earlier is not None:
        code = "terminal_earlier_many" if one.earlier >= EARLIER_MAX else "terminal_earlier"
        lines.append(render(language, code, count=one.earlier, day=earlier))
    return lines
