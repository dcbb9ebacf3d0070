"""What `yakujo node downgrade --to` would name at a scene's node, whatever its matching version."""

from contextlib import closing

from node.consortium.network_state.replay import load_network_state
from node.core.store.store import STORE_FILE, open_store
from node.operations.upgrade.rollback_risks import UnguardedMessage, list_unguarded
from scenes.nodes.scene import Node


async def find_unguarded(node: Node) -> dict[str, UnguardedMessage]:
    """Restart a node, and list by reference the messages that the previous release may send."""
    await node.stop()
    with closing(open_store(node.folder / STORE_FILE)) as connection:
        connection.execute("BEGIN")
        found = list_unguarded(connection, node.settings, load_network_state(connection, node.network))
    await node.start()
    return found
