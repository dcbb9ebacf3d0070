"""`yakujo decisions`, `yakujo approve` and `yakujo withdraw`."""

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from adapters.secret_files import passphrase_in
from node.commands.options import (
    HERE,
    PATIENCE,
    AsJson,
    Folder,
    NoWait,
    Output,
    PassphraseFile,
    Wait,
    print_json,
    readable_settings,
    screen,
    settings_in,
)
from node.commands.plain_table import print_whole
from node.commands.stated import write_and_tell
from node.commands.told import submit_and_tell
from node.governance.decisions import Decisions, DecisionShown, decisions_of, proposal_of
from node.governance.documents import agreed_document
from node.governance.statements import as_said_by, taking_back
from node.inspection.view import reading
from node.keys.identity import Identity, load_identity
from node.network.act import Act, Agreement, Joint, Withdraw
from node.network.act_words import briefly, short_contract
from node.register.proposals import State
from node.register.register import Register
from node.register.stored import stored_register
from node.setup.cards import SetupError

SHORT_DIGITS = 12

Named = Annotated[
    str,
    typer.Argument(
        metavar="ID",
        help="The proposal's id, or its first digits, from `yakujo decisions`.",
        show_default=False,
    ),
]
AsInstitution = Annotated[
    Path | None,
    typer.Option(
        "--identity",
        metavar="IDENTITY",
        help="Write the statement of the institution whose identity is in this folder, instead of "
        "voting as a member.",
        show_default=False,
    ),
]


def decisions(folder: Folder = HERE, *, as_json: AsJson = False) -> None:
    """List proposals and decisions: who voted, how many votes are needed, and when each takes effect.

    It also shows which matching version (contract) judges which entries, what each member has installed, how
    many members must vote for each kind of decision, the network's deadlines and its markets. It shows the
    ledger as far as this node has applied it. `yakujo prove decision:ID` exports the proofs.
    """
    with reading(readable_settings(folder)) as view:
        found = decisions_of(view)
    if as_json:
        print_json(found)
    else:
        show(found, screen())


def approve(
    name: Named,
    folder: Folder = HERE,
    *,
    identity: AsInstitution = None,
    output: Output = None,
    passphrase_file: PassphraseFile = None,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Approve a pending proposal: as this member, or with --identity as an institution.

    Read the proposal first with `yakujo decisions`, and the document that it names with `yakujo document`.
    Exit code 1: the approval does not count, or is not on the ledger yet.
    """
    settings = settings_in(folder)
    with reading(settings) as view:
        register = stored_register(view.connection, view.network)
        proposal = proposal_of(register, name, pending=True)
    if isinstance(proposal.act, Joint) != (identity is not None):
        who = (
            "its two institutions to approve: give --identity"
            if identity is None
            else "members to approve: leave out --identity"
        )
        raise SetupError(f"{proposal.id[:SHORT_DIGITS]} is for {who}")
    if identity is not None and isinstance(proposal.act, Joint):
        if isinstance(proposal.act, Agreement):
            with reading(settings) as view:
                agreed_document(view, proposal.act)
        own = load_identity(identity, passphrase_in(passphrase_file))
        number = _next_number(register, own)
        write_and_tell(as_said_by(own, proposal.act, view.network, number), output)
        return
    act: Act = proposal.act  # type: ignore[assignment] # the register holds acts of the union alone
    submit_and_tell(settings, act, 0 if no_wait else wait, as_json=as_json)


def withdraw(
    name: Named,
    folder: Folder = HERE,
    *,
    identity: AsInstitution = None,
    output: Output = None,
    passphrase_file: PassphraseFile = None,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Withdraw the vote of this member, or with --identity of an institution, from a pending proposal."""
    settings = settings_in(folder)
    with reading(settings) as view:
        register = stored_register(view.connection, view.network)
        proposal = proposal_of(register, name, pending=True)
    if identity is not None:
        own = load_identity(identity, passphrase_in(passphrase_file))
        write_and_tell(taking_back(own, proposal.id, view.network, _next_number(register, own)), output)
        return
    submit_and_tell(settings, Withdraw(proposal=proposal.id), 0 if no_wait else wait, as_json=as_json)


def _next_number(register: Register, identity: Identity) -> int:
    return register.next_number(identity.lei)


def show(found: Decisions, console: Console) -> None:
    """Print the proposals, matching versions, quorums, deadlines and markets as text."""
    names, rows = ("id", "what", "said by", "state", "holds from"), []
    for one in found.decisions:
        said = ", ".join(f"{word.by} at {word.position}" for word in one.said) or "-"
        since = str(one.effective_from) if one.effective_from is not None else "-"
        rows.append((one.id[:SHORT_DIGITS], briefly(one.act), said, _state(one), since))
    if rows:  # fingerprints stand whole, also in a narrow window: people compare them before they vote
        print_whole(console, names, rows, words=len(names), again=1)
    for choice in found.contracts:
        contract = (
            short_contract(choice.contract) if choice.contract is not None else "no matching version: stopped"
        )
        console.print(f"entries from number {choice.since} on: {contract}")
    for sp, ids in found.installed.items():
        console.print(f"{sp} has {', '.join(map(short_contract, ids)) or 'no contract'}", soft_wrap=True)
    for kind, quorum in found.quorums.items():
        console.print(f"{kind} needs {quorum}")
    for deadlines in found.deadlines:
        console.print(f"deadlines of the network: {deadlines}", soft_wrap=True)
    for market in found.markets:
        console.print(market, soft_wrap=True)


def _state(one: DecisionShown) -> str:
    if one.state is State.PENDING:
        return f"pending: {len(one.said)} of {one.needed}"
    return f"{one.state.value} at {one.ended}"
