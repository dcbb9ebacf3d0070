"""`yakujo today`."""

import os
import re
from collections.abc import Sequence
from datetime import UTC, date, datetime
from typing import Annotated

import typer
from rich.console import Console
from rich.table import Table

from node.commands.market_clock import MarketClock
from node.commands.options import HERE, AsJson, Folder, print_json, readable_settings, screen
from node.commands.plain_table import on_one_line
from node.commands.sentence import Sentence
from node.inspection.view import View, reading
from node.overview.japanese import with_days
from node.overview.telling import EARLIER_MAX
from node.overview.telling import today as told_today
from node.overview.today import Acts, OpenCause, Today, Words
from node.setup.settings import SettingsError
from node.trade_index.index import TradeIndex

FILLING_MAX = 60.0  # seconds, for an index that has to be made first
REFERENCES_MAX = 3
WIDTH_MAX = 80

Institution = Annotated[
    str | None,
    typer.Option(
        metavar="NAME", help="Only this institution, by its name or LEI. By default each that the SP serves."
    ),
]
Japanese = Annotated[
    bool | None,
    typer.Option(
        "--japanese/--english",
        help="Tell it in this language. By default in Japanese where `LANG` asks for it, else in English.",
        show_default=False,
    ),
]


def today(
    folder: Folder = HERE,
    *,
    institution: Institution = None,
    day: Annotated[
        datetime | None,
        typer.Option(
            metavar="DAY",
            formats=["%Y-%m-%d"],
            help="The trade date. By default the latest that has trades.",
            show_default=False,
        ),
    ] = None,
    japanese: Japanese = None,
    as_json: AsJson = False,
) -> None:
    """Say how many trades are open, why, and who must act, from each institution's side.

    Trades that have one cause are told together. `yakujo why` explains a single one.
    """
    settings = readable_settings(folder)
    with TradeIndex(settings.data_folder) as index, reading(settings) as view:
        asked = day.date() if day is not None else None
        found = [
            told_today(view, index, lei, asked, datetime.now(UTC), seconds_max=FILLING_MAX)
            for lei in served(view, institution)
        ]
        earlier = [index.open_before(one.institution_lei, one.day, 1) for one in found]
        clock = MarketClock(view.network.time_zone)
    if as_json:
        print_json(found)
        return
    console, is_japanese = narrow_screen(), in_japanese(asked=japanese)
    if not found:
        console.print("this SP serves no institution")
    for number, (one, before) in enumerate(zip(found, earlier, strict=True)):
        console.print("\n" if number else "", end="")
        _print(console, one, clock, before[0].trade_date if before else None, japanese=is_japanese)


def in_japanese(*, asked: bool | None) -> bool:
    """Whether to tell it in Japanese. asked: by an option; else the language of the terminal counts."""
    if asked is not None:
        return asked
    set_to = (os.environ.get(name) for name in ("LC_ALL", "LC_MESSAGES", "LANG"))  # the first one counts
    return re.match(r"ja(?![a-z])", next(filter(None, set_to), "")) is not None


def served(view: View, name: str | None) -> list[str]:
    """The LEIs of the institutions that this node acts for, by name. name: of one. Raises SettingsError."""
    known = view.register.now.by_lei
    leis = sorted(view.register.served_by(view.settings.sp), key=lambda lei: known[lei].name)
    if name is None:
        return leis
    chosen = [lei for lei in leis if name.casefold() in (lei.casefold(), known[lei].name.casefold())]
    if not chosen:
        names = ", ".join(known[lei].name for lei in leis) or "none"
        raise SettingsError(f"this SP does not serve {name}: it serves {names}")
    return chosen


def narrow_screen() -> Console:
    """Where sentences go: lines that are too long are not read."""
    console = screen()
    console.width = min(console.width, WIDTH_MAX)
    return console


def said(words: Words, *, japanese: bool) -> str:
    """In the language that is wanted; what came from outside stays on its line."""
    return on_one_line(words.ja if japanese else words.en)


def _print(console: Console, one: Today, clock: MarketClock, earlier: date | None, *, japanese: bool) -> None:
    """One institution's day. earlier: the latest trade date before it of which trades are open."""
    console.print(on_one_line(one.institution), style="dim")
    console.print(Sentence(said(one.headline, japanese=japanese), "bold"))
    console.print(_when(one, clock, japanese=japanese), style="dim")
    failing = "照合済・決済不可の見込み" if japanese else "Agreed, and would not settle"
    rejected = "エラーになった貴社送信分" if japanese else "Your messages that were not accepted"
    delayed = "サービスプロバイダーで保留中" if japanese else "Delayed at your service provider"
    needs_you, one_sided, waits = _sections(one.causes, japanese=japanese).items()
    for heading, causes in (
        (delayed, one.delayed),
        needs_you,
        one_sided,
        (rejected, one.rejected),
        waits,
        (failing, one.settlement),
    ):
        if causes:
            console.print(f"\n{heading}", style="bold")
            console.print(_table(causes, japanese=japanese))
    for line in _below(one, earlier, japanese=japanese):
        console.print()
        console.print(Sentence(line))


def _when(one: Today, clock: MarketClock, *, japanese: bool) -> str:
    at, until = clock.at(one.at)[11:16], clock.at(one.deadline)[11:16]
    if japanese:
        return with_days(f"約定日{one.day}、{at}現在") + (f"、次の締切{until}" if one.deadline else "")
    place = clock.time_zone.rpartition("/")[2].replace("_", " ")
    deadline = f" The next deadline is {until}." if one.deadline else ""
    return f"Trade date {one.day}, as of {at} in {place}.{deadline}"


def _sections(causes: tuple[OpenCause, ...], *, japanese: bool) -> dict[str, list[OpenCause]]:
    """The causes under the heading that says who must act."""
    names = ("Need you", "Only the other side has reported", "Wait for others")
    needs_you, one_sided, waits = ("要対応", "相手方のみ通知済", "相手方待ち") if japanese else names
    found: dict[str, list[OpenCause]] = {needs_you: [], one_sided: [], waits: []}
    for cause in causes:
        found[waits if cause.acts is Acts.THEY else one_sided if cause.one_sided else needs_you].append(cause)
    return found


def _table(causes: Sequence[OpenCause], *, japanese: bool) -> Table:
    """How many trades, and what there is to say of them."""
    table = Table.grid(padding=(0, 2))
    table.add_column(justify="right", no_wrap=True)
    table.add_column(overflow="fold")
    for cause in causes:
        table.add_row(str(cause.count), Sentence(said(cause.title, japanese=japanese), "bold"))
        table.add_row("", Sentence(said(cause.text, japanese=japanese)))
        if cause.step is not None:
            table.add_row("", Sentence(said(cause.step, japanese=japanese), "green"))
        if cause.rows and (
            cause.count > 1 or cause.step is None or (cause.rows[0].reference or "") not in cause.step.en
        ):
            table.add_row("", Sentence(references_of(cause, japanese=japanese), "dim"))
    return table


def references_of(cause: OpenCause, *, japanese: bool) -> str:
    """What the trades go by, for `yakujo why`."""
    names = list(dict.fromkeys(row.reference or row.trade for row in cause.rows))
    shown = ", ".join(map(on_one_line, names[:REFERENCES_MAX]))
    every = cause.count if cause.more else len(names)
    more = every - min(len(names), REFERENCES_MAX)
    if more <= 0:
        return shown
    return f"{shown} ほか{more:,}件" if japanese else f"{shown} and {more:,} more"


def _below(one: Today, earlier: date | None, *, japanese: bool) -> list[str]:
    """What is not in the sentence above."""
    told = []
    if one.unknown:
        text = "of {} more nobody can tell how they stand: they rest on a day whose keys were destroyed"
        told.append((text, "{}件は鍵を破棄した日の約定のため状態不明")[japanese].format(f"{one.unknown:,}"))
    if earlier is not None:
        text = "of earlier trade dates {} are open: see the latest with --day {}"
        texts = text, "以前の約定日の未照合が{}件(直近は--day {}で表示)"
        if one.earlier >= EARLIER_MAX:
            texts = text.replace("{} are", "{} or more are"), texts[1].replace("件", "件以上")
        told.append(texts[japanese].format(f"{one.earlier:,}", earlier))
    return told
