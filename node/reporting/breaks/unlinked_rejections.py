"""Report an institution's rejected messages that belong to none of its open trades.

Until the counterparty sends its side, no trade shows that such a message is missing. A rejection is no longer
listed once its sender has sent another message with one of its identifiers, or with the same trade.
"""

import hashlib
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Sequence
from datetime import date, datetime, time
from itertools import groupby
from operator import itemgetter
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo

from pydantic_core import from_json

from canonical.problems import Problem, Rule
from node.consortium.network_state.ledger_time import to_microseconds
from node.core.store import decrypted_table
from node.core.store.archive_table import count_entries
from node.reporting.breaks.bilingual_text import join_words, untranslated, words
from node.reporting.breaks.break_texts import describe_problem
from node.reporting.breaks.fail_texts import FailText
from node.reporting.breaks.models import Acts, OpenCause, Words
from node.reporting.breaks.open_trade import RejectionSummary
from node.reporting.breaks.rejections import NUMBER_CHARACTERS_MIN, RejectionFinder, ScannedRejection
from node.reporting.breaks.resubmissions import TradeFingerprint, build_fingerprint, is_resubmission
from node.reporting.breaks.settlement_fails import KEY_CHARACTERS
from node.reporting.inspection.entry_times import EntryTimes
from node.reporting.inspection.store_reader import StoreReader

NAMED_MAX: Final = 3  # references listed per fault


class _Names(NamedTuple):
    """An institution's submissions between the ledger positions `since` and `read`.

    last: the latest position of each number. deals: trades without an order number, by each amount.
    """

    since: int
    read: int
    last: dict[bytes, int]
    deals: dict[bytes, list[TradeFingerprint]]


class UnlinkedRejections:
    """Caching finder of rejected messages that belong to no open trade. Not thread-safe."""

    def __init__(self, refusals: RejectionFinder) -> None:
        self._refusals = refusals
        self._names: dict[str, _Names] = {}
        self._begins: dict[int, int] = {}

    def of(
        self,
        view: StoreReader,
        institution: str,
        days: tuple[date, date | None],
        placed: Collection[RejectionSummary],
    ) -> tuple[OpenCause, ...]:
        """Return the unresolved rejections of some days as breaks, one per kind of problem.

        days: the first day and the day after the last. placed: rejections already shown with open trades.
        """
        begins, ends = (_begin(view, day) if day is not None else None for day in days)
        last: dict[str, ScannedRejection] = {}  # a message rejected repeatedly is listed once
        for one in self._refusals.refused(view, institution, begins or 0):
            is_new = any(problem.rule is not Rule.DUPLICATE for problem in one.refusal.problems)
            if (ends is None or one.at < ends) and is_new and one.refusal not in placed:
                last.setdefault(one.reference or one.refusal.called, one)
        # Oldest first, so that later submissions are read only once.
        unsaid = [one for one in reversed(last.values()) if not self._is_resent(view, institution, one)]
        left = [one.refusal for one in self._not_again(view, institution, unsaid, last.keys())]
        faults = sorted(((_fault(refusal), refusal) for refusal in reversed(left)), key=itemgetter(0))
        alike = groupby(faults, key=itemgetter(0))
        return tuple(
            _cause(view, institution, fault, [refusal for _, refusal in group]) for fault, group in alike
        )

    def _is_resent(self, view: StoreReader, institution: str, refused: ScannedRejection) -> bool:
        """Return whether a later message has one of the rejected message's identifiers."""
        since = self._position_after(view, refused.at)
        names = self._identifiers_since(view, institution, since).last
        own = names.get(refused.reference.encode(), -1)
        return own >= since or any(names.get(word, -1) >= since for word in refused.words)

    def _not_again(
        self,
        view: StoreReader,
        institution: str,
        refused: Iterable[ScannedRejection],
        references: Collection[str],
    ) -> Iterator[ScannedRejection]:
        """Yield the rejections whose trade was not resubmitted under another reference.

        A resubmission clears one rejection; if it reuses one of the rejected `references`, only that one.
        """
        found = set[str]()
        for one in refused:
            since, words = self._position_after(view, one.at), one.words | one.amounts
            deals = self._identifiers_since(view, institution, since).deals
            likely = (deal for word in deals.keys() & words for deal in deals[word])
            again = (
                deal.reference
                for deal in likely
                if deal.position >= since
                and deal.reference not in found
                and deal.reference not in references
                and is_resubmission(deal, words, one.refusal.problems)
            )
            if (reference := next(again, None)) is None:
                yield one
            else:
                found.add(reference)

    def _position_after(self, view: StoreReader, at: int) -> int:
        """Return the first ledger position later than `at`."""
        if at not in self._begins:
            hours, size = EntryTimes(view.connection), count_entries(view.connection)
            found = bisect_right(range(size), at, key=hours.at)
            if found == size:
                return found  # not cached: the next entry may have the same time
            self._begins[at] = found
        return self._begins[at]

    def _identifiers_since(self, view: StoreReader, institution: str, since: int) -> _Names:
        known = self._names.get(institution)
        if known is None or since < known.since:
            known = _Names(since, since, {}, {})
        read = known.read
        for position, text in decrypted_table.texts_from(view.connection, read, institution):
            for message in from_json(text)["messages"]:
                numbers = (link["value"] for link in message.get("links", ()))
                long = (name for name in numbers if len(name) >= NUMBER_CHARACTERS_MIN)
                for name in (message["reference"], *long):
                    known.last[name.encode()] = position
                if (deal := build_fingerprint(message, position)) is not None:
                    for amount in deal.amounts:
                        known.deals.setdefault(amount, []).append(deal)
            read = position + 1
        self._names[institution] = found = known._replace(read=read)
        return found


def _begin(view: StoreReader, day: date) -> int:
    return to_microseconds(datetime.combine(day, time(), ZoneInfo(view.network.time_zone)))


def _fault(refusal: RejectionSummary) -> str:
    first = _first(refusal)
    return f"{first.field} {first.rule}" if first is not None else ""


def _first(refusal: RejectionSummary) -> Problem | None:
    return next(iter(refusal.problems), None)


def _cause(
    view: StoreReader, institution: str, fault: str, refusals: Sequence[RejectionSummary]
) -> OpenCause:
    """Build one cause from rejections with the same fault, given latest first."""
    said, text = _words(refusals)
    return OpenCause(
        key=f"rejected-{hashlib.sha256(fault.encode()).hexdigest()[:KEY_CHARACTERS]}",
        acts=Acts.YOU,
        whose=Words(en="you", ja="貴社"),
        one_sided=False,
        counterparty=view.name_of(institution),
        counterparty_lei=institution,
        count=len(refusals),
        title=said.title,
        text=text,
        step=said.step,
        amount=None,
        currency=None,
        rows=(),
        more=0,
    )


def _words(refusals: Sequence[RejectionSummary]) -> tuple[FailText, Words]:
    names = list(dict.fromkeys(one.called for one in refusals))
    first, more = _first(refusals[0]), len(names) - NAMED_MAX
    is_one = len(refusals) == 1  # several would have different line numbers
    fault = describe_problem(first, with_line=is_one) if first else untranslated("")
    step = words("step_later" if first is not None and first.rule is Rule.UNAVAILABLE else "step_refused")
    if is_one:
        return FailText(words("break_refused_own", reference=names[0]), step), fault
    named = join_words("join_comma", map(untranslated, names[:NAMED_MAX]))
    if more > 0:
        named = words("and_more", names=named, count=more)
    title = words("break_refused_many", count=len(refusals))
    return FailText(title, step), words("break_refused_names", fault=fault, names=named)
