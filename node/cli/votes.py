"""`yakujo network admit`, `remove` and `replace-key`: votes that need a majority of members."""

from pathlib import Path
from typing import Annotated

import typer

from node.cli.backup import back_up_again
from node.cli.governance_submit import submit_and_exit
from node.cli.invite import prepare_admission, repeat_admission
from node.cli.options import HERE, PATIENCE, AsJson, Folder, NoWait, Wait, load_node_settings
from node.cli.prose import print_prose
from node.consortium.network.act import AdmitMember, RemoveMember, ReplaceMemberKey
from node.consortium.setup.cards import load_card, validate_sp_name

_BACKUP_REASON = "a recovery needs the members' addresses"
Card = Annotated[Path, typer.Argument(metavar="CARD", help="The provider's card, SP.member.toml.")]


def admit(
    card: Card,
    folder: Folder = HERE,
    *,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Vote to admit a provider as a member.

    It becomes a member once more than half of the members have voted for the same card. Compare the card's
    fingerprint with the provider over another channel. Exit code 1: the vote does not count, or is not on the
    ledger yet. With a card from `yakujo network join`, the command adds the provider's address to `routes`
    and reloads the settings, and casts the deciding vote only once the provider's node has caught up. It then
    takes a backup, into the directory of the last one. A node that was invited with --own needs only its
    member's vote, and need not run yet.
    """
    candidate = load_card(card)
    act = AdmitMember(member=candidate.member)
    if candidate.address and (text := repeat_admission(folder, act, candidate.address)) and not as_json:
        print_prose(text)
        back_up_again(folder, _BACKUP_REASON)
        return
    prepare_admission(folder, act, candidate.address, 0 if no_wait else wait)
    try:
        submit_and_exit(load_node_settings(folder), act, 0 if no_wait else wait, as_json=as_json)
    except typer.Exit:
        back_up_again(folder, _BACKUP_REASON)
        raise


def remove(
    sp: Annotated[str, typer.Argument(metavar="SP", help="The member's name.")],
    folder: Folder = HERE,
    *,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Vote to remove a member.

    Once more than half of the members have voted for it, the nodes skip its blocks and its delegations end.
    Before a node votes against its own provider, the command asks for confirmation if run at a terminal. Exit
    code 1: the vote does not count, or is not on the ledger yet. A member removes its added nodes alone.
    """
    act = RemoveMember(sp=validate_sp_name(sp))
    submit_and_exit(load_node_settings(folder), act, 0 if no_wait else wait, as_json=as_json)


def replace_key(
    card: Annotated[Path, typer.Argument(metavar="CARD", help="The card that `yakujo keys renew` wrote.")],
    folder: Folder = HERE,
    *,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Vote to replace a member's signing key.

    The new key applies once more than half of the members have voted for the same card. Compare the card's
    fingerprint with the member over another channel. Exit code 1: the vote does not count, or is not on the
    ledger yet. A member replaces the keys of its added nodes alone.
    """
    member = load_card(card).member
    act = ReplaceMemberKey(sp=member.sp, signing_key=member.signing_key)
    submit_and_exit(load_node_settings(folder), act, 0 if no_wait else wait, as_json=as_json)
