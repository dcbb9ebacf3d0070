"""The condition for held-back deliveries, until its last importers use node.store.delivery_table."""

from node.store.delivery_table import HELD_BACK

__all__ = ["HELD_BACK"]
