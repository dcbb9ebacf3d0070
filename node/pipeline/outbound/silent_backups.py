"""Re-export the SQL condition for held-back deliveries from node.core.store.delivery_table."""

from node.core.store.delivery_table import HELD_BACK

__all__ = ["HELD_BACK"]
