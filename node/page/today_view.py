"""Today: how many trades are open, which of them need the reader, how long there is, and what closes most."""

import json
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import date, timedelta
from functools import lru_cache, partial
from http import HTTPStatus
from urllib.parse import quote, urlencode
from zoneinfo import ZoneInfo

from adapters.links.http.call import Call, Reply, asked_in
from adapters.messages import render
from canonical.diagnosis.cause import FIGURES
from canonical.diagnosis.written import grouped
from canonical.result import TradeStatus
from node.base.printed import PrintedModel
from node.clients.reading_rights import Right
from node.inspection.view import View as Store
from node.overview.grouping import DAYS
from node.overview.reasons import REFUSING, Kind
from node.overview.telling import EARLIER_MAX, today
from node.overview.today import Acts, OpenCause, OpenRow, Today
from node.page import accept_view
from node.page.digits import Pieces, marked
from node.page.hands import SHOWN_MAX as HANDS_MAX
from node.page.hands import HandShown, hands_of
from node.page.heard_view import heard
from node.page.kept_facts import KeptFacts
from node.page.short_list import FIRST, LEFT_OUT_MIN, LeftOut, shortened
from node.page.showing import Sayings, sayings, told
from node.page.sources import Sources
from node.page.views import Reader, Shown, View
from node.page.waiting import waiting_for
from node.trade_index.index import TradeIndex
from node.trade_index.listing import trade_in_store

ROWS = 3  # of a cause, before the reader asks for all of them
WITH_ROWS = 5  # causes: beside the trades of dozens, nobody would find the next cause
ROWS_MAX = 1_000
DAYS_KEPT = 50
DAYS_AHEAD = 14  # as long as no market is closed at a stretch
ENDED_MAX = 50
HANDS_FIRST = 10  # of the trades that somebody has in hand: the others unfold
WHOLE = 1_000  # the bar of the day
NUMBERS = (*FIGURES, "funds_quantity")
SECTIONS = ("delayed", "need_you", "one_sided", "rejected", "wait", "settlement")
ACCEPTED = (Kind.DIFFERS, Kind.WORD, Kind.UNAFFIRMED, Kind.FIGURES, Kind.NEARLY, Kind.ONE_SIDED)
LEAST = 12  # of it: so that 6 of 1,241 can be seen
_SATURDAY = 5


class Asked(PrintedModel):
    """What the address says. day: the latest that has trades, where it says none. all_of: a cause's key.

    every: the section whose causes are all shown.
    counterparty: the LEI of the only one whose causes are shown; all where it says none.
    """

    day: date | None = None
    all_of: str = ""
    every: str = ""
    counterparty: str = ""


class AskedTrades(PrintedModel):
    """Which trades a page wants to know of. trades: their ids, with commas between them."""

    trades: str = ""


@dataclass(frozen=True, slots=True)
class Part:
    """A part of the bar of the day. begins, width: of WHOLE."""

    name: str
    count: int
    begins: int
    width: int


@dataclass(frozen=True, slots=True)
class Line:
    """A cause as it stands on the page. rows: that are shown. is_whole: whether the reader asked for all.

    accept: where the other side's figures are accepted; empty where the reader cannot.
    sends: whether the reader can send its side.
    """

    cause: OpenCause
    rows: tuple[OpenRow, ...]
    is_whole: bool
    accept: str = ""
    sends: bool = False

    @property
    def is_alone(self) -> bool:
        """Whether it is about one figure of one trade, which needs no table."""
        return self.cause.count == 1 and len(self.rows) == 1

    @property
    def is_agreed(self) -> bool:
        """Whether its trades need not be open: they would not settle, or something of them is delayed."""
        return _kind(self.cause) in ("settlement", "delayed")

    @property
    def is_pressed(self) -> bool:
        """Whether accepting is the next step itself, which needs no other words."""
        return bool(self.accept) and _kind(self.cause) == Kind.DIFFERS

    @property
    def has_figures(self) -> bool:
        """Whether both sides' figures can be compared."""
        return any(row.field is not None and row.field not in REFUSING for row in self.rows)

    @property
    def has_funds(self) -> bool:
        """Whether single funds differ."""
        return any(row.account for row in self.rows)

    def compared(self, row: OpenRow, say: Sayings) -> tuple[Pieces, Pieces]:
        """Both figures of a row, with marks where they differ; no pieces for what a side has not."""
        both, field = (row.yours or "", row.theirs or ""), (row.field or "").removeprefix("total_")
        if field in NUMBERS:
            return marked(*map(grouped, both))
        if field in DAYS and all(both):
            return marked(*(say.day(date.fromisoformat(day)) for day in both))
        return marked(*both)

    @property
    def count(self) -> int:
        """Of all rows that there are."""
        return len(self.cause.rows) + self.cause.more

    @property
    def left_out(self) -> int:
        """Rows that are not shown though the reader has asked for all."""
        return self.count - len(self.rows) if self.is_whole else 0


@dataclass(frozen=True, slots=True)
class Side:
    """A counterparty, and with how many trades it stands on Today."""

    lei: str
    name: str
    trades: int


@dataclass(frozen=True, slots=True)
class Section:
    """Causes under one heading. left_out: those that it does not show. is_whole: the reader asked for all."""

    name: str
    lines: tuple[Line, ...]
    left_out: LeftOut | None = None
    is_whole: bool = False


def views(sources: Sources) -> tuple[View, ...]:
    """Its path."""

    @lru_cache(DAYS_KEPT)
    def kept(institution: str, day: date | None) -> KeptFacts:
        del institution, day
        return KeptFacts()

    return (
        View("/", Right.TRADES, partial(_today, sources, kept), tab="today"),
        View("/ended", Right.INSTITUTION, partial(_ended, sources)),
    )


async def _today(
    sources: Sources, kept: Callable[[str, date | None], KeptFacts], call: Call, reader: Reader
) -> Shown:
    if reader.rights.hears is not None:
        return await heard(sources, reader)
    asked, institution = asked_in(call, Asked), reader.rights.institution
    rows_max = ROWS_MAX if asked.all_of else ROWS + 1

    def question(
        store: Store, index: TradeIndex
    ) -> tuple[Today, str, tuple[HandShown, ...], tuple[date, date]]:
        known = kept(institution, asked.day)
        with known.lock:
            found = today(
                store, index, institution, asked.day, sources.now(), facts=known.facts, rows_max=rows_max
            )
        return found, store.network.time_zone, hands_of(store, institution), _beside(store, index, found)

    key = ("today", institution, asked.day, rows_max)
    found, zone, hands, beside = await sources.ask_together(key, question, with_news=True)
    zoned = ZoneInfo(zone)
    values = {
        "today": found,
        "hands": hands,
        "hands_first": HANDS_FIRST,
        "hands_max": HANDS_MAX,
        "waiting": await waiting_for(sources, reader),
        "headline": emphasised(found, reader.language),
        "at": found.at.astimezone(zoned).replace(second=0, microsecond=0),  # nothing changes in between
        "deadline": found.deadline and found.deadline.astimezone(zoned),
        "zone": zone,
        "parts": tuple(parts_of(found)),
        "beside": beside,
        "day_before": found.day - timedelta(days=1),
        "earlier_max": EARLIER_MAX,
    }
    return Shown("today.html", values | _causes_shown(found, asked, may_act=reader.person.may(Right.ACT)))


def _causes_shown(found: Today, asked: Asked, *, may_act: bool) -> dict[str, object]:
    """What the template shows of the causes, as the address asks for them."""
    return {
        "asked": asked,
        "link": partial(_link, asked),
        "sections": sections_of(
            found, asked.all_of, may_act=may_act, counterparty=asked.counterparty, every=asked.every
        ),
        "sides": sides_of(found) if asked.counterparty or len(found.causes) > WITH_ROWS else (),
    }


async def _ended(sources: Sources, call: Call, reader: Reader) -> Reply:
    """How trades have ended that were open on a page, by their ids; those still open are left out."""
    asked, institution = asked_in(call, AskedTrades).trades.split(","), reader.rights.institution

    def question(store: Store, index: TradeIndex) -> dict[str, TradeStatus]:
        del index
        found = (trade_in_store(store.connection, name) for name in asked[:ENDED_MAX])
        return {
            one.id: one.status
            for one in found
            if one is not None and institution in (one.broker, one.investor) and one.status in _ENDED
        }

    say = sayings(reader.language)
    told = {name: say(_ENDED[status]) for name, status in (await sources.ask(question)).items()}
    return Reply(HTTPStatus.OK, json.dumps(told).encode())


_ENDED = {
    TradeStatus.MATCH_AGREED: "became_agreed",
    TradeStatus.CANCELLED: "became_cancelled",
    TradeStatus.CANCEL_AGREED: "became_cancelled",
}


def emphasised(found: Today, language: str) -> tuple[str, str, str]:
    """The headline in three: what needs the reader stands in the middle, if anything does."""
    needs_you = render(language, "headline_needs_you", count=found.needs_you)
    return told(found.headline, language).partition(needs_you)


def _link(asked: Asked, **others: str) -> str:
    """The address of what is shown. others: what it is to say instead, such as all_of."""
    told = {
        "day": asked.day,
        "counterparty": asked.counterparty,
        "every": asked.every,
        "all_of": asked.all_of,
    }
    return f"/?{urlencode({name: value for name, value in (told | others).items() if value})}"


def sides_of(found: Today) -> tuple[Side, ...]:
    """The counterparties of a day's causes, with the most trades first."""
    counts, names = Counter[str](), dict[str, str]()
    for cause in (*found.causes, *found.settlement):
        counts[cause.counterparty_lei] += cause.count
        names[cause.counterparty_lei] = cause.counterparty
    return tuple(Side(lei, names[lei], count) for lei, count in counts.most_common())


def sections_of(
    found: Today, all_of: str, *, may_act: bool = False, counterparty: str = "", every: str = ""
) -> tuple[Section, ...]:
    """The causes by who must act: each open trade stands in one section. all_of: which has all its rows.

    counterparty: the LEI of the only one whose causes are asked for. every: the section to show whole.
    """
    named = defaultdict[str, list[OpenCause]](list)
    for cause in _with(counterparty, found.causes):
        named["wait" if cause.acts is Acts.THEY else "one_sided" if cause.one_sided else "need_you"].append(
            cause
        )
    named["settlement"] += _with(counterparty, found.settlement)
    named["rejected"] += _with(counterparty, found.rejected)
    named["delayed"] += _with(counterparty, found.delayed)
    sections, lines_before = list[Section](), 0
    for name in SECTIONS:
        shown, left_out = (
            (named[name], None) if name == every else shortened(named[name], FIRST[name], wanted=all_of)
        )
        lines = [
            _line(
                cause, name, found.day, is_whole=cause.key == all_of, may_act=may_act, has_rows=at < WITH_ROWS
            )
            for at, cause in enumerate(shown, start=lines_before)
        ]
        lines_before += len(lines)
        is_whole = name == every and len(lines) >= FIRST[name] + LEFT_OUT_MIN
        if lines:
            sections.append(Section(name, tuple(lines), left_out, is_whole))
    return tuple(sections)


def _line(
    cause: OpenCause, section: str, day: date, *, is_whole: bool, may_act: bool, has_rows: bool
) -> Line:
    """A cause on the page. has_rows: whether it is one of the first, of which some trades are shown."""
    if section in ("settlement", "rejected", "delayed"):
        rows = cause.rows if is_whole or len(cause.rows) == ROWS + 1 else cause.rows[:ROWS]
        return Line(cause, rows, is_whole)
    count = len(cause.rows) + cause.more
    shown = ROWS if (has_rows and section != "wait") or count == 1 else 0  # what waits is not looked through
    if is_whole or 0 < count - shown <= int(shown > 0):  # "1 more" would take as much room as the row
        shown = count
    accept = _accepting(cause, day) if may_act and section != "wait" else ""
    return Line(cause, cause.rows[:shown], is_whole, accept, sends=may_act and section == "one_sided")


def _with(counterparty: str, causes: Iterable[OpenCause]) -> Iterator[OpenCause]:
    return (one for one in causes if counterparty in ("", one.counterparty_lei))


def _accepting(cause: OpenCause, day: date) -> str:
    """Where the other side's figures are accepted: of a single trade that both have on its own page."""
    if cause.count > 1 or _kind(cause) == Kind.NEARLY:
        return accept_view.link(cause.key, day) if _kind(cause) in ACCEPTED else ""
    return f"/trades/{quote(cause.rows[0].trade, safe='')}" if _kind(cause) == Kind.DIFFERS else ""


def _kind(cause: OpenCause) -> str:
    return cause.key.partition("-")[0]


def parts_of(found: Today) -> Iterator[Part]:
    """The bar of the day: each part as wide as its share, and none too narrow to be seen."""
    counts = {
        "agreed": found.agreed,
        "need_you": found.needs_you - found.one_sided,
        "one_sided": found.one_sided,
        "wait": found.waits,
        "unknown": found.unknown,
    }
    there = {name: count for name, count in counts.items() if count}
    free, begins = WHOLE - LEAST * len(there), 0
    for name, count in there.items():
        width = LEAST + round(free * count / sum(there.values()))
        told = found.needs_you if name == "need_you" else count  # as the headline has it
        yield Part(name, told, begins, width)
        begins += width


def _beside(store: Store, index: TradeIndex, shown: Today) -> tuple[date, date]:
    """The trade dates before and after a day: over a holiday nobody looks at a day without trades."""
    institution, day = shown.institution_lei, shown.day
    now = shown.at.astimezone(ZoneInfo(store.network.time_zone)).date()
    before = index.latest_day(institution, day - timedelta(days=1))
    until = min(now, day + timedelta(days=DAYS_AHEAD))
    after = next(index.days(institution, day + timedelta(days=1), until), None)
    return before or _next_weekday(day, -1), after or _next_weekday(day, 1)


def _next_weekday(day: date, step: int) -> date:
    """The next day on which people trade, as far as the week says so."""
    found = day + timedelta(days=step)
    while found.weekday() >= _SATURDAY:
        found += timedelta(days=step)
    return found
