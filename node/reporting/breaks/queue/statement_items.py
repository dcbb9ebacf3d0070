"""The work queue's items for lines of custodians' statements by which a trade may settle twice."""

from collections.abc import Iterator
from itertools import islice
from typing import Final

from node.pipeline.statements.statement_doubles import PossibleDouble, find_exposed, list_doubles
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.trade_index.row_conversion import read_indexed_trade

DOUBLE_GROUP: Final = "settlement-double"  # followed by a digest of the custodian and the text
ITEMS_MAX: Final = 1_000  # of one custodian, the latest first


def list_statement_items(builder: QueueItemBuilder, only: str = "") -> Iterator[QueueItem]:
    """Yield an item for each such line, until it ends or is dismissed. only: a trade's id."""
    for client in builder.view.settings.clients:
        if client.instructions and client.institution == builder.institution:
            yield from islice(_iter_items(builder, client.name, only), ITEMS_MAX)


def _iter_items(builder: QueueItemBuilder, custodian: str, only: str) -> Iterator[QueueItem]:
    connection, lei = builder.view.connection, builder.institution
    doubles = {
        build_item_key("double", name, one.instructions[0]): one
        for name, one in list_doubles(connection, custodian)
    }
    dismissed = filter_dismissed(connection, lei, doubles)
    for key, double in doubles.items():
        record = None if key in dismissed else find_exposed(connection, double)
        if record is None or record.institution != lei or only not in ("", record.trade):
            continue
        if (trade := read_indexed_trade(connection, record.trade, lei)) is None:
            continue
        code, reference = _choose_text(double), record.instruction.reference
        names = {"custodian": custodian, "reference": reference, "other": double.other_reference or ""}
        yield builder.for_trade(
            trade,
            QueueCause.SETTLEMENT,
            due_by_cut_off=True,
            key=key,
            dismissible=key,
            group=build_item_key(DOUBLE_GROUP, custodian, code),
            title=words(code, **names),
            step=words(f"{code}_step"),
        )


def _choose_text(double: PossibleDouble) -> str:
    if double.other_reference is None:
        return "statement_cancelled_settled" if double.has_settled else "statement_cancelled_pending"
    return "statement_equal_settled" if double.has_settled else "statement_equal_pending"
