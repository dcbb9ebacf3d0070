"""`yakujo calendar`: draft a market's business days as master data."""

from pathlib import Path
from typing import Annotated

import typer

from node.core.rules.calendar_draft import draft_calendar, format_calendar

calendar = typer.Typer(
    name="calendar",
    help="Draft a market's business days for members to review and approve.",
    no_args_is_help=True,
    rich_markup_mode=None,
)


@calendar.callback()
def _group() -> None:
    """Keep `make` a subcommand, although it is the only one."""


@calendar.command()
def make(
    name: Annotated[
        str, typer.Argument(metavar="NAME", help="The calendar: JPX, T2 or LONDON.", show_default=False)
    ],
    *,
    first: Annotated[int, typer.Option("--from", metavar="YEAR", help="The first year.", show_default=False)],
    last: Annotated[int, typer.Option("--to", metavar="YEAR", help="The last year.", show_default=False)],
    output: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE",
            help="Write to this new file. By default the calendar is printed.",
            show_default=False,
        ),
    ] = None,
) -> None:
    """Draft a market's calendar for whole years, with the reason for each day, for a plan or network file.

    JPX is the exchange in Tokyo, T2 the euro's payment system, and LONDON has the bank holidays of England.
    Public holidays come from libraries (the extra yakujo[calendars]). The result is a draft: compare it with
    the published calendar. A running node never uses the libraries.
    """
    text = format_calendar(draft_calendar(name, first, last))
    if output is None:
        typer.echo(text, nl=False)
    else:
        with output.open("x", encoding="utf-8") as file:
            file.write(text)
