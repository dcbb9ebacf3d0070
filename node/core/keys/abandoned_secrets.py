"""The day secrets that a node ignores, as if its keys could not open them.

The list lies beside the keys, so that backups, audits and every later restore replay the ledger alike.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Final, NamedTuple

from pydantic import TypeAdapter

from node.core.base.private_file import write_private
from node.core.keys.errors import KeyFileError

FILE: Final = "abandoned-secrets.json"


class AbandonedSecrets(NamedTuple):
    """A relationship's secrets that one party could not read, from position `first` up to `end`."""

    broker: str
    investor: str
    first: int
    end: int


_LIST: Final = TypeAdapter(tuple[AbandonedSecrets, ...])


def load_abandoned(folder: Path) -> tuple[AbandonedSecrets, ...]:
    """Read the list in a keys folder. Raises KeyFileError."""
    try:
        return _LIST.validate_json((folder / FILE).read_bytes())
    except FileNotFoundError:
        return ()
    except (OSError, ValueError) as error:
        raise KeyFileError(f"{folder / FILE} cannot be read: restore it from a backup") from error


def save_abandoned(folder: Path, abandoned: Sequence[AbandonedSecrets]) -> None:
    """Replace the list in a keys folder. Raises OSError."""
    write_private(folder / FILE, _LIST.dump_json(tuple(abandoned)))
