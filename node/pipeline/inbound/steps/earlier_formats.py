"""Give an execution report the order format that only the earlier reports of its order have stated."""

import sqlite3
from collections.abc import Mapping
from typing import Final

from adapters.clock import epoch_microseconds
from canonical.identifiers import LinkKind
from canonical.message import ExecutionNotice
from canonical.submission import Submission
from canonical.trade import OrderFormat
from node.core.store.raw_table import StoredArrival
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.open_orders import OpenOrder, build_order_key
from node.pipeline.history.message_state import MessageState, list_recent_echoes, record_message
from node.pipeline.inbound.steps.cumulative_reports import find_changed_notice, is_correction
from node.pipeline.terms.order_formats import choose_format, find_priced_formats, overrides

_FORMATS: Final = "@order_formats"
_HOUR: Final = 3_600_000_000  # microseconds
_REMEMBERED: Final = 24 * _HOUR


def record_open_order(connection: sqlite3.Connection, raw: StoredArrival, order: OpenOrder) -> None:
    """Record an open order's formats. Fills that repeat them add one row an hour."""
    since, formats = epoch_microseconds() - _HOUR, " ".join(order.formats)
    if formats and formats not in list_recent_echoes(connection, raw.client, order.key, _FORMATS, since):
        key, echo = (order.source, raw.client, MessageState.RECORDED), {_FORMATS: formats}
        record_message(connection, *key, mapping=order.name, echo=echo, raw=raw.id, reference=order.key)


def with_earlier_format(
    connection: sqlite3.Connection,
    client: str,
    parser: MessageParser,
    submission: Submission,
    echo: Mapping[str, str],
) -> Submission:
    """Choose a report's format among its own, that of the report that it corrects, and those of its fills."""
    report, *others = submission.messages
    if (
        not isinstance(report, ExecutionNotice)
        or others
        or not (priced := find_priced_formats(parser.directory, report))
    ):
        return submission
    own, before = report.terms.order_format, find_changed_notice(connection, report, echo)
    if own is not None and before is not None and is_correction(report, echo):
        return submission  # this is how a broker corrects the format
    stated = [own, before.sent.terms.order_format if before else None]
    orders = [one.value for one in report.links if one.kind is LinkKind.CLIENT_ORDER]
    for key in dict.fromkeys(build_order_key(echo, one) for one in (*orders, "")):
        texts = list_recent_echoes(connection, client, key, _FORMATS, epoch_microseconds() - _REMEMBERED)
        stated += (OrderFormat(one) for text in texts for one in text.split())
    found = choose_format(list(filter(None, stated)), priced)
    if found is None or found is own or (own is OrderFormat.PRINCIPAL and not overrides(own, found, priced)):
        return submission
    report = report.model_copy(update={"terms": report.terms.model_copy(update={"order_format": found})})
    return submission.model_copy(update={"messages": (report,)})
