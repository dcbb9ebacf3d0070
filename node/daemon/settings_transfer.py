"""Pass the settings that the active host has loaded to its standby, off the ledger.

They contain passwords and pass through other members' servers. So request and response are encrypted under a
key that only the two hosts can derive, and the response is bound to its request.
"""

import hashlib
import secrets
import zlib
from typing import Final

import cbor2

from node.consortium.setup.settings import NodeSettings, SettingsError, load_settings
from node.core.base.box_cipher import BoxCipher, BoxError
from node.core.keys.keyring import KeyRing
from node.core.ledger.ledger import Ledger, LedgerUnavailableError
from node.operations.backup.settings_copy import export_settings
from node.pipeline.clients.settings_files import digest_settings_files, read_loaded_settings

COMPRESSED_BYTES_MAX: Final = 1_000_000  # fits one NATS message
_REQUEST: Final = "request"


async def fetch_settings(ledger: Ledger, address: str, ring: KeyRing) -> bytes:
    """Return what `export_settings` gives on the active host. Raises SettingsError."""
    cipher, challenge = _build_cipher(ring), secrets.token_bytes(16)
    try:
        box = await ledger.ask(address, cipher.closed(challenge, _REQUEST))
        response = cbor2.loads(cipher.opened(box, challenge.hex()))
    except LedgerUnavailableError as error:
        raise SettingsError("the active host does not respond: see `yakujo status`") from error
    except BoxError as error:
        text = "the active host has other keys or an older release: copy its keys folder, or upgrade it"
        raise SettingsError(text) from error
    if isinstance(response, str):
        raise SettingsError(f"on the active host, {response}")
    return zlib.decompress(response)


def answer_settings_request(settings: NodeSettings, ring: KeyRing, request: bytes) -> bytes:
    """Return the response to `fetch_settings`; an empty one unless this member's standby asks."""
    cipher = _build_cipher(ring)
    try:
        challenge = cipher.opened(request, _REQUEST)
    except BoxError:
        return b""
    try:
        response = cbor2.dumps(_export_loaded(settings))
    except (SettingsError, OSError) as error:
        response = cbor2.dumps(str(error))
    return cipher.closed(response, challenge.hex())


def _export_loaded(running: NodeSettings) -> bytes:
    loaded = read_loaded_settings(running.data_folder)
    if running.file is None or loaded is None:
        raise SettingsError("the node is still starting: try again in a moment")
    exported = zlib.compress(export_settings(running.file))
    if digest_settings_files(load_settings(running.file)) != loaded.files:
        raise SettingsError("files have changed since they were loaded: run `yakujo reload` there first")
    if len(exported) > COMPRESSED_BYTES_MAX:
        raise SettingsError("the settings exceed 1 MB when compressed: copy the changed files by hand")
    return exported


def _build_cipher(ring: KeyRing) -> BoxCipher:
    secret = ring.keys.signing.private_bytes_raw()
    return BoxCipher(hashlib.sha256(b"yakujo settings transfer 1\n" + secret).digest())
