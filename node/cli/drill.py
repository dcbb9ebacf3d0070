"""`yakujo drill`: inject faults locally and check that the guarantees hold."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, NoReturn

import typer
from rich.table import Table

from node.cli.options import AsJson, make_console, print_json
from node.consortium.setup.cards import SetupError
from node.core.base.exit_codes import FOUND

if TYPE_CHECKING:
    from node.trials.drill import Drill, DrillReport


Keep = Annotated[
    Path | None,
    typer.Option(metavar="FOLDER", help="Keep the drill's files in this folder.", show_default=False),
]
Processes = Annotated[int, typer.Option(min=1, max=64, help="Processes per node, as in node.toml.")]
Program = Annotated[
    Path | None,
    typer.Option(
        "--from",
        metavar="FOLDER",
        help="For upgrade: the folder of the earlier release that the nodes start on.",
        show_default=False,
    ),
]


def drill(
    name: Annotated[
        str | None, typer.Argument(metavar="NAME", help="The drill's name. By default all drills run.")
    ] = None,
    *,
    listed: Annotated[bool, typer.Option("--list", help="List the drills and run none.")] = False,
    seed: Annotated[int, typer.Option(help="The seed for trades and fault targets.")] = 1,
    seconds: Annotated[
        float | None,
        typer.Option(min=1, max=3600, help="How long the fault or the trading lasts.", show_default=False),
    ] = None,
    count: Annotated[
        int | None,
        typer.Option(min=1, max=10_000_000, help="The count described by --list.", show_default=False),
    ] = None,
    processes: Processes = 1,
    keep: Keep = None,
    program: Program = None,
    as_json: AsJson = False,
) -> None:
    """Inject a fault on this machine and check that the guarantees hold.

    Each drill sets up three SPs as the demo does, in a folder of its own, and touches nothing else. Exit code
    1: a guarantee was violated. 2: no drill ran.
    """
    from node.trials import drill as stage  # noqa: PLC0415 - what it imports takes a while and serves it alone

    if listed:
        _print_drills(stage.DRILLS)
        return
    if name is None and not (seconds is None and count is None):
        raise SetupError("--seconds and --count need the name of one drill")
    if program is not None and name != "upgrade":
        raise SetupError("--from is for the drill upgrade: write `yakujo drill upgrade --from FOLDER`")
    if program is not None and processes > 1:
        raise SetupError("--processes is not for --from: the earlier release may not know it")
    reports = []
    for one in [name] if name is not None else stage.DRILLS:
        folder = keep / one if keep is not None and name is None else keep
        watcher = _quiet if as_json else _print_line
        options = stage.DrillOptions(one, seed, folder, seconds, count, program, watcher, processes)
        try:
            reports.append(stage.run_drill(options))
        except stage.DemoError as error:
            raise SetupError(str(error)) from error
        if not as_json:
            _conclude(reports[-1])
    if as_json:
        print_json(reports)
    _end(reports)


def _end(reports: "Sequence[DrillReport]") -> NoReturn:
    """Exit with a code that says whether all guarantees held."""
    played = [report for report in reports if report.skipped is None]
    if not played:
        raise SetupError(f"not run: {reports[-1].skipped}")
    raise typer.Exit(0 if all(report.held for report in played) else FOUND)


def _print_line(line: str) -> None:
    make_console().print(line)


def _quiet(_: str) -> None:
    pass


def _conclude(report: "DrillReport") -> None:
    if report.skipped is not None:
        _print_line(f"{report.drill}: not run: {report.skipped}")
    elif report.held:
        _print_line(f"{report.drill}: all {len(report.promises)} promises held, in {report.seconds:.0f} s")
    else:
        broken = sum(not promise.held for promise in report.promises)
        where = (
            f"; see {report.folder}" if report.folder is not None else "; --keep FOLDER keeps what led to it"
        )
        _print_line(f"{report.drill}: {broken} of {len(report.promises)} promises did not hold{where}")


def _print_drills(drills: "Mapping[str, Drill]") -> None:
    table = Table(box=None, pad_edge=False)
    for column in ("drill", "what it brings about", "--seconds", "--count"):
        table.add_column(column, overflow="fold")
    for name, one in drills.items():
        seconds = f"{one.seconds:g}" if one.seconds else "-"
        table.add_row(name, one.brings, seconds, f"{one.count} {one.counts}" if one.count else "-")
    make_console().print(table)
