"""The step between the links and the intake: decrypt and verify OpenPGP files, and unpack zip files.

The intake stores the plaintext, so a file that is sent again is recognised although its ciphertext differs.
A rejected file is stored as it came. While OpenPGP does not work on our side, the call from the link does not
return: the link keeps the file unacknowledged, and that client's later files wait behind it.
"""

import asyncio
import io
import os
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from tempfile import SpooledTemporaryFile
from typing import BinaryIO, cast

import structlog

from adapters.bounded_problem import build_problem
from adapters.file_links.intake import LARGE_BYTES, digest_file
from adapters.file_links.zip_file import ZipRejectedError, is_zip, unpack_single_file
from adapters.link import Arrival, FileLinkSettings, LargeFile, OversizedInput, SizeLimits
from adapters.messages import CodedText
from adapters.openpgp.file_form import FileForm, detect_form
from adapters.openpgp.gpg import OpenPgpUnusableError
from adapters.openpgp.keyring import ClientKeyring
from adapters.openpgp.verdict import (
    NOT_AGREED,
    OPEN_ARMOR,
    OpenPgpRejection,
    judge_plain_file,
    reject_as_too_large,
)
from canonical.problems import Rule
from node.pipeline.clients import keyrings
from node.pipeline.clients.client import Client
from node.pipeline.inbound.intake import MessageIntake

_Decrypted = tuple[BinaryIO, OpenPgpRejection | None]
_log = structlog.get_logger(__name__)


class DecryptingIntake:
    """The links' `receive` and RejectionHandler. folder: for large plaintext, in files without a name."""

    def __init__(
        self,
        intake: MessageIntake,
        clients: Mapping[str, Client],
        client_keyrings: keyrings.ClientKeyrings,
        folder: Path,
    ) -> None:
        self.keyrings = client_keyrings
        self._intake = intake
        self._clients = clients
        self._folder = folder

    async def receive(self, arrival: Arrival) -> None:
        """Store an arrival or its plaintext durably, or its rejection. Waits while the disk is low."""
        file = LargeFile(arrival.client, arrival.origin, "", arrival.name, io.BytesIO(arrival.raw), _pass)
        if arrival.problem is not None or not await self._take(file):
            await self._intake.receive(arrival)
        await self._wait_for_room(arrival.client)

    async def ingest_in_sections(self, large: LargeFile) -> bool:
        """Ingest a large file or its plaintext; return False if it must be passed whole or rejected."""
        if is_taken := await self._take(large) or await self._intake.ingest_in_sections(large):
            await self._wait_for_room(large.client)
        return is_taken

    async def record_engine_reject(self, client: str, raw: bytes, reject: bytes) -> None:
        """Store a message that a link's engine rejected."""
        await self._intake.record_engine_reject(client, raw, reject)

    async def reject_oversized(self, oversized: OversizedInput) -> None:
        """Reject a file that is too large to read."""
        await self._intake.reject_oversized(oversized)

    async def _wait_for_room(self, client: str) -> None:
        if client in self._clients and self._clients[client].settings.link.can_wait:
            await self._intake.low_disk.hold(client)

    def _file_link(self, client: str) -> FileLinkSettings | None:
        link = self._clients[client].settings.link if client in self._clients else None
        return link if isinstance(link, FileLinkSettings) else None

    async def _take(self, incoming: LargeFile) -> bool:
        """Store a file's plaintext or its rejection. Return False for a plain file that needs neither."""
        while True:
            link = self._file_link(incoming.client)  # a reload may change it while the file is held
            if link is None:
                return False
            with suppress(OpenPgpUnusableError):  # the keyrings raise the alarm
                return await self._try(incoming, link)
            await asyncio.sleep(keyrings.RETRY_SECONDS)
            incoming.check()

    async def _try(self, incoming: LargeFile, link: FileLinkSettings) -> bool:
        form, rejection = detect_form(incoming.file), None
        if form is FileForm.PLAIN:
            rejection = judge_plain_file(link.openpgp) if link.openpgp is not None else None
            if rejection is None:
                return await self._take_zip(incoming, incoming.file, link.size_limits)
        elif link.openpgp is None:
            rejection = NOT_AGREED
        elif form is FileForm.OPEN_ARMOR:
            rejection = OPEN_ARMOR
        else:
            plain, rejection = await self._decrypt(incoming, link.size_limits.in_sections)
            with plain:
                incoming.check()
                if rejection is None and not await self._take_zip(incoming, plain, link.size_limits):
                    rejection = await self._store(incoming, plain, link.size_limits.whole)
        if rejection is not None:
            await self._reject(incoming, rejection, link.size_limits.whole)
        return True

    async def _decrypt(self, incoming: LargeFile, bytes_max: int) -> _Decrypted:
        """Decrypt a file from its present position. Raises OpenPgpUnusableError."""
        start = incoming.file.tell()

        async def decrypt(keyring: ClientKeyring) -> _Decrypted:
            incoming.file.seek(start)
            plain = cast("BinaryIO", SpooledTemporaryFile(LARGE_BYTES, dir=str(self._folder)))  # noqa: SIM115 - it is returned
            try:
                return plain, await keyring.decrypt(incoming.file, plain, bytes_max, str(self._folder))
            except BaseException:
                with suppress(OSError):  # a full disk fails the close too
                    plain.close()
                raise

        return await self.keyrings.use(incoming.client, "receiving", decrypt)

    async def _take_zip(self, incoming: LargeFile, packed: BinaryIO, limits: SizeLimits) -> bool:
        """Store the only file in a zip file, or its rejection. Return False for any other file."""
        try:
            if (
                not is_zip(packed)
                or (plain := await self._unpack(incoming, packed, limits.in_sections)) is None
            ):
                packed.seek(0)
                return False
        except ZipRejectedError as error:
            await self._reject(incoming, error, limits.whole)
            return True
        with plain:
            incoming.check()
            if await self._store(incoming, plain, limits.whole) is not None:
                text = CodedText("link_zip_too_large", bytes_max=limits.whole)
                await self._reject(incoming, ZipRejectedError(Rule.TOO_LARGE, text), limits.whole)
        return True

    async def _unpack(self, incoming: LargeFile, packed: BinaryIO, bytes_max: int) -> BinaryIO | None:
        """Return the only file in a zip file, waiting while the disk has no room. Raises ZipRejectedError."""
        while True:
            try:
                with ExitStack() as undo:
                    spooled = undo.enter_context(SpooledTemporaryFile(LARGE_BYTES, dir=str(self._folder)))
                    plain = cast("BinaryIO", spooled)
                    if not await asyncio.to_thread(unpack_single_file, packed, plain, bytes_max):
                        return None
                    undo.pop_all()
                    return plain
            except OSError as error:
                _log.warning("zip_not_unpacked", client=incoming.client, reason=error.strerror)
            await asyncio.sleep(keyrings.RETRY_SECONDS)
            incoming.check()

    async def _store(self, incoming: LargeFile, plain: BinaryIO, bytes_max: int) -> OpenPgpRejection | None:
        """Store verified plaintext under the origin of its file, unless it is too large."""
        size = plain.seek(0, os.SEEK_END)
        if size > LARGE_BYTES:
            large = replace(incoming, file=plain, digest=await digest_file(plain), check=_pass)
            if await self._intake.ingest_in_sections(large):
                return None
        if size > bytes_max:
            return reject_as_too_large(bytes_max)
        plain.seek(0)
        raw = await asyncio.to_thread(plain.read)
        await self._intake.receive(Arrival(incoming.client, incoming.origin, raw, name=incoming.name))
        return None

    async def _reject(
        self, incoming: LargeFile, rejection: OpenPgpRejection | ZipRejectedError, bytes_max: int
    ) -> None:
        """Answer with the cause, and store the file unless it is larger than any that is stored whole."""
        raw = f"{incoming.origin}\n".encode()
        if incoming.file.seek(0, os.SEEK_END) <= bytes_max:
            incoming.file.seek(0)
            raw = await asyncio.to_thread(incoming.file.read)
        incoming.check()
        problem = build_problem(field="file", value=incoming.name, rule=rejection.rule, text=rejection.text)
        await self._intake.receive(Arrival(incoming.client, incoming.origin, raw, problem))


def _pass() -> None:
    """Stand in for `LargeFile.check` where nobody else can change the file."""
