"""Collects the files that `--sample` names."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from node.consortium.setup.cards import SetupError
from node.onboarding.mapping_tools.client_file import BYTES_MAX
from node.onboarding.new_client.drafts import is_fix_log

FILES_MAX: Final = 5_000
LEFT_BY_PROGRAMS: Final = (".", "~$", "Thumbs.db", "desktop.ini", "__MACOSX")


@contextmanager
def collect_samples(named: Sequence[Path]) -> Iterator[list[Path]]:
    """Give the files in their order, a folder's by name. FIX logs become one file. Raises SetupError."""
    paths = list(dict.fromkeys(one for path in named for one in list_sample_files(path)))
    if len(paths) > 1 and (len(paths) > FILES_MAX or sum(one.stat().st_size for one in paths) > BYTES_MAX):
        raise SetupError(
            f"--sample takes up to {FILES_MAX:,} files and {BYTES_MAX:,} bytes: give a part of them"
        )
    if len(paths) <= 1 or not any(map(is_fix_log, paths)):
        yield paths
        return
    if other := next((one for one in paths if not is_fix_log(one)), None):
        raise SetupError(f"{other} has no FIX messages, unlike another sample: give files of one format")
    with TemporaryDirectory() as folder:
        joined = Path(folder, "samples.log")
        joined.write_bytes(b"".join(one.read_bytes().rstrip(b"\r\n") + b"\n" for one in paths))
        yield [joined]


def list_sample_files(path: Path) -> list[Path]:
    """List a folder's files by name; a file stands for itself. Raises SetupError."""
    if not path.is_dir():
        return [path]
    found = sorted(
        one for one in path.iterdir() if one.is_file() and not one.name.startswith(LEFT_BY_PROGRAMS)
    )
    if not found:
        raise SetupError(f"the folder {path} has no files: give one with the client's samples")
    return found
