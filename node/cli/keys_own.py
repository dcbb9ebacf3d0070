"""The `yakujo keys` subcommands for this node's own keys and for readers' keys."""

from pathlib import Path
from typing import Annotated

import typer

from adapters.durable_files import replace_durably
from adapters.secret_files import read_secret, read_secret_text
from node.cli.backup import back_up_again
from node.cli.host_role import refuse_on_standby
from node.cli.options import (
    HERE,
    AsJson,
    Folder,
    PassphraseFile,
    load_owner_settings,
    make_console,
    print_json,
)
from node.cli.plain_table import print_wide_table
from node.consortium.network.act_descriptions import fingerprint
from node.consortium.setup.cards import CARD_FILE, MemberCard, build_card, check_names, link_card, load_card
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.node_folder import NODE_FILE, write_toml
from node.consortium.setup.settings import NodeSettings, SettingsError, load_settings
from node.core.keys.errors import WrappingError
from node.core.keys.files import (
    KEY_FILE,
    NEXT_FOLDER,
    add_institution,
    create_keys,
    load_keys,
    load_next_key,
    rewrap,
)
from node.core.keys.grantee import CARD_FILE as READER_CARD_FILE
from node.core.keys.grantee import create_grantee
from node.core.keys.pkcs11 import TokenLocation, make_token_key
from node.core.keys.wrapping import Protection
from node.reporting.inspection.key_list import KeyList, build_key_list
from node.reporting.inspection.store_reader import open_reader

NEXT_CARD_FILE = "member.next.toml"


def key_list(folder: Folder = HERE, *, as_json: AsJson = False) -> None:
    """List a node's keys and the days whose messages it can read.

    Keys are shown as fingerprints. Compare them with those that the members and firms have received.
    """
    settings = load_owner_settings(folder)
    wrapping = load_key_protection(settings)
    keys = load_keys(settings.keys_folder, wrapping)
    with open_reader(settings) as view:
        found = build_key_list(view, keys, load_next_key(settings.keys_folder, wrapping))
    if as_json:
        print_json(found)
    else:
        _print(found)


def add(
    folder: Folder = HERE,
    *,
    institution: Annotated[str, typer.Option(metavar="LEI", help="A firm of the network.")],
) -> None:
    """Create keys for another firm and add them to the provider's card, so that it can delegate.

    Then the firm runs `yakujo firm delegate`, and any member runs `yakujo firm submit`. A running node loads
    the keys with that delegation, or with `yakujo reload`. The command takes a backup, into the directory of
    the last one.
    """
    refuse_on_standby(folder)
    keys = add_keys(folder, load_owner_settings(folder), institution).delegation_fingerprint(institution)
    make_console().print(f"{folder / CARD_FILE}: keys for {institution}, {keys}")
    back_up_again(folder, "a node that is recovered without these keys cannot read the firm's trades")


def add_keys(folder: Path, settings: NodeSettings, institution: str) -> MemberCard:
    """Create the SP's keys for an institution, and return its rewritten card."""
    check_names(settings.sp, [institution])
    keys = add_institution(settings.keys_folder, institution, load_key_protection(settings))
    path = folder / CARD_FILE
    bic = load_card(path).member.bic if path.exists() else settings.provider_bic
    card = build_card(settings.sp, keys, bic)
    write_toml(path, card)
    link_card(folder, settings.sp)
    return card


def renew(folder: Folder = HERE) -> None:
    """Create the provider's next signing key, and the card that the members vote on.

    Restart the node before the vote, so that it has both keys. It signs with the old key until more than half
    of the members have run `yakujo network replace-key`, and then with the new one. When you run this command
    again after a completed change, the new key takes the place of the old one.
    """
    refuse_on_standby(folder)
    settings = load_owner_settings(folder)
    wrapping = load_key_protection(settings)
    _promote(settings)
    made = create_keys(settings.keys_folder / NEXT_FOLDER, [], wrapping)
    card = MemberCard(member=build_card(settings.sp, made, settings.provider_bic).member, delegations={})
    write_toml(folder / NEXT_CARD_FILE, card)
    key = fingerprint(card.member.signing_key)
    make_console().print(f"{folder / NEXT_CARD_FILE}: {settings.sp} will sign with the key {key}")


def protect(
    folder: Folder = HERE,
    *,
    old_passphrase_file: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="The keys' current passphrase. Omit it if they have none."),
    ] = None,
    old_settings: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE",
            help="A copy of the old node.toml beside the new one, if a token protects the keys now.",
        ),
    ] = None,
    make_key: Annotated[
        bool, typer.Option("--make-token-key", help="First generate the key on the token named in node.toml.")
    ] = False,
) -> None:
    """Protect the node's keys as set in node.toml: by a passphrase, a PKCS#11 token, or not at all.

    Stop the node and change passphrase_file or [token] in node.toml first. If the command is interrupted, run
    it again. Existing copies of the keys keep their old protection: make new copies and destroy the old ones.
    """
    settings = load_owner_settings(folder)
    if old_settings is not None and not old_settings.is_file():
        raise SettingsError(
            f"there is no {old_settings}: name a copy of the old node.toml, beside the new one"
        )
    old = (
        load_key_protection(load_settings(old_settings)) if old_settings else read_secret(old_passphrase_file)
    )
    new = load_key_protection(settings)
    if make_key:
        make_token_key(_token_of(settings))
    for keys_folder in (settings.keys_folder, settings.keys_folder / NEXT_FOLDER):
        if (keys_folder / KEY_FILE).exists():
            _rewrap(keys_folder, old, new)
    make_console().print(f"The keys in {settings.keys_folder} are protected as set in {folder / NODE_FILE}.")


def _rewrap(folder: Path, old: Protection, new: Protection) -> None:
    """Re-encrypt the keys. Raises WrappingError, which explains how to supply the current protection."""
    try:
        rewrap(folder, old, new)
    except WrappingError as error:
        if old is not None:
            raise
        how = "Name it with --old-passphrase-file, or the old node.toml of a token with --old-settings"
        raise WrappingError(f"{error}. {how}") from error


def reader(
    folder: Annotated[
        Path, typer.Argument(metavar="FOLDER", help="The folder for the key, created if needed.")
    ],
    *,
    name: Annotated[str, typer.Option(help="The reader's name.")],
    passphrase_file: PassphraseFile = None,
) -> None:
    """Create a key for an auditor or other reader, and the card that `yakujo keys grant` needs."""
    made = create_grantee(folder, name, read_secret(passphrase_file))
    make_console().print(
        f"Made the key of {made.name} in {folder}. Its public card, for"
        f" `yakujo keys grant` or `yakujo backup take`, is {folder / READER_CARD_FILE}."
    )


def _token_of(settings: NodeSettings) -> TokenLocation:
    token = settings.token
    if token is None:
        raise SettingsError("node.toml has no [token]: add it, or leave --make-token-key out")
    return TokenLocation(token.module, token.token, token.key, read_secret_text(token.pin_file))


def _promote(settings: NodeSettings) -> None:
    """Replace the old signing key with the next one, if the members have accepted it."""
    wrapping = load_key_protection(settings)
    following = load_next_key(settings.keys_folder, wrapping)
    if following is None:
        return
    with open_reader(settings) as view:
        found = build_key_list(view, load_keys(settings.keys_folder, wrapping), following)
    if any(one.in_use and one.is_next for one in found.signing):
        replace_durably(settings.keys_folder / NEXT_FOLDER / KEY_FILE, settings.keys_folder / KEY_FILE)


def _print(found: KeyList) -> None:
    console = make_console()
    for one in found.signing:
        state = "in use" if one.in_use else "the ledger has a different key"
        if one.is_next and not one.in_use:
            state = "the next key, not voted for yet"
        console.print(f"{found.sp} signs with {one.key}: {state}")
    rows = [
        (
            own.lei,
            own.keys,
            "yes" if own.delegated else "no",
            own.announced_until.isoformat() if own.announced_until else "-",
            own.name,
        )
        for own in found.institutions
    ]
    names = ("firm", "keys", "delegated", "days announced until", "name")
    print_wide_table(console, names, rows, words=len(names), again=1)
    console.print(f"{found.secrets} day secrets are held")
    for chain in found.chains:
        state = "readable from the beginning" if chain.complete else "earlier days are not granted yet"
        if chain.granted:
            state = "access starts with the next message"
        retired = ", retired" if chain.retired else ""
        console.print(f"{chain.broker} with {chain.investor}: latest key {chain.day}{retired}; {state}")
