"""The demo's console output: a progress bar while it runs, and a summary or tables at the end."""

import asyncio
import textwrap
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager

from rich import box
from rich.console import Console
from rich.markup import escape
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeElapsedColumn
from rich.table import Column, Table

from node.trials.demo.report import DemoReport, PlaintextSearch
from node.trials.demo.runner import Demo

LOOK_SECONDS = 0.2
REFUSALS_SHOWN_MAX = 6  # of one client
DEVIATIONS_SHOWN_MAX = 40
DETAILS_SHOWN_MAX = 8
EXAMPLE_CHARACTERS_MAX = 500
_INDENT = " " * 7


@asynccontextmanager
async def show_progress(demo: Demo, console: Console) -> AsyncIterator[None]:
    """Show the demo's progress bar within the context."""
    columns = (
        TextColumn("{task.description}"),
        BarColumn(bar_width=12),
        MofNCompleteColumn(),
        TextColumn("confirmed"),
        TimeElapsedColumn(),
    )
    with Progress(*columns, console=console, transient=True) as progress:
        task = progress.add_task("starting three providers", total=demo.outstanding)

        async def look() -> None:
            while True:
                if demo.sent or demo.answers:
                    text = f"{demo.sent:,} messages sent, {demo.answers:,} answers"
                    progress.update(task, description=text)
                progress.update(task, completed=len(demo.verdict.expected) - demo.outstanding)
                await asyncio.sleep(LOOK_SECONDS)

        looking = asyncio.create_task(look(), name="progress")
        try:
            yield
        finally:
            looking.cancel()


_OUTCOMES = {
    "matched": "matched",
    "mismatched": "mismatched: both firms were shown which figures differ",
    "refused": "had an invalid message, which was rejected with the reason",
    "duplicate": "had a message sent twice, which was counted once",
    "replaced": "matched after one firm corrected its figures",
    "cancelled": "cancelled by the sender",
}


def print_summary(report: DemoReport, console: Console) -> None:
    """Print a short summary of the demo's report, in lines of up to 80 columns."""
    _print_day(report, console)
    if report.instruments:
        console.print("\nBesides Japanese shares, the matched trades include:")
    for title in report.instruments:
        console.print(f"{_INDENT}{title}")
    if report.guest_trades:
        console.print(
            "\nOne matched trade is with a guest, a client that has not joined. The broker's\n"
            "clerk added it on the page and affirmed for it, and the team lead approved."
        )
    console.print()
    if report.earlier_days:
        days = "business day" if report.earlier_days == 1 else f"{report.earlier_days} business days"
        console.print(f"The previous {days} had {report.earlier_blocks:,} more trades.")
    console.print(
        f"Custodians received {report.instructions:,} settlement instructions, one per fund and side."
    )
    found = sum(len(one.found) for one in report.secrecy)
    console.print(
        f"Privacy: providers' disks were searched for {sum(one.words for one in report.secrecy):,} values"
        f" from trades of firms\nthat they do not serve. Found: {found}."
    )
    if report.folder is not None:
        console.print(f"The answers to each firm are in {escape(report.folder)}.", soft_wrap=True)
    console.print("Options: --details prints tables, --stay starts a tour, --keep saves files.\n")
    _conclude(report, console)


def _print_day(report: DemoReport, console: Console) -> None:
    formats = ", ".join(sorted({client.format.partition(",")[0] for client in report.clients}))
    console.print(
        f"A broker and six asset managers sent {report.messages_sent:,} messages and files through three\n"
        f"providers. Each firm used its own format:\n{_INDENT}{formats}\n\n"
        f"Trades on {report.trade_date}: {report.blocks:,}"
    )
    for story in report.stories:
        console.print(f"{story.blocks:>5,}  {_OUTCOMES[story.story]}")
        if story.story == "mismatched":
            kinds = ", ".join(
                f"{name.replace('net, by a ', '')} {count}" for name, count in story.details.items()
            )
            console.print(textwrap.indent(textwrap.fill(f"({kinds})"), _INDENT))


def print_short_summary(report: DemoReport, console: Console) -> None:
    """Print so little of the demo's report that it fits one screen with the tour's address."""
    _print_day(report, console)
    _conclude(report, console)


def print_tour_address(address: str, console: Console) -> None:
    """Print what the tour shows, and where it is."""
    console.print(
        "\nTake the tour in your browser: resolve a break, end a rounding difference,\n"
        "answer a conflict, and see that a rival's provider cannot read a trade.\n"
    )
    console.print(f"    [bold]{address}[/bold]\n", soft_wrap=True)
    console.print("Ctrl-C ends the demo.")


def print_details(report: DemoReport, console: Console) -> None:
    """Print the demo's full report as tables."""
    for table in (_stories(report), _fields(report), _refusals(report), _clients(report), _heads(report)):
        console.print(table)
    console.print(_secrecy(report))
    console.print("One answer to each client, as received:")
    for client in report.clients:
        console.print(f"[bold]{client.client}[/bold] {escape(_from_body(client.example))}")
        for path in client.where:
            console.print(f"  all answers: {escape(path)}", soft_wrap=True)
    _conclude(report, console)


def _stories(report: DemoReport) -> Table:
    table = _table("Trades", "outcome", "trades", "as expected", "details")
    for story in report.stories:
        named = [f"{_label(name)} {count}" for name, count in story.details.items()]
        detail = ", ".join(named) if len(named) <= DETAILS_SHOWN_MAX else f"{len(named)} kinds"
        table.add_row(_label(story.story), str(story.blocks), str(story.as_expected), detail)
    return table


def _fields(report: DemoReport) -> Table:
    table = _table("Mismatched fields", "field", "times", "for example")
    for field in report.mismatched:
        table.add_row(field.field, str(field.times), escape(field.example))
    return table


def _refusals(report: DemoReport) -> Table:
    """Tabulate a few rejections of each client, each of a different kind."""
    title = (
        f"Rejected: {len(report.refused)} messages; {report.duplicates_refused} duplicates were counted once"
    )
    table = _table(title, "client", "reference", "reason given to the client")
    for client in dict.fromkeys(refusal.client for refusal in report.refused):
        kinds = {_kind(refusal.problems): refusal for refusal in report.refused if refusal.client == client}
        for refusal in list(kinds.values())[:REFUSALS_SHOWN_MAX]:
            text = escape("; ".join(refusal.problems))
            table.add_row(f"{refusal.client}\n{refusal.format}", refusal.reference, text)
    return table


def _kind(problems: Iterable[str]) -> str:
    return "".join(sign for sign in "".join(problems) if not sign.isdigit())[:40]


def _clients(report: DemoReport) -> Table:
    table = _table("Answers", "client", "format", "provider", "answers by status", "copies")
    for client in report.clients:
        counts = ", ".join(f"{_label(status)} {count}" for status, count in sorted(client.answers.items()))
        name = f"{client.name}\n{client.client}"
        table.add_row(
            name, client.format.replace("listens", "drop copy"), client.provider, counts, str(client.copies)
        )
    return table


def _from_body(example: str) -> str:
    """Drop an example's XML header and truncate it to fit."""
    body = example[max(0, example.find("<SctiesTradConfStsAdvc>")) :]
    return body if len(body) <= EXAMPLE_CHARACTERS_MAX else body[:EXAMPLE_CHARACTERS_MAX] + " …"


def _heads(report: DemoReport) -> Table:
    table = _table("Ledger heads", "provider", "blocks", "entries", "digest of all entries")
    for head in report.heads:
        table.add_row(head.provider, str(head.blocks), str(head.entries), head.chain)
    return table


def _secrecy(report: DemoReport) -> Table:
    table = _table(
        "Search of each provider's disk for other firms' trade data",
        *("provider", "trades between", "values sought", "found", "found at a party"),
    )
    for proof in report.secrecy:
        found = str(len(proof.found)) + (f": {', '.join(proof.found[:5])}" if proof.found else "")
        at_party = f"{proof.found_at_party} at {proof.party}"
        table.add_row(
            proof.provider, ", ".join(proof.relationships), str(proof.words), escape(found), at_party
        )
    return table


def _conclude(report: DemoReport, console: Console) -> None:
    seconds = report.seconds
    console.print(
        f"Took {seconds.start:.0f} s to start, {seconds.play:.0f} s to confirm and"
        f" {seconds.check:.0f} s to check {report.answers:,} answers."
    )
    for deviation in report.deviations[:DEVIATIONS_SHOWN_MAX]:
        console.print(f"[red]Unexpected:[/red] {escape(deviation)}")
    print_privacy_findings(report.secrecy, console)
    if report.as_expected:
        console.print("[green]Everything is as the scenario expects.[/green]")
    else:
        console.print("[red]The demo failed. Investigate with --details --keep FOLDER.[/red]")


def print_privacy_findings(searches: Iterable[PlaintextSearch], console: Console) -> None:
    """Print each value that a provider should not have, with its file; and a search that proves nothing."""
    for search in searches:
        found = [(word, file) for word in search.found for file in search.files[word]]
        for word, file in found[:DEVIATIONS_SHOWN_MAX]:
            console.print(f"[red]Privacy:[/red] {escape(word)} is in {escape(file)}", soft_wrap=True)
        if (more := len(found) - DEVIATIONS_SHOWN_MAX) > 0:
            console.print(f"[red]Privacy:[/red] {more:,} more at {search.provider}; --json lists them all.")
        if search.is_blind:
            console.print(
                f"[red]Privacy:[/red] the search found nothing even at {search.party}, which has them."
            )


def _table(title: str, *columns: str) -> Table:
    folded = (Column(name, overflow="fold") for name in columns)
    return Table(*folded, title=title, title_justify="left", box=box.SIMPLE_HEAD, pad_edge=False)


def _label(value: str) -> str:
    """Translate a value of the JSON report into the manual's terms."""
    return value.replace("refused", "rejected").replace("investor", "asset manager")
