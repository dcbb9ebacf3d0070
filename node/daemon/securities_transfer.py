"""Copy the cross-reference of securities to the standby: encrypted, off the ledger, and only its changes."""

import asyncio
import hashlib
import secrets
import zlib
from contextlib import suppress
from pathlib import Path
from typing import Final

import cbor2

from node.consortium.securities.cross_reference import (
    ChangePage,
    Revision,
    open_cross_reference,
    write_cross_reference,
)
from node.core.base.box_cipher import BoxCipher, BoxError
from node.core.keys.keyring import KeyRing
from node.core.ledger.ledger import Ledger, LedgerUnavailableError

_PAGE_ROWS: Final = 2_000
_PAGE_BYTES_MAX: Final = 500_000  # fits one NATS message
_REQUEST: Final = "request"


class SecuritiesTransfer:
    """Both ends of the transfer between a member's hosts."""

    def __init__(self, data_folder: Path, ring: KeyRing) -> None:
        self._folder, self._ring = data_folder, ring
        self._reader = open_cross_reference(data_folder)

    async def fetch(self, ledger: Ledger, address: str) -> None:
        """Store what the active host has changed. A transfer that breaks off resumes at the next call."""
        cipher = self._build_cipher()
        with suppress(LedgerUnavailableError, BoxError):  # the monitor reports silence and other keys
            while True:
                challenge = secrets.token_hex(16)
                request = cipher.closed(cbor2.dumps((challenge, self._reader.read_revision())), _REQUEST)
                if self._reader.fault:
                    return
                page = cbor2.loads(
                    zlib.decompress(cipher.opened(await ledger.ask(address, request), challenge))
                )
                if page is None:
                    return
                await asyncio.to_thread(self._save, ChangePage(page[0], Revision(*page[1]), page[2]))

    def answer(self, request: bytes) -> bytes | None:
        """Return the response to `fetch`; None for any other request."""
        cipher, rows = self._build_cipher(), _PAGE_ROWS
        try:
            challenge, revision = cbor2.loads(cipher.opened(request, _REQUEST))
        except BoxError:
            return None
        while True:
            page = zlib.compress(cbor2.dumps(self._reader.read_changes(Revision(*revision), rows)), 1)
            if len(page) <= _PAGE_BYTES_MAX or rows == 1:
                return cipher.closed(page, challenge)
            rows //= 2

    def _save(self, page: ChangePage) -> None:
        with write_cross_reference(self._folder) as stored:
            stored.apply(page)

    def _build_cipher(self) -> BoxCipher:
        secret = self._ring.keys.signing.private_bytes_raw()
        return BoxCipher(hashlib.sha256(b"yakujo securities transfer 1\n" + secret).digest())
