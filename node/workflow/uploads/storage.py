"""Spreadsheets uploaded to the page: private files in data/lists, kept until they are sent, at most a day.

Once the store has a spreadsheet, as sent or as proposed for approval, its file holds only a digest. The page
then reads the rows from the store, which purges them with their day.
"""

import hashlib
import json
import os
import re
import sqlite3
from collections.abc import Iterator, Mapping
from contextlib import closing, suppress
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import Final

import structlog

from adapters.clock import epoch_seconds
from node.core.base.private_file import write_private
from node.core.store.statements import declare
from node.core.store.store import STORE_FILE, fetch_all, read_store
from node.pipeline.clients.staff import staff_name
from node.pipeline.clients.stored_upload import UploadHeader, pack_upload, unpack_upload
from node.pipeline.trade_notes.user_action import UserActionKind, iter_user_actions
from node.workflow.uploads.approval import WHOLE_UPLOAD, decode_upload
from node.workflow.uploads.preview import Upload

FOLDER: Final = "lists"
KEPT_SECONDS: Final = 86_400
FILES_MAX: Final = 50  # per institution
_ANSWERS: Final = ".answers"
_DIGEST: Final = re.compile(r"[0-9a-f]{64}")
_SENT: Final = (
    "SELECT bytes FROM raw WHERE client = ? AND origin >= 'list:' AND origin < 'list;' AND origin LIKE ?"
    " LIMIT 1"
)

log = structlog.get_logger(__name__)


def save_upload(data_folder: Path, institution: str, given: Upload) -> str:
    """Save an upload, and return the name by which `load_upload` finds it. The oldest beyond the limit go."""
    folder = data_folder / FOLDER / institution
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    content = _pack(given)
    name = _digest(content)
    _write(folder / name, content, epoch_seconds())
    (folder / name).with_suffix(_ANSWERS).unlink(missing_ok=True)
    others = sorted((path for path in folder.iterdir() if path.name != name and not path.suffix), key=_age)
    for path in others[FILES_MAX - 1 :]:
        path.unlink(missing_ok=True)
        path.with_suffix(_ANSWERS).unlink(missing_ok=True)
    return name


def load_answers(data_folder: Path, institution: str, name: str) -> dict[str, str]:
    """Return the answers that were given for an upload that `load_upload` has found."""
    path = data_folder / FOLDER / institution / f"{name}{_ANSWERS}"
    with suppress(FileNotFoundError):
        return dict(json.loads(path.read_bytes()))
    return {}


def save_answers(data_folder: Path, institution: str, name: str, answers: Mapping[str, str]) -> None:
    """Save the answers for an upload that `load_upload` has found. They expire as uploads do."""
    path = data_folder / FOLDER / institution / f"{name}{_ANSWERS}"
    _write(path, json.dumps(answers).encode(), epoch_seconds())


def load_upload(data_folder: Path, institution: str, name: str) -> Upload | None:
    """Return an institution's upload; None where it is unknown, expired or destroyed."""
    path = data_folder / FOLDER / institution / name
    if not _DIGEST.fullmatch(name) or _age(path) > KEPT_SECONDS:
        return None
    with suppress(FileNotFoundError):
        content, day = path.read_bytes(), datetime.fromtimestamp(path.stat().st_mtime, UTC).date()
        head, file = unpack_upload(content)
        if head is not None:
            return Upload(head.name, file, day)
        return _find_stored(data_folder, institution, content.decode(errors="replace"), day)
    return None


def discard_sent(data_folder: Path, institution: str, name: str, mark: str) -> None:
    """Delete an upload's contents if the store has them. mark: the `Preview.digest` of what was sent."""
    given = load_upload(data_folder, institution, name)
    if given is None or given.day is None or _find_stored(data_folder, institution, mark, given.day) != given:
        return
    path = data_folder / FOLDER / institution / name
    with suppress(FileNotFoundError):
        _write(path, mark.encode(), path.stat().st_mtime)


def delete_expired_uploads(data_folder: Path) -> None:
    """Delete every institution's uploads that are older than a day."""
    for path in (data_folder / FOLDER).glob("*/*"):
        _delete(path, older_than=KEPT_SECONDS)


def delete_uploads(data_folder: Path, institution: str) -> None:
    """Delete all uploads of an institution that destroys a day: any of them may list that day's trades."""
    for path in (data_folder / FOLDER / institution).glob("*"):
        _delete(path)


def _write(path: Path, content: bytes, uploaded: float) -> None:
    """Write a file, and record the upload's time on the node's clock as its modification time."""
    write_private(path, content)
    os.utime(path, (uploaded, uploaded))


def _find_stored(data_folder: Path, institution: str, mark: str, day: date) -> Upload | None:
    """Read a sent or proposed spreadsheet from the store. day: its upload date."""
    if not _DIGEST.fullmatch(mark):
        return None
    with closing(read_store(data_folder / STORE_FILE)) as connection:
        candidates = _stored_candidates(connection, institution, mark, day)
        head, file = unpack_upload(next((raw for raw in candidates if _digest(raw) == mark), b""))
    return Upload(head.name, file, day) if head is not None else None


def _stored_candidates(
    connection: sqlite3.Connection, institution: str, mark: str, day: date
) -> Iterator[bytes]:
    for (raw,) in fetch_all(connection, declare(_SENT, "raw"), staff_name(institution), f"list:%:{mark}:%"):
        yield bytes(raw)
    first = day - timedelta(days=1)  # the network's day may be behind UTC
    for one in iter_user_actions(connection, institution, trade=WHOLE_UPLOAD, first=first):
        if one.action.did is UserActionKind.PROPOSED:
            yield decode_upload(one.action.messages)


def _delete(path: Path, older_than: float | None = None) -> None:
    try:
        if older_than is None or _age(path) > older_than:
            path.unlink(missing_ok=True)
    except OSError as error:  # trades go on, and the next sweep tries again
        log.error("upload_not_deleted", file=str(path), reason=error.strerror)  # noqa: TRY400 - the cause is known


def _pack(given: Upload) -> bytes:
    return pack_upload(UploadHeader(name=given.name), given.file)


def _digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def _age(path: Path) -> float:
    with suppress(FileNotFoundError):
        return epoch_seconds() - path.stat().st_mtime
    return 0.0
