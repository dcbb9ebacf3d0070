"""Decides which earlier trade a table's rows mean, and what they do to it.

The page asks the user about a verdict, and a link acts on it or rejects the rows. Neither decides anew.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from enum import Enum, auto
from functools import partial
from itertools import pairwise
from typing import NamedTuple

from canonical.identifiers import Party
from canonical.message import Cancellation, Message
from node.pipeline.history.pending_submissions import UNNUMBERED
from node.pipeline.history.references import State, resolve_sent
from node.pipeline.tables.findings import Finding
from node.pipeline.tables.identity import RowIdentity
from node.pipeline.tables.rows import NEW
from node.pipeline.tables.sent_trades import SentTrade, SentTrades
from node.pipeline.tables.summary import UploadedTrade
from node.pipeline.tables.trade_figures import TradeFigures
from node.pipeline.tables.unread import AMEND, CANCEL


class Relation(Enum):
    """The relation of rows to the trades that were sent."""

    NEW = auto()
    CORRECTS = auto()
    CANCELS = auto()
    REBOOKS = auto()  # new figures under the reference of a cancelled trade
    UNCHANGED = auto()  # the trade stands as they state it
    CANCELLED = auto()  # they cancel a trade that is cancelled already
    WITHDRAWN = auto()  # the file states and cancels a trade that was never sent
    SUPERSEDED = auto()  # they were sent, and the trade has been corrected by other means since
    REVIVES = auto()  # they repeat or correct a cancelled trade
    DIFFERS = auto()  # other figures under the reference of a trade, and no mark of a correction
    OTHER_VERSION = auto()  # they correct another version than the one in force
    MENTIONS = auto()  # an unread cell has a trade's number
    ALLOCATED = auto()  # a trade has one of their allocation IDs
    OVERLAPS = auto()  # they may repeat all or part of a trade
    RESEMBLES = auto()  # a fund has the same quantity in another trade
    MAY_CANCEL = auto()  # they describe a trade in force, and also one that they have cancelled before
    UNKNOWN = auto()  # they change a trade that was never sent
    INVALID = auto()


class Verdict(NamedTuple):
    """A relation, with the trades in force that it concerns. error: the cause of INVALID or MENTIONS."""

    relation: Relation
    trades: Sequence[SentTrade] = ()
    error: Finding | None = None


def judge_rows(sent: SentTrades, rows: RowIdentity, reference: str, stated: UploadedTrade | None) -> Verdict:
    """Compare rows with what was sent. stated: the trade in their messages; None for a cancellation."""
    earlier = [one for name in dict.fromkeys((*rows.targets, reference)) for one in sent.list_versions(name)]
    if stated is None:
        judge = _judge_cancellation if rows.is_numbered else _judge_unnumbered_cancellation
        verdict = judge(sent, rows, earlier)
        is_resent = verdict.relation is Relation.CANCELS and _may_have_cancelled(sent, rows, reference)
        return Verdict(Relation.MAY_CANCEL, verdict.trades) if is_resent else verdict
    current = _find_corrected(sent, rows, reference)
    if len(current) > 1:
        return Verdict(Relation.OVERLAPS, current)
    known = _distinct((*earlier, *current))
    is_skipped = any(rows.figures.describes(old) for one in known for old in sent.list_skipped(one))
    is_repeated = any(one.summary == stated for one in earlier)
    if current:
        is_resent = _may_have_stated(sent, rows, reference, stated, earlier)
        is_resent |= is_skipped and not is_repeated and (not rows.is_numbered or reference in rows.targets)
        return _judge_correction(sent, rows, stated, current[0], earlier, is_resent=is_resent)
    if rows.is_unclear:
        return _reject("cancels_unclear")
    if not earlier and rows.start != NEW:
        return Verdict(Relation.UNKNOWN)
    is_reinstated = bool(rows.history and earlier) and rows.history[-1].describes(earlier[-1].figures)
    if (verdict := _judge_new(sent, rows)).relation not in (Relation.NEW, Relation.RESEMBLES) or not earlier:
        return verdict
    is_old = (rows.action == AMEND and not rows.is_rebooked) or (
        (is_repeated or is_skipped) and not is_reinstated
    )
    return Verdict(Relation.REVIVES if is_old else Relation.REBOOKS)


def _may_have_stated(
    sent: SentTrades, rows: RowIdentity, reference: str, stated: UploadedTrade, earlier: Sequence[SentTrade]
) -> bool:
    """Tell whether rows can be the source of an equal version. A correction may restore the first figures."""
    if rows.is_numbered:
        own = sent.find_versions(reference)
        if (last := sent.read(own.in_force or own.latest)) and last.summary == stated:
            return True
        earlier = sent.list_versions(reference) if rows.is_change else ()
    equal = (one for one in earlier if one.summary == stated)
    return any(rows.start != AMEND or one.messages[0].replaces or sent.list_skipped(one) for one in equal)


def _may_have_cancelled(sent: SentTrades, rows: RowIdentity, reference: str) -> bool:
    """Tell whether a cancellation also fits an earlier one, after which its number was booked again."""
    sent_before = sent.find_versions(reference).sent if rows.is_numbered and not rows.history else ()
    return any(
        rows.describes(version.figures) and isinstance(next(iter(after), None), Cancellation)
        for before, after in pairwise(sent_before)
        if (version := sent.read(before)) and sent.is_cancelled(version)
    )


def _find_corrected(sent: SentTrades, rows: RowIdentity, reference: str) -> list[SentTrade]:
    """Find a trade by its references. Without a number, a correction names it by allocation ID."""
    if named := next(filter(None, map(sent.find_current, (*reversed(rows.targets), reference))), None):
        if rows.is_numbered or not rows.is_change or not rows.expected[0].has_other_ids(named.figures):
            return [named]
    if rows.is_numbered:
        return []
    versions = (*rows.history[:1], rows.figures)
    found = [
        one
        for own in versions
        for one in sent.list_allocated(own)
        if one.summary.counterparty == sent.counterparty
    ]
    if not rows.is_change:  # the file has grown by a fund
        if rows.is_file_cumulative and not found:
            found = _without_siblings(sent, rows, sent.search(rows.figures, rows.figures.overlaps))
        found = found if all(one.figures.is_part_of(versions) for one in found) else []
    elif rows.start == NEW and not found:
        parts = (sent.search(own, lambda one: one.is_part_of(rows.history)) for own in rows.history)
        found = _without_siblings(sent, rows, [one for each in parts for one in each])
    return _distinct(found)


def _judge_correction(
    sent: SentTrades,
    rows: RowIdentity,
    stated: UploadedTrade,
    current: SentTrade,
    earlier: Sequence[SentTrade],
    *,
    is_resent: bool,
) -> Verdict:
    """Judge rows that state a trade in force. is_resent: they may repeat an earlier file."""
    is_expected = _is_expected(rows, current, earlier)
    if rows.is_unclear and (not is_expected or any(one.summary == stated for one in (*earlier, current))):
        return _reject("cancels_unclear", current)
    if current.summary == stated and (
        rows.start != CANCEL or any(rows.history[0].describes(one.figures, is_exact=False) for one in earlier)
    ):
        return Verdict(Relation.UNCHANGED, [current])
    is_in_history = any(one.describes(current.figures) for one in rows.history)
    is_later = is_in_history if rows.start == AMEND else bool(rows.history) and is_expected
    if is_resent and stated != current.summary and not is_later:
        return Verdict(Relation.SUPERSEDED, [current])
    # An earlier file may have ended after any fund's row.
    is_part = rows.start == NEW and current.figures.is_part_of((*rows.history, rows.figures))
    is_grown = (
        is_part
        and (current.figures.allocation_ids or (rows.is_file_cumulative and not rows.is_numbered))
        and len(stated.funds) > len(current.summary.funds)
    )
    if not (rows.is_change or is_grown):
        return Verdict(Relation.DIFFERS, [current])
    is_expected |= is_part
    if (rows.start == AMEND or not is_expected) and not is_in_history:
        if omitted := rows.expected[0].list_omitted_funds(current.figures):
            return _reject("funds_omitted", current, fund=omitted[0])
    if sent.find_agreed_reference(current) != current.reference:
        return _reject("awaits_consent", current)
    return Verdict(Relation.CORRECTS if is_expected else Relation.OTHER_VERSION, [current])


def _is_expected(rows: RowIdentity, current: SentTrade, earlier: Sequence[SentTrade]) -> bool:
    """Tell whether a change applies to the version in force, or to a later one that was declined."""
    references = [one.reference for one in earlier]
    later = earlier[references.index(current.reference) :] if current.reference in references else [current]
    if rows.start == AMEND or any(own.describes(one.figures) for own in rows.expected for one in later):
        return True
    if rows.start != CANCEL:
        return False
    # A cancelling row may round the price or have its own charges, unless it then fits an earlier version.
    stated, replaced = rows.expected[0], [one.figures for one in earlier if one not in later]
    if stated.describes(current.figures, is_exact=False):
        return not any(map(stated.describes, replaced))
    fits = partial(stated.without_amounts().describes, is_exact=False)
    return rows.is_numbered and not rows.history and fits(current.figures) and not any(map(fits, replaced))


def _judge_cancellation(sent: SentTrades, rows: RowIdentity, earlier: Sequence[SentTrade]) -> Verdict:
    if not (current := _find_corrected(sent, rows, rows.targets[0])):
        return _judge_absent(rows, is_sent=bool(earlier))
    is_part = rows.start == AMEND and rows.history[0].list_omitted_funds(current[0].figures)
    is_expected = _is_expected(rows, current[0], earlier) or current[0].figures.is_part_of(rows.history)
    if rows.has_errors or is_part or len(current) > 1 or not is_expected:
        return _reject("cancels_other_trade", current[0])
    return Verdict(Relation.CANCELS, current)


def _judge_unnumbered_cancellation(
    sent: SentTrades, rows: RowIdentity, earlier: Sequence[SentTrade]
) -> Verdict:
    """Find the trade by its figures. As many equal trades remain as the file still states."""
    if rows.start == AMEND:
        return _judge_cancellation(sent, rows, earlier)
    found, own = _find_described(sent, rows), rows.expected[-1]
    was_cancelled = any(
        rows.describes(one.figures, is_exact=bool(found)) and sent.is_cancelled(one) for one in earlier
    )
    if not found and not was_cancelled and rows.start == CANCEL:  # the price may be rounded
        found = sent.search(own, partial(rows.describes, is_exact=False))
        if len({one.figures.price for one in found}) > 1:
            return _reject("cancels_other_trade")
    if len(found) > rows.equal_count:
        unclaimed = _without_siblings(sent, rows, found) or found
        return Verdict(Relation.MAY_CANCEL if was_cancelled else Relation.CANCELS, unclaimed[-1:])
    if rows.equal_count and rows.start == CANCEL and not was_cancelled:
        return _reject("cancels_unclear")
    if not (found or was_cancelled) and (similar := _find_similar(sent, rows)):
        return _reject("cancels_other_trade", *similar)
    return _judge_absent(rows, is_sent=was_cancelled)


def _find_described(sent: SentTrades, rows: RowIdentity) -> list[SentTrade]:
    """Find the trades in force that equal a version in the rows, or else one that their history includes."""
    named = _find_corrected(sent, rows, rows.targets[0])  # also on archived days
    searched = (one for version in rows.expected for one in sent.search(version, rows.describes))
    found = _distinct(one for one in (*searched, *named) if rows.describes(one.figures))
    if not found and len(named) == 1 and named[0].figures.is_part_of(rows.history):
        return _without_siblings(sent, rows, named)
    return found


def _find_similar(sent: SentTrades, rows: RowIdentity) -> list[SentTrade]:
    """Find the trades in force that a cancellation may mean, although their funds or IDs differ."""
    own = rows.expected[-1]

    def is_similar(one: TradeFigures) -> bool:
        return (own.may_repeat(one) and own.overlaps(one)) or (not rows.history and own.describes(one))

    return _without_siblings(sent, rows, sent.search(own, is_similar))


def _judge_absent(rows: RowIdentity, *, is_sent: bool) -> Verdict:
    unsent = Relation.WITHDRAWN if rows.start == NEW else Relation.UNKNOWN
    return Verdict(Relation.CANCELLED if is_sent else unsent)


def _judge_new(sent: SentTrades, rows: RowIdentity) -> Verdict:
    """Look for a trade that rows repeat under another reference. Two numbers are two trades."""
    for word in _iter_mentioned(sent, rows):
        error = Finding("mentions", values={"heading": rows.mentions[word], "stated": word})
        return Verdict(Relation.MENTIONS, [one for one in (sent.find_current(word),) if one], error)
    if allocated := sent.list_allocated(own := rows.figures):
        return Verdict(Relation.ALLOCATED, allocated)
    versions = (own, *rows.history[:1]) if sent.is_upload or not rows.is_numbered else ()
    found = _distinct(one for each in versions for one in sent.search(each, each.overlaps))
    found = [one for one in found if not rows.is_numbered or UNNUMBERED.fullmatch(one.reference)]
    if not (found := _without_siblings(sent, rows, found)):
        return Verdict(Relation.NEW)
    repeated = [one for one in found if any(each.may_repeat(one.figures) for each in versions)]
    return Verdict(Relation.OVERLAPS if repeated else Relation.RESEMBLES, repeated or found)


def _without_siblings(sent: SentTrades, rows: RowIdentity, trades: list[SentTrade]) -> list[SentTrade]:
    """Leave out the trades that other rows of the file stand for."""
    if trades := [one for one in trades if one.reference not in rows.siblings]:
        claimed = {one.reference for one in map(sent.find_current, rows.siblings) if one}
        return [one for one in trades if one.reference not in claimed]
    return trades


def _iter_mentioned(sent: SentTrades, rows: RowIdentity) -> Iterator[str]:
    """Yield the references of the firm's trades that stand in unread cells."""
    for word in rows.mentions:
        cited = resolve_sent(sent.connection, sent.own.lei, word)
        trades = map(sent.read, cited.iter_submissions() if cited.submitted else ())
        if cited.is_in(State.WAITING) or any(one and rows.may_cite(word, one.figures.isin) for one in trades):
            yield word


def _distinct(trades: Iterable[SentTrade]) -> list[SentTrade]:
    return list({one.reference: one for one in trades}.values())


def _reject(code: str, *trades: SentTrade, **values: str) -> Verdict:
    return Verdict(Relation.INVALID, trades, Finding(code, values=values))


def build_version(messages: Sequence[Message], reference: str, old: SentTrade | None) -> tuple[Message, ...]:
    """Return messages as a new trade, or as the replacement of `old`."""
    replaced = {one.kind: one.reference for one in old.messages} if old else {}
    return tuple(replace(one, reference=reference, replaces=replaced.get(one.kind)) for one in messages)


def build_cancellation(sent: SentTrades, reference: str, trade: SentTrade) -> Cancellation:
    """Build the cancellation of a whole trade, even if an amendment of it awaits consent."""
    first = trade.messages[0]
    return Cancellation(
        reference=reference,
        cancels=sent.find_agreed_reference(trade),
        broker=Party(lei=first.broker.lei),
        investor=Party(lei=first.investor.lei),
    )
