"""Print the short form of `yakujo trade history`: each trade's status, then a timeline of its messages."""

from collections import Counter
from collections.abc import Container, Iterator, Mapping, Sequence
from datetime import datetime
from itertools import chain
from operator import itemgetter
from types import MappingProxyType
from typing import TypeAlias

from rich.console import Console
from rich.table import Table
from rich.text import Text

from canonical.answer_text import awaited_text, change_text, problem_text, unaffirmed_text
from canonical.derived_references import is_own_reference
from canonical.difference_words import difference_text, explained
from canonical.message import Role
from canonical.result import Partner, Rejection, Result
from canonical.settlement.lifecycle import State
from canonical.submission import Submission
from node.cli.market_clock import MarketClock
from node.cli.plain_table import escape_controls
from node.cli.trade_texts import name_status
from node.cli.trades import MARKS, describe_silent_side, format_deal
from node.core.store.delivery_table import WITHDRAWN
from node.pipeline.contracts.matching_status import ContractWait
from node.pipeline.settlement.checks.missing_details import is_missing_detail
from node.reporting.inspection.trace_models import FundSettlement, Trace, TracedDelivery, TracedMessage
from node.reporting.inspection.trades import TradeRow
from node.reporting.inspection.user_activity import UserActivity

FUNDS_MAX = 20
EVENTS_MAX = 40

Line: TypeAlias = tuple[str, str]
"""A label and its text."""
Event: TypeAlias = tuple[datetime, datetime, str]
"""A timeline event: when it arrived or was queued, when it arrived or was sent, and its text."""

_DONE = {
    "note": "wrote a note",
    "taken": "took the assignment",
    "handed_back": "ended the assignment",
    "reminder": "reminded the counterparty",
}
_FATES = {
    "held": "waiting for its other parts, or for an unknown code",
    "stored": "waiting to be read",
    "ordered": "on its way to the ledger, or not decided yet",
}


def print_trace_summary(
    console: Console,
    found: Trace,
    refusals: Mapping[str, str],
    outcomes: Mapping[str, Sequence[Line]] = MappingProxyType({}),
) -> None:
    """Print each trade's status and reasons.

    refusals: the rejection texts, by message source. outcomes: what each firm's page says, by trade.
    """
    if found.waits is not None:
        _print_wait(console, found.waits)
    for text in found.set_aside:
        console.print(text, style="bold red")
    last = {result.trade: result for result in found.results}
    senders = {message.sender for message in found.messages if message.canonical is not None}
    for row in found.trades:
        funds = f", {row.funds_matched} of {row.funds_total} funds matched" if row.funds_total else ""
        console.print(f"{row.trade}  {name_status(row.status)}{funds}", style=MARKS.get(row.status, "bold"))
        partner = found.partners.get(row.trade)
        meant = [("probably meant", _of_partner(partner))] if partner is not None else []
        utis = [(f"UTI of {code}", uti) for code, uti in found.utis.get(row.trade, {}).items()]
        settling = [("settlement", text) for text in _of_settlement(found, row.trade)]
        lines = _of_trade(row, last.get(row.trade), senders)
        _print_lines(console, [*lines, *meant, *outcomes.get(row.trade, ()), *utis[:FUNDS_MAX], *settling])
    if not found.trades:
        waits = any(
            message.place is None and message.arrivals[0].state in _FATES for message in found.messages
        )
        console.print(f"{found.asked} belongs to no trade{' yet' if waits else ''}")
    for message in found.messages:
        if rejection := refusals.get(message.source):
            _print_lines(
                console,
                [
                    (
                        "rejected",
                        f"{format_message_title(message)}. {_describe_recipients(message)}: {rejection}",
                    )
                ],
            )
        if message.place is not None and message.place.corrected:
            _print_lines(console, [("corrected", words) for words in message.place.corrected])


def _describe_recipients(message: TracedMessage) -> str:
    """Say who was informed of a rejection; custodians' formats have no rejection message."""
    is_notified = any(one.kind == "refusal" for one in message.deliveries)
    return "The client was notified" if is_notified else "The client gets no answer"


def _of_settlement(found: Trace, trade: str) -> Iterator[str]:
    """Yield each fund's settlement status, with its custodian's reasons."""
    for one in [fund for fund in found.settling if fund.trade == trade][:FUNDS_MAX]:
        yield ": ".join(filter(None, (format_settlement(one), "; ".join(one.why))))


def format_settlement(one: FundSettlement) -> str:
    """Format the status of a fund's latest settlement instruction as one line."""
    answer = f", {one.said.replace('_', ' ')}" if one.said and one.said != one.standing else ""
    part = (
        f", {one.settled} of {one.quantity} settled"
        if one.settled != "0" and one.standing != "settled"
        else ""
    )
    if one.state in (State.WRITTEN, State.REFUSED_BY_NETWORK):
        return f"{one.institution}, {one.account}: {one.state.replace('_', ' ')}"
    more = f", {one.state}" if one.state in (State.HELD, State.REVERSED) else ""
    return f"{one.institution}, {one.account}: {one.standing}{more}{answer}{part}"


def print_timeline(console: Console, found: Trace, clock: MarketClock) -> None:
    """Print inbound messages, answers and user actions in time order, one per line."""
    console.print(f"\nHistory (times are in {clock.time_zone}):")
    people = ((one.at, one.at, _of_person(one)) for one in found.people)
    course = sorted(
        chain((event for message in found.messages for event in _course(message, clock)), people),
        key=itemgetter(0),
    )
    if (more := len(course) - EVENTS_MAX) > 0:
        console.print(f"and {more} earlier lines")
    _print_lines(console, [(clock.at(at), text) for _, at, text in course[-EVENTS_MAX:]])
    if any(one.passed_over for message in found.messages for one in message.arrivals):
        console.print("Some fields were not used: --full names them.", style="yellow")
    if any(one.lost for message in found.messages for one in message.deliveries):
        console.print("Some answers could not hold all data: --full names what is missing.", style="yellow")
    console.print("--full shows each message and answer as received or sent.", style="dim")


def _course(message: TracedMessage, clock: MarketClock) -> Iterator[Event]:
    """Yield the events of a message and its answers, grouping similar ones."""
    names = [f"raw:{arrival.id}" for arrival in message.arrivals]
    names += [f"position:{message.place.position}"] if message.place is not None else []
    begun = (
        message.arrivals[0].received if message.arrivals else message.place.time if message.place else None
    )
    if begun is not None:
        yield begun, begun, f"{format_message_title(message)} ({', '.join(names)})"
    alike: dict[tuple[str, str, str, str], list[TracedDelivery]] = {}
    for one in message.deliveries:
        alike.setdefault((one.client, one.kind, one.status, _describe_undelivered(one)), []).append(one)
    for (client, kind, status, why_not), parts in alike.items():
        what = f"{'copy of ' if kind == 'copy' else ''}{status.replace('_', ' ')}"
        times = f", {len(parts)} times" if len(parts) > 1 else ""
        begun, ended = parts[0].queued, parts[-1].delivered
        yield (
            begun,
            ended or begun,
            f"to {client}: {what}{times}{why_not}{clock.format_ready_since(begun, ended)}",
        )


def _describe_undelivered(one: TracedDelivery) -> str:
    if one.rejected:
        return f", rejected by the client ({one.rejected})"
    if one.held_back:
        return f", {describe_held_back(one)}"
    return "" if one.delivered else ", waiting for the client"


def describe_held_back(one: TracedDelivery) -> str:
    """Say why a delivery has ended without being sent."""
    cause = "its link had not taken it" if one.status == WITHDRAWN else "another provider answers this client"
    if one.status != WITHDRAWN and one.kind == "copy":
        cause += ", or its trade is held"
    return f"not sent: {cause}"


def _of_person(one: UserActivity) -> str:
    """Describe a user's action or note."""
    who = f"{one.full_name} ({one.person})" if one.person else one.full_name
    what = " ".join(filter(None, (_DONE.get(one.did, one.did), one.act)))
    return f"{who} of {one.institution}: {what}{f': {one.text}' if one.text else ''}"


def _print_wait(console: Console, waits: ContractWait) -> None:
    text = f"{waits.text}; {waits.submissions} submissions are waiting for matching"
    console.print(text, style="bold red", soft_wrap=True)
    if waits.contract is not None:
        console.print(f"needed: the release that has {waits.contract}", style="red", soft_wrap=True)


def format_message_title(message: TracedMessage) -> str:
    """Format a traced message's heading: its sender, kinds and state."""
    if message.canonical is None:
        state = message.arrivals[0].state
        return f"{message.sender}: {message.fault or _FATES.get(state, 'not on the ledger')}"
    what = ", ".join(_kinds(message.canonical))
    act = next((f" - {one.act}" for one in message.arrivals if one.act is not None), "")
    return f"{message.sender}: {what}{act}" + (" - refused" if isinstance(message.entry, Rejection) else "")


def _kinds(submission: Submission) -> Iterator[str]:
    """Format the message kinds, each with its reference or count."""
    counts = Counter(message.kind for message in submission.messages)
    for kind, count in counts.items():
        first = next(message for message in submission.messages if message.kind is kind)
        called = first.reference
        if not is_own_reference(called, submission.source):  # it has none, like a FIX acknowledgement
            called = f"of {answered}" if (answered := getattr(first, "answers", "")) else ""
        name = f"{kind.value.replace('_', ' ')} {called}".rstrip()
        yield name + (f" and {count - 1} more" if count > 1 else "")


def _print_lines(console: Console, lines: Iterator[Line] | Sequence[Line]) -> None:
    """Print labels with wrapped text beside them, breaking at spaces and never inside an id."""
    table = Table.grid(padding=(0, 2))
    table.add_column(no_wrap=True)
    table.add_column(overflow="fold")
    for about, text in lines:
        table.add_row(Text(about, style="dim"), Text(escape_controls(text)))
    console.print(table)


def _of_trade(row: TradeRow, result: Result | None, senders: Container[str]) -> Iterator[Line]:
    """Yield a trade's detail lines. senders: the institutions that have submitted messages for it."""
    yield "trade", format_deal(row)
    for about, role, name, references in (
        ("broker", Role.BROKER, row.broker, row.broker_references),
        ("asset manager", Role.INVESTOR, row.investor, row.investor_references),
    ):
        without = describe_silent_side(row, role, has_answered=name in senders)
        yield about, f"{name}: {', '.join(references) or without}"
    if result is not None and result.status is row.status:
        yield from _of_result(result, row.differing)


def _of_partner(partner: Partner) -> str:
    return f"{', '.join(partner.references)}, which differs only in {difference_text(partner.apart)}"


def _of_result(result: Result, differing: Container[str]) -> Iterator[Line]:
    """Yield a result's lines. differing: the fields that the trade's row lists."""
    if result.waiting is not None:
        yield "waits", f"both sides agree; {awaited_text(result.waiting.of, result.waiting.until)}"
    if result.change is not None:
        yield "change", change_text(result, Role.INVESTOR if result.change.by is Role.BROKER else Role.BROKER)
    if result.block.differences:
        yield "block", difference_text(explained(result.block.differences, result.diagnosis, None))
    funds = list(_of_funds(result, differing))
    yield from funds[:FUNDS_MAX]
    if len(funds) > FUNDS_MAX:
        yield "", f"and {len(funds) - FUNDS_MAX} more funds: --full shows them"
    if result.problems:
        yield "not calculated", problem_text(result.problems)
    if result.candidates:
        yield "fits as well", ", ".join(result.candidates)


def _of_funds(result: Result, differing: Container[str]) -> Iterator[Line]:
    for fund in result.funds:
        code = fund.account.code
        # The row leaves out a detail that no current message states, but that an SSI supplies.
        differences = tuple(
            one
            for one in fund.differences
            if not is_missing_detail(one) or f"fund {code}: {one.field}" in differing
        )
        if differences:
            yield f"fund {code}", difference_text(explained(differences, result.diagnosis, code))
        if fund.unaffirmed:
            yield f"fund {code}", unaffirmed_text(explained(fund.unaffirmed, result.unaffirmed, code))
