"""The link for clients that exchange files through four folders: in, out, error and archive.

In. A file counts when it has its final name and nobody writes it any more. Names that start with "." or end
in ".tmp", ".part" or the like are never taken. Files are taken in order of name, one at a time per client. A
file that has been received is moved to the archive, its name marked with its digest. A crash between the two
hands the same origin over again. A large file is offered a section at a time, so that it need not fit in
memory. One that is too large is never read: the refusal is asked for, and then the file is moved to the error
folder, marked with its time.

What cannot be taken - a symbolic link, a folder, a file without read permission - is logged once and left
where it is; it is looked at again at each poll, so that a permission mended is enough.

Out. Each delivery becomes one file named after its id, or after the file that all of it answers, refusals in
the error folder and all else in the out folder. To deliver an id again replaces the file by the same bytes;
where the client has taken the file away in the meantime it comes back, under the same name.

Clients may share their folders. One of them then polls for all, and the input for which the node finds no
firm is kept in a subfolder of the error folder.

The folders may be on a share that is absent (adapters.folder_record) or hangs (adapters.folder_threads).
"""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import partial
from itertools import groupby
from pathlib import Path

from adapters.client_tasks import ClientTasks
from adapters.durable_files import FileOrder, UnsyncedRenameError
from adapters.file_links.faults import describe_hanging_client, join_faults
from adapters.file_links.names import (
    REFUSAL,
    answer_name,
)
from adapters.folder_record import FolderRecord
from adapters.folder_threads import FolderThread, resolve_folders
from adapters.link import (
    ClientUnreachableError,
    Delivery,
    DeliveryInDoubtError,
    LargeFile,
    Receive,
    RejectionHandler,
)
from adapters.links.folder.batches import write_batch
from adapters.links.folder.inbox import (
    FolderInbox,
    RefuseTooLarge,
    TakeInSections,
    WaitUntilSafe,
    describe_error,
)
from adapters.links.folder.settings import FolderClient, FolderLinkSettings


async def _never_in_sections(_: LargeFile) -> bool:
    return False


class FolderLink:
    """The link that polls clients' inbound folders and writes their answers as files.

    refuse_too_large: answers a client whose file is too large, in that client's format; once it has returned
        the answer is safe. It may be called again with the same origin.
    take_in_sections: see RejectionHandler.ingest_in_sections. Raises ValueError where two clients have the
    same name or the same folder in, or one has no four folders.
    """

    def __init__(
        self,
        clients: Iterable[FolderClient],
        refuse_too_large: RefuseTooLarge,
        take_in_sections: TakeInSections = _never_in_sections,
        record: FolderRecord | None = None,
    ) -> None:
        chosen = list(clients)
        check_folders(chosen)
        self._record = record or FolderRecord()
        self._make_inbox = partial(
            FolderInbox,
            refuse_too_large=refuse_too_large,
            take_in_sections=take_in_sections,
            record=self._record,
        )
        self._inboxes = {client.client: self._make_inbox(client) for client in _list_polling(chosen)}
        self._clients = {client.client: client for client in chosen}
        self._unwritten: dict[str, str] = {}
        """Why the last answer to a client could not be written."""
        self._orders = defaultdict[str, FileOrder](FileOrder)
        self._writers = defaultdict[tuple[Path, ...], FolderThread](FolderThread)
        """By a client's folders, so that after a reload no file overtakes one that hangs."""
        self._reported: set[str] = set()
        self._tasks = ClientTasks("folder", self._serve)
        self._tasks.start(self._inboxes)
        self._receive: Receive | None = None
        self._wait: WaitUntilSafe | None = None

    def acknowledge_after(self, wait: WaitUntilSafe) -> None:
        """See GroupingLink."""
        self._wait = wait

    async def run(self, receive: Receive) -> None:
        """Poll for files until cancelled. File system errors are logged and retried."""
        self._receive = receive
        await self._tasks.run()

    async def _serve(self, client: str) -> None:
        assert self._receive is not None, "it runs"
        await self._inboxes[client].serve(self._receive, self._tasks.unbroken[client], self._wait)

    async def prepare(self, clients: Mapping[str, FolderLinkSettings]) -> Sequence[str]:
        """Check that the clients' folders do not conflict; return the problem if they do."""
        try:
            await asyncio.to_thread(check_folders, _clients(clients))
        except ValueError as error:
            return (str(error),)
        return ()

    async def release(self, clients: Collection[str]) -> None:
        """Stop polling these clients' folders. A partly read large file is resumed later."""
        await self._tasks.end(clients)

    async def change(self, clients: Mapping[str, FolderLinkSettings]) -> None:
        """Switch to these clients, starting a polling task for each that has none."""
        self._clients = {client.client: client for client in _clients(clients)}
        polling = [client.client for client in _list_polling(self._clients.values())]
        await self._tasks.end([name for name in self._inboxes if name not in polling])
        fresh = [name for name in polling if name not in self._tasks]
        kept = {name: inbox for name, inbox in self._inboxes.items() if name in self._tasks}
        self._inboxes = {**kept, **{name: self._make_inbox(self._clients[name]) for name in fresh}}
        self._tasks.start(fresh)

    async def send(self, delivery: Delivery) -> None:
        """Write one file durably. Raises ClientUnreachableError where the folder cannot be written now."""
        await self.send_batch([delivery], lambda: None, lambda _: None)

    async def send_batch(
        self, lot: Sequence[Delivery], taken: Callable[[], None], begin: Callable[[int], None]
    ) -> None:
        """Write files in order, with one sync of their folder: see BatchLink."""
        client = self._clients[lot[0].client]
        order, thread = self._orders[client.client], self._writers[client.folders]
        for is_refusal, group in groupby(lot, lambda one: one.kind == REFUSAL):
            folder = client.error_folder if is_refusal else client.out_folder
            files = ((answer_name(one, client), one.raw) for one in group)
            try:
                await write_batch(folder, files, order, taken, begin, thread=thread, record=self._record)
            except OSError as error:
                fault = f"cannot write to {folder} of {client.client}: {describe_error(error)}"
                self._unwritten[client.client] = f"answers cannot be delivered: {fault}"
                if isinstance(error, UnsyncedRenameError):
                    raise DeliveryInDoubtError(fault) from error
                raise ClientUnreachableError(fault) from error
        self._unwritten.pop(client.client, None)

    def has_polled(self, client: str) -> bool:
        """See PollingLink. Clients may share an inbox."""
        folder = self._clients[client].in_folder
        return all(one.has_polled for one in self._inboxes.values() if one.client.in_folder == folder)

    def collection_seconds(self, client: str) -> float | None:
        """Return the longest time that an answer waits for others; None if each is written at once."""
        settings = self._clients[client]
        return settings.answers_within_seconds if settings.answers_together else None

    def faults(self) -> dict[str, str]:
        """Return, by client, warnings about files not picked up and answers that cannot be written."""
        self._reported = self._list_unusable() | {*self._unwritten}
        found = {
            name: self._describe_hanging(inbox)
            or join_faults(*inbox.faults())
            or self._unwritten.get(name, "")
            for name, inbox in self._inboxes.items()
        }
        found |= {name: self._unwritten.get(name, "") for name in self._clients if name not in found}
        return {f"client {name}": text for name, text in found.items() if text}

    def has_new_faults(self) -> bool:
        """Return whether a client's folders have begun or ceased to need help since the last `faults`."""
        unusable = self._list_unusable()  # one failed write is not urgent, but its end is
        return not unusable <= self._reported <= unusable | {*self._unwritten}

    def _list_unusable(self) -> set[str]:
        return {
            name
            for name, one in self._inboxes.items()
            if one.lacks_folder or one.unrouted or self._describe_hanging(one)
        }

    def _describe_hanging(self, inbox: "FolderInbox") -> str:
        return describe_hanging_client(inbox.client.client, inbox.thread, self._writers[inbox.client.folders])


def build_folder_link(
    clients: Mapping[str, FolderLinkSettings], state: Path, refusals: RejectionHandler
) -> FolderLink:
    """Build the link for all clients that exchange files. Raises ValueError if folders conflict."""
    record = FolderRecord(state.parent)
    return FolderLink(_clients(clients), refusals.reject_oversized, refusals.ingest_in_sections, record)


def _clients(clients: Mapping[str, FolderLinkSettings]) -> list[FolderClient]:
    return [
        FolderClient(client=name, **settings.model_dump(exclude_unset=True))
        for name, settings in clients.items()
    ]


def _list_polling(clients: Iterable[FolderClient]) -> list[FolderClient]:
    """List the clients with folders of their own, and the first of those that share theirs."""
    first = dict[object, FolderClient]()
    for client in clients:
        first.setdefault(client.sharing or client.client, client)
    return list(first.values())


def check_folders(clients: Sequence[FolderClient]) -> None:
    """Raise ValueError if clients share a name or inbound folder, or one's four folders overlap."""
    if len({client.client for client in clients}) != len(clients):
        raise ValueError("two clients have the same name: rename one")
    owners, real = dict[Path, str](), resolve_folders(one for client in clients for one in client.folders)
    for client in _list_polling(clients):
        folder = real[client.in_folder]
        if (other := owners.setdefault(folder, client.client)) != client.client:
            both = f"{other} and {client.client}"
            raise ValueError(f"clients {both} have the same in_folder, {folder}: give each client its own")
        if len({real[folder] for folder in client.folders}) != len(client.folders):
            names = "in_folder, out_folder, error_folder and archive_folder"
            raise ValueError(f"client {client.client}: {names} must be four different folders")
