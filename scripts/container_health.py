"""The container's health check: exit with 0 if the node in the current folder runs and is not stuck.

`yakujo status` would also fail for an alarm, such as an absent client, which no restart ends.
"""

import sys
from pathlib import Path

from adapters.clock import epoch_seconds
from node.consortium.setup.data_folder import is_running
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import load_valid_settings
from node.reporting.inspection.heartbeat import read_heartbeat

SILENT_SECONDS_MAX = 120  # as WatchdogSec in yakujo.service


def find_fault() -> str | None:
    """Return why the node is unhealthy, or None."""
    settings, _ = load_valid_settings(Path(NODE_FILE).absolute())
    if not is_running(settings.data_folder):
        return "the node is not running"
    heartbeat = read_heartbeat(settings.data_folder)
    if heartbeat is None:
        return "the node is starting"
    if epoch_seconds() - heartbeat.written > SILENT_SECONDS_MAX:
        return f"the node has written no heartbeat for over {SILENT_SECONDS_MAX} seconds"
    return None


if __name__ == "__main__":
    sys.exit(find_fault())
