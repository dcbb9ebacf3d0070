"""The demo's console output: a progress bar while it runs, and a summary or tables at the end."""

import asyncio
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import asynccontextmanager

from rich.console import Console
from rich.markup import escape
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeElapsedColumn
from rich.table import Table

from node.trials.demo.colleagues import COLLEAGUES, create_sign_in_link
from node.trials.demo.english_names import ENGLISH_NAMES
from node.trials.demo.providers import DemoProvider
from node.trials.demo.report import DemoReport
from node.trials.demo.runner import Demo

LOOK_SECONDS = 0.2
REFUSALS_SHOWN_MAX = 6  # of one client
DEVIATIONS_SHOWN_MAX = 40
DETAILS_SHOWN_MAX = 8
EXAMPLE_CHARACTERS_MAX = 500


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
        task = progress.add_task("starting three service providers", total=demo.outstanding)

        async def look() -> None:
            while True:
                if demo.sent or demo.answers:
                    said = f"{demo.sent:,} messages sent, {demo.answers:,} answers"
                    progress.update(task, description=said)
                progress.update(task, completed=len(demo.verdict.expected) - demo.outstanding)
                await asyncio.sleep(LOOK_SECONDS)

        looking = asyncio.create_task(look(), name="progress")
        try:
            yield
        finally:
            looking.cancel()


_TOLD = {
    "matched": "agreed by both sides",
    "mismatched": "with differences that both sides know: {kinds}",
    "refused": "with a mistake that the sender was told, with what to do",
    "duplicate": "sent twice, and counted once",
    "replaced": "corrected by one side, and agreed then",
    "cancelled": "taken back",
}


def print_summary(report: DemoReport, console: Console) -> None:
    """Print a short summary of the demo's report."""
    console.print(
        f"{report.blocks:,} trades, with {report.messages_sent:,} messages and files"
        f" of {len(report.clients)} firms at {len(report.heads)} service providers:"
    )
    for story in report.stories:
        kinds = ", ".join(f"{name.replace(',', '')} {count}" for name, count in story.details.items())
        told = _TOLD.get(story.story, story.story).format(kinds=kinds)
        console.print(f"{story.blocks:>5,}  {told}")
    console.print(
        f"{report.instructions:>5,}  instructions went to the custodians of both sides, one for each fund"
    )
    if report.instruments:
        console.print("Among the agreed and instructed trades:")
    for title in report.instruments:
        console.print(f"       {title}")
    if report.earlier_days:
        days = "business day" if report.earlier_days == 1 else f"{report.earlier_days} business days"
        before = f"The {days} before had {report.earlier_blocks:,} more trades."
        console.print(f"The trade date is {report.trade_date}. {before}")
    formats = ", ".join(sorted({client.format.partition(",")[0] for client in report.clients}))
    console.print(f"Each firm sent and heard its own format: {formats}.")
    words = sum(proof.words for proof in report.secrecy)
    if not any(proof.found for proof in report.secrecy):
        console.print(f"No provider can read other firms' trades: none of {words:,} words of them was found.")
    if report.folder is not None:
        console.print(
            f"The answers lie in {report.folder}. With --details the demo shows all of it.", soft_wrap=True
        )
    _conclude(report, console)


def print_sign_in_links(providers: Sequence[DemoProvider], console: Console) -> None:
    """Print one-time sign-in links to the web page for the staff of the broker and of an asset manager."""
    console.print("\nSee the same day as the firms do. Each address signs you in once:")
    by_sp = {provider.sp: provider for provider in providers}
    for one in COLLEAGUES:
        address = create_sign_in_link(by_sp[one.firm.sp], one)
        console.print(
            f"  {one.full_name}, {one.job} at {ENGLISH_NAMES[one.firm.lei]}\n  {address}", soft_wrap=True
        )
    console.print("The broker's corrections and cancellations need the team lead's approval.")
    folder = providers[0].folder.parent
    console.print("For another address:")
    for sp in dict.fromkeys(one.firm.sp for one in COLLEAGUES):
        names = ", ".join(one.name for one in COLLEAGUES if one.firm.sp == sp)
        console.print(
            f"  yakujo page invite NAME {escape(str(folder / sp))}  (NAME: {names})", soft_wrap=True
        )
    console.print("Ctrl-C ends the demo.")


def print_details(report: DemoReport, console: Console) -> None:
    """Print the demo's full report as tables."""
    for table in (_stories(report), _fields(report), _refusals(report), _clients(report), _heads(report)):
        console.print(table)
    console.print(_secrecy(report))
    console.print("One answer to each client, as it came:")
    for client in report.clients:
        console.print(f"[bold]{client.client}[/bold] {escape(_from_body(client.example))}")
    _conclude(report, console)


def _stories(report: DemoReport) -> Table:
    table = _table("Blocks", "what happened", "blocks", "as expected", "in detail")
    for story in report.stories:
        named = [f"{name} {count}" for name, count in story.details.items()]
        detail = ", ".join(named) if len(named) <= DETAILS_SHOWN_MAX else f"{len(named)} kinds, see below"
        table.add_row(story.story, str(story.blocks), str(story.as_expected), detail)
    return table


def _fields(report: DemoReport) -> Table:
    table = _table("Mismatched fields", "field", "times", "for example")
    for field in report.mismatched:
        table.add_row(field.field, str(field.times), escape(field.example))
    return table


def _refusals(report: DemoReport) -> Table:
    """Tabulate a few rejections of each client, each of a different kind."""
    title = f"Refused: {len(report.refused)} messages; {report.duplicates_refused} came twice"
    table = _table(title, "client", "format", "reference", "the problem, as the client is told")
    for client in dict.fromkeys(refusal.client for refusal in report.refused):
        kinds = {_kind(refusal.problems): refusal for refusal in report.refused if refusal.client == client}
        for refusal in list(kinds.values())[:REFUSALS_SHOWN_MAX]:
            text = escape("; ".join(refusal.problems))
            table.add_row(refusal.client, refusal.format, refusal.reference, text)
    return table


def _kind(problems: Iterable[str]) -> str:
    return "".join(sign for sign in "".join(problems) if not sign.isdigit())[:40]


def _clients(report: DemoReport) -> Table:
    table = _table(
        "Native answers", "client", "format", "at", "answers by status", "copies", "where they lie"
    )
    for client in report.clients:
        counts = ", ".join(f"{status} {count}" for status, count in sorted(client.answers.items()))
        where = "\n".join(map(escape, client.where)) or "not kept: --keep FOLDER keeps them"
        name = f"{client.name}\n{client.client}"
        table.add_row(name, client.format, client.provider, counts, str(client.copies), where)
    return table


def _from_body(example: str) -> str:
    """Drop an example's XML header and truncate it to fit."""
    body = example[max(0, example.find("<SctiesTradConfStsAdvc>")) :]
    return body if len(body) <= EXAMPLE_CHARACTERS_MAX else body[:EXAMPLE_CHARACTERS_MAX] + " …"


def _heads(report: DemoReport) -> Table:
    table = _table("Ledger heads", "provider", "blocks", "entries", "chain of all entries")
    for head in report.heads:
        table.add_row(head.provider, str(head.blocks), str(head.entries), head.chain)
    return table


def _secrecy(report: DemoReport) -> Table:
    table = _table(
        "Plaintext of relationships that a provider is no party to",
        *("provider", "no party to", "words searched", "found on its disk", "found at a party to them"),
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
        f"{seconds.start:.0f} s to start, {seconds.play:.0f} s to confirm, {seconds.check:.0f} s to check"
        f" {report.answers:,} answers."
    )
    for deviation in report.deviations[:DEVIATIONS_SHOWN_MAX]:
        console.print(f"[red]differs:[/red] {escape(deviation)}")
    if report.as_expected:
        console.print("[green]Everything is as the scenario expects.[/green]")
    else:
        console.print(f"[red]{len(report.deviations)} things differ from what the scenario expects.[/red]")


def _table(title: str, *columns: str) -> Table:
    table = Table(title=title, title_justify="left", show_lines=False)
    for column in columns:
        table.add_column(column, overflow="fold")
    return table
