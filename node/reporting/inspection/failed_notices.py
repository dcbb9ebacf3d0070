"""Report in `yakujo status` that a receiver does not accept alarm notices: no alarm could say so."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final, NamedTuple

from pydantic import TypeAdapter, ValidationError

from adapters.messages import CodedText
from node.core.base.private_file import write_private

_FILE: Final = "failed-notices.json"  # in the data folder


class NoticeFailure(NamedTuple):
    """A receiver's last failure, since which it has accepted no notice."""

    reason: str
    is_permanent: bool


_FAILURES: Final = TypeAdapter(dict[str, NoticeFailure])


def find_failed_notices(data_folder: Path) -> Iterator[CodedText]:
    """Yield a finding for each receiver whose last notice has failed."""
    for receiver, failure in read_notice_failures(data_folder).items():
        code = "finding_notice_rejected" if failure.is_permanent else "finding_notice_waits"
        yield CodedText(code, receiver=receiver, reason=failure.reason)


def read_notice_failures(data_folder: Path) -> dict[str, NoticeFailure]:
    """Return the failures by receiver."""
    try:
        return _FAILURES.validate_json((data_folder / _FILE).read_bytes())
    except (OSError, ValidationError):  # the next failure writes the file again
        return {}


def write_notice_failures(data_folder: Path, failures: Mapping[str, NoticeFailure]) -> None:
    """Replace the failures. Raises OSError."""
    if failures:
        write_private(data_folder / _FILE, _FAILURES.dump_json(dict(failures)))
    else:
        (data_folder / _FILE).unlink(missing_ok=True)
