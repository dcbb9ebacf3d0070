"""Read an execution report into its record, which then travels in the message's echo."""

from collections.abc import Mapping
from decimal import Decimal, localcontext
from typing import Final

from pydantic import TypeAdapter

from adapters.mapping.mapping import MappingResult, read_reference
from adapters.mapping.standards.execution_reports import NativeReport, ReportKind, Shares
from canonical.identifiers import Party
from canonical.message import Cancellation, ExecutionNotice, Message
from canonical.release.arithmetic import CONTEXT, price_step
from canonical.trade import Side
from node.pipeline.executions.records import NOTHING, Execution, Order, read_order
from node.pipeline.terms.code_lookup import MasterDataIndex, try_validate
from node.pipeline.terms.market_dates import find_calendar_date, is_us_night, list_session_days

_ECHO_KEY: Final = "@execution"
_EXECUTION: Final = TypeAdapter(Execution)


def read_execution(
    directory: MasterDataIndex,
    broker: str,
    report: NativeReport,
    mapped: MappingResult,
    valid: Message | None,
) -> Execution:
    """Read a report as far as it can be read. valid: its message, unless the mapping has problems."""
    document, day = mapped.document, mapped.trade_date
    sent_on = find_calendar_date(directory, document, report.time) if report.time else None
    # A mapping may take the date from a field of the firm's own.
    is_dated = report.is_dated or bool(valid and sent_on and day and day != sent_on)
    days = tuple(filter(None, [day if is_dated else day or sent_on]))
    is_undated_fill = report.kind is ReportKind.FILL and not is_dated
    if report.time and is_undated_fill and is_us_night(directory, document, report.time):
        days = list_session_days(directory, document, report.time)
    order = _read_stated_order(directory, broker, report, mapped)
    execution = Execution(
        report.kind,
        mapped.reference,
        _complete(read_order(valid), order) if valid else order,
        days,
        report.cites,
        is_dated,
        report.time,
        sent_on,
        size=report.size,
        has_ended=report.has_ended,
        is_closed=report.is_closed,
        is_multi_day=report.is_multi_day,
    )
    if isinstance(valid, ExecutionNotice):
        return _add_figures(execution, report, valid)
    return execution._replace(total=NOTHING, last=report.last) if valid else execution


def read_notice(message: Message) -> Execution:
    """Read a canonical message that has no record, such as another provider's notice."""
    order = read_order(message)
    if not isinstance(message, ExecutionNotice):
        cited = message.cancels if isinstance(message, Cancellation) else ""
        return Execution(ReportKind.BUST, message.reference, order, (), cited, is_dated=False, total=NOTHING)
    kind = ReportKind.CORRECTION if message.replaces else ReportKind.FILL
    execution = Execution(kind, message.reference, order, (message.terms.trade_date,), message.replaces or "")
    return _add_figures(execution, NativeReport(kind), message)


def echo_execution(execution: Execution) -> dict[str, str]:
    """Return the echo field that carries a report's record."""
    return {_ECHO_KEY: _EXECUTION.dump_json(execution).decode()}


def load_execution(echo: Mapping[str, str]) -> Execution | None:
    """Return the record in a message's echo; None if it has none."""
    return _EXECUTION.validate_json(echo[_ECHO_KEY]) if _ECHO_KEY in echo else None


def _read_stated_order(
    directory: MasterDataIndex, broker: str, report: NativeReport, mapped: MappingResult
) -> Order:
    """Read an order from values that may be missing or malformed."""
    terms, party = mapped.document.get("terms", {}), try_validate(Party, mapped.document.get("investor"))
    index = directory.for_firm(broker, mapped.trade_date)
    investor = index.institution(party) if party else None
    side = Side(terms["side"]) if terms.get("side") in list(Side) else None
    numbers, client_numbers = (
        tuple(filter(_is_reference, each)) for each in ((report.order,), report.client_orders)
    )
    return Order(
        broker, investor.lei if investor else "", index.find_isin(terms), side, numbers, client_numbers
    )


def _complete(mapped: Order, stated: Order) -> Order:
    """Add the security and side, which the cancellation of a notice does not have."""
    return mapped._replace(security=mapped.security or stated.security, side=mapped.side or stated.side)


def _is_reference(text: str) -> bool:
    return bool(read_reference({"reference": text}))


def _add_figures(execution: Execution, report: NativeReport, notice: ExecutionNotice) -> Execution:
    """Give a report's figures the units that the mapping has given its block, such as pounds for pence."""
    block = Shares(notice.block.quantity, notice.block.price.value)
    is_of_day = report.day_total is not None and report.day_total.quantity > 0
    read = (report.day_total if is_of_day else report.total) or block
    execution = execution._replace(
        settlement_date=notice.terms.settlement_date, step=price_step(notice.block.price, notice.terms)
    )
    with localcontext(CONTEXT):
        scales = [_find_scale(*pair) for pair in zip(block, read, strict=True)]
        if None in scales:  # the price is derived, as from a yield
            return execution._replace(total=block, day_total=block if is_of_day else None, size=None)
        last, total, day_total = (
            one and Shares(*(value * scale for value, scale in zip(one, filter(None, scales), strict=True)))
            for one in (report.last, report.total, report.day_total)
        )
        size = report.size and report.size * (scales[0] or 1)
    return execution._replace(last=last, total=total or block, day_total=day_total, size=size)


def _find_scale(mapped: Decimal, stated: Decimal) -> Decimal | None:
    """Return the power of ten by which a mapping has multiplied a value; None if it has done otherwise."""
    scale = Decimal(10) ** (mapped.adjusted() - stated.adjusted())
    return scale if stated * scale == mapped else None
