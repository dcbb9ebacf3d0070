"""Copy a moving firm's settings into its new node's folder, and put them aside in the old node's.

The command writes these files, because a node that runs as a service may not.
"""

from collections.abc import Iterable
from contextlib import suppress
from os.path import normpath
from pathlib import Path
from typing import Any, Final

import tomli_w
from pydantic import BaseModel

from adapters.durable_files import replace_durably
from adapters.toml_text import parse_toml
from node.consortium.setup.page_settings import ApprovalSettings
from node.consortium.setup.settings import NodeSettings, load_client_settings
from node.operations.backup.settings_copy import OWN_CONTENT, SettingsFile, get_dotted, set_dotted
from node.operations.firm_move.channel import MoveError
from node.operations.firm_move.state_files import write_with_folders
from node.pipeline.clients.settings_files import digest_settings_files

ASIDE: Final = ".moved"
"""The ending of a client's or user's file that the node does not load."""


class FirmRules(BaseModel, frozen=True):
    """A firm's entries in node.toml. is_shown: it lets the provider's operators see its figures."""

    approvals: tuple[ApprovalSettings, ...]
    unapproved_details: str
    is_shown: bool


class FirmSettings(BaseModel, frozen=True):
    """A firm's settings at its old node.

    clients: by name. users: their files, by login. logins: also those that the firm has added on the page.
    addresses: at which each client, and the page, reaches that node.
    """

    lei: str
    clients: dict[str, SettingsFile]
    users: dict[str, bytes]
    logins: list[str]
    rules: FirmRules
    provider_bic: str | None
    has_securities: bool
    addresses: dict[str, str]


def read_rules(settings: NodeSettings, lei: str, unapproved_details: str) -> FirmRules:
    """Return a firm's entries in node.toml, with the choice about unapproved details that is in force."""
    page = settings.page
    return FirmRules(
        approvals=tuple(one for one in (page.approvals if page else ()) if one.institution == lei),
        unapproved_details=unapproved_details,
        is_shown=page is not None and lei in page.operators_see,
    )


def list_firm_files(settings: NodeSettings, lei: str) -> tuple[list[Path], list[Path]]:
    """List the files of a firm's clients, and those of its users and of its third parties' staff."""
    clients = {file: load_client_settings(file) for file in settings.client_files}
    own = {file: one.name for file, one in clients.items() if one.institution == lei}
    users = list[Path]()
    for file, text in settings.user_files.items():
        with suppress(ValueError):  # nobody signs in by an invalid file, and `yakujo check` names it
            tree = parse_toml(text)
            if tree.get("institution") == lei or tree.get("client") in own.values():
                users.append(file)
    return list(own), users


def put_aside(files: Iterable[Path]) -> list[Path]:
    """Rename files so that the node does not load them, and return their new paths."""
    renamed = {file: file.with_suffix(ASIDE) for file in files if file.exists()}
    for file, path in renamed.items():
        replace_durably(file, path)
    return list(renamed.values())


class SettingsImport:
    """The files that give a firm its settings at the new node. Raises MoveError, OSError.

    A client's file that is here already, loaded or put aside, keeps its addresses and paths.
    choice: this node's present one about the firm's unapproved details, if any.
    """

    def __init__(self, settings: NodeSettings, firm: FirmSettings, choice: str) -> None:
        assert settings.file is not None, "the settings were loaded from files"
        self._node_file, self._home, self._firm = settings.file, settings.file.parent.resolve(), firm
        clients, users = list_firm_files(settings, firm.lei)
        self._earlier = [self._home / one.parent.name / one.name for one in (*users, *clients)]
        others = tuple(one for one in settings.clients if one.institution != firm.lei)
        used = digest_settings_files(settings.model_copy(update={"clients": others}))
        self._of_others = set(map(Path, used)).difference(self._earlier)
        self._wanted: dict[Path, bytes] = {}
        self.loaded = [self._plan_client(one) for one in firm.clients.values()]
        self.loaded += (self._plan(self._home / f"people/{one}.toml", firm.users[one]) for one in firm.users)
        self._rules = read_rules(settings, firm.lei, settings.unapproved_details.get(firm.lei, choice))

    def write(self) -> None:
        """Write the files. Each follows those that it needs, so the node can start after any of them."""
        put_aside(one for one in self._earlier if one not in self._wanted)
        if self._rules != self._firm.rules:
            text = self._node_file.read_bytes()
            write_with_folders(self._node_file.with_suffix(".previous"), text)
            write_with_folders(self._node_file.resolve(), _set_rules(text, self._firm, self._rules))
        for path, content in self._wanted.items():
            write_with_folders(path, content)
        for path in self.loaded:
            path.with_suffix(ASIDE).unlink(missing_ok=True)

    def _plan_client(self, theirs: SettingsFile) -> Path:
        path, tree = self._home / theirs.name, parse_toml(theirs.text)
        own = next((_parse(one) for one in (path, path.with_suffix(ASIDE)) if one.exists()), {})
        if all(get_dotted(own, key) == get_dotted(tree, key) for key in ("institution", "link.kind")):
            for key in theirs.host_values:
                if (value := get_dotted(own, key)) is not None:
                    set_dotted(tree, key, value)
        try:
            for key, content in theirs.named.items():
                named = path.parent / get_dotted(tree, key)
                if key.rpartition(".")[2] not in OWN_CONTENT or not named.exists():
                    self._plan(named, content)
            for name, content in theirs.mappings.items():
                self._plan(path.parent / tree["mappings"] / name, content)
        except MoveError as error:
            draft = path if path in self._earlier else path.with_suffix(ASIDE)
            write_with_folders(draft, tomli_w.dumps(tree).encode())
            raise MoveError(f"{error}, or name another path in {draft}") from error
        is_same = tree == parse_toml(theirs.text)
        return self._plan(path, theirs.text if is_same else tomli_w.dumps(tree).encode())

    def _plan(self, path: Path, content: bytes) -> Path:
        path = Path(normpath(path))
        if not path.exists() or path.read_bytes() != content:
            if not path.is_relative_to(self._home):
                raise MoveError(f"{path} is outside this node's folder: copy it from the old node's host")
            if path.parent.resolve() / path.name in self._of_others:
                raise MoveError(f"{path} is in use here with other contents: rename it at one node")
        self._wanted[path] = content
        return path


def _parse(path: Path) -> dict[str, Any]:
    try:
        return parse_toml(path.read_bytes())
    except ValueError as error:
        raise MoveError(f"{path} is not TOML: {error}") from error


def _set_rules(text: bytes, firm: FirmSettings, before: FirmRules) -> bytes:
    """Return node.toml with a firm's rules. It keeps its comments if they can simply be added."""
    tree, lei, rules = parse_toml(text), firm.lei, firm.rules
    approvals = [one.model_dump(mode="json", exclude_defaults=True) for one in rules.approvals]
    page = tree.get("page", {})
    for name, values in (
        ("approvals", [one for one in page.get("approvals", ()) if one["institution"] != lei] + approvals),
        (
            "operators_see",
            [one for one in page.get("operators_see", ()) if one != lei] + [lei] * rules.is_shown,
        ),
    ):
        if values or name in page:
            page[name] = values
    added = text
    if rules.unapproved_details != before.unapproved_details:
        tree.setdefault("unapproved_details", {})[lei] = rules.unapproved_details
        head, line = b"\n[unapproved_details]\n", tomli_w.dumps({lei: rules.unapproved_details}).encode()
        added = text.replace(head, head + line) if head in text else text + head + line
    for one in approvals:
        added += f"\n[[page.approvals]]\n{tomli_w.dumps(one)}".replace(
            "[above]", "[page.approvals.above]"
        ).encode()
    with suppress(ValueError):
        if parse_toml(added) == tree:
            return added
    return tomli_w.dumps(tree).encode()
