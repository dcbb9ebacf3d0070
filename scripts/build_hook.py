"""The hatchling hook that records the checkout's commit in a wheel, for `yakujo --version`."""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class CommitHook(BuildHookInterface):
    """Adds the commit to the wheel's extra metadata, if git can tell it."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Write the commit to a temporary file, and have it packed."""
        self._folder = TemporaryDirectory()
        sys.path.insert(0, self.root)
        from node.core.base.version import COMMIT_FILE, find_commit  # noqa: PLC0415 - it is not installed yet

        if version != "editable" and (commit := find_commit(Path(self.root))):
            file = Path(self._folder.name) / COMMIT_FILE
            file.write_text(commit, encoding="utf-8")
            build_data["extra_metadata"][str(file)] = COMMIT_FILE

    def finalize(self, *_: object) -> None:
        """Delete the temporary file."""
        self._folder.cleanup()
