"""The steps of `yakujo node recover`: find the longest ledger, and bring a stopped node back on it.

Each step follows from the files as they are, so an interrupted recovery is simply repeated. A stream that
still exists wins, unless a lone member's operator knows it to be an old copy. Only without one does the
node replay its mirror and begin a new generation.
"""

import asyncio
import json
import re
import sqlite3
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path

from adapters.charsets import decode_text
from adapters.durable_files import replace_durably
from node.consortium.nats.stream_settings import GROWN_REPLICAS
from node.consortium.network.loader import load_network
from node.consortium.network_state.replay import load_network_state
from node.consortium.setup.data_folder import lock_data_folder, save_archive_folder
from node.consortium.setup.lone_network import ensure_mirror_secret
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import EmbeddedLedger, SettingsError, load_settings
from node.core.base.private_file import make_private_folder, write_private
from node.core.store.alarms import is_alarm_active
from node.core.store.file import StoreDamagedError, StoreError
from node.core.store.store import STORE_FILE, close_store, open_store, read_store
from node.core.store.write_lock import WriteLock
from node.daemon.catch_up import replay_blocks
from node.daemon.mirrored_ledger import HEARTBEAT_SECONDS
from node.daemon.stream_search import StreamSearch, find_stream
from node.operations.backup.mirrored_settings import restore_mirrored_settings
from node.operations.backup.restore import use_own_folders
from node.operations.recovery.backup_start import (
    MARKER_FILE,
    mark_as_old_copy,
    may_lack_own_blocks,
    restore_node_store,
)
from node.operations.recovery.generation import (
    GenerationError,
    majority_size,
    members_at,
    nodes_at,
    read_generation,
)
from node.operations.recovery.mirror import (
    CLAIM_FILE,
    Mirror,
    MirrorEnd,
    MirrorError,
    MirrorWriter,
    abandon_mirror,
)
from node.operations.recovery.rebuild import adopt_generation, propose_generation, sign_generation
from node.operations.recovery.restore import StoreRestoreReport
from node.operations.recovery.seen_servers import SEEN_FILE, SeenServers, record_seen_servers
from node.pipeline.replica.ledger_head import read_ledger_head
from node.pipeline.replica.replica import FOREIGN, Watcher
from node.reporting.audit.scrub import scrub
from node.reporting.audit.scrub_verifier import build_verifier
from node.reporting.inspection.mirror_status import find_mirror

_MIRROR_LINE = re.compile(r"^[ \t]*mirror_folder[ \t]*=.*\n?", re.MULTILINE)


class NodeRecovery:
    """The recovery of the stopped node in `folder`. report: prints each finding as it is made."""

    def __init__(self, folder: Path, report: Callable[[str], None]) -> None:
        self._folder, self._report = folder, report
        self.settings = load_settings(folder / NODE_FILE)
        self.network = load_network(self.settings.network_file)
        self._store = self.settings.data_folder / STORE_FILE
        self._mirror: Mirror | None = None
        self.end = MirrorEnd(0)
        self.seen = SeenServers()
        self.seen_file = self.settings.data_folder / SEEN_FILE
        make_private_folder(self.settings.data_folder)

    @property
    def sequence(self) -> int:
        """The store's last block."""
        with closing(read_store(self._store)) as connection:
            return read_ledger_head(connection).sequence

    @property
    def members(self) -> list[str]:
        """The members as of the store's last block."""
        with closing(read_store(self._store)) as connection:
            return [one.sp for one in load_network_state(connection, self.network).now.members]

    @property
    def added_nodes(self) -> list[str]:
        """The members' added nodes as of the store's last block."""
        with closing(read_store(self._store)) as connection:
            return [one.sp for one in load_network_state(connection, self.network).now.added_nodes]

    @property
    def is_behind(self) -> bool:
        """Whether the store may lack blocks that this node has published."""
        with closing(read_store(self._store)) as connection:
            return may_lack_own_blocks(connection, self.settings.data_folder)

    @property
    def is_proved(self) -> bool:
        """Whether the store has every block on which this node has acted."""
        has_waited = self.network.replicas == 1 and len(self.members) < GROWN_REPLICAS
        return not self.is_behind or (self.end.doubt is None and has_waited)

    def open_mirror(self, given: Path | None) -> None:
        """Check that the mirror's node has stopped, and take its settings if this folder is a backup's.

        given: replaces the configured mirror, and may be empty. Raises MirrorError, SettingsError.
        """
        self._open_mirror(given)
        marker = self.settings.data_folder / MARKER_FILE
        if self._mirror is not None and marker.exists() and self._is_unused_backup():
            written, kept = restore_mirrored_settings(self._mirror, self._folder, marker.stat().st_mtime_ns)
            use_own_folders(self._folder)
            if written:
                self._report(f"Changed since the backup, and taken from the mirror: {', '.join(written)}.")
            if kept:
                self._report(f"Kept as you have edited them, unlike in the mirror: {', '.join(kept)}.")
        if given is not None:
            former = find_mirror(load_settings(self._folder / NODE_FILE))
            if former is not None and former.resolve() != given.resolve():
                abandon_mirror(self.settings.data_folder, former)
            file, line = (
                self._folder / NODE_FILE,
                f"mirror_folder = {json.dumps(str(given.absolute()), ensure_ascii=False)}\n",
            )
            write_private(file, (line + _MIRROR_LINE.sub("", decode_text(file.read_bytes()))).encode())
        self.settings = load_settings(self._folder / NODE_FILE)
        folder = find_mirror(self.settings)
        if given is None and folder != (self._mirror.folder if self._mirror else None):
            self._open_mirror(None)  # the node had changed its mirror since the backup

    def _open_mirror(self, given: Path | None) -> None:
        self._mirror = None
        if (folder := given or find_mirror(self.settings)) is None:
            return
        remedy = "If it is lost for good, name an empty folder with --mirror"
        ensure_mirror_secret(self.settings.keys_folder)
        if not folder.is_dir():
            raise MirrorError(f"there is no folder {folder}: mount the mirror. {remedy}")
        self._mirror = mirror = Mirror(folder, self.settings.keys_folder)
        if mirror.is_empty and given is None:
            raise MirrorError(f"the mirror {folder} is empty: mount it. {remedy}")
        if mirror.is_empty:  # it may be a new disk under the old name
            (self.settings.data_folder / CLAIM_FILE).unlink(missing_ok=True)
        if (heartbeat := mirror.read_heartbeat()) is None:
            return
        time.sleep(2.5 * HEARTBEAT_SECONDS)  # the two hosts' clocks may differ
        if mirror.read_heartbeat() != heartbeat:
            raise MirrorError(f"the old node is still running, and writes to {folder}: stop it first")
        self._report(f"The node last wrote to the mirror {folder} at {heartbeat.at:%Y-%m-%d %H:%M:%S} UTC.")

    def _is_unused_backup(self) -> bool:
        try:
            return self._store.exists() and self.is_behind
        except (StoreError, sqlite3.DatabaseError):
            return False

    def prepare_store(self) -> StoreRestoreReport | None:
        """Make a lost, damaged or restored store ready for a replay; None if it needs nothing."""
        if (self.settings.data_folder / MARKER_FILE).exists() and self._is_unused_backup():
            return restore_node_store(self.settings)
        if (damage := self._find_damage()) is not None:
            self._report(f"The store must be replaced: {damage}.")
            return restore_node_store(self.settings, full=True)
        self._report(f"The store is intact, and ends at block {self.sequence:,}.")
        return None

    def _find_damage(self) -> str | None:
        if not self._store.exists():
            return "it is missing"
        try:
            with self._lock_store() as connection:
                save_archive_folder(connection, self.settings)
                if is_alarm_active(connection, FOREIGN):
                    mark_as_old_copy(connection, self.settings)
            with closing(read_store(self._store)) as connection:
                verifier_at = partial(build_verifier, self.network, connection)
                open_block, follow = verifier_at(0)
                findings = scrub(connection, open_block, follow=follow, verifier_at=verifier_at).findings
        except (StoreDamagedError, sqlite3.DatabaseError) as error:
            return str(error).partition(". ")[0]
        if day := next((one for one in findings if one.old_day), None):
            raise SettingsError(f"{day.text}. Run `yakujo backup restore-days`, and repeat this command")
        return findings[0].text if findings else None

    @contextmanager
    def _lock_store(self) -> Iterator[sqlite3.Connection]:
        with lock_data_folder(self.settings.data_folder), WriteLock(self.settings.data_folder):
            connection = open_store(self._store)
            try:
                yield connection
            finally:
                close_store(connection, self._store)

    def search(self, chosen: EmbeddedLedger) -> StreamSearch:
        """Find the end of the mirror, and a server that has the ledger. Raises SettingsError."""
        self.end = self._find_end()
        if self._mirror is not None:
            doubt = f" Later ones may be lost: {self.end.doubt}." if self.end.doubt else ""
            self._report(f"Store and mirror have the ledger up to block {self.end.sequence:,}.{doubt}")
            if self.end.doubt is None:
                self._report(
                    "If the node ran after its last write above, it had left this mirror, or this is an old "
                    "disk snapshot. Then do not start it: repeat this command with a copy of the mirror as "
                    "--mirror. Repeat commands typed after that write, such as the removal of a user."
                )
        with lock_data_folder(self.settings.data_folder):
            found = asyncio.run(find_stream(self.settings, chosen, self.network, self.end.sequence))
        if found.holder is None:
            self.note_servers(found)
        else:
            self.seen_file.unlink(missing_ok=True)
        return found

    def note_servers(self, found: StreamSearch) -> None:
        """Remember the servers that may have a longer ledger. Raises SettingsError if routes lack them."""
        silent = () if self.is_proved else found.asked
        self.seen = record_seen_servers(self.settings.data_folder, found.connected, (*found.callers, *silent))
        added = self.added_nodes
        if found.callers and added:
            raise SettingsError(
                f"this node has heard from {', '.join(found.callers)}: stop {', '.join(added)} and any other "
                "node of the network, whose ledger may be longer, and repeat this command"
            )
        if not found.asked and (unknown := found.callers or self.seen.list_unknown([*self.members, *added])):
            raise SettingsError(
                f"this node has heard from {', '.join(unknown)}, so the network has members that this node "
                "does not know. A new ledger would split it. Under [ledger] in node.toml, set routes = "
                '["HOST:PORT", …] to their cluster ports and route_tls = true, and repeat this command. If '
                f"that is no member, or is gone for good, delete {self.seen_file} instead"
            )

    def may_be_old_image(self, found: StreamSearch) -> bool:
        """Return whether only this folder's own server has the ledger, as in an old copy of it."""
        return [found.holder] == self.members and not found.asked and self.end.doubt is not None

    def distrust_store(self) -> None:
        """Treat the store as an old copy, whose ledger may lack its end."""
        with self._lock_store() as connection:
            mark_as_old_copy(connection, self.settings)

    def _find_end(self) -> MirrorEnd:
        with closing(read_store(self._store)) as connection:
            if self._mirror is None:
                return MirrorEnd(read_ledger_head(connection).sequence)
            return self._mirror.find_end(connection)

    def replay_mirror(self, watcher: Watcher) -> None:
        """Apply the mirror's further blocks. The restore ends only on the new stream, which may have more."""
        if self._mirror is not None and self.end.sequence > (after := self.sequence):
            self.distrust_store()
            blocks = self._mirror.read_blocks
            asyncio.run(replay_blocks(self.settings, blocks, self.end.sequence, watcher))
            self._report(f"Blocks {after + 1:,} to {self.end.sequence:,} are replayed from the mirror.")

    def sign(self, file: Path) -> tuple[list[str], bool]:
        """Sign the statement in `file`, or propose this node's ledger if that is longer.

        Returns the nodes that have yet to sign, and whether to adopt it now: all have signed, or a majority
        of the members had already. A server that was seen, and that the statement does not know, is always
        awaited. Raises GenerationError.
        """
        proposed = read_generation(file) if file.exists() else None
        had_signed = proposed is not None and any(one.sp == self.settings.sp for one in proposed.signatures)
        if proposed is None or proposed.statement.sequence < self.sequence:
            earlier = [proposed.statement] if proposed else []
            sizes = [
                *(one.size for one in earlier),
                *(one.size for one in (proposed.consistency if proposed else ())),
            ]
            (draft := file.with_name(f".{file.name}.new")).unlink(missing_ok=True)
            number = earlier[0].generation + 1 if earlier else None
            proposed, had_signed = propose_generation(self.settings, draft, sizes, number), False
            replace_durably(draft, file)
        elif not had_signed:
            proposed = sign_generation(self.settings, file)
        members, signers = members_at(proposed, self.network), {one.sp for one in proposed.signatures}
        nodes = nodes_at(proposed, self.network)
        lacking = [sp for sp in nodes if sp not in signers]
        if unknown := self.seen.list_unknown(nodes):
            return [*lacking, *unknown], False
        has_majority = len(signers & members.keys()) >= majority_size(len(members))
        return lacking, not lacking or (had_signed and has_majority)

    def adopt(self, file: Path) -> None:
        """Lock the old node out of the mirror, and adopt a signed generation. Raises GenerationError."""
        if self._mirror is not None:
            writer = MirrorWriter(self.settings, self._mirror.folder)
            if self._find_end().sequence != self.end.sequence:
                raise GenerationError("the old node has written to the mirror meanwhile: repeat this command")
            if self.end.doubt is not None:
                writer.start_over(self.end.sequence)
        adopt_generation(self.settings, file)
        self.seen_file.unlink(missing_ok=True)
