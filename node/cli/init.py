"""`yakujo init`: create a node's folder, for a trial, a lone provider or a network member."""

import sys
from pathlib import Path
from typing import Annotated

import typer

from adapters.secret_files import read_secret
from node.cli.options import ask_if_missing
from node.cli.prose import print_prose
from node.consortium.network.act_descriptions import fingerprint
from node.consortium.setup.cards import SetupError, link_card, make_member
from node.consortium.setup.lone_network import NewProvider, found_alone
from node.consortium.setup.trial import FIRST_PORT, make_trial, write_example_files

Alone = Annotated[bool, typer.Option("--alone", help="Found a production network with one member.")]
Name = Annotated[str | None, typer.Option(help="With --alone: the network's name.")]
TimeZone = Annotated[
    str | None, typer.Option(help="With --alone: the time zone of trade dates, such as Asia/Tokyo.")
]
Host = Annotated[str | None, typer.Option(help="With --alone: where later members reach this machine.")]
MirrorFolder = Annotated[
    Path | None,
    typer.Option(
        metavar="FOLDER",
        help="With --alone: a folder on another machine, for a live copy of the ledger; or none.",
    ),
]
Sponsors = Annotated[
    list[str] | None,
    typer.Option(metavar="LEI", help="With --alone: a firm that may add guests. Repeatable."),
]
FirstPort = Annotated[
    int,
    typer.Option(
        min=1024,
        max=65_533,
        help="With --trial or --alone: the first of three ports. The page's is 1,000 higher.",
    ),
]


def init(
    folder: Annotated[Path, typer.Argument(metavar="FOLDER", help="The node's folder, created if needed.")],
    *,
    member: Annotated[
        bool,
        typer.Option("--member/--trial", help="Create a member's keys and card, or a trial network."),
    ] = False,
    alone: Alone = False,
    name: Name = None,
    time_zone: TimeZone = None,
    host: Host = None,
    mirror: MirrorFolder = None,
    sponsor: Sponsors = None,
    sp: Annotated[str, typer.Option(help="The provider's name: a-z, 0-9 and -.")] = "sp1",
    institution: Annotated[
        list[str] | None,
        typer.Option(metavar="LEI", help="With --member: a firm that will use this provider. Repeatable."),
    ] = None,
    bic: Annotated[str | None, typer.Option(help="The provider's BIC; not in a trial.")] = None,
    passphrase_file: Annotated[
        Path | None, typer.Option(metavar="FILE", help="The passphrase that encrypts the keys.")
    ] = None,
    port: FirstPort = FIRST_PORT,
) -> None:
    """Create a node's folder with keys and, with --trial or --alone, a ready-to-run configuration.

    --trial sets up one provider, a broker that sends FIX messages as files, an asset manager that sends CSV
    files, and a web page. --member creates keys/ and SP.member.toml, the card that firms sign and that the
    founders or members of a network need; member.toml is the same file. It also writes plan.toml and
    node.toml as examples to edit. Existing keys and settings are never overwritten. --alone founds a
    production network without firms, and asks at a terminal for missing values.
    """
    if alone:
        if member or institution:
            raise SetupError("--alone cannot be combined with --member or --institution: add firms later")
        bic = ask_if_missing(bic, "--bic", "this provider's BIC")
        provider = NewProvider(sp, bic, host or "127.0.0.1", port, passphrase_file, tuple(sponsor or ()))
        _found(folder, provider, name, time_zone, mirror)
    elif name or time_zone or host or mirror or sponsor:
        raise SetupError("--name, --time-zone, --host, --sponsor and --mirror need --alone")
    elif member:
        _make_member(folder, sp, institution or [], passphrase_file, bic)
    elif institution or bic:
        raise SetupError("--institution and --bic need --member: a trial has its own firms")
    else:
        make_trial(folder, sp, port, passphrase_file)
        print_prose(_WHAT_NEXT.format(folder=folder))


def _found(
    folder: Path, provider: NewProvider, name: str | None, time_zone: str | None, mirror: Path | None
) -> None:
    name = ask_if_missing(name, "--name", "the network's name")
    time_zone = ask_if_missing(time_zone, "--time-zone", "the time zone of trade dates, such as Asia/Tokyo")
    if mirror is None and sys.stdin.isatty():
        mirror = Path(typer.prompt("Enter the mirror, a folder on another machine, or the word none").strip())
    network = found_alone(folder, provider, name, time_zone, mirror)
    print_prose(f"Founded the network {name} in {folder}, with {provider.sp} as its only member.")
    print_prose(f"network id {network.id.hex()}")
    print_prose(f"Next: `yakujo run {folder}`, then `yakujo client add` for each client.")
    print_prose("The ledger has one replica, so schedule `yakujo backup take`.")
    if mirror is None:
        print_prose("Before you activate a client, set mirror_folder in node.toml, or no_mirror = true.")


def _make_member(
    folder: Path, sp: str, leis: list[str], passphrase_file: Path | None, bic: str | None
) -> None:
    card = make_member(folder, sp, leis, read_secret(passphrase_file), bic)
    write_example_files(folder, sp, bic)
    print_prose(_MEMBER_NEXT.format(folder=folder, card=link_card(folder, sp)))
    print_prose(f"{sp} signs with the key {fingerprint(card.member.signing_key)}")
    for lei in card.delegations:
        print_prose(f"The keys of {sp} for {lei}: {card.delegation_fingerprint(lei)}")


_MEMBER_NEXT = """\
Made {folder}/keys and {card}.
Next: its firms sign the card (`yakujo firm delegate`). Then the founders put the card into their network \
file (`yakujo network assemble`), or the members of a running network vote for it (`yakujo network admit`).
Edit {folder}/node.toml, and to found a network {folder}/plan.toml with the others."""

_WHAT_NEXT = """\
Made a trial network in {folder}. Next:
  yakujo check {folder}
  yakujo run {folder}         in this terminal; the rest in another one
  yakujo user trial {folder}  prints a sign-in link for the web page
  cp {folder}/samples/report.fix {folder}/exchange/broker-files/in/
  cp {folder}/samples/allocations.csv {folder}/exchange/manager-cp932/in/
  ls {folder}/exchange/*/out
  yakujo trade history A20261120-1 {folder}"""
