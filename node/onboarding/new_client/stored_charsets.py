"""Writes down the character set of a client whose files an earlier release has read by detection.

This runs once, at the first start after the upgrade. Most clients need no entry, because their mappings or
their firm's country give the same set. Their files stay unchanged, for the way back.
"""

import os
import shutil
import sqlite3
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

import structlog

from adapters.charsets import UndecodableError, choose_codec, decode_text
from adapters.errors import YakujoError
from adapters.formats.delimited.workbook import is_workbook
from adapters.sections import unpack_section
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.base.private_file import write_private
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client
from node.pipeline.clients.stored_upload import extract_sent_file
from node.pipeline.publishing.upgrade_state import read_upgrade

log = structlog.get_logger(__name__)

_DETECTED: Final = ("cp932", "euc_jp", "cp1252", "gb18030", "iso2022_jp")
_LATEST: Final = declare("SELECT bytes FROM raw WHERE client = ? ORDER BY id DESC LIMIT 20", "raw")


def record_charsets(settings: NodeSettings, network: Network, connection: sqlite3.Connection) -> NodeSettings:
    """Return the settings with the sets that the stored files have, after adding them to clients' files."""
    if read_upgrade(connection, settings.sp) is not None:
        return settings
    clients = list(settings.clients)
    for at, one in enumerate(clients):
        if one.charset or not one.format.takes_charset or not one.reads:
            continue
        stored = [extract_sent_file(raw) for (raw,) in fetch_all(connection, _LATEST, one.name)]
        if not stored:
            continue
        with suppress(YakujoError):  # starting the client reports it
            if charset := find_other_charset(build_client(one, network, settings.provider_bic), stored):
                clients[at] = one.model_copy(update={"charset": charset})
                _write_charset(settings, one.name, charset)
    return (
        settings if clients == [*settings.clients] else settings.model_copy(update={"clients": (*clients,)})
    )


def find_other_charset(client: Client, files: Sequence[bytes]) -> str:
    """Return the set that reads a client's files better than its default; empty if none does."""
    texts = [unpack_section(one)[1] for one in files if not is_workbook(one)]
    texts = [one for one in texts if choose_codec(one, "cp932") == "cp932" or b"\x1b$" in one]
    layouts = [one.layout for one in client.reads.values()]
    headings = [name for one in layouts for name in one.get("columns", ()) if not name.isascii()]

    def score(charset: str) -> int:
        """Count the files that a set can decode, and the headings that it finds in them."""
        points = 0
        for raw in texts:
            with suppress(UndecodableError):
                text = decode_text(raw, charset)
                points += ("\x1b" not in text) + sum(name in text for name in headings)
        return points

    best = max((client.charset, *_DETECTED), key=score)
    return "" if best == client.charset else best


def _write_charset(settings: NodeSettings, name: str, charset: str) -> None:
    path = (settings.file.parent / "clients" / f"{name}.toml").resolve() if settings.file else None
    try:
        if path is None or not os.access(path, os.W_OK):
            raise PermissionError("the client's file is read-only, or has another name")
        old, text = path.with_name(f"{path.name}.old"), decode_text(path.read_bytes())
        shutil.copy2(path, old)
        write_private(path, f'charset = "{charset}"\n{text}'.encode())
        shutil.copymode(old, path)
    except OSError as error:  # it applies until the next start
        log.warning("charset_not_recorded", client=name, charset=charset, reason=str(error))
    else:
        log.warning("charset_recorded", client=name, charset=charset)
