"""Stores an open side of many single confirmations as one record for each fund (`FUND_RECORDS`).

The side's own record, its head, keeps only the first statements. Each further confirmation has a record with
its responses, and the side has running totals. Readers get the whole side, and the trade's whole report,
through a `WholeView`. An agreed side no longer changes fund by fund, and is one record again.
"""

from collections.abc import Iterable, Mapping, Sequence
from decimal import Decimal
from typing import Final, TypeGuard

from canonical.amounts import plain, total
from canonical.base import Canonical
from canonical.contracts.matching.engine.storage import (
    Header,
    LastReport,
    Line,
    Lines,
    Response,
    StoredSide,
    decode_lines,
    history_key,
    lines_key,
    report_key,
    side_key,
)
from canonical.contracts.state import View, Working
from canonical.message import Kind, Role
from canonical.result import TradeStatus
from canonical.source import Source

HEAD_STATEMENTS: Final = 12
"""More than an index entry names of a side's links or funds, so that a head gives the same entries."""

Changes = dict[str, Canonical | None]


class FundRecord(Canonical):
    """A single confirmation with its responses.

    reported: its fund's account and digest, if those are later than the trade's `LastReport`.
    """

    statement: Header
    responses: tuple[Response, ...] = ()
    reported: tuple[str, str] | None = None


class FundTotals(Canonical):
    """A side's running totals. count: of its statements, which are numbered from 0.

    The others are set while the trade can go on fund by fund. confirmations: for each allocated line the
    number of its confirmation, or -1. unanswered: the numbers of those without a response. confirmed,
    allocated: each party's quantity. matched: the number of matched funds.
    """

    count: int
    confirmations: tuple[int, ...] = ()
    unanswered: tuple[int, ...] = ()
    confirmed: str = "0"
    allocated: str = "0"
    matched: int | None = None


def totals_key(side: str) -> str:
    """Return the key of a side's `FundTotals`."""
    return f"half/{side}/funds"


def fund_key(side: str, number: int) -> str:
    """Return the key of the `FundRecord` of a side's statement."""
    return f"half/{side}/funds/{number}"


def may_be_part(record: Canonical | None) -> bool:
    """Return whether a stored record may lack what the records of single funds have."""
    if isinstance(record, StoredSide):
        return len(record.statements) >= HEAD_STATEMENTS and not record.agreed
    return isinstance(record, LastReport) and len(record.funds) > 1 and record.status is TradeStatus.PENDING


def is_head(side: StoredSide) -> bool:
    """Return whether a side's record may be only its head."""
    return len(side.statements) == HEAD_STATEMENTS and not side.agreed


def read_whole(stored: View, key: str) -> Canonical | None:
    """Return the whole record at a key, from a state that may have changed since the last call."""
    return WholeView(stored)(key)


def read_head(view: View, side: str) -> StoredSide | None:
    """Return a side for a reader that needs none of its messages, which spares reading its funds."""
    return Working(view.stored if isinstance(view, WholeView) else view).get(side_key(side), StoredSide)


def read_after(before: View, changes: Mapping[str, Canonical | None]) -> "WholeView":
    """Return the state after an entry's changes, as they are stored."""
    return WholeView(lambda key: changes[key] if key in changes else before(key))


def add_funds(head: StoredSide, funds: Sequence[FundRecord]) -> StoredSide:
    """Return a side with the messages of some funds."""
    statements = tuple([one.statement for one in funds])
    responses = tuple([response for one in funds for response in one.responses])
    mentions = (*head.mentions, *[name for one in funds for name in _list_mentions(one)])
    whole = {"statements": head.statements + statements, "words": head.words + responses}
    return head.model_copy(update=whole | {"mentions": tuple(dict.fromkeys(mentions))})


def _list_mentions(fund: FundRecord) -> list[str]:
    return [name_message(fund.statement.source), *(name_message(one.source) for one in fund.responses)]


def name_message(source: Source) -> str:
    """Return a message's entry in `StoredSide.mentions`."""
    return f"{source.author.value}/{source.reference}"


class WholeView:
    """A view in which each side and report is whole. It also turns changes of those into stored ones."""

    def __init__(self, stored: View) -> None:
        self.stored = stored
        self._funds: dict[str, tuple[FundTotals, list[FundRecord]]] = {}  # of the sides read so far

    def __call__(self, key: str) -> Canonical | None:
        """Return the whole record at a key."""
        record = self.stored(key)
        if not may_be_part(record):
            return record
        if isinstance(record, StoredSide):
            if (found := self._read_funds(record)) is None:
                return record
            # An entry's changes may lie over a view that is whole already.
            return add_funds(record if is_head(record) else _split(record)[0], found[1])
        assert isinstance(record, LastReport), "the only other record with parts"
        first = self.stored(side_key(key.split("/")[1]))
        if isinstance(first, StoredSide) and first.role is Role.INVESTOR and first.other:
            first = self.stored(side_key(first.other))
        if not isinstance(first, StoredSide) or not (found := self._read_funds(first)):
            return record
        if found[0].matched is None:
            return record
        funds = record.funds | dict(one.reported for one in found[1] if one.reported)
        return record.model_copy(update={"funds": funds, "matched": found[0].matched})

    def _read_funds(self, head: StoredSide) -> tuple[FundTotals, list[FundRecord]] | None:
        if head.id not in self._funds and may_be_part(head):
            state = Working(self.stored)
            if (totals := state.get(totals_key(head.id), FundTotals)) is not None:
                keys = (fund_key(head.id, number) for number in range(HEAD_STATEMENTS, totals.count))
                self._funds[head.id] = totals, [state.must(key, FundRecord) for key in keys]
        return self._funds.get(head.id)

    @property
    def has_read_funds(self) -> bool:
        """Whether any side that it has read is stored fund by fund."""
        return bool(self._funds)

    def store(self, changes: Mapping[str, Canonical | None], *, by_fund: bool) -> Changes:
        """Return changes of whole records as they are stored. by_fund: False to keep each side whole."""
        state, stored = Working(self, dict(changes)), dict(changes)
        large = (one.id for one in changes.values() if by_fund and _has_many_funds(one))
        for name in dict.fromkeys((*self._funds, *large)):
            side = state.get(side_key(name), StoredSide)
            if side is None or side_key(name) in changes or side_key(side.other or "") in changes:
                stored |= self._store_side(state, name, side, by_fund=by_fund)
        return stored

    def _store_side(self, state: Working, name: str, side: StoredSide | None, *, by_fund: bool) -> Changes:
        totals, funds = self._funds.get(name) or (None, [])
        old: Changes = {fund_key(name, n): one for n, one in enumerate(funds, HEAD_STATEMENTS)}
        old |= {totals_key(name): totals} if totals else {}
        new: Changes = {side_key(name): side}
        # The report takes over what only the funds' records have said.
        if side is not None and (other := state.get(side_key(side.other or ""), StoredSide)):
            key = report_key(min((side.opened, side.id), (other.opened, other.id))[1])
            new |= {key: report} if (report := state.get(key, LastReport)) else {}
        if side is not None and by_fund and _has_many_funds(side):
            report = next((one for one in new.values() if isinstance(one, LastReport)), None)
            new[side_key(name)], funds = _split(side)
            new |= {fund_key(name, n): one for n, one in enumerate(funds, HEAD_STATEMENTS)}
            new[totals_key(name)] = _count_totals(state, side, report)
        return {key: new.get(key) for key in old | new if key not in old or new.get(key) != old[key]}


def _has_many_funds(record: Canonical | None) -> TypeGuard[StoredSide]:
    """Return whether a record is an open side whose statements beyond a head are single confirmations."""
    if not isinstance(record, StoredSide) or record.agreed or len(record.statements) <= HEAD_STATEMENTS:
        return False
    return all(map(_is_single, record.statements[HEAD_STATEMENTS:]))


def _is_single(header: Header) -> bool:
    """Return whether a statement confirms one fund, without a block."""
    return header.source.kind is Kind.CONFIRMATION and header.funds == 1 and header.block is None


def _split(side: StoredSide) -> tuple[StoredSide, list[FundRecord]]:
    """Split a side into its head and the records of its other funds."""
    others, kept = side.statements[HEAD_STATEMENTS:], list[Response]()
    responses: dict[Source, list[Response]] = {one.source: [] for one in others}
    for response in side.words:
        responses.get(response.answers, kept).append(response)
    funds = [FundRecord(statement=one, responses=tuple(responses[one.source])) for one in others]
    moved = {name for one in funds for name in _list_mentions(one)}
    mentions = tuple(one for one in side.mentions if one not in moved)
    head = {"statements": side.statements[:HEAD_STATEMENTS], "words": tuple(kept), "mentions": mentions}
    return side.model_copy(update=head), funds


def _count_totals(state: Working, side: StoredSide, report: LastReport | None) -> FundTotals:
    """Count a side's totals. A trade goes on fund by fund only while it has nothing else to remember."""
    bare = FundTotals(count=len(side.statements))
    investor = state.get(side_key(side.other or ""), StoredSide)
    if investor is None or report is None or report.status is not TradeStatus.PENDING:
        return bare
    if any(state.get(history_key(one.id), Canonical) for one in (side, investor)):
        return bare
    allocations = [read_lines(state, investor.id, one) for one in investor.statements if one.funds]
    accounts = [[line.account for line in lines] for lines in allocations]
    confirmed = {n: read_lines(state, side.id, one) for n, one in enumerate(side.statements) if one.funds}
    numbers = {line.account: n for n, lines in confirmed.items() for line in lines}
    # Each fund is one line of one allocation, and has at most one confirmation of its own.
    if (
        not accounts
        or any(one != accounts[0] for one in accounts)
        or len(set(accounts[0])) < len(accounts[0])
    ):
        return bare
    if not all(_is_single(side.statements[n]) for n in confirmed) or len(numbers) < len(confirmed):
        return bare
    if not numbers.keys() <= set(accounts[0]):
        return bare
    answered = {one.answers for one in side.words}
    return FundTotals(
        count=bare.count,
        confirmations=tuple(numbers.get(account, -1) for account in accounts[0]),
        unanswered=tuple(n for n in confirmed if side.statements[n].source not in answered),
        confirmed=plain(sum_lines(line for lines in confirmed.values() for line in lines)),
        allocated=plain(sum_lines(allocations[-1])),
        matched=report.matched,
    )


def read_lines(state: Working, side: str, header: Header) -> tuple[Line, ...]:
    """Read the lines of a statement that has funds."""
    return decode_lines(state.must(lines_key(side, header.source), Lines))


def sum_lines(lines: Iterable[Line]) -> Decimal:
    """Return the quantity of some lines."""
    return total(Decimal(line.figures.quantity) for line in lines)
