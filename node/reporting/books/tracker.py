"""Keep each firm's comparison up to date. A trade is read once, and again only when it has changed."""

from collections import Counter, defaultdict
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Final, NamedTuple

from pydantic import ValidationError

from canonical.amounts import plain
from canonical.release.finding import DUPLICATE
from canonical.trade import Side
from node.core.rules.document import RulesDocument
from node.pipeline.clients.blotter_folder import DRAFT, FOLDER, READ, UNREAD, BlotterFolder, BlotterOrigin
from node.pipeline.tables.book_rows import BookBlock, BookRow
from node.pipeline.tables.findings import Finding
from node.pipeline.tables.link_file import build_finding_problem
from node.pipeline.trade_notes.clearance import find_trade, list_open_requests
from node.pipeline.trade_view.own_terms import ARE_AGREED, role_in
from node.pipeline.trade_view.store_snapshot import StoreSnapshot, has_marks
from node.reporting.books.blotters import Blotter, build_unread, read_link_blotter
from node.reporting.books.comparison import FundMismatch, TradedShare, compare_block
from node.reporting.books.results import MARKS, RESULT, BooksResult, parse_result
from node.reporting.books.trade_lines import ComparedMarks, TradeLineReader, iter_changed_trades
from node.reporting.breaks.book_models import (
    BookDifference,
    BooksState,
    BooksStatus,
    ComparedLine,
    TradeLineState,
)
from node.reporting.breaks.dismissals import build_item_key
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex

DIFFERENCES_MAX: Final = 1_000  # listed at a time; all are counted
LINES_MAX: Final = 20  # of each side of a difference
KEPT: Final = timedelta(days=7)
KEPT_WITH_DIFFERENCES: Final = timedelta(days=31)
_INDEX_SECONDS: Final = 600.0
_AT_REST: Final = (TradeLineState.AGREED, TradeLineState.INSTRUCTED)
_TRACKERS: Final = dict[Path, "BooksTracker"]()


def update_books(
    now: datetime, received: Container[str], rules: Mapping[str, RulesDocument], snapshot: StoreReader
) -> None:
    """Update every firm's result. The process that runs this keeps the trackers between calls.

    received: the blotters from before the snapshot. A later one may have trades that the snapshot lacks.
    """
    view = replace(snapshot, rules=lambda: rules)
    with TradeIndex(view.settings.data_folder) as index:
        for path in sorted((view.settings.data_folder / FOLDER).glob("*/")):
            tracker = _TRACKERS.pop(path, None) or BooksTracker(view.settings.data_folder, path.name)
            try:
                tracker.update(view, index, now, received)
                _TRACKERS[path] = tracker
            except Exception as error:  # noqa: BLE001 - an alarm is raised, and other firms go on
                view.report_error("comparing a blotter", "Trades are still processed", error)


class _BlockResult(NamedTuple):
    """Why a block does not simply agree with one blotter, and the lines that were compared."""

    state: BooksState
    blotter: str
    rows: Sequence[BookRow]
    lines: Sequence[TradedShare]
    funds: Mapping[str, FundMismatch]


class BooksTracker:
    """One firm's blotters, its trades of their days, and the blocks in which they do not agree."""

    def __init__(self, data_folder: Path, lei: str) -> None:
        self._lei, self._folder = lei, BlotterFolder(data_folder, lei)
        self._blotters = dict[str, Blotter]()  # the latest first
        self._rows = dict[BookBlock, dict[str, list[BookRow]]]()  # by blotter
        self._lines = dict[BookBlock, dict[str, list[TradedShare]]]()  # by trade
        self._blocks = dict[str, set[BookBlock]]()  # by trade
        self._open = dict[BookBlock, list[TradedShare]]()
        self._results = dict[BookBlock, list[_BlockResult]]()
        self._days = set[date]()
        self._marks: ComparedMarks | None = None

    def update(self, view: StoreReader, index: TradeIndex, now: datetime, received: Container[str]) -> None:
        """Read new blotters and changed trades, compare their blocks, and record the result."""
        self._read_files(view, now)
        is_new = self._load_blotters(now, received)
        changed = self._read_trades(view, index)
        if not self._blotters:
            self._results.clear()
            self._folder.delete(*RESULT)
            return
        for block in {*self._rows, *self._lines, *self._open, *self._results} if is_new else changed:
            self._results[block] = list(self._compare(block))
            if not self._results[block]:
                del self._results[block]
        for name, blotter in self._blotters.items():
            if blotter.differing is None and name in self._folder.list_names(READ):
                blotter.differing = frozenset(at for at, one in self._list_differing() if one.blotter == name)
                blotter.save(self._folder)
        assert self._marks is not None
        for file, record in ((RESULT, self._summarize(view)), (MARKS, self._marks)):
            if (content := record.model_dump_json().encode()) != self._folder.read(*file):
                self._folder.write(*file, content)

    def _read_files(self, view: StoreReader, now: datetime) -> None:
        """Read the files that links have brought, and delete the page's abandoned drafts."""
        yesterday = BlotterOrigin(file="", received=now - timedelta(days=1)).id
        for name in (one for one in self._folder.list_names(DRAFT) if one < yesterday):
            self._folder.delete(name, DRAFT)
        for name in self._folder.list_names(UNREAD):
            found = self._folder.load_file(name, UNREAD)
            if found is None:
                continue
            try:
                blotter = read_link_blotter(view, self._lei, *found)
            except Exception as error:  # noqa: BLE001 - an alarm is raised, and the firm sees an unread file
                view.report_error("reading a blotter", "The firm is asked to send it again", error)
                blotter = _build_failed(found[0])
            blotter.save(self._folder)
            self._folder.delete(name, UNREAD)

    def _load_blotters(self, now: datetime, received: Container[str]) -> bool:
        """Load the blotters in force, and delete the others. Return whether anything has changed."""
        found, differing = dict[str, Blotter](), {one.blotter for _, one in self._list_differing()}
        for name in (one for one in reversed(self._folder.list_names(READ)) if one in received):
            blotter = self._blotters.get(name) or self._load(name, now)
            is_done = found and name in self._blotters and name not in differing
            age = now - blotter.summary.received
            if age > (KEPT if is_done else KEPT_WITH_DIFFERENCES) or blotter.is_replaced_by(
                [*found.values()]
            ):
                self._folder.delete(name, READ)
            else:
                found[name] = blotter
        if found.keys() == self._blotters.keys():
            return False
        self._blotters, self._rows = found, {}
        for name, blotter in found.items():
            for row in (one for one in blotter.rows if self._find_blotter(one) == name):
                self._rows.setdefault(row.block, {}).setdefault(name, []).append(row)
        return True

    def _load(self, name: str, now: datetime) -> Blotter:
        try:
            return Blotter.model_validate_json(self._folder.read(name, READ))
        except ValidationError:
            summary = _build_failed(BlotterOrigin(file=name, received=now)).summary
            return Blotter(summary=summary.model_copy(update={"id": name}))

    def _find_blotter(self, row: BookRow) -> str:
        """Return the latest blotter that speaks for a row; empty if none does."""
        return next((name for name, one in self._blotters.items() if one.covers(row)), "")

    def _read_trades(self, view: StoreReader, index: TradeIndex) -> set[BookBlock]:
        """Read the trades of new days, and those that have changed. Return their blocks."""
        store, days = view.connection, {day for one in self._blotters.values() for day in one.summary.days}
        # The end of a hold leaves no mark, so those trades are read each time.
        unsettled = (line for each in self._results.values() for one in each for line in one.lines)
        names = {one.trade for one in unsettled if one.state not in _AT_REST} & self._blocks.keys()
        if not days or self._marks is None or not has_marks(store, self._marks.known):
            names, self._days = set(self._blocks), set()
        else:
            names.update(
                one for one, day, _ in iter_changed_trades(store, self._lei, self._marks) if day in days
            )
        if self._days - days:
            names.update(
                one for block, each in self._lines.items() if block.trade_date not in days for one in each
            )
        for day in days - self._days:
            progress = index.catch_up(view, _INDEX_SECONDS)
            if progress.complete_from is not None and progress.complete_from > day:
                raise TimeoutError
            names.update(one.id for one in index.list_day(self._lei, day, only_open=False))
        now, reader, self._days = StoreSnapshot(store), TradeLineReader(view, self._lei), days
        self._marks = ComparedMarks(known=dict(now.known), unsettled=now.unsettled)
        changed = {block for name in names for block in self._put(name, reader.read(name))}
        return changed | self._read_open(view, index, reader) if days else changed

    def _put(self, trade: str, lines: Sequence[TradedShare]) -> set[BookBlock]:
        before = self._blocks.pop(trade, set())
        for block in before:
            del self._lines[block][trade]
            if not self._lines[block]:
                del self._lines[block]
        for line in (one for one in lines if one.row.block.trade_date in self._days):
            self._lines.setdefault(line.row.block, {}).setdefault(trade, []).append(line)
            self._blocks.setdefault(trade, set()).add(line.row.block)
        return before | self._blocks.get(trade, set())

    def _read_open(self, view: StoreReader, index: TradeIndex, reader: TradeLineReader) -> set[BookBlock]:
        with index.with_pending(view, 1.0):
            listed = [one for one in index.list_open(self._lei) if one.trade_date in self._days]
        before, self._open = self._open, {}
        for trade in listed:
            if trade.status not in ARE_AGREED and trade.rejected_by is not role_in(trade, self._lei):
                line = reader.describe_open(trade)
                self._open.setdefault(line.row.block, []).append(line)
        return {one for one in (*before, *self._open) if before.get(one) != self._open.get(one)}

    def _compare(self, block: BookBlock) -> Iterator[_BlockResult]:
        """Compare a block with each blotter that speaks for some of its funds."""
        booked, traded = self._rows.get(block, {}), defaultdict[str, list[TradedShare]](list)
        for line in (one for each in self._lines.get(block, {}).values() for one in each):
            traded[self._find_blotter(line.row)].append(line)
        unagreed = self._open.get(block, [])
        for name in sorted({*booked, *traded} or {self._find_blotter(one.row) for one in unagreed}):
            rows, lines = booked.get(name, []), [*traded[name], *unagreed]
            state, funds = (
                _judge(self._blotters[name], block, rows, lines) if name else (BooksState.PARTIAL, {})
            )
            if state is not BooksState.AGREES:
                yield _BlockResult(state, name, rows, lines, funds)

    def _list_differing(self) -> list[tuple[BookBlock, _BlockResult]]:
        return [
            (at, one) for at, each in self._results.items() for one in each if one.state is BooksState.DIFFERS
        ]

    def _summarize(self, view: StoreReader) -> BooksResult:
        summaries, differing = [one.summary for one in self._blotters.values()], self._list_differing()
        latest, results = summaries[0], [(at, one) for at, each in self._results.items() for one in each]
        states = {BooksState.AGREES, *(one.state for at, one in results if at.trade_date in latest.days)}
        states |= {BooksState.DIFFERS} if differing else set()
        if any(one.unread_count and (not one.days or {*one.days} & {*latest.days}) for one in summaries):
            states.add(BooksState.INCOMPLETE)
        state = next(one for one in BooksState if one in states)
        changed = Counter(one.blotter for _, one in results if one.state is BooksState.OUTDATED)
        before, proved = parse_result(self._folder.read(*RESULT)).status, dict(self._iter_proved(view))
        status = BooksStatus(
            state=state,
            differences=len(differing),
            last_agreed=latest.received if state is BooksState.AGREES else before.last_agreed,
            blotters=tuple(one.model_copy(update={"changed": changed[one.id]}) for one in summaries),
            releasable=tuple(sorted(set(proved.values()))),
        )
        # A block with trades can move wrong money, so it is listed before one that is only in the books.
        differing.sort(key=lambda one: (not one[1].lines, -one[0].trade_date.toordinal(), one[0]))
        blocks = {question: min(self._blocks[trade]) for question, trade in proved.items()}
        return BooksResult(
            status=status,
            differences=tuple(_describe(*one) for one in differing[:DIFFERENCES_MAX]),
            proved={question: (one.trade_date, one.security) for question, one in blocks.items()},
        )

    def _iter_proved(self, view: StoreReader) -> Iterator[tuple[str, str]]:
        """Yield question and trade where the books have both a possible duplicate and the earlier trade."""
        if any(not one.summary.days for one in self._blotters.values()):
            return  # the unread file may correct any other
        for one in list_open_requests(view.connection, self._lei, since=min(self._days)):
            if one.question == DUPLICATE and one.earlier and not one.kept:
                trade, earlier = (find_trade(view.connection, one, name) for name in (one.trade, one.earlier))
                blocks = self._blocks.get(trade, set())
                if len(blocks) == 1 and blocks == self._blocks.get(earlier) and self._is_proof(min(blocks)):
                    yield one.name, trade

    def _is_proof(self, block: BookBlock) -> bool:
        """Return whether complete blotters equal a block's live and held instructions together.

        An open or changing trade spoils the proof: the books' second trade may be that one.
        """
        results = self._results.get(block, ())
        is_equal = all(one.state is BooksState.PENDING for one in results)
        return is_equal and all(
            line.state in (*_AT_REST, TradeLineState.HELD) for one in results for line in one.lines
        )


def _build_failed(origin: BlotterOrigin) -> Blotter:
    return build_unread(origin, [build_finding_problem(Finding("blotter_failed"))])


def _judge(
    blotter: Blotter, block: BookBlock, rows: Sequence[BookRow], lines: Sequence[TradedShare]
) -> tuple[BooksState, dict[str, FundMismatch]]:
    """Compare a block. A blotter cannot know of later trades and changes, so those are no differences."""
    is_complete, received = not blotter.summary.unread_count, blotter.summary.received.timestamp() * 1_000_000
    if not is_complete and blotter.may_overstate(block):
        return BooksState.INCOMPLETE, {}
    if funds := compare_block(rows, lines, is_complete=is_complete):
        was_equal = blotter.differing is not None and block not in blotter.differing
        known = [one for one in lines if one.since <= received]
        is_later = was_equal or not compare_block(rows, known, is_complete=is_complete)
        return BooksState.OUTDATED if is_later else BooksState.DIFFERS, funds
    if not is_complete:
        return BooksState.INCOMPLETE, {}
    return BooksState.AGREES if all(one.state in _AT_REST for one in lines) else BooksState.PENDING, {}


def _describe(block: BookBlock, found: _BlockResult) -> BookDifference:
    """Describe a difference. Its first trade is the likeliest to need a person: unfinished, or the latest."""
    (account, first), shown = next(iter(found.funds.items())), {"", *found.funds}
    rows = [one for one in found.rows if not account or one.fund in shown]
    lines = [one for one in found.lines if not account or one.row.fund in shown]
    lines.sort(key=lambda one: (one.state in _AT_REST, -one.since, one.trade))
    return BookDifference(
        key=build_item_key(
            "books", *map(str, block), *(" ".join((at, *one)) for at, one in found.funds.items())
        ),
        blotter=found.blotter,
        trade_date=block.trade_date,
        counterparty_lei=block.counterparty,
        side=Side(block.side),
        isin=block.security,
        account=account,
        rows=tuple(map(_describe_line, rows[:LINES_MAX])),
        trades=tuple(_describe_line(one.row, one.trade, one.state) for one in lines[:LINES_MAX]),
        more_lines=len(rows[LINES_MAX:]) + len(lines[LINES_MAX:]),
        **first._asdict(),
    )


def _describe_line(
    row: BookRow, trade: str | None = None, state: TradeLineState | None = None
) -> ComparedLine:
    return ComparedLine(
        reference=row.reference,
        account=row.fund,
        quantity=plain(row.quantity),
        price=plain(Decimal(f"{row.price:.10f}")),
        currency=row.currency,
        settlement_date=row.settlement_date,
        amounts={name: plain(one) for name, one in row.amounts.items()},
        line=row.line or None,
        trade=trade,
        state=state,
    )
