"""`yakujo trade history`: show the history of a trade or message."""

from collections.abc import Iterable
from pathlib import Path
from typing import Annotated

import typer

from adapters.clock import current_time
from node.cli.market_clock import MarketClock
from node.cli.options import HERE, AsJson, Folder, load_lenient_settings, make_console, print_json
from node.cli.trace_detail import print_trace
from node.cli.trace_summary import Line, print_timeline, print_trace_summary
from node.cli.trade_texts import describe_origin
from node.core.base.private_file import name_file_in_errors
from node.core.store.archived_days import skip_if_unreadable
from node.pipeline.trade_view.trade_ids import find_parties
from node.reporting.inspection.rejections import read_rejection_texts
from node.reporting.inspection.store_reader import StoreReader, open_reader
from node.reporting.inspection.trade_trace import iter_raw_files
from node.reporting.inspection.trade_trace import trace as traced
from node.reporting.inspection.user_activity import UserActivity
from node.web.api.trade_explanation import explain_with_approvals
from node.workflow.users.guest_users import is_entered, split_login


def trace(
    name: Annotated[
        str,
        typer.Argument(
            metavar="REF",
            help="A client's reference, the id of a trade or delivery, the SHA-256 of raw bytes, "
            "raw:12 for a received message, or position:34 for an entry of the ledger.",
        ),
    ],
    folder: Folder = HERE,
    *,
    canonical: Annotated[bool, typer.Option("--canonical", help="Show all parsed fields.")] = False,
    full: Annotated[
        bool, typer.Option("--full", help="Show each message and answer in full, and what was skipped.")
    ] = False,
    save: Annotated[
        Path | None,
        typer.Option(metavar="DIRECTORY", help="Write all raw messages and answers to this folder."),
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Show a trade's status, reasons and history, or why a message was rejected.

    With --full it shows each message as received and as parsed, its entry number on the ledger, the results,
    and each answer that a client received. Exit code 2: the reference is unknown.
    """
    with open_reader(load_lenient_settings(folder)) as view:
        found = traced(view, name)
        clock = MarketClock(view.network.time_zone)
        refusals = read_rejection_texts(view, [message.source for message in found.messages])
        if save is not None:
            _save(iter_raw_files(view, found), save)
        outcomes = {row.trade: _list_outcomes(view, row.trade) for row in found.trades if not as_json}
        if not as_json:
            found = found.model_copy(
                update={"people": tuple(_name_employer(view, one) for one in found.people)}
            )
        found = view.reveal(found, None)
    if as_json:
        print_json(found)
        return
    console = make_console()
    print_trace_summary(console, found, refusals, outcomes)
    if full or canonical:
        print_trace(console, found, clock, in_full=canonical)
    else:
        print_timeline(console, found, clock)


def _list_outcomes(view: StoreReader, trade: str) -> list[Line]:
    """List who sent a guest's side, and the outcome that each of this provider's firms sees on the page."""
    lines = [("guest's side", origin)] if (origin := describe_origin(view, trade)) else []
    served = view.network_state.served_by(view.settings.sp).difference(view.network_state.now.sponsors)
    for lei in (one for one in find_parties(view.connection, trade) or () if one in served):
        with skip_if_unreadable(view.connection):
            if found := explain_with_approvals(view, lei, trade, current_time()):
                text = " ".join(one.en for one in (found.reason, found.outcome.turn) if one)
                lines.append(("outcome", view.reveal(f"for {found.institution}: {text}", None)))
    return lines


def _name_employer(view: StoreReader, one: UserActivity) -> UserActivity:
    """Name the sponsor as the firm of a user who has acted for its guest."""
    if (guest := view.network_state.guests.get(one.lei)) is None:
        return one
    if not is_entered(one.person):
        return one.model_copy(update={"person": ""})  # the login only repeats the address
    firm = f"{view.name_of(guest.sponsor)}, for {one.institution}"
    return one.model_copy(update={"person": split_login(one.person)[0], "institution": firm})


def _save(files: Iterable[tuple[str, bytes]], folder: Path) -> None:
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    for name, raw in files:
        with name_file_in_errors(folder / name):
            (folder / name).write_bytes(raw)
