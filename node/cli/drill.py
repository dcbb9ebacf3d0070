"""`yakujo node drill`: inject faults locally and check that the guarantees hold."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, NoReturn

import typer
from rich.table import Table

from node.cli.options import AsJson, make_console, print_json
from node.cli.prose import print_prose, wrap_prose
from node.consortium.setup.cards import SetupError
from node.core.base.exit_codes import FOUND
from node.trials.progress import COLUMNS, MINUTE, RunProgress

if TYPE_CHECKING:
    from node.trials.drill import Drill, DrillOptions, DrillReport


Keep = Annotated[Path | None, typer.Option(metavar="FOLDER", help="Keep the drill's files in this folder.")]
Processes = Annotated[int, typer.Option(min=1, max=64, help="Processes per node, as in node.toml.")]
Program = Annotated[
    Path | None,
    typer.Option(
        "--from",
        metavar="FOLDER",
        help="For upgrade: the folder of the previous release, which the nodes start on.",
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
        float | None, typer.Option(min=1, max=3600, help="How long the fault or the trading lasts.")
    ] = None,
    count: Annotated[
        int | None, typer.Option(min=1, max=10_000_000, help="The count described by --list.")
    ] = None,
    processes: Processes = 1,
    keep: Keep = None,
    program: Program = None,
    as_json: AsJson = False,
) -> None:
    """Inject a fault on this machine and check that the guarantees hold.

    Each drill sets up three providers as the demo does, in its own folder, and touches nothing else.
    Exit code 1: a guarantee was violated. 2: no drill ran.
    """
    from node.trials import drill as stage  # noqa: PLC0415 - what it imports takes a while and serves it alone

    if listed:
        _print_drills(stage.DRILLS)
        return
    if name is None and not (seconds is None and count is None):
        raise SetupError("--seconds and --count need the name of one drill")
    if program is not None and name != "upgrade":
        raise SetupError("--from is for the drill upgrade: write `yakujo node drill upgrade --from FOLDER`")
    if program is not None and processes > 1:
        raise SetupError("--processes cannot be used with --from")
    reports: list[stage.DrillReport] = []
    for one in [name] if name is not None else stage.DRILLS:
        folder = keep / one if keep is not None and name is None else keep
        options = stage.DrillOptions(one, seed, folder, seconds, count, program, processes=processes)
        try:
            reports.append(_run(options, as_json=as_json))
        except stage.DemoError as error:
            raise SetupError(str(error)) from error
        if not as_json:
            _conclude(reports[-1])
    if as_json:
        print_json(reports)
    _end(reports)


def _run(options: "DrillOptions", *, as_json: bool) -> "DrillReport":
    """Run a drill. A long one prints its expected time on stderr, and with --json its steps too."""
    from node.trials.drill import DRILLS, run_drill  # noqa: PLC0415 - as above

    known = DRILLS.get(options.name)
    expected = known.estimate_seconds(options.seconds, options.count) if known else 0
    with RunProgress(expected, quiet=expected < MINUTE) as progress:

        def show(line: str) -> None:
            if as_json:
                progress.write(_wrap(line, COLUMNS))
            else:
                print(_wrap(line, make_console().width), flush=True)

        progress.step(f"drill {options.name}")
        return run_drill(replace(options, watcher=show))


def _wrap(line: str, width: int) -> str:
    """Wrap a line of a drill's log so that its text stays clear of the time column."""
    text = re.sub(r"^ *([\d.]+ s +)?", "", line)
    indent = len(line) - len(text)
    return line[:indent] + wrap_prose(text, width - indent).replace("\n", "\n" + " " * indent)


def _end(reports: "Sequence[DrillReport]") -> NoReturn:
    """Exit with a code that says whether all guarantees held."""
    played = [report for report in reports if report.skipped is None]
    if not played:
        raise SetupError(f"not run: {reports[-1].skipped}")
    raise typer.Exit(0 if all(report.held for report in played) else FOUND)


def _conclude(report: "DrillReport") -> None:
    if report.skipped is not None:
        print_prose(f"{report.drill}: not run: {report.skipped}")
    elif report.held:
        print_prose(f"{report.drill}: all {len(report.promises)} checks passed, in {report.seconds:.0f} s")
    else:
        broken = sum(not promise.held for promise in report.promises)
        where = f"; see {report.folder}" if report.folder is not None else "; --keep FOLDER keeps the logs"
        print_prose(f"{report.drill}: {broken} of {len(report.promises)} checks failed{where}")


def _print_drills(drills: "Mapping[str, Drill]") -> None:
    table = Table(box=None, pad_edge=False)
    for column in ("drill", "fault", "--seconds", "--count"):
        table.add_column(column, overflow="fold")
    for name, one in drills.items():
        seconds = f"{one.seconds:g}" if one.seconds else "-"
        table.add_row(name, one.brings, seconds, f"{one.count} {one.counts}" if one.count else "-")
    make_console().print(table)
