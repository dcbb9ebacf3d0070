"""`yakujo node quarantine`: show and confirm the steps that end a node's quarantine."""

from pathlib import Path
from shlex import quote
from typing import Annotated

import typer

from adapters.formats.delimited.rows import FileRejectedError
from node.cli.backup import back_up_again
from node.cli.market_clock import MarketClock
from node.cli.options import HERE, Folder, ask_if_missing, load_node_settings, make_console
from node.cli.plain_table import print_wide_table
from node.cli.prose import print_prose
from node.consortium.setup.settings import SettingsError
from node.core.base.exit_codes import FOUND
from node.core.base.list_files import read_list_file
from node.core.keys.file_format import lock_key_folder
from node.operations.recovery.quarantine_steps import (
    confirm_steps,
    list_held_instructions,
    list_open_custodians,
    pair_instructions,
)
from node.pipeline.settlement.records.quarantine import Quarantine, read_quarantine, write_quarantine
from node.reporting.inspection.store_reader import StoreReader, open_reader

Users = Annotated[
    list[str] | None,
    typer.Option(metavar="LEI", help="This firm's users are right; the provider's name for its own."),
]
Ssis = Annotated[list[str] | None, typer.Option(metavar="LEI", help="This firm's SSIs and funds are right.")]
Custodian = Annotated[
    str | None, typer.Option(metavar="CLIENT", help="The custodian that gave --references.")
]
References = Annotated[
    Path | None,
    typer.Option(metavar="FILE", help="Its live instructions with their terms, as CSV, Excel or text."),
]
Person = Annotated[str | None, typer.Option(metavar="NAME", help="The full name of the person who confirms.")]

_COLUMNS = ("held instruction", "fund", "ISIN", "side", "quantity", "amount", "settles", "own account")
_ENDED = "The quarantine has ended. `yakujo trade breaks` lists what other checks still hold."


def quarantine(
    folder: Folder = HERE,
    *,
    users: Users = None,
    ssis: Ssis = None,
    custodian: Custodian = None,
    references: References = None,
    person: Person = None,
) -> None:
    """Show or confirm the steps that end a quarantine.

    A node that may have lost the end of its ledger holds instructions and signs nobody in. A firm's users can
    sign in after --users. An instruction leaves once its custodian is compared and its firms' SSIs are
    confirmed. --users and --ssis may be repeated. Exit code 1, without options: steps are open.
    """
    settings = load_node_settings(folder)
    if (custodian is None) != (references is None):
        raise SettingsError("give --custodian and --references together; the file may be empty")
    steps = {"users": users or [], "ssis": ssis or [], "custodian": [custodian] if custodian else []}
    if is_confirming := any(steps.values()):
        person = ask_if_missing((person or "").strip() or None, "--person", "the name of who confirms")
    with open_reader(settings) as view:
        with lock_key_folder(settings.keys_folder):  # so that two commands do not lose each other's steps
            state = read_quarantine(settings.data_folder)
            was_open = state is not None and not state.has_ended
            if state is not None and was_open and is_confirming:
                for step, names in steps.items():
                    state = confirm_steps(settings, state, person or "", step, names)
                if custodian and references:
                    state = _compare(view, state, custodian, references)
                write_quarantine(settings.data_folder, state)
        if state is not None and not state.has_ended:
            _print_steps(view, state, quote(str(folder)))
            raise typer.Exit(0 if is_confirming else FOUND)
    print_prose(_ENDED if state else "There is no quarantine.")
    if was_open:
        back_up_again(folder, "no earlier one has the confirmed steps")


def _compare(view: StoreReader, state: Quarantine, custodian: str, file: Path) -> Quarantine:
    try:
        raw = read_list_file(file, SettingsError, view.network_state.now.find_charset())
        after = pair_instructions(view, state, custodian, raw)
    except FileRejectedError as error:
        raise SettingsError("\n".join(f"{file}: {one.text}" for one in error.problems)) from error
    new = after.known_as.keys() - state.known_as.keys()
    print_prose(f"Held instructions that {custodian} already has, and does not get again: {len(new):,}.")
    return after


def _print_steps(view: StoreReader, state: Quarantine, folder: str) -> None:
    zone, command = view.network.time_zone, f"  yakujo node quarantine {folder} --person NAME"
    since = f"{MarketClock(zone).at(state.since)} {zone}" if state.since else "the founding"
    print_prose(f"In quarantine: anything since {since} may be lost.")
    for lei in state.users:
        name = lei if lei == state.sp else view.name_of(lei)
        print_prose(f"Check `yakujo user list` with {name}, and remove its leavers. Then:")
        print(f"{command} --users {lei}")
    for lei in state.ssis:
        print_prose(f"Have {view.name_of(lei)} repeat its changes of SSIs and funds. Then:")
        print(f"{command} --ssis {lei}")
    if custodians := list_open_custodians(view.settings, state):
        print_prose("Have clients resend all messages since that time, also those with a receipt.")
    for name in custodians:
        print_prose(
            f"Ask {name} for the instructions that it has received since, and not cancelled, with reference, "
            "ISIN, direction, quantity, amount, settlement date and account. Then:"
        )
        print(f"{command} --custodian {name} --references FILE")
    rows = [
        (
            *(one.reference, one.account.code, one.terms.instrument.isin or "", one.terms.side.value),
            *(f"{one.quantity:,}", f"{one.net.amount:,} {one.net.currency}", str(one.terms.settlement_date)),
            one.own_account,
        )
        for one in (record.instruction for record in list_held_instructions(view.connection))
        if one.reference not in state.known_as
    ]
    if rows:
        print_wide_table(make_console(), _COLUMNS, rows, words=4, again=1)
