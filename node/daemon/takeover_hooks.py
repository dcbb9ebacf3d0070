"""The steps by which a standby keeps, and then resumes, the state of its member's links and users."""

import asyncio
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from pathlib import Path

from adapters.folder_record import FolderRecord, name_folder
from adapters.link import LinkSettings, ReplicatedFiles
from canonical.guest_ids import derive_guest_prefix
from node.consortium.setup.settings import NodeSettings
from node.core.store.store import Store
from node.pipeline.clients import blotter_folder
from node.pipeline.publishing.host_records import RecordHandler
from node.pipeline.publishing.outbox import remove_public_rows
from node.pipeline.publishing.replicated_files import FileGroup
from node.pipeline.publishing.standby_updates import PEOPLE, TOPIC, StandbyUpdates, prepare_takeover
from node.workflow.uploads import saved_layouts, storage
from node.workflow.users import files, subscriptions
from node.workflow.users.roster import RECEIPTS_FILE, SIGN_INS

_IN_DATA = "data"  # a group of such a name lies in the data folder, whether or not the standby has its client


def record_handlers(settings: NodeSettings) -> Mapping[str, RecordHandler]:
    """Return the handlers of the active host's records, by topic."""
    known = {group.name: group for group in list_file_groups(settings, ("",))}

    def folder_of(group: str) -> Path | None:
        place, _, inner = group.rpartition("/")[0].partition("/")
        if place == _IN_DATA:
            return settings.data_folder / inner
        if (found := known.get(group)) is None:
            return None
        if found.check_share is not None and settings.standby is None:  # a standby makes its own folder
            found.check_share()
        return found.files.folder

    return {TOPIC: StandbyUpdates(folder_of)}


async def before_serving(settings: NodeSettings, store: Store) -> None:
    """Prepare a standby that has taken over, before any link starts. A crash repeats this step."""
    await store.write(remove_public_rows)
    repeating = {client.name for client in settings.clients if not client.link.has_stable_origins}
    await store.write(partial(prepare_takeover, sp=settings.sp, repeating=repeating))
    for client in settings.clients:
        await asyncio.to_thread(client.link.prepare_takeover, settings.data_folder / client.link.kind)


def list_file_groups(settings: NodeSettings, institutions: Iterable[str]) -> Iterator[FileGroup]:
    """Yield the files that a standby needs. A group's name ends in its client or institution, if any."""
    data, leis = settings.data_folder, sorted(institutions)
    for client in settings.clients:
        state = data / client.link.kind
        if (own := client.link.replicated_files(client.name, state)) is not None:
            if own.folder == state:
                yield FileGroup(f"{_IN_DATA}/{client.link.kind}/{client.name}", client.institution, own)
            else:  # the client's own files, and its answers
                check = partial(_check_folders, settings, client.link)
                yield FileGroup(f"link/{client.name}", client.institution, own, check, messages=("",))
    for lei in leis:
        owners = (lei, f"{derive_guest_prefix(lei)}*")
        patterns = tuple(
            f"{part}/{one}/*" for one in owners for part in (saved_layouts.FOLDER, storage.FOLDER)
        )
        own = ReplicatedFiles(data, (*patterns, *blotter_folder.list_blotter_patterns(lei)))
        dated = (f"{storage.FOLDER}/", f"{blotter_folder.FOLDER}/")
        yield FileGroup(f"{_IN_DATA}/{lei}", lei, own, messages=dated)
    for lei in leis[:1]:  # operators have no institution, so any key serves
        yield FileGroup(
            f"{_IN_DATA}/{SIGN_INS}/",
            lei,
            ReplicatedFiles(
                data / SIGN_INS, ("codes/*.json", f"{subscriptions.FOLDER}/*.json", RECEIPTS_FILE)
            ),
        )
        if settings.file is not None:
            yield FileGroup(PEOPLE, lei, ReplicatedFiles(settings.file.parent / files.FOLDER, ("*.toml",)))


def _check_folders(settings: NodeSettings, link: LinkSettings) -> None:
    """Raise OSError if a link's folder outside the node's own does not exist, or is not mounted."""
    home = name_folder(settings.file.parent if settings.file is not None else settings.data_folder)
    for folder in (*link.named_folders, *link.folders):
        if not Path(name_folder(folder)).is_relative_to(home):
            FolderRecord(settings.data_folder).check(folder)
            if folder in link.named_folders:
                folder.stat()
