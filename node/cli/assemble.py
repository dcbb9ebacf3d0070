"""`yakujo network assemble`: build the network file from a plan and the founders' cards."""

from pathlib import Path
from typing import Annotated

import typer

from node.cli.options import make_console
from node.consortium.setup.cards import SetupError, load_card
from node.consortium.setup.genesis import assemble_network
from node.consortium.setup.node_folder import NETWORK_FILE, write_toml
from node.consortium.setup.shipped_markets import with_shipped_markets
from node.core.base.toml_files import read_toml
from node.operations.governance.code_validation import plan_faults


def assemble(
    plan: Annotated[
        Path, typer.Argument(metavar="PLAN", help="The network plan, without keys, such as conf/plan.toml.")
    ],
    cards: Annotated[list[Path], typer.Argument(metavar="CARD", help="The SP.member.toml of every founder.")],
    *,
    output: Annotated[Path, typer.Option(metavar="FILE", help="Where to write the network file.")] = Path(
        NETWORK_FILE
    ),
) -> None:
    """Build the network file from a plan and the founders' cards, and print the network's id.

    Each founder runs this command independently, with the same plan and the same cards in any order. Compare
    the id with the other founders over another channel: equal ids mean equal files. Then run
    `yakujo network sign`.
    """
    if output.exists():
        raise SetupError(f"{output} exists and is not overwritten: name another file with --output")
    planned = with_shipped_markets(read_toml(plan, SetupError))
    network = assemble_network(planned, [load_card(card) for card in cards])
    if network.replicas > len(cards):
        given = ", ".join(member.sp for member in network.members)
        raise SetupError(
            f"{plan} has replicas = {network.replicas}, but only {given} gave cards: give all members' cards"
        )
    if faults := [f"{plan}: {fault}" for fault in plan_faults(network)]:
        raise SetupError("\n".join(faults))
    write_toml(output, network)
    make_console().print(f"{output}: {len(network.members)} members, {len(network.institutions)} firms")
    make_console().print(f"network id {network.id.hex()}")
