"""Reject a bust or correction that would not change the report with the execution that it cites.

ExecRefID (19) names the execution that is wrong, but the totals replace the report of the stated order, day
and asset manager. If that is another report, the broker may mean either: it may be correcting the date, or
its engine may date every message today. So nothing is replaced, and the rejection holds the cited trade.
"""

from collections.abc import Iterator, Mapping
from datetime import date
from typing import Final, NamedTuple

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.contracts.facade import Half, links_of, list_references, named
from canonical.identifiers import LinkKind
from canonical.journal.stances import Stance, StanceKind
from canonical.message import ExecutionNotice, Message, Role
from canonical.problems import Rule
from canonical.submission import Submission
from canonical.trade import Terms
from node.pipeline.clients.direct_replies import DirectReply, hold_trades
from node.pipeline.clients.message_parser import reject_valid_message
from node.pipeline.history.by_reference import pair_key
from node.pipeline.history.executions import (
    add_trade_date,
    is_other_order,
    list_executions,
    list_notices_named,
    list_orders,
)
from node.pipeline.history.sides import find_linked_sides, load_side
from node.pipeline.inbound.steps.cumulative_reports import (
    find_changed_notice,
    find_order_notice,
    names_other_security,
    read_stated_day,
)
from node.pipeline.inbound.steps.late_reports import is_undated, list_days_of_execution
from node.pipeline.inbound.steps.rewrite_types import RewriteContext

_CORRECTED_EXECUTION: Final = "19"
_CHANGES: Final = (("150", "G"), ("150", "H"), ("20", "1"), ("20", "2"))
_BUSTS: Final = (("150", "H"), ("20", "1"))


class Place(NamedTuple):
    """The asset manager, OrderID (37) and trade date by which a report replaces another."""

    investor: str
    order: str
    day: date | None


class CitedExecution:
    """Finds the execution that a bust or correction cites. target: the report that it would replace."""

    def __init__(self, sent: RewriteContext, change: Message, order: str) -> None:
        self._sent, self._connection, self._change = sent, sent.connection, change
        self._broker, self._echo = change.broker.lei or "", sent.ready.echo
        found = find_changed_notice(sent.connection, change, self._echo)
        self.target = found.sent if found else None
        dated = change if isinstance(change, ExecutionNotice) else self.target
        day = dated.terms.trade_date if dated else read_stated_day(self._echo)
        self._own = Place(change.investor.lei or "", order, day)
        self._client_orders = list_orders(change, LinkKind.CLIENT_ORDER)

    @property
    def changes_target(self) -> bool:
        """Whether the change has other totals than the report that it would replace."""
        return self.target is not None and self.target.block != getattr(self._change, "block", None)

    def list_missed(self) -> dict[str, Place]:
        """List by reference the messages in force that may have the execution, and are not reached."""
        if self._own.day is None:  # an undated bust without a report counts on the day of its fills
            return {}
        places = dict.fromkeys(self._iter_known())
        if not places:
            # A broker need not send its fills. A change without effect on its own day means an earlier one.
            places = {} if self.changes_target else dict.fromkeys(self._iter_earlier())
        elif self._own in places and not is_undated(self._sent.client, self._sent.ready.name, self._echo):
            # An ExecID recurs, so the date decides, unless that day's totals show no change.
            places = {} if self.changes_target or self.target is None else places
        return {name: one for one in places if one != self._own for name in self._list_in_force(one)}

    def _iter_known(self) -> Iterator[Place]:
        """Yield where the order has had the cited ExecID, in a report or in an earlier fill."""
        own, cited, sent = self._own, self._echo[_CORRECTED_EXECUTION], self._sent
        notices = list_executions(self._connection, (self._broker, own.investor), own.order, cited)
        for name in (cited, *([add_trade_date(cited, own.day)] if own.day else ())):
            notices += list_notices_named(self._connection, self._broker, name)
        for notice in notices:
            for order in list_orders(notice, LinkKind.BROKER_ORDER):
                place = Place(notice.investor.lei or "", order, notice.terms.trade_date)
                if self._is_same_order(notice, place):
                    yield place
        directory = sent.parser.directory
        for day in list_days_of_execution(self._connection, sent.client, directory, self._change, self._echo):
            place = own._replace(day=day)
            if (report := self._find_report(place)) is None or self._is_same_order(report, place):
                yield place

    def _iter_earlier(self) -> Iterator[Place]:
        """Yield the earlier days that have the change's ClOrdID. An OrderID alone recurs too often."""
        days = {one.terms.trade_date for one in self._list_sides(LinkKind.CLIENT_ORDER)}
        last = self._find_report(self._own._replace(day=None))  # it may not be on the ledger yet
        if last is not None and self._client_orders & list_orders(last, LinkKind.CLIENT_ORDER):
            days.add(last.terms.trade_date)
        own = self._own
        return (own._replace(day=day) for day in sorted(days, reverse=True) if own.day and day < own.day)

    def _list_in_force(self, place: Place) -> list[str]:
        """List a day's report, or else the confirmations that were booked while the order worked."""
        if (report := self._find_report(place)) is not None:
            return [report.reference] if self._is_same_order(report, place) else []
        kind = LinkKind.CLIENT_ORDER if self._client_orders else LinkKind.BROKER_ORDER
        sides = (one for one in self._list_sides(kind) if one.terms.trade_date == place.day)
        own = (one if one.role is Role.BROKER else load_side(self._connection, one.other) for one in sides)
        booked = (one for one in own if one and LinkKind.EXECUTION not in named(links_of(one)))
        return [
            name for one in booked if not self._is_other_security(one.terms) for name in list_references(one)
        ]

    def _is_same_order(self, report: ExecutionNotice, place: Place) -> bool:
        """Return whether a report is of the change's order. Each number recurs, so all but one must agree."""
        ours, theirs = self._client_orders, list_orders(report, LinkKind.CLIENT_ORDER)
        if ours.isdisjoint(theirs) and ((ours and theirs) or self._own.order != place.order):
            return False
        differences = sum(one != other for one, other in zip(self._own, place, strict=True))
        return differences + self._is_other_security(report.terms) <= 1

    def _is_other_security(self, terms: Terms) -> bool:
        return names_other_security(self._change, self._echo, terms)

    def _find_report(self, place: Place) -> ExecutionNotice | None:
        found = find_order_notice(self._connection, (self._broker, place.investor), place.order, place.day)
        return found.sent if found and not found.is_released else None

    def _list_sides(self, kind: LinkKind) -> list[Half]:
        names, pair = sorted(list_orders(self._change, kind)), pair_key(self._change)
        return [one for name in names for one in find_linked_sides(self._connection, pair, kind, name)]


def check_cited_execution(sent: RewriteContext, submission: Submission) -> Submission | DirectReply:
    """Pass a bust or correction on, unless it misses the execution that it cites."""
    change, echo = submission.messages[0], sent.ready.echo
    cited, orders = echo.get(_CORRECTED_EXECUTION), list_orders(change, LinkKind.BROKER_ORDER)
    if not (cited and orders) or echo.items().isdisjoint(_CHANGES):
        return submission
    search = CitedExecution(sent, change, min(orders))
    target = search.target
    if target and target.reference == change.reference:  # a resend, which the matching compares
        return submission
    if missed := search.list_missed():
        name, place = next(iter(missed.items()))
        text, held = CodedText("cites_other_report", reference=name, day=str(place.day)), [*missed]
        # The totals of a multi-day order may include the cited fill.
        if target and search.changes_target and not is_other_order(change, target):
            held.append(target.reference)
        return _reject(sent, cited, text, held)
    if target and _keeps_busted_shares(change, target, echo):
        return _reject(sent, cited, CodedText("bust_keeps_quantity"), [target.reference])
    return submission


def _keeps_busted_shares(change: Message, target: ExecutionNotice, echo: Mapping[str, str]) -> bool:
    """Return whether a bust repeats the quantity of the very report whose execution it cancels."""
    if echo.items().isdisjoint(_BUSTS):
        return False
    is_same = isinstance(change, ExecutionNotice) and change.block.quantity == target.block.quantity
    return is_same and echo[_CORRECTED_EXECUTION] in list_orders(target, LinkKind.EXECUTION)


def _reject(sent: RewriteContext, cited: str, text: CodedText, held: list[str]) -> DirectReply:
    problem = build_problem(field=_CORRECTED_EXECUTION, value=cited, rule=Rule.STRUCTURE, text=text)
    return hold_trades(
        reject_valid_message(sent.client, sent.ready, problem),
        [Stance(StanceKind.CORRECTS, one) for one in held],
    )
