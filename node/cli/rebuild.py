"""`yakujo ledger rebuild`: start a new generation of the ledger's stream from the nodes' archives."""

import sys
from pathlib import Path
from typing import Annotated

import typer
from pydantic import BaseModel, ConfigDict
from rich.table import Table

from node.cli.backup import back_up_at_start
from node.cli.options import HERE, AsJson, Folder, load_node_settings, make_console, print_json
from node.cli.prose import print_prose
from node.consortium.network.loader import load_network
from node.consortium.setup.settings import EmbeddedLedger, NodeSettings, SettingsError
from node.operations.proofs.check import join_names
from node.operations.recovery.generation import FIRST, Generation, majority_size, members_at
from node.operations.recovery.rebuild import (
    adopt_generation,
    inspect_archive,
    propose_generation,
    sign_generation,
)
from node.pipeline.settlement.records.quarantine import read_quarantine

ToPropose = Annotated[
    Path | None,
    typer.Option(
        "--propose", metavar="FILE", help="Write a signed statement of this node's archive to this file."
    ),
]
ToSign = Annotated[
    Path | None,
    typer.Option(
        "--sign", metavar="FILE", help="Compare this file with the archive and add this member's signature."
    ),
]
ToApply = Annotated[
    Path | None,
    typer.Option(
        "--apply", metavar="FILE", help="Apply this file, which more than half of the members have signed."
    ),
]
ForSizes = Annotated[
    list[int] | None,
    typer.Option(
        "--for-size",
        min=1,
        metavar="ENTRIES",
        help="With --propose: make a much shorter archive of this size comparable. Repeatable.",
    ),
]
Number = Annotated[
    int | None,
    typer.Option(
        "--generation",
        min=FIRST + 1,
        help="With --propose: the generation's number, if a member has already signed another "
        "proposal for the next one.",
    ),
]


class RebuildStatus(BaseModel):
    """The output of `yakujo ledger rebuild`: the extent of an archive, or the content of a statement.

    generation: the node's, or the statement's. statement: its digest. needed: how many of `members` must
    sign. aside: where the server's old data was moved.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    sp: str
    generation: int
    sequence: int
    size: int
    root: str
    statement: str | None = None
    signed_by: tuple[str, ...] = ()
    members: tuple[str, ...] = ()
    needed: int | None = None
    aside: Path | None = None


def rebuild(
    folder: Folder = HERE,
    *,
    to_propose: ToPropose = None,
    to_sign: ToSign = None,
    to_apply: ToApply = None,
    sizes: ForSizes = None,
    number: Number = None,
    as_json: AsJson = False,
) -> None:
    """Start a new generation of the ledger's stream after most servers have permanently lost their data.

    The nodes' archives hold the ledger, and the new stream is filled from them. First stop all nodes. Without
    options the command shows how far this node's archive reaches. The member with the highest sequence runs
    --propose. The others add their signatures to the same file with --sign. Each member then runs --apply and
    starts its node. A server's old data is moved to another folder, never deleted. If most servers still have
    their data, you do not need this command: the others recover from them.
    """
    settings = load_node_settings(folder)
    if len([step for step in (to_propose, to_sign, to_apply) if step is not None]) > 1:
        raise SettingsError("--propose, --sign and --apply are three separate steps: give one of them")
    if to_propose is None and (sizes or number is not None):
        raise SettingsError("--for-size and --generation are for --propose: add it, or leave them out")
    if to_propose is not None:
        done = _stated(settings, propose_generation(settings, to_propose, sizes or (), number))
        following = _signing(folder, to_propose, done)
    elif to_sign is not None:
        done = _stated(settings, sign_generation(settings, to_sign, _warn_of_lost_archive))
        following = _signing(folder, to_sign, done)
    elif to_apply is not None:
        entered = adopt_generation(settings, to_apply)
        done = _stated(settings, entered.generation).model_copy(update={"aside": entered.aside})
        following = _starting(settings, folder, done)
    else:
        done, following = _looked(settings), _COMPARING.format(folder=folder)
    if as_json:
        print_json(done)
    else:
        _print(done, following)
    if to_apply is not None:
        print_prose(back_up_at_start(settings), stderr=as_json)


def _warn_of_lost_archive() -> None:
    """Warn that signing without an archive may lose blocks. At a terminal, ask for confirmation."""
    make_console(stderr=True).print(_LOST)
    if sys.stdin.isatty():
        typer.confirm("Sign it anyway?", abort=True, err=True)


def _looked(settings: NodeSettings) -> RebuildStatus:
    current, archive = inspect_archive(settings)
    return RebuildStatus(
        sp=settings.sp,
        generation=current,
        sequence=archive.sequence,
        size=archive.size,
        root=archive.root,
    )


def _stated(settings: NodeSettings, generation: Generation) -> RebuildStatus:
    statement = generation.statement
    members = tuple(members_at(generation, load_network(settings.network_file)))
    return RebuildStatus(
        sp=settings.sp,
        generation=statement.generation,
        sequence=statement.sequence,
        size=statement.size,
        root=statement.root,
        statement=statement.digest,
        signed_by=tuple(one.sp for one in generation.signatures),
        members=members,
        needed=majority_size(len(members)),
    )


def _signing(folder: Path, file: Path, done: RebuildStatus) -> str:
    """Return the next steps after signing."""
    if (lacking := (done.needed or 0) - len(done.signed_by)) > 0:
        others = join_names([sp for sp in done.members if sp not in done.signed_by])
        return f"Next: {lacking} more of {others} must sign.\n  yakujo ledger rebuild FOLDER --sign {file}"
    return (
        f"Enough members have signed. Next, at every node:\n  yakujo ledger rebuild {folder} --apply {file}"
    )


def _starting(settings: NodeSettings, folder: Path, done: RebuildStatus) -> str:
    """Return the next steps after the new generation is applied."""
    lines = [f"{settings.sp} uses generation {done.generation} from its next start."]
    if (state := read_quarantine(settings.data_folder)) is not None and not state.has_ended:
        lines.append(
            f"Blocks may be lost, so the node starts in quarantine: see `yakujo node quarantine {folder}`."
        )
    if not isinstance(settings.ledger, EmbeddedLedger):
        lines.append(_OWN_SERVER)
    return "\n".join([*lines, _START.format(folder=folder)])


_LOST = """\
This node has lost its archive, so it has nothing to compare the file with. If
a member's archive is longer than the file says, this signature can lose its
last blocks. Sign only once `yakujo ledger rebuild` has been run at every other member,
and the one with the highest sequence has proposed."""
_COMPARING = """\
Next: compare the sequences of all members. The highest one proposes, the others sign:
  yakujo ledger rebuild {folder} --propose generation-statement.toml
  yakujo ledger rebuild {folder} --sign generation-statement.toml"""
_OWN_SERVER = """\
You run its nats-server yourself: stop it, move its JetStream store_dir aside, give the cluster another name,
the same at all members, and start it empty."""
_START = """\
Next, start the node. Once each replica's server runs, the stream is created and filled from the archives:
  yakujo run {folder}"""


def _print(done: RebuildStatus, following: str) -> None:
    console = make_console()
    table = Table(show_header=False, box=None, pad_edge=False)
    rows = [
        ("generation", str(done.generation)),
        ("sequence", f"{done.sequence:,} blocks"),
        ("size", f"{done.size:,} entries"),
        ("root", done.root),
    ]
    if done.statement is not None:
        signed = f"{join_names(done.signed_by)}; {done.needed} of {join_names(done.members)} must sign"
        rows += [
            ("statement", f"{done.statement} (compare it with the other members)"),
            ("signed by", signed),
        ]
    if done.aside is not None:
        rows.append(("moved aside", str(done.aside)))
    for name, value in rows:
        table.add_row(name, value)
    console.print(table, soft_wrap=True)
    console.print(following, soft_wrap=True)
