"""Find the open trades, of any trade date, on which an institution must act."""

from datetime import datetime

from node.inspection.view import View
from node.overview.grouping import acts_of
from node.overview.reading import Facts
from node.overview.reasons import reason_of
from node.overview.today import Acts
from node.trade_index.index import TradeIndex


def needing(view: View, index: TradeIndex, institution: str, at: datetime, facts: Facts) -> frozenset[str]:
    """Return the ids of all open trades on which an institution must act. facts: a reusable cache."""
    role = view.register.now.by_lei[institution].role
    trades = facts.of(view, institution, index.every_open(institution), at)
    return frozenset(one.id for one in trades if acts_of(reason_of(one, role), role) is not Acts.THEY)
