"""Compare the settings in effect with those in the files, and describe the changes to an operator."""

from collections.abc import Collection, Iterator, Mapping
from typing import Any, Literal

from canonical.guest_ids import is_guest_of
from node.consortium.setup.settings import EmbeddedLedger, NodeSettings
from node.core.base.output_model import OutputModel
from node.pipeline.clients.settings_files import files_named_in
from node.pipeline.inbound.client_changes import Clients
from node.workflow.users.roster_entry import Entries


class SettingsChange(OutputModel):
    """One change that a reload finds. text: its description in a sentence.

    settings: the names of the changed settings. clients: the clients that it affects.
    """

    what: Literal["client", "person", "mapping", "file", "keys", "setting"]
    name: str
    change: Literal["added", "changed", "removed"]
    settings: tuple[str, ...] = ()
    clients: tuple[str, ...] = ()
    needs_restart: bool = False
    text: str


def diff_clients(before: Clients, after: Clients, waiting: Mapping[str, int]) -> Iterator[SettingsChange]:
    """Yield the added, changed and removed clients. waiting: the queued answers of each."""
    for name in sorted(before.keys() | after.keys()):
        if name not in after:
            text = f"client {name} is removed"
            if name in waiting:
                text += f"; undelivered answers kept in the store: {waiting[name]}"
            yield SettingsChange(what="client", name=name, change="removed", text=text)
            continue
        description = after[name].settings.link.description
        if name not in before:
            text = f"client {name} is added: {description}"
            yield SettingsChange(what="client", name=name, change="added", text=text)
        elif changed := tuple(_changed_names(before[name].settings, after[name].settings)):
            text = f"client {name} has changed ({', '.join(changed)}): {description}"
            yield SettingsChange(what="client", name=name, change="changed", settings=changed, text=text)


def diff_users(before: Entries, after: Entries) -> Iterator[SettingsChange]:
    """Yield the added, changed and removed users."""
    for name in sorted(before.keys() | after.keys()):
        about = f"person {name}"
        if name not in before:
            yield SettingsChange(
                what="person", name=name, change="added", text=f"{about} may sign in to the page"
            )
        elif name not in after:
            text = f"{about} is removed, and signed out"
            yield SettingsChange(what="person", name=name, change="removed", text=text)
        elif before[name].mark != after[name].mark:
            text = f"{about} has new rights or a new password, and is signed out"
            yield SettingsChange(what="person", name=name, change="changed", text=text)
        elif before[name].person != after[name].person:
            yield SettingsChange(what="person", name=name, change="changed", text=f"{about} has changed")


def diff_mappings(before: Clients, after: Clients) -> Iterator[SettingsChange]:
    """Yield the changed mappings, including changes in the files that they extend."""
    users: dict[str, list[str]] = {}
    for name in sorted(before.keys() & after.keys()):
        had = before[name].mappings
        for path, mapping in after[name].mappings.items():
            if path in had and had[path] != mapping:
                users.setdefault(str(path), []).append(name)
    for file, clients in sorted(users.items()):
        yield _changed_file("mapping", file, clients)


def diff_files(settings: NodeSettings, changed: Collection[str]) -> Iterator[SettingsChange]:
    """Yield the changes of certificates, passwords and other files. changed: the modified paths."""
    users: dict[str, list[str]] = {}
    for client in settings.clients:
        for file in map(str, files_named_in(client)):
            if file in changed:
                users.setdefault(file, []).append(client.name)
    for served in (settings.api, settings.page, settings.metrics):
        for file in map(str, files_named_in(served)):
            if file in changed:
                users.setdefault(file, [])
    for file, clients in sorted(users.items()):
        yield _changed_file("file", file, clients)


def _changed_file(what: Literal["mapping", "file"], file: str, clients: list[str]) -> SettingsChange:
    text = f"{what} {file} has changed"
    if clients:
        text += f", for {', '.join(clients)}"
    return SettingsChange(what=what, name=file, change="changed", clients=tuple(clients), text=text)


def diff_keys(clients: Clients, loaded: Collection[str], added: Collection[str]) -> Iterator[SettingsChange]:
    """Yield the institutions whose keys are added, and those that have a client but no keys."""
    missing = {client.settings.institution for client in clients.values()}.difference(loaded)
    missing = {lei for lei in missing if not any(is_guest_of(lei, sponsor) for sponsor in loaded)}
    for lei in sorted({*added, *missing}):
        names = tuple(sorted(name for name, one in clients.items() if one.settings.institution == lei))
        text = f"the keys of {lei} are added"
        if lei not in added:
            text = f"the keys of {lei}, for {', '.join(names)}, are missing: see `yakujo keys add`"
        yield SettingsChange(what="keys", name=lei, change="added", clients=names, text=text)


def diff_node_settings(before: NodeSettings, after: NodeSettings) -> Iterator[SettingsChange]:
    """Yield the changed settings of node.toml. Most take effect only after a restart."""
    left = set(_changed_names(merge_reloadable(before, after), after, {"clients"}))
    for name in _changed_names(before, after, {"clients"}):
        needs_restart = name in left
        text = f"{name} in node.toml has changed{': needs a restart' if needs_restart else ''}"
        yield SettingsChange(
            what="setting", name=name, change="changed", needs_restart=needs_restart, text=text
        )


def merge_reloadable(before: NodeSettings, after: NodeSettings) -> NodeSettings:
    """Return the old settings, updated with those new values that need no restart."""
    ledger = before.ledger
    if isinstance(ledger, EmbeddedLedger) and isinstance(after.ledger, EmbeddedLedger):
        ledger = ledger.model_copy(update={"route_tls": after.ledger.route_tls})
        if after.ledger.routes:  # the cluster port opens with the first route, and then stays where it is
            host = ledger.host if ledger.routes else after.ledger.host
            ledger = ledger.model_copy(update={"routes": after.ledger.routes, "host": host})
    page = after.page if before.page and after.page else before.page
    taken = {"provider_bic": after.provider_bic, "ledger": ledger, "page": page}
    return before.model_copy(update=taken).with_users(after.user_files)


def _changed_names(before: Any, after: Any, without: Collection[str] = ()) -> Iterator[str]:
    """Yield the dotted names of the settings that differ, such as "link.port"."""
    had, has = (one.model_dump(mode="json", exclude=set(without)) for one in (before, after))
    yield from _names(had, has, "")


def _names(had: Any, has: Any, at: str) -> Iterator[str]:
    if not isinstance(had, dict) or not isinstance(has, dict):
        if had != has:
            yield at
    elif had.get("kind") != has.get("kind"):
        yield f"{at}.kind"
    else:
        for name in {**had, **has}:
            yield from _names(had.get(name), has.get(name), f"{at}.{name}".removeprefix("."))
