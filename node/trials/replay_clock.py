"""A clock that the demo's daemons share, so that earlier days can be played in seconds.

Run as a module, this starts `yakujo` with that clock: `python -m node.trials.replay_clock FILE run sp1`.
Only `time.time_ns` is shifted, which stamps messages, blocks and actions. Certificates and FIX sessions keep
the machine's time. No other way of starting a node has this clock, and it starts only the demo's nodes.
"""

import mmap
import sys
import time
import tomllib
from datetime import datetime
from pathlib import Path
from typing import Final

from node.consortium.setup.node_folder import NETWORK_FILE

_BYTES: Final = 8
_DEMO_LEI_PREFIX: Final = "9999DEMO"


class ReplayClock:
    """The demo's handle on its daemons' clock. The file holds the offset from real time, in nanoseconds."""

    def __init__(self, file: Path) -> None:
        file.write_bytes(bytes(_BYTES))
        self._offset = _map_offset(file)
        self._is_set = False
        self.command = (sys.executable, "-m", __name__, str(file))

    def advance_to(self, moment: datetime) -> None:
        """Let the clock run on from a moment. It never goes back once set, and never passes real time."""
        offset = min(0, int(moment.timestamp()) * 10**9 - time.time_ns())
        self._offset[0] = max(offset, self._offset[0]) if self._is_set else offset
        self._is_set = True

    def catch_up(self) -> None:
        """Return to real time."""
        self._offset[0] = 0


def _map_offset(file: Path) -> "memoryview[int]":
    with file.open("r+b") as opened:
        return memoryview(mmap.mmap(opened.fileno(), _BYTES)).cast("q")


def _is_demo_node(folder: Path) -> bool:
    """Return whether all institutions in a node's network are the demo's fictitious ones."""
    try:
        network = tomllib.loads((folder / NETWORK_FILE).read_text(encoding="utf-8"))
    except (OSError, tomllib.TOMLDecodeError):
        return False
    leis = [one["lei"] for one in network.get("institutions", ())]
    return bool(leis) and all(lei.startswith(_DEMO_LEI_PREFIX) for lei in leis)


def _run_yakujo() -> None:
    from node.__main__ import main  # noqa: PLC0415 - only the daemon's process needs it

    if sys.argv[2:-1] != ["run"] or not _is_demo_node(Path(sys.argv[-1])):
        sys.exit("yakujo: the replay clock only runs the nodes of `yakujo demo`")
    offset, real = _map_offset(Path(sys.argv.pop(1))), time.time_ns
    time.time_ns = lambda: real() + offset[0]
    main()


if __name__ == "__main__":
    _run_yakujo()
