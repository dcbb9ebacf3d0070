"""A cache of the data loaded for open trades, shared between page requests."""

from threading import Lock

from node.reporting.breaks.open_trade_reader import OpenTradeReader


class FactsCache:
    """Cached data about open trades, and the lock that a thread must hold while it uses them."""

    def __init__(self) -> None:
        self.facts, self.lock = OpenTradeReader(), Lock()
