"""The container's health check: exit with 0 if the node in the current folder runs and is not stuck.

`yakujo status` would also fail for an alarm, such as an absent client, which no restart ends.

With --only-stuck, for a check whose failure kills the node, only what a restart can end counts.
"""

import sys
from pathlib import Path

from node.consortium.setup.data_folder import is_running
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import SettingsError, load_valid_settings, load_without_clients
from node.reporting.inspection.liveness import STUCK_SECONDS, measure_silence

SILENT_SECONDS_MAX = STUCK_SECONDS


def find_fault() -> str | None:
    """Return why the node is unhealthy, or None."""
    settings, _ = load_valid_settings(Path(NODE_FILE).absolute())
    if not is_running(settings.data_folder):
        return "the node is not running"
    return "the node is starting" if measure_silence(settings.data_folder) is None else find_hang()


def find_hang() -> str | None:
    """Return why the node should be killed, or None."""
    try:
        folder = load_without_clients(Path(NODE_FILE).absolute()).data_folder
    except SettingsError:  # the node runs on with the settings that it has, and could not start again
        return None
    if (measure_silence(folder) or 0) > SILENT_SECONDS_MAX:
        return f"the node has completed no work for over {SILENT_SECONDS_MAX} seconds"
    return None


if __name__ == "__main__":
    sys.exit(find_hang() if "--only-stuck" in sys.argv else find_fault())
