"""An execution report that is no block trade: a partial fill, or a status that tells more of its order."""

from typing import NamedTuple

from node.pipeline.executions.records import Execution


class OpenOrder(NamedTuple):
    """A report that only enters the book of executions. name: of its mapping."""

    name: str
    source: str
    execution: Execution
