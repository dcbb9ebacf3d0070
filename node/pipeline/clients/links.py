"""Build the links of a node's clients, one for each kind of transport."""

from collections.abc import Iterator
from pathlib import Path

from adapters.catalog import LINKS
from adapters.charsets import find_codec
from adapters.link import LargeFile, Link, OversizedInput, RejectionHandler
from node.consortium.setup.settings import NodeSettings, SettingsError
from node.pipeline.clients.client import Client


def build_links(settings: NodeSettings, refusals: RejectionHandler) -> dict[str, Link]:
    """Build a link of each kind, even without clients, since one may be added while the node runs.

    API clients poll and have no link: see node.web.api. Raises SettingsError if clients' settings conflict.
    """
    links: dict[str, Link] = {}
    for kind, row in LINKS.items():
        clients = {client.name: client.link for client in settings.clients if client.link.kind == kind}
        if row.make is None:
            continue
        try:
            links[kind] = row.make(clients, settings.data_folder / kind, refusals)
        except ValueError as error:
            raise SettingsError(f"the clients' links: {error}") from error
    return links


def list_state_files(settings: NodeSettings) -> Iterator[Path]:
    """Yield the files of all links that a backup must keep."""
    for kind, row in LINKS.items():
        folder = settings.data_folder / kind
        found = {path for pattern in row.settings.state_files for path in folder.glob(pattern)}
        yield from sorted(filter(Path.is_file, found))


def list_written_charsets(client: Client) -> tuple[str, ...]:
    """List the character sets of a client's answers and copies, the strictest first. Most have one."""
    settings = client.settings
    if settings.format.unmapped:
        return ("utf-8",)
    names = {name for mapping in client.reads.values() for name in (*mapping.answer, *mapping.refusal)}
    names |= {*settings.copies.values(), *settings.staff.values(), *settings.instructions, settings.result}
    written = {client.format.written_charset(client.mapping(name).layout) for name in names if name}
    return tuple(sorted(filter(None, map(find_codec, written)), reverse=True))  # UTF-8, EUC-JP, CP932


class NullRejectionHandler:
    """A no-op implementation of RejectionHandler, for links that never receive messages."""

    async def record_engine_reject(self, client: str, raw: bytes, reject: bytes) -> None:
        """Ignore a message that the link's engine rejected."""

    async def reject_oversized(self, oversized: OversizedInput) -> None:
        """Ignore an oversized file."""

    async def ingest_in_sections(self, large: LargeFile) -> bool:
        """Return False: the file is not read in sections."""
        del large
        return False
