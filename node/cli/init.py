"""`yakujo init`: create a node's folder, for a trial or for a network member."""

from pathlib import Path
from typing import Annotated

import typer

from adapters.secret_files import read_secret
from node.cli.prose import print_prose
from node.consortium.network.act_descriptions import fingerprint
from node.consortium.setup.cards import SetupError, link_card, make_member
from node.consortium.setup.trial import FIRST_PORT, make_trial, write_example_files


def init(
    folder: Annotated[
        Path,
        typer.Argument(metavar="FOLDER", help="The node's folder, created if needed.", show_default=False),
    ],
    *,
    member: Annotated[
        bool,
        typer.Option("--member/--trial", help="Create a member's keys and card, or a trial network."),
    ] = False,
    sp: Annotated[str, typer.Option(help="The service provider's name: a-z, 0-9 and -.")] = "sp1",
    institution: Annotated[
        list[str] | None,
        typer.Option(metavar="LEI", help="With --member: an institution that will use this SP. Repeatable."),
    ] = None,
    bic: Annotated[str | None, typer.Option(help="With --member: the SP's BIC.", show_default=False)] = None,
    passphrase_file: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="The passphrase that encrypts the keys.", show_default=False),
    ] = None,
    port: Annotated[
        int,
        typer.Option(
            min=1024,
            max=65_533,
            help="With --trial: the first of three loopback ports. The page's port is 1,000 higher.",
        ),
    ] = FIRST_PORT,
) -> None:
    """Create a node's folder with keys and, with --trial, a ready-to-run configuration.

    --trial sets up one SP, a broker that sends FIX messages as files, an asset manager that sends CSV files,
    and a web page. --member creates keys/ and SP.member.toml, the card that institutions sign and that the
    founders or members of a network need; member.toml is the same file. It also writes plan.toml and
    node.toml as examples to edit. Existing keys and settings are never overwritten.
    """
    if member:
        card = make_member(folder, sp, institution or (), read_secret(passphrase_file), bic)
        write_example_files(folder, sp, bic)
        print_prose(_MEMBER_NEXT.format(folder=folder, card=link_card(folder, sp)))
        print_prose(f"{sp} signs with the key {fingerprint(card.member.signing_key)}")
        for lei in card.delegations:
            print_prose(f"The keys of {sp} for {lei}: {card.delegation_fingerprint(lei)}")
        return
    if institution or bic:
        raise SetupError("--institution and --bic need --member: a trial has its own institutions")
    make_trial(folder, sp, port, passphrase_file)
    print_prose(_WHAT_NEXT.format(folder=folder))


_MEMBER_NEXT = """\
Made {folder}/keys and {card}.
Next: its institutions sign the card (`yakujo delegate`). Then the founders put the card into their \
network file (`yakujo assemble`), or the members of a running network vote for it (`yakujo admit`).
Edit {folder}/node.toml, and to found a network {folder}/plan.toml with the others."""

_WHAT_NEXT = """\
Made a network of one in {folder}. Next:
  yakujo check {folder}
  yakujo run {folder}         in this terminal; the rest in another one
  yakujo page trial {folder}  prints the address of a page that shows it all
  cp {folder}/samples/report.fix {folder}/exchange/broker-files/in/
  cp {folder}/samples/allocations.csv {folder}/exchange/manager-cp932/in/
  ls {folder}/exchange/*/out
  yakujo trace A20261120-1 {folder}"""
