"""Keep the time of a correction or "done for day" report from dating its trade.

Without TradeDate (75), a mapping dates a report by its TransactTime (60). That is right only for a fill. Any
other report belongs to the day of the fills that it is about. If those count for another day, earlier or
later, or if their day is open, the report is rejected, and holds the trade whose totals it would change.

A fill that has not become a notice is not on the ledger, so the hour and date of each are remembered here.
"""

import sqlite3
from collections.abc import Mapping
from dataclasses import replace
from datetime import date, datetime, timedelta
from hashlib import sha256
from typing import Final, NamedTuple

from adapters.bounded_problem import build_problem
from adapters.mapping.machine_values import fix_time_to_iso
from adapters.mapping.paths import Tree
from adapters.messages import CodedText
from canonical.identifiers import LinkKind
from canonical.journal.stances import Stance, StanceKind
from canonical.message import ExecutionNotice, Message
from canonical.problems import Rule
from canonical.security import YEARS
from node.core.store.raw_table import StoredArrival
from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import load_control_values
from node.pipeline.clients.direct_replies import DirectReply, hold_trades
from node.pipeline.clients.message_parser import ParsedSubmission, find_mapping, reject_valid_message
from node.pipeline.clients.open_orders import build_order_key
from node.pipeline.history.executions import list_cited, list_orders
from node.pipeline.history.message_state import read_local_echoes, save_echo
from node.pipeline.inbound.steps.cumulative_reports import find_order_notice, is_correction
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.market_dates import (
    find_calendar_date,
    is_fill_report,
    is_us_night,
    list_session_days,
)

_TRANSACT_TIME, _TRADE_DATE, _CORRECTED_EXECUTION = "60", "75", "19"
_EXECUTION, _ORDER = "17", "37"
_LAST_FILL, _FILL = "@last_fill", "@fill"
_HOUR: Final = len("20270324-01")
_REMEMBERED: Final = timedelta(days=7)  # an older fill may be of another order with the same number


class OtherDay(NamedTuple):
    """The trade date of a report's fills, None if it is open, and the notice that has them, if any.

    possible: the days that they may count for, if it is open.
    """

    day: date | None
    notice: ExecutionNotice | None = None
    possible: tuple[date, ...] = ()

    @property
    def days(self) -> tuple[date, ...]:
        """Each day that the fills may count for."""
        return (self.day,) if self.day else self.possible


def record_fill(
    connection: sqlite3.Connection,
    client: Client,
    raw: StoredArrival,
    name: str,
    echo: Mapping[str, str],
    *,
    is_notice: bool = False,
) -> None:
    """Remember a fill's hour and stated date, also as its order's latest. A notice only updates that."""
    if not (_read_time(echo) and is_fill_report(echo) and _echoes_date(client, name)):
        return
    if not (key := _build_key(echo)):
        return
    new, old = f"{echo[_TRANSACT_TIME][:_HOUR]} {echo.get(_TRADE_DATE, '')}", _load(connection, client, key)
    if not is_notice:
        own = _name_fill(echo, _EXECUTION)
        source = sha256(f"{own} {new}".encode()).hexdigest()  # its ExecID may recur on another day
        save_echo(connection, source, client.name, {_FILL: new}, raw=raw.id, reference=own)
    if new != old and new[:_HOUR] >= old[:_HOUR] and (old or not is_notice):
        source = sha256(key.encode()).hexdigest()
        save_echo(connection, source, client.name, {_LAST_FILL: new}, raw=raw.id, reference=key)


def check_late_report(
    connection: sqlite3.Connection, client: Client, directory: MasterDataIndex, ready: ParsedSubmission
) -> DirectReply | None:
    """Reject a report whose own time has given it another date than its fills have, or that fits several."""
    report = ready.submission.messages[0]
    has_no_date = is_undated(client, ready.name, ready.echo)
    # Its OrderID and ExecID have both recurred. Any of these trades may be the one that no longer stands.
    if has_no_date and len(named := _list_named(connection, report, ready.echo)) > 1:
        problem = build_problem(
            field=_TRADE_DATE, rule=Rule.REQUIRED, text=CodedText("report_of_several_days")
        )
        return hold_trades(
            reject_valid_message(client, ready, problem),
            [Stance(StanceKind.CORRECTS, one.reference) for one in named],
        )
    if (other := _find_other_day(connection, client, directory, ready.name, report, ready.echo)) is None:
        return None
    assert isinstance(report, ExecutionNotice), "no other report has a date"
    text = CodedText("derive_night_session")
    if other.day is not None:
        text = CodedText("report_of_other_day", day=other.day.isoformat())
    reply = reject_valid_message(
        client, ready, build_problem(field=_TRADE_DATE, rule=Rule.REQUIRED, text=text)
    )
    # A report that only repeats the totals says nothing against the trade.
    if other.notice is None or other.notice.block == report.block:
        return replace(reply, objections=())
    return hold_trades(reply, [Stance(StanceKind.CORRECTS, other.notice.reference)])


def is_undated(client: Client, name: str, echo: Mapping[str, str]) -> bool:
    """Return whether a report is known to lack TradeDate (75). name: its mapping."""
    return _TRADE_DATE not in echo and _echoes_date(client, name)


def list_days_of_execution(
    connection: sqlite3.Connection,
    client: Client,
    directory: MasterDataIndex,
    change: Message,
    echo: Mapping[str, str],
) -> list[date]:
    """List the days on which a change's order has had a partial fill with the ExecID that it cites."""
    fills = read_local_echoes(connection, client.name, _name_fill(echo, _CORRECTED_EXECUTION), _FILL)
    dated = (_date_remembered(directory, _build_document(change, echo), one) for one in fills.values())
    return sorted({day for one in dated if one is not None for day in one.days})


def list_days_of_fills(
    connection: sqlite3.Connection,
    client: Client,
    directory: MasterDataIndex,
    name: str,
    report: Message,
    echo: Mapping[str, str],
) -> tuple[date, ...]:
    """List each day whose trades a report's totals may be about. name: its mapping."""
    document = _build_document(report, echo)
    if (own := document["terms"]["trade_date"]) is None:
        return ()
    if (moment := _find_dating_time(client, directory, name, document, echo)) is None:
        return (own,)
    if is_fill_report(echo):
        return _date_fill(directory, document, moment).days
    if isinstance(report, ExecutionNotice):
        other = _find_other_day(connection, client, directory, name, report, echo)
        return other.days if other else (own,)
    # Nothing is left of the order, so there is no trade on any of these days, and no date to ask for.
    fill = _find_last_fill(directory, document, moment, _load(connection, client, _build_key(echo)))
    return tuple(dict.fromkeys((own, *(fill.days if fill else ()))))


def _build_document(report: Message, echo: Mapping[str, str]) -> Tree:
    if isinstance(report, ExecutionNotice):
        return report.model_dump(exclude_none=True)
    return load_control_values(echo).build_document()


def _find_dating_time(
    client: Client, directory: MasterDataIndex, name: str, document: Tree, echo: Mapping[str, str]
) -> datetime | None:
    """Return a report's time, if that is what has given it its date."""
    if _TRADE_DATE in echo or (moment := _read_time(echo)) is None or not _echoes_date(client, name):
        return None
    # The mapping may have taken the date from another field.
    is_same = document["terms"]["trade_date"] == find_calendar_date(directory, document, moment)
    return moment if is_same else None


def _find_other_day(
    connection: sqlite3.Connection,
    client: Client,
    directory: MasterDataIndex,
    name: str,
    report: Message,
    echo: Mapping[str, str],
) -> OtherDay | None:
    """Find the day of an undated report's fills; None if it is the report's own, or nothing speaks for it."""
    if not isinstance(report, ExecutionNotice) or _TRADE_DATE in echo or is_fill_report(echo):
        return None
    order = next((link for link in report.links if link.kind is LinkKind.BROKER_ORDER), None)
    document, own = _build_document(report, echo), report.terms.trade_date
    if order is None or (moment := _find_dating_time(client, directory, name, document, echo)) is None:
        return None
    parties = (report.broker.lei or "", report.investor.lei or "")
    # A correction that names its fill belongs to that fill's trade.
    if named := _list_named(connection, report, echo):
        if (day := named[0].terms.trade_date) == own:
            return None
        in_force = find_order_notice(connection, parties, order.value, day)
        return OtherDay(day, in_force.sent if in_force else None)
    today = find_order_notice(connection, parties, order.value, own)
    # It has the fills of its own day's notice.
    if today is not None and today.sent.block.quantity == report.block.quantity:
        return None
    last = find_order_notice(connection, parties, order.value, None)
    notice = last.sent if last is not None else None
    fill = _find_last_fill(directory, document, moment, _load(connection, client, _build_key(echo)))
    # The order has a fill that no notice has reported yet.
    if fill is not None and (fill.day is None or notice is None or notice.terms.trade_date < fill.day):
        return None if fill.day == own else fill
    if notice is None or (day := notice.terms.trade_date) == own:
        return None
    # The night session counts for the next day. At any other hour, a later notice has overtaken the report.
    if day > own:
        return OtherDay(day, notice) if is_us_night(directory, document, moment) else None
    # An order of several days has ended this day with other totals, or goes on with today's fills.
    is_today = report.replaces is not None if is_correction(report, echo) else report.block != notice.block
    return None if today is not None or is_today else OtherDay(day, notice)


def _list_named(
    connection: sqlite3.Connection, report: Message, echo: Mapping[str, str]
) -> list[ExecutionNotice]:
    """List the notices of the same order that a bust or correction may name, one for each trade date."""
    orders, name = list_orders(report, LinkKind.BROKER_ORDER), echo.get(_CORRECTED_EXECUTION)
    return list_cited(connection, report, min(orders), name) if orders and name else []


def _find_last_fill(
    directory: MasterDataIndex, document: Tree, reported: datetime, remembered: str
) -> OtherDay | None:
    """Date a remembered fill; None if there is none, or if the report cannot be about it."""
    moment = _read_hour(remembered)
    if moment is None or not timedelta(0) <= reported - moment <= _REMEMBERED:
        return None
    return _date_remembered(directory, document, remembered)


def _read_hour(remembered: str) -> datetime | None:
    return _read_time({_TRANSACT_TIME: f"{remembered[:_HOUR]}:00:00"})


def _date_remembered(directory: MasterDataIndex, document: Tree, remembered: str) -> OtherDay | None:
    if stated := remembered.partition(" ")[2]:
        day = _read_time({_TRANSACT_TIME: f"{stated}-00:00:00"})
        return OtherDay(day.date()) if day else None
    moment = _read_hour(remembered)
    return _date_fill(directory, document, moment) if moment else None


def _date_fill(directory: MasterDataIndex, document: Tree, moment: datetime) -> OtherDay:
    if is_us_night(directory, document, moment):
        return OtherDay(None, possible=list_session_days(directory, document, moment))
    return OtherDay(find_calendar_date(directory, document, moment))


def _echoes_date(client: Client, name: str) -> bool:
    """Return whether an echo shows that a report has no date. A client's own mapping may leave it out."""
    if name not in client.settings.reads.values() or (mapping := find_mapping(client, name)) is None:
        return False
    return mapping.cumulative and _TRADE_DATE in mapping.echo


def _read_time(echo: Mapping[str, str]) -> datetime | None:
    try:
        moment = datetime.fromisoformat(fix_time_to_iso(echo.get(_TRANSACT_TIME, "")) or "")
    except ValueError:  # absent, or not validated by any mapping
        return None
    return moment if moment.year in YEARS else None


def _build_key(echo: Mapping[str, str]) -> str:
    key = build_order_key(echo, "")
    return f"last fill of {key}" if key else ""


def _name_fill(echo: Mapping[str, str], tag: str) -> str:
    """Identify a fill by its OrderID, and by the ExecID in a tag."""
    return f"fill {sha256(ascii((echo.get(_ORDER), echo.get(tag))).encode()).hexdigest()[:32]}"


def _load(connection: sqlite3.Connection, client: Client, key: str) -> str:
    return next(iter(read_local_echoes(connection, client.name, key, _LAST_FILL).values()), "")
