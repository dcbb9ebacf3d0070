"""Test queries for a separate process, which imports them from this module."""

from node.inspection.view import View

_ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT MAX(i) FROM n"


def endless(view: View) -> object:
    """One that SQLite never comes to the end of."""
    return view.connection.execute(_ENDLESS).fetchone()


def members(view: View) -> int:
    """A quick one."""
    return len(view.network.members)


def failing(view: View) -> None:
    """A mistake in the code."""
    raise ValueError(view)
