"""A trade's timeline: both sides' messages, rejections and released results, in order.

The original text is shown only for the user's own side's messages.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from itertools import chain, groupby, islice

from canonical.message import Kind
from canonical.problems import Problem
from canonical.result import Rejection, TradeStatus
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.setup.page_settings import Act
from node.core.store import outcome_table
from node.pipeline.clients.permissions import AccessRights
from node.pipeline.clients.rejection_log import find_rejections
from node.pipeline.clients.staff import staff_name
from node.pipeline.history.message_state import format_origin
from node.pipeline.settlement.records.decisions import is_decision
from node.pipeline.trade_notes.user_action import iter_user_actions
from node.reporting.breaks.base.bilingual_text import join_words
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.rejections.problem_texts import describe_problem
from node.reporting.inspection.entry_times import read_entry_time
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trace_models import TracedMessage
from node.reporting.inspection.trade_trace import list_trade_messages
from node.workflow.action_handlers.action_messages import Authors, find_authors

RAW_MAX = 20  # messages shown with their raw bytes
PROBLEMS_MAX = 5  # shown of one rejected message
_NAMED_ACTS = (Act.WITHDRAW, Act.DISPUTE, Act.RETRACT, Act.PAIR, Act.TAKE_OVER)


@dataclass(frozen=True, slots=True)
class OriginalMessage:
    """An own message as it arrived. file: its file name, if any. whole: the text is not truncated."""

    file: str
    client: str
    text: str
    whole: bool


@dataclass(frozen=True, slots=True)
class TimelineEvent:
    """One event in a trade's timeline. at: in market time. position: on the ledger, if it is there.

    kinds, who: the messages' kinds and sender; `who` names a colleague, or is empty for the firm's own
    systems. approver: of a colleague's action. act, reason: of one that its messages' kinds do not explain.
    count: of merged messages.
    status, matched, funds: of a result. refused: why an own message was rejected.
    """

    at: datetime
    position: int | None = None
    kinds: tuple[Kind, ...] = ()
    who: str = ""
    count: int = 1
    references: tuple[str, ...] = ()
    raw: tuple[OriginalMessage, ...] = ()
    status: TradeStatus | None = None
    matched: int = 0
    funds: int = 0
    refused: Words | None = None
    approver: str = ""
    is_colleague: bool = False
    act: str = ""
    reason: str = ""
    cancels: bool = False  # the result is a request to cancel


def build_timeline(
    view: StoreReader, rights: AccessRights, trade: str, references: Sequence[str]
) -> tuple[TimelineEvent, ...]:
    """Build a trade's timeline, newest first. references: of the user's side's messages in force."""
    own = [
        client.name
        for client in view.settings.clients
        if client.institution == rights.institution and rights.client in ("", client.name)
    ]
    own.append(staff_name(rights.institution))
    zone = view.zone
    messages = list_trade_messages(view, trade, tuple(references))
    authors = _find_colleagues(view, rights.institution, trade, messages, own[:-1])
    submitted = (
        _with_authors(event, authors.get(event.position))
        for one in messages
        for event in _submission_events(view, one, rights, own)
    )
    take_overs = _list_take_overs(view, rights.institution, trade)
    events = chain(submitted, _results(view, trade), _refused(view, references, own), take_overs)
    ordered = sorted(_one_after_the_other(events), key=_when)
    joined = (_joined(list(alike)) for _, alike in groupby(ordered, key=_likeness))
    local_events = [replace(event, at=event.at.astimezone(zone)) for event in joined]
    return tuple(reversed(local_events))


def _find_colleagues(
    view: StoreReader, institution: str, trade: str, messages: Iterable[TracedMessage], clients: Sequence[str]
) -> dict[int | None, Authors]:
    """Find the users behind the firm's messages, by position. clients: its systems at this node."""
    sent = [
        (one.place.position, one.canonical)
        for one in messages
        if one.place is not None and one.canonical is not None and one.canonical.sender == institution
        if not any(arrival.client in clients for arrival in one.arrivals)
    ]
    return dict(find_authors(view.connection, institution, trade, sent).items()) if sent else {}


def _with_authors(event: TimelineEvent, authors: Authors | None) -> TimelineEvent:
    if authors is None:
        return event
    approver = authors.approval.full_name if authors.approval is not None else ""
    action = authors.action
    event = replace(event, who=action.full_name, approver=approver, is_colleague=True)
    return replace(event, act=action.act, reason=action.words) if action.act in _NAMED_ACTS else event


def _list_take_overs(view: StoreReader, institution: str, trade: str) -> Iterator[TimelineEvent]:
    """Yield the users' take-overs of instructions, which no message shows."""
    known = {one.action.id: one for one in iter_user_actions(view.connection, institution, trade=trade)}
    for action, position, *_ in known.values():
        if action.act == Act.TAKE_OVER and is_decision(action):
            proposal = known.get(action.about)
            authors = Authors(proposal.action, action) if proposal else Authors(action, None)
            yield _with_authors(TimelineEvent(from_microseconds(action.at), position), authors)


def _one_after_the_other(events: Iterable[TimelineEvent]) -> Iterator[TimelineEvent]:
    """Adjust times to the ledger's order, since the clocks of two SPs can differ a little."""
    placed, latest = list[TimelineEvent](), None
    for event in events:
        if event.position is None:
            yield event
        else:
            placed.append(event)
    for event in sorted(placed, key=lambda one: one.position or 0):
        latest = event.at if latest is None else max(latest, event.at)
        yield replace(event, at=latest)


def _when(event: TimelineEvent) -> tuple[datetime, int, bool]:
    return event.at, event.position or 0, event.status is not None


def _likeness(event: TimelineEvent) -> tuple[object, ...]:
    return event.act or event.kinds, event.reason, event.who, event.approver, event.status, event.refused


def _joined(alike: list[TimelineEvent]) -> TimelineEvent:
    """Merge consecutive events of one kind."""
    raws = {(raw.client, raw.file, raw.text): raw for event in alike for raw in event.raw}
    names = dict.fromkeys(name for event in alike for name in event.references)
    return replace(
        alike[-1], count=len(alike), raw=tuple(islice(raws.values(), RAW_MAX)), references=tuple(names)
    )


def _submission_events(
    view: StoreReader, traced: TracedMessage, rights: AccessRights, own: Sequence[str]
) -> Iterator[TimelineEvent]:
    """Yield the event of one submission, if it is on the ledger."""
    if traced.place is None or traced.canonical is None:
        return
    at, position = read_entry_time(view.connection, traced.place.position), traced.place.position
    is_own = traced.canonical.sender == rights.institution
    if isinstance(traced.entry, Rejection):
        if is_own:
            yield TimelineEvent(at, position, refused=_explain(traced.entry.problems), raw=_raws(traced, own))
        return
    messages = traced.canonical.messages
    yield TimelineEvent(
        at,
        position,
        kinds=tuple(message.kind for message in messages),
        who="" if is_own else view.name_of(traced.canonical.sender),
        references=tuple(dict.fromkeys(message.reference for message in messages)),
        raw=_raws(traced, own) if is_own else (),
    )


def _raws(message: TracedMessage, own: Sequence[str]) -> tuple[OriginalMessage, ...]:
    return tuple(
        OriginalMessage(_file(one.origin), one.client, one.text, one.whole)
        for one in message.arrivals
        if one.client in own
    )


def _file(origin: str) -> str:
    """Return the name of the file that a message came in, or "" if it was not a file."""
    name = format_origin(origin)
    return name if name != origin else ""


def _results(view: StoreReader, trade: str) -> Iterator[TimelineEvent]:
    """Yield an event for each change of the trade's status."""
    released = [
        result for result in outcome_table.released_results(view.connection, trade) if not result.requests
    ]
    last_of = {
        read_entry_time(view.connection, result.position): result for result in released
    }  # entries of one ledger block share a time: keep the last
    for status, alike in groupby(last_of.items(), key=lambda one: one[1].status):
        results = list(alike)
        at, result = results[-1]
        # A firm's last request counts, as a new statement turns its cancellation into an amendment.
        asked = {one.change.by: one.change.cancels for _, one in results if one.change}
        yield TimelineEvent(
            at,
            result.position,
            status=status,
            matched=result.funds_matched,
            funds=result.funds_total,
            cancels=status is TradeStatus.CHANGE_REQUESTED and any(asked.values()),
        )


def _refused(view: StoreReader, references: Iterable[str], own: Sequence[str]) -> Iterator[TimelineEvent]:
    """Yield the user's side's rejected messages that used one of the trade's references."""
    for at, reference, problems in find_rejections(view.connection, references, own):
        yield TimelineEvent(from_microseconds(at), references=(reference,), refused=_explain(problems))


def _explain(problems: Sequence[Problem]) -> Words:
    return join_words("join_sentences", map(describe_problem, problems[:PROBLEMS_MAX]))
