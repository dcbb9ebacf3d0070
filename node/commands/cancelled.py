"""`yakujo cancelled`: record a cancellation that a custodian confirmed outside Yakujo."""

from typing import Annotated

import typer

from node.base.exit_codes import FOUND
from node.commands.options import HERE, PATIENCE, Folder, NoWait, Wait, screen, settings_in
from node.governance.act_submission import submit_entries
from node.governance.custodian_notes import heard_by_telephone
from node.inspection.view import reading


def cancelled(
    reference: Annotated[
        str,
        typer.Argument(
            metavar="REFERENCE",
            help="The reference of the instruction, or of the message that cancels it.",
            show_default=False,
        ),
    ],
    folder: Folder = HERE,
    *,
    person: Annotated[
        str,
        typer.Option(
            metavar="NAME", help="The full name of who has heard it from the custodian.", show_default=False
        ),
    ],
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
) -> None:
    """Record that a custodian has cancelled an instruction, if it does not answer the cancellation itself.

    The institution's other SPs are informed too. The replacement instruction is then sent.
    """
    settings = settings_in(folder)
    with reading(settings) as view:
        entries = heard_by_telephone(view, reference, person)
    landed = submit_entries(settings, entries, 0 if no_wait else wait)
    where = "on the ledger" if landed else "in the outbox, not on the ledger yet"
    screen().print(f"{reference} is cancelled, says {person}: {where}")
    raise typer.Exit(0 if landed or no_wait else FOUND)
