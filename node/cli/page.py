"""`yakujo user`: manage the users of a node's web page."""

import re
import sys
from collections.abc import Iterable, Iterator
from datetime import datetime
from pathlib import Path
from typing import Annotated

import typer
from rich.table import Table

from adapters.clock import epoch_microseconds
from node.cli.host_role import refuse_on_standby
from node.cli.options import HERE, AsJson, Folder, load_lenient_settings, make_console, print_json
from node.cli.prose import print_prose
from node.consortium.setup.data_folder import is_running
from node.consortium.setup.node_folder import NODE_FILE, write_toml_data
from node.consortium.setup.settings import (
    NodeSettings,
    SettingsError,
    load_settings_file,
    load_without_clients,
)
from node.core.base.output_model import OutputModel
from node.core.base.private_file import make_private_folder, write_private
from node.operations.governance.act_submission import submit_entries
from node.pipeline.clients.people_records import PeopleAction, PeopleProposal, PeopleStep, build_people_entry
from node.pipeline.clients.permissions import PageRole
from node.reporting.inspection.store_reader import open_reader
from node.reporting.inspection.user_activity import UserActivity, list_user_activity
from node.web.page.shell.export import csv_bytes, text
from node.workflow.users.files import PersonSettings, load_user_settings, user_file
from node.workflow.users.origins import list_origins
from node.workflow.users.passwords import CHARACTERS_MAX, CHARACTERS_MIN, DEFAULT_COST, hash_password
from node.workflow.users.roster import Roster
from node.workflow.users.sessions import ADDRESS_SECONDS, SIGN_IN_PATH, PageSessions

TRIAL = "trial"
REMOVAL_SECONDS = 30.0
DAY = ["%Y-%m-%d"]
Name = Annotated[str, typer.Argument(metavar="NAME", help="The user's sign-in name, such as tanaka.")]


class UserListEntry(OutputModel):
    """One user in `yakujo user list`. is_known: the running node has loaded the user.

    is_removed: the user has a file, but the firm or `yakujo user remove` has ended the sign-in.
    desk: for a desk user, the roles that each firm has granted, by its LEI.
    """

    name: str
    full_name: str
    reads: str
    roles: tuple[PageRole, ...]
    has_password: bool
    is_known: bool
    is_removed: bool = False
    desk: dict[str, tuple[PageRole, ...]] | None = None


def trial(
    folder: Folder = HERE,
    *,
    broker: Annotated[
        bool,
        typer.Option(
            "--broker", help="Sign in as the broker, to respond to your actions as the asset manager."
        ),
    ] = False,
) -> None:
    """Print a one-time sign-in link for a trial node's web page.

    Open it in a browser on this machine within ten minutes. It signs you in as the asset manager's user in
    people/trial.toml, created by `yakujo init`. To act as both sides, open the broker's link in a private
    window.
    """
    _invite(f"{TRIAL}-broker" if broker else TRIAL, folder)


def invite(name: Name, folder: Folder = HERE) -> None:
    """Print a one-time sign-in link for a new user, or one who has lost the password.

    The link is valid for ten minutes. Send it only to that user.
    """
    _invite(name, folder)


def add(
    name: Name,
    folder: Folder = HERE,
    *,
    full_name: Annotated[str, typer.Option(metavar="TEXT", help="The user's name as shown to colleagues.")],
    institution: Annotated[
        str | None, typer.Option(metavar="LEI", help="The user's employer, whose trades the user sees.")
    ] = None,
    client: Annotated[
        str | None,
        typer.Option(
            metavar="CLIENT",
            help="Instead of --institution: the client whose drop copies the user may read, as at a trust "
            "bank.",
        ),
    ] = None,
    desk: Annotated[
        bool,
        typer.Option(
            "--desk", help="Instead of --institution: one of your own staff, to whom firms can grant roles."
        ),
    ] = False,
    role: Annotated[
        list[PageRole] | None,
        typer.Option(
            help="The user's role: view trades, act on them, approve colleagues' actions, operate this "
            "node, or administer the firm's users. Repeatable.",
            show_default="look",
        ),
    ] = None,
) -> None:
    """Add a user of the web page by writing people/NAME.toml.

    `yakujo reload` activates the user. The node must already act for the user's firm. `yakujo user remove`
    revokes access.
    """
    if not (folder / NODE_FILE).exists():
        raise SettingsError(f"there is no {folder / NODE_FILE}: give the node's folder after the name")
    refuse_on_standby(folder)
    file = user_file(folder, name)
    if file.exists():
        raise SettingsError(f"{file} exists and is not overwritten: edit it")
    _check_unused(name, folder)
    given = {"institution": institution, "client": client, "desk": desk, "roles": [*map(str, role or ())]}
    tree = {"full_name": full_name, **{key: value for key, value in given.items() if value}}
    make_private_folder(file.parent)
    write_toml_data(file, tree)
    try:
        load_settings_file(file, PersonSettings)
    except SettingsError:
        file.unlink()
        raise
    steps = (_RELOAD if _serves_page(folder) else _SERVE) + _INVITE
    make_console().print(steps.format(file=file, folder=folder, name=name), soft_wrap=True)


def _check_unused(name: str, folder: Path) -> None:
    """Raise SettingsError if a firm's changes to this login would apply to a new file."""
    try:
        roster = Roster(load_without_clients(folder / NODE_FILE).data_folder)
    except SettingsError:  # `reload` reports that
        return
    if roster.is_changed_by_firm(name):
        raise SettingsError(f"a firm has managed the login {name} on the page: choose another name")


def _serves_page(folder: Path) -> bool:
    """Return whether the settings enable the page; True if they are unreadable, as `reload` reports that."""
    try:
        return load_without_clients(folder / NODE_FILE).page is not None
    except SettingsError:
        return True


def password(name: Name, folder: Folder = HERE) -> None:
    """Prompt twice for a user's new password, and store its hash in the user's file.

    The password applies after `yakujo reload`, which also signs the user out.
    """
    refuse_on_standby(folder)
    file = user_file(folder, name)
    load_settings_file(file, PersonSettings)
    text = typer.prompt("New password", hide_input=True, confirmation_prompt="Repeat the password")
    if not CHARACTERS_MIN <= len(text) <= CHARACTERS_MAX:
        raise SettingsError(
            f"a password must have {CHARACTERS_MIN} to {CHARACTERS_MAX} characters: choose another one"
        )
    line = f'password = "{hash_password(text, DEFAULT_COST)}"\n'
    others = re.sub(r"(?m)^password\s*=.*\n?", "", file.read_text(encoding="utf-8"))
    write_private(file, f"{others.rstrip()}\n{line}".encode())
    make_console().print(
        f"{file} has the new password. It applies after `yakujo reload {folder}`.", soft_wrap=True
    )


def people(folder: Folder = HERE, *, as_json: AsJson = False) -> None:
    """List the web page's users and what each can see."""
    settings = load_lenient_settings(folder)
    found: list[UserListEntry] = list(_list_users(settings))
    if as_json:
        print_json(found)
        return
    table = Table(box=None, pad_edge=False)
    for heading in ("name", "full name", "sees trades of", "roles", "password", ""):
        table.add_column(heading, overflow="fold")
    for one in found:
        remark = "removed" if one.is_removed else "" if one.is_known else "after `yakujo reload`"
        has = "yes" if one.has_password else "no"
        table.add_row(one.name, one.full_name, one.reads, ", ".join(one.roles), has, remark)
        for lei, roles in (one.desk or {}).items():
            table.add_row("", "", lei, ", ".join(roles))
    make_console().print(table if found else "The page has no users: add one with `yakujo user add`.")


def _list_users(settings: NodeSettings) -> Iterator[UserListEntry]:
    """Yield the users as their files state them, unless their firm has added or changed them."""
    roster = Roster(settings.data_folder)
    changed = {name: one for name, one in roster.entries.items() if one.change is not None}
    for name, one in load_user_settings(settings)[0].items():
        if name not in changed:
            firms = {lei: tuple(sorted(user.roles)) for lei, user in roster.list_desk_firms(name).items()}
            yield UserListEntry(
                name=name,
                full_name=one.full_name,
                reads=one.client or one.institution or ("desk" if one.desk else ""),
                roles=tuple(sorted(one.roles - {PageRole.LOOK} if one.desk else one.roles)),
                desk=firms if one.desk else None,
                has_password=one.password is not None,
                is_known=name in roster.entries,
                is_removed=name not in roster.entries and roster.is_changed_by_firm(name),
            )
    for name, entry in changed.items():
        yield UserListEntry(
            name=name,
            full_name=entry.person.full_name,
            reads=entry.person.rights.client or entry.person.rights.institution,
            roles=tuple(sorted(entry.person.roles)),
            has_password=entry.password is not None,
            is_known=True,
        )


def remove(name: Name, folder: Folder = HERE) -> None:
    """Revoke the access of a firm's user, including one whom the firm added on the page.

    Use it when the firm has no second administrator to approve. The firm sees the removal in Audit.
    """
    refuse_on_standby(folder)
    settings = load_lenient_settings(folder)
    entry = Roster(settings.data_folder).entries.get(name)
    if entry is None:
        raise SettingsError(f"{name} cannot sign in: `yakujo user list` lists who can")
    lei = entry.person.rights.institution
    if not entry.is_managed_by(lei):
        raise SettingsError(f"no firm manages {name}: delete {user_file(folder, name)}, and reload")
    removal = PeopleProposal(
        by=PeopleStep(person=f"operator {settings.sp}", full_name=settings.sp, at=epoch_microseconds()),
        channel="operator",
        action=PeopleAction.REMOVE,
        name=name,
        full_name=entry.person.full_name,
        roles_before=tuple(sorted(entry.person.roles)),
    )
    with open_reader(settings) as view:
        if lei not in view.network_state.now.served_by(settings.sp):
            raise SettingsError(f"{settings.sp} does not act for {lei}: delete the user's file, and reload")
        record = build_people_entry(view.network_state, settings.sp, lei, removal)
    is_done = submit_entries(settings, [record], REMOVAL_SECONDS)
    print_prose(
        f"{name} is signed out." if is_done else f"{name} can sign in until the node reaches the ledger."
    )


def acts(
    folder: Folder = HERE,
    *,
    institution: Annotated[
        str | None, typer.Option(metavar="LEI", help="The users' firm; required if the node serves several.")
    ] = None,
    first: Annotated[datetime, typer.Option("--from", metavar="DAY", formats=DAY, help="The first day.")],
    last: Annotated[datetime, typer.Option("--to", metavar="DAY", formats=DAY, help="The last day.")],
    as_json: AsJson = False,
) -> None:
    """Export the actions and trade notes of a firm's users, by name, for an auditor.

    The output is CSV that spreadsheets open: `yakujo user actions --from DAY --to DAY > acts.csv`. Days whose
    keys were destroyed are not included.
    """
    settings = load_lenient_settings(folder)
    with open_reader(settings) as view:
        served = sorted(view.network_state.now.served_by(settings.sp))
        if institution not in served and (institution is not None or len(served) != 1):
            raise SettingsError(f"name one of these with --institution: {', '.join(served) or 'none'}")
        found = list_user_activity(view, institution or served[0], first.date(), last.date())
    if as_json:
        print_json(found)
        return
    sys.stdout.buffer.write(format_user_actions(found))


def format_user_actions(found: Iterable[UserActivity]) -> bytes:
    """Format users' actions as a CSV file that spreadsheets open directly."""
    fields = list(UserActivity.model_fields)
    return csv_bytes(fields, [[_cell(getattr(one, name)) for name in fields] for one in found])


def _cell(value: object) -> object:
    if isinstance(value, datetime):
        return value.strftime("%Y-%m-%d %H:%M:%S")
    return text(value) if isinstance(value, str) else value


def _invite(name: str, folder: Path) -> None:
    refuse_on_standby(folder)
    settings = load_lenient_settings(folder)
    if settings.page is None:
        raise SettingsError(f"{settings.file} has no [page]: add it, with a port, and restart the node")
    if not is_running(settings.data_folder):
        raise SettingsError(f"the page is served by the running node: start it with `yakujo run {folder}`")
    secret = PageSessions(settings.data_folder).create_link(name)
    if secret is None:
        is_removed = Roster(settings.data_folder).is_changed_by_firm(name)
        raise SettingsError(
            f"{name} was removed: the firm can add the person again"
            if is_removed
            else _why_unknown(name, folder)
        )
    print(f"{list_origins(settings.page)[0]}{SIGN_IN_PATH}/{secret}")
    minutes = ADDRESS_SECONDS / 60
    typer.echo(f"It signs {name} in once, within {minutes:.0f} minutes.", err=True)


def _why_unknown(name: str, folder: Path) -> str:
    if user_file(folder, name).exists():
        return f"the running node has not loaded {name} yet: run `yakujo reload {folder}` first"
    return f"there is no {user_file(folder, name)}: `yakujo user add {name} {folder}` creates it"


_RELOAD = """\
Made {file}. Next:
  yakujo reload {folder}
"""
_SERVE = """\
Made {file}. This node serves no page yet. Next:
  add [page] with a port to {folder}/node.toml, and restart the node
"""
_INVITE = """\
  yakujo user invite {name} {folder}    prints a one-time sign-in link
  yakujo user password {name} {folder}  sets a password for later"""
