"""The work queue's items for agreed trades that contradict a firm's own message (canonical.journal).

An item stays while the firm's instruction is unsettled, and at least until the settlement date and for a week
after the message. Its trade is not archived meanwhile. A refused request is shown up to the settlement date.
The counterparty does not see the firm's unmatched net amounts.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import Final, NamedTuple

from canonical.amounts import plain
from canonical.journal.conflicts import Cause, Conflict, Effect, Figures
from canonical.journal.differences import find_difference
from canonical.message import Role
from canonical.result import TradeStatus
from canonical.settlement.next_step import Standing
from node.consortium.setup.page_settings import Act
from node.core.store import instruction_table, journal_table, raw_table
from node.core.store.errors import ArchivedDayError
from node.pipeline.clients.direct_replies import NO_REFERENCE
from node.pipeline.history.message_state import format_origin
from node.pipeline.history.trade_results import find_last
from node.pipeline.settlement.checks.conflicts import ConflictReader, may_have_missed
from node.pipeline.settlement.records.answered_conflicts import (
    Parties,
    find_summary_position,
    list_unanswered,
)
from node.pipeline.settlement.records.holds import HoldReason
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions
from node.pipeline.trade_notes.doubt_records import DoubtRecord, find_objecting
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.dismissals import build_item_key
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import (
    ColumnValues,
    ConflictFigures,
    ConflictLine,
    ConflictMessage,
    QueueCause,
    QueueItem,
    TradeConflict,
)
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import find_trade_ids
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade

LINES_MAX: Final = 20  # of a message in the work queue
CONFLICT_GROUP: Final = "settlement-conflict"
_REFERENCES_MAX: Final = 3
# Release 0.8.0 had these two items, whose groups and dismissals stay valid.
_KINDS: Final = {Cause.NOTICE_CANCELLED: "notice", Cause.REFUSED: "request"}
# An objection has no figures, so there are no versions to compare.
_OBJECTION_STEPS: Final = {
    Cause.OBJECTED: "conflict_objected_step",
    Cause.CHANGE_REJECTED: "conflict_objection_step",
}


class ConflictAnswer(NamedTuple):
    """An answer that the reader can give, and all that it covers. upto: see `find_summary_position`."""

    act: Act
    conflicts: tuple[Conflict, ...]
    upto: int


class OpenConflict(NamedTuple):
    """One firm's unanswered conflicts in a trade, as a reader sees them: the trade's own messages first.

    is_one_sided: the reader's counterparty has a provider that does not find one of those that hold.
    """

    conflicts: tuple[Conflict, ...]
    is_own: bool
    answers: tuple[ConflictAnswer, ...]
    is_one_sided: bool

    @property
    def funds(self) -> list[Conflict]:
        """The first conflict of each fund."""
        by_fund = dict[str, Conflict]()
        for one in self.conflicts:
            by_fund.setdefault(one.agreed.line.fund, one)
        return list(by_fund.values())


class ConflictItems:
    """Lister of a firm's conflicts, which replays a deal only after it has changed. Not thread-safe."""

    def __init__(self) -> None:
        self._known = dict[journal_table.WatchedDeal, list[Conflict]]()

    def list_items(self, builder: QueueItemBuilder) -> Iterator[QueueItem]:
        """Yield the items of all unarchived trades."""
        view, known = builder.view, dict[journal_table.WatchedDeal, list[Conflict]]()
        for one in journal_table.list_watched(view.connection, builder.institution):
            found = self._known.get(one)
            if found is None:
                try:
                    found = _read_watched(builder, one)
                except ArchivedDayError:  # no part of a deal is archived while it has an open conflict
                    continue
            known[one] = found
        self._known = known

        for one, conflicts in known.items():
            by_trade = defaultdict[str, list[Conflict]](list)
            for conflict in conflicts:
                by_trade[conflict.trade].append(conflict)
            for own in by_trade.values():
                parties = Parties(*one.watchers.split())
                yield from _build_items(builder, _group(view, builder.institution, parties, own), one.due)


def _read_watched(builder: QueueItemBuilder, watched: journal_table.WatchedDeal) -> list[Conflict]:
    connection, reader = builder.view.connection, ConflictReader(builder.view.network_state)
    is_due = journal_table.is_due(watched.due, builder.at.date())
    if not is_due and not journal_table.list_unsettled_trades(connection, watched):
        return []
    return reader.read_deal(connection, Parties(*watched.watchers.split()), watched.deal)


def list_trade_items(builder: QueueItemBuilder, trade: IndexedTrade) -> Iterator[QueueItem]:
    """Yield the items of one trade."""
    if found := list_open_conflicts(builder.view, builder.institution, trade.id):
        deal = journal_table.name_deal(trade.broker, trade.investor, found[0].conflicts[0].agreed.subject)
        yield from _build_items(builder, found, journal_table.read_summary(builder.view.connection, deal).due)


def list_open_conflicts(
    view: StoreReader, lei: str, trade: str, *, with_pending: bool = False
) -> list[OpenConflict]:
    """List a trade's conflicts for one of its firms. with_pending: even if a request awaits consent."""
    last = find_last(view.connection, trade)
    if last is None or lei not in (last.broker, last.investor):
        return []
    if last.status is TradeStatus.CHANGE_REQUESTED and not with_pending:
        return []
    try:
        conflicts = ConflictReader(view.network_state).read_trade(view.connection, last)
    except ArchivedDayError:  # no part of a deal is archived while it has an open conflict
        return []
    return _group(view, lei, Parties(last.broker, last.investor), conflicts)


def _group(
    view: StoreReader, lei: str, parties: Parties, conflicts: Iterable[Conflict]
) -> list[OpenConflict]:
    """Group a trade's unanswered conflicts by firm, the reader's first."""
    role = parties.get_role(lei)
    other = Role.INVESTOR if role is Role.BROKER else Role.BROKER
    # A firm that has refused a request needs no reminder of it.
    shown = (one for one in conflicts if one.firm is role or one.cause is not Cause.REFUSED)
    every = [_disclose(one, is_own=one.firm is role) for one in shown if one.effect >= Effect.SHOW]
    every.sort(key=lambda one: (one.cause is Cause.REFUSED, not one.is_tied))
    unanswered = list_unanswered(view.connection, parties, every, role)

    groups = list[OpenConflict]()
    for firm in (role, other):
        if not (own := tuple(one for one in unanswered if one.firm is firm)):
            continue
        missed = partial(may_have_missed, view.connection, view.network_state, parties.get_lei(other))
        unknown = tuple(one for one in own if missed(one))
        is_one_sided = any(one.effect is Effect.HOLD for one in unknown)
        offer = partial(_offer_answer, [one for one in every if one.firm is firm], own)
        if firm is role:
            untied = (same for same in split_by_message(own) if not same[0].is_tied)
            answers = [offer(Act.CONFIRM_FIGURES, own), *(offer(Act.ANOTHER_TRADE, same) for same in untied)]
        else:
            # The counterparty's provider has missed these, so the reader answers for its own side.
            answers = [offer(Act.CONFIRM_FIGURES, unknown)] if is_one_sided else []
        groups.append(OpenConflict(own, firm is role, tuple(answers), is_one_sided))
    return groups


def _offer_answer(
    every: Sequence[Conflict], unanswered: Sequence[Conflict], act: Act, covered: tuple[Conflict, ...]
) -> ConflictAnswer:
    return ConflictAnswer(act, covered, find_summary_position(every, unanswered, set(covered)))


def split_by_message(conflicts: Iterable[Conflict]) -> list[tuple[Conflict, ...]]:
    """Split conflicts by their message and cause, in the order of the first of each."""
    found = defaultdict[object, list[Conflict]](list)
    for one in dict.fromkeys(conflicts):
        found[one.firm, one.cause, one.reference, one.sources].append(one)
    return [tuple(same) for same in found.values()]


def _build_items(builder: QueueItemBuilder, found: Sequence[OpenConflict], due: str) -> Iterator[QueueItem]:
    """Yield a trade's items until the day after `due`, and as long as the firm's instructions can settle."""
    connection, lei = builder.view.connection, builder.institution
    trade = read_indexed_trade(connection, found[0].conflicts[0].trade, lei) if found else None
    if trade is None or trade.status is not TradeStatus.MATCH_AGREED:
        return
    records = [fund[-1] for fund in load_instructions(connection, lei, trade.id).values()]
    is_past = not journal_table.is_due(due, builder.at.date())
    if is_past and not any(one.standing is Standing.INSTRUCTED for one in records):
        return
    for one in found:
        # The refusal itself has told the firm, so its item ends with the settlement date.
        is_refusal = one.conflicts[0].cause is Cause.REFUSED
        if not is_refusal or not builder.has_day_ended(trade, trade.settlement_date):
            yield _build_item(builder, trade, one, _describe_instructions(connection, records))


def _describe_instructions(connection: sqlite3.Connection, records: Sequence[InstructionRecord]) -> str:
    """Name the state of the reader's instructions, as in the texts `conflict_STATE`."""
    states = {
        _describe_instruction(connection, one) for one in records if one.standing is not Standing.CANCELLED
    }
    if len(states) <= 1:
        return next(iter(states), "elsewhere")
    if "by_hand" in states:
        return "by_hand" if states == {"by_hand", "held"} else "partly_by_hand"
    if "sent" in states:
        return "partly_sent"
    return "in_doubt" if "in_doubt" in states else "queued"


def _describe_instruction(connection: sqlite3.Connection, record: InstructionRecord) -> str:
    reference = record.instruction.reference
    if record.hold is not None and record.hold.reason is HoldReason.DISMISSED:
        return "by_hand"  # no hold of the node stops what the firm sends itself
    if record.hold is not None or record.standing is Standing.INCOMPLETE:
        return "held"
    if record.answers or instruction_table.delivery_states(connection, reference) != [0]:
        return "sent"
    sender = instruction_table.read_dispatch(connection, reference).sender
    queued = instruction_table.find_untaken(connection, reference, sender, or_on_trial=True)
    return "queued" if queued is not None or not sender else "in_doubt"


def _build_item(builder: QueueItemBuilder, trade: IndexedTrade, found: OpenConflict, state: str) -> QueueItem:
    first, messages = found.conflicts[0], split_by_message(found.conflicts)
    name = builder.view.name_of(trade.investor if trade.broker == builder.institution else trade.broker)
    since = max(one.position for one in found.conflicts)
    if len(messages) == 1:
        kind = _KINDS.get(first.cause, "conflict")
        part = {"notice": first.reference, "request": str(since)}.get(kind, f"{first.firm} {since}")
    else:  # the dismissal of one message must not hide another
        kind, part = "conflict", f"{first.firm} {since} {len(messages)}"
    key = build_item_key(kind, trade.id, part)
    doubt = _find_doubt(builder.view, builder.institution, first)
    # A dismissal releases nothing, so it must hide no hold, and no question that the other side waits for.
    is_dismissible = state in ("sent", "elsewhere") and (kind != "conflict" or not found.is_own)
    return builder.for_trade(
        trade,
        QueueCause.SETTLEMENT,
        due_by_cut_off=True,
        key=key,
        dismissible=key if is_dismissible else None,
        group=f"settlement-{kind}",
        title=_write_title(found, name, state, doubt),
        message=doubt and doubt.reference,
        file=doubt and _name_file(builder.view.connection, doubt),
        step=words(_choose_step(found), name=name),
        note=words("conflict_one_sided", name=name) if found.is_one_sided else None,
        conflict=_describe_conflict(builder.view, builder.institution, found, name),
        columns=_fill_columns(found),
        cited=tuple(_cite_other_trades(builder, trade, found)),
    )


def _cite_other_trades(
    builder: QueueItemBuilder, trade: IndexedTrade, found: OpenConflict
) -> Iterator[tuple[str, str]]:
    """Yield each contradicting message of the firm that belongs to another trade, with that trade's id."""
    for reference in dict.fromkeys(one.reference for one in found.conflicts) if found.is_own else ():
        names = find_trade_ids(builder.view, reference, builder.institution)
        if names and trade.id not in names:
            yield reference, names[0]


def _fill_columns(found: OpenConflict) -> ColumnValues | None:
    """Put the stated figure in its author's column, and the agreed one in the other."""
    first = found.conflicts[0]
    if (difference := find_difference(first)) is None:
        return None
    (field, agreed, stated), fund, more = difference, first.agreed.line.fund or None, len(found.funds) - 1
    if found.is_own:
        return ColumnValues(field, stated, agreed, fund, more, ("stated", "agreed"))
    return ColumnValues(field, agreed, stated, fund, more, ("agreed", "stated"))


def _write_title(found: OpenConflict, name: str, state: str, doubt: DoubtRecord | None) -> Words:
    first = found.conflicts[0]
    parts = [describe_cause(first, name, doubt, is_own=found.is_own)]
    if first.cause is Cause.REFUSED:
        return parts[0]
    # A correction and the message that it replaces are one contradiction.
    others = (one for one in found.conflicts if set(one.sources[1:]).isdisjoint(first.sources))
    named = dict.fromkeys(one.reference for one in others)
    if references := [one for one in named if one not in ("", first.reference)]:
        parts.append(words("conflict_others", references=_abbreviate(references)))
    parts.append(words(f"conflict_{state}"))
    if state in ("by_hand", "partly_by_hand") and any(one.effect is Effect.HOLD for one in found.conflicts):
        parts.append(words("conflict_by_hand_stop"))
    return join_words("join_sentences", parts)


def _abbreviate(references: Sequence[str]) -> str:
    """List the first of some references, and count the others."""
    more = len(references) - _REFERENCES_MAX
    return ", ".join(references[:_REFERENCES_MAX]) + (f" (+{more})" if more > 0 else "")


def _find_doubt(view: StoreReader, lei: str, conflict: Conflict) -> DoubtRecord | None:
    """Return the reader's own message that has raised an objection, if it has a name to show."""
    doubt = find_objecting(view.connection, lei, conflict.content) if conflict.content else None
    is_change = doubt is not None and (doubt.is_scoped or conflict.cause is Cause.CHANGE_REJECTED)
    return doubt if doubt is not None and is_change else None


def _name_file(connection: sqlite3.Connection, doubt: DoubtRecord) -> str | None:
    """Return the name of the file that held a doubt's message, if this node has received it in one."""
    origins = (
        raw_table.read_origin(connection, raw) for raw in raw_table.list_arrivals_of(connection, doubt.source)
    )
    return next((format_origin(one) for one in origins if format_origin(one) != one), None)


def describe_cause(conflict: Conflict, name: str, doubt: DoubtRecord | None = None, *, is_own: bool) -> Words:
    """Say how a message contradicts the trade. name: of its firm; for a refusal, of the refusing one."""
    if conflict.cause is Cause.REFUSED:
        return words("queue_request_rejected", name=name)
    if doubt is not None and doubt.repeats:
        return words("conflict_applied_late", message=doubt.repeats, reference=conflict.reference)
    if doubt is not None and doubt.reference != NO_REFERENCE:
        code = "conflict_unapplied_accepted" if conflict.cause is Cause.OBJECTED else "conflict_unapplied"
        code = "conflict_unapplied_same" if doubt.reference == conflict.reference else code
        return words(code, message=doubt.reference, reference=conflict.reference)
    code = f"conflict_{conflict.cause}" + ("_own" if is_own else "")
    return words(code, name=name, reference=conflict.reference)


def _choose_step(found: OpenConflict) -> str:
    if found.conflicts[0].cause is Cause.REFUSED:
        return "queue_request_rejected_step"
    if found.is_own:
        return _OBJECTION_STEPS.get(found.conflicts[0].cause, "conflict_own_step")
    return "conflict_one_sided_step" if found.answers else "conflict_their_step"


def _describe_conflict(view: StoreReader, lei: str, found: OpenConflict, name: str) -> TradeConflict:
    first, (lines, more_lines) = found.conflicts[0], _describe_lines(found.funds, LINES_MAX)
    return TradeConflict(
        firm=first.firm,
        cause=first.cause.value,
        reference=first.reference,
        holds=any(one.effect is Effect.HOLD for one in found.conflicts),
        lines=lines,
        more_lines=more_lines,
        messages=tuple(
            _describe_message(same, name, LINES_MAX, _find_doubt(view, lei, same[0]), is_own=found.is_own)
            for same in split_by_message(found.conflicts)
        ),
    )


def describe_messages(
    view: StoreReader, lei: str, conflicts: Sequence[Conflict]
) -> tuple[ConflictMessage, ...]:
    """Describe one trade's conflicts for one of its firms, with all their lines."""
    last = find_last(view.connection, conflicts[0].trade) if conflicts else None
    if last is None:
        return ()
    role = Parties(last.broker, last.investor).get_role(lei)
    name = view.name_of(last.investor if role is Role.BROKER else last.broker)
    return tuple(
        _describe_message(same, name, None, _find_doubt(view, lei, same[0]), is_own=same[0].firm is role)
        for same in split_by_message(conflicts)
    )


def _describe_message(
    conflicts: Sequence[Conflict], name: str, limit: int | None, doubt: DoubtRecord | None, *, is_own: bool
) -> ConflictMessage:
    first, (lines, more_lines) = conflicts[0], _describe_lines(conflicts, limit)
    return ConflictMessage(
        firm=first.firm,
        cause=first.cause.value,
        reference=first.reference,
        text=describe_cause(first, name, doubt, is_own=is_own),
        holds=any(one.effect is Effect.HOLD for one in conflicts),
        is_tied=first.is_tied,
        funds=tuple(one for one in dict.fromkeys(each.agreed.line.fund for each in conflicts) if one),
        lines=lines,
        more_lines=more_lines,
    )


def _describe_lines(conflicts: Sequence[Conflict], limit: int | None) -> tuple[tuple[ConflictLine, ...], int]:
    """Put the agreed figures beside the stated ones, and count the lines beyond a limit."""
    differing = [one for one in conflicts if one.stated != one.agreed]
    lines = tuple(
        ConflictLine(
            agreed=_describe_figures(one.agreed), stated=one.stated and _describe_figures(one.stated)
        )
        for one in differing[:limit]
    )
    return lines, len(differing) - len(lines)


def _disclose(conflict: Conflict, *, is_own: bool) -> Conflict:
    """Leave out the counterparty's unmatched amount, which `own_figures_first` may withhold."""
    if is_own or conflict.stated is None or conflict.stated == conflict.agreed:
        return conflict
    return conflict._replace(stated=conflict.stated._replace(line=conflict.stated.line._replace(net=None)))


def _describe_figures(figures: Figures) -> ConflictFigures:
    subject, line = figures
    return ConflictFigures(
        account=line.fund or None,
        side=subject.side,
        security=subject.security,
        trade_date=subject.trade_date,
        settlement_date=line.settlement_date,
        quantity=plain(line.quantity),
        price=plain(line.price),
        currency=subject.currency,
        net=plain(line.net) if line.net is not None else None,
        safekeeping_account=line.account,
    )
