"""Stretches the time budgets after which a view answers with a part of its result.

A long garbage collection or a busy machine would otherwise use one up, and a test would miss a queue item
or a trade. A budget of zero still ends at once.
"""

import sys

from adapters.clock import monotonic

STRETCH = 100
MODULES = (
    "breaks.queue.revision_items",
    "breaks.settlement_search",
    "breaks.rejections.unresolved_rejections",
    "stats.period_trades",
    "trade_index.index_update",
    "trade_index.search_totals",
    "trade_index.trade_search",
)


def stretch() -> None:
    """Slow down the clock of those modules that the collected tests have imported."""
    for module in filter(None, (sys.modules.get(f"node.reporting.{name}") for name in MODULES)):
        module.monotonic = lambda: monotonic() / STRETCH
