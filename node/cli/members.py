"""`yakujo network members`: list members, delegations, open votes and governance history."""

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from node.cli.options import HERE, AsJson, Folder, load_lenient_settings, make_console, print_json
from node.cli.plain_table import print_wide_table
from node.consortium.network.act_descriptions import shorten_description
from node.operations.governance.membership import GovernanceActInfo, Membership, read_membership
from node.operations.governance.signing_base import write_snapshot
from node.reporting.inspection.store_reader import open_reader


def members(
    folder: Folder = HERE,
    *,
    snapshot: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE",
            help="Also write the network's state to this file, for --network of an offline signer.",
        ),
    ] = None,
    as_json: AsJson = False,
) -> None:
    """List the members, delegations, open votes and all past governance acts.

    It shows the ledger as far as this node has applied it. Keys are shown as fingerprints.
    """
    with open_reader(load_lenient_settings(folder)) as view:
        found = read_membership(view)
        if snapshot is not None:
            write_snapshot(view, snapshot)
    if as_json:
        print_json(found)
    else:
        print_membership(found, make_console())


def print_membership(found: Membership, console: Console) -> None:
    """Print the members, institutions, open votes and governance history as tables."""
    console.print(f"{found.name}, {len(found.members)} members, {found.size} entries", soft_wrap=True)
    console.print(f"network id {found.network}")
    _print_table(
        console,
        ("member", "signs with", "acts for"),
        [(one.sp, one.key, " ".join(one.acts_for) or "-") for one in found.members],
    )
    if added := [(one.sp, one.owner, one.key, " ".join(one.acts_for) or "-") for one in found.added_nodes]:
        _print_table(console, ("added node", "of", "signs with", "acts for"), [*added])
    _print_table(
        console,
        ("firm", "identity", "next statement", "providers", "name"),
        [
            (
                one.lei,
                one.identity,
                str(one.next_number),
                ", ".join(f"{d.sp} until {d.until}" if d.until else d.sp for d in one.delegations) or "-",
                one.name,
            )
            for one in found.institutions
        ],
    )
    for vote in found.pending:
        console.print(
            f"vote: {shorten_description(vote.act)}: voted for by "
            f"{', '.join(vote.voted) or 'no member'}, {vote.needed} needed"
        )
    if found.history:
        _print_table(
            console,
            ("position", "by", "day", "act", ""),
            [
                (str(one.position), one.sp, one.day.isoformat(), shorten_description(one.act), _state(one))
                for one in found.history
            ],
        )


def _print_table(console: Console, names: tuple[str, ...], rows: list[tuple[str, ...]]) -> None:
    """Print a table that never breaks LEIs or fingerprints, because users compare them."""
    print_wide_table(console, names, rows, words=len(names), again=1)


def _state(act: GovernanceActInfo) -> str:
    if act.fault:
        return f"does not count: {act.fault}"
    return "in force" if act.in_effect else "a vote"
