"""`yakujo demo`: run a sample trading day with three nodes on this machine."""

from pathlib import Path
from typing import Annotated

import typer

from node.cli.options import AsJson, make_console, print_json
from node.consortium.setup.cards import SetupError
from node.core.base.exit_codes import FOUND


def demo(
    *,
    blocks: Annotated[int, typer.Option(min=1, max=100_000, help="The number of block trades.")] = 200,
    days: Annotated[
        int,
        typer.Option(min=0, max=60, help="The number of earlier business days, with a dozen trades each."),
    ] = 5,
    seed: Annotated[int, typer.Option(help="The random seed for trades and errors.")] = 1,
    keep: Annotated[
        Path | None, typer.Option(metavar="FOLDER", help="Keep all node and client files in this folder.")
    ] = None,
    details: Annotated[
        bool, typer.Option("--details", help="Show everything that happened, as tables.")
    ] = False,
    stay: Annotated[
        bool,
        typer.Option("--stay", help="Keep running until Ctrl-C, and serve a tour of the firms' web pages."),
    ] = False,
    as_json: AsJson = False,
) -> None:
    """Confirm a day's trades between a broker and six asset managers through three local providers.

    The trades are dated on the latest business day in Tokyo.

    With --stay, it prints the address of a tour in four steps. Anybody on this machine who knows that address
    can sign in as the demo's users.

    Exit code 1: a result differs from what the scenario expects.
    """
    from node.trials import demo as stage  # noqa: PLC0415 - what it imports takes a while and serves it alone

    def tell(report: stage.DemoReport) -> None:
        if as_json:
            print_json(report)
        else:
            summarize = stage.print_short_summary if stay else stage.print_summary
            (stage.print_details if details else summarize)(report, make_console(markup=True))

    def print_tour(report: stage.DemoReport, address: str) -> None:
        tell(report)
        stage.print_tour_address(address, make_console(markup=True, stderr=as_json))

    options = stage.DemoOptions(blocks=blocks, seed=seed, folder=keep, quiet=as_json, pages=stay, days=days)
    try:
        report = stage.run_demo(options, print_tour if stay else None)
    except stage.DemoError as error:
        raise SetupError(str(error)) from error
    if not stay:
        tell(report)
    raise typer.Exit(0 if report.as_expected else FOUND)
