"""Keep each firm's comparison up to date. A trade is read once, and again only when it has changed.

A blotter with an unread row never agrees, and clears no possible duplicate. It reports no trade in that row's
security as unbooked, and none at all if the security is unknown or the row has several errors. If the row may
be a reversal or cancellation, no other difference is reported in its security either. That extends to every
security if the row's is unknown, or if the row is an amendment.
"""

from collections import Counter, defaultdict
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Final, NamedTuple

from pydantic import ValidationError

from canonical.release.finding import DUPLICATE
from node.core.rules.document import RulesDocument
from node.pipeline.clients.blotter_folder import DRAFT, FOLDER, READ, UNREAD, BlotterFolder, BlotterOrigin
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.blotters.book_rows import BookBlock, BookRow
from node.pipeline.tables.link_file import build_finding_problem
from node.pipeline.trade_notes.clearance import find_trade, list_open_requests
from node.pipeline.trade_view.own_terms import ARE_AGREED, role_in
from node.pipeline.trade_view.store_snapshot import StoreSnapshot, has_marks
from node.reporting.books.blotters import Blotter, build_unread, read_link_blotter
from node.reporting.books.comparison import FundMismatch, compare_block
from node.reporting.books.differences import AT_REST, build_difference, group_mismatches, rank_group
from node.reporting.books.figures import TradedShare, sum_quantities
from node.reporting.books.late_rows import add_late_rows
from node.reporting.books.results import MARKS, RESULT, BooksResult, parse_result
from node.reporting.books.trade_lines import ComparedMarks, TradeLineReader, iter_changed_trades
from node.reporting.breaks.base.book_models import BooksState, BooksStatus, TradeLineState
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trades import IndexedTrade

DIFFERENCES_MAX: Final = 1_000  # listed at a time; all are counted
KEPT: Final = timedelta(days=7)
KEPT_WITH_DIFFERENCES: Final = timedelta(days=31)
_INDEX_SECONDS: Final = 600.0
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
    funds: Sequence[FundMismatch]


class BooksTracker:
    """One firm's blotters, its trades of their days, and the blocks in which they do not agree."""

    def __init__(self, data_folder: Path, lei: str) -> None:
        self._lei, self._folder = lei, BlotterFolder(data_folder, lei)
        self._blotters = dict[str, Blotter]()  # the latest first
        self._rows = dict[BookBlock, dict[str, list[BookRow]]]()  # by blotter
        self._lines = dict[BookBlock, dict[str, list[TradedShare]]]()  # by trade
        self._blocks = dict[str, set[BookBlock]]()  # by trade
        self._open = dict[BookBlock, list[TradedShare]]()
        self._open_trades = dict[IndexedTrade, list[TradedShare]]()
        self._restated = dict[tuple[str, BookBlock], datetime]()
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
                own = ((at, one) for at, each in self._results.items() for one in each if one.blotter == name)
                blotter.differing = frozenset(at for at, one in own if _is_undecided(one))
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
        names = (one for one in self._folder.list_names(READ) if one in received)
        loaded = {name: self._blotters.get(name) or self._load(name, now) for name in names}
        has_late_rows = self._add_late_rows(loaded)
        for name, blotter in reversed(loaded.items()):
            is_done = found and name in self._blotters and name not in differing
            age = now - blotter.summary.received
            if age > (KEPT if is_done else KEPT_WITH_DIFFERENCES) or blotter.is_replaced_by(
                [*found.values()]
            ):
                self._folder.delete(name, READ)
            else:
                found[name] = blotter
        if found.keys() == self._blotters.keys() and not has_late_rows:
            return False
        self._blotters, self._rows = found, {}
        self._restated = {(name, block): at for name, one in found.items() for block, at in one.restated}
        for name, blotter in found.items():
            for row in (one for one in blotter.rows if self._find_blotter(one) == name):
                self._rows.setdefault(row.block, {}).setdefault(name, []).append(row)
        return True

    def _add_late_rows(self, loaded: dict[str, Blotter]) -> bool:
        """Apply new blotters' late rows, the oldest blotter first. Return whether there were any."""
        late = [
            (name, one) for name, one in loaded.items() if one.late_rows or one.ended_rows or one.corrects
        ]
        for name, blotter in late:
            earlier = [one for at, one in reversed(loaded.items()) if at < name]
            # The new blotter is saved last, so that a crash has it applied again.
            for one in (*add_late_rows(blotter, earlier), blotter):
                one.save(self._folder)
            if not blotter.summary.days and not blotter.summary.unread_count:  # it only cancelled rows
                self._folder.delete(loaded.pop(name).summary.id, READ)
        return bool(late)

    def _load(self, name: str, now: datetime) -> Blotter:
        try:
            return Blotter.model_validate_json(self._folder.read(name, READ))
        except ValidationError:
            summary = _build_failed(BlotterOrigin(file=name, received=now)).summary
            return Blotter(summary=summary.model_copy(update={"id": name}))

    def _find_blotter(self, row: BookRow) -> str:
        """Return the latest blotter that speaks for a row, else one with late rows of its date, or ""."""
        day, blotters = row.block.trade_date, self._blotters.items()
        found = next((name for name, one in blotters if one.covers(row)), "")
        return found or next((name for name, one in blotters if day in one.summary.partial_days), "")

    def _read_trades(self, view: StoreReader, index: TradeIndex) -> set[BookBlock]:
        """Read the trades of new days, and those that have changed. Return their blocks."""
        store, summaries = view.connection, [one.summary for one in self._blotters.values()]
        days = {day for one in summaries for day in (*one.days, *one.partial_days)}
        # The end of a hold leaves no mark, so those trades are read each time.
        unsettled = (line for each in self._results.values() for one in each for line in one.lines)
        names = {one.trade for one in unsettled if one.state not in AT_REST} & self._blocks.keys()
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
        changed = {block for name, lines in reader.read(list(names)) for block in self._put(name, lines)}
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
        self._open_trades = {
            trade: self._open_trades.get(trade) or reader.read_open(trade)
            for trade in listed
            if trade.status not in ARE_AGREED and trade.rejected_by is not role_in(trade, self._lei)
        }
        before, self._open = self._open, {}
        for line in (one for each in self._open_trades.values() for one in each):
            self._open.setdefault(line.row.block, []).append(line)
        return {one for one in (*before, *self._open) if before.get(one) != self._open.get(one)}

    def _compare(self, block: BookBlock) -> Iterator[_BlockResult]:
        """Compare a block with each blotter that speaks for some of its funds."""
        booked, traded = self._rows.get(block, {}), defaultdict[str, list[TradedShare]](list)
        for line in (one for each in self._lines.get(block, {}).values() for one in each):
            traded[self._find_blotter(line.row)].append(line)
        unagreed = self._open.get(block, [])
        owners = [self._find_blotter(one.row) for one in unagreed]
        for name in sorted({*booked, *traded, *filter(None, owners)} or {*owners}):
            rows, lines = booked.get(name, []), list(traded[name])
            for line, owner in zip(unagreed, owners, strict=True):
                lines.append(line._replace(is_expected=line.is_expected and owner == name))
            state, funds = BooksState.PARTIAL, list[FundMismatch]()
            if name:
                state, funds = _judge(
                    self._blotters[name], block, rows, lines, self._restated.get((name, block))
                )
            if state is not BooksState.AGREES:
                yield _BlockResult(state, name, rows, lines, funds)

    def _list_differing(self) -> list[tuple[BookBlock, _BlockResult]]:
        return [
            (at, one) for at, each in self._results.items() for one in each if one.state is BooksState.DIFFERS
        ]

    def _summarize(self, view: StoreReader) -> BooksResult:
        summaries = [one.summary for one in self._blotters.values()]
        differing = [
            (at, one.blotter, funds)
            for at, one in self._list_differing()
            for funds in group_mismatches(one.funds)
        ]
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
        differing.sort(key=lambda one: (rank_group(one[2]), -one[0].trade_date.toordinal(), one[0]))
        blocks = {question: min(self._blocks[trade]) for question, trade in proved.items()}
        return BooksResult(
            status=status,
            differences=tuple(build_difference(*one) for one in differing[:DIFFERENCES_MAX]),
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

        An open or changing trade spoils the proof: the books' second trade may be that one. So does an added
        row, unless all rows have numbers: it may be the amendment of a known one.
        """
        booked = self._rows.get(block, {})
        if not all(self._blotters[name].can_prove(block) for name in booked):
            return False
        rows = [one for each in booked.values() for one in each]
        if any(one.file for one in rows) and not all(one.reference for one in rows):
            return False
        results = self._results.get(block, ())
        is_equal = all(one.state is BooksState.PENDING for one in results)
        return is_equal and all(
            line.state in (*AT_REST, TradeLineState.HELD) for one in results for line in one.lines
        )


def _build_failed(origin: BlotterOrigin) -> Blotter:
    return build_unread(origin, [build_finding_problem(Finding("blotter_failed"))])


def _judge(
    blotter: Blotter,
    block: BookBlock,
    rows: Sequence[BookRow],
    lines: Sequence[TradedShare],
    restated: datetime | None,
) -> tuple[BooksState, list[FundMismatch]]:
    """Compare a block. A blotter cannot know of later trades and changes, so those are no differences.

    restated: when a later file last changed the block's rows.
    """
    is_complete = not blotter.summary.unread_count
    if not is_complete and blotter.may_overstate(block):
        return BooksState.INCOMPLETE, []
    is_whole_day = block.trade_date in blotter.summary.days
    received = (restated or blotter.summary.received).timestamp() * 1_000_000
    known = [
        one._replace(is_expected=one.is_expected and is_whole_day and one.since <= received) for one in lines
    ]
    if funds := compare_block(rows, known, is_complete=not blotter.may_understate(block)):
        was_equal = restated is None and blotter.differing is not None and block not in blotter.differing
        return BooksState.OUTDATED if was_equal else BooksState.DIFFERS, funds
    agreed = [one._replace(is_expected=one.state is not TradeLineState.OPEN) for one in lines]
    if agreed != known and compare_block(rows, agreed, is_complete=is_complete):
        return BooksState.OUTDATED if is_whole_day else BooksState.PARTIAL, []
    if not is_complete:
        return BooksState.INCOMPLETE, []
    return BooksState.AGREES if all(one.state in AT_REST for one in lines) else BooksState.PENDING, []


def _is_undecided(result: _BlockResult) -> bool:
    """Return whether a block differs, or has rows whose trade may yet be agreed with other figures."""
    agreed = [one for one in result.lines if one.state is not TradeLineState.OPEN]
    awaits_trade = sum_quantities(result.rows) > sum_quantities(one.row for one in agreed)
    return result.state is BooksState.DIFFERS or awaits_trade
