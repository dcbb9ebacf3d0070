"""Digest the settings that must be equal on a member's two hosts, so that the hosts can compare them."""

import hashlib
import hmac
from collections.abc import Iterator
from pathlib import Path

from pydantic import BaseModel

from adapters.link import LinkSettings
from node.consortium.setup.settings import NodeSettings
from node.consortium.setup.toml_folder import toml_files
from node.consortium.setup.user_files import read_user_files
from node.core.keys.keyring import KeyRing
from node.pipeline.clients.client import mappings_folder
from node.pipeline.clients.settings_files import digest_files, is_folder_setting

_OF_ONE_HOST = frozenset({"host", "certificate_file", "key_file"})


class LoadedDigests:
    """The digests of a running host's settings, with each client's files as they were when it was loaded."""

    def __init__(self) -> None:
        self._clients: object = None
        self._loaded: dict[str, str] = {}

    def is_stale(self, settings: NodeSettings) -> bool:
        """Return whether the clients were loaded again since the last `read`."""
        return settings.clients is not self._clients

    def read(self, settings: NodeSettings, ring: KeyRing, *, is_standby: bool) -> dict[str, str]:
        """Return the digests by part.

        A takeover reads some files again, so a standby's client whose files have changed equals no other.
        """
        found = digest_shared_settings(settings, ring)
        if self.is_stale(settings):
            self._clients = settings.clients
            self._loaded = {part: digest for part, digest in found.items() if part.startswith("client ")}
        for part, digest in self._loaded.items():
            found[part] = "not loaded" if is_standby and found.get(part) != digest else digest
        return found


def digest_shared_settings(settings: NodeSettings, ring: KeyRing) -> dict[str, str]:
    """Return a digest for each part: keys, node.toml, people, and each client with its mappings.

    Host names, listening ports, paths and server certificates may differ, and are left out. The digests pass
    through other members' servers, so they are keyed: nobody can test a guess of a password against them.
    """
    folders = {mappings_folder(client) for client in settings.clients}
    mappings = {folder: _contents(*toml_files(folder, "**/*.toml")) for folder in folders}
    institutions = sorted(ring.keys.institutions.items())
    parts = {
        "keys": [
            *(key.public_key().public_bytes_raw().hex() for key in ring.signing),
            *(f"{lei} {own.encryption.public_bytes.hex()}" for lei, own in institutions),
        ],
        "node.toml": [
            *_values((settings.provider_bic, settings.api, settings.page, *settings.guests.sponsors))
        ],
        "people": _contents(*(read_user_files(settings.file) if settings.file is not None else ())),
        **{
            f"client {client.name}": [
                *_values(client.model_copy(update={"mappings": ""})),
                *mappings[mappings_folder(client)],
            ]
            for client in settings.clients
        },
    }
    secret = hashlib.sha256(b"yakujo settings 1\n" + ring.keys.signing.private_bytes_raw()).digest()
    return {
        part: hmac.digest(secret, "\n".join(lines).encode(), "sha256")[:8].hex()
        for part, lines in parts.items()
    }


def list_host_fields(part: BaseModel) -> frozenset[str]:
    """Return the names of the fields, besides paths, in which the two hosts may differ."""
    is_connecting = isinstance(part, LinkSettings) and part.listen_address is None
    return _OF_ONE_HOST if is_connecting else _OF_ONE_HOST | {"port"}


def _contents(*files: Path) -> list[str]:
    return sorted(digest_files(files).values())


def _values(part: object) -> Iterator[str]:
    """Yield a setting's values in a fixed order. A path stands for its file's contents."""
    if isinstance(part, BaseModel):
        for name in sorted(type(part).model_fields.keys() - list_host_fields(part)):
            yield name
            value = getattr(part, name)
            yield from _values("" if isinstance(value, Path) and is_folder_setting(name) else value)
    elif isinstance(part, Path):
        yield from _contents(part)
    elif isinstance(part, dict):
        yield from _values(sorted(part.items(), key=lambda item: str(item[0])))
    elif isinstance(part, list | tuple | set | frozenset):
        for one in part if isinstance(part, list | tuple) else sorted(part, key=str):
            yield from _values(one)
    else:
        yield str(part)
