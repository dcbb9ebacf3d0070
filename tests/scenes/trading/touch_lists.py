"""Read a firm's touches from a node of a scene."""

from datetime import UTC, date, datetime

from node.reporting.breaks.base.touch_causes import Touch
from node.reporting.breaks.touches.touches import list_touches
from node.reporting.trade_index.index import TradeIndex
from scenes.nodes.scene import Node
from scenes.stores.store_reader import open_reader

LATER = datetime(2100, 1, 1, tzinfo=UTC)


def read_touches(node: Node, lei: str, at: datetime = LATER) -> list[Touch]:
    """List the touches of all days, by default after all deadlines."""
    with open_reader(node) as view, TradeIndex(node.folder) as index:
        return list_touches(view, index, lei, date(2020, 1, 1), LATER.date(), at)


def list_causes(node: Node, lei: str, at: datetime = LATER) -> list[str]:
    """List the causes of these touches, sorted."""
    return sorted(one.cause.value for one in read_touches(node, lei, at))
