"""The steps of `yakujo ledger rebuild`: start a new generation of the stream from the members' archives.

With their nodes stopped, operators compare archives, and one proposes a statement from the longest. The
others sign it if their archives agree, and all adopt it. The old server data is moved aside, never deleted.

An acknowledged block that the statement leaves out is not lost while its author has its store:
- If the block was still unconfirmed, its author republishes the same bytes under the same number, after
  the carried-over blocks. Its last valid number is in every archive, so nothing can come between.
- If the author has read it back, its archive is the longer one. It neither signs nor adopts a shorter
  statement, but proposes its own.
- If the author's store is lost too, `yakujo node replace-store` recovers what the archives hold, and
republishes what is readable of the old outbox. Clients must resend what is on no disk.
- If a longer archive was offline and the others went on, its extra sequences now belong to other blocks.
  That node does not start until `yakujo node replace-store` gives it the agreed ledger.
"""

import asyncio
import sqlite3
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from adapters.clock import current_time
from adapters.durable_files import sync_folder
from adapters.orphaned_process import stop_orphan
from node.consortium.nats.stream_settings import GROWN_REPLICAS
from node.consortium.network.loader import load_network
from node.consortium.network.network_file import Network
from node.consortium.network_state.replay import load_network_state
from node.consortium.setup.data_folder import (
    check_network,
    lock_data_folder,
    save_archive_folder,
    server_folder,
)
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import EmbeddedLedger, NodeSettings
from node.core.keys.files import load_keys, load_next_key
from node.core.ledger.tree import consistency_path
from node.core.store.file import as_store_error
from node.core.store.store import STORE_FILE, close_store, fetch_all, open_store, read_setting, read_store
from node.core.store.write_lock import WriteLock
from node.operations.recovery.archive import (
    ArchiveDamagedError,
    ArchiveSummary,
    LongerArchiveError,
    check_archive_is_prefix,
    read_archive,
)
from node.operations.recovery.backup_start import mark_as_old_copy, may_lack_own_blocks
from node.operations.recovery.ballot import check_may_sign, read_ballot, renumber_statement, write_ballot
from node.operations.recovery.generation import (
    FIRST,
    ConsistencyProof,
    Generation,
    GenerationError,
    GenerationStatement,
    add_signature,
    check_majority,
    generation_file,
    load_current_generation,
    nodes_at,
    read_generation,
    verify_signers,
    write_generation,
)
from node.operations.recovery.mirror import Mirror, MirrorEnd, MirrorError
from node.operations.recovery.quarantine_steps import begin_quarantine
from node.pipeline.publishing.host_state import is_following
from node.pipeline.publishing.publisher import RESTORING
from node.reporting.inspection.mirror_status import find_mirror

ENDS_SHOWN = 32  # last blocks covered, so that archives a few blocks apart can be compared
SERVER_STOP_SECONDS = 20.0


@dataclass(frozen=True, slots=True)
class OfflineNode:
    """A stopped node with its verified archive. current: its generation; None for the first."""

    settings: NodeSettings
    network: Network
    current: Generation | None
    archive: ArchiveSummary
    connection: sqlite3.Connection

    @property
    def number(self) -> int:
        """The number of the node's generation."""
        return FIRST if self.current is None else self.current.statement.generation


@dataclass(frozen=True, slots=True)
class AdoptedGeneration:
    """A generation that a node has adopted. aside: where its server's old data was moved, if any."""

    generation: Generation
    aside: Path | None


@contextmanager
def open_stopped_node(settings: NodeSettings) -> Iterator[OfflineNode]:
    """Lock a stopped node, check its store as at start, and verify its whole archive.

    Raises SettingsError while it runs, and StoreError or GenerationError for a damaged store or archive.
    """
    network = load_network(settings.network_file)
    current = load_current_generation(settings.network_file, network)
    settings.data_folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    path = settings.data_folder / STORE_FILE
    with lock_data_folder(settings.data_folder), WriteLock(settings.data_folder):
        connection = open_store(path)
        try:
            check_network(connection, network)
            save_archive_folder(connection, settings)
            yield OfflineNode(settings, network, current, _archive(path), connection)
        finally:
            close_store(connection, path)


def inspect_archive(settings: NodeSettings) -> tuple[int, ArchiveSummary]:
    """Return a stopped node's generation number and archive summary. Raises as `open_stopped_node` does."""
    with open_stopped_node(settings) as node:
        return node.number, node.archive


def propose_generation(
    settings: NodeSettings, file: Path, sizes: Sequence[int] = (), number: int | None = None
) -> Generation:
    """Write a signed statement of this node's archive to `file`, to propose a new generation.

    sizes: of shorter archives that need consistency proofs. number: of the generation, by default the next.
    Raises GenerationError, and as `open_stopped_node` does.
    """
    if file.exists():
        raise GenerationError(f"{file} exists and is not overwritten: name another file")
    with open_stopped_node(settings) as node:
        if node.archive.sequence == 0:
            raise GenerationError("this node's archive is empty: a member that has the ledger must propose")
        asked = _statement(node, node.number + 1 if number is None else number)
        _check_newer(node, asked)
        statement = renumber_statement(read_ballot(settings.network_file), asked)
        consistency = tuple(_consistency(node, sizes))
        proposed = Generation(statement=statement, acts=node.archive.acts, consistency=consistency)
        signed = add_signature(proposed, settings.sp, _key(node, proposed))
        write_ballot(settings.network_file, statement)
        write_generation(file, signed)
        return signed


def sign_generation(
    settings: NodeSettings, file: Path, warn: Callable[[], None] = lambda: None
) -> Generation:
    """Add this member's signature to a generation file.

    Raises GenerationError, and as `open_stopped_node` does.

    warn: called first if this node has lost its archive, and so has nothing to compare.
    """
    with open_stopped_node(settings) as node:
        proposed = read_generation(file)
        verify_signers(proposed, node.network, file)
        _check_newer(node, proposed.statement)
        check_may_sign(read_ballot(settings.network_file), proposed.statement)
        try:
            check_archive_is_prefix(node.archive, proposed, at_once=True)
        except LongerArchiveError:  # this node's own proposal must use a later generation
            write_ballot(settings.network_file, proposed.statement, refused=True)
            raise
        if node.archive.sequence == 0 or read_setting(node.connection, RESTORING) is not None:
            warn()
        signed = add_signature(proposed, settings.sp, _key(node, proposed))
        write_ballot(settings.network_file, proposed.statement)
        write_generation(file, signed)
        return signed


def adopt_generation(settings: NodeSettings, file: Path) -> AdoptedGeneration:
    """Adopt the signed generation in `file` from the node's next start on. Idempotent.

    A node that has lost its store is quarantined, unless its mirror proves that it has lost no block.
    Raises GenerationError, and as `open_stopped_node` does; nothing has been changed then.
    """
    with open_stopped_node(settings) as node:
        signed = read_generation(file)
        check_majority(signed, node.network, file)
        if node.current is not None and node.current.statement == signed.statement:
            return AdoptedGeneration(node.current, None)
        _check_newer(node, signed.statement)
        check_archive_is_prefix(node.archive, signed, at_once=False)
        _quarantine_unless_proved(node, signed.statement)
        aside = _move_server_aside(settings, node.number)  # first: old data must not get into the new cluster
        own = generation_file(settings.network_file)
        if node.current is not None:
            write_generation(own.with_name(f"generation-{node.number}.toml"), node.current)
        write_generation(own, signed)
        return AdoptedGeneration(signed, aside)


def _quarantine_unless_proved(node: OfflineNode, statement: GenerationStatement) -> None:
    """Quarantine a node that may have acted on blocks that the statement lacks.

    Raises GenerationError if its mirror has such blocks.
    """
    end = MirrorEnd(0)
    if (folder := find_mirror(node.settings)) is not None:
        with suppress(MirrorError, OSError):  # then it proves nothing
            end = Mirror(folder, node.settings.keys_folder).find_end(node.connection)
    if end.sequence > statement.sequence:
        raise GenerationError(
            f"the mirror {folder} reaches block {end.sequence}, and the statement only block "
            f"{statement.sequence}: run `yakujo node recover`, which loses none of them"
        )
    if (
        is_following(node.connection)
        and read_ballot(node.settings.network_file).statement != statement.digest
    ):
        return  # the member's active host has signed
    if may_lack_own_blocks(node.connection, node.settings.data_folder):
        mark_as_old_copy(node.connection, node.settings)
        members = load_network_state(node.connection, node.network).now.members
        has_waited = node.network.replicas == 1 and len(members) < GROWN_REPLICAS  # for its mirror
        if end.doubt is not None or end.sequence > node.archive.sequence or not has_waited:
            begin_quarantine(node.connection, node.settings, node.network)


def _archive(path: Path) -> ArchiveSummary:
    """Verify the whole archive, including the files of archived days."""
    try:
        with closing(read_store(path)) as connection:
            return read_archive(connection)
    except ArchiveDamagedError as error:
        raise GenerationError(
            f"{path} cannot be used to rebuild the ledger: {error}. Another member must propose. Once the"
            " others run again, `yakujo node replace-store` recovers this node"
        ) from error
    except sqlite3.Error as error:
        raise as_store_error(path, "read", error) from error


def _statement(node: OfflineNode, number: int) -> GenerationStatement:
    """Build this archive's statement for a generation number."""
    return GenerationStatement(
        network=node.network.id.hex(),
        generation=number,
        sequence=node.archive.sequence,
        size=node.archive.size,
        root=node.archive.root,
        blocks=node.archive.blocks,
    )


def _consistency(node: OfflineNode, sizes: Sequence[int]) -> Iterator[ConsistencyProof]:
    """Yield consistency proofs from the ends of the last blocks, and from these sizes."""
    size = node.archive.size
    if too_large := [one for one in sizes if one > size]:
        raise GenerationError(
            f"this archive has {size} entries, and another member's has {too_large[0]}: the member with "
            "the longer archive must propose"
        )
    query = "SELECT first + entries FROM archive ORDER BY sequence DESC LIMIT ?"
    ends = {row[0] for row in fetch_all(node.connection, query, ENDS_SHOWN)}
    for one in sorted({*ends, *sizes} - {0, size}):
        path = consistency_path(node.connection, one, size)
        yield ConsistencyProof(size=one, hashes=tuple(hash_.hex() for hash_ in path))


def _check_newer(node: OfflineNode, statement: GenerationStatement) -> None:
    if statement.generation <= node.number:
        raise GenerationError(
            f"the statement is for generation {statement.generation}, and this node is in generation "
            f"{node.number} already:"
            " another rebuild needs a new file from `yakujo ledger rebuild --propose`"
        )


def _key(node: OfflineNode, proposed: Generation) -> Ed25519PrivateKey:
    """Return this member's signing key as of the statement's last block."""
    sp, folder, wrapping = node.settings.sp, node.settings.keys_folder, load_key_protection(node.settings)
    public = nodes_at(proposed, node.network).get(sp)
    if public is None:
        raise GenerationError(
            f"{sp} is not a member at the statement's last block, so it cannot sign: have the members sign"
        )
    for key in (load_keys(folder, wrapping).signing, load_next_key(folder, wrapping)):
        if key is not None and key.public_key() == public:
            return key
    raise GenerationError(
        f"the signing key in {folder} is not the registered key of {sp}: restore that key from a backup"
    )


def _move_server_aside(settings: NodeSettings, number: int) -> Path | None:
    """Stop an orphaned embedded server, and move its data aside in one step."""
    if not isinstance(settings.ledger, EmbeddedLedger):
        return None
    folder = server_folder(settings)
    asyncio.run(stop_orphan(folder / "nats.pid", str(folder / "nats.conf"), SERVER_STOP_SECONDS))
    if not folder.exists():
        return None
    stamp = f"{current_time():%Y%m%dT%H%M%S.%fZ}"
    aside = folder.rename(folder.with_name(f"{folder.name}-of-generation-{number}-{stamp}"))
    sync_folder(aside.parent)
    return aside
