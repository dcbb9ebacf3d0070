"""A cache of the data loaded for open trades, shared between page requests."""

from threading import Lock

from node.overview.reading import Facts


class KeptFacts:
    """Cached data about open trades, and the lock that a thread must hold while it uses them."""

    def __init__(self) -> None:
        self.facts, self.lock = Facts(), Lock()
