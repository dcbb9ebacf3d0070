"""Finds the earlier trade that a table's rows mean, and classifies them for the table in `verdicts`.

A cancellation with a rounded price, such as 50.12 for 50.1234, cancels the trade unless it also fits an
earlier version, and so may be an old row. The same holds for a numbered cancellation with its own charges.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from canonical.identifiers import Party
from canonical.message import Cancellation, Message
from node.pipeline.history.dated_names import add_date, remove_date
from node.pipeline.history.pending_submissions import UNNUMBERED
from node.pipeline.history.references import State, resolve_sent
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.summary import UploadedTrade
from node.pipeline.tables.changes.identity import SIBLINGS_MAX, RowIdentity
from node.pipeline.tables.changes.outdated_versions import (
    is_outdated_cancellation,
    is_outdated_trade,
    was_skipped,
)
from node.pipeline.tables.changes.sent_trades import SentTrade, SentTrades
from node.pipeline.tables.changes.trade_figures import TradeFigures
from node.pipeline.tables.changes.verdicts import Fit, Mark, Relation, decide
from node.pipeline.tables.columns.unread import AMEND, CANCEL, NEW


@dataclass(frozen=True)
class Verdict:
    """Classified rows, with the trades in force that they concern. details: for the text of a rejection."""

    mark: Mark
    fit: Fit
    trades: Sequence[SentTrade] = ()
    details: dict[str, str] = field(default_factory=dict[str, str])

    @property
    def relation(self) -> Relation:
        """The decision table's verdict."""
        return decide(self.mark, self.fit).relation

    @property
    def error(self) -> Finding | None:
        """The cause of INVALID or MENTIONS."""
        has_cause = self.relation in (Relation.INVALID, Relation.MENTIONS)
        return Finding(decide(self.mark, self.fit).rejection, values=self.details) if has_cause else None


def judge_rows(sent: SentTrades, rows: RowIdentity, reference: str, stated: UploadedTrade | None) -> Verdict:
    """Compare rows with what was sent. stated: the trade in their messages; None for a cancellation."""
    if rows.is_rebuilt:  # each of its rows has had its own verdict
        if (trade := sent.find_current(reference)) is None:
            return _classify_new(sent, rows)
        return (
            Verdict(Mark.AMEND, Fit.CHANGED, [trade])
            if stated
            else Verdict(Mark.CANCEL, Fit.CURRENT, [trade])
        )
    verdict = _classify(sent, rows, reference, stated)
    if rows.needs_key and verdict.relation in (Relation.CORRECTS, Relation.CANCELS):
        return replace(verdict, fit=Fit.NO_KEY)
    return verdict


def _classify(sent: SentTrades, rows: RowIdentity, reference: str, stated: UploadedTrade | None) -> Verdict:
    earlier = [one for name in dict.fromkeys((*rows.targets, reference)) for one in sent.list_versions(name)]
    if stated is None and (rows.is_numbered or rows.start == AMEND):
        return _classify_cancellation(sent, rows, reference, earlier)
    if stated is None:
        return _classify_cancellation_by_figures(sent, rows, earlier)
    if not (current := _find_corrected(sent, rows, reference)):
        return _classify_booking(sent, rows, stated, earlier)
    mark = Mark.AMEND if rows.is_change else Mark.STATE if rows.is_restated and rows.is_numbered else Mark.NEW
    if len(current) > 1:
        return Verdict(mark, Fit.OVERLAPS, current)
    fit = _compare_versions(sent, rows, reference, stated, earlier, current[0])
    if fit is None and mark is Mark.NEW:
        if not _has_grown(rows, stated, current[0]):
            fit = Fit.CHANGED
        elif _restores_fund(rows, current[0], earlier):
            fit = Fit.OUTDATED
    return Verdict(mark, fit, current) if fit else _classify_change(sent, rows, mark, earlier, current[0])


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


def _compare_versions(
    sent: SentTrades,
    rows: RowIdentity,
    reference: str,
    stated: UploadedTrade,
    earlier: Sequence[SentTrade],
    current: SentTrade,
) -> Fit | None:
    """Tell which known version of a trade in force the rows state; None if they state a further one."""
    is_expected = _is_expected(rows, current, earlier)
    if rows.is_unclear and (not is_expected or any(one.summary == stated for one in (*earlier, current))):
        return Fit.UNORDERED
    cancels_unknown_version = rows.start == CANCEL and not any(
        rows.history[0].describes(one.figures, is_exact=False) for one in earlier
    )
    # A remark only describes a trade, so a row that is not marked as a change may be resent with another.
    if not rows.is_change and not rows.is_restated:
        stated = replace(stated, remarks=current.summary.remarks)
    if current.summary == stated and not cancels_unknown_version:
        return Fit.CURRENT
    if rows.is_newest:  # its version shows that it is no old row, even if it restores earlier figures
        return None
    # A file that states the version in force above these rows is no old file, even if its figures recur.
    if _is_in_history(rows, current) or (rows.start != AMEND and rows.history and is_expected):
        return None
    return Fit.OUTDATED if is_outdated_trade(sent, rows, reference, stated, earlier, current) else None


def _classify_change(
    sent: SentTrades, rows: RowIdentity, mark: Mark, earlier: Sequence[SentTrade], current: SentTrade
) -> Verdict:
    """Look for a doubt about rows that would replace a trade in force."""
    is_expected = _is_expected(rows, current, earlier) or _books_all_of(rows, current)
    if mark is Mark.STATE:
        if rows.figures.position != current.figures.position:
            return Verdict(mark, Fit.OTHER_TRADE, [current])
        rows, is_expected = rows.model_copy(update={"start": AMEND}), True
    states_old_funds = _is_in_history(rows, current) or (is_expected and rows.start != AMEND)
    if not states_old_funds and (omitted := rows.expected[0].list_omitted_funds(current.figures)):
        return Verdict(mark, Fit.OMITS_FUND, [current], {"fund": omitted[0]})
    if sent.must_await_consent(current):
        return Verdict(mark, Fit.AWAITS_CONSENT, [current])
    if not is_expected:
        return Verdict(mark, Fit.OTHER_HISTORY, [current])
    return Verdict(mark, Fit.GROWN if mark is Mark.NEW else Fit.CHANGED, [current])


def _is_in_history(rows: RowIdentity, trade: SentTrade) -> bool:
    return any(one.describes(trade.figures) for one in rows.history)


def _books_all_of(rows: RowIdentity, trade: SentTrade) -> bool:
    """Tell whether the file books each fund of a trade. An earlier file may have ended after any of them."""
    return rows.start == NEW and trade.figures.is_part_of((*rows.history, rows.figures))


def _has_grown(rows: RowIdentity, stated: UploadedTrade, current: SentTrade) -> bool:
    """Tell whether new rows repeat a sent trade, and add funds to it.

    F1 300 was sent, and the file now has F1 300 and F2 400. F1 counts as the same row only by its allocation
    ID or, without trade numbers, in a cumulative file.
    """
    is_same = bool(current.figures.allocation_ids) or (rows.is_file_cumulative and not rows.is_numbered)
    return is_same and _books_all_of(rows, current) and len(stated.funds) > len(current.summary.funds)


def _restores_fund(rows: RowIdentity, current: SentTrade, earlier: Sequence[SentTrade]) -> bool:
    """Tell whether new rows would bring back a fund that was removed from the trade.

    F1 300 and F2 400 were sent, and then F2 was removed. Rows with both funds may come from the old file.
    """
    larger = (one.figures for one in earlier if one.figures.funds.keys() > current.figures.funds.keys())
    return any(one.is_part_of([rows.figures]) or rows.figures.is_part_of([one]) for one in larger)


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


def _classify_cancellation(
    sent: SentTrades, rows: RowIdentity, reference: str, earlier: Sequence[SentTrade]
) -> Verdict:
    if not (current := _find_corrected(sent, rows, rows.targets[0])):
        if not earlier and rows.holds_state and _list_elsewhere(sent, rows, rows.targets[0]):
            return Verdict(Mark.CANCEL, Fit.OTHER_COUNTERPARTY, details={"stated": rows.targets[0]})
        return _classify_absent(rows, is_sent=bool(earlier))
    is_part = rows.start == AMEND and rows.history[0].list_omitted_funds(current[0].figures)
    is_expected = _is_expected(rows, current[0], earlier) or current[0].figures.is_part_of(rows.history)
    fit = Fit.CURRENT if is_expected else Fit.CHANGED_IN_STATE
    if rows.holds_state and rows.figures.position == current[0].figures.position:
        is_expected |= rows.figures.funds.keys() >= current[0].figures.funds.keys()
    if rows.has_errors or is_part or len(current) > 1 or not is_expected:
        return Verdict(Mark.CANCEL, Fit.CHANGED, current[:1])
    is_old = rows.is_numbered and not rows.is_newest and is_outdated_cancellation(sent, rows, reference)
    return Verdict(Mark.CANCEL, Fit.OUTDATED if is_old else fit, current)


def _classify_cancellation_by_figures(
    sent: SentTrades, rows: RowIdentity, earlier: Sequence[SentTrade]
) -> Verdict:
    """Find the trade that a cancellation means, by its figures.

    Three equal trades of 100 are in force. If the file still states two, one is cancelled. If it still states
    all three, none is.
    """
    found, own = _find_described(sent, rows), rows.expected[-1]
    was_cancelled = any(
        rows.describes(one.figures, is_exact=bool(found)) and sent.is_cancelled(one) for one in earlier
    )
    if not found and not was_cancelled and rows.start == CANCEL:  # the price may be rounded
        found = sent.search(own, partial(rows.describes, is_exact=False))
        if len({one.figures.price for one in found}) > 1:
            return Verdict(Mark.CANCEL, Fit.CHANGED)
    if len(found) > rows.equal_count:
        unclaimed = _without_siblings(sent, rows, found) or found
        if not sent.is_upload and any(one.figures != unclaimed[-1].figures for one in unclaimed):
            return Verdict(Mark.CANCEL, Fit.TWO_ROWS, unclaimed)
        return Verdict(Mark.CANCEL, Fit.OUTDATED if was_cancelled else Fit.CURRENT, unclaimed[-1:])
    if rows.equal_count and rows.start == CANCEL and not was_cancelled:
        return Verdict(Mark.CANCEL, Fit.UNORDERED)
    if not (found or was_cancelled) and (similar := _find_similar(sent, rows)):
        return Verdict(Mark.CANCEL, Fit.CHANGED, similar)
    return _classify_absent(rows, is_sent=was_cancelled)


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


def _list_elsewhere(sent: SentTrades, rows: RowIdentity, number: str) -> list[SentTrade]:
    """List the trades that are in force under a number with other counterparties.

    A number may have recurred with only one of them, so the same day's trade may have a date in its name.
    """
    stem, day = remove_date(number), rows.figures.trade_date
    return [
        trade
        for name in dict.fromkeys((number, stem, add_date(stem, day)) if day else (number,))
        for other, _ in sent.iter_other_counterparties(name)
        if (trade := other.find_current(name)) and (name == number or trade.figures.trade_date == day)
    ]


def _classify_absent(rows: RowIdentity, *, is_sent: bool) -> Verdict:
    unsent = Fit.WITHDRAWN if rows.start == NEW or rows.holds_state else Fit.UNSENT
    return Verdict(Mark.CANCEL, Fit.ENDED if is_sent else unsent)


def _classify_booking(
    sent: SentTrades, rows: RowIdentity, stated: UploadedTrade, earlier: Sequence[SentTrade]
) -> Verdict:
    """Classify rows that state a trade, while none is in force under their key."""
    if rows.is_unclear:
        return Verdict(Mark.AMEND, Fit.UNORDERED)
    if not earlier:
        return _classify_first_booking(sent, rows, stated.reference)
    # The key's trade has ended. A conflict with another trade goes first, but a mere resemblance does not.
    verdict = _classify_new(sent, rows)
    if verdict.fit not in (Fit.UNSENT, Fit.RESEMBLES):
        return verdict
    if rows.is_restated and not rows.is_change:
        mark = Mark.STATE
    elif rows.action == AMEND and not rows.is_rebooked:
        mark = Mark.AMEND
    else:
        mark = Mark.NEW
    is_repeated = any(version.summary == stated for version in earlier) or was_skipped(sent, rows, earlier)
    # Rows below the cancellation in their own file are later than it, whatever their figures.
    is_reinstated = bool(rows.history) and rows.history[-1].describes(earlier[-1].figures)
    return Verdict(mark, Fit.ENDED if is_repeated and not is_reinstated else Fit.ENDED_CHANGED)


def _classify_first_booking(sent: SentTrades, rows: RowIdentity, reference: str) -> Verdict:
    """Classify rows under whose key nothing has been sent to their counterparty."""
    # A file of the current state shows a trade as amended even if no earlier file had it.
    is_own_state = rows.holds_state and rows.targets == (reference,)
    if rows.start != NEW and not is_own_state:
        return Verdict(Mark.AMEND, Fit.UNSENT)
    # If the firm has changed a trade's counterparty, booking it as new would leave both trades in force.
    elsewhere = _list_elsewhere(sent, rows, reference) if rows.is_numbered else []
    if elsewhere and (rows.is_restated or rows.start == AMEND):
        mark = Mark.STATE if rows.is_restated else Mark.AMEND
        return Verdict(mark, Fit.OTHER_COUNTERPARTY, details={"stated": reference})
    # A firm may number trades for each counterparty, but then two with one number have other funds or terms.
    if moved := [one for one in elsewhere if rows.figures.may_be_moved(one.figures, sent.own.role)]:
        return Verdict(Mark.NEW, Fit.OTHER_COUNTERPARTY, moved[:1])
    verdict, own = _classify_new(sent, rows), rows.figures
    dropped = [
        one for one in elsewhere if one.figures.trade_date == own.trade_date and sent.has_left_file(one)
    ]
    similar = dropped or [one for one in elsewhere if one.figures.isin == own.isin]
    return (
        Verdict(Mark.NEW, Fit.NUMBER_ELSEWHERE, similar[:1])
        if similar and verdict.fit is Fit.UNSENT
        else verdict
    )


def _classify_new(sent: SentTrades, rows: RowIdentity) -> Verdict:
    """Look for a trade that rows repeat under another reference. Two numbers are two trades."""
    for word in _iter_mentioned(sent, rows):
        details = {"heading": rows.mentions[word], "stated": word}
        return Verdict(Mark.NEW, Fit.MENTIONS, [one for one in (sent.find_current(word),) if one], details)
    if allocated := sent.list_allocated(own := rows.figures):
        return Verdict(Mark.NEW, Fit.ID_IN_USE, allocated)
    versions = (own, *rows.history[:1]) if sent.is_upload or not rows.is_numbered else ()
    found = _distinct(one for each in versions for one in sent.search(each, each.overlaps))
    found = [one for one in found if not rows.is_numbered or UNNUMBERED.fullmatch(one.reference)]
    if changed := _find_changed_in_place(sent, rows):
        return Verdict(Mark.NEW, Fit.OVERLAPS, changed)
    if not (found := _without_siblings(sent, rows, found)):
        dropped = [] if rows.is_numbered else sent.list_dropped(own)
        closest = sorted(dropped, key=lambda one: one.figures.quantity != own.quantity)[:1]
        return Verdict(Mark.NEW, Fit.LEFT_FILE if closest else Fit.UNSENT, closest)
    repeated = [one for one in found if any(each.may_repeat(one.figures) for each in versions)]
    return Verdict(Mark.NEW, Fit.OVERLAPS if repeated else Fit.RESEMBLES, repeated or found)


def _find_changed_in_place(sent: SentTrades, rows: RowIdentity) -> list[SentTrade]:
    """Find a trade of the rows' quantity that their file has dropped, while it repeats others beside it.

    The later file states the total, so the rows are that trade at other figures, and no further one.
    """
    # Beyond that limit, the file may list the trade without the rows knowing it.
    if not rows.neighbours or rows.is_change or len(rows.siblings) >= SIBLINGS_MAX - 1:
        return []
    equal = _without_siblings(sent, rows, sent.list_equal_quantity(rows.figures))
    return [
        one
        for one in equal
        if any(set(rows.neighbours) & set(old.neighbours) for old in sent.iter_identities(one))
    ]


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
