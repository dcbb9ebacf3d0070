"""`yakujo trade explain`: explain why one trade is open and who must act."""

import shlex
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Annotated
from zoneinfo import ZoneInfo

import typer
from rich.console import Console
from rich.table import Table
from rich.text import Text

from adapters.clock import current_time
from adapters.messages import render, with_slashes
from node.cli.options import HERE, AsJson, Folder, load_lenient_settings, print_json
from node.cli.plain_table import escape_controls
from node.cli.today import (
    FILLING_MAX,
    Institution,
    Japanese,
    choose_translation,
    list_served_leis,
    make_narrow_console,
    terminal_language,
)
from node.cli.trade_texts import ONCE_AGREED, describe_origin
from node.pipeline.history.waiting_messages import list_named
from node.reporting.breaks.base.models import FigurePair, TradeExplanation
from node.reporting.breaks.base.values import format_price, format_value
from node.reporting.breaks.open_trades.break_groups import DAYS
from node.reporting.breaks.open_trades.break_texts import for_screen
from node.reporting.breaks.open_trades.reasons import Kind
from node.reporting.inspection.store_reader import StoreReader, open_reader
from node.reporting.inspection.typed_names import TraceNotFoundError, escape_non_utf8
from node.reporting.trade_index.file import IndexUnusableError
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import CHARACTERS_MAX, SearchLimitError, SearchQuery
from node.reporting.trade_index.text_folding import fold_text
from node.reporting.trade_index.trades import IndexedTrade
from node.web.api.trade_explanation import explain_with_approvals

MEANT_MAX = 3  # references suggested for an unknown one
FIGURES_MAX = 3  # lines; a trade with its next action takes about ten


def why(
    reference: Annotated[
        str, typer.Argument(metavar="REF", help="A client's reference, or the id of a trade.")
    ],
    folder: Folder = HERE,
    *,
    institution: Institution = None,
    japanese: Japanese = None,
    rows: Annotated[
        bool,
        typer.Option(
            "--rows",
            help="Print only the corrected rows, ready to send, for clients that send files of rows.",
        ),
    ] = False,
    as_json: AsJson = False,
) -> None:
    """Explain why a trade is open, with both sides' figures, who must act, and how.

    `yakujo trade history` shows its full history. Exit code 2: no firm of this provider has a trade with this
    reference.
    """
    language = terminal_language(japanese=japanese)
    with open_reader(load_lenient_settings(folder), None if as_json else language) as view:
        name, at = escape_non_utf8(reference), current_time()
        institutions = list_served_leis(view, institution)
        asked = (explain_with_approvals(view, lei, name, at) for lei in institutions)
        found: list[TradeExplanation] = [view.reveal(one, None) for one in asked if one is not None]
        zone = view.zone
        origins = {one.trade: describe_origin(view, one.trade, language) for one in found if not as_json}
        if not found:
            raise TraceNotFoundError(explain_unknown_reference(view, institutions, name))
    if as_json:
        print_json(found)
        return
    if rows:
        _print_rows(found)
        return
    console = make_narrow_console()
    for number, one in enumerate(found):
        console.print("\n" if number else "", end="")
        _print(console, one, folder, language, zone, origins[one.trade])


def explain_unknown_reference(view: StoreReader, institutions: Sequence[str], name: str) -> str:
    """Build the error text for an unknown reference: the codes that it waits for, or similar references."""
    beginning = f"no trade has the reference or id {name!r}"
    waiting = [one for lei in institutions for one in list_named(view.connection, lei, [name])]
    if codes := escape_controls(", ".join(sorted({code.code for one in waiting for code in one.codes}))):
        return f"{beginning} yet: its message waits for unknown codes ({codes}). See `yakujo trade breaks`"
    found = list[IndexedTrade]()
    with suppress(SearchLimitError, IndexUnusableError), TradeIndex(view.settings.data_folder) as index:
        index.catch_up(view, FILLING_MAX)
        asked = SearchQuery(reference=name[:CHARACTERS_MAX], limit=MEANT_MAX)
        found = [trade for lei in institutions for trade in index.search(lei, asked).trades]
    names = [one for trade in found for one in (*trade.broker_references, *trade.investor_references)]
    near = [one for one in names if fold_text(name) in fold_text(one)]
    same = [one for one in near if fold_text(name) == fold_text(one)]
    meant = dict.fromkeys(map(escape_controls, same or near))
    if meant:
        return f"{beginning}: did you mean {' or '.join(list(meant)[:MEANT_MAX])}?"
    return f"{beginning}: `yakujo trade history` shows the message's status, if this node received it"


def _print(
    console: Console, one: TradeExplanation, folder: Path, language: str, zone: ZoneInfo, origin: str = ""
) -> None:
    title = choose_translation(one.title, language)
    if one.outcome.due is not None:
        title = render(language, "outcome_due", title=title, time=one.outcome.due.astimezone(zone))
    console.print(Text(title, "bold"))
    console.print(Text(_sides(one, language), "dim"))
    if origin:
        console.print(Text(origin, "dim"))
    console.print(Text(choose_translation(one.reason, language)))
    if one.delayed is not None:
        console.print(Text(choose_translation(one.delayed, language), "red"))
    if (live := one.outcome.settlement.summary) is not None:
        console.print(Text(choose_translation(live, language)))
    if one.figures:
        console.print(_figures(one, language))
    console.print(Text(_acts(one, language), "green" if one.step else ""))
    if one.rows:
        line = render(language, "terminal_rows", command=format_rows_command(one.yours[0], folder))
        console.print(line, style="dim", soft_wrap=True)


def format_rows_command(reference: str, folder: Path) -> str:
    """Format the `yakujo trade explain --rows` command, shell-quoted as a reference may hold anything."""
    where = () if folder == HERE else (str(folder),)
    return shlex.join(["yakujo", "trade", "explain", escape_controls(reference), *where, "--rows"])


def _print_rows(found: Sequence[TradeExplanation]) -> None:
    """Print the corrected rows in file form. Raises TraceNotFoundError if there are none."""
    ready = [each for one in found for each in one.rows]
    if not ready:
        text = (
            "no corrected rows can be generated for this trade: correct it in your own system, as `yakujo "
            "trade explain` without --rows explains"
        )
        raise TraceNotFoundError(text)
    for each in ready:
        print(*filter(None, (each.header, each.row)), sep="\n")


def _sides(one: TradeExplanation, language: str) -> str:
    """Name the viewing institution and each side's reference."""
    codes = {Kind.NEARLY: "terminal_not_paired", Kind.PROCESSING: "terminal_processing"}
    code = next(
        (codes[kind] for kind in codes if (one.cause or "").startswith(kind)), "terminal_nothing_sent"
    )
    nothing = render(language, "terminal_affirmed" if one.status in ONCE_AGREED else code)
    own, theirs = one.yours[:1] or (nothing,), one.theirs[:1] or (nothing,)
    return escape_controls(f"{one.institution}: {own[0]}; {one.counterparty}: {theirs[0]}")


def _figures(one: TradeExplanation, language: str) -> Table:
    """Format both sides' figures, the viewer's first."""
    table, nothing = Table.grid(padding=(0, 3)), render(language, "no_value")
    for place in range(3):
        table.add_column(justify="left" if not place else "right")
    table.add_row("", render(language, "party_you"), escape_controls(one.counterparty), style="dim")
    count = len(one.figures)
    shown = count if count <= FIGURES_MAX else FIGURES_MAX - 1
    for figure in one.figures[:shown]:
        is_percent = figure.field == "price" and one.bond is not None
        values = [
            escape_controls(
                format_price(value, is_bond=True)
                if value and is_percent
                else format_value(figure.field, value or nothing, one.currency)
            )
            for value in (figure.yours, figure.theirs)
        ]
        if language == "ja" and figure.field in DAYS:
            values = list(map(with_slashes, values))
        table.add_row(_name(figure, language), *values)
    if more := count - shown:
        table.add_row(render(language, "terminal_more_figures", count=more), "", "")
    return table


def _name(figure: FigurePair, language: str) -> str:
    name = choose_translation(for_screen(figure.name), language)
    if figure.account is None:
        return name
    return render(language, "terminal_fund_figure", field=name, account=escape_controls(figure.account))


def _acts(one: TradeExplanation, language: str) -> str:
    """Return the sentence that says who must act, and how."""
    if one.whose is None:
        return ""
    whose, step = (
        choose_translation(words, language) if words is not None else "" for words in (one.whose, one.step)
    )
    return render(language, "terminal_acts", party=whose, step=step).rstrip()
